#include <fmt/format.h>

#include "client/admin/admin_groups.h"
#include "console/handlers.h"
#include "console/messages.h"
#include "console/outcome.h"
#include "console/pop_mode.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

using client::MessageExt;
using client::MessagePtr;

constexpr size_t kMostGroupsFollowed = 200;

struct LifeEvent {
  std::string_view kind;
  int64_t at = 0;
  std::string text;
  std::string group;
  std::string host;
  std::optional<int64_t> ms;
  bool ok = true;
  std::string place;  // empty: it is from a trace
};

// The time between two events. It is negative where the clocks of their machines differ by more.
struct LifeSpan {
  std::string_view kind;
  int64_t at = 0;
  int64_t ms = 0;
  std::string group;
};

bool LeavesOut(const wire::SimpleSubscriptionData& subscription, const MessageExt& message) {
  const auto filter = Filter::Parse(subscription.expression_type, subscription.expression);
  return filter.has_value() && !filter->Matches(message);
}

// Of a member that selects the message, or else of the first one that subscribes to the topic.
const wire::SimpleSubscriptionData* SubscriptionOf(const GroupState& group, std::string_view topic,
                                                   const MessageExt& message) {
  const wire::SimpleSubscriptionData* first = nullptr;
  for (const wire::SurveyedMember* member : group.members) {
    const auto found =
        std::ranges::find(member->subscriptions, topic, &wire::SimpleSubscriptionData::topic);
    if (found == member->subscriptions.end() || (first != nullptr && *found == *first)) continue;
    if (!LeavesOut(*found, message)) return &*found;
    if (first == nullptr) first = &*found;
  }
  return first;
}

// All stored messages with its id: in its topic, where they wait, and among retries and dead
// letters.
std::vector<MessagePtr> CopiesOf(Call& call, const MessagePtr& message, const std::string& origin,
                                 Missing& missing) {
  const State& state = *call.state;
  std::set<std::string> names = {origin};
  for (const TopicState* topic : WaitingTopics(state)) names.emplace(topic->name);
  if (const TopicState* topic = state.FindTopic(origin)) {
    for (const size_t group : topic->groups | std::views::take(kMostGroupsFollowed)) {
      names.insert(
          {wire::RetryTopic(state.groups[group].name), wire::DlqTopic(state.groups[group].name)});
    }
  }
  std::vector<const TopicState*> topics;
  for (const std::string& name : names) {
    if (const TopicState* topic = state.FindTopic(name)) topics.push_back(topic);
  }
  std::vector<MessagePtr> copies = FindByKey(call, topics, message->msg_id, true, missing);
  const auto same = [&](const MessagePtr& copy) { return PlaceOf(*copy) == PlaceOf(*message); };
  if (std::ranges::none_of(copies, same)) {
    const auto time = [](const MessagePtr& copy) { return copy->store_time; };
    copies.insert(std::ranges::upper_bound(copies, message->store_time, {}, time), message);
  }
  return copies;
}

// `held`: the copy that has waited before this one; null if there is none.
LifeEvent EventOfCopy(const MessageExt& copy, const MessageExt* held) {
  LifeEvent event{.kind = "stored",
                  .at = copy.store_time.ms,
                  .host = copy.store_host.ToString(),
                  .place = PlaceOf(copy)};
  const std::string_view to = DestinationOf(copy);
  const bool waits = to != copy.queue.topic;
  const std::string queue = ToString(copy.queue);
  const int64_t offset = copy.queue_offset.value;
  if (wire::IsDlqTopic(to)) {
    event.kind = "dead";
    event.ok = false;
    event.group = to.substr(wire::kDlqTopicPrefix.size());
    event.text = "Dead-lettered";
  } else if (wire::IsRetryTopic(to)) {
    event.kind = "retry";
    event.ok = !waits;
    event.group = to.substr(wire::kRetryTopicPrefix.size());
    event.text = waits ? fmt::format("Sent back, and waits for retry {}", copy.reconsume_times)
                 : copy.reconsume_times == 0
                     ? "Resent from the dead letters"
                     : fmt::format("Redelivered: retry {}", copy.reconsume_times);
  } else if (IsRecallMark(copy)) {
    event.kind = "recalled";
    event.text = "Recalled before it was due";
  } else if (copy.queue.topic == wire::kTransCheckMaxTimeTopic) {
    event.kind = "transaction";
    event.ok = false;
    event.text = "Given up, since no producer ended its transaction";
  } else if (copy.queue.topic == wire::kTransHalfTopic) {
    event.text = "Stored, and held back until its transaction ends";
  } else if (held != nullptr && IsUncommitted(*held)) {
    event.kind = "transaction";
    event.text = waits ? "Committed, and held back until its time"
                       : fmt::format("Committed, and put into {} at offset {}", queue, offset);
  } else if (waits) {
    event.text = "Stored, and held back until its time";
  } else if (held != nullptr) {
    event.kind = "due";
    event.text = fmt::format("Due, and put into {} at offset {}", queue, offset);
  } else {
    event.text = fmt::format("Stored in {} at offset {}", queue, offset);
  }
  return event;
}

void AddTraceEvents(const State& state, const std::vector<client::TraceRecord>& records,
                    std::vector<LifeEvent>& events) {
  using Type = client::TraceType;
  const auto partner = [&](const client::TraceRecord& record, Type type) {
    const auto found = std::ranges::find_if(records, [&](const client::TraceRecord& other) {
      return other.type == type && other.request_id == record.request_id;
    });
    return found == records.end() ? nullptr : &*found;
  };
  for (const client::TraceRecord& record : records) {
    LifeEvent event{.at = record.time.ms,
                    .group = record.group,
                    .host = record.client_host,
                    .ok = record.success};
    if (record.type == Type::kPub) {
      if (wire::IsRetryTopic(record.topic)) continue;
      event.kind = "sent";
      event.ms = record.cost_ms;
      event.text = fmt::format("Sent by {}", record.client_host);
    } else if (record.type == Type::kEndTransaction) {
      event.kind = "transaction";
      event.text =
          record.from_transaction_check
              ? fmt::format("The producer says {}, asked by the broker", record.transaction_state)
              : fmt::format("The producer says {}", record.transaction_state);
    } else if (record.type == Type::kRecall) {
      event.kind = "recalled";
      event.text = "Recalled by its producer";
    } else {
      if (record.type == Type::kSubAfter && partner(record, Type::kSubBefore) != nullptr) continue;
      const client::TraceRecord* end = partner(record, Type::kSubAfter);
      event.kind = "consumed";
      event.ok = end != nullptr && end->success;
      if (end != nullptr) event.ms = end->cost_ms;
      if (record.type == Type::kSubAfter) event.at -= record.cost_ms;
      const std::string& host = record.client_host;
      event.text = end == nullptr
                       ? fmt::format("Handed to the listener, which has not returned, on {}", host)
                   : event.ok ? fmt::format("Consumed on {}", host)
                              : fmt::format("The listener failed on {}", host);
      const GroupState* group = state.FindGroup(record.group);
      if (end == nullptr && group != nullptr && IsPop(group->consume_type)) {
        event.text = fmt::format("Handed out, with no trace of an ack, on {}", host);
      }
    }
    events.push_back(std::move(event));
  }
}

// Where a group stands with a message.
struct Standing {
  std::string_view state;
  std::string text;
  std::optional<int64_t> due;
};

// The same for all groups while the broker has not put the message into its topic.
std::optional<Standing> StandingBy(const MessageOutcome& outcome) {
  if (outcome.state == "committed" || outcome.state == "released") return std::nullopt;
  const bool waits = outcome.state == "open" || outcome.state == "scheduled";
  return Standing{waits ? "waiting" : outcome.state, std::string(outcome.text),
                  waits ? outcome.due : std::nullopt};
}

// CONSOLE-53. The state's offset of a group that pops only counts messages, so the broker is asked.
Standing StandingOfPopped(Call& call, const GroupState& group, const BrokerState& broker,
                          const MessageExt& message) {
  const std::string name(group.name);
  const auto lowest_pending =
      client::FetchConsumerOffset(call.ctx, *call.client, broker.address, name, message.queue);
  if (!lowest_pending.has_value()) {
    return {"unknown", fmt::format("Not known: {}", lowest_pending.error().message())};
  }
  const int64_t offset = message.queue_offset.value;
  const int64_t committed = lowest_pending->value_or(QueueOffset{}).value;
  if (offset < committed) {
    return {"consumed", fmt::format("The consumer group's offset {} is past it.", committed)};
  }
  auto stats =
      client::FetchConsumeStats(call.ctx, *call.client, broker.address, name, message.queue.topic);
  if (!stats.has_value()) return {"unknown", fmt::format("Not known: {}", stats.error().message())};
  const int64_t next = stats->offset_table[message.queue].pull_offset;
  if (offset >= next) {
    return {"waiting",
            fmt::format("It is number {} of those that wait in its queue.", offset - next + 1)};
  }
  return {"handed_out", offset == committed
                            ? "It was handed out, and is not acknowledged."
                            : "It was handed out, and may be acknowledged. An earlier one is not."};
}

Standing StandingOf(Call& call, const GroupState& group, const std::string& origin,
                    const std::vector<MessagePtr>& copies) {
  const std::string retry = wire::RetryTopic(group.name);
  const std::string dead = wire::DlqTopic(group.name);
  const MessageExt* last = nullptr;
  for (const MessagePtr& copy : copies) {
    const std::string_view to = DestinationOf(*copy);
    if (to == retry || to == dead || copy->queue.topic == origin) last = copy.get();
  }
  if (last == nullptr) return {"unknown", "The message is no longer in its topic."};
  const bool again = DestinationOf(*last) == retry;
  if (DestinationOf(*last) == dead)
    return {"dead", "It is among the consumer group's dead letters."};
  if (DestinationOf(*last) != last->queue.topic) {
    return {"retrying", fmt::format("It waits for retry {}.", last->reconsume_times),
            DueTimeOf(call, *last)};
  }
  const auto* subscription = again ? nullptr : SubscriptionOf(group, origin, *last);
  if (subscription != nullptr && LeavesOut(*subscription, *last)) {
    return {"filtered",
            fmt::format("The subscription \"{}\" leaves it out.", subscription->expression)};
  }
  const auto queue = std::ranges::find_if(group.queues, [&](const QueueLag& one) {
    return one.topic == last->queue.topic && one.broker->name == last->queue.broker_name &&
           one.queue == last->queue.queue_id;
  });
  if (!group.lag.has_value()) return {"unknown", fmt::format("Not known: {}", group.lag_unknown)};
  if (queue == group.queues.end())
    return {"unknown", "The consumer group has no offset in its queue."};
  if (IsPop(group.consume_type) && queue->broker->native) {
    if (!queue->broker->up()) return {"unknown", "Its broker does not respond."};
    return StandingOfPopped(call, group, *queue->broker, *last);
  }
  if (queue->committed > last->queue_offset.value) {
    return {"consumed",
            again ? fmt::format("The consumer group's offset {} is past its last retry.",
                                queue->committed)
                  : fmt::format("The consumer group's offset {} is past it.", queue->committed)};
  }
  const int64_t before = last->queue_offset.value - std::max(queue->committed, queue->min);
  return {again ? "retrying" : "waiting",
          fmt::format("It is number {} of those that wait in its queue.", before + 1)};
}

// CONSOLE-11. Our brokers always have the trace topic, Apache's with traceTopicEnable.
Json WhyNoTrace(const TopicState* trace_topic, const MessageExt& message) {
  const auto say = [](std::string_view why, std::string_view remedy) {
    return Json::Object({{"found", false}, {"why", why}, {"remedy", remedy}});
  };
  if (trace_topic == nullptr) {
    return say("No broker has the trace topic.", "Set traceTopicEnable=true on a broker.");
  }
  if (message.properties.Find(wire::kPropertyTraceSwitch) == "false") {
    return say("The broker has traceOn=false.", "Set traceOn=true on the brokers.");
  }
  return say("No client has written a trace of it.",
             "Switch tracing on in its producer and consumers: enableMsgTrace in Java, trace_topic "
             "in C++.");
}

bool IsOfConsumers(const LifeEvent& event) {
  return event.kind == "consumed" || event.kind == "retry" || event.kind == "dead";
}

// Within a millisecond a message is sent, offered, consumed and given back, in this order.
std::pair<int64_t, int> OrderOf(const LifeEvent& event) {
  if (event.kind == "sent") return {event.at, 0};
  if (event.kind == "consumed") return {event.at, 2};
  return {event.at, IsOfConsumers(event) && !event.ok ? 3 : 1};
}

// CONSOLE-41. `events` are in the order of time; one is the send.
std::vector<LifeSpan> SpansOf(const std::vector<LifeEvent>& events) {
  std::vector<LifeSpan> spans;
  const LifeEvent& sent = *std::ranges::find(events, "sent", &LifeEvent::kind);
  std::optional<int64_t> offered;  // when the last copy for all groups was stored
  for (const LifeEvent& event : events) {
    if (event.place.empty() || event.kind == "sent" || IsOfConsumers(event)) continue;
    if (!offered.has_value()) {
      spans.push_back({"network", sent.at, event.at - sent.at, {}});
      // A trace rounds its times down.
      const int64_t rest = std::max<int64_t>(sent.at + sent.ms.value_or(0) - event.at, 0);
      if (sent.ms.has_value()) spans.push_back({"answer", event.at, rest, {}});
    } else if (event.kind != "stored") {
      spans.push_back({"held", *offered, event.at - *offered, {}});
    }
    if (!offered.has_value() || event.kind != "stored") offered = event.at;
  }
  std::map<std::string_view, const LifeEvent*> last_of_group;
  for (const LifeEvent& event : events | std::views::filter(IsOfConsumers)) {
    const LifeEvent* last = std::exchange(last_of_group[event.group], &event);
    const bool was_consumed = last != nullptr && last->kind == "consumed";
    if (was_consumed && last->ok) last = nullptr;  // Another member gets it, or it comes twice.
    const int64_t from =
        last == nullptr ? offered.value_or(sent.at) : last->at + last->ms.value_or(0);
    const std::string_view kind = event.kind == "consumed"            ? "queued"
                                  : event.kind == "retry" && event.ok ? "held"
                                  : was_consumed                      ? "returned"
                                                                      : "untraced";
    spans.push_back({kind, from, event.at - from, event.group});
  }
  return spans;
}

Json SpansJson(const std::vector<LifeSpan>& spans) {
  Json list = Json::Array();
  for (const LifeSpan& span : spans) {
    list.Push(Json::Object({{"kind", span.kind},
                            {"at", span.at},
                            {"ms", span.ms},
                            {"group", Json::TextOrNull(span.group)}}));
  }
  return list;
}

// From the send to the end of the last thing that the group did with it.
std::optional<int64_t> EndToEnd(const std::vector<LifeEvent>& events, std::string_view group) {
  const int64_t sent = std::ranges::find(events, "sent", &LifeEvent::kind)->at;
  std::optional<int64_t> ms;
  for (const LifeEvent& event : events | std::views::filter(IsOfConsumers)) {
    if (event.group == group) ms = event.at + event.ms.value_or(0) - sent;
  }
  return ms;
}

// Which servers of its broker's name had the message in their log when they last answered, and had
// synced it. A server that is ahead of its sync tells by how much in bytes if it is one of ours.
Json KeptJson(const State& state, const MessageExt& message) {
  const auto end = static_cast<double>(message.commit_log_offset.value + message.store_size);
  Json list = Json::Array();
  for (const BrokerState& broker : state.brokers) {
    if (broker.name != message.queue.broker_name) continue;
    const auto log_end = broker.Number("commitLogMaxOffset");
    auto unsynced = broker.Number("remainHowManyDataToFlush");
    if (!broker.native && unsynced != 0) unsynced.reset();
    const std::string_view standing = !broker.up() || !log_end                  ? "unknown"
                                      : *log_end < end                          ? "behind"
                                      : unsynced && *log_end - *unsynced >= end ? "synced"
                                                                                : "written";
    list.Push(Json::Object(
        {{"address", broker.address}, {"master", broker.master()}, {"state", standing}}));
  }
  return list;
}

Json OutcomeJson(const MessageOutcome& outcome) {
  return Json::Object({{"state", outcome.state}, {"text", outcome.text}, {"due", outcome.due}});
}

Json LifeEventsJson(const std::vector<LifeEvent>& events) {
  Json list = Json::Array();
  for (const LifeEvent& event : events) {
    list.Push(Json::Object({{"kind", event.kind},
                            {"at", event.at},
                            {"ms", event.ms},
                            {"group", Json::TextOrNull(event.group)},
                            {"host", Json::TextOrNull(event.host)},
                            {"ok", event.ok},
                            {"text", event.text},
                            {"source", event.place.empty() ? "trace" : "broker"},
                            {"place", Json::TextOrNull(event.place)}}));
  }
  return list;
}

}  // namespace

Reply GetLife(Call& call) {
  const std::string trace_name =
      call.input.Text("traceTopic").value_or(std::string(wire::kTraceTopic));
  RMQ_TRY(const MessagePtr message, FetchMessage(call, call.names));
  const State& state = *call.state;
  const std::string origin = OriginOf(*message);
  Missing missing;
  std::vector<MessagePtr> copies = CopiesOf(call, message, origin, missing);
  const std::optional<MessageOutcome> outcome = OutcomeOf(call, origin, copies);
  // The transaction may have ended since the copies were searched.
  if (outcome.has_value() && outcome->state == "committed" && IsUncommitted(*copies.back())) {
    copies = CopiesOf(call, message, origin, missing);
  }
  std::vector<LifeEvent> events;
  const MessageExt* held = nullptr;
  for (const MessagePtr& copy : copies) {
    events.push_back(EventOfCopy(*copy, held));
    if (DestinationOf(*copy) == origin && copy->queue.topic != origin) held = copy.get();
  }
  const TopicState* trace_topic = state.FindTopic(trace_name);
  std::vector<client::TraceRecord> records;
  if (trace_topic != nullptr) {
    for (const MessagePtr& trace :
         FindByKey(call, {trace_topic}, message->msg_id, false, missing)) {
      for (client::TraceRecord& record : client::DecodeTraceRecords(trace->body.text())) {
        if (record.msg_id != message->msg_id) continue;
        if (record.client_host.empty()) record.client_host = trace->born_host.ip.ToString();
        if (record.time == WallTime{}) record.time = trace->born_time;
        records.push_back(std::move(record));
      }
    }
  }
  AddTraceEvents(state, records, events);
  const auto is_send = [](const LifeEvent& event) { return event.kind == "sent" && event.ms; };
  if (std::ranges::none_of(events, is_send)) {
    const MessageExt& first = *copies.front();
    events.push_back({.kind = "sent",
                      .at = first.born_time.ms,
                      .text = fmt::format("Sent by {}", first.born_host.ToString()),
                      .host = first.born_host.ip.ToString(),
                      .place = PlaceOf(first)});
  }
  std::ranges::stable_sort(events, {}, OrderOf);
  const auto of_all_groups = outcome.has_value() ? StandingBy(*outcome) : std::nullopt;
  Json groups = Json::Array();
  if (const TopicState* topic = state.FindTopic(origin)) {
    for (const size_t index : topic->groups | std::views::take(kMostGroupsFollowed)) {
      const Standing standing = of_all_groups.has_value()
                                    ? *of_all_groups
                                    : StandingOf(call, state.groups[index], origin, copies);
      groups.Push(Json::Object({{"group", state.groups[index].name},
                                {"state", standing.state},
                                {"text", standing.text},
                                {"due", standing.due},
                                {"ms", EndToEnd(events, state.groups[index].name)}}));
    }
  }
  const Json trace = records.empty()
                         ? WhyNoTrace(trace_topic, *message)
                         : Json::Object({{"found", true}, {"why", Json()}, {"remedy", Json()}});
  return Json::Object({{"missing", missing.ToJson()},
                       {"message", MessageJson(*message, kBodyAlone)},
                       {"outcome", outcome.has_value() ? OutcomeJson(*outcome) : Json()},
                       {"events", LifeEventsJson(events)},
                       {"spans", SpansJson(SpansOf(events))},
                       {"kept", KeptJson(state, *message)},
                       {"groups", groups},
                       {"trace", trace}});
}

Reply GetExplanation(Call& call) {
  RMQ_TRY(Filter filter, Filter::From(call.input));
  RMQ_TRY(const MessagePtr message, FetchMessage(call, call.names));
  if (const auto name = call.input.Text("group")) {
    RMQ_TRY(const GroupState* group, call.Group(*name));
    const auto* subscription = SubscriptionOf(*group, OriginOf(*message), *message);
    if (subscription == nullptr) {
      return Refuse(
          404, fmt::format("no member of {} subscribes to {} now", *name, OriginOf(*message)),
          "Brokers know subscriptions only while members run. Give the expression itself.");
    }
    RMQ_TRY(filter, Filter::Parse(subscription->expression_type, subscription->expression));
  }
  const bool matches = filter.Matches(*message);
  const bool by_condition = filter.condition().has_value();
  Json values = Json::Array();
  std::vector<std::string> absent;
  for (const std::string& name :
       by_condition ? filter.condition()->names() : std::vector<std::string>{"TAGS"}) {
    const auto value = message->properties.Find(name);
    values.Push(Json::Object({{"name", name}, {"value", value}}));
    if (!value.has_value()) absent.push_back(name);
  }
  std::string text;
  if (by_condition) {
    text = matches ? "The SQL filter matches these values."
                   : "The SQL filter does not match these values.";
    if (!matches && !absent.empty()) {
      text = fmt::format(
          "The SQL filter does not match these values. The message has no {}, and no comparison "
          "with a missing property is true.",
          absent.front());
    }
  } else if (matches) {
    text = "The expression matches its tag.";
  } else {
    text = absent.empty() ? "Its tag is none of those named. Tags must match in full and in case."
                          : "It has no tag, and only * matches such a message.";
  }
  return Json::Object({{"matches", matches},
                       {"type", by_condition ? filter::kSqlType : filter::kTagType},
                       {"expression", filter.expression()},
                       {"text", text},
                       {"values", values}});
}

}  // namespace rmq::console
