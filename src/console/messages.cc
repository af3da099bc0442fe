#include "console/messages.h"

#include <fmt/format.h>

#include <cstring>

#include "base/parse_integer.h"
#include "base/text.h"
#include "wire/base64.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr size_t kQueriesAtOnce = 16;

// Unlike string::find, memmem takes linear time for any text.
bool BodyHas(const client::MessageExt& message, std::string_view lower_part) {
  const std::string body = LowerCase(message.body.text());
  return memmem(body.data(), body.size(), lower_part.data(), lower_part.size()) != nullptr;
}

// What brokers and clients add by themselves, and what would hold a copy back or make it a retry.
bool IsAddedOnTheWay(std::string_view name) {
  return wire::IsReservedProperty(name) || name.starts_with("TIMER_") ||
         name.starts_with(wire::kTransientPropertyPrefix) || name == wire::kPropertyShardingKey ||
         name == wire::kPropertyTransactionId || name == "__STARTDELIVERTIME" ||
         name == wire::kPropertyTransactionCheckTimes || name == "RECOVERED_FROM";
}

}  // namespace

std::string PlaceOf(const MessageQueue& queue, QueueOffset offset) {
  return fmt::format("{}/{}/{}/{}", http::PercentEncode(queue.broker_name),
                     http::PercentEncode(queue.topic), queue.queue_id, offset.value);
}

Json MessageJson(const client::MessageExt& message, size_t most_body_bytes) {
  Json properties = Json::Object({});
  for (const auto [name, value] : message.properties) properties.Set(name, value);
  Json keys = Json::Array();
  for (std::string_view rest = message.keys(); !rest.empty();) {
    const std::string_view key = TakePart(rest, wire::kKeySeparator);
    if (!key.empty()) keys.Push(key);
  }
  const std::string_view body = message.body.text().substr(0, most_body_bytes);
  const bool cut = body.size() < message.body.size();
  const size_t whole = Utf8Prefix(body);
  const bool is_text = body.size() - whole <= (cut ? 3U : 0U);  // A cut may part a character.
  return Json::Object({{"id", message.msg_id},
                       {"offsetId", message.offset_msg_id},
                       {"place", PlaceOf(message)},
                       {"broker", message.queue.broker_name},
                       {"topic", message.queue.topic},
                       {"queue", message.queue.queue_id},
                       {"offset", Json::Offset(message.queue_offset.value)},
                       {"tag", Json::TextOrNull(message.tags())},
                       {"keys", keys},
                       {"born", message.born_time.ms},
                       {"bornHost", message.born_host.ToString()},
                       {"stored", message.store_time.ms},
                       {"storeHost", message.store_host.ToString()},
                       {"retries", message.reconsume_times},
                       {"properties", properties},
                       {"size", message.body.size()},
                       {"text", is_text ? Json(body.substr(0, whole)) : Json()},
                       {"base64", is_text ? Json() : Json(wire::ToBase64(body))},
                       {"truncated", cut}});
}

wire::Properties OwnPropertiesOf(const client::MessageExt& message) {
  wire::Properties own;
  for (const auto [name, value] : message.properties) {
    if (!IsAddedOnTheWay(name)) own.Set(name, value);
  }
  return own;
}

bool IsUncommitted(const client::MessageExt& copy) {
  return copy.queue.topic == wire::kTransHalfTopic ||
         copy.queue.topic == wire::kTransCheckMaxTimeTopic;
}

bool IsRecallMark(const client::MessageExt& copy) {
  return copy.queue.topic == wire::kTimerTopic &&
         copy.properties.Find(wire::kPropertyTimerDelUniqKey).has_value();
}

std::vector<const TopicState*> WaitingTopics(const State& state) {
  std::vector<const TopicState*> topics;
  for (const std::string_view name : {wire::kScheduleTopic, wire::kTimerTopic,
                                      wire::kTransHalfTopic, wire::kTransCheckMaxTimeTopic}) {
    if (const TopicState* topic = state.FindTopic(name)) topics.push_back(topic);
  }
  return topics;
}

Checked<client::MessagePtr> FetchMessage(Call& call, const std::vector<std::string>& place) {
  RMQ_TRY(client::MessagePtr message, FetchUnmasked(call, place));
  call.masks.Apply(*message);
  return message;
}

Checked<client::MessagePtr> FetchUnmasked(Call& call, const std::vector<std::string>& place) {
  const auto id = place.size() == 4 ? ParseInteger(place[2]) : std::nullopt;
  const auto offset = place.size() == 4 ? ParseInteger(place[3]) : std::nullopt;
  if (id.value_or(-1) < 0 || *id > INT32_MAX || offset.value_or(-1) < 0) {
    return Refuse(400, "that is no place of a message", "Write BROKER/TOPIC/QUEUE/OFFSET.");
  }
  RMQ_TRY(const BrokerState* broker, call.Source(place[0]));
  const MessageQueue queue{place[1], place[0], static_cast<int32_t>(*id)};
  RMQ_TRY(const auto slice,
          client::ReadQueueSlice(call.ctx, *call.client, broker->address, queue, {*offset}, 1));
  for (const client::MessagePtr& message : slice.messages) {
    if (message->queue_offset.value == *offset) return message;
  }
  return Refuse(404, fmt::format("{} has no message {}", ToString(queue), *offset),
                slice.max > slice.min
                    ? fmt::format("It holds {} to {}.", slice.min.value, slice.max.value - 1)
                    : "It is empty.");
}

std::vector<client::MessagePtr> FindByKey(Call& call, const std::vector<const TopicState*>& topics,
                                          const std::string& key, bool uniq_key, Missing& missing) {
  std::vector<const TopicState::Part*> parts;
  for (const TopicState* topic : topics) {
    for (const TopicState::Part& part : topic->parts) {
      if (missing.Answers(*part.broker)) parts.push_back(&part);
    }
  }
  std::vector<client::MessagePtr> found;
  std::set<std::string_view> failed;
  runtime::Semaphore turns(kQueriesAtOnce);
  client::AskEach(call.ctx, parts, [&](Context& ctx, const TopicState::Part* part) -> Result<void> {
    RMQ_TRY(turns.Acquire(ctx));
    const runtime::Mutex::Guard turn(turns);
    const BrokerState& broker = *part->broker;
    if (failed.contains(broker.address)) return {};
    const auto answer = client::GatherMessages(ctx, *call.client,
                                               {{.name = broker.name, .address = broker.address}},
                                               {.topic = part->row->name,
                                                .key = key,
                                                .uniq_key = uniq_key,
                                                .max_count = kMostFoundAtBroker});
    found.insert(found.end(), answer.value.begin(), answer.value.end());
    for (const Error& error : answer.failures) {
      missing.Add(broker, error);
      if (error.code() != ErrorCode::kRejected) failed.insert(broker.address);
    }
    return {};
  });
  for (const client::MessagePtr& message : found) call.masks.Apply(*message);
  std::ranges::sort(found, {}, [](const client::MessagePtr& message) {
    return std::tie(message->store_time, message->queue.broker_name, message->commit_log_offset);
  });
  return found;
}

Result<Filter> Filter::Parse(std::string_view type, std::string_view expression) {
  Filter parsed;
  parsed.expression_ = expression;
  if (type == filter::kSqlType) {
    RMQ_TRY(parsed.condition_, filter::SqlExpression::Parse(expression));
  } else {
    RMQ_TRY(parsed.tags_, filter::TagExpression::Parse(expression));
  }
  return parsed;
}

Result<Filter> Filter::From(Input& input) {
  const auto tag = input.Text("tag");
  const auto sql = input.Text("sql");
  if (tag && sql) return Fail(ErrorCode::kInvalidArgument, "tag and sql exclude each other");
  return sql ? Parse(filter::kSqlType, *sql) : Parse(filter::kTagType, tag.value_or("*"));
}

Result<Filter> Filter::WithBodyFrom(Input& input) {
  RMQ_TRY(Filter filter, From(input));
  filter.body_part_ = LowerCase(input.Text("body").value_or(""));
  return filter;
}

bool Filter::Matches(const client::MessageExt& message) const {
  if (!body_part_.empty() && !BodyHas(message, body_part_)) return false;
  if (condition_.has_value()) return condition_->Matches(message.properties.ToString());
  return tags_.MatchesTag(message.tags());
}

}  // namespace rmq::console
