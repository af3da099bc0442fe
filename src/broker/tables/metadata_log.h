// MetadataLog writes the changes of the broker's tables into the CommitLog, and applies the
// committed ones to the tables, in every role.
//
//   Propose ─► record in kMetadataTopic ─► committed ─► StateMachine::Apply ─► done
//
// A record has a line for each table that it changes: the table's name, a blank, and JSON.
// Rules: spec/store/metadata.md. One executor.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/tables/state_machine.h"
#include "runtime/channel.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "store/message_store.h"

namespace rmq::broker {

class MetadataLog final : public Proposer {
 public:
  // Both outlive it. Destroy it after closing the store, whose callbacks use it.
  MetadataLog(runtime::Runtime& runtime, store::MessageStore& store);

  // Before any other call. `table` outlives it.
  void Add(StateMachine& table) { tables_.push_back(&table); }
  [[nodiscard]] const std::vector<StateMachine*>& tables() const { return tables_; }

  // --- at the master ---
  [[nodiscard]] bool is_master() const override { return master_since_.has_value(); }
  [[nodiscard]] Result<void> CheckRoom() const override;
  void Propose(std::vector<TableChange> changes, Flush flush, Done done) override;
  // kUnavailable: the change may be committed or not.
  static Result<void> Await(Context& ctx, const Outcome& outcome);
  // Returns when what was proposed before the call is applied or has failed.
  Result<void> AwaitProposed(Context& ctx);
  [[nodiscard]] bool HasProposalFor(const StateMachine& table) const;
  // Writes a record that changes nothing. Its status holds for all of the log in front of it.
  Result<store::PutStatus> ProbeDurability(Context& ctx);
  [[nodiscard]] size_t max_change_size() const override;

  // REQUIRES: all of the log is applied.
  void BecomeMaster(int64_t term);
  // Proposals that wait fail.
  void BecomeReplica();

  // --- in every role ---
  // Applies records as they are committed, until `ctx` ends.
  void Run(Context& ctx);
  // Applies what is committed now. Fails if the log can't be read.
  Result<void> ApplyCommitted(Context& ctx);
  // To be called when more of the log may be committed.
  void Wake();
  // All tables have the records in front of this.
  [[nodiscard]] CommitLogOffset applied_offset() const;
  [[nodiscard]] bool has_unapplied_records() const;
  // The size of all records that this process has applied.
  [[nodiscard]] int64_t applied_bytes() const { return applied_bytes_; }
  // Copies all tables in steps, and applies no record meanwhile. When it returns, they are copies
  // of the present applied offset and state id.
  Result<TableCopies> CopyTables(Context& ctx);

  // META-8.
  [[nodiscard]] int64_t state_id() const { return state_id_; }
  void set_state_id(int64_t id) { state_id_ = id; }
  // To be called when tables or log were changed by anything but a record.
  void ChangedOutsideLog();

 private:
  struct Proposal {
    std::vector<const StateMachine*> tables;
    Done done;
    std::optional<CommitLogOffset> end;  // once it is written
  };

  [[nodiscard]] store::MessageToStore RecordOf(std::string_view body) const;
  void Written(uint64_t number, const Result<store::PutResult>& put);
  void Finish(uint64_t number, const Result<void>& outcome);
  void FinishApplied();
  Result<bool> ApplySome(Context& ctx);
  void ApplyRecord(const wire::StoredMessage& record);
  void SkipTo(QueueOffset next);
  void ForgetCursor();
  void DrawStateId();
  [[nodiscard]] QueueOffset queue_end() const;

  runtime::Runtime& runtime_;
  store::MessageStore& store_;
  std::vector<StateMachine*> tables_;
  int64_t state_id_ = 0;
  int64_t applied_bytes_ = 0;
  std::optional<CommitLogOffset> master_since_;

  std::map<uint64_t, Proposal> proposals_;  // in the order of the log
  uint64_t last_number_ = 0;
  runtime::Condition finished_;

  std::optional<QueueOffset> cursor_;  // of the next record; empty: to be found by applied_offset()
  uint64_t cursor_generation_ = 0;     // a read that began in an earlier one is void
  QueueOffset reported_until_;         // records that can't be read
  runtime::Mutex applying_;
  bool has_work_ = true;
  runtime::Condition work_;
};

}  // namespace rmq::broker
