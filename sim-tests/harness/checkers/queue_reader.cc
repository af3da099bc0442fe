#include "harness/checkers/queue_reader.h"

#include <fmt/format.h>

#include "base/parse_integer.h"
#include "harness/retry.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

// Where a message belongs that waits for its delay level, or did so before it came to its queue.
std::optional<MessageQueue> HomeOf(const client::MessageExt& message) {
  if (message.queue.topic != wire::kScheduleTopic) {
    const bool is_timer = !wire::IsRetryTopic(message.queue.topic) &&
                          message.properties.Find(wire::kPropertyTimerOutMs).has_value();
    const bool waited = message.properties.Find(wire::kPropertyRealTopic).has_value() && !is_timer;
    return waited ? std::optional(message.queue) : std::nullopt;
  }
  MessageQueue home{
      .topic = std::string(message.properties.Find(wire::kPropertyRealTopic).value_or("")),
      .broker_name = message.queue.broker_name,
      .queue_id = -1};
  const std::string_view queue_id =
      message.properties.Find(wire::kPropertyRealQueueId).value_or("");
  home.queue_id = ParseLeadingInteger<int32_t>(queue_id).value_or(home.queue_id);
  return home;
}

}  // namespace

Result<Oracle::QueueContents> ReadQueue(Context& ctx, client::PullConsumer& consumer,
                                        const MessageQueue& queue, Oracle& oracle) {
  RMQ_TRY(const auto min, WithRetries(ctx, [&] { return consumer.MinOffset(ctx, queue); }));
  RMQ_TRY(const auto max, WithRetries(ctx, [&] { return consumer.MaxOffset(ctx, queue); }));
  Oracle::QueueContents held{.min = min.value, .max = max.value};
  int times_sent_back = 0;
  for (QueueOffset at = min; at < max;) {
    RMQ_TRY(const auto pulled, WithRetries(ctx, [&] { return consumer.Pull(ctx, queue, at); }));
    for (const client::MessagePtr& message : pulled.messages) {
      const MessageId id = CheckSameMessage(*message, "pulled", oracle);
      // Later ones are of sends whose producers have given them up.
      // A reader that was sent back sees some twice.
      if (message->queue_offset < max &&
          held.messages.insert_or_assign(message->queue_offset.value, id).second) {
        if (auto home = HomeOf(*message)) held.waited.emplace_back(id, *std::move(home));
      }
      oracle.Read(id, queue, message->queue_offset.value);
    }
    // A broker that lost a suffix may send a reader back whose connection was torn (BROKER-52).
    const bool sent_back = pulled.status == client::PullStatus::kOffsetIllegal;
    if (pulled.next_begin_offset <= at && (!sent_back || ++times_sent_back > 3)) {
      return Fail(ErrorCode::kCorruption, fmt::format("a pull at {} says to go on at {}", at.value,
                                                      pulled.next_begin_offset.value));
    }
    at = pulled.next_begin_offset;
  }
  // A reserve.time may have raised the minimum offset during the read. So may an earlier purge, if
  // the queue's entries had to be repaired first.
  if (std::ssize(held.messages) != held.max - held.min &&
      (oracle.HasReserveTime(queue.broker_name, queue.topic) ||
       oracle.WasPurged(queue.broker_name, queue.topic))) {
    RMQ_TRY(const auto raised, WithRetries(ctx, [&] { return consumer.MinOffset(ctx, queue); }));
    held.min = std::min(raised, max).value;
    held.messages.erase(held.messages.begin(), held.messages.lower_bound(held.min));
  }
  const bool may_have_holes = oracle.IsLogDamaged(queue.broker_name);
  if (!may_have_holes && static_cast<int64_t>(held.messages.size()) != held.max - held.min) {
    oracle.Report("I2", fmt::format("{} holds {} messages from {} to {}", ToString(queue),
                                    held.messages.size(), held.min, held.max));
  }
  return held;
}

Result<std::vector<client::MessagePtr>> ReadMessages(Context& ctx, client::PullConsumer& reader,
                                                     const MessageQueue& queue) {
  std::vector<client::MessagePtr> found;
  RMQ_TRY(QueueOffset at, reader.MinOffset(ctx, queue));
  RMQ_TRY(const QueueOffset end, reader.MaxOffset(ctx, queue));
  while (at < end) {
    RMQ_TRY(const auto pulled, reader.Pull(ctx, queue, at));
    found.insert(found.end(), pulled.messages.begin(), pulled.messages.end());
    if (pulled.next_begin_offset <= at) {
      return Fail(ErrorCode::kUnavailable,
                  fmt::format("a pull at {} of {} says to go on at {}", at.value, end.value,
                              pulled.next_begin_offset.value));
    }
    at = pulled.next_begin_offset;
  }
  return found;
}

void CompareDeadLetters(Context& ctx, client::ClientInstance& client, const std::string& group,
                        Oracle& oracle) {
  const auto reader = client::PullConsumer::Create(client, {.group = "inspector"}).value();
  Context limited = ctx.WithTimeout(seconds(30));
  const auto queues = reader->FetchQueues(limited, wire::DlqTopic(group));
  for (const MessageQueue& queue : queues.value_or(std::vector<MessageQueue>())) {
    const auto letters = ReadMessages(limited, *reader, queue);
    if (!letters.has_value()) continue;
    for (const client::MessagePtr& letter : *letters) {
      CheckSameMessage(*letter, "a dead letter", oracle);
    }
  }
  reader->Close(ctx);
}

}  // namespace rmq::simtest
