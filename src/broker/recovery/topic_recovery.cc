#include "broker/recovery/topic_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/catalog/entries.h"
#include "broker/intake/waiting_message.h"
#include "broker/recovery/offset_resets.h"
#include "store/first_behind.h"
#include "store/replicated_log.h"
#include "wire/message_sys_flag.h"

namespace rmq::broker {
namespace {

// The limits of one step. Producers' messages wait behind its copies.
constexpr size_t kMostCopiesOfStep = 1024;
constexpr size_t kMostCopiedBytesOfStep = 4 << 20;
constexpr int64_t kMostScannedBytesOfStep = 64 << 20;
constexpr int64_t kScannedBytesAtOnce = 1 << 20;

int64_t SavedOffsetIn(const QueueOffsets& offsets, int32_t queue_id) {
  const auto found = offsets.find(queue_id);
  return found == offsets.end() ? 0 : found->second;
}

QueueOffsets LeastOffsets(const OffsetTable& groups) {
  if (groups.empty()) return {};
  QueueOffsets least = groups.begin()->second;
  for (const auto& [key, offsets] : groups) {
    for (auto& [queue_id, offset] : least)
      offset = std::min(offset, SavedOffsetIn(offsets, queue_id));
  }
  return least;
}

}  // namespace

TopicRecovery::TopicRecovery(const Parts& parts, const RecoveryEntry& entry)
    : RecoveryJob(parts, entry),
      settings_(entry.settings.value_or(wire::TopicConfig())),
      closed_(settings_),
      consumed_(LeastOffsets(entry.offsets)) {
  closed_.perm = 0;
}

const wire::TopicConfig* TopicRecovery::FindTopic() const {
  return parts().metadata.topics().Find(entry().topic);
}

Result<std::string_view> TopicRecovery::Work(Context& ctx, RecoveryProgress& progress) {
  using enum RecoveryPhase;
  // A master of an earlier release deletes a topic without ending its recovery.
  if (FindTopic() == nullptr && (progress.phase != kPrepare || !progress.makes_topic)) {
    return wire::kRecoveryAvailable;
  }
  switch (progress.phase) {
    case kPrepare:
      return Prepare(ctx, progress);
    case kCopy:
      RMQ_TRY(CopySome(ctx, progress));
      break;
    case kCopyParked: {
      RMQ_TRY(const bool has_more, CopySomeParked(ctx, progress));
      if (has_more) break;
      if (!progress.makes_topic) return wire::kRecoveryDone;
      progress.phase = kSetOffsets;
      break;
    }
    case kSetOffsets:
      RMQ_TRY(SetOffsets(ctx));
      progress.phase = kOpenTopic;
      break;
    case kOpenTopic:
      RMQ_TRY(OpenTopic(ctx));
      return wire::kRecoveryDone;
  }
  return wire::kRecoveryRunning;
}

Result<std::string_view> TopicRecovery::Prepare(Context& ctx, RecoveryProgress& progress) {
  if (progress.makes_topic) {
    RMQ_TRY(parts().catalog.CommitOwn(ctx, [this]() -> std::vector<CatalogEntry> {
      if (!is_running() || parts().metadata.topics().IsKnown(entry().topic)) return {};
      return {EntryOf(parts().self.config.broker_name, closed_)};
    }));
  }
  const wire::TopicConfig* topic = FindTopic();
  if (topic == nullptr) {
    return Fail(ErrorCode::kUnavailable, fmt::format("topic {} is not made yet", entry().topic));
  }
  // A producer or an operator may have made the topic since the request.
  progress.makes_topic = progress.makes_topic && topic->perm == 0;
  if (!progress.makes_topic) {
    if (!progress.allows_late && (IsOrderedTopic(*topic) || IsOrderedTopic(settings_))) {
      RMQ_TRY(Note(ctx,
                   "A recovery was stopped, because the ordered topic was made again, and "
                   "late messages were not allowed."));
      return wire::kRecoveryAvailable;
    }
    RMQ_TRY(SeedOffsets(ctx));
  }
  if (entry().from < parts().store.MinCommitLogOffset().value) {
    RMQ_TRY(Note(ctx, "The oldest messages may have expired before the recovery began."));
  }
  progress.phase = RecoveryPhase::kCopy;
  return wire::kRecoveryRunning;
}

// A group without an offset might begin behind the copies.
Result<void> TopicRecovery::SeedOffsets(Context& ctx) {
  RMQ_TRY(OperatorChange change, parts().changes.Begin(ctx));
  const wire::TopicConfig* topic = FindTopic();
  if (!is_running() || topic == nullptr) return {};
  Metadata& metadata = parts().metadata;
  OffsetTable seeds;
  for (const auto& [key, saved] : entry().offsets) {
    for (int32_t id = 0; id < topic->read_queue_nums; ++id) {
      if (metadata.cursors().OffsetOf(GroupOfKey(key), entry().topic, id).has_value()) continue;
      seeds[key][id] = parts().store.MinOffset(entry().topic, id).value_or(QueueOffset{}).value;
    }
  }
  for (OffsetTable& part : SplitOffsets(seeds, metadata.log().max_change_size() / 2)) {
    RMQ_TRY(change.Write(ctx, {metadata.cursors().Encode({.set = std::move(part)})}));
  }
  return {};
}

bool TopicRecovery::IsWanted(const wire::StoredMessage& message,
                             const RecoveryProgress& progress) const {
  if (message.topic != entry().topic || !wire::EntersConsumeQueue(message.sys_flag)) return false;
  return progress.makes_topic || progress.includes_consumed ||
         message.queue_offset.value >= SavedOffsetIn(consumed_, message.queue_id);
}

Result<void> TopicRecovery::CopySome(Context& ctx, RecoveryProgress& progress) {
  const wire::TopicConfig topic = *FindTopic();
  const int64_t from = std::max(progress.next, parts().store.MinCommitLogOffset().value);
  std::vector<Copy> copies;
  size_t size = 0;
  std::optional<int64_t> first_left;  // the first record that is left to the next step
  const auto take = [&](const wire::StoredMessage& message, Slice /*record*/) {
    if (first_left.has_value()) return;
    if (message.physical_offset.value >= entry().until || copies.size() >= kMostCopiesOfStep ||
        size >= kMostCopiedBytesOfStep) {
      first_left = message.physical_offset.value;
    } else if (IsWanted(message, progress)) {
      size += message.total_size;
      copies.push_back({.source = {message.physical_offset, message.queue_offset},
                        .message = UnlinkedCopy(message, parts().self.store_host)});
      if (!progress.makes_topic) FitIntoQueues(copies.back().message, topic);
    }
  };
  CommitLogOffset at{from};
  while (!first_left.has_value() && at.value - from < kMostScannedBytesOfStep) {
    const CommitLogOffset before = at;
    RMQ_TRY(at, parts().store.log().VisitRecords(ctx, at, kScannedBytesAtOnce, take));
    if (at <= before && !first_left.has_value()) first_left = entry().until;
  }
  progress.next = std::min(first_left.value_or(at.value), entry().until);
  if (progress.next == entry().until) progress.phase = RecoveryPhase::kCopyParked;
  return is_running() ? Store(ctx, std::move(copies), progress) : Result<void>();
}

// False: none is left. The parked messages of a deletion lie between it and the topic's next one.
Result<bool> TopicRecovery::CopySomeParked(Context& ctx, RecoveryProgress& progress) {
  if (entry().kind != wire::kDeletedTopicKind) return false;
  store::MessageStore& store = parts().store;
  const wire::TopicConfig topic = *FindTopic();
  const RecoveryEntry* later =
      parts().metadata.recoveries().FindDeletion(entry().topic, entry().until);
  const CommitLogOffset until{later == nullptr ? INT64_MAX : later->until};
  const QueueOffset end = store.MaxOffset(kParkedTopic, 0).value_or(QueueOffset{});
  if (end == QueueOffset{}) return false;
  RMQ_TRY(QueueOffset at,
          store::FirstBehind(ctx, store, kParkedTopic, 0, CommitLogOffset{progress.next}, end));
  std::vector<Copy> copies;
  for (size_t size = 0; at < end && size < kMostCopiedBytesOfStep;) {
    RMQ_TRY(const store::GetResult got, store.Get(ctx, {.topic = kParkedTopic, .from = at}));
    at = std::max(got.next_begin, at + 1);
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage parked, wire::DecodeStoredMessage(record.view()));
      if (parked.physical_offset >= until) at = end;
      if (parked.physical_offset >= until || parked.physical_offset.value < progress.next) continue;
      size += parked.total_size;
      progress.next = parked.physical_offset.value + parked.total_size;
      Result<store::MessageToStore> copy = Revealed(parked, parts().self.store_host);
      if (!copy.has_value() || copy->topic != entry().topic) continue;
      Unlink(*copy);
      FitIntoQueues(*copy, topic);
      copies.push_back(
          {.source = {parked.physical_offset, parked.queue_offset}, .message = *std::move(copy)});
    }
  }
  if (is_running()) RMQ_TRY(Store(ctx, std::move(copies), progress));
  return at < end;
}

Result<void> TopicRecovery::SetOffsets(Context& ctx) {
  std::set<int32_t> queue_ids;
  for (int32_t id = 0; id < settings_.read_queue_nums; ++id) queue_ids.insert(id);
  for (const store::QueueInfo& queue : parts().store.Queues(entry().topic)) {
    queue_ids.insert(queue.queue_id);
  }
  OffsetTable mapped;
  for (const int32_t queue_id : queue_ids) RMQ_TRY(MapOffsets(ctx, queue_id, mapped));
  RMQ_TRY(OperatorChange change, parts().changes.Begin(ctx));
  return is_running() ? WriteResets(ctx, change, parts().metadata, mapped) : Result<void>();
}

// RECOVER-6: each group goes on at the first message of the queue that it had not consumed.
Result<void> TopicRecovery::MapOffsets(Context& ctx, int32_t queue_id, OffsetTable& mapped) {
  store::MessageStore& store = parts().store;
  std::multimap<int64_t, std::string> groups;  // by their saved offsets
  for (const auto& [key, saved] : entry().offsets)
    groups.emplace(SavedOffsetIn(saved, queue_id), key);
  const auto place = [&](int64_t saved_up_to, QueueOffset at) {
    for (; !groups.empty() && groups.begin()->first <= saved_up_to; groups.erase(groups.begin())) {
      mapped[groups.begin()->second][queue_id] = at.value;
    }
  };
  const QueueOffset end = store.MaxOffset(entry().topic, queue_id).value_or(QueueOffset{});
  QueueOffset at = store.MinOffset(entry().topic, queue_id).value_or(QueueOffset{});
  while (at < end && !groups.empty()) {
    RMQ_TRY(const store::GetResult got,
            store.Get(ctx, {.topic = entry().topic, .queue_id = queue_id, .from = at}));
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
      const std::optional<RecoveredFrom> source = SourceOfCopy(message, entry().id);
      // No group has seen a message that was parked, or that has come during the recovery.
      const bool is_old = source.has_value() && source->offset.value < entry().until;
      place(is_old ? source->queue_offset.value : INT64_MAX, message.queue_offset);
    }
    at = std::max(got.next_begin, at + 1);
    RMQ_TRY(ctx.AwaitTurn());
  }
  place(INT64_MAX, end);
  return {};
}

// Settings that an operator has given the topic meanwhile stay.
Result<void> TopicRecovery::OpenTopic(Context& ctx) {
  return parts().catalog.CommitOwn(ctx, [this]() -> std::vector<CatalogEntry> {
    const wire::TopicConfig* topic = FindTopic();
    if (!is_running() || topic == nullptr || topic->perm != 0) return {};
    wire::TopicConfig open = *topic;
    open.perm = settings_.perm;
    return {EntryOf(parts().self.config.broker_name, open)};
  });
}

}  // namespace rmq::broker
