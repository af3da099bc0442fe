#include "broker/tables/metadata_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "base/text.h"
#include "runtime/log_event.h"
#include "store/first_behind.h"
#include "store/replicated_log.h"
#include "wire/message.h"

namespace rmq::broker {
namespace {

constexpr milliseconds kPauseAfterFailedRead{200};
constexpr int64_t kLargestChange = 256 << 10;
constexpr size_t kMostProposals = 10'000;

Error UnknownOutcome(std::string_view why) {
  return {
      ErrorCode::kUnavailable,
      fmt::format("the change is not committed: {}. It may take effect or not; try again", why)};
}

}  // namespace

MetadataLog::MetadataLog(runtime::Runtime& runtime, store::MessageStore& store)
    : runtime_(runtime), store_(store) {
  ChangedOutsideLog();
  store_.OnArrival([this](const store::MessageArrival& arrival) {
    if (arrival.topic != store::kMetadataTopic || arrival.queue_id != 0) return;
    // The queue was cut, or has begun anew.
    if (cursor_.has_value() && arrival.new_max <= *cursor_) ForgetCursor();
    Wake();
  });
}

// --- proposing ---

Result<void> MetadataLog::CheckRoom() const {
  if (proposals_.size() < kMostProposals) return {};
  return Fail(
      ErrorCode::kResourceExhausted,
      fmt::format("{} metadata records wait for the disk or the replicas", proposals_.size()));
}

store::MessageToStore MetadataLog::RecordOf(std::string_view body) const {
  store::MessageToStore record;
  record.topic = store::kMetadataTopic;
  record.body = Bytes::Copy(body);
  record.born_time = runtime_.clock().WallNow();
  record.is_copy = true;  // maxMessageSize is a limit for clients.
  record.is_metadata = true;
  return record;
}

Result<store::PutStatus> MetadataLog::ProbeDurability(Context& ctx) {
  RMQ_TRY(const store::PutResult put, store_.Put(ctx, RecordOf("")));
  return put.status;
}

void MetadataLog::Propose(std::vector<TableChange> changes, Flush flush, Done done) {
  RMQ_ASSERT(is_master() && !changes.empty());
  const uint64_t number = ++last_number_;
  Proposal& proposal = proposals_[number];
  proposal.done = std::move(done);
  std::string body;
  for (const TableChange& change : changes) {
    RMQ_SIM_ASSERT(!change.json.contains('\n'));  // A record has one line for each change.
    proposal.tables.push_back(change.table);
    body += fmt::format("{} {}\n", change.table->name(), change.json);
  }
  store::MessageToStore record = RecordOf(body);
  record.needs_sync = flush == Flush::kSync;
  store_.PutAsync(std::move(record),
                  [this, number](const Result<store::PutResult>& put) { Written(number, put); });
}

// META-3: a record that a slave has not acknowledged in time is committed all the same.
void MetadataLog::Written(uint64_t number, const Result<store::PutResult>& put) {
  if (!put.has_value()) {
    RMQ_REACHED("broker: a metadata record is not stored");
    const bool unknown = put.error().code() == ErrorCode::kCancelled;
    return Finish(number, Fail(unknown ? UnknownOutcome(put.error().message()) : put.error()));
  }
  if (!store::IsWritten(put->status)) {
    return Finish(number, Fail(ErrorCode::kInvalidArgument,
                               "the change is larger than mappedFileSizeCommitLog"));
  }
  const auto proposal = proposals_.find(number);
  if (proposal == proposals_.end()) return;
  RMQ_ASSERT(is_master());
  RMQ_ASSERT(put->offset >= *master_since_);  // ApplyRecord tells its own records by this.
  RMQ_ASSERT(!proposal->second.end.has_value());
  proposal->second.end = put->offset + put->size_bytes;
  FinishApplied();
}

void MetadataLog::Finish(uint64_t number, const Result<void>& outcome) {
  auto proposal = proposals_.extract(number);
  if (proposal.empty()) return;
  if (proposal.mapped().done) proposal.mapped().done(outcome);
  finished_.NotifyAll();
}

void MetadataLog::FinishApplied() {
  const CommitLogOffset applied = applied_offset();
  while (!proposals_.empty()) {
    const auto& [number, proposal] = *proposals_.begin();
    if (!proposal.end.has_value() || *proposal.end > applied) return;
    RMQ_SIM_ASSERT(*proposal.end <= store_.log().committed());  // META-3
    Finish(number, {});
  }
}

Result<void> MetadataLog::Await(Context& ctx, const Outcome& outcome) {
  const Result<Result<void>*> done = outcome->Get(ctx);
  RMQ_BUGGIFY_PAUSE(ctx, "broker: a change learns late of its commit");
  if (done.has_value()) return **done;
  return Fail(UnknownOutcome(done.error().code() == ErrorCode::kCancelled
                                 ? "this broker stops being the master"
                                 : "the disk or the replicas take too long"));
}

Result<void> MetadataLog::AwaitProposed(Context& ctx) {
  const uint64_t last = last_number_;
  while (!proposals_.empty() && proposals_.begin()->first <= last) RMQ_TRY(finished_.Wait(ctx));
  return {};
}

bool MetadataLog::HasProposalFor(const StateMachine& table) const {
  return std::ranges::any_of(proposals_, [&](const auto& numbered) {
    return std::ranges::count(numbered.second.tables, &table) > 0;
  });
}

size_t MetadataLog::max_change_size() const {
  return static_cast<size_t>(std::min(kLargestChange, store_.log().file_size() / 2));
}

void MetadataLog::BecomeMaster(int64_t term) {
  RMQ_ASSERT(!is_master() && proposals_.empty());
  RMQ_ASSERT(applied_offset() <= store_.log().written());
  RMQ_SIM_ASSERT(std::ranges::all_of(tables_, [&](const StateMachine* table) {
    return table->applied_offset() <= store_.log().written();
  }));
  master_since_ = store_.log().written();
  for (StateMachine* table : tables_) table->BecomeMaster(term);
}

void MetadataLog::BecomeReplica() {
  if (!is_master()) return;
  master_since_.reset();
  while (!proposals_.empty()) {
    Finish(proposals_.begin()->first, Fail(UnknownOutcome("this broker is no master any more")));
  }
  for (StateMachine* table : tables_) table->BecomeReplica();
  // A master has renewals of locks, which no record has.
  ChangedOutsideLog();
}

// --- applying ---

void MetadataLog::Run(Context& ctx) {
  bool failing = false;
  for (;;) {
    while (!std::exchange(has_work_, false)) {
      if (!work_.Wait(ctx).has_value()) return;
    }
    const Result<void> applied = ApplyCommitted(ctx);
    if (!ctx.Check().has_value() || store_.failure().has_value()) return;
    const bool failed_before = std::exchange(failing, !applied.has_value());
    if (applied.has_value()) continue;
    if (!failed_before) {
      RMQ_LOG(runtime_.log(), kWarn, "broker", "reading {}: {}; trying again",
              store::kMetadataTopic, applied.error().ToString());
    }
    has_work_ = true;
    if (!ctx.SleepFor(kPauseAfterFailedRead).has_value()) return;
  }
}

void MetadataLog::Wake() {
  if (!has_unapplied_records()) return;
  has_work_ = true;
  work_.NotifyAll();
}

Result<void> MetadataLog::ApplyCommitted(Context& ctx) {
  RMQ_TRY(const auto applying, applying_.Lock(ctx));
  for (;;) {
    RMQ_TRY(const bool more, ApplySome(ctx));
    FinishApplied();
    if (!more) return {};
    // A long backlog in memory must not keep the others from running.
    if (has_unapplied_records()) RMQ_TRY(ctx.Yield());
  }
}

// META-22.
Result<TableCopies> MetadataLog::CopyTables(Context& ctx) {
  RMQ_TRY(const auto applying, applying_.Lock(ctx));
  for (;;) {
    const uint64_t generation = cursor_generation_;
    TableCopies copies;
    for (const StateMachine* table : tables_) {
      TableCopy& copy = copies.emplace_back(table, table->change_count());
      RMQ_TRY(copy.snapshot, table->TakeSnapshot(ctx));
    }
    if (generation == cursor_generation_) return copies;
    RMQ_REACHED("broker: tables are replaced while they are copied");
  }
}

// False: no committed record is left.
Result<bool> MetadataLog::ApplySome(Context& ctx) {
  RMQ_ASSERT(applying_.locked());
  const uint64_t generation = cursor_generation_;
  // Taken before the read: what lies behind it may be cut meanwhile.
  const CommitLogOffset committed = store_.log().committed();
  if (!cursor_.has_value()) {
    RMQ_TRY(const QueueOffset first, store::FirstBehind(ctx, store_, store::kMetadataTopic, 0,
                                                        applied_offset(), queue_end()));
    if (generation == cursor_generation_) cursor_ = first;
    return true;
  }
  // The copy of a queue begins at the offset of its first record.
  const QueueOffset from =
      std::max(*cursor_, store_.MinOffset(store::kMetadataTopic, 0).value_or(QueueOffset{}));
  cursor_ = from;
  if (from >= queue_end()) return false;
  RMQ_TRY(const store::GetResult got, store_.Get(ctx, {.topic = store::kMetadataTopic,
                                                       .queue_id = 0,
                                                       .from = from,
                                                       .max_bytes = kLargestChange}));
  if (generation != cursor_generation_) return true;
  // A cut of the log may have taken the record during the read.
  if (got.messages.empty() && from >= std::min(got.max, queue_end())) return false;
  if (got.messages.empty()) SkipTo(std::max(got.next_begin, from + 1));
  for (const Bytes& bytes : got.messages) {
    RMQ_TRY(const wire::StoredMessage record, wire::DecodeStoredMessage(bytes.view()));
    if (record.physical_offset >= committed) return store_.log().committed() > committed;
    // The cursor goes by the queue: the offset in an old record has no checksum.
    cursor_ = *cursor_ + 1;
    ApplyRecord(record);
  }
  if (!got.messages.empty()) SkipTo(got.next_begin);
  return true;
}

// META-7.
void MetadataLog::SkipTo(QueueOffset next) {
  const int64_t lost = next - std::exchange(cursor_, next).value_or(next);
  RMQ_SIM_ASSERT(lost >= 0);
  if (lost <= 0 || next <= reported_until_) return;
  reported_until_ = next;
  RMQ_REACHED("broker: metadata records can't be read");
  RMQ_LOG_EVENT(
      runtime_.log(), kWarn, "broker", "broker.metadata-records-lost",
      "{} records before offset {} of {} can't be read: topics, consumer groups or offsets may "
      "lack changes",
      lost, next.value, store::kMetadataTopic);
  if (!is_master()) DrawStateId();
}

void MetadataLog::ApplyRecord(const wire::StoredMessage& record) {
  const RecordInfo info{
      .offset = record.physical_offset,
      .own = master_since_.has_value() && record.physical_offset >= *master_since_,
      .store_time = record.store_time};
  const auto lacks_record = [&](const StateMachine* table) {
    return table->applied_offset() <= record.physical_offset;
  };
  for (std::string_view lines = AsText(record.body); !lines.empty();) {
    std::string_view change = TakePart(lines, '\n');
    const std::string_view name = TakePart(change, ' ');
    for (StateMachine* other : tables_) {
      if (other->name() != name && lacks_record(other)) other->Observe(name, change, info);
    }
    const auto table = std::ranges::find(tables_, name, &StateMachine::name);
    if (table != tables_.end() && !lacks_record(*table)) continue;
    const Result<void> applied = table == tables_.end()
                                     ? Fail(ErrorCode::kCorruption, "there is no such table")
                                     : (*table)->Apply(change, info);
    if (applied.has_value()) continue;
    RMQ_LOG(runtime_.log(), kError, "broker",
            "a change in the metadata record at {} is left out: {}", record.physical_offset.value,
            applied.error().ToString());
  }
  for (StateMachine* table : tables_) {
    if (lacks_record(table)) table->Advance(record.physical_offset + int64_t{record.total_size});
  }
  applied_bytes_ += record.total_size;
  RMQ_SIM_ASSERT(applied_offset() > record.physical_offset);
}

CommitLogOffset MetadataLog::applied_offset() const {
  CommitLogOffset applied{INT64_MAX};
  for (const StateMachine* table : tables_) applied = std::min(applied, table->applied_offset());
  return applied;
}

QueueOffset MetadataLog::queue_end() const {
  return store_.MaxOffset(store::kMetadataTopic, 0).value_or(QueueOffset{});
}

bool MetadataLog::has_unapplied_records() const {
  return !cursor_.has_value() || *cursor_ < queue_end();
}

void MetadataLog::ForgetCursor() {
  cursor_.reset();
  ++cursor_generation_;
  Wake();
}

void MetadataLog::ChangedOutsideLog() {
  DrawStateId();
  ForgetCursor();
}

// Members whose chance is alike still differ.
void MetadataLog::DrawStateId() {
  constexpr uint64_t kBound = uint64_t{1} << 52;
  const WallTime now = runtime_.clock().WallNow();
  const std::string seed = fmt::format(
      "{} {} {} {} {}", runtime_.random().Draw("broker: state id", 0, kBound), state_id_, now.ms,
      runtime_.process_id(), runtime_.network().LocalAddress().ToString());
  state_id_ = static_cast<int64_t>(StableHash(seed) % kBound) + 1;
}

}  // namespace rmq::broker
