#include "proxy/sends.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/hash.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "proxy/send_checks.h"
#include "proxy/transaction_id.h"
#include "wire/client_headers.h"
#include "wire/message_batch.h"
#include "wire/message_id.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"
#include "wire/recall_handle.h"
#include "wire/send_headers.h"

namespace rmq::proxy {

struct SendTarget {
  const wire::QueueData* broker = nullptr;
  int32_t queue_id = 0;
};

namespace {

constexpr int kMostMessagesOfASend = 1024;
constexpr size_t kBytesOfASendResponse = 768;  // with one entry
constexpr size_t kMostBytesTakenAlong = size_t{64} * 1024;

using MessageRun = std::span<const CheckedMessage>;

// REQUIRES: index < topic.write_queue_count.
SendTarget TargetAt(const TopicInfo& topic, int64_t index) {
  const wire::QueueData* broker = topic.brokers.data();
  for (; index >= WritableQueueCount(*broker); ++broker) index -= WritableQueueCount(*broker);
  return {broker, static_cast<int32_t>(index)};
}

// The brokers that have declined one send.
using Declined = std::vector<const wire::QueueData*>;

// The broker has not stored the messages, and another one may take them.
bool IsDeclined(const Result<wire::RemotingCommand>& answer) {
  return answer.has_value() && (answer->response_code() == wire::ResponseCode::kSystemBusy ||
                                answer->response_code() == wire::ResponseCode::kNoPermission);
}

bool MayTakeSend(const Parts& parts, const wire::QueueData& broker, const Declined& declined) {
  return WritableQueueCount(broker) > 0 && !parts.brokers.IsFailing(broker.broker_name) &&
         std::ranges::count(declined, &broker) == 0;
}

// Queues take turns. A broker that fails or has declined is left out while there are others.
SendTarget NextTarget(const Parts& parts, const TopicInfo& topic, const Declined& declined) {
  const uint64_t turn = topic.turn++;
  const SendTarget in_turn = TargetAt(topic, static_cast<int64_t>(turn % topic.write_queue_count));
  if (MayTakeSend(parts, *in_turn.broker, declined)) return in_turn;
  const auto failing = static_cast<size_t>(in_turn.broker - topic.brokers.data());
  for (size_t i = 1; i < topic.brokers.size(); ++i) {
    const wire::QueueData& other = topic.brokers[(failing + i) % topic.brokers.size()];
    if (MayTakeSend(parts, other, declined)) {
      return {&other, static_cast<int32_t>(turn % WritableQueueCount(other))};
    }
  }
  return in_turn;
}

// PROXY-36: all proxies choose the same broker for an id. When a broker comes or goes, the ids of
// the others stay where they are.
SendTarget TargetOfId(const TopicInfo& topic, std::string_view id, const Declined& declined) {
  const uint64_t hash = StableHash(id);
  const auto rank = [&](const wire::QueueData& broker) {
    return std::tuple(WritableQueueCount(broker) > 0, std::ranges::count(declined, &broker) == 0,
                      MixBits(hash ^ StableHash(broker.broker_name)));
  };
  const wire::QueueData& broker = *std::ranges::max_element(topic.brokers, {}, rank);
  return {&broker, static_cast<int32_t>(MixBits(hash) % WritableQueueCount(broker))};
}

SendTarget ChooseTarget(const Parts& parts, const TopicInfo& topic, const CheckedMessage& message,
                        const Declined& declined) {
  if (!message.message_group.empty()) {
    return TargetAt(topic, QueueOfMessageGroup(message.message_group, topic.write_queue_count));
  }
  return topic.deduplicates ? TargetOfId(topic, message.id, declined)
                            : NextTarget(parts, topic, declined);
}

bool HasHealthyBroker(const Parts& parts, const TopicInfo& topic, const Declined& declined) {
  return std::ranges::any_of(topic.brokers, [&](const wire::QueueData& broker) {
    return MayTakeSend(parts, broker, declined);
  });
}

size_t SizeOf(MessageRun messages) {
  size_t bytes = 0;
  for (const CheckedMessage& message : messages) {
    bytes += wire::kBatchRecordOverhead + message.body.size() + message.properties.size();
  }
  return bytes;
}

// The first messages that can go to one queue in one request.
MessageRun FirstRun(MessageRun messages, const ProxyConfig& config) {
  const CheckedMessage& first = messages.front();
  size_t count = 0;
  size_t bytes = 0;
  for (const CheckedMessage& message : messages) {
    bytes += SizeOf({&message, 1});
    if ((message.type != v2::NORMAL && message.type != v2::FIFO) || message.sys_flag != 0 ||
        message.message_group != first.message_group ||
        bytes > static_cast<size_t>(config.max_body_bytes)) {
      break;
    }
    ++count;
  }
  return messages.first(std::max<size_t>(count, 1));
}

wire::RemotingCommand MakeSend(const std::string& topic, bool is_new, MessageRun run,
                               int32_t queue_id) {
  const CheckedMessage& first = run.front();
  wire::SendMessageRequestHeader header{.producer_group = topic,
                                        .topic = topic,
                                        .queue_id = queue_id,
                                        .sys_flag = first.sys_flag,
                                        .born_timestamp = first.born_time.ms,
                                        .batch = run.size() > 1};
  if (is_new) {
    header.default_topic = wire::kAutoCreateTopicKeyTopic;
    header.default_topic_queue_nums = kQueuesOfNewTopic;
  }
  wire::RemotingCommand command = wire::MakeRequest(
      header.batch ? wire::RequestCode::kSendBatchMessage : wire::RequestCode::kSendMessageV2);
  if (header.batch) {
    std::vector<wire::BatchRecord> records;
    for (const CheckedMessage& message : run) {
      records.push_back({.body = message.body.view(), .properties = message.properties});
    }
    command.body = wire::EncodeBatch(records).value();  // CheckMessage has bounded the sizes.
  } else {
    header.properties = first.properties;
    command.body = first.body;
  }
  wire::EncodeSendMessageHeader(header, command.ext_fields);
  return command;
}

Outcome<void> CheckTopicTakes(const Parts& parts, const std::string& name, const TopicInfo& topic,
                              MessageRun messages) {
  if (topic.write_queue_count == 0) {
    return Refuse(v2::FORBIDDEN, fmt::format("no queue of topic {} may be written", name));
  }
  if (!parts.config.check_message_type || topic.type == "MIXED") return {};
  const v2::MessageType accepted = topic.AcceptedTypes().front();
  for (const CheckedMessage& message : messages) {
    if (message.type == accepted) continue;
    const std::string& type = v2::MessageType_Name(message.type);
    const std::string arguments =
        fmt::format("-t {} -a +message.type={} --keep", ShellWord(name), type);
    return Refuse(v2::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE,
                  fmt::format("topic {} takes {} messages, and this one is {}. Use another topic, "
                              "or change its type: {}",
                              name, v2::MessageType_Name(accepted), type,
                              parts.catalog.Command("updateTopic", topic.cluster, arguments)));
  }
  return {};
}

Outcome<std::vector<CheckedMessage>> CheckMessages(const Parts& parts, const Caller& caller,
                                                   const v2::SendMessageRequest& request) {
  const google::protobuf::RepeatedPtrField<v2::Message>& messages = request.messages();
  if (messages.empty() || messages.size() > kMostMessagesOfASend) {
    return Refuse(v2::BAD_REQUEST,
                  fmt::format("a send has 1 to {} messages", kMostMessagesOfASend));
  }
  const WallTime now = parts.runtime.clock().WallNow();
  std::vector<CheckedMessage> checked;
  size_t body_bytes = 0;
  for (const v2::Message& message : messages) {
    if (message.topic().name() != messages[0].topic().name()) {
      return Refuse(v2::MESSAGE_CORRUPTED, "the messages of one send have different topics");
    }
    const std::string peer = message.system_properties().born_host().empty()
                                 ? caller.call->peer().ip.ToString()
                                 : std::string();
    RMQ_TRY(checked.emplace_back(), CheckMessage(message, parts.config, now, peer));
    body_bytes += checked.back().body.size();
    if (body_bytes > static_cast<size_t>(2 * parts.config.max_body_bytes)) {
      return Refuse(v2::MESSAGE_BODY_TOO_LARGE, "the bodies of one send are too large together");
    }
  }
  return checked;
}

Outcome<TopicPtr> TopicThatTakes(Context& ctx, const Parts& parts, const v2::Resource& resource,
                                 MessageRun messages) {
  RMQ_TRY(TopicPtr topic, parts.catalog.TopicToWrite(ctx, resource, Freshness::kCached));
  if (CheckTopicTakes(parts, resource.name(), *topic, messages).has_value()) return topic;
  // An operator may just have changed it.
  RMQ_TRY(topic, parts.catalog.TopicToWrite(ctx, resource, Freshness::kCurrent));
  RMQ_TRY(CheckTopicTakes(parts, resource.name(), *topic, messages));
  return topic;
}

// For a broker that a handle of the client names.
Outcome<wire::RemotingCommand> AskBrokerOf(Context& ctx, const Parts& parts, const Caller& caller,
                                           const v2::Resource& topic, const std::string& broker,
                                           wire::RemotingCommand command) {
  RMQ_TRY(parts.catalog.Topic(ctx, topic, Freshness::kCached));
  return Accepted(parts.brokers.Call(ctx, {.broker = broker,
                                           .topic = topic.name(),
                                           .principal = caller.principal,
                                           .command = std::move(command),
                                           .deadline = ctx.deadline()}));
}

}  // namespace

// Its messages go to brokers in runs, one run after the other.
struct Sends::Send {
  Send(Caller from, Tick until) : caller(std::move(from)), deadline(until) {}

  [[nodiscard]] bool is_awaited() const {
    return !caller.call->finished() ||
           std::ranges::any_of(taken_along, [](const SendPtr& send) { return send->is_awaited(); });
  }

  Caller caller;
  Tick deadline;
  std::string topic_name;
  TopicPtr topic;
  std::optional<Outcome<TopicPtr>> looked_up;  // empty until its lookup has ended
  std::vector<CheckedMessage> messages;
  std::optional<WaitQueues::iterator> holds_up;  // the later sends of its message group
  // Later sends that go to the broker with this one. `messages` ends with copies of theirs.
  std::vector<SendPtr> taken_along;
  // It has an entry for each message that is stored.
  InPlace<v2::SendMessageResponse, kBytesOfASendResponse> response;

  // Of the run that is under way.
  MessageRun run;
  Tick began;
  size_t attempts_left = 0;  // after the present one
  SendTarget target;
  Declined declined;
  bool is_bound = false;  // to the broker of `target`
};

Sends::Sends(const Parts& parts) : parts_(parts) {}
Sends::~Sends() = default;

void Sends::Begin(const Caller& caller, Tick deadline, const v2::SendMessageRequest& request) {
  auto send = std::make_unique<Send>(caller, deadline);
  Outcome<std::vector<CheckedMessage>> messages = CheckMessages(parts_, caller, request);
  if (!messages.has_value()) return Answer(*send, std::unexpected(messages.error()));
  send->messages = *std::move(messages);
  const v2::Resource& topic = request.messages(0).topic();
  send->topic_name = topic.name();
  send->topic = parts_.catalog.TopicIfKnown(topic);
  const bool is_known =
      send->topic != nullptr &&
      CheckTopicTakes(parts_, topic.name(), *send->topic, send->messages).has_value();
  const std::string& message_group = send->messages.front().message_group;
  if (is_known && message_group.empty()) return BeginRun(std::move(send));

  const auto queue =
      wait_queues_.try_emplace({caller.call->session_id(), topic.name(), message_group}).first;
  Send& own = *queue->second.sends.emplace_back(std::move(send));
  if (is_known) {
    own.looked_up = own.topic;
    return Advance(queue);
  }
  parts_.calls.Spawn(own.deadline, [this, &own, queue, topic](Context& ctx) {
    RMQ_BUGGIFY_PAUSE(ctx, "proxy: a send waits long for its topic");
    own.looked_up = TopicThatTakes(ctx, parts_, topic, own.messages);
    Advance(queue);
  });
}

// Of two requests in flight, a broker may refuse the first and store the second, for example as it
// becomes the leader. The next attempt of the first would then come too late.
void Sends::Advance(WaitQueues::iterator at) {
  WaitQueue& queue = at->second;
  while (!queue.has_one_under_way && !queue.sends.empty() &&
         queue.sends.front()->looked_up.has_value()) {
    SendPtr send = std::move(queue.sends.front());
    queue.sends.pop_front();
    const Outcome<TopicPtr> found = send->looked_up.value_or(nullptr);
    if (!found.has_value()) {
      Answer(*send, std::unexpected(found.error()));
      continue;
    }
    send->topic = *found;
    if (!send->messages.front().message_group.empty()) {
      queue.has_one_under_way = true;
      send->holds_up = at;
      TakeAlong(*send, queue.sends);
    }
    BeginRun(std::move(send));
  }
  if (!queue.has_one_under_way && queue.sends.empty()) wait_queues_.erase(at);
}

// Otherwise a message group would get one message through in each round trip to its broker.
void Sends::TakeAlong(Send& send, std::deque<SendPtr>& waiting) {
  if (send.topic->deduplicates) return;  // A client's retry must look like its first attempt.
  size_t bytes = SizeOf(send.messages);
  while (!waiting.empty()) {
    const Send& next = *waiting.front();
    bytes += SizeOf(next.messages);
    if (bytes > kMostBytesTakenAlong || next.messages.front().type != v2::FIFO ||
        next.looked_up.value_or(nullptr).value_or(nullptr) != send.topic ||
        next.caller.principal != send.caller.principal) {
      return;
    }
    if (RMQ_BUGGIFY("proxy: a send leaves a later one behind")) return;
    RMQ_SIM_ASSERT(next.messages.front().message_group == send.messages.front().message_group);
    RMQ_REACHED("proxy: a send takes a later one along");
    send.messages.append_range(next.messages);
    send.deadline = std::max(send.deadline, next.deadline);
    send.taken_along.push_back(std::move(waiting.front()));
    waiting.pop_front();
  }
}

void Sends::BeginRun(SendPtr send) {
  const auto stored = static_cast<size_t>(send->response->entries_size());
  if (stored == send->messages.size()) return Conclude(*send, {});
  if (stored == 0) parts_.clients.NotePublishing(*send->caller.client, send->topic_name);
  send->run = FirstRun(MessageRun(send->messages).subspan(stored), parts_.config);
  RMQ_SIM_ASSERT(send->run.size() == 1 ||
                 std::cmp_less_equal(SizeOf(send->run), parts_.config.max_body_bytes));
  send->began = parts_.runtime.executor().Now();
  send->attempts_left = send->topic->brokers.size();
  send->declined.clear();
  send->is_bound = !send->run.front().message_group.empty();
  Attempt(std::move(send));
}

void Sends::Attempt(SendPtr send) {
  RMQ_ASSERT(send->attempts_left > 0);
  const TopicInfo& topic = *send->topic;
  RMQ_SOMETIMES("proxy: a send goes to another broker", send->attempts_left < topic.brokers.size());
  --send->attempts_left;
  RMQ_SIM_ASSERT(std::transform_reduce(topic.brokers.begin(), topic.brokers.end(), int64_t{0},
                                       std::plus(), WritableQueueCount) == topic.write_queue_count);
  send->target = ChooseTarget(parts_, topic, send->run.front(), send->declined);
  RMQ_SIM_ASSERT(send->target.queue_id < WritableQueueCount(*send->target.broker));
  RMQ_SIM_ASSERT(!std::ranges::contains(send->declined, send->target.broker));
  RMQ_SIM_ASSERT(std::ranges::all_of(send->run, [&](const CheckedMessage& message) {
    return message.message_group == send->run.front().message_group;
  }));
  const auto try_again = [this, &own = *send] {
    if (own.attempts_left == 0) return own.is_awaited();
    // The broker may have the messages, and no other one would know that.
    own.is_bound |= own.topic->deduplicates;
    return own.is_awaited() && !MayGoElsewhere(own);
  };
  BrokerRequest request{
      .broker = send->target.broker->broker_name,
      .topic = send->topic_name,
      .principal = send->caller.principal,
      .command = MakeSend(send->topic_name, topic.is_new, send->run, send->target.queue_id),
      .deadline = send->deadline,
      .try_again = try_again};
  parts_.brokers.Send(std::move(request),
                      [this, send = std::move(send)](Result<wire::RemotingCommand>&& got) mutable {
                        Attempted(std::move(send), std::move(got));
                      });
}

void Sends::Attempted(SendPtr send, Result<wire::RemotingCommand>&& answer) {
  const bool is_declined = IsDeclined(answer);
  if (is_declined) send->declined.push_back(send->target.broker);
  const bool may_repeat = is_declined || (!send->topic->deduplicates && IsPassingFailure(answer));
  if (may_repeat && send->attempts_left > 0 && send->is_awaited() && MayGoElsewhere(*send) &&
      parts_.runtime.executor().Now() < send->deadline) {
    return Attempt(std::move(send));
  }
  Outcome<void> stored = NoteStored(*send, std::move(answer));
  // No message is sent behind one that has failed: they would be out of order.
  if (!stored.has_value()) return Conclude(*send, std::move(stored));
  BeginRun(std::move(send));
}

bool Sends::MayGoElsewhere(const Send& send) const {
  return !send.is_bound && HasHealthyBroker(parts_, *send.topic, send.declined);
}

// Adds an entry for each message of the run if the broker has stored them.
Outcome<void> Sends::NoteStored(Send& send, Result<wire::RemotingCommand>&& answer) {
  RMQ_TRY(const wire::RemotingCommand stored, Accepted(std::move(answer)));
  const auto header = wire::DecodeHeader<wire::SendMessageResponseHeader>(stored);
  if (!header.has_value()) return std::unexpected(RefusalOf(header.error()));
  const std::string& broker = send.target.broker->broker_name;
  const nanoseconds took = parts_.runtime.executor().Now() - send.began;
  std::string_view places = header->msg_id;
  int64_t offset = header->queue_offset;
  for (const CheckedMessage& message : send.run) {
    const std::string_view place = TakePart(places, ',');
    v2::SendResultEntry& entry = *send.response->add_entries();
    SetStatus(*entry.mutable_status(), {});
    entry.set_message_id(message.id);
    entry.set_offset(offset++);
    if (!header->recall_handle.empty()) entry.set_recall_handle(header->recall_handle);
    if (message.type == v2::TRANSACTION) {
      const auto half = wire::OffsetMessageId::Parse(place).value_or(wire::OffsetMessageId());
      entry.set_transaction_id(
          TransactionId{broker, entry.offset(), half.physical_offset.value}.ToString());
    }
    parts_.traces.Sent(send.topic_name, message, broker, place, took);
  }
  return {};
}

// The messages that are not stored get the status `sent`.
void Sends::Conclude(Send& send, Outcome<void> sent) {
  if (!sent.has_value() && sent.error().code == v2::TOPIC_NOT_FOUND) {
    sent = std::unexpected(parts_.catalog.NoSuchTopic(send.topic_name));
  }
  v2::SendMessageResponse& response = *send.response;
  for (const CheckedMessage& message : MessageRun(send.messages).subspan(response.entries_size())) {
    v2::SendResultEntry& entry = *response.add_entries();
    SetStatus(*entry.mutable_status(), sent);
    entry.set_message_id(message.id);
  }
  RMQ_SIM_ASSERT(std::ranges::equal(response.entries(), send.messages, {},
                                    &v2::SendResultEntry::message_id, &CheckedMessage::id));
  // The entries of the sends that it took along follow its own.
  int own_count = response.entries_size();
  for (const SendPtr& other : send.taken_along)
    own_count -= static_cast<int>(other->messages.size());
  int next_entry = own_count;
  for (const SendPtr& other : send.taken_along) {
    for (size_t i = 0; i < other->messages.size(); ++i) {
      *other->response->add_entries() = response.entries(next_entry++);
    }
    RMQ_SIM_ASSERT(std::ranges::equal(other->response->entries(), other->messages, {},
                                      &v2::SendResultEntry::message_id, &CheckedMessage::id));
    SumUpEntries(*other->response);
    Answer(*other, {});
  }
  response.mutable_entries()->DeleteSubrange(own_count, next_entry - own_count);
  SumUpEntries(response);
  Answer(send, {});
  if (!send.holds_up.has_value()) return;
  RMQ_ASSERT((*send.holds_up)->second.has_one_under_way);
  (*send.holds_up)->second.has_one_under_way = false;
  Advance(*send.holds_up);
}

void Sends::Answer(Send& send, const Outcome<void>& outcome) {
  AnswerWith(*send.caller.call, *send.response, outcome);
  parts_.calls.End();
}

Outcome<void> EndTransaction(Context& ctx, const Parts& parts, const Caller& caller,
                             v2::EndTransactionRequest& request, v2::StatusResponse&) {
  const std::optional<TransactionId> id = TransactionId::Parse(request.transaction_id());
  if (!id.has_value()) return Refuse(v2::INVALID_TRANSACTION_ID, "the transaction id is malformed");
  const wire::TransactionType outcome =
      request.resolution() == v2::COMMIT     ? wire::TransactionType::kCommit
      : request.resolution() == v2::ROLLBACK ? wire::TransactionType::kRollback
                                             : wire::TransactionType::kNone;
  const wire::EndTransactionRequestHeader header{
      .topic = request.topic().name(),
      .producer_group = request.topic().name(),
      .tran_state_table_offset = id->queue_offset,
      .commit_log_offset = id->commit_log_offset,
      .commit_or_rollback = static_cast<int32_t>(outcome),
      .from_transaction_check = request.source() == v2::SOURCE_SERVER_CHECK,
      .msg_id = request.message_id(),
      .transaction_id = request.message_id()};
  RMQ_TRY(AskBrokerOf(ctx, parts, caller, request.topic(), id->broker,
                      wire::MakeRequest(wire::RequestCode::kEndTransaction, header)));
  return {};
}

Outcome<void> RecallMessage(Context& ctx, const Parts& parts, const Caller& caller,
                            v2::RecallMessageRequest& request,
                            v2::RecallMessageResponse& response) {
  const Result<wire::RecallHandle> handle = wire::RecallHandle::Parse(request.recall_handle());
  if (!handle.has_value()) return Refuse(v2::BAD_REQUEST, "the recall handle is malformed");
  const wire::RecallMessageRequestHeader header{.producer_group = request.topic().name(),
                                                .topic = request.topic().name(),
                                                .recall_handle = request.recall_handle()};
  RMQ_TRY(AskBrokerOf(ctx, parts, caller, request.topic(), handle->broker_name,
                      wire::MakeRequest(wire::RequestCode::kRecallMessage, header)));
  response.set_message_id(ValidUtf8(handle->uniq_id));
  return {};
}

}  // namespace rmq::proxy
