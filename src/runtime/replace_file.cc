#include "runtime/replace_file.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "base/marks.h"
#include "runtime/file_path.h"

namespace rmq::runtime {
namespace {

// A missing file is not an error here: there is nothing to keep on the first write.
Result<void> KeepAsBackup(Context& ctx, Directory& directory, std::string_view name) {
  Result<void> renamed = directory.Rename(ctx, name, directory, fmt::format("{}.bak", name));
  if (!renamed.has_value() && renamed.error().code() == ErrorCode::kNotFound) return {};
  return renamed;
}

// First as comments. What makes them count changes no size, so that nothing can be there by half.
Result<void> AppendLines(Context& ctx, Directory& directory, std::string_view name, uint64_t at,
                         std::string_view lines) {
  std::string hidden = "\n";
  std::string shown = "\n";
  while (!lines.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n') + 1);
    hidden.append("#").append(line);
    shown.append(" ").append(line);
    lines.remove_prefix(line.size());
  }
  RMQ_TRY(const auto file, directory.Open(ctx, name, OpenMode::kReadWrite));
  for (const std::string& text : {hidden, shown}) {
    RMQ_TRY(WriteFully(ctx, *file, at, AsBytes(text)));
    RMQ_TRY(file->SyncData(ctx));
  }
  return {};
}

}  // namespace

Result<void> WriteReplacement(Context& ctx, Directory& directory, std::string_view name,
                              std::string_view contents, std::string_view model) {
  const std::string temporary = fmt::format("{}.tmp", name);
  RMQ_TRY(const auto file, directory.Open(ctx, temporary, OpenMode::kCreate));
  RMQ_TRY(file->Truncate(ctx, 0));
  directory.TakeOverRights(ctx, temporary, model);
  RMQ_TRY(WriteFully(ctx, *file, 0, AsBytes(contents)));
  return file->SyncAll(ctx);
}

Result<void> RenameReplacement(Context& ctx, Directory& directory, std::string_view name,
                               OldFile old) {
  if (old == OldFile::kBecomesBackup) RMQ_TRY(KeepAsBackup(ctx, directory, name));
  return directory.Rename(ctx, fmt::format("{}.tmp", name), directory, name);
}

Result<void> ReplaceFile(Context& ctx, Directory& directory, std::string_view name,
                         std::string_view contents, OldFile old) {
  RMQ_TRY(WriteReplacement(ctx, directory, name, contents, /*model=*/name));
  RMQ_TRY(RenameReplacement(ctx, directory, name, old));
  return directory.Sync(ctx);
}

Result<std::string> ReadWholeFile(Context& ctx, Directory& directory, std::string_view name,
                                  uint64_t max_bytes) {
  RMQ_TRY(const auto file, directory.Open(ctx, name, OpenMode::kRead));
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  if (size > max_bytes) {
    return Fail(ErrorCode::kCorruption, fmt::format("{}/{}: {} bytes, more than {}",
                                                    directory.path(), name, size, max_bytes));
  }
  std::string contents(size, '\0');
  RMQ_TRY(ReadFully(ctx, *file, 0, std::as_writable_bytes(std::span(contents))));
  return contents;
}

Result<std::string> ReadWholeFile(Context& ctx, FileSystem& files, std::string_view path,
                                  uint64_t max_bytes) {
  RMQ_TRY(const auto directory, files.OpenDirectory(ctx, DirectoryOf(path), /*create=*/false));
  return ReadWholeFile(ctx, *directory, NameOf(path), max_bytes);
}

namespace {

void WarnOfBackup(Log& log, const Directory& directory, std::string_view name,
                  const std::optional<Error>& refusal) {
  if (refusal) {
    RMQ_LOG(log, kWarn, "runtime",
            "{}: it is called {}.damaged now, and the older {}.bak takes its place",
            refusal->message(), name, name);
  } else {
    RMQ_LOG(log, kWarn, "runtime", "{}/{} is missing: {}.bak takes its place", directory.path(),
            name, name);
  }
}

}  // namespace

Result<std::string> LoadReplacedFile(Context& ctx, Log& log, Directory& directory,
                                     std::string_view name,
                                     UniqueFunction<Result<void>(std::string_view)> parse) {
  const std::string backup = fmt::format("{}.bak", name);
  std::optional<Error> refusal;
  for (const std::string& candidate : {std::string(name), backup}) {
    const Result<std::string> contents = ReadWholeFile(ctx, directory, candidate);
    if (!contents.has_value()) {
      if (contents.error().code() == ErrorCode::kNotFound) continue;
      return Fail(contents.error());
    }
    const Result<void> parsed = parse(*contents);
    if (parsed.has_value()) {
      if (candidate == name) return candidate;
      RMQ_REACHED("runtime: a damaged file is replaced by its backup");
      WarnOfBackup(log, directory, name, refusal);
      // Else the next ReplaceFile would make it the backup, before the new file has its name.
      if (refusal) {
        static_cast<void>(directory.Rename(ctx, name, directory, fmt::format("{}.damaged", name)));
      }
      return candidate;
    }
    if (!refusal) {
      refusal = WithContext(parsed.error(), fmt::format("{}/{}", directory.path(), candidate));
    }
  }
  if (refusal) return Fail(*refusal);
  return std::string();
}

Result<void> ReplaceOrAppend(Context& ctx, Directory& directory, std::string_view name,
                             std::string_view contents, std::string_view lines) {
  const Result<std::string> before = ReadWholeFile(ctx, directory, name);
  const Result<void> replaced = ReplaceFile(ctx, directory, name, contents, OldFile::kGoes);
  if (replaced.has_value() || !before.has_value()) return replaced;
  // The failure may have come after the replacement.
  RMQ_TRY(const std::string now, ReadWholeFile(ctx, directory, name));
  if (now != *before) return replaced;
  return AppendLines(ctx, directory, name, now.size(), lines);
}

}  // namespace rmq::runtime
