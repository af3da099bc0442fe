#include "console/saved_lines.h"

#include <fmt/format.h>

#include "base/text.h"
#include "runtime/replace_file.h"
#include "wire/saved_text.h"

namespace rmq::console {

Result<std::string> ReadSavedText(Context& ctx, runtime::FileSystem& files,
                                  const std::string& path) {
  RMQ_TRY(const std::string bytes, runtime::ReadWholeFile(ctx, files, path, 1 << 20));
  std::string converted;
  return std::string(wire::SavedText(bytes, converted));
}

Result<void> ForEachSavedLine(Context& ctx, runtime::FileSystem& files, const std::string& path,
                              const std::function<std::string(std::string_view line)>& take) {
  const Result<std::string> text = ReadSavedText(ctx, files, path);
  if (!text.has_value()) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}: {}", path, text.error().ToString()));
  }
  int number = 0;
  for (std::string_view rest = *text; !rest.empty();) {
    std::string_view line = TakePart(rest, '\n');
    line = WithoutSpace(TakePart(line, '#'));
    ++number;
    const std::string why = line.empty() ? "" : take(line);
    if (why.empty()) continue;
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}:{}: {}", path, number, why));
  }
  return {};
}

std::string_view WithoutSpace(std::string_view text) {
  const size_t first = text.find_first_not_of(" \t\r");
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(" \t\r") + 1 - first);
}

}  // namespace rmq::console
