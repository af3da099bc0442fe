#include "ha/apache_member.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <ranges>

#include "base/parse_integer.h"
#include "base/trim.h"
#include "runtime/file_path.h"
#include "runtime/replace_file.h"
#include "wire/checksum.h"

namespace rmq::ha {
namespace {

constexpr std::string_view kBlanks = " \t\r\n";
constexpr int64_t kMaxEpoch = INT32_MAX;
constexpr uint32_t kChecksumBits = 0x7fff'ffff;

// Empty unless all of `text` is a number that is not negative.
std::optional<int64_t> ParseCount(std::string_view text) {
  const auto value = ParseInteger(text);
  return value >= 0 ? value : std::nullopt;
}

// The same at each member, and never 0.
int64_t IdOf(std::string_view name) {
  return static_cast<int64_t>(StableHash(name) % (1ULL << 52)) + 1;
}

struct ApacheFile {
  std::string_view key;  // of the configuration
  std::string path;

  [[nodiscard]] Error WithName(Error error) const {
    if (!error.message().contains(path)) error = WithContext(std::move(error), path);
    return WithContext(std::move(error), key);
  }
};

ApacheFile EpochFileOf(const ApacheMemberFiles& files, std::string_view suffix = {}) {
  return {.key = "storePathEpochFile", .path = fmt::format("{}{}", files.epochs, suffix)};
}

ApacheFile IdentityFileOf(const ApacheMemberFiles& files) {
  return {.key = "storePathBrokerIdentity", .path = files.identity};
}

// Empty: there is no such file. Apache's broker also serves if the path is a directory, but can't
// have left anything there.
Result<std::optional<std::string>> ReadIfPresent(Context& ctx, Node& node, const ApacheFile& file) {
  runtime::FileSystem& files = node.runtime.files();
  Result<std::string> text = runtime::ReadWholeFile(ctx, files, file.path);
  if (text.has_value()) return *std::move(text);
  if (text.error().code() == ErrorCode::kNotFound) return std::nullopt;
  if (text.error().code() != ErrorCode::kInvalidArgument ||
      !files.OpenDirectory(ctx, file.path, /*create=*/false).has_value()) {
    return Fail(file.WithName(text.error()));
  }
  if (node.state.store_id.empty()) {
    RMQ_LOG(node.runtime.log(), kWarn, "ha",
            "{}={} is ignored: it names a directory, and should name a file", file.key, file.path);
  }
  return std::nullopt;
}

// As in Apache's broker, the backup stands in for a file that is missing or corrupt.
Result<std::vector<Epoch>> ReadEpochs(Context& ctx, Node& node, const ApacheMemberFiles& files) {
  Result<std::vector<Epoch>> epochs;
  for (const ApacheFile& file : {EpochFileOf(files), EpochFileOf(files, ".bak")}) {
    RMQ_TRY(const std::optional<std::string> text, ReadIfPresent(ctx, node, file));
    if (!text.has_value()) continue;
    Result<std::vector<Epoch>> parsed = ParseApacheEpochs(*text, node.identity.group);
    if (parsed.has_value()) return parsed;
    if (epochs.has_value()) epochs = Fail(file.WithName(parsed.error()));
  }
  return epochs;
}

Result<void> MarkAsImported(Context& ctx, Node& node, const std::string& path) {
  RMQ_TRY(const auto directory,
          node.runtime.files().OpenDirectory(ctx, runtime::DirectoryOf(path), /*create=*/false));
  const std::string name = runtime::NameOf(path);
  RMQ_TRY(directory->Rename(ctx, name, *directory, name + ".imported"));
  return directory->Sync(ctx);
}

}  // namespace

Result<std::vector<Epoch>> ParseApacheEpochs(std::string_view text, std::string_view group) {
  std::vector<std::string_view> lines;
  for (const auto piece : std::views::split(text, '\n')) {
    const std::string_view line = Trim(std::string_view(piece.begin(), piece.end()), kBlanks);
    if (!line.empty()) lines.push_back(line);
  }
  if (lines.size() < 2 || ParseCount(lines[0]) != std::ssize(lines) - 2) {
    return Fail(ErrorCode::kCorruption, "line 1 is not the number of its epochs");
  }
  std::vector<Epoch> epochs;
  std::string entries;
  for (const std::string_view line : lines | std::views::drop(2)) {
    const size_t dash = line.find('-');
    const std::optional<int64_t> number = ParseCount(line.substr(0, dash));
    const std::optional<int64_t> begin =
        dash == std::string_view::npos ? std::nullopt : ParseCount(line.substr(dash + 1));
    if (!number.has_value() || !begin.has_value() || *number > kMaxEpoch ||
        (!epochs.empty() && (*number <= epochs.back().number || *begin < epochs.back().begin))) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("line {} is no later epoch-startOffset", epochs.size() + 3));
    }
    epochs.push_back({.term = *number,
                      .number = *number,
                      .id = IdOf(fmt::format("{} {}", group, line)),
                      .begin = *begin,
                      .group_id = IdOf(group)});
    entries += fmt::format("{}\n", line);
  }
  if (ParseCount(lines[1]) != (wire::Crc32(AsBytes(entries)) & kChecksumBits)) {
    return Fail(ErrorCode::kCorruption, "line 2 is not the checksum of its epochs");
  }
  return epochs;
}

Result<int64_t> ParseApacheIdentity(std::string_view text, std::string_view group) {
  const std::string_view line = Trim(text, kBlanks);
  const size_t first = line.find('#');
  const size_t last = line.rfind('#');
  const std::optional<int64_t> id = ParseCount(line.substr(last + 1));
  if (first == last || !id.has_value()) {
    return Fail(ErrorCode::kCorruption, "it is not cluster#brokerName#brokerId");
  }
  const std::string_view name = line.substr(first + 1, last - first - 1);
  if (name == group) return *id;
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("this is a store of {}, and brokerName is {}", name, group));
}

Result<void> AdoptApacheMember(Context& ctx, Node& node, const ApacheMemberFiles& files) {
  ReplicaState& state = node.state;
  if (!state.store_id.empty()) return {};
  const ApacheFile identity_file = IdentityFileOf(files);
  RMQ_TRY(const std::optional<std::string> identity, ReadIfPresent(ctx, node, identity_file));
  if (identity.has_value()) {
    const Result<int64_t> id = ParseApacheIdentity(*identity, node.identity.group);
    if (!id.has_value()) return Fail(identity_file.WithName(id.error()));
    state.broker_id = *id;
  }
  RMQ_TRY(std::vector<Epoch> epochs, ReadEpochs(ctx, node, files));
  if (epochs.empty()) return {};
  state.term = std::max(state.term, epochs.back().term);
  std::erase_if(epochs, [&](const Epoch& epoch) { return epoch.begin > node.log.written().value; });
  state.epochs = std::move(epochs);
  RMQ_LOG(node.runtime.log(), kInfo, "ha",
          "this store was a member of Apache's controller mode, with the id {}, up to epoch {}",
          state.broker_id, state.term);
  return node.store.Sync(ctx);
}

Result<void> SetApacheMemberAside(Context& ctx, Node& node, const ApacheMemberFiles& files) {
  for (const ApacheFile& file :
       {EpochFileOf(files, ".bak"), EpochFileOf(files), IdentityFileOf(files)}) {
    RMQ_TRY(const std::optional<std::string> text, ReadIfPresent(ctx, node, file));
    if (!text.has_value()) continue;
    const Result<void> marked = MarkAsImported(ctx, node, file.path);
    if (!marked.has_value()) return Fail(file.WithName(marked.error()));
  }
  return {};
}

}  // namespace rmq::ha
