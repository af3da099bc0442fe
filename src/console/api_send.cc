#include <fmt/format.h>

#include "base/text.h"
#include "client/admin/admin.h"
#include "client/admin/resend.h"
#include "client/producer/queue_choice.h"
#include "client/producer/send_request.h"
#include "console/dead_letter_file.h"
#include "console/handlers.h"
#include "console/messages.h"
#include "console/pop_mode.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr int64_t kMostCopies = 1000;
constexpr size_t kMostResent = 500;
constexpr size_t kMostMarkRanges = 100'000;

client::ProducerOptions ConsoleProducer() {
  // The broker's maxMessageSize decides.
  return {.group = "CONSOLE_PRODUCER", .max_message_size = wire::kMaxFrameSize};
}

// Returns the row of the copy.
Result<Json> SendCopy(Call& call, const client::SendRequest& request, const MessageQueue& queue,
                      bool waits) {
  const std::string& address = call.state->FindSource(queue.broker_name)->address;
  RMQ_TRY(const client::StoredCopy copy,
          client::SendToBroker(call.ctx, *call.client, address, request, queue));
  const MessageQueue at{queue.topic, queue.broker_name, copy.header.queue_id};
  const bool is_safe = copy.code == wire::ResponseCode::kSuccess;
  return Json::Object({{"id", request.msg_id},
                       {"offsetId", copy.header.msg_id},
                       {"place", waits ? Json() : Json(PlaceOf(at, {copy.header.queue_offset}))},
                       {"status", is_safe ? "SEND_OK" : wire::ResponseCodeName(copy.code)}});
}

Reply SendCopies(Call& call, const client::Message& message, int64_t count) {
  RMQ_TRY(const TopicState* topic, call.Topic(message.topic));
  RMQ_TRY(client::CheckMessage(message, ConsoleProducer()));
  std::vector<MessageQueue> queues;
  for (const auto& [broker, row] : topic->parts) {
    if (!broker->up() || !broker->master() ||
        (broker->permission & row->perm & wire::kPermWrite) == 0)
      continue;
    for (int32_t id = 0; id < row->write_queues; ++id)
      queues.push_back({message.topic, broker->name, id});
  }
  if (queues.empty()) {
    return Refuse(409, fmt::format("{} has no queue that can be written to", message.topic),
                  "It needs the permission W on a writable master that responds.");
  }
  call.change.subject = message.topic;
  runtime::Runtime& runtime = call.client->runtime();
  size_t turn = runtime.random().Draw("console: first queue", 0, queues.size());
  const bool waits = message.delay_level > 0 || message.deliver_time > runtime.clock().WallNow();
  Json sent = Json::Array();
  for (int64_t done = 0; done < count; ++done) {
    RMQ_TRY(const auto request, client::MakeSendRequest(call.ctx, runtime, call.client->uniq_ids(),
                                                        ConsoleProducer(), message));
    call.change.after = Json::Object(
        {{"count", done + 1}, {"bytes", message.body.size()}, {"lastId", request.msg_id}});
    const MessageQueue& queue = message.sharding_key.empty()
                                    ? queues[turn++ % queues.size()]
                                    : client::QueueForKey(queues, message.sharding_key);
    const Result<Json> copy = SendCopy(call, request, queue, waits);
    if (!copy.has_value()) {
      return Fail(done == 0 ? copy.error()
                            : WithContext(copy.error(), fmt::format("after {} messages", done)));
    }
    sent.Push(*copy);
  }
  return Json::Object({{"sent", sent}});
}

std::vector<std::string> KeysIn(std::string_view text) {
  std::vector<std::string> keys;
  while (!text.empty()) {
    const std::string_view key = TakePart(text, wire::kKeySeparator);
    if (!key.empty()) keys.emplace_back(key);
  }
  return keys;
}

// Gives `message` the fields that the request has, and leaves the others as they are. Returns the
// number of copies to send.
Result<int64_t> ReadMessageFields(Input& input, client::Message& message) {
  if (const auto body = input.Text("body")) message.body = Bytes::Copy(*body);
  if (const auto keys = input.Text("keys")) message.keys = KeysIn(*keys);
  message.tags = input.Text("tag").value_or(message.tags);
  message.sharding_key = input.Text("messageGroup").value_or(message.sharding_key);
  message.delay_level = input.Int32("delayLevel", 0, 1000).value_or(0);
  if (const auto time = input.Text("deliverAt")) {
    const auto ms = ParseTime(*time);
    if (!ms.has_value()) input.Refuse("deliverAt", "must be a time");
    message.deliver_time = WallTime{ms.value_or(0)};
  }
  if (input.Has("properties")) message.properties = {};
  for (const auto& [name, value] : input.TextsByName("properties")) {
    RMQ_TRY(wire::CheckUserProperty(name, value));
    message.properties.Set(name, value);
  }
  const int64_t count = input.Int("count", 1, kMostCopies).value_or(1);
  RMQ_TRY(input.Check());
  return count;
}

// CONSOLE-13.
Checked<void> Resend(Call& call, const std::string& group, bool pops,
                     const client::MessageExt& message) {
  RMQ_TRY(const BrokerState* broker, call.Source(message.queue.broker_name));
  const client::ResendTarget target{.group = group,
                                    .pops = pops,
                                    .address = broker->address,
                                    .is_ours = broker->native,
                                    .other_owner = [&](std::string_view topic) {
                                      return OtherOwnerOfPopRetries(*call.state, topic, group);
                                    }};
  RMQ_TRY(const client::PreparedResend resend,
          client::PrepareResend(call.ctx, *call.client, ConsoleProducer(), target, message));
  RMQ_TRY(
      const client::StoredCopy copy,
      client::SendToBroker(call.ctx, *call.client, target.address, resend.request, resend.queue));
  if (copy.code == wire::ResponseCode::kSuccess) return {};
  return Refuse(502,
                fmt::format("its copy is stored but may be lost ({}), so it stays open",
                            wire::ResponseCodeName(copy.code)),
                "");
}

Checked<void> CheckPopsWithoutOrder(Call& call, const GroupState& group) {
  std::vector<client::GroupAtBroker> parts;
  for (const GroupState::Part& part : group.parts) {
    parts.push_back({part.broker->up() ? part.broker->address : "", &*part.row});
  }
  const Result<void> checked = client::CheckPopsWithoutOrder(call.ctx, *call.client, parts);
  if (checked.has_value()) return {};
  return Refuse(409, checked.error().message(), "Copy the messages to their topic.");
}

// Whether the dead letter was changed; false if it is skipped.
using DeadLetterChange = std::function<Checked<bool>(const client::MessageExt&)>;

Checked<bool> ChangeDeadLetter(Call& call, std::string_view place, const DeadLetterChange& change) {
  std::vector<std::string> parts;
  while (!place.empty()) parts.push_back(http::PercentDecode(TakePart(place, '/')));
  if (parts.size() != 4 || parts[1] != wire::DlqTopic(call.names[0])) {
    return Refuse(400, fmt::format("it is not among the dead letters of {}", call.names[0]), "");
  }
  RMQ_TRY(const client::MessagePtr message, FetchUnmasked(call, parts));
  return change(*message);
}

// CONSOLE-58. The lock keeps two requests from both finding a dead letter open.
Reply ChangeDeadLetters(Call& call, const std::vector<std::string>& places,
                        const DeadLetterChange& change) {
  DeadLetterFile& file = *call.dead_letters;
  RMQ_TRY(const auto alone, file.Lock(call.ctx, *call.state, wire::DlqTopic(call.names[0])));
  call.change.subject = call.names[0];
  Json results = Json::Array();
  std::optional<Problem> silence;  // after which nothing more is tried
  for (const std::string& place : places) {
    const Checked<bool> changed =
        silence.has_value() ? std::unexpected(*silence) : ChangeDeadLetter(call, place, change);
    if (!changed.has_value()) {
      call.change.ok = false;
      call.change.note = changed.error().cause;
      if (changed.error().status == 504)
        silence = Problem(504, "not tried, since a broker does not respond", "");
    }
    results.Push(Json::Object({{"place", place},
                               {"ok", changed.has_value()},
                               {"skipped", !changed.value_or(true)},
                               {"note", changed.has_value() ? "" : changed.error().cause}}));
  }
  // What was resent needs its mark, also if the call's time is over or the Console stops.
  Context to_the_end = call.ctx.WithoutEnd();
  if (const Result<void> saved = file.Save(to_the_end); !saved.has_value()) {
    return Refuse(409,
                  fmt::format("done, but the marks are not stored: {}", saved.error().ToString()),
                  "The Console's --data must be writable.");
  }
  return Json::Object({{"ok", call.change.ok}, {"results", results}});
}

Result<std::vector<std::string>> ReadPlaces(Input& input) {
  auto places = input.Texts("places", kMostResent);
  if (!places.has_value()) input.Refuse("places", "is missing");
  RMQ_TRY(input.Check());
  return std::move(places).value_or(std::vector<std::string>());
}

Checked<void> CheckRoomForMarks(const Call& call) {
  if (call.dead_letters->marks().range_count() < kMostMarkRanges) return {};
  return Refuse(409, "the Console keeps too many separate marks",
                "Reopen some dead letters, or wait until they expire.");
}

}  // namespace

Reply PostMessage(Call& call) {
  client::Message message{.topic = call.names[0]};
  call.input.RequiredText("body");
  RMQ_TRY(const int64_t count, ReadMessageFields(call.input, message));
  return SendCopies(call, message, count);
}

// CONSOLE-118.
Reply PostCopy(Call& call) {
  client::Message copy{.topic = call.input.RequiredText("topic")};
  RMQ_TRY(const client::MessagePtr message, FetchMessage(call, call.names));
  if (call.masks.Cover(*message)) {
    return Refuse(403, "this message is masked", "A copy in another topic would not be masked.");
  }
  if ((message->sys_flag & wire::kCompressedFlag) != 0) {
    return Refuse(409, "its body can't be decompressed", "A copy would not be the same message.");
  }
  copy.body = message->body;
  copy.tags = message->tags();
  copy.keys = KeysIn(message->keys());
  copy.sharding_key = message->properties.Find(wire::kPropertyShardingKey).value_or("");
  copy.flag = message->flag;
  copy.properties = OwnPropertiesOf(*message);
  RMQ_TRY(const int64_t count, ReadMessageFields(call.input, copy));
  call.change.before = PlaceOf(*message);
  return SendCopies(call, copy, count);
}

Reply PostConsume(Call& call) {
  const std::string name = call.input.RequiredText("group");
  std::string client_id = call.input.Text("clientId").value_or("");
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const GroupState* group, call.Group(name));
  RMQ_TRY(BrokerOfMember(*group, client_id));
  RMQ_TRY(const client::MessagePtr message, FetchMessage(call, call.names));
  RMQ_TRY(const BrokerState* broker, call.Source(message->queue.broker_name));
  call.change.subject = name;
  call.change.after = Json::Object({{"place", PlaceOf(*message)}, {"clientId", client_id}});
  RMQ_TRY(const auto done, client::ConsumeDirectly(call.ctx, *call.client, broker->address, name,
                                                   client_id, *message));
  const auto result = done.consume_result.value_or(wire::CMResult::kReturnNull);
  return Json::Object({{"clientId", client_id},
                       {"result", JsonNames(result).at(static_cast<size_t>(result))},
                       {"ms", done.spent_time_mills},
                       {"remark", done.remark}});
}

Reply PostResend(Call& call) {
  RMQ_TRY(const auto places, ReadPlaces(call.input));
  call.Renew();  // The group may have begun to pop since the last poll.
  RMQ_TRY(const GroupState* group, call.Group(call.names[0]));
  const bool pops = IsPop(group->consume_type);
  if (pops) RMQ_TRY(CheckPopsWithoutOrder(call, *group));
  RMQ_TRY(CheckRoomForMarks(call));
  return ChangeDeadLetters(call, places, [&](const client::MessageExt& message) -> Checked<bool> {
    if (call.dead_letters->Find(message) != DeadLetterMark::kOpen) return false;
    RMQ_TRY(Resend(call, call.names[0], pops, message));
    call.dead_letters->Set(message, DeadLetterMark::kResent);
    return true;
  });
}

Reply PutMarks(Call& call) {
  const auto name = call.input.OneOf("mark", {"open", "resent", "dismissed"});
  if (!name.has_value()) call.input.Refuse("mark", "is missing");
  RMQ_TRY(const auto places, ReadPlaces(call.input));
  RMQ_TRY(call.Group(call.names[0]));
  const DeadLetterMark mark = MarkNamed(name.value_or("")).value_or(DeadLetterMark::kOpen);
  if (mark != DeadLetterMark::kOpen) RMQ_TRY(CheckRoomForMarks(call));
  return ChangeDeadLetters(call, places, [&](const client::MessageExt& message) -> Checked<bool> {
    if (call.dead_letters->Find(message) == mark) return false;
    call.dead_letters->Set(message, mark);
    return true;
  });
}

}  // namespace rmq::console
