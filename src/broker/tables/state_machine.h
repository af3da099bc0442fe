// A StateMachine is a table of the broker that follows the log: it changes by committed records of
// kMetadataTopic, in their order, at every member of a group. Its file in config/ is a snapshot
// that names the applied offset. Rules: spec/store/metadata.md.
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
#include "base/time.h"
#include "base/unique_function.h"
#include "runtime/channel.h"
#include "runtime/file_system.h"
#include "runtime/log.h"
#include "store/files/state_file.h"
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
  using Policy = store::StateFile::Policy;
  // Where a start has found the table.
  enum class Origin : uint8_t { kNoFile, kFileWithoutOffset, kFile, kBackup };

  // `name` stands in records, and is that of the file without ".json".
  StateMachine(std::string_view name, Policy policy)
      : name_(name), file_name_(std::string(name) + ".json"), policy_(policy) {}
  StateMachine(const StateMachine&) = delete;
  StateMachine& operator=(const StateMachine&) = delete;
  virtual ~StateMachine() = default;

  [[nodiscard]] std::string_view name() const { return name_; }
  // The table has all records in front of this, and no other.
  [[nodiscard]] CommitLogOffset applied_offset() const { return applied_offset_; }
  // The applied offset in the file.
  [[nodiscard]] CommitLogOffset saved_offset() const { return saved_offset_; }
  [[nodiscard]] Origin origin() const { return origin_; }

  // Fails, and changes nothing, if `change` can't be read.
  virtual Result<void> Apply(std::string_view change, const RecordInfo& record) = 0;
  // Is called with each change that a record has for another table.
  virtual void Observe(std::string_view /*table*/, std::string_view /*change*/,
                       const RecordInfo& /*record*/) {}
  // The records up to `end` are done with. REQUIRES: it lies behind the applied offset.
  void Advance(CommitLogOffset end);
  // The table as it is counts as the result of the log up to `end`.
  void Rebase(CommitLogOffset end);

  [[nodiscard]] virtual Snapshot TakeSnapshot() const = 0;
  // Replaces the table. Without an applied offset in `json` it counts as that of `log_end`.
  Result<void> Restore(std::string_view json, CommitLogOffset log_end);

  // Reads the file. One without an applied offset counts as that of `log_end`.
  virtual Result<void> Load(Context& ctx, runtime::Log& log, runtime::Directory& config,
                            CommitLogOffset log_end);
  // META-18: Load is to put back the rows that an edit of the file has removed.
  void KeepRemovedRows() { keeps_removed_rows_ = true; }
  // Writes the file if the table has changed. One call at a time.
  virtual Result<void> Save(Context& ctx, runtime::Directory& config);

  // Called when all of the log is applied, before the broker serves as the master of `term`.
  virtual void BecomeMaster(int64_t /*term*/) {}
  virtual void BecomeReplica() {}

 protected:
  // Returns the applied offset that `json` names.
  virtual Result<std::optional<int64_t>> Parse(std::string_view json) = 0;
  void MarkChanged() { ++change_count_; }

  // A file that differs from what this broker has written, and that Parse has taken.
  struct Edit {
    std::optional<int64_t> applied_offset;
    bool puts_rows_back = false;
  };
  // The names of the rows that `former`, the contents before the edit, has and the table lacks.
  virtual std::vector<std::string> FindRemovedRows(std::string_view former, const Edit& edit) = 0;

 private:
  bool ReportRemovedRows(runtime::Log& log, const std::string& directory, std::string_view former,
                         std::optional<int64_t> applied);
  [[nodiscard]] store::StateFile file() const { return {file_name_, policy_}; }

  const std::string_view name_;
  const std::string file_name_;
  const Policy policy_;
  Origin origin_ = Origin::kNoFile;
  CommitLogOffset applied_offset_;
  CommitLogOffset saved_offset_;
  bool keeps_removed_rows_ = false;
  int64_t change_count_ = 0;
  int64_t saved_change_count_ = 0;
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
  [[nodiscard]] Snapshot TakeSnapshot() const final {
    return [file = File{.applied_offset = applied_offset().value, .state = CopyState()}](
               wire::JsonStyle style) { return wire::ToJson(file, style); };
  }

 protected:
  // True: the table still had the change that it has written as this text, and has applied it.
  virtual bool ApplyOwn(std::string_view /*change*/) { return false; }
  // The result must depend on nothing but the table and the change. Calls MarkChanged.
  virtual void ApplyChange(Change change, const RecordInfo& record) = 0;
  [[nodiscard]] virtual State CopyState() const = 0;
  virtual void ReplaceState(State state) = 0;
  // CONFIG-FILE-2: the property of the file that holds the rows, if operators edit that file.
  [[nodiscard]] virtual std::string_view rows_property() const { return {}; }
  // As FindRemovedRows, for the tables whose removed rows are reported.
  virtual std::vector<std::string> RowsOnlyIn(const State& /*former*/, const Edit& /*edit*/) {
    return {};
  }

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

  Result<std::optional<int64_t>> Parse(std::string_view json) final {
    RMQ_TRY(File file, wire::FromJsonFile<File>(json, rows_property()));
    ReplaceState(std::move(file.state));
    return file.applied_offset;
  }

  // A file with another applied offset is the work of a broker, and the log has the difference.
  std::vector<std::string> FindRemovedRows(std::string_view former, const Edit& edit) final {
    const Result<File> file = wire::FromJsonFile<File>(former, rows_property());
    if (!file.has_value()) return {};
    if (edit.applied_offset.has_value() && edit.applied_offset != file->applied_offset) return {};
    return RowsOnlyIn(file->state, edit);
  }
};

}  // namespace rmq::broker
