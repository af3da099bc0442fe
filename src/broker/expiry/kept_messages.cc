#include "broker/expiry/kept_messages.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/marks.h"
#include "broker/tables/lite_progress.h"
#include "runtime/steps.h"
#include "store/replicated_log.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr seconds kChoiceTimeout{10};
constexpr milliseconds kRefusingPause{1000};  // between reviews while a topic is refused
constexpr size_t kLightQueuesChosenAtOnce = 100;
// The most JSON for one queue without its topic's name, and for one file.
constexpr size_t kKeptQueueJsonSize = 100;
constexpr size_t kKeptFileJsonSize = 21;
constexpr size_t kMostReportedDepartures = 10'000;
constexpr UnreadAlarm::Cause kKeptNoLonger{DropReason::kExpiredUnread, "fileReservedTime is over"};

// The parts of `change` that fit in one record each.
std::vector<store::KeptChange> SplitKeptChange(store::KeptChange change, size_t most_size) {
  std::vector<store::KeptChange> parts(1);
  size_t size = kKeptQueueJsonSize;
  const auto part_for = [&](size_t added) -> store::KeptChange& {
    if (size + added > most_size && !parts.back().empty()) {
      parts.emplace_back();
      size = kKeptQueueJsonSize;
    }
    size += added;
    return parts.back();
  };
  for (store::KeptChange::Queue& queue : change.queues) {
    part_for(kKeptQueueJsonSize + queue.topic.size()).queues.push_back(std::move(queue));
  }
  for (const int64_t file : change.added_files)
    part_for(kKeptFileJsonSize).added_files.push_back(file);
  for (const int64_t file : change.removed_files) {
    part_for(kKeptFileJsonSize).removed_files.push_back(file);
  }
  parts.back().until = change.until;
  return parts;
}

std::string RemarkOnKeptBytes(const std::string& topic, int64_t bytes, const std::string& holder) {
  const std::string remedy =
      holder.empty()
          ? fmt::format("Add space, shorten its reserve.time, or run mqadmin purgeTopic -t {}",
                        topic)
          : fmt::format(
                "Consumer group {0} has not read them. Let it catch up, or run mqadmin "
                "resetOffsetByTime -g {0} -t {1} -s now",
                holder, topic);
  return fmt::format(
      "the broker's disk is nearly full, and topic {} must keep about {} bytes of "
      "messages. {}",
      topic, bytes, remedy);
}

}  // namespace

Result<void> KeptMessages::RestoreQueues(Context& ctx) {
  store::ReplicatedLog::QueueEnds ends;
  RMQ_TRY(
      ForEachInSteps(ctx, extracts_.choice().topics, [&](const std::string& topic, auto& queues) {
        for (const int32_t id : queues | std::views::keys) {
          const store::ExtractRun* last = extracts_.FindLast(topic, id);
          if (last != nullptr && !store_.MaxOffset(topic, id)) ends[topic][id] = last->end().value;
        }
      }));
  return ends.empty() ? Result<void>() : store_.log().AddExpiredQueues(ctx, ends);
}

// --- visiting queues ---

Result<void> KeptMessages::VisitTopic(Context& ctx, const TopicReaders& all,
                                      const std::string& topic, const Visitor& visit) {
  const std::vector<store::QueueInfo> queues = store_.Queues(topic);
  std::optional<TopicReaders::Readers> readers = queues.empty() ? std::nullopt : all.Of(topic);
  if (!readers.has_value()) return {};
  for (const std::string& group : readers->departed) {
    if (reported_departures_.size() >= kMostReportedDepartures) reported_departures_.clear();
    if (!reported_departures_.insert(OffsetKey(topic, group)).second) continue;
    RMQ_LOG(runtime_.log(), kWarn, "broker",
            "consumer group {} has run for fileReservedTime without topic {}, so the broker no "
            "longer keeps that topic's messages for it",
            group, topic);
  }
  for (const store::QueueInfo& queue : queues) {
    RMQ_TRY(visit(queue, all.DemandIn(queue, *readers), readers->age));
    RMQ_TRY(ctx.Pace(1 + std::ssize(readers->groups)));
  }
  return {};
}

Result<void> KeptMessages::VisitAll(Context& ctx, const Visitor& visit) {
  const TopicReaders all(metadata_);
  RMQ_TRY(ForEachInSteps(ctx, metadata_.topics().all(), [&](const std::string& topic, auto&) {
    return wire::IsLmq(topic) ? Result<void>() : VisitTopic(ctx, all, topic, visit);
  }));
  const std::string set_aside(wire::kTransCheckMaxTimeTopic);
  if (metadata_.topics().Find(set_aside) == nullptr)
    RMQ_TRY(VisitTopic(ctx, all, set_aside, visit));
  for (std::string after;;) {
    const auto queues = store_.LightQueues(wire::kLmqPrefix, after, kLightQueuesChosenAtOnce);
    if (queues.empty()) return {};
    for (const store::QueueInfo& queue : queues) RMQ_TRY(VisitTopic(ctx, all, queue.topic, visit));
    after = queues.back().topic;
  }
}

Result<void> KeptMessages::VisitChosen(Context& ctx, const Visitor& visit) {
  const TopicReaders all(metadata_);
  return ForEachInSteps(ctx, extracts_.choice().topics, [&](const std::string& topic, auto&) {
    return VisitTopic(ctx, all, topic, visit);
  });
}

// --- choosing ---

// A hole counts as such a message, because the next one may be.
Result<bool> KeptMessages::HasMessageBefore(Context& ctx, const store::QueueInfo& queue,
                                            const store::KeptQueue& kept, CommitLogOffset until) {
  if (extracts_.WouldKeep(queue.topic, queue.queue_id, kept)) return true;
  const QueueOffset first = std::max(QueueOffset{kept.from}, queue.min);
  if (first >= queue.max || until <= store_.MinCommitLogOffset()) return false;
  const auto unit = store_.UnitAt(ctx, queue.topic, queue.queue_id, first);
  if (!unit.has_value() && unit.error().code() == ErrorCode::kNotFound) return true;
  return unit.transform([&](const store::ConsumeQueueUnit& entry) { return entry.offset < until; });
}

Result<void> KeptMessages::ChooseIn(Context& ctx, Draft& draft, const store::QueueInfo& queue,
                                    const KeepDemand& demand, milliseconds age) {
  const store::KeptQueue* found = extracts_.choice().Find(queue.topic, queue.queue_id);
  const auto before = found == nullptr ? std::nullopt : std::optional(*found);
  // KEPT-11: what an earlier choice has let go does not come back.
  const int64_t since = before.has_value()
                            ? before->since
                            : std::min(extracts_.choice().until, store_.MinCommitLogOffset().value);
  store::KeptQueue kept{.from = demand.From(/*first_young=*/0),
                        .since = std::max(since, extracts_.BeginOfLife(queue.topic).value)};
  RMQ_TRY(bool is_needed, HasMessageBefore(ctx, queue, kept, draft.until));
  if (is_needed && kept.from < demand.always) {
    const bool may_be_young = !draft.all_have_expired || before.has_value() ||
                              age > hours(metadata_.config().file_reserved_time_hours);
    RMQ_TRY(const QueueOffset young,
            may_be_young ? ages_.FirstYounger(ctx, queue, age) : Result<QueueOffset>(queue.max));
    // The messages in front of this member's minimum may be young, too.
    kept.from = demand.From(young > queue.min ? young.value : 0);
    RMQ_TRY(is_needed, HasMessageBefore(ctx, queue, kept, draft.until));
  }
  if (!is_needed) return {};
  draft.chosen.emplace(queue.topic, queue.queue_id);
  if (kept != before) draft.change.queues.push_back({queue.topic, queue.queue_id, kept});
  return {};
}

Result<void> KeptMessages::DropUnchosen(Context& ctx, Draft& draft) {
  return ForEachInSteps(ctx, extracts_.choice().topics,
                        [&](const std::string& topic, auto& queues) {
                          for (const int32_t id : queues | std::views::keys) {
                            if (!draft.chosen.contains({topic, id}))
                              draft.change.queues.push_back({topic, id, {}});
                          }
                          ctx.Spend(std::ssize(queues));
                        });
}

// Reports the unread messages that the change takes away.
Result<void> KeptMessages::Commit(Context& ctx, store::KeptChange change,
                                  const UnreadAlarm::Cause& cause) {
  if (change.empty()) return {};
  std::vector<store::QueueInfo> before;
  RMQ_TRY(ForEachInSteps(ctx, extracts_.choice().topics, [&](const std::string& topic, auto&) {
    before.append_range(store_.Queues(topic));
  }));
  change.until = std::max(change.until.value_or(0), extracts_.choice().until);
  MetadataLog& log = metadata_.log();
  Context timed = ctx.WithTimeout(kChoiceTimeout);
  for (store::KeptChange& part : SplitKeptChange(std::move(change), log.max_change_size())) {
    if (!log.is_master()) return Fail(ErrorCode::kUnavailable, "the broker is not the master yet");
    RMQ_TRY(MetadataLog::Await(
        timed, log.Begin({metadata_.floors().Encode({.kept = std::move(part)})}, Flush::kSync)));
  }
  std::vector<store::Expiry::Queue> gone;
  for (const store::QueueInfo& queue : before) {
    const QueueOffset min = store_.MinOffset(queue.topic, queue.queue_id).value_or(queue.min);
    if (min > queue.min) gone.push_back({queue.topic, queue.queue_id, queue.min, min});
    RMQ_TRY(ctx.Pace());
  }
  if (!gone.empty()) alarm_.Going(cause, gone);
  return {};
}

// KEPT-10. The lock keeps a reset from going back to a message that this choice lets go.
Result<void> KeptMessages::Choose(Context& ctx, store::DeletionCause cause) {
  if (cause == store::DeletionCause::kForced && extracts_.keeps_nothing()) return {};
  Context timed = ctx.WithTimeout(kChoiceTimeout);
  RMQ_TRY(const auto changing, metadata_.LockChanges(timed));
  const std::set<int64_t>& files = extracts_.choice().files;
  if (cause == store::DeletionCause::kForced) {
    return Commit(ctx, {.removed_files = std::ranges::to<std::vector>(files | std::views::take(1))},
                  {DropReason::kDeletedUnread, "the disk is nearly full"});
  }
  if (extracts_.awaits_copy()) {
    return Fail(ErrorCode::kUnavailable, "an older extract is being fetched from a replica");
  }
  const CommitLogOffset file = store_.MinCommitLogOffset();
  const CommitLogOffset end = file + store_.log().file_size();
  const CommitLogOffset chosen_until{extracts_.choice().until};
  Draft draft{.until = std::max(end, chosen_until),
              .all_have_expired = cause == store::DeletionCause::kExpired && chosen_until <= end};
  RMQ_TRY(VisitAll(ctx, [&](const auto&... facts) { return ChooseIn(ctx, draft, facts...); }));
  RMQ_TRY(DropUnchosen(ctx, draft));
  if (!draft.chosen.empty()) {
    RMQ_REACHED("broker: messages are chosen to outlive their log file");
    if (!files.contains(file.value)) draft.change.added_files = {file.value};
    draft.change.until = draft.until.value;
  }
  return Commit(ctx, std::move(draft.change), kKeptNoLonger);
}

// --- reviewing ---

void KeptMessages::Run(Context& ctx) {
  const BrokerConfig& config = metadata_.config();
  const auto pause = [&] {
    const milliseconds usual(config.clean_resource_interval_ms);
    return metadata_.stored_bytes().refusals().empty() ? usual : std::min(usual, kRefusingPause);
  };
  while (ctx.SleepFor(pause()).has_value()) {
    if (!metadata_.log().is_master()) continue;
    Result<void> reviewed = ReviewRefusals(ctx);
    if (const auto queues = ReviewQueues(ctx); !queues.has_value()) reviewed = queues;
    if (reviewed.has_value() || !ctx.Check().has_value() || !metadata_.log().is_master()) continue;
    RMQ_LOG(runtime_.log(), kWarn, "broker",
            "the kept messages can't be reviewed, trying again: {}", reviewed.error().ToString());
  }
}

// KEPT-12. An extract that the choice does not know is of tables that have been lost.
Result<void> KeptMessages::ReviewQueues(Context& ctx) {
  if ((extracts_.keeps_nothing() && extracts_.files().empty()) || extracts_.awaits_copy())
    return {};
  Context timed = ctx.WithTimeout(kChoiceTimeout);
  RMQ_TRY(const auto changing, metadata_.LockChanges(timed));
  Draft draft{.until = CommitLogOffset{extracts_.choice().until}};
  for (const CommitLogOffset file : extracts_.files() | std::views::keys) {
    if (file < draft.until || file >= store_.MinCommitLogOffset()) continue;
    draft.change.added_files.push_back(file.value);
    draft.until = file + store_.log().file_size();
  }
  draft.change.until = draft.until.value;
  const auto choose = [&](const auto&... facts) { return ChooseIn(ctx, draft, facts...); };
  RMQ_TRY(draft.change.empty() ? VisitChosen(ctx, choose) : VisitAll(ctx, choose));
  RMQ_TRY(DropUnchosen(ctx, draft));
  RMQ_TRY(Commit(ctx, std::move(draft.change), kKeptNoLonger));
  return ReviewFiles(ctx);
}

Result<void> KeptMessages::ReviewFiles(Context& ctx) {
  store::KeptChange change;
  for (const int64_t begin : std::set(extracts_.choice().files)) {
    const CommitLogOffset file{begin};
    if (file >= store_.MinCommitLogOffset()) break;
    bool is_needed = !extracts_.IsGivenUp(file);
    if (extracts_.files().contains(file)) {
      const store::Extracts::FileRef extract = extracts_.files().at(file);
      is_needed = false;
      for (const store::ExtractRun& run : extract->contents().runs) {
        is_needed = is_needed || extracts_.VisibleBytesOf(run) > 0;
        if (is_needed) break;
        RMQ_TRY(ctx.Pace());
      }
      // A newer version may have taken its place meanwhile.
      const auto present = extracts_.files().find(file);
      is_needed = is_needed || present == extracts_.files().end() || present->second != extract;
    }
    if (!is_needed) change.removed_files.push_back(begin);
    RMQ_TRY(ctx.Pace());
  }
  return Commit(ctx, std::move(change), kKeptNoLonger);
}

// By the sizes of the first, the middle and the last message, and the part of the log between them.
Result<int64_t> KeptMessages::EstimateBytes(Context& ctx, const store::QueueInfo& queue,
                                            QueueOffset from) {
  const int64_t count = queue.max - from;
  int64_t sum = 0;
  std::optional<CommitLogOffset> begin;
  int64_t span = 0;
  for (const int64_t skipped : {int64_t{0}, count / 2, count - 1}) {
    const auto unit = store_.UnitAt(ctx, queue.topic, queue.queue_id, from + skipped);
    RMQ_TRY(ctx.Check());
    if (!unit.has_value()) continue;
    sum += unit->size;
    if (!begin.has_value()) begin = unit->offset;
    span = unit->offset - *begin + unit->size;
  }
  return std::min(sum * count / 3, span);
}

// KEPT-5. A lite topic's messages are counted with those of its parent.
Result<void> KeptMessages::ReviewRefusals(Context& ctx) {
  store::DiskUse& disk = store_.log().disk();
  if (!metadata_.stored_bytes().refusals().empty()) RMQ_TRY(disk.Measure(ctx));
  const int64_t room = disk.Plan().room_to_keep;
  std::map<std::string, int64_t> bytes;
  std::map<std::string, std::pair<int64_t, std::string>> holders;  // of each topic's largest queue
  const auto count = [&](const store::QueueInfo& queue, const KeepDemand& demand,
                         milliseconds age) -> Result<void> {
    QueueOffset from = std::max(QueueOffset{demand.From(/*first_young=*/0)}, queue.min);
    if (from >= queue.max || wire::IsLmq(queue.topic)) return {};
    if (from.value < demand.always) {
      RMQ_TRY(const QueueOffset young, ages_.FirstYounger(ctx, queue, age));
      from = std::max(from, QueueOffset{demand.From(young.value)});
    }
    if (from >= queue.max) return {};
    RMQ_TRY(const int64_t of_queue, EstimateBytes(ctx, queue, from));
    bytes[queue.topic] += of_queue;
    auto& holder = holders[queue.topic];
    holder = std::max(holder, {of_queue, QueueOffset{demand.always} <= from ? demand.holder : ""});
    return {};
  };
  if (disk.Figures().own_bytes > room) RMQ_TRY(VisitAll(ctx, count));
  StoredBytes::Refusals refusals;
  for (const std::string& topic : TopicsToRefuse(bytes, room)) {
    RMQ_REACHED("broker: a topic is refused since it keeps too much");
    refusals[topic] = RemarkOnKeptBytes(topic, bytes[topic], holders[topic].second);
    if (metadata_.stored_bytes().refusals().contains(topic)) continue;
    RMQ_LOG(runtime_.log(), kWarn, "broker", "sends are refused: {}", refusals[topic]);
  }
  if (metadata_.log().is_master()) metadata_.stored_bytes().set_refusals(std::move(refusals));
  return {};
}

}  // namespace rmq::broker
