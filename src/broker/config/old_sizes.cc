#include "broker/config/old_sizes.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "base/parse_integer.h"

namespace rmq::broker {
namespace {

bool IsStoreFile(const runtime::DirectoryEntry& entry) {
  return !entry.is_directory && entry.name.size() == 20 &&
         std::ranges::all_of(entry.name, [](char c) { return c >= '0' && c <= '9'; });
}

// The size of the first file of a store that lies so many directories below `path`. What can't be
// read is left to the store.
std::optional<uint64_t> SizeOfFirst(Context& ctx, runtime::FileSystem& files,
                                    const std::string& path, int depth) {
  const auto directory = files.OpenDirectory(ctx, path, /*create=*/false);
  if (!directory.has_value()) return std::nullopt;
  const auto entries = (*directory)->List(ctx);
  if (!entries.has_value()) return std::nullopt;
  for (const runtime::DirectoryEntry& entry : *entries) {
    if (depth > 0 && entry.is_directory) {
      const auto size = SizeOfFirst(ctx, files, fmt::format("{}/{}", path, entry.name), depth - 1);
      if (size.has_value()) return size;
    }
    if (depth > 0 || !IsStoreFile(entry)) continue;
    const auto file = (*directory)->Open(ctx, entry.name, runtime::OpenMode::kRead);
    if (!file.has_value()) continue;
    const auto size = (*file)->Size(ctx);
    if (size.has_value() && *size > 0) return *size;
  }
  return std::nullopt;
}

}  // namespace

Result<void> TakeOldSizes(Context& ctx, runtime::Runtime& runtime, const BrokerConfig& config,
                          config::ConfigSchema& schema) {
  struct OldKey {
    std::string_view name;
    std::string_view name_now;
    std::string_view text;
    int32_t unit;  // Java rounds up to it.
    std::string path;
    int depth;
  };
  const std::string log = config.store_commit_log_path.empty()
                              ? fmt::format("{}/commitlog", config.store_root)
                              : config.store_commit_log_path;
  const OldKey keys[] = {{"mapedFileSizeCommitLog", "mappedFileSizeCommitLog",
                          config.maped_file_size_commit_log, 1, log, 0},
                         {"mapedFileSizeConsumeQueue", "mappedFileSizeConsumeQueue",
                          config.maped_file_size_consume_queue, 20,
                          fmt::format("{}/consumequeue", config.store_root), 2}};
  for (const OldKey& key : keys) {
    if (key.text.empty() || key.text == "0" ||
        schema.Find(key.name_now)->origin != config::ConfigOrigin::kDefault) {
      continue;
    }
    const auto digits = std::string_view(key.text).substr(key.text.starts_with('+') ? 1 : 0);
    const int32_t value = ParseInteger<int32_t>(digits).value_or(0);  // No file has the size 0.
    const int64_t size = (int64_t{value} + key.unit - 1) / key.unit * key.unit;
    const auto found = SizeOfFirst(ctx, runtime.files(), key.path, key.depth);
    if (found == static_cast<uint64_t>(size)) {
      RMQ_TRY(schema.Set(key.name_now, key.text, config::ConfigOrigin::kFile,
                         schema.Find(key.name)->place));
      continue;
    }
    RMQ_LOG(runtime.log(), kWarn, "broker",
            "{}={} has no effect: {} has no files of that size, and Java's brokers since 4.5.2 "
            "know {} alone",
            key.name, key.text, key.path, key.name_now);
  }
  return {};
}

}  // namespace rmq::broker
