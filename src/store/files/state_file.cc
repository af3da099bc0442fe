#include "store/files/state_file.h"

#include <fmt/format.h>

#include <optional>
#include <string>

#include "base/marks.h"
#include "runtime/executor.h"
#include "runtime/log_event.h"
#include "runtime/remove_file.h"
#include "runtime/replace_file.h"
#include "store/files/state_file_peek.h"
#include "wire/checksum.h"

namespace rmq::store {
namespace {

using runtime::OldFile;

constexpr size_t kTwinHeaderSize = 20;

std::string TwinName(std::string_view name) {
  return fmt::format("{}.twin", name);
}

std::string BackupTwinName(std::string_view name) {
  return fmt::format("{}.twin.bak", name);
}

std::string TwinHeader(std::string_view contents) {
  return fmt::format("rmq-twin-1 {:08x}\n", wire::Crc32(AsBytes(contents)));
}

// That of a large file is made beside the executor.
std::string MakeTwin(Context& ctx, std::string_view contents) {
  constexpr size_t kLargeFile = 1 << 20;
  if (contents.size() < kLargeFile) return TwinOf(contents);
  std::string twin;
  ctx.executor().Offload(ctx, [&] { twin = TwinOf(contents); });
  return twin;
}

// STATE-2. The twin is written last, so the file is never the newer one.
Result<void> WriteWithTwin(Context& ctx, runtime::Directory& directory, std::string_view name,
                           std::string_view contents, OldFile old) {
  RMQ_TRY(runtime::WriteReplacement(ctx, directory, name, contents, name));
  const std::string twin = TwinName(name);
  Result<void> has_twin =
      runtime::WriteReplacement(ctx, directory, twin, MakeTwin(ctx, contents), name);
  if (!has_twin.has_value()) {
    if (has_twin.error().code() != ErrorCode::kNoSpace) return has_twin;
    // STATE-7.
    RMQ_TRY(runtime::RemoveIfExists(ctx, directory, twin + ".tmp"));
    if (old == OldFile::kBecomesBackup)
      RMQ_TRY(runtime::RemoveIfExists(ctx, directory, BackupTwinName(name)));
    RMQ_TRY(runtime::RemoveDurably(ctx, directory, twin));
  }
  RMQ_TRY(runtime::RenameReplacement(ctx, directory, name, old));
  if (has_twin.has_value()) RMQ_TRY(runtime::RenameReplacement(ctx, directory, twin, old));
  return directory.Sync(ctx);
}

struct StateCopy {
  nanoseconds modified;
  Result<std::string> bytes;
};
enum class TwinVerdict : uint8_t { kEqual, kNeedsTwin, kEdited, kFileIsCorrupt, kTwinIsCorrupt };

// Empty: there is no such file. An error of the device or of the size stays in `bytes`.
Result<std::optional<StateCopy>> ReadCopy(Context& ctx, runtime::Directory& directory,
                                          std::string_view name) {
  auto opened = directory.Open(ctx, name, runtime::OpenMode::kRead);
  if (!opened.has_value() && opened.error().code() == ErrorCode::kNotFound) return std::nullopt;
  RMQ_TRY(auto file, std::move(opened));
  RMQ_TRY(const nanoseconds modified, file->ModificationTime(ctx));
  file.reset();
  Result<std::string> bytes = runtime::ReadWholeFile(ctx, directory, name);
  if (!bytes.has_value() && bytes.error().code() != ErrorCode::kIoError &&
      bytes.error().code() != ErrorCode::kCorruption) {
    return Fail(bytes.error());
  }
  return StateCopy{.modified = modified, .bytes = std::move(bytes)};
}

// Empty unless the twin's checksum is right.
std::optional<std::string_view> ContentsOfTwin(const std::optional<StateCopy>& twin) {
  if (!twin.has_value() || !twin->bytes.has_value()) return std::nullopt;
  const std::string_view bytes = *twin->bytes;
  const std::string_view contents = bytes.substr(std::min(kTwinHeaderSize, bytes.size()));
  return bytes.starts_with(TwinHeader(contents)) ? std::optional(contents) : std::nullopt;
}

// STATE-3, STATE-4. REQUIRES: `file` has bytes.
TwinVerdict CompareWithTwin(const StateCopy& file, const std::optional<StateCopy>& twin) {
  using enum TwinVerdict;
  if (!twin.has_value()) return kNeedsTwin;
  if (!twin->bytes.has_value()) return kTwinIsCorrupt;
  const std::string_view contents = *file.bytes;
  const std::optional<std::string_view> verified = ContentsOfTwin(twin);
  // In a file that stayed newer than its twin, corruption would look like an edit.
  if (verified == contents) return file.modified > twin->modified ? kNeedsTwin : kEqual;

  const std::string_view bytes = *twin->bytes;
  const bool is_untouched =
      file.modified <= twin->modified && bytes.size() == kTwinHeaderSize + contents.size();
  if (verified.has_value()) return is_untouched ? kFileIsCorrupt : kEdited;
  const bool both_are_corrupt = is_untouched && bytes.starts_with("rmq-twin-1 ") &&
                                !bytes.starts_with(TwinHeader(contents)) &&
                                !bytes.ends_with(contents);
  return both_are_corrupt ? kFileIsCorrupt : kTwinIsCorrupt;
}

struct StateBackup {
  std::string contents;
  std::string_view source = ".bak";
  bool differs_from_twin = false;
};

// STATE-8. `backup` is that of the file `name`.
Result<StateBackup> VerifyBackup(Context& ctx, runtime::Directory& directory, std::string_view name,
                                 const StateCopy& backup) {
  RMQ_TRY(std::string contents, backup.bytes);
  RMQ_TRY(const std::optional<StateCopy> twin, ReadCopy(ctx, directory, BackupTwinName(name)));
  const TwinVerdict verdict = CompareWithTwin(backup, twin);
  if (verdict != TwinVerdict::kFileIsCorrupt) {
    return StateBackup{.contents = std::move(contents),
                       .differs_from_twin = verdict == TwinVerdict::kEdited ||
                                            verdict == TwinVerdict::kTwinIsCorrupt};
  }
  if (const auto verified = ContentsOfTwin(twin))
    return StateBackup{.contents = std::string(*verified), .source = ".twin.bak"};
  return Fail(ErrorCode::kCorruption,
              fmt::format("{}/{}.bak: its checksum is wrong", directory.path(), name));
}

// One call of StateFile::Load or Peek.
class StateFileLoader {
 public:
  using Found = StateFile::Found;

  StateFileLoader(const StateFile& file, runtime::Log& log, runtime::Directory& directory,
                  const StateFile::Parse& parse, bool repairs)
      : name_(file.name),
        policy_(file.policy),
        repairs_(repairs),
        keeps_backup_(file.keeps_backup),
        log_(log),
        directory_(directory),
        parse_(parse) {}

  Result<Found> Run(Context& ctx, const StateFile::Edited& edited = nullptr) {
    Result<Found> found = TakeBestCopy(ctx, edited);
    if (found.has_value() || policy_ != StateFile::Policy::kDerived ||
        found.error().code() != ErrorCode::kCorruption) {
      return found;
    }
    if (repairs_)
      RMQ_LOG_EVENT(log_, kWarn, "store", "store.file-lost", "{}; going on without",
                    found.error().message());
    return Found::kNothing;
  }

 private:
  using Copy = StateCopy;
  using Verdict = TwinVerdict;

  Result<Found> TakeBestCopy(Context& ctx, const StateFile::Edited& edited) {
    RMQ_TRY(file_, Read(ctx, ""));
    RMQ_TRY(twin_, Read(ctx, ".twin"));
    // STATE-6: one failed read must not leave the file unverified.
    if (IsUnreadable(twin_)) {
      RMQ_TRY(twin_, Read(ctx, ".twin"));
    }
    if (!file_.has_value())
      return FallBack(ctx, Error(ErrorCode::kNotFound, Path() + " is missing"));
    if (!file_->bytes.has_value()) return FallBack(ctx, file_->bytes.error());

    RMQ_TRY(const Verdict verdict, Judge(ctx));
    const Result<void> parsed = verdict == Verdict::kFileIsCorrupt
                                    ? Fail(ErrorCode::kCorruption, "its checksum is wrong")
                                    : parse_(*file_->bytes);
    if (!parsed.has_value()) return FallBack(ctx, WithContext(parsed.error(), Path()));
    if (!repairs_) return Found::kLatest;
    if (verdict == Verdict::kEdited) {
      RMQ_LOG_EVENT(log_, kWarn, "store", "store.state-file-edited",
                    "{} was changed after this broker wrote it: it is taken as an edit", Path());
      if (edited && edited(ContentsOfTwin(twin_).value_or(""))) return Found::kLatest;
    } else if (verdict == Verdict::kTwinIsCorrupt) {
      RMQ_LOG_EVENT(log_, kWarn, "store", "store.checksummed-copy-rewritten",
                    "{}.twin is corrupt: it is written again from {}", Path(), name_);
    }
    if (verdict != Verdict::kEqual) WarnIfFailed(WriteBeside(ctx, ".twin", TwinOf(*file_->bytes)));
    return Found::kLatest;
  }

  std::string Path() const { return fmt::format("{}/{}", directory_.path(), name_); }

  Result<std::optional<Copy>> Read(Context& ctx, std::string_view suffix) const {
    return ReadCopy(ctx, directory_, fmt::format("{}{}", name_, suffix));
  }

  static bool IsUnreadable(const std::optional<Copy>& copy) {
    return copy.has_value() && !copy->bytes.has_value() &&
           copy->bytes.error().code() == ErrorCode::kIoError;
  }

  Result<Verdict> Judge(Context& ctx) const {
    const Verdict verdict = CompareWithTwin(*file_, twin_);
    if (verdict == Verdict::kEqual || verdict == Verdict::kNeedsTwin) return verdict;
    RMQ_TRY(const std::optional<Copy> next_twin, Read(ctx, ".twin.tmp"));
    const bool save_was_interrupted = ContentsOfTwin(next_twin) == *file_->bytes;
    return save_was_interrupted ? Verdict::kNeedsTwin : verdict;
  }

  // STATE-5, STATE-6: the file itself is of no use, for the reason `why`.
  Result<Found> FallBack(Context& ctx, const Error& why) {
    std::optional<Copy> backup;
    if (keeps_backup_) {
      RMQ_TRY(backup, Read(ctx, ".bak"));
    }
    if (!file_.has_value() && !backup.has_value()) {
      if (twin_.has_value() && repairs_) {
        RMQ_LOG(log_, kWarn, "store",
                "{}: the file is treated as deleted. {}.twin has its last contents", why.message(),
                name_);
      }
      return Found::kNothing;
    }
    const bool is_unreadable = why.code() == ErrorCode::kIoError;
    // Apache's broker and earlier releases write file and backup, and leave the twin behind.
    const auto is_later = [&](const std::optional<Copy>& copy) {
      return copy.has_value() && copy->modified > twin_->modified;
    };
    const std::optional<std::string_view> verified = ContentsOfTwin(twin_);
    if (verified.has_value()) {
      const bool may_be_stale = is_later(file_)
                                    ? is_unreadable || is_later(backup) || !keeps_backup_
                                    : !file_.has_value() && is_later(backup);
      if (!may_be_stale && parse_(*verified).has_value()) {
        RMQ_REACHED("store: a state file is repaired from its twin");
        Replace(ctx, why, *verified, ".twin");
        return Found::kLatest;
      }
    }
    if (!is_unreadable && IsUnreadable(twin_)) return Fail(twin_->bytes.error());
    if (is_unreadable || !backup.has_value()) return Fail(why);
    const Result<StateBackup> older = VerifyBackup(ctx, directory_, name_, *backup);
    if (!older.has_value()) {
      const bool is_corrupt = older.error().code() == ErrorCode::kCorruption;
      return Fail(is_corrupt && file_.has_value() ? why : older.error());
    }
    if (const Result<void> parsed = parse_(older->contents); !parsed.has_value()) {
      return Fail(file_.has_value() ? why : WithContext(parsed.error(), Path() + ".bak"));
    }
    if (older->differs_from_twin && repairs_) {
      RMQ_LOG(log_, kWarn, "store", "{}.bak differs from {}.twin.bak, and is used unverified",
              Path(), name_);
    }
    Replace(ctx, why, older->contents, older->source);
    return Found::kBackup;
  }

  // The file is copied aside, not renamed: after a crash it must not look deleted.
  void Replace(Context& ctx, const Error& why, std::string_view contents, std::string_view source) {
    if (!repairs_) return;
    const bool is_kept = file_.has_value() && file_->bytes.has_value() &&
                         WriteBeside(ctx, ".damaged", *file_->bytes).has_value();
    RMQ_LOG_EVENT(log_, kWarn, "store", "store.state-file-restored", "{}: {}{}{}{} takes its place",
                  why.message(),
                  is_kept ? fmt::format("it is called {}.damaged now, and ", name_) : "",
                  is_kept && source.ends_with(".bak") ? "the older " : "", name_, source);
    WarnIfFailed(WriteWithTwin(ctx, directory_, name_, contents, OldFile::kGoes));
  }

  Result<void> WriteBeside(Context& ctx, std::string_view suffix, std::string_view bytes) {
    const std::string name = fmt::format("{}{}", name_, suffix);
    RMQ_TRY(runtime::WriteReplacement(ctx, directory_, name, bytes, name_));
    RMQ_TRY(runtime::RenameReplacement(ctx, directory_, name, OldFile::kGoes));
    return directory_.Sync(ctx);
  }

  // A full disk needs a broker that starts and makes space.
  void WarnIfFailed(const Result<void>& written) {
    if (written.has_value()) return;
    RMQ_LOG(log_, kWarn, "store", "{} has only one good copy until it is saved again: {}", Path(),
            written.error().ToString());
  }

  const std::string_view name_;
  const StateFile::Policy policy_;
  const bool repairs_;
  const bool keeps_backup_;
  runtime::Log& log_;
  runtime::Directory& directory_;
  const StateFile::Parse& parse_;
  std::optional<Copy> file_;
  std::optional<Copy> twin_;
};

}  // namespace

std::string TwinOf(std::string_view contents) {
  return TwinHeader(contents).append(contents);
}

Result<StateFile::Found> StateFile::Load(Context& ctx, runtime::Log& log,
                                         runtime::Directory& directory, const Parse& parse,
                                         const Edited& edited) const {
  return StateFileLoader(*this, log, directory, parse, /*repairs=*/true).Run(ctx, edited);
}

Result<StateFile::Found> Peek(Context& ctx, runtime::Log& log, runtime::Directory& directory,
                              const StateFile& file, const StateFile::Parse& parse) {
  return StateFileLoader(file, log, directory, parse, /*repairs=*/false).Run(ctx);
}

Result<void> StateFile::Save(Context& ctx, runtime::Directory& directory,
                             std::string_view contents) const {
  return WriteWithTwin(ctx, directory, name, contents,
                       keeps_backup ? OldFile::kBecomesBackup : OldFile::kGoes);
}

Result<bool> StateFile::RollBack(Context& ctx, runtime::Directory& directory,
                                 const Parse& parse) const {
  RMQ_ASSERT(keeps_backup);
  const auto read_backup = [&]() -> Result<StateBackup> {
    RMQ_TRY(const auto copy, ReadCopy(ctx, directory, fmt::format("{}.bak", name)));
    if (!copy.has_value()) return Fail(ErrorCode::kNotFound);
    return VerifyBackup(ctx, directory, name, *copy);
  };
  const Result<StateBackup> backup = read_backup();
  RMQ_TRY(ctx.Check());
  if (!backup.has_value() || !parse(backup->contents).has_value()) return false;
  RMQ_TRY(WriteWithTwin(ctx, directory, name, backup->contents, OldFile::kGoes));
  return true;
}

Result<void> StateFile::Remove(Context& ctx, runtime::Directory& directory) const {
  if (keeps_backup) {
    RMQ_TRY(runtime::RemoveDurably(ctx, directory, fmt::format("{}.bak", name)));
    RMQ_TRY(runtime::RemoveDurably(ctx, directory, BackupTwinName(name)));
  }
  RMQ_TRY(runtime::RemoveDurably(ctx, directory, TwinName(name)));
  return runtime::RemoveDurably(ctx, directory, name);
}

}  // namespace rmq::store
