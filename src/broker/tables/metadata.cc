#include "broker/tables/metadata.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "base/sim_assert.h"
#include "base/text.h"
#include "runtime/log_event.h"
#include "store/replicated_log.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr milliseconds kOffsetsInterval{100};
constexpr seconds kMetadataRetryPause{1};
constexpr minutes kUnreadableLogTimeout{2};
constexpr minutes kFullDiskTimeout{1};
// META-19. A snapshot of this size is always worth writing. A larger one has to be earned by
// records, or by waiting at this rate.
constexpr int64_t kSmallSnapshotBytes = 32 << 10;
constexpr int64_t kSnapshotBytesPerSecond = 8 << 10;

// META-16.
Result<std::vector<StateMachine::Parsed>> ParseSnapshot(const std::vector<StateMachine*>& tables,
                                                        std::string_view snapshot) {
  const auto lines = SplitLines(snapshot);
  std::vector<StateMachine::Parsed> parsed;
  for (StateMachine* table : tables) {
    if (!lines.contains(table->name())) {
      return Fail(
          ErrorCode::kCorruption,
          fmt::format("the snapshot lacks the table {}. If its sender runs a release before "
                      "0.4.0, stop all brokers of this replica group, and start them with "
                      "one release",
                      table->name()));
    }
    RMQ_TRY(parsed.emplace_back(), table->Parse(lines.at(table->name())));
  }
  return parsed;
}

}  // namespace

Metadata::Metadata(runtime::Runtime& runtime, const BrokerConfig& config,
                   store::MessageStore& store, ClientTable& clients)
    : runtime_(runtime),
      config_(config),
      store_(store),
      clients_(clients),
      log_(runtime, store),
      topics_(log_, config, runtime.clock()),
      groups_(log_, config, runtime.clock()),
      cursors_(log_, runtime.clock()),
      queue_locks_(log_, runtime.clock()),
      subscriptions_(log_, clients, runtime.clock()),
      deliveries_(log_, runtime, store, config.ToTimerOptions()),
      catalog_(config.broker_name),
      floors_(store),
      grace_periods_(log_, runtime.clock()),
      recoveries_(log_),
      stored_bytes_(log_, config, store, runtime.clock()),
      files_(runtime.log(),
             {&topics_, &groups_, &cursors_, &queue_locks_, &subscriptions_,
              &cursors_.pending_records(), &request_modes_, &users_, &rewinds_, &catalog_, &floors_,
              &lite_subscriptions_, &grace_periods_, &shared_settings_, &recoveries_,
              &stored_bytes_, &cursors_.owed_records()}) {
  for (StateMachine* table : files_.tables()) log_.Add(*table);
  log_.Add(deliveries_);  // It has files of its own.
  store_.GuardTopics([this](std::string_view topic) { return topics_.StateOf(topic); });
}

// --- starting ---

Result<void> Metadata::Load(Context& ctx,
                            const std::function<Result<bool>(Context&)>& may_lack_table) {
  RMQ_TRY(directory_, runtime_.files().OpenDirectory(
                          ctx, fmt::format("{}/config", config_.store_root), /*create=*/true));
  const auto lost = [&](Context& own, const Error& why) -> Result<void> {
    if (!may_lack_table) return Fail(why);
    RMQ_TRY(const bool may_lack, may_lack_table(own));
    if (!may_lack) return Fail(why);
    RMQ_LOG_EVENT(runtime_.log(), kWarn, "broker", "store.file-lost",
                  "{}; going on without, until the leader sends it", why.message());
    lacking_ = why.message();
    return {};
  };
  RMQ_TRY(files_.Load(ctx, *directory_, store_.log().written(), lost));
  RMQ_TRY(deliveries_.Load(ctx, *directory_));
  checkpoint_ = log_.applied_offset();
  must_save_ = std::ranges::contains(log_.tables(), StateMachine::Origin::kFileWithoutOffset,
                                     &StateMachine::origin);
  return {};
}

Result<void> Metadata::CheckTables() const {
  if (lacking_.empty()) return {};
  return Fail(
      ErrorCode::kUnavailable,
      fmt::format("{}. This member neither serves nor leads before a leader has sent it that table",
                  lacking_));
}

Result<void> Metadata::AwaitTables(Context& ctx) {
  while (!lacking_.empty()) RMQ_TRY(snapshot_installed_.Wait(ctx));
  return {};
}

Result<void> Metadata::CatchUp(Context& ctx) {
  Context stoppable = ctx.WithCancellation(runtime_.stop());
  const Tick give_up = ctx.Now() + kUnreadableLogTimeout;
  for (;;) {
    Result<void> applied = log_.ApplyCommitted(ctx);
    if (applied.has_value() || store_.failure().has_value() || ctx.Now() >= give_up) return applied;
    RMQ_TRY(stoppable.SleepFor(kMetadataRetryPause));
  }
}

void Metadata::AdoptStoredTopics() {
  using enum StateMachine::Origin;
  // A member of a DLedger group gets its topics from the others.
  const bool lost = topics_.origin() == kNoFile && !config_.ha.elects();
  if (!lost && !(topics_.origin() == kFileWithoutOffset && store_.was_aborted())) return;
  for (const std::string& topic : store_.Topics()) {
    if (topic == store::kMetadataTopic || topic == kParkedTopic || topics_.IsLightQueue(topic))
      continue;
    int32_t queues = 0;
    for (const store::QueueInfo& queue : store_.Queues(topic)) {
      if (queue.min == queue.max) continue;
      // Damaged messages may be of any queue.
      queues = std::max(queues, std::min(queue.queue_id, kMaxQueuesOfTopic - 1) + 1);
    }
    if (queues > 0) must_save_ |= topics_.Adopt(topic, queues);
  }
}

// POP-17.
Result<void> Metadata::ReplaceLeases(Context& ctx, const std::vector<QueueChange>& queues) {
  cursors_.AdoptLeases(queues);
  return Save(ctx);
}

// On a full disk retention makes space (RETAIN-6).
Result<void> Metadata::SaveBeforeServing(Context& ctx) {
  Context stoppable = ctx.WithCancellation(runtime_.stop());
  Context timed = stoppable.WithTimeout(kFullDiskTimeout);
  for (;;) {
    Result<void> saved = Save(ctx);
    if (saved.has_value()) must_save_ = false;
    if (saved.has_value() || saved.error().code() != ErrorCode::kNoSpace) return saved;
    if (!must_save_) return {};
    RMQ_REACHED("broker: a start waits for space on the disk");
    if (!timed.SleepFor(kMetadataRetryPause).has_value()) return saved;
  }
}

void Metadata::Start() {
  runtime::Executor& executor = runtime_.executor();
  executor.Spawn(gate_, "apply metadata", [this](Context& ctx) { log_.Run(ctx); });
  executor.Spawn(gate_, "save metadata", [this](Context& ctx) { SavePeriodically(ctx); });
  executor.Spawn(gate_, "save topics", [this](Context& ctx) { SaveWhenTopicsChange(ctx); });
  executor.Spawn(gate_, "flush offsets", [this](Context& ctx) { FlushOffsetsPeriodically(ctx); });
  executor.Spawn(gate_, "write cursors", [this](Context& ctx) { cursors_.Run(ctx, log_); });
}

void Metadata::Stop(Context& ctx) {
  gate_.Close(ctx);
  log_.BecomeReplica();
}

// --- the master ---

Result<void> Metadata::BecomeMaster(Context& ctx, int64_t term, bool diverged) {
  RMQ_ASSERT(!log_.is_master());
  RMQ_SIM_ASSERT(lacking_.empty());  // META-14
  RMQ_TRY(CatchUp(ctx));
  // With older progress the background services look at more of the log.
  static_cast<void>(deliveries_.Save(ctx, *directory_));
  const CommitLogOffset end = store_.MaxCommitLogOffset();
  // HA-14: another master's progress may pass over transactions whose commits this log lacks.
  if (diverged && cursors_.applied_offset() > end) cursors_.RemoveGroup(wire::kTransGroup);
  for (StateMachine* table : log_.tables()) {
    if (table->applied_offset() <= end) continue;
    RMQ_REACHED("broker: a table is ahead of the log");
    table->Rebase(end);
    must_save_ = true;
  }
  must_save_ |= checkpoint_ > end;
  must_save_ |= floors_.ClampTo(end);
  must_save_ |= recoveries_.ClampTo(end);
  RMQ_TRY(ClampOffsets(ctx));
  if (must_save_ || diverged) log_.ChangedOutsideLog();
  // Before the next record: a second crash must not find what was taken back here.
  if (must_save_) RMQ_TRY(SaveBeforeServing(ctx));
  for (const std::string& topic : topics_.deleted()) {
    if (!store_.Queues(topic).empty()) topics_.MarkUnpurged(topic);
  }
  RMQ_ASSERT(!must_save_);
  RMQ_SIM_ASSERT(checkpoint_ <= end);
  log_.BecomeMaster(term);
  return {};
}

// BROKER-51.
Result<void> Metadata::ClampOffsets(Context& ctx) {
  const auto max = [&](std::string_view topic, int32_t queue_id) {
    // The store knows nothing of such queues.
    const wire::TopicConfig* config = topics_.Find(topic);
    if (config != nullptr && wire::HasBatchQueues(*config)) return QueueOffset{INT64_MAX};
    return store_.MaxOffset(topic, queue_id).value_or(QueueOffset{});
  };
  const Result<bool> is_changed = cursors_.ClampTo(ctx, max, store_.MaxCommitLogOffset());
  must_save_ |= is_changed.value_or(true);
  RMQ_TRY(is_changed);
  return {};
}

Result<runtime::Mutex::Guard> Metadata::LockChanges(Context& ctx) {
  RMQ_TRY(runtime::Mutex::Guard guard, changing_.Lock(ctx));
  RMQ_BUGGIFY_PAUSE(ctx, "broker: a change waits long for its turn");
  RMQ_TRY(log_.AwaitProposed(ctx));
  return guard;
}

// META-10. No record of commits follows a reset that is not applied yet: it would undo the reset.
Result<void> Metadata::FlushOffsets(Context& ctx) {
  while (log_.HasProposalFor(cursors_)) RMQ_TRY(log_.AwaitProposed(ctx));
  if (!log_.is_master()) return {};
  const uint64_t submitted = cursors_.last_number();
  std::vector<MetadataLog::Outcome> outcomes;
  for (OffsetsChange& change : cursors_.TakeUnlogged(log_.max_change_size())) {
    auto outcome = outcomes.emplace_back(std::make_shared<runtime::Future<Result<void>>>());
    std::vector<TableChange> record = {cursors_.Encode(change)};
    log_.Propose(std::move(record), Flush::kAsMessages,
                 [this, outcome, commits = std::move(change.commit)](const Result<void>& done) {
                   if (!done.has_value()) cursors_.MarkUnlogged(commits);
                   outcome->Set(done);
                 });
  }
  for (const MetadataLog::Outcome& outcome : outcomes) RMQ_TRY(MetadataLog::Await(ctx, outcome));
  return cursors_.AwaitLogged(ctx, submitted);
}

void Metadata::FlushOffsetsPeriodically(Context& ctx) {
  for (;;) {
    while (!log_.is_master() || !cursors_.has_unlogged()) {
      if (!cursors_.unlogged_added().Wait(ctx).has_value()) return;
    }
    if (!ctx.SleepFor(kOffsetsInterval).has_value()) return;
    if (!FlushOffsets(ctx).has_value() && !ctx.SleepFor(kMetadataRetryPause).has_value()) return;
  }
}

// --- the files ---

bool Metadata::has_unsaved() const {
  return files_.are_behind() || log_.applied_offset() != checkpoint_;
}

// META-5.
Result<void> Metadata::Save(Context& ctx) {
  RMQ_TRY(const auto saving, saving_.Lock(ctx));
  // META-14: the corrupt files tell the next start that tables are still lacking.
  if (!lacking_.empty()) return {};
  if (has_unsaved()) {
    RMQ_TRY(TableCopies copies, log_.CopyTables(ctx));
    const CommitLogOffset applied = log_.applied_offset();
    const int64_t applied_bytes = log_.applied_bytes();
    checkpoint_ = std::min(checkpoint_, applied);
    RMQ_TRY(files_.Save(ctx, *directory_, std::move(copies)));
    // A snapshot may have taken the tables back meanwhile.
    checkpoint_ = std::min(applied, log_.applied_offset());
    saved_bytes_ = applied_bytes;
    unsaved_since_.reset();
  }
  return deliveries_.Save(ctx, *directory_);
}

// META-19.
bool Metadata::IsSaveDue(Tick now) {
  if (!has_unsaved()) return false;
  if (!unsaved_since_.has_value()) unsaved_since_ = now;
  const int64_t earned = kSmallSnapshotBytes + (log_.applied_bytes() - saved_bytes_) +
                         kSnapshotBytesPerSecond * ((now - *unsaved_since_) / seconds(1));
  const int64_t file_size = store_.log().file_size();
  const bool holds_full_file =
      checkpoint_.value / file_size < store_.log().written().value / file_size;
  return holds_full_file || (earned >= files_.snapshot_size() &&
                             !RMQ_BUGGIFY("broker: a snapshot of the tables is not due yet"));
}

void Metadata::SaveIfDue(Context& ctx) {
  const Result<void> saved = IsSaveDue(ctx.Now()) ? Save(ctx) : deliveries_.Save(ctx, *directory_);
  if (saved.has_value() || !ctx.Check().has_value()) return;
  RMQ_REACHED("broker: the tables can't be saved");
  RMQ_LOG_EVENT(runtime_.log(), kError, "broker", "broker.state-not-saved",
                "persisting metadata: {}", saved.error().ToString());
}

void Metadata::SavePeriodically(Context& ctx) {
  for (Tick last = ctx.Now();; last = ctx.Now()) {
    const auto due = [&] { return last + milliseconds(config_.flush_consumer_offset_interval_ms); };
    while (ctx.Now() < due()) {
      Context until_due = ctx.WithDeadline(due());
      static_cast<void>(save_wanted_.Wait(until_due));
      if (!ctx.Check().has_value()) return;
    }
    SaveIfDue(ctx);
  }
}

// Apache's broker, which may take the store over after a kill, reads no records.
void Metadata::SaveWhenTopicsChange(Context& ctx) {
  wire::DataVersion saved = topics_.data_version();
  while (topics_.data_version() != saved || topics_.changed().Wait(ctx).has_value()) {
    if (std::exchange(saved, topics_.data_version()) != topics_.data_version()) SaveIfDue(ctx);
  }
}

store::Pin Metadata::OldestNeeded() const {
  const bool saved = !log_.has_unapplied_records() && log_.applied_offset() <= checkpoint_;
  if (saved) return {};
  return {.from = checkpoint_, .holder = store::Pin::Holder::kTables};
}

// --- replicas ---

// The state id, then a line for each table, as in a record.
Result<Bytes> Metadata::TakeSnapshot(Context& ctx) {
  RMQ_TRY(TableCopies copies, log_.CopyTables(ctx));
  const int64_t id = log_.state_id();
  Bytes snapshot;
  ctx.executor().Offload(ctx, [&] {
    snapshot = Bytes::Copy(fmt::format("{}\n{}", id, LinesOf(std::exchange(copies, {}))));
  });
  return snapshot;
}

Result<void> Metadata::InstallSnapshot(Context& ctx, std::string_view snapshot) {
  const int64_t id = ParseLeadingInteger(TakePart(snapshot, '\n')).value_or(0);
  if (id == 0) return Fail(ErrorCode::kCorruption, "the snapshot has no state id");
  Result<std::vector<StateMachine::Parsed>> parsed;
  ctx.executor().Offload(ctx, [&] { parsed = ParseSnapshot(log_.tables(), snapshot); });
  if (!parsed.has_value()) return Fail(parsed.error());
  RMQ_ASSERT(!log_.is_master());
  log_.ChangedOutsideLog();
  const int64_t while_saving = log_.state_id();
  for (const auto& [table, of_table] : std::views::zip(log_.tables(), *parsed)) {
    table->Install(of_table, store_.log().written());
  }
  // META-15: a member that is elected next must log the offsets that this leader has not.
  if (!config_.ha.elects()) {
    // HA-14: without its record, nothing says how much of the log this progress rests on.
    if (cursors_.HasUnloggedOf(wire::kTransGroup)) cursors_.RemoveGroup(wire::kTransGroup);
    cursors_.ForgetUnlogged();
  }
  lacking_.clear();
  snapshot_installed_.NotifyAll();
  must_save_ = true;
  RMQ_TRY(Save(ctx));
  must_save_ = false;
  if (log_.state_id() == while_saving) log_.set_state_id(id);
  return {};
}

// HA-14.
Result<void> Metadata::LogWillBeCut(Context& ctx) {
  RMQ_SIM_ASSERT(!log_.is_master());
  log_.ChangedOutsideLog();
  cursors_.RemoveGroup(wire::kTransGroup);
  cursors_.ForgetUnlogged();  // HA-43
  RMQ_TRY(deliveries_.Forget(ctx, *directory_));
  return Save(ctx);
}

}  // namespace rmq::broker
