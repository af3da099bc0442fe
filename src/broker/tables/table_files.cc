#include "broker/tables/table_files.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/buggify.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "base/text.h"
#include "runtime/executor.h"
#include "runtime/log_event.h"
#include "store/files/state_file.h"
#include "wire/checksum.h"

namespace rmq::broker {
namespace {

using store::StateFile;

constexpr StateFile kSnapshotFile{"tables", StateFile::Policy::kSnapshot};

// Up to store format 5 each table had a file of its own. This one had the offset up to which all of
// them have the records.
constexpr StateFile kOldCheckpointFile{"metadataCheckpoint.json", StateFile::Policy::kDerived,
                                       /*keeps_backup=*/false};
// These tables begin empty if all copies of such a file are corrupt.
constexpr auto kTablesWithDerivedFiles =
    std::to_array<std::string_view>({"gracePeriods", "liteSubscriptions", "queueLocks", "rewinds",
                                     "sharedSettings", "storedBytes", "subscriptions"});

struct SnapshotHeader {
  // Of the files for Apache's broker, by table. Each has eight hexadecimal digits, so that the size
  // of a snapshot does not depend on the times in those files (TWIN-3).
  std::map<std::string, std::string> checksums;

  template <typename V>
  void Fields(V& v) {
    v.Field("checksums", checksums);
  }
};

struct OldCheckpoint {
  int64_t applied_offset = 0;
  std::map<std::string, int64_t> files;  // their own applied offsets, by table

  template <typename V>
  void Fields(V& v) {
    v.Field("appliedOffset", applied_offset);
    v.Field("files", files);
  }
};

std::string FileNameOf(const StateMachine& table) {
  return fmt::format("{}.json", table.name());
}

bool IsApachesTable(const StateMachine& table) {
  return !table.rows_property().empty();
}

int64_t ChecksumOfText(std::string_view text) {
  return wire::Crc32(AsBytes(text));
}

Result<void> UnlessLost(Context& ctx, const Result<void>& loaded, const TableFiles::Lost& lost) {
  if (loaded.has_value() || loaded.error().code() != ErrorCode::kCorruption || !lost) return loaded;
  return lost(ctx, loaded.error());
}

}  // namespace

std::string LinesOf(const TableCopies& copies) {
  std::string lines;
  for (const TableCopy& copy : copies) {
    lines.append(copy.table->name()).append(" ").append(copy.snapshot({})).append("\n");
  }
  return lines;
}

std::map<std::string_view, std::string_view> SplitLines(std::string_view lines) {
  std::map<std::string_view, std::string_view> by_table;
  while (!lines.empty()) {
    std::string_view json = TakePart(lines, '\n');
    const std::string_view name = TakePart(json, ' ');
    by_table[name] = json;
  }
  return by_table;
}

TableFiles::TableFiles(runtime::Log& log, const std::vector<StateMachine*>& tables) : log_(log) {
  entries_.reserve(tables.size());
  for (StateMachine* table : tables) entries_.push_back({.table = table});
}

// --- loading ---

Result<void> TableFiles::Load(Context& ctx, runtime::Directory& config, CommitLogOffset log_end,
                              const Lost& lost) {
  const Result<bool> found = LoadSnapshot(ctx, config);
  if (!found.has_value()) RMQ_TRY(UnlessLost(ctx, Fail(found.error()), lost));
  has_snapshot_ = found.value_or(false);
  if (has_snapshot_) {
    for (Entry& entry : entries_) {
      if (!IsApachesTable(*entry.table)) continue;
      RMQ_TRY(UnlessLost(ctx, LoadOwnFile(ctx, config, entry, log_end), lost));
    }
  } else {
    RMQ_TRY(LoadWithoutSnapshot(ctx, config, log_end, lost));
  }
  for (const Entry& entry : entries_) {
    RMQ_TRY(UnlessLost(ctx, entry.table->FinishLoading(ctx, log_, config), lost));
  }
  return {};
}

// False: there is none.
Result<bool> TableFiles::LoadSnapshot(Context& ctx, runtime::Directory& config) {
  SnapshotHeader header;
  std::vector<StateMachine::Parsed> parsed;
  const auto parse = [&](std::string_view text) -> Result<void> {
    snapshot_size_ = std::ssize(text);
    RMQ_TRY(header, wire::FromJsonFile<SnapshotHeader>(TakePart(text, '\n')));
    const auto lines = SplitLines(text);
    parsed.clear();
    for (const Entry& entry : entries_) {
      const auto line = lines.find(entry.table->name());
      if (line == lines.end()) {
        return Fail(ErrorCode::kCorruption,
                    fmt::format("it lacks the table {}", entry.table->name()));
      }
      RMQ_TRY(parsed.emplace_back(), entry.table->Parse(line->second));
    }
    return {};
  };
  const auto parse_elsewhere = [&](std::string_view text) {
    Result<void> outcome;
    ctx.executor().Offload(ctx, [&] { outcome = parse(text); });
    return outcome;
  };
  RMQ_TRY(const StateFile::Found found, kSnapshotFile.Load(ctx, log_, config, parse_elsewhere));
  if (found == StateFile::Found::kNothing) return false;
  for (size_t i = 0; i < entries_.size(); ++i) {
    Entry& entry = entries_[i];
    entry.table->Install(parsed[i], {});
    entry.table->set_origin(StateMachine::Origin::kFile);
    if (found == StateFile::Found::kLatest) entry.saved_change_count = entry.table->change_count();
    entry.checksum =
        ParseInteger(header.checksums[std::string(entry.table->name())], 16).value_or(-1);
  }
  return true;
}

// The store is new, Apache's, or of a format up to 5.
Result<void> TableFiles::LoadWithoutSnapshot(Context& ctx, runtime::Directory& config,
                                             CommitLogOffset log_end, const Lost& lost) {
  OldCheckpoint checkpoint;
  const auto parse = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(checkpoint, wire::FromJsonFile<OldCheckpoint>(text));
    return {};
  };
  RMQ_TRY(kOldCheckpointFile.Load(ctx, log_, config, parse));
  const CommitLogOffset complete_until{checkpoint.applied_offset};
  for (Entry& entry : entries_) {
    StateMachine& table = *entry.table;
    RMQ_TRY(UnlessLost(ctx, LoadOwnFile(ctx, config, entry, log_end), lost));
    // The checkpoint does not speak of a backup, or of an older file that was put in its place.
    const bool is_current =
        table.origin() == StateMachine::Origin::kNoFile ||
        table.applied_offset().value >= checkpoint.files[std::string(table.name())];
    if (is_current && table.applied_offset() < complete_until) table.Advance(complete_until);
  }
  return {};
}

// Replaces the table by its file, unless the snapshot says that this broker has written that file.
Result<void> TableFiles::LoadOwnFile(Context& ctx, runtime::Directory& config, Entry& entry,
                                     CommitLogOffset log_end) {
  StateMachine& table = *entry.table;
  std::optional<StateMachine::Parsed> parsed;
  const auto parse = [&](std::string_view text) {
    Result<void> outcome;
    ctx.executor().Offload(ctx, [&] {
      if (ChecksumOfText(text) == entry.checksum) return;
      outcome = table.Parse(text).transform([&](auto read) { parsed = std::move(read); });
    });
    return outcome;
  };
  std::optional<std::string> former;
  const auto edited = [&](std::string_view contents) {
    former = contents;
    // True: it counts as an edit until the table is saved. A file without an offset always does.
    return parsed.has_value() && (parsed->applied_offset.has_value() || table.keeps_removed_rows());
  };
  const std::string name = FileNameOf(table);
  const StateFile file{name, std::ranges::contains(kTablesWithDerivedFiles, table.name())
                                 ? StateFile::Policy::kDerived
                                 : StateFile::Policy::kSnapshot};
  RMQ_TRY(const StateFile::Found found, file.Load(ctx, log_, config, parse, edited));
  if (found == StateFile::Found::kLatest && !parsed.has_value()) return {};
  const int64_t checksum = std::exchange(entry.checksum, -1);
  if (!parsed.has_value()) return {};
  const bool has_offset = parsed->applied_offset.has_value();
  if (found == StateFile::Found::kBackup && has_offset && has_snapshot_) return {};
  // META-6: a later offset than that of the last file is one of another log. An earlier one may be
  // too, but applying more records loses nothing. One beyond the log's end stays for HA-14.
  if (former.has_value() && has_offset && parsed->applied_offset <= log_end.value) {
    RMQ_REACHED("broker: an edited file replaces its table");
    const auto before = table.Parse(*former);
    if (before.has_value() && before->applied_offset.has_value() &&
        before->applied_offset <= parsed->applied_offset) {
      parsed->applied_offset = ChecksumOfText(*former) == checksum ? table.applied_offset().value
                                                                   : before->applied_offset;
    }
  }
  table.Install(*parsed, log_end);
  table.set_origin(has_offset ? StateMachine::Origin::kFile
                              : StateMachine::Origin::kFileWithoutOffset);
  if (former.has_value())
    ReportRemovedRows(table, fmt::format("{}/{}", config.path(), name), *former);
  return {};
}

// META-18.
void TableFiles::ReportRemovedRows(StateMachine& table, std::string_view path,
                                   std::string_view former) {
  constexpr size_t kMostNames = 100;
  std::vector<std::string> names = table.UndoRemovals(former);
  if (names.empty()) return;
  if (const size_t count = names.size(); count > kMostNames) {
    names.resize(kMostNames);
    names.push_back(fmt::format("and {} more", count - kMostNames));
  }
  RMQ_LOG_EVENT(log_, kWarn, "broker", "broker.rows-removed-by-edit",
                "an edit of {} has removed {}. {}", path, fmt::join(names, ", "),
                table.keeps_removed_rows()
                    ? "They are put back, because the whole replica group would lose them. Delete "
                      "them with mqadmin or the Console"
                    : "If that was a mistake, create them again: messages and offsets are kept");
}

// --- saving ---

bool TableFiles::are_behind() const {
  return !has_snapshot_ || std::ranges::any_of(entries_, [](const Entry& entry) {
    return entry.table->change_count() != entry.saved_change_count ||
           (IsApachesTable(*entry.table) && entry.checksum < 0);
  });
}

// The snapshot comes first. After a crash behind it, a file of Apache's broker is still there to
// say that its table was replaced (POP-17).
Result<void> TableFiles::Save(Context& ctx, runtime::Directory& config, TableCopies copies) {
  std::vector<Entry> saved = entries_;
  std::map<std::string, std::string> files;  // by name
  std::string snapshot;
  ctx.executor().Offload(ctx, [&] {
    SnapshotHeader header;
    TableCopies own;
    for (Entry& entry : saved) {
      TableCopy& copy =
          own.emplace_back(std::move(*std::ranges::find(copies, entry.table, &TableCopy::table)));
      const bool has_changed =
          std::exchange(entry.saved_change_count, copy.change_count) != copy.change_count;
      if (!IsApachesTable(*entry.table)) continue;
      if (has_changed || entry.checksum < 0) {
        entry.checksum =
            ChecksumOfText(files[FileNameOf(*entry.table)] = copy.snapshot(wire::kPrettyJson));
      }
      header.checksums.emplace(entry.table->name(), fmt::format("{:08x}", entry.checksum));
    }
    snapshot = wire::ToJson(header) + "\n" + LinesOf(own);
  });
  RMQ_TRY(kSnapshotFile.Save(ctx, config, snapshot));
  snapshot_size_ = std::ssize(snapshot);
  RMQ_BUGGIFY_PAUSE(ctx, "broker: Apache's files follow the snapshot late");
  for (const auto& [name, text] : files) {
    RMQ_TRY((StateFile{name, StateFile::Policy::kSnapshot}.Save(ctx, config, text)));
  }
  entries_ = std::move(saved);
  has_snapshot_ = true;
  return has_old_files_ ? RemoveOldFiles(ctx, config) : Result<void>();
}

Result<void> TableFiles::RemoveOldFiles(Context& ctx, runtime::Directory& config) {
  RMQ_TRY(const auto listed, config.List(ctx));
  const auto remove = [&](const StateFile& file) -> Result<void> {
    const auto is_its = [&](const auto& one) {
      return one.name.starts_with(file.name) && !one.name.ends_with(".damaged");
    };
    return std::ranges::any_of(listed, is_its) ? file.Remove(ctx, config) : Result<void>();
  };
  for (const Entry& entry : entries_) {
    if (IsApachesTable(*entry.table)) continue;
    RMQ_TRY(remove({FileNameOf(*entry.table), StateFile::Policy::kSnapshot}));
  }
  RMQ_TRY(remove(kOldCheckpointFile));
  has_old_files_ = false;
  return {};
}

}  // namespace rmq::broker
