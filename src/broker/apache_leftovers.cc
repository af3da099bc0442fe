#include "broker/apache_leftovers.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <tuple>

#include "store/timer/timer_checkpoint.h"
#include "store/timer/timer_record.h"
#include "wire/java_hash.h"
#include "wire/json_bean.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr std::string_view kReviveGroup = "CID_RMQ_SYS_REVIVE_GROUP";

// The body of a checkpoint (tag "ck"), an ack ("ack") or a batch of acks ("bAck") of the revive
// log.
struct ReviveRecord {
  std::string group;
  std::string topic;
  int32_t queue_id = 0;
  int64_t pop_time = 0;
  int64_t start_offset = 0;
  std::vector<int32_t> distances;  // of a checkpoint's messages from start_offset
  int32_t count = 0;               // of a checkpoint without distances: they are 0, 1, …
  int32_t acked_bits = 0;          // of a checkpoint, by the position of a message in it
  int64_t ack_offset = 0;
  std::vector<int64_t> ack_offsets;  // of a batch

  template <typename V>
  void Fields(V& v) {
    v.Field("ao", ack_offset);
    v.Field("aol", ack_offsets);
    v.Field("bm", acked_bits);
    v.Field("c", group);
    v.Field("d", distances);
    v.Field("n", count);
    v.Field("pt", pop_time);
    v.Field("q", queue_id);
    v.Field("so", start_offset);
    v.Field("t", topic);
  }
};

class OneOfTags final : public store::MessageFilter {
 public:
  OneOfTags(std::initializer_list<std::string_view> tags) {
    for (const std::string_view tag : tags) codes_.insert(wire::TagsCode(tag));
  }
  bool MatchesTagsCode(int64_t tags_code) const override { return codes_.contains(tags_code); }

 private:
  std::set<int64_t> codes_;
};

// Pairs the checkpoints of pops with their acks. Both wait as timers first, and then lie in the
// revive topic until the offset of kReviveGroup has passed them.
class PoppedMessages {
 public:
  PoppedMessages(store::MessageStore& store, const Cursors& offsets,
                 const store::TimerCheckpoint& timers)
      : store_(store), offsets_(offsets), timers_(timers) {}

  Result<std::vector<QueueChange>> FindUnacknowledged(Context& ctx) {
    RMQ_TRY(ForEachRecord(ctx, {"ck"}, [this](const ReviveRecord& record, bool is_pending) {
      if (is_pending) AddCheckpoint(record);
    }));
    std::vector<QueueChange> states;
    if (in_flight_.empty()) return states;
    RMQ_TRY(ForEachRecord(ctx, {"ack", "bAck"}, [this](const ReviveRecord& record, bool) {
      if (record.ack_offsets.empty()) in_flight_.erase(LeaseOf(record, record.ack_offset));
      for (const int64_t offset : record.ack_offsets) in_flight_.erase(LeaseOf(record, offset));
    }));
    std::map<std::tuple<std::string, std::string, int32_t>, std::map<int64_t, int64_t>> queues;
    for (const auto& [group, topic, queue_id, pop_time, offset] : in_flight_) {
      const auto at = static_cast<int64_t>(offset);
      if (at < 0 || QueueOffset{at} >= store_.MaxOffset(topic, queue_id)) continue;
      queues[{group, topic, queue_id}][at] = std::clamp<int64_t>(pop_time, 1, int64_t{1} << 50);
    }
    for (const auto& [queue, pop_times] : queues) {
      const auto& [group, topic, queue_id] = queue;
      // Apache's offset follows the pops. What lies behind it is popped again anyway.
      const int64_t next = offsets_.OffsetOf(group, topic, queue_id)
                               .value_or(QueueOffset{pop_times.begin()->first})
                               .value;
      LeaseWriter writer;
      for (const auto& [offset, time] : pop_times) {
        writer.Add({.offset = offset, .first_pop_time = time, .pop_time = time, .deliveries = 1});
      }
      states.push_back({.key = OffsetKey(topic, group),
                        .queue_id = queue_id,
                        .next = next,
                        .leases = writer.Finish()});
    }
    return states;
  }

 private:
  // Group, topic, queue, the time of the pop, and the message's offset.
  using InFlight = std::tuple<std::string, std::string, int32_t, int64_t, uint64_t>;
  using Visit = std::function<void(const ReviveRecord& record, bool is_pending)>;

  static InFlight LeaseOf(const ReviveRecord& record, uint64_t offset) {
    return {record.group, record.topic, record.queue_id, record.pop_time, offset};
  }

  void AddCheckpoint(const ReviveRecord& record) {
    constexpr int32_t kMostOfOnePop = 32;
    const bool has_distances = !record.distances.empty();
    const int64_t count = has_distances ? std::ssize(record.distances) : record.count;
    for (int32_t i = 0; i < std::min<int64_t>(count, kMostOfOnePop); ++i) {
      if (((static_cast<uint32_t>(record.acked_bits) >> i) & 1U) != 0) continue;
      const auto distance = static_cast<uint64_t>(has_distances ? record.distances[i] : i);
      in_flight_.insert(LeaseOf(record, static_cast<uint64_t>(record.start_offset) + distance));
    }
  }

  bool IsPending(const wire::StoredMessage& message) const {
    if (message.topic != wire::kTimerTopic) {
      const auto revived = offsets_.OffsetOf(kReviveGroup, message.topic, message.queue_id);
      return !revived.has_value() || message.queue_offset > *revived;
    }
    const auto timer = store::ParseTimerRecord(message.properties);
    return timer.has_value() && timer->topic.starts_with(wire::kReviveTopicPrefix) &&
           (timer->out >= timers_.read_until || message.queue_offset >= timers_.queue_offset);
  }

  Result<void> ForEachRecord(Context& ctx, const OneOfTags& tags, const Visit& visit) {
    for (const std::string& topic : store_.Topics()) {
      if (topic != wire::kTimerTopic && !topic.starts_with(wire::kReviveTopicPrefix)) continue;
      for (const store::QueueInfo& queue : store_.Queues(topic)) {
        RMQ_TRY(ForEachRecordOf(ctx, queue, tags, visit));
      }
    }
    return {};
  }

  Result<void> ForEachRecordOf(Context& ctx, const store::QueueInfo& queue, const OneOfTags& tags,
                               const Visit& visit) {
    for (QueueOffset at = queue.min; at < queue.max;) {
      RMQ_TRY(const store::GetResult got,
              store_.Get(
                  ctx,
                  {.topic = queue.topic, .queue_id = queue.queue_id, .from = at, .filter = &tags}));
      for (const Bytes& bytes : got.messages) {
        RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(bytes.view()));
        // A user's timed message may have such a tag, too.
        const auto record = wire::FromJson<ReviveRecord>(AsText(message.body));
        if (record.has_value()) visit(*record, IsPending(message));
      }
      at = std::max(got.next_begin, at + 1);
    }
    return {};
  }

  store::MessageStore& store_;
  const Cursors& offsets_;
  const store::TimerCheckpoint& timers_;
  std::set<InFlight> in_flight_;
};

Result<store::TimerCheckpoint> LastTimerCheckpoint(Context& ctx, runtime::Directory& root) {
  RMQ_TRY(const auto config, root.OpenDirectory(ctx, "config", /*create=*/true));
  // TIMER-43: one that can't be read is as good as none.
  const auto checkpoint = store::ReadTimerCheckpoint(ctx, *config).value_or(std::nullopt);
  return checkpoint.value_or(store::TimerCheckpoint{});
}

}  // namespace

Result<std::vector<QueueChange>> FindPoppedMessages(Context& ctx, runtime::Directory& root,
                                                    store::MessageStore& store,
                                                    const Cursors& offsets) {
  RMQ_TRY(const store::TimerCheckpoint timers, LastTimerCheckpoint(ctx, root));
  return PoppedMessages(store, offsets, timers).FindUnacknowledged(ctx);
}

}  // namespace rmq::broker
