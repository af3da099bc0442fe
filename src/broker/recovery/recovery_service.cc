#include "broker/recovery/recovery_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/intake/waiting_message.h"
#include "broker/recovery/offset_resets.h"
#include "broker/recovery/saved_recovery.h"
#include "broker/recovery/topic_recovery.h"
#include "broker/tables/undo.h"
#include "store/replicated_log.h"

namespace rmq::broker {
namespace {

constexpr int64_t kMostRunningRecoveries = 100;
constexpr seconds kPauseAfterFailedStep{1};
constexpr seconds kRecoveryIdleTime{10};
constexpr minutes kRecoveryStepTimeout{10};
constexpr size_t kRecoveryIdSize = 32;  // in JSON
constexpr std::string_view kSavedIdPrefix = "saved-";

// CHANGE-3.
void NoteRecoveryState(Request& request, const RecoveryEntry& entry, std::string_view state) {
  if (entry.topic.empty()) return;
  request.changed_values().Note(
      fmt::format("Topic:{} recovery", entry.topic),
      entry.is_available() ? std::string(wire::kRecoveryAvailable) : entry.state,
      std::string(state));
}

RecoveryEntry EntryOfSaved(const ha::SavedRange& range) {
  return {.id = range.id, .kind = std::string(wire::kSavedRecordsKind), .time_ms = range.time_ms};
}

Error RefusalOfOrderedTopic(std::string_view topic) {
  return {ErrorCode::kInvalidArgument,
          fmt::format("topic {} is ordered, and the recovered messages would come after newer "
                      "ones. Allow late messages to recover them",
                      topic)};
}

}  // namespace

// --- requests ---

Answer RecoveryService::List(Context& ctx, Request& request) {
  const LocalBroker& self = parts_.self;
  if (!self.role.master()) {
    return request.Refuse(wire::ResponseCode::kServiceNotAvailable,
                          fmt::format("{} is a slave of {}: ask its master", self.address(),
                                      self.config.broker_name));
  }
  ha::SavedInGroup saved = replication_.ListSaved(ctx);
  wire::RecoverableList list{.silent_members = std::move(saved.silent_members)};
  for (const ha::SavedInGroup::Copy& copy : saved.copies) {
    const RecoveryEntry* entry = table_.Find(copy.range.id);
    list.items.push_back(Describe(entry == nullptr ? EntryOfSaved(copy.range) : *entry, copy));
  }
  std::vector<const RecoveryEntry*> entries;
  for (const auto& [id, entry] : table_.all()) {
    const auto is_same = [&entry](const auto& copy) { return copy.range.id == entry.id; };
    if (entry.kind.empty() || HasExpired(entry) || std::ranges::any_of(saved.copies, is_same))
      continue;
    entries.push_back(&entry);
  }
  std::ranges::stable_sort(entries, {}, &RecoveryEntry::until);
  for (const RecoveryEntry* entry : entries) list.items.push_back(Describe(*entry, std::nullopt));
  std::ranges::stable_sort(list.items, {}, &wire::Recoverable::time_ms);
  return request.OkWithJson(list);
}

Answer RecoveryService::Recover(Context& ctx, Request& request) {
  RMQ_TRY(const auto order, request.DecodeJson<wire::RecoveryOrder>());
  const Saved saved = FindSaved(ctx, order.id);
  RMQ_TRY(OperatorChange change, parts_.changes.Begin(ctx));
  RMQ_TRY(const RecoveryEntry entry, FindEntry(order.id, saved));
  if (entry.state == wire::kRecoveryDiscarded) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{} has been discarded", entry.id));
  }
  if (!entry.is_available()) return Report(request, order.id, saved);
  if (entry.kind == wire::kChangedOffsetsKind) {
    RMQ_TRY(const std::string undo_id,
            UndoOffsetChange(ctx, change, parts_.metadata, entry, request));
    change.Publish(ctx);
    RMQ_TRY(wire::RemotingCommand response, Report(request, order.id, saved));
    return WithUndoId(std::move(response), undo_id);
  }
  RMQ_TRY(CheckStart(entry, saved, order));
  const int64_t end = parts_.store.log().written().value;
  const RecoveryProgress start{
      .began = end,
      .allows_late = order.allows_late,
      .includes_consumed = order.includes_consumed,
      .makes_topic = entry.is_removal() && !parts_.metadata.topics().IsKnown(entry.topic),
      .phase = entry.is_removal() ? RecoveryPhase::kPrepare : RecoveryPhase::kCopy,
      .next = entry.from,
      .copied_behind = end};
  NoteRecoveryState(request, entry, wire::kRecoveryRunning);
  RMQ_TRY(Write(ctx, change, entry, {.start = start}));
  return Report(request, order.id, saved);
}

Answer RecoveryService::Discard(Context& ctx, Request& request) {
  RMQ_TRY(const auto order, request.DecodeJson<wire::RecoveryOrder>());
  const Saved saved = FindSaved(ctx, order.id);
  RMQ_TRY(OperatorChange change, parts_.changes.Begin(ctx));
  RMQ_TRY(const RecoveryEntry entry, FindEntry(order.id, saved));
  if (entry.state == wire::kRecoveryDiscarded) return Report(request, order.id, saved);
  // Saved records still have their files, which an operator may want to be rid of.
  if (entry.state == wire::kRecoveryDone && !saved.has_value()) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{} has been recovered", entry.id));
  }
  RecoveriesChange update{.state = std::string(wire::kRecoveryDiscarded)};
  if (entry.is_running() && entry.progress.has_value() && entry.progress->makes_topic) {
    update.note = "The recovery was stopped. The topic may be closed, with permission 0.";
  }
  NoteRecoveryState(request, entry, wire::kRecoveryDiscarded);
  RMQ_TRY(Write(ctx, change, entry, std::move(update)));
  return Report(request, order.id, saved);
}

RecoveryService::Saved RecoveryService::FindSaved(Context& ctx, const std::string& id) {
  if (!id.starts_with(kSavedIdPrefix)) return std::nullopt;
  for (ha::SavedInGroup::Copy& copy : replication_.ListSaved(ctx).copies) {
    if (copy.range.id == id) return std::move(copy);
  }
  return std::nullopt;
}

Result<RecoveryEntry> RecoveryService::FindEntry(const std::string& id, const Saved& saved) const {
  const RecoveryEntry* entry = table_.Find(id);
  if (entry != nullptr && !HasExpired(*entry)) return *entry;
  if (saved.has_value()) return EntryOfSaved(saved->range);
  return Fail(ErrorCode::kNotFound,
              fmt::format("{} has nothing to recover with the id \"{}\". It may have expired, or "
                          "belong to another replica group or to a member that does not respond",
                          parts_.self.config.broker_name, id));
}

Result<void> RecoveryService::CheckStart(const RecoveryEntry& entry, const Saved& saved,
                                         const wire::RecoveryOrder& order) const {
  const Topics& topics = parts_.metadata.topics();
  if (topics.drain().draining) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} is being drained. Cancel the drain before a recovery",
                            parts_.self.config.broker_name));
  }
  int64_t running_count = 0;
  for (const auto& [id, other] : table_.all()) {
    if (!other.is_running()) continue;
    if (entry.is_removal() && other.topic == entry.topic) {
      return Fail(
          ErrorCode::kInvalidArgument,
          fmt::format("{} is being recovered into topic {}. Wait for its end", id, entry.topic));
    }
    if (++running_count == kMostRunningRecoveries) {
      return Fail(ErrorCode::kResourceExhausted,
                  fmt::format("{} recoveries are running. Wait for their end", running_count));
    }
  }
  if (order.allows_late) return {};
  const auto is_ordered = [&](const std::string& name) {
    const wire::TopicConfig* topic = topics.Find(name);
    return topic != nullptr &&
           (IsOrderedTopic(*topic) || IsOrderedTopic(entry.settings.value_or(*topic)));
  };
  if (is_ordered(entry.topic)) return Fail(RefusalOfOrderedTopic(entry.topic));
  if (!saved.has_value()) return {};
  for (const auto& [topic, count] : saved->range.message_counts) {
    if (is_ordered(topic)) return Fail(RefusalOfOrderedTopic(topic));
  }
  return {};
}

// Saved records get their entry with the first request that changes their state.
Result<void> RecoveryService::Write(Context& ctx, OperatorChange& change,
                                    const RecoveryEntry& entry, RecoveriesChange update) {
  update.id = entry.id;
  if (table_.Find(entry.id) == nullptr) update.add = entry;
  RMQ_TRY(change.Write(ctx, {table_.Encode(update)}));
  started_.NotifyAll();
  change.Publish(ctx);
  return {};
}

wire::Recoverable RecoveryService::Describe(const RecoveryEntry& entry, const Saved& saved) const {
  wire::Recoverable item{.id = entry.id,
                         .kind = entry.kind,
                         .state = entry.state,
                         .time_ms = entry.time_ms,
                         .topic = entry.topic,
                         .group = entry.group,
                         .offsets = entry.offsets};
  if (entry.is_removal()) item.message_counts[entry.topic] = entry.message_count;
  if (saved.has_value()) {
    item.member = saved->member;
    item.message_counts = saved->range.message_counts;
    item.was_acknowledged = saved->range.was_acknowledged;
    item.notes = saved->range.changes;
  }
  item.notes.insert(item.notes.end(), entry.notes.begin(), entry.notes.end());
  if (entry.is_removal() && entry.is_available() && entry.message_count > 0 &&
      entry.from < parts_.store.MinCommitLogOffset().value) {
    item.notes.emplace_back("The oldest of these messages may have expired.");
  }
  if (entry.progress.has_value()) item.delivered_count = entry.progress->delivered_count;
  const auto running = running_.find(entry.id);
  if (entry.is_running() && running != running_.end()) item.problem = running->second.problem;
  return item;
}

Result<wire::RemotingCommand> RecoveryService::Report(const Request& request, const std::string& id,
                                                      const Saved& saved) const {
  RMQ_TRY(const RecoveryEntry entry, FindEntry(id, saved));
  return request.OkWithJson(Describe(entry, saved));
}

// --- in the background ---

// RECOVER-4. The state of saved records has to outlast their files, which other members keep.
bool RecoveryService::HasExpired(const RecoveryEntry& entry) const {
  const store::MessageStore& store = parts_.store;
  if (entry.is_running() || entry.kind == wire::kSavedRecordsKind ||
      entry.until >= store.MinCommitLogOffset().value) {
    return false;
  }
  const bool may_have_parked = entry.kind == wire::kDeletedTopicKind && entry.is_available() &&
                               store.MinOffset(kParkedTopic, 0) != store.MaxOffset(kParkedTopic, 0);
  return !may_have_parked;
}

void RecoveryService::RemoveExpired() {
  MetadataLog& log = parts_.metadata.log();
  if (!log.is_master() || log.HasProposalFor(table_)) return;
  std::vector<std::string> expired;
  for (const auto& [id, entry] : table_.all()) {
    if (expired.size() * kRecoveryIdSize >= log.max_change_size()) break;
    if (HasExpired(entry)) expired.push_back(id);
  }
  if (expired.empty()) return;
  log.Propose({table_.Encode({.expired = std::move(expired)})}, Flush::kAsMessages, nullptr);
}

void RecoveryService::AdoptJobs() {
  std::erase_if(running_, [](const auto& one) { return !one.second.job->is_running(); });
  for (const auto& [id, entry] : table_.all()) {
    if (!entry.is_running() || !entry.progress.has_value() || running_.contains(id)) continue;
    if (entry.is_removal()) {
      running_[id].job = std::make_unique<TopicRecovery>(parts_, entry);
    } else {
      running_[id].job =
          std::make_unique<SavedRecovery>(parts_, entry, replication_, transactions_);
    }
  }
}

// False: no job has made progress.
bool RecoveryService::StepJobs(Context& ctx) {
  bool has_progress = false;
  for (auto& [id, running] : running_) {
    if (ctx.Now() < running.retry_at) continue;
    Context timed = ctx.WithTimeout(kRecoveryStepTimeout);
    const Result<void> step = running.job->Step(timed);
    if (!ctx.Check().has_value()) return false;
    std::string problem = step.has_value() ? std::string() : step.error().message();
    if (!problem.empty() && running.problem.empty()) {
      RMQ_LOG(parts_.self.runtime.log(), kInfo, "broker", "recovery {}: {}; trying again", id,
              problem);
    }
    running.problem = std::move(problem);
    if (!step.has_value()) running.retry_at = ctx.Now() + kPauseAfterFailedStep;
    has_progress |= step.has_value();
    const RecoveryEntry* entry = table_.Find(id);
    if (entry == nullptr || entry->state != wire::kRecoveryDone || !entry->progress) continue;
    RMQ_LOG(parts_.self.runtime.log(), kInfo, "broker", "recovery {} is done: {} messages", id,
            entry->progress->delivered_count);
  }
  return has_progress;
}

void RecoveryService::Run(Context& ctx) {
  while (ctx.Check().has_value()) {
    AdoptJobs();
    if (StepJobs(ctx)) continue;
    RemoveExpired();
    Context timed = ctx.WithTimeout(running_.empty() ? kRecoveryIdleTime : kPauseAfterFailedStep);
    static_cast<void>(started_.Wait(timed));
  }
}

}  // namespace rmq::broker
