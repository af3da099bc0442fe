#include "client/admin/admin_messages.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "client/admin/admin_call.h"
#include "client/admin/admin_topics.h"
#include "client/answer_error.h"
#include "client/subscription.h"
#include "wire/client_headers.h"
#include "wire/light_queues.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"
#include "wire/pull_headers.h"

namespace rmq::client {
namespace {

using wire::MakeRequest;
using wire::RequestCode;
using Found = std::vector<MessagePtr>;

// Beside its header, such a query carries this field.
constexpr std::string_view kUniqueKeyQuery = "_UNIQUE_KEY_QUERY";
// Every broker has this group.
constexpr std::string_view kToolsGroup = "TOOLS_CONSUMER";

bool HasKey(const MessageExt& message, const MessageQuery& query) {
  if (message.topic != query.topic) return false;
  if (query.uniq_key) return message.msg_id == query.key;
  std::string_view keys = message.keys();
  while (!keys.empty()) {
    if (TakePart(keys, wire::kKeySeparator) == query.key) return true;
  }
  return false;
}

Result<Found> AskForMessages(Context& ctx, ClientInstance& client, const BrokerNode& broker,
                             wire::RemotingCommand request, std::string_view what) {
  const auto answer = AskServer(ctx, client, broker.address, std::move(request), what);
  if (answer.has_value()) return DecodeMessages(answer->body, broker.name);
  if (answer.error().code() == ErrorCode::kNotFound) return Found();
  return Fail(answer.error());
}

Result<Found> QueryBroker(Context& ctx, ClientInstance& client, const BrokerNode& broker,
                          const MessageQuery& query) {
  wire::RemotingCommand request = MakeRequest(
      RequestCode::kQueryMessage, wire::QueryMessageRequestHeader{.topic = query.topic,
                                                                  .key = query.key,
                                                                  .max_num = query.max_count,
                                                                  .begin_timestamp = query.begin.ms,
                                                                  .end_timestamp = query.end.ms});
  if (query.uniq_key) request.ext_fields.Set(kUniqueKeyQuery, true);
  RMQ_TRY(Found messages, AskForMessages(ctx, client, broker, std::move(request),
                                         "messages with key " + query.key));
  std::erase_if(messages, [&](const MessagePtr& message) { return !HasKey(*message, query); });
  return messages;
}

wire::RemotingCommand MakeView(const std::string& topic, const wire::OffsetMessageId& id) {
  return MakeRequest(
      RequestCode::kViewMessageById,
      wire::ViewMessageRequestHeader{.topic = topic, .offset = id.physical_offset.value});
}

// The two kinds of ids look alike, and the address in an offset message id may be one that the
// broker had earlier, or its former master's. So each broker is asked for both.
Result<Found> FindAtBroker(Context& ctx, ClientInstance& client, const BrokerNode& broker,
                           const std::string& topic, const std::string& id) {
  if (!topic.empty()) {
    RMQ_TRY(Found messages,
            QueryBroker(ctx, client, broker, {.topic = topic, .key = id, .uniq_key = true}));
    if (!messages.empty()) return messages;
  }
  const auto place = wire::OffsetMessageId::Parse(id);
  if (!place.has_value() || place->physical_offset.value < 0) return Found();
  auto messages = AskForMessages(ctx, client, broker, MakeView(topic, *place), "message " + id);
  if (!messages.has_value()) {
    // Apache's broker answers an offset in the middle of a message with an exception or with
    // rubbish.
    const ErrorCode code = messages.error().code();
    if (code == ErrorCode::kRejected || code == ErrorCode::kCorruption) return Found();
    return messages;
  }
  std::erase_if(*messages, [&](const MessagePtr& message) {
    return !SameIgnoringCase(message->offset_msg_id, id);
  });
  return messages;
}

Gathered<Found> OldestFirst(std::vector<Result<Found>> answers) {
  Gathered<Found> all;
  for (Result<Found>& messages : answers) {
    if (messages.has_value()) {
      all.value.insert(all.value.end(), messages->begin(), messages->end());
    } else {
      all.failures.push_back(std::move(messages).error());
    }
  }
  std::ranges::stable_sort(all.value, {}, [](const MessagePtr& message) {
    return std::pair(message->store_time, message->commit_log_offset);
  });
  return all;
}

}  // namespace

Result<MessagePtr> ViewMessage(Context& ctx, ClientInstance& client, const std::string& topic,
                               std::string_view offset_msg_id) {
  RMQ_TRY(const auto id, wire::OffsetMessageId::Parse(offset_msg_id));
  RMQ_TRY(const auto answer, client.Call(ctx, id.store_host.ToString(), MakeView(topic, id)));
  if (!Succeeded(answer)) {
    return Fail(AnswerError(fmt::format("view message {}", offset_msg_id), answer));
  }
  RMQ_TRY(Found messages, DecodeMessages(answer.body, {}));
  if (messages.empty()) {
    return Fail(ErrorCode::kNotFound, fmt::format("no message {}", offset_msg_id));
  }
  return std::move(messages.front());
}

Gathered<Found> GatherMessages(Context& ctx, ClientInstance& client,
                               const std::vector<BrokerNode>& brokers, const MessageQuery& query) {
  return OldestFirst(AskEach(ctx, brokers, [&](Context& own, const BrokerNode& broker) {
    return QueryBroker(own, client, broker, query);
  }));
}

Result<Found> QueryMessages(Context& ctx, ClientInstance& client, const MessageQuery& query) {
  RMQ_TRY(const RoutePtr route, client.routes().Get(ctx, query.topic));
  Found found;
  for (const BrokerNode& broker : OneOfEachName(route->data())) {
    const auto messages = QueryBroker(ctx, client, broker, query);
    if (!messages.has_value()) {
      RMQ_LOG(client.runtime().log(), kWarn, "client", "query messages of {}: {}", broker.name,
              messages.error().ToString());
      continue;
    }
    found.insert(found.end(), messages->begin(), messages->end());
  }
  return found;
}

Gathered<Found> FindMessagesById(Context& ctx, ClientInstance& client,
                                 const std::vector<BrokerNode>& brokers, const std::string& topic,
                                 const std::string& id) {
  return OldestFirst(AskEach(ctx, brokers, [&](Context& own, const BrokerNode& broker) {
    return FindAtBroker(own, client, broker, topic, id);
  }));
}

Result<QueueSlice> ReadQueueSlice(Context& ctx, ClientInstance& client, const std::string& broker,
                                  const MessageQueue& queue, QueueOffset offset, int32_t max_count,
                                  const std::string& tags) {
  const wire::PullMessageRequestHeader header{.consumer_group = std::string(kToolsGroup),
                                              .topic = queue.topic,
                                              .queue_id = queue.queue_id,
                                              .queue_offset = offset.value,
                                              .max_msg_nums = max_count,
                                              .sys_flag = wire::kPullHasSubscriptionFlag,
                                              .subscription = tags,
                                              .expression_type = std::string(filter::kTagType)};
  const std::string what = fmt::format("read {} at {}", ToString(queue), broker);
  RMQ_TRY(const auto wanted, filter::TagExpression::Parse(tags));
  auto answer = client.Call(ctx, broker, MakeRequest(RequestCode::kPullMessage, header));
  if (!answer.has_value()) return Fail(WithContext(std::move(answer).error(), what));
  using Code = wire::ResponseCode;
  const Code code = answer->response_code();
  if (code != Code::kSuccess && code != Code::kPullNotFound &&
      code != Code::kPullRetryImmediately && code != Code::kPullOffsetMoved) {
    return Fail(code == Code::kTopicNotExist ? ErrorCode::kNotFound : ErrorCode::kRejected,
                AnswerError(what, *answer).message());
  }
  RMQ_TRY(const auto bounds, wire::DecodeHeader<wire::PullMessageResponseHeader>(*answer));
  QueueSlice slice{.next = QueueOffset{bounds.next_begin_offset},
                   .min = QueueOffset{bounds.min_offset},
                   .max = QueueOffset{bounds.max_offset}};
  if (offset > slice.max) slice.next = slice.max;
  if (offset < slice.min) slice.next = slice.min;
  if (code != Code::kSuccess) return slice;
  slice.records = answer->body;
  RMQ_TRY(slice.messages, DecodeMessages(answer->body, queue.broker_name));
  // A record has its offset in its own topic, and that in a light queue among its properties.
  for (const MessagePtr& message : slice.messages) {
    if (!wire::IsLmq(queue.topic)) break;
    const std::string properties = message->properties.ToString();
    for (const wire::LightPlace& place : wire::LightPlacesOf(message->topic, properties)) {
      if (place.queue == queue.topic) message->queue_offset = place.offset;
    }
  }
  std::erase_if(slice.messages, [&](const MessagePtr& message) {
    return message->queue_offset < offset || !wanted.MatchesTag(message->tags());
  });
  for (const MessagePtr& message : slice.messages) {
    message->min_offset = slice.min;
    message->max_offset = slice.max;
  }
  return slice;
}

Result<wire::ConsumeMessageDirectlyResult> ConsumeDirectly(Context& ctx, ClientInstance& client,
                                                           const std::string& broker,
                                                           const std::string& group,
                                                           const std::string& client_id,
                                                           const MessageExt& message) {
  const wire::ConsumeMessageDirectlyResultRequestHeader header{.consumer_group = group,
                                                               .client_id = client_id,
                                                               .msg_id = message.offset_msg_id,
                                                               .topic = message.topic};
  return AskForBody<wire::ConsumeMessageDirectlyResult>(
      ctx, client, broker, MakeRequest(RequestCode::kConsumeMessageDirectly, header),
      fmt::format("hand message {} to member {}", message.msg_id, client_id));
}

Result<Gathered<std::vector<TraceRecord>>> GatherTraces(Context& ctx, ClientInstance& client,
                                                        const std::string& trace_topic,
                                                        const std::string& msg_id, WallTime begin,
                                                        WallTime end, int32_t max_messages) {
  RMQ_TRY(const auto route, LookUpTopicRoute(ctx, client, trace_topic));
  Gathered<Found> found = GatherMessages(
      ctx, client, OneOfEachName(route),
      {.topic = trace_topic, .key = msg_id, .max_count = max_messages, .begin = begin, .end = end});
  Gathered<std::vector<TraceRecord>> traces{.failures = std::move(found.failures)};
  for (const MessagePtr& message : found.value) {
    for (TraceRecord& record : DecodeTraceRecords(message->body.text())) {
      if (record.msg_id != msg_id) continue;
      if (record.client_host.empty()) record.client_host = message->born_host.ip.ToString();
      if (record.time == WallTime{}) record.time = message->born_time;
      traces.value.push_back(std::move(record));
    }
  }
  std::ranges::stable_sort(traces.value, {}, [](const TraceRecord& record) {
    return std::pair(record.time, record.type);
  });
  return traces;
}

}  // namespace rmq::client
