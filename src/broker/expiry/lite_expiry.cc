#include "broker/expiry/lite_expiry.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/marks.h"
#include "broker/tables/backlog.h"
#include "broker/tables/lite_progress.h"
#include "wire/light_queues.h"

namespace rmq::broker {
namespace {

constexpr seconds kIdleLeasesInterval{5};
// A master may not last for a whole liteTtlCheckInterval.
constexpr seconds kFirstLiteExpiry{10};
// A record names each queue three times.
constexpr size_t kEndJsonSize = 3 * (wire::kMaxLightQueueLength + 16);

}  // namespace

void LiteExpiry::Run(Context& ctx) {
  MessageAges ages(self_.runtime.clock(), store_);
  // The interval may be changed meanwhile.
  milliseconds longest_pause = kFirstLiteExpiry;
  for (Tick last = ctx.Now(); ctx.SleepFor(seconds(1)).has_value();) {
    const milliseconds interval(self_.config.lite_ttl_check_interval_ms);
    if (ctx.Now() - last < std::min(interval, longest_pause)) continue;
    longest_pause = milliseconds::max();
    const Result<void> expired = ExpireAll(ctx, ages);
    last = ctx.Now();
    if (expired.has_value() || !ctx.Check().has_value()) continue;
    RMQ_LOG(self_.runtime.log(), kWarn, "broker", "lite topics can't expire, trying again: {}",
            expired.error().ToString());
  }
}

Result<void> LiteExpiry::ExpireAll(Context& ctx, MessageAges& ages) {
  RMQ_TRY(ForgetOldFloors(ctx));
  RMQ_TRY(store_.SettleFloors(ctx));  // Hidden messages must not be reported as unread.
  Result<void> outcome;
  for (std::string after;;) {
    const auto next = store_.LightQueues(wire::kLiteQueuePrefix, after, 1);
    if (next.empty()) return outcome;
    const std::string parent(wire::ParentOfLiteQueue(next.front().topic));
    // No lite topic has this character, and it comes behind all that they have.
    after = parent.empty() ? next.front().topic : wire::LiteQueueName(parent, "\x7f");
    after = std::max(after, next.front().topic);
    Result<void> expired = parent.empty() ? Result<void>() : ExpireOfParent(ctx, ages, parent);
    if (!expired.has_value()) outcome = std::move(expired);
    RMQ_TRY(ctx.Check());
  }
}

Result<void> LiteExpiry::ExpireOfParent(Context& ctx, MessageAges& ages,
                                        const std::string& parent) {
  // The lite topics of a deleted parent lie below its floor. Any other parent may become LITE
  // again.
  CommitLogOffset floor = store_.floors().Of(parent);
  if (const wire::TopicConfig* topic = metadata_.topics().Find(parent)) {
    const minutes expiration = wire::LiteExpirationOf(topic->attributes);
    if (expiration.count() == 0) return {};
    const milliseconds age =
        std::max<milliseconds>(expiration, milliseconds(self_.config.min_lite_ttl_ms));
    RMQ_TRY(const MessageAges::Boundary young, ages.FindYounger(ctx, parent, age));
    floor = young.at;
  }
  const CommitLogOffset too_old = floor;
  floor = std::max(floor, store_.MinCommitLogOffset());
  if (floor.value == 0) return {};
  std::vector<std::string> expired;
  RMQ_TRY(ForEachLiteQueue(&ctx, store_, parent, [&](const store::QueueInfo& queue) {
    // A queue whose messages have left the log may still have kept ones.
    if (queue.last_offset <= (queue.min == queue.max ? floor : too_old))
      expired.push_back(queue.topic);
  }));
  const size_t most = std::max<size_t>(metadata_.log().max_change_size() / kEndJsonSize, 1);
  for (std::span<const std::string> rest = expired; !rest.empty();) {
    const size_t count = std::min(most, rest.size());
    for (const std::string& queue : rest.first(count)) {
      RMQ_TRY(expiring_.DeadLetter(ctx, queue, floor));
    }
    RMQ_TRY(End(ctx, parent, rest.first(count), floor));
    rest = rest.subspan(count);
  }
  return {};
}

// One record ends the queues, their offsets and their leases. Subscriptions stay.
Result<void> LiteExpiry::End(Context& ctx, const std::string& parent,
                             std::span<const std::string> queues, CommitLogOffset floor) {
  RMQ_TRY(const auto changing, metadata_.LockChanges(ctx));
  const Consumers consumers(metadata_);
  FloorsChange floors{.floor = floor.value};
  std::vector<std::pair<std::string, int64_t>> losses;  // for the report
  for (const std::string& name : queues) {
    const std::vector<store::QueueInfo> found = store_.Queues(name);
    if (found.empty() || found.front().last_offset > floor) continue;
    const store::QueueInfo& queue = found.front();
    floors.topics.push_back(name);
    const auto lose = [&](std::string_view who, int64_t count) {
      if (count == 0) return;
      losses.emplace_back(fmt::format("lite topic {} has expired: {} {} unread messages",
                                      wire::LiteTopicOfQueue(name), who, count),
                          count);
    };
    const std::set<std::string> groups = consumers.Of(name);
    for (const std::string& group : groups) {
      lose(fmt::format("group {} loses", group), BacklogIn(metadata_, group, queue).count());
    }
    if (groups.empty()) lose("no group has subscribed to its", queue.max - queue.min);
  }
  if (floors.topics.empty()) return {};
  const OffsetsChange offsets{.remove_queues =
                                  std::set(floors.topics.begin(), floors.topics.end())};
  RMQ_TRY(MetadataLog::Await(ctx, metadata_.log().Begin({metadata_.floors().Encode(floors),
                                                         metadata_.cursors().Encode(offsets)},
                                                        Flush::kAsMessages)));
  RMQ_REACHED("broker: lite topics expire");
  for (const auto& [detail, count] : losses) {
    dropped_.Report(DropReason::kExpiredUnread,
                    {.topic = parent, .detail = detail, .count = count});
  }
  return {};
}

Result<void> LiteExpiry::ForgetOldFloors(Context& ctx) {
  const CommitLogOffset begin = store_.MinCommitLogOffset();
  const auto is_old = [&](const auto& floor) {
    return wire::IsLiteQueue(floor.first) && floor.second <= begin;
  };
  if (begin.value == 0 || std::ranges::none_of(store_.floors().all(), is_old)) return {};
  return MetadataLog::Await(
      ctx, metadata_.log().Begin({metadata_.floors().Encode({.log_begin = begin.value})},
                                 Flush::kAsMessages));
}

// LITE-8: the leases go when two looks in a row find a queue without any, at the same offset.
void LiteExpiry::DropIdleLeases(Context& ctx) {
  Cursors& cursors = metadata_.cursors();
  std::vector<std::pair<std::string, int64_t>> idle;
  while (ctx.SleepFor(kIdleLeasesInterval).has_value()) {
    for (const auto& [key, next] : std::exchange(idle, {})) {
      const PopQueue* queue = cursors.LeasesOf(key, 0);
      if (queue == nullptr || queue->floor() != next || queue->next() != next) continue;
      if (!cursors.CheckRoom().has_value()) break;
      RMQ_REACHED("broker: the leases of an idle light queue are dropped");
      cursors.Submit({.key = key, .commit = next, .begun = queue->begun(), .drop = true});
    }
    for (auto at = cursors.popped().lower_bound(wire::kLmqPrefix);
         at != cursors.popped().end() && wire::IsLmq(at->first); ++at) {
      const PopQueue* queue = cursors.LeasesOf(at->first, 0);
      if (queue != nullptr && queue->pending_count() == 0 &&
          metadata_.topics().IsLightQueue(at->first)) {
        idle.emplace_back(at->first, queue->next());
      }
    }
  }
}

}  // namespace rmq::broker
