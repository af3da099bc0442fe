// TableFiles keeps the broker's tables in storePathRootDir/config.
//
//   tables        the snapshot: a header, and a line for each table, as in a record
//   topics.json   and the other files of Apache's broker, each with one table
//
// A start takes the tables from the snapshot. Apache's files are written with it, for Apache's
// broker and for editors, and one that differs from what was last written replaces its table. One
// call at a time. Rules: META-5, META-6, META-18.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/state_machine.h"
#include "runtime/file_system.h"
#include "runtime/log.h"

namespace rmq::broker {

// A line for each table, as the snapshot and a replica get them. It may run on any thread.
std::string LinesOf(const TableCopies& copies);
// The JSON of such lines, by table.
std::map<std::string_view, std::string_view> SplitLines(std::string_view lines);

class TableFiles {
  struct Entry {
    StateMachine* table = nullptr;
    int64_t saved_change_count = 0;
    int64_t checksum = -1;  // of its file for Apache's broker, as that was last written
  };

  std::vector<Entry> entries_;

 public:
  // Is told that all copies of a file are corrupt. Unless it fails, the start goes on without.
  using Lost = std::function<Result<void>(Context&, const Error& why)>;

  // `log` and the tables outlive it.
  TableFiles(runtime::Log& log, const std::vector<StateMachine*>& tables);

  // A file without an applied offset counts as that of `log_end`.
  Result<void> Load(Context& ctx, runtime::Directory& config, CommitLogOffset log_end,
                    const Lost& lost);
  // Durable when it returns. Copies of other tables are left out.
  Result<void> Save(Context& ctx, runtime::Directory& config, TableCopies copies);

  [[nodiscard]] auto tables() const { return entries_ | std::views::transform(&Entry::table); }
  // False: the files have every change of the tables.
  [[nodiscard]] bool are_behind() const;
  // The bytes of the snapshot that was last read or written.
  [[nodiscard]] int64_t snapshot_size() const { return snapshot_size_; }

 private:
  Result<bool> LoadSnapshot(Context& ctx, runtime::Directory& config);
  Result<void> LoadWithoutSnapshot(Context& ctx, runtime::Directory& config,
                                   CommitLogOffset log_end, const Lost& lost);
  Result<void> LoadOwnFile(Context& ctx, runtime::Directory& config, Entry& entry,
                           CommitLogOffset log_end);
  void ReportRemovedRows(StateMachine& table, std::string_view path, std::string_view former);
  Result<void> RemoveOldFiles(Context& ctx, runtime::Directory& config);

  runtime::Log& log_;
  int64_t snapshot_size_ = 0;
  bool has_snapshot_ = false;
  bool has_old_files_ = true;
};

}  // namespace rmq::broker
