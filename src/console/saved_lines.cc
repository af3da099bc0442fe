#include "console/saved_lines.h"

#include <fmt/format.h>

#include "base/text.h"
#include "base/trim.h"
#include "runtime/replace_file.h"
#include "wire/saved_text.h"

namespace rmq::console {

std::string NormalizedText(std::string_view bytes) {
  constexpr std::string_view kByteOrderMark = "\uFEFF";
  std::string converted;
  std::string text;
  for (std::string_view rest = wire::SavedText(bytes, converted); !rest.empty();) {
    // Files that were joined have a mark at the begin of each.
    if (rest.starts_with(kByteOrderMark)) rest.remove_prefix(kByteOrderMark.size());
    const std::string_view line = rest.substr(0, rest.find_first_of("\r\n"));
    rest.remove_prefix(line.size());
    rest.remove_prefix(rest.starts_with("\r\n") ? 2 : std::min<size_t>(rest.size(), 1));
    text.append(line).append("\n");
  }
  return text;
}

Result<std::string> ReadSavedText(Context& ctx, runtime::FileSystem& files,
                                  const std::string& path) {
  RMQ_TRY(const std::string bytes, runtime::ReadWholeFile(ctx, files, path, 1 << 20));
  return NormalizedText(bytes);
}

Result<void> ForEachSavedLine(Context& ctx, runtime::FileSystem& files, const std::string& path,
                              const std::function<std::string(std::string_view line)>& take,
                              Comments comments) {
  const Result<std::string> text = ReadSavedText(ctx, files, path);
  if (!text.has_value()) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}: {}", path, text.error().ToString()));
  }
  int number = 0;
  for (std::string_view rest = *text; !rest.empty();) {
    std::string_view line = Trim(TakePart(rest, '\n'), kLineBlanks);
    if (comments == Comments::kAnywhere || line.starts_with('#')) {
      line = Trim(TakePart(line, '#'), kLineBlanks);
    }
    ++number;
    const std::string why = line.empty() ? "" : take(line);
    if (why.empty()) continue;
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}:{}: {}", path, number, why));
  }
  return {};
}

}  // namespace rmq::console
