#include "apps/mqadmin/queue_ranges.h"

#include <algorithm>

namespace rmq::mqadmin {
namespace {

Result<std::vector<QueueRange>> RangesAt(Context& ctx, Session& s, const BrokerNode& broker,
                                         const std::string& topic, ChoiceFlags flags) {
  RMQ_TRY(const auto stats, client::FetchTopicStats(ctx, s.client(), broker.address, topic));
  std::vector<QueueRange> ranges;
  for (const auto& [queue, offsets] : stats.offset_table) {
    if (s.args.Count(flags.queue_id, queue.queue_id) != queue.queue_id) continue;
    QueueRange range{broker, queue, {offsets.min_offset}, {offsets.max_offset}};
    for (const auto& [flag, bound] : {std::pair(flags.since, &range.begin), {"e", &range.end}}) {
      if (!s.args.Has(flag) || s.args.Number(flag) < 0) continue;
      RMQ_TRY(*bound, client::FetchOffsetByTime(ctx, s.client(), broker.address, queue,
                                                {s.args.Number(flag)}));
    }
    ranges.push_back(std::move(range));
  }
  if (!ranges.empty() || !s.args.Has(flags.queue_id)) return ranges;
  return Fail(ErrorCode::kNotFound,
              fmt::format("topic {} has no queue {}", topic, s.args.Count(flags.queue_id)));
}

}  // namespace

Result<std::vector<QueueRange>> ChooseRanges(Context& ctx, Session& s, const std::string& topic,
                                             ChoiceFlags flags) {
  Brokers brokers(1);
  if (s.args.Has(flags.broker_name)) {
    RMQ_TRY(brokers.front(), s.OfTopicByName(ctx, topic, s.args.Text(flags.broker_name)));
  } else {
    // A light queue has no route.
    RMQ_TRY(brokers, s.OfTopic(ctx, s.args.Text("l", topic)));
  }
  std::vector<QueueRange> all;
  for (const auto& [broker, ranges] :
       s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return RangesAt(own, s, asked, topic, flags);
       })) {
    all.insert(all.end(), ranges.begin(), ranges.end());
  }
  return all;
}

void ReadRange(Context& ctx, Session& s, const QueueRange& range, const std::string& tags,
               const std::function<void(const client::QueueSlice&)>& take,
               int32_t most_in_a_slice) {
  for (QueueOffset at = range.begin; at < range.end && !s.IsSilent(range.broker);) {
    const auto count = static_cast<int32_t>(std::min<int64_t>(range.end - at, most_in_a_slice));
    auto slice =
        client::ReadQueueSlice(ctx, s.client(), range.broker.address, range.queue, at, count, tags);
    if (!slice.has_value()) return s.Failed(range.broker, slice.error());
    std::erase_if(slice->messages,
                  [&](const auto& message) { return message->queue_offset >= range.end; });
    if (!slice->messages.empty()) take(*slice);
    if (slice->next <= at) return;
    at = slice->next;
  }
}

}  // namespace rmq::mqadmin
