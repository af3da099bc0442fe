// A StateMachine is a table of the broker that follows the log: it changes by committed records of
// kMetadataTopic, in their order, at every member of a group. TableFiles keeps its snapshot, which
// names the applied offset. Rules: spec/store/metadata.md.
//
// A new table derives from Table<Change, State> and is added to the MetadataLog. One executor.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/rows.h"
#include "base/time.h"
#include "base/unique_function.h"
#include "runtime/channel.h"
#include "runtime/file_system.h"
#include "runtime/log.h"
#include "runtime/steps.h"
#include "wire/json_bean.h"
#include "wire/json_file.h"

namespace rmq::broker {

class StateMachine;

// What one record does to one table. The changes of a record are applied together.
struct TableChange {
  StateMachine* table = nullptr;
  std::string json;
};

struct RecordInfo {
  CommitLogOffset offset;
  bool own = false;  // this broker wrote it, and has been the master since
  WallTime store_time;
};

enum class Flush : uint8_t { kSync, kAsMessages };

// How a table gets its changes into the log.
class Proposer {
 public:
  // Called when the record is applied. After an error the record may still be committed.
  using Done = UniqueFunction<void(const Result<void>&)>;

  virtual ~Proposer() = default;
  [[nodiscard]] virtual bool is_master() const = 0;
  // META-12: fails with kResourceExhausted while too many proposals wait. Ask before each change
  // that clients repeat.
  [[nodiscard]] virtual Result<void> CheckRoom() const = 0;
  // The most JSON that surely fits into one record.
  [[nodiscard]] virtual size_t max_change_size() const = 0;
  // `done` may be empty. REQUIRES: is_master().
  virtual void Propose(std::vector<TableChange> changes, Flush flush, Done done) = 0;
  // The same for a caller that waits. `done` is called before the outcome is set.
  using Outcome = std::shared_ptr<runtime::Future<Result<void>>>;
  Outcome Begin(std::vector<TableChange> changes, Flush flush, Done done = nullptr);
};

class StateMachine {
 public:
  // A copy of the table that becomes JSON on any thread.
  using Snapshot = std::function<std::string(wire::JsonStyle)>;
  // JSON of the table that has been read, and waits for Install.
  struct Parsed {
    std::optional<int64_t> applied_offset;
    std::function<void()> replace_rows;
  };
  // Where a start has found the table. Only Apache's broker and editors leave out the offset.
  enum class Origin : uint8_t { kNoFile, kFileWithoutOffset, kFile };

  // `name` stands in records and snapshots.
  explicit StateMachine(std::string_view name) : name_(name) {}
  StateMachine(const StateMachine&) = delete;
  StateMachine& operator=(const StateMachine&) = delete;
  virtual ~StateMachine() = default;

  [[nodiscard]] std::string_view name() const { return name_; }
  // The table has all records in front of this, and no other.
  [[nodiscard]] CommitLogOffset applied_offset() const { return applied_offset_; }
  // It is greater after each change of the table.
  [[nodiscard]] int64_t change_count() const { return change_count_; }
  [[nodiscard]] Origin origin() const { return origin_; }
  // CONFIG-FILE-2: if Apache's broker keeps this table too, in the file `name`.json, the property
  // that holds its rows. Otherwise empty.
  [[nodiscard]] virtual std::string_view rows_property() const { return {}; }

  // Fails, and changes nothing, if `change` can't be read.
  virtual Result<void> Apply(std::string_view change, const RecordInfo& record) = 0;
  // Is called with each change that a record has for another table.
  virtual void Observe(std::string_view /*table*/, std::string_view /*change*/,
                       const RecordInfo& /*record*/) {}
  // The records up to `end` are done with. REQUIRES: it lies behind the applied offset.
  void Advance(CommitLogOffset end);
  // The table as it is counts as the result of the log up to `end`.
  void Rebase(CommitLogOffset end);

  // Copies the table in steps. REQUIRES: no record is applied meanwhile (MetadataLog::CopyTables).
  virtual Result<Snapshot> TakeSnapshot(Context& ctx) const = 0;
  // Leaves the table as it is, so it may run on any thread.
  virtual Result<Parsed> Parse(std::string_view json) = 0;
  // Replaces the table. Without an applied offset `parsed` counts as that of `log_end`.
  void Install(const Parsed& parsed, CommitLogOffset log_end);
  // Parse and Install.
  Result<void> Restore(Context& ctx, std::string_view json, CommitLogOffset log_end);

  // --- for TableFiles, at a start ---
  void set_origin(Origin origin) { origin_ = origin; }
  // META-18: UndoRemovals is to put the rows back.
  void KeepRemovedRows() { keeps_removed_rows_ = true; }
  [[nodiscard]] bool keeps_removed_rows() const { return keeps_removed_rows_; }
  // The table is that of an edited file, which was `former`. Returns the names of the rows that
  // the edit has removed.
  virtual std::vector<std::string> UndoRemovals(std::string_view former) = 0;
  // Called when all files are read.
  virtual Result<void> FinishLoading(Context& /*ctx*/, runtime::Log& /*log*/,
                                     runtime::Directory& /*config*/) {
    return {};
  }

  // Called when all of the log is applied, before the broker serves as the master of `term`.
  virtual void BecomeMaster(int64_t /*term*/) {}
  virtual void BecomeReplica() {}

 protected:
  void MarkChanged() { ++change_count_; }

 private:
  const std::string_view name_;
  Origin origin_ = Origin::kNoFile;
  CommitLogOffset applied_offset_;
  bool keeps_removed_rows_ = false;
  int64_t change_count_ = 0;
};

// A StateMachine whose changes and state are beans (wire/json_bean.h).
template <typename Change, typename State>
class Table : public StateMachine {
 public:
  using StateMachine::StateMachine;

  [[nodiscard]] TableChange Encode(const Change& change) {
    return {.table = this, .json = wire::ToJson(change)};
  }
  Result<void> Apply(std::string_view change, const RecordInfo& record) final {
    if (record.own && ApplyOwn(change)) return {};
    RMQ_TRY(Change parsed, wire::FromJson<Change>(change, {.max_value_count = SIZE_MAX}));
    ApplyChange(std::move(parsed), record);
    return {};
  }
  Result<Snapshot> TakeSnapshot(Context& ctx) const final {
    RMQ_TRY(State state, CopyState(ctx));
    return [file = File{.applied_offset = applied_offset().value, .state = std::move(state)}](
               wire::JsonStyle style) { return wire::ToJson(file, style); };
  }
  Result<Parsed> Parse(std::string_view json) final {
    RMQ_TRY(File file, wire::FromJsonFile<File>(json, rows_property()));
    return Parsed{.applied_offset = file.applied_offset,
                  .replace_rows = [this, state = std::move(file.state)]() mutable {
                    ReplaceState(std::move(state));
                  }};
  }
  std::vector<std::string> UndoRemovals(std::string_view former) final {
    const Result<File> file = wire::FromJsonFile<File>(former, rows_property());
    return file.has_value() ? RowsOnlyIn(file->state) : std::vector<std::string>();
  }

 protected:
  // True: the table still had the change that it has written as this text, and has applied it.
  virtual bool ApplyOwn(std::string_view /*change*/) { return false; }
  // The result must depend on nothing but the table and the change. Calls MarkChanged.
  virtual void ApplyChange(Change change, const RecordInfo& record) = 0;
  // A table that users can grow copies its rows with ForEachInSteps.
  virtual Result<State> CopyState(Context& ctx) const = 0;
  virtual void ReplaceState(State state) = 0;
  // As UndoRemovals, for the tables whose removed rows are reported.
  virtual std::vector<std::string> RowsOnlyIn(const State& /*former*/) { return {}; }

 private:
  struct File {
    std::optional<int64_t> applied_offset;
    State state;

    template <typename V>
    void Fields(V& v) {
      v.Field("appliedOffset", applied_offset);
      state.Fields(v);
    }
  };
};

// The tables at one moment.
struct TableCopy {
  const StateMachine* table = nullptr;
  int64_t change_count = 0;
  StateMachine::Snapshot snapshot;
};
using TableCopies = std::vector<TableCopy>;

}  // namespace rmq::broker
