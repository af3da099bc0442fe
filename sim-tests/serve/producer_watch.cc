#include "serve/producer_watch.h"

#include <fmt/format.h>

#include "base/text.h"
#include "harness/model/send_rule.h"
#include "serve/consumer_watch.h"
#include "wire/client_headers.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"
#include "wire/recall_handle.h"
#include "wire/send_headers.h"

namespace rmq::simtest {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;
using wire::TransactionType;

bool Succeeded(const RemotingCommand& response) {
  return response.response_code() == wire::ResponseCode::kSuccess;
}

bool IsHalf(const RemotingCommand& send) {
  const auto header = wire::ViewSendMessageHeader(send);
  return header.has_value() &&
         (SameIgnoringCase(PropertyOf(header->properties, wire::kPropertyTransactionPrepared),
                           "true") ||
          wire::TransactionTypeOf(header->sys_flag) == TransactionType::kPrepared);
}

TransactionType OutcomeOf(const RemotingCommand& end) {
  return static_cast<TransactionType>(NumberField(end, "commitOrRollback"));
}

// REQUIRES: IsHalf(send).
Half HalfOf(const RemotingCommand& send, const RemotingCommand& response, int broker) {
  return {.broker = broker,
          .offset_id = TextField(response, "msgId"),
          .queue_offset = NumberField(response, "queueOffset"),
          .send = send};
}

}  // namespace

FrameWatch::Fate ProducerWatch::Requested(const RemotingCommand& request) {
  const RequestCode code = request.request_code();
  if (wire::IsSend(code)) return SendRequested(request);
  if (code == RequestCode::kEndTransaction) return EndRequested(request);
  if (code == RequestCode::kRecallMessage) RecallRequested(request);
  if (code == RequestCode::kHeartBeat) HeartbeatRequested(request);
  return Fate::kPasses;
}

void ProducerWatch::HeartbeatRequested(const RemotingCommand& request) {
  const auto heartbeat = wire::FromJson<wire::HeartbeatData>(request.body);
  if (!heartbeat.has_value()) return;
  for (const wire::ProducerData& producer : heartbeat->producer_data_set) {
    producer_groups_.insert(producer.group_name);
    traffic_.has_python_producer |=
        path_.has_proxy && request.language == wire::LanguageCode::kPython;
  }
}

FrameWatch::Fate ProducerWatch::SendRequested(const RemotingCommand& request) {
  Pending send{.request = request};
  const std::vector<wire::StoredMessage> all = MessagesOfSend(request);
  for (const wire::StoredMessage& sent : all) {
    TrackedMessage* const message =
        traffic_.ledger.Sent(path_, sent.topic, sent.properties, sent.body);
    if (message != nullptr) message->is_oneway = request.IsOneway();
    send.messages.push_back(message);
  }
  if (all.empty() || send.messages.front() == nullptr) return Fate::kPasses;
  if (request.IsOneway()) {
    if (!IsHalf(request) && Duplicates(send)) link_.ToServer(request);
    return Fate::kPasses;
  }

  const std::string_view id = PropertyOf(all.front().properties, wire::kPropertyUniqKey);
  if (const int fault = traffic_.message_faults.RefuseSend(*send.messages.front(), id)) {
    for (TrackedMessage* const message : send.messages) {
      if (message == nullptr) continue;
      message->refused_at = traffic_.Now();
      message->refused_by = fault;
    }
    link_.ToClient(wire::MakeResponse(
        request, wire::ResponseCode::kSystemBusy,
        fmt::format("rmq-sim refuses this send (fault {}, refuse-sends)", fault)));
    return Fate::kDropped;
  }
  if (IsHalf(request)) {
    RegisterProducer(std::string(wire::ViewSendMessageHeader(request)->producer_group));
  }
  pending_.insert_or_assign(request.opaque, std::move(send));
  return Fate::kPasses;
}

// A recall takes the copies out of one time slot, and a duplicate may wait in the next.
void ProducerWatch::RecallRequested(const RemotingCommand& request) {
  const std::string text = TextField(request, "recallHandle");
  const auto handle = wire::RecallHandle::Parse(text);
  TrackedMessage* const message =
      handle.has_value() ? traffic_.ledger.FindById(handle->uniq_id) : nullptr;
  if (message == nullptr) return;
  pending_.insert_or_assign(request.opaque, Pending{request, {message}});
  if (const auto other = traffic_.recall_handles.find(text);
      other != traffic_.recall_handles.end()) {
    RemotingCommand of_copy = request;
    of_copy.ext_fields.Set("recallHandle", other->second);
    link_.Ask(std::move(of_copy), nullptr);
  }
}

FrameWatch::Fate ProducerWatch::Answered(const RemotingCommand& response) {
  auto found = pending_.extract(response.opaque);
  if (found.empty()) return Fate::kPasses;
  Pending& pending = found.mapped();
  if (pending.request.request_code() == RequestCode::kRecallMessage) {
    pending.messages.front()->is_recalled |= Succeeded(response);
    return Fate::kPasses;
  }
  if (Succeeded(response)) return SendSucceeded(std::move(pending), response);
  for (TrackedMessage* const message : pending.messages) {
    if (message != nullptr) message->refused_at = traffic_.Now();
  }
  return Fate::kPasses;
}

FrameWatch::Fate ProducerWatch::SendSucceeded(Pending send, const RemotingCommand& response) {
  TrackedMessage& first = *send.messages.front();
  const bool is_half = IsHalf(send.request);
  if (is_half) traffic_.ledger.HalfStored(first, HalfOf(send.request, response, path_.broker));
  if (link_.is_broken() || LosesAnswer(first)) {
    for (TrackedMessage* const message : send.messages) {
      if (message != nullptr && is_breaking()) message->lost_answer = broken_by_;
    }
    return Fate::kDropped;
  }
  if (is_half || !Duplicates(send)) {
    Acknowledge(send, response);
    return Fate::kPasses;
  }
  // SERVE-20: the producer hears nothing until the copy is stored, so its next message follows it.
  RemotingCommand copy = send.request;
  link_.Ask(std::move(copy), [this, send = std::move(send), response](const RemotingCommand& own) {
    const std::string original = TextField(response, "recallHandle");
    if (const std::string handle = TextField(own, "recallHandle");
        !handle.empty() && handle != original) {
      traffic_.recall_handles[original] = handle;
    }
    if (link_.is_broken()) return;
    Acknowledge(send, response);
    link_.ToClient(response);
  });
  return Fate::kDropped;
}

// SERVE-7.
bool ProducerWatch::LosesAnswer(const TrackedMessage& message) {
  if (is_breaking() ||
      !traffic_.message_faults.Spring(FaultKind::kLoseSendAnswer, message.topic).has_value()) {
    return false;
  }
  broken_by_ = traffic_.faults.Add(FaultKind::kLoseSendAnswer,
                                   fmt::format("message {:?} of {}", message.id, message.topic), {},
                                   path_.broker);
  if (path_.has_proxy) {
    // The proxy's consumers share the connection, and a lost pop would hide messages for long.
    link_.Later(kLongestHold + milliseconds(20), [this] { link_.Break(); });
  } else {
    link_.Break();
  }
  return true;
}

bool ProducerWatch::Duplicates(const Pending& send) {
  const int fault = traffic_.message_faults.Duplicate(*send.messages.front());
  for (TrackedMessage* const message : send.messages) {
    if (message != nullptr && fault != 0) message->duplicated_by = fault;
  }
  return fault != 0;
}

void ProducerWatch::Acknowledge(const Pending& send, const RemotingCommand& response) {
  std::string_view ids = response.ext_fields.Find("msgId").value_or("");
  for (TrackedMessage* const message : send.messages) {
    const auto id = wire::OffsetMessageId::Parse(TakePart(ids, ','));
    if (message == nullptr || !id.has_value()) continue;
    ++traffic_.answered_sends;
    traffic_.ledger.SendAcknowledged(*message, path_.broker, id->physical_offset.value);
  }
}

// --- transactions ---

// SERVE-21. The first heartbeat of Java's producer may come 30 s after its first send, and until
// then the broker could not ask it. The proxy registers its own clients.
void ProducerWatch::RegisterProducer(const std::string& group) {
  if (path_.has_proxy || !producer_groups_.insert(group).second) return;
  RemotingCommand heartbeat = wire::MakeRequest(RequestCode::kHeartBeat);
  heartbeat.body = Bytes::Copy(wire::ToJson(
      wire::HeartbeatData{.client_id = "rmq-sim", .producer_data_set = {{.group_name = group}}}));
  link_.Ask(std::move(heartbeat), nullptr);
}

FrameWatch::Fate ProducerWatch::EndRequested(const RemotingCommand& request) {
  const TransactionType outcome = OutcomeOf(request);
  Half* const half =
      traffic_.ledger.FindHalf(path_.broker, NumberField(request, "commitLogOffset"));
  if (half == nullptr ||
      (outcome != TransactionType::kCommit && outcome != TransactionType::kRollback)) {
    return Fate::kPasses;
  }
  if (TextField(request, "fromTransactionCheck") != "true") {
    // A producer that repeats itself is heard the second time.
    const bool is_first = std::exchange(half->decided, outcome) == TransactionType::kNone;
    if (is_first && half->is_open() &&
        traffic_.message_faults.LosesOutcome(*half->message, outcome == TransactionType::kCommit)) {
      LoseOutcome(request, *half);
      return Fate::kDropped;
    }
  }
  EndPasses(request, *half);
  return Fate::kPasses;
}

// SERVE-21. An operator's request makes the broker ask at once, and says whether it could.
void ProducerWatch::LoseOutcome(const RemotingCommand& request, Half& half) {
  const auto asked = [this, request, &half](const RemotingCommand& response) {
    if (!Succeeded(response)) {
      EndPasses(request, half);
      return link_.ToServer(request);
    }
    half.outcome_lost_by = traffic_.faults.Add(
        FaultKind::kLoseCommit,
        fmt::format("{} of message {:?} of {}",
                    OutcomeOf(request) == TransactionType::kCommit ? "commit" : "rollback",
                    half.message->id, half.message->topic));
    if (!request.IsOneway()) {
      link_.ToClient(wire::MakeResponse(request, wire::ResponseCode::kSuccess));
    }
  };
  link_.Ask(wire::MakeRequest(RequestCode::kResumeCheckHalfMessage,
                              wire::ResumeCheckHalfMessageRequestHeader{
                                  .topic = half.message->topic, .msg_id = half.offset_id}),
            asked);
}

// The first outcome is final.
void ProducerWatch::EndPasses(const RemotingCommand& request, Half& half) {
  if (!half.is_open()) {
    // The broker asks all the same if a fault of its machine has taken the producer's outcome.
    if (half.heard == half.decided && TextField(request, "fromTransactionCheck") == "true") {
      half.heard = OutcomeOf(request);
    }
    return;
  }
  half.heard = OutcomeOf(request);
  half.heard_at = traffic_.Now();
  if (half.heard == TransactionType::kCommit) CommitCopy(half);
  half.send.body = {};
}

// SERVE-20.
void ProducerWatch::CommitCopy(Half& half) {
  const int fault = traffic_.message_faults.Duplicate(*half.message);
  if (fault == 0) return;
  half.message->duplicated_by = fault;
  link_.Ask(half.send, [this, send = half.send](const RemotingCommand& response) {
    if (!Succeeded(response)) return;
    link_.Ask(HalfOf(send, response, path_.broker).RequestToEnd(TransactionType::kCommit), nullptr);
  });
}

}  // namespace rmq::simtest
