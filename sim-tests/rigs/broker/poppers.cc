// The commands of consumers that pop, from topics and from lite topics.

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "rigs/broker/stage.h"
#include "wire/header_codec.h"
#include "wire/json_bean.h"
#include "wire/lite_headers.h"
#include "wire/message_properties.h"
#include "wire/pop_headers.h"
#include "wire/receipt_handle.h"

namespace rmq::simtest::rigs {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;

constexpr std::string_view kLiteClient = "gateway";
constexpr Ms kLongLease = 10'800'000;  // It outlasts a history.

std::vector<Need> NeedsToPop(const std::string& group, const std::string& topic) {
  return {{"Topic:" + topic, Action::kSub}, {"Group:" + group, Action::kSub}};
}

// A pop that fills up need not look at all leases, and so may leave a dead letter for later.
bool MayMakeDeadLetters(const Stage& stage, const std::string& group) {
  const int max_retries = stage.setup.groups.at(group).max_retries;
  for (const Reference& state : stage.judge.candidates()) {
    for (const auto& [name, cursor] : state.cursors) {
      const auto is_last = [&](const auto& at) { return at.second.attempt_count > max_retries; };
      if (name.first == group && std::ranges::any_of(cursor.leases, is_last)) return true;
    }
  }
  return false;
}

std::optional<Pop> DrawPopOf(Stage& stage, const std::string& group, const std::string& topic) {
  Pop pop{.group = group};
  pop.invisible_time = stage.history.Pick<Ms>("command: invisible", {kLongLease, 1500, 1500, 4000});
  if (!MayMakeDeadLetters(stage, group)) {
    pop.max_count = stage.history.Pick("command: count", {32, 1, 2, 5});
    return pop;
  }
  stage.may_have_new_dead_letters = true;
  size_t backlog = 0;
  for (const QueueName& name : stage.reference().QueuesOf(topic)) {
    backlog += stage.reference().Backlog({group, name}).size();
  }
  constexpr size_t kRoomForSends = 9;  // of the same burst
  if (backlog + kRoomForSends >= wire::kMaxPopCount) return std::nullopt;
  return pop;
}

// A first delivery may have none, and clients then make it from the response's header.
std::string HandleOf(const wire::StoredMessage& message, const RemotingCommand& response) {
  const auto own = wire::PropertiesView(message.properties).Find(wire::kPropertyPopCk);
  if (own.has_value()) return std::string(*own);
  const auto header = wire::DecodeHeader<wire::PopMessageResponseHeader>(response).value_or({});
  return wire::ReceiptHandle{.start_offset = message.queue_offset.value,
                             .pop_time = header.pop_time,
                             .invisible_time = header.invisible_time,
                             .revive_qid = header.revive_qid,
                             .broker_name = std::string(kBrokerName),
                             .queue_id = message.queue_id,
                             .offset = message.queue_offset.value}
      .ToString();
}

// Without `pop.from`, it is the pop of the lite client.
Command CommandOf(Stage& stage, const Pop& pop, RemotingCommand request, Ms poll_time) {
  const auto hint = std::make_shared<std::vector<Delivery>>();
  const auto read = [&stage, pop, hint](const RemotingCommand& response) {
    std::string facts;
    for (const wire::StoredMessage& message : stage.MessagesIn(response)) {
      const wire::PropertiesView properties(message.properties);
      Stage::Handle handle{.text = HandleOf(message, response)};
      QueueName from{std::string(message.topic), message.queue_id};
      if (pop.from.empty()) {
        handle.lite_topic = properties.Find(wire::kPropertyLiteTopic).value_or("");
        from = LiteQueue(Stage::kLiteParent, handle.lite_topic);
      }
      const CursorName cursor(pop.group, from);
      const auto& incarnations = stage.reference().incarnations;
      handle.delivery = {cursor, message.queue_offset.value,
                         wire::ReceiptHandle::Parse(handle.text).value_or({}).pop_time,
                         incarnations.contains(cursor) ? incarnations.at(cursor) : 0};
      hint->push_back(handle.delivery);
      stage.handles.push_back(handle);
      ++stage.history.tally().delivered_count;
      facts += fmt::format(" {}/{}", from.topic, from.id);
      facts += Describe(message.queue_offset.value, stage.IdOf(message), message.reconsume_times);
    }
    return facts;
  };
  const auto predict = [pop, hint](Reference& state) {
    Pop whole = pop;
    for (const std::string& lite_topic : state.lite_subscriptions) {
      if (pop.from.empty()) whole.from.push_back(LiteQueue(Stage::kLiteParent, lite_topic));
    }
    return state.Take(whole, *hint);
  };
  return {.text = fmt::format("pop {} from {} for {}, invisible for {} ms", pop.max_count,
                              pop.from.empty() ? "lite topics" : pop.from.front().topic, pop.group,
                              pop.invisible_time),
          .invariant = "I7",
          .request = std::move(request),
          .predict = predict,
          .read = read,
          .poll_time = poll_time};
}

Command PopOf(Stage& stage, Pop pop, const QueueName& from, Ms poll_time) {
  for (int32_t id = 0; id < stage.setup.topics.at(from.topic).queue_count; ++id) {
    if (from.id == wire::kAllQueues || from.id == id) pop.from.push_back({from.topic, id});
  }
  const auto [type, expression] = ExpressionOf(stage.setup.groups.at(pop.group).filter);
  const wire::PopMessageRequestHeader header{
      .consumer_group = pop.group,
      .topic = from.topic,
      .queue_id = from.id,
      .max_msg_nums = pop.max_count,
      .invisible_time = pop.invisible_time,
      .poll_time = poll_time,
      .init_mode = wire::kInitAtFirst,
      .exp_type = type,
      .exp = expression,
      .one_per_message_group = pop.takes_one_per_message_group};
  Command command =
      CommandOf(stage, pop, wire::MakeRequest(RequestCode::kPopMessage, header), poll_time);
  command.text += fmt::format(", queue {}{}", from.id,
                              pop.takes_one_per_message_group ? ", one per message group" : "");
  return command;
}

wire::AckMessageRequestHeader HeaderOf(const Stage::Handle& handle) {
  const auto& [group, queue] = handle.delivery.cursor;
  return {.consumer_group = group,
          .topic = handle.lite_topic.empty() ? queue.topic : Stage::kLiteParent,
          .queue_id = queue.id,
          .extra_info = handle.text,
          .offset = handle.delivery.offset,
          .lite_topic = handle.lite_topic};
}

std::string InWords(const Delivery& delivery) {
  const auto& [group, queue] = delivery.cursor;
  return fmt::format("{}/{} {} for {}, popped at {}", queue.topic, queue.id, delivery.offset, group,
                     delivery.pop_time % 1'000'000);
}

Command AckOf(const Stage::Handle& handle) {
  return {.text = "ack " + InWords(handle.delivery),
          .invariant = "I7",
          .request = wire::MakeRequest(RequestCode::kAckMessage, HeaderOf(handle)),
          .predict = [handle](Reference& state) { return state.Ack(handle.delivery); },
          .may_be_cut_off = true};
}

// Mostly one of the latest.
Stage::Handle DrawHandle(Stage& stage) {
  // POP-23: after a late ack, the response to a change depends on which master has got the ack.
  for (const Delivery& acked : stage.acked) {
    std::erase_if(stage.handles, [&](const Stage::Handle& other) {
      return other.delivery.cursor == acked.cursor && other.delivery.offset == acked.offset &&
             other.delivery.pop_time > acked.pop_time;
    });
  }
  const int64_t count = std::ssize(stage.handles);
  const int64_t choice = stage.history.OneIn("command: old handle", 3) ? count : 4;
  return stage.handles[count - 1 - stage.history.Draw("command: which", std::min(choice, count))];
}

}  // namespace

std::optional<Command> DrawPop(Stage& stage) {
  History& history = stage.history;
  const std::string& group = history.PickOf("command: group", Stage::kPopGroups);
  QueueName from = stage.DrawQueue(history.PickOf("command: topic", Stage::kPlainTopics));
  if (!history.OneIn("command: one queue", 3)) from.id = wire::kAllQueues;
  std::optional<Pop> pop = DrawPopOf(stage, group, from.topic);
  if (!pop.has_value()) return std::nullopt;
  pop->takes_one_per_message_group = history.OneIn("command: one per message group", 4);
  if (history.OneIn("command: held", 4)) return stage.From(PopOf(stage, *pop, from, kPollTime), {});
  return stage.From(PopOf(stage, *pop, from, 0), NeedsToPop(group, from.topic));
}

std::optional<Command> DrawLitePop(Stage& stage) {
  const std::optional<Pop> pop = DrawPopOf(stage, Stage::kLiteGroup, Stage::kLiteParent);
  if (!pop.has_value()) return std::nullopt;
  const Ms poll_time = stage.history.OneIn("command: held", 4) ? kPollTime : 0;
  const wire::PopLiteMessageRequestHeader header{.client_id = std::string(kLiteClient),
                                                 .consumer_group = pop->group,
                                                 .topic = Stage::kLiteParent,
                                                 .max_msg_num = pop->max_count,
                                                 .invisible_time = pop->invisible_time,
                                                 .poll_time = poll_time};
  return stage.From(
      CommandOf(stage, *pop, wire::MakeRequest(RequestCode::kPopLiteMessage, header), poll_time),
      {});
}

// LITE-4.
std::optional<Command> DrawLiteSubscription(Stage& stage) {
  const std::string& lite_topic = stage.history.PickOf("command: lite topic", Stage::kLiteTopics);
  const bool adds = !stage.history.OneIn("command: unsubscribe", 4);
  RemotingCommand request = wire::MakeRequest(RequestCode::kLiteSubscriptionCtl);
  request.body = Bytes::Copy(wire::ToJson(wire::LiteSubscriptionCtlRequestBody{
      {{.action = adds ? wire::LiteAction::kPartialAdd : wire::LiteAction::kPartialRemove,
        .client_id = std::string(kLiteClient),
        .group = Stage::kLiteGroup,
        .lite_topic_set = {lite_topic},
        .topic = Stage::kLiteParent}}}));
  return stage.From({.text = (adds ? "subscribe to " : "unsubscribe from ") + lite_topic,
                     .invariant = "I14",
                     .request = std::move(request),
                     .predict =
                         [=](Reference& state) {
                           state.lite_subscriptions.erase(lite_topic);
                           if (adds) state.lite_subscriptions.insert(lite_topic);
                           return Reply();
                         },
                     .may_be_cut_off = true},
                    {});
}

std::optional<Command> DrawAck(Stage& stage) {
  if (stage.handles.empty()) return std::nullopt;
  const Stage::Handle handle = DrawHandle(stage);
  stage.acked.push_back(handle.delivery);
  const wire::AckMessageRequestHeader header = HeaderOf(handle);
  return stage.From(AckOf(handle), NeedsToPop(header.consumer_group, header.topic));
}

std::optional<Command> DrawChangeOfLease(Stage& stage) {
  if (stage.handles.empty()) return std::nullopt;
  const Stage::Handle handle = DrawHandle(stage);
  const Ms time = stage.history.Pick<Ms>("command: invisible", {1500, 4000, kLongLease});
  const bool suspends = stage.history.OneIn("command: suspend", 3);
  const wire::ChangeInvisibleTimeRequestHeader header{HeaderOf(handle), time, suspends};
  return stage.From({.text = fmt::format("hide {} for {} ms{}", InWords(handle.delivery), time,
                                         suspends ? ", suspended" : ""),
                     .invariant = "I7",
                     .request = wire::MakeRequest(RequestCode::kChangeMessageInvisibleTime, header),
                     .predict =
                         [=](Reference& state) {
                           return state.ChangeInvisibleTime(handle.delivery, time, suspends);
                         },
                     .may_be_cut_off = true},
                    NeedsToPop(header.message.consumer_group, header.message.topic));
}

// One consumer group pops one topic, and acknowledges all that it gets in one read.
void ConsumeAll(Stage& stage) {
  const std::string& group = stage.history.PickOf("command: group", Stage::kPopGroups);
  const std::string& topic = stage.history.PickOf("command: topic", Stage::kPlainTopics);
  std::optional<Pop> pop = DrawPopOf(stage, group, topic);
  if (!pop.has_value()) return;
  pop->max_count = wire::kMaxPopCount;
  const size_t known_count = stage.handles.size();
  stage.judge.Run(PopOf(stage, *pop, {topic, wire::kAllQueues}, 0));
  const std::vector<Stage::Handle> handles(
      stage.handles.begin() + static_cast<ptrdiff_t>(known_count), stage.handles.end());
  for (const auto some : handles | std::views::chunk(3)) {
    stage.judge.Run(some | std::views::transform(AckOf) | std::ranges::to<std::vector>());
  }
}

}  // namespace rmq::simtest::rigs
