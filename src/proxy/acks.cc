#include "proxy/acks.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/sim_assert.h"
#include "client/consumer/pop_call.h"
#include "wire/header_codec.h"
#include "wire/late_ack.h"
#include "wire/send_headers.h"

namespace rmq::proxy {
namespace {

constexpr int kMostEntriesOfAnAck = 1024;
constexpr size_t kBytesOfAnAckResponse = 768;  // with one entry

Outcome<wire::ReceiptHandle> ReadHandle(std::string_view text) {
  Result<wire::ReceiptHandle> handle = wire::ReceiptHandle::Parse(text);
  if (handle.has_value()) return *std::move(handle);
  return Refuse(v2::INVALID_RECEIPT_HANDLE, handle.error().message());
}

// Makes the topic's brokers known. A topic that can't be looked up is no reason to refuse: the
// broker judges the handle.
Outcome<void> LookUpBrokers(Context& ctx, const Parts& parts, const std::string& topic) {
  const Result<client::RoutePtr> route = parts.brokers.routes().Get(ctx, topic);
  if (route.has_value()) return {};
  if (route.error().code() != ErrorCode::kNotFound)
    return std::unexpected(RefusalOf(route.error()));
  if (!parts.brokers.routes().brokers().empty()) return {};
  return std::unexpected(parts.catalog.NoSuchTopic(topic));
}

Outcome<void> PrepareForHandles(Context& ctx, const Parts& parts, const v2::Resource& group,
                                const v2::Resource& topic) {
  RMQ_TRY(CheckGroup(group));
  RMQ_TRY(CheckTopic(topic));
  return LookUpBrokers(ctx, parts, topic.name());
}

// `caller` outlives the request.
BrokerRequest ForHandle(const Caller& caller, Tick deadline, const std::string& topic,
                        const wire::ReceiptHandle& handle, wire::RemotingCommand command) {
  return {.broker = handle.broker_name,
          .topic = topic,
          .principal = caller.principal,
          .command = std::move(command),
          .deadline = deadline,
          .try_again = [&caller] { return !caller.call->finished(); }};
}

// A handle of a deleted topic will never be good.
Outcome<wire::RemotingCommand> AcceptedHandle(Result<wire::RemotingCommand> answer) {
  Outcome<wire::RemotingCommand> accepted = Accepted(std::move(answer));
  if (!accepted.has_value() && accepted.error().code == v2::TOPIC_NOT_FOUND) {
    accepted.error().code = v2::INVALID_RECEIPT_HANDLE;
  }
  return accepted;
}

// POP-24. At INVALID_RECEIPT_HANDLE the push consumers for Go and Rust repeat the call for ever,
// and that for Python keeps the message in its cache.
Outcome<void> RefuseOrEndRepeats(const Caller& caller, Refusal refusal) {
  using enum wire::LanguageCode;
  const Client& client = *caller.client;
  const bool needs_ok =
      client.language == kGo || client.language == kRust || client.language == kPython;
  if (refusal.code == v2::INVALID_RECEIPT_HANDLE && needs_ok && !client.is_simple_consumer())
    return {};
  return std::unexpected(std::move(refusal));
}

Outcome<void> CheckAck(const v2::AckMessageRequest& request) {
  if (request.entries().empty() || request.entries_size() > kMostEntriesOfAnAck) {
    return Refuse(v2::BAD_REQUEST, fmt::format("an ack has 1 to {} entries", kMostEntriesOfAnAck));
  }
  RMQ_TRY(CheckGroup(request.group()));
  return CheckTopic(request.topic());
}

void RefuseAck(const Parts& parts, const Caller& caller, const Outcome<void>& refusal) {
  v2::StatusResponse response;
  AnswerWith(*caller.call, response, refusal);
  parts.calls.End();
}

// One AckMessage. Its requests to brokers own it, and the last response answers the call.
class AckCall : public std::enable_shared_from_this<AckCall> {
 public:
  AckCall(const Parts& parts, Caller caller, Tick deadline, v2::AckMessageRequest& request);

  void LookUpAndSend(Context& ctx);
  void Send();

 private:
  Outcome<void> NoteAcked(int index, Result<wire::RemotingCommand>&& answer);
  void EndEntry(int index, const Outcome<void>& acked);

  const Parts& parts_;
  const Caller caller_;
  const Tick deadline_;
  const std::string group_;
  const std::string topic_;
  InPlace<v2::AckMessageResponse, kBytesOfAnAckResponse> response_;
  std::vector<Outcome<wire::ReceiptHandle>> handles_;  // of the response's entries
  int open_count_;                                     // of the entries that have no status yet
};

AckCall::AckCall(const Parts& parts, Caller caller, Tick deadline, v2::AckMessageRequest& request)
    : parts_(parts),
      caller_(std::move(caller)),
      deadline_(deadline),
      group_(request.group().name()),
      topic_(request.topic().name()),
      open_count_(request.entries_size()) {
  for (v2::AckMessageEntry& entry : *request.mutable_entries()) {
    handles_.push_back(ReadHandle(entry.receipt_handle()));
    v2::AckMessageResultEntry& result = *response_->add_entries();
    result.set_message_id(std::move(*entry.mutable_message_id()));
    result.set_receipt_handle(std::move(*entry.mutable_receipt_handle()));
  }
}

void AckCall::LookUpAndSend(Context& ctx) {
  const Outcome<void> found = LookUpBrokers(ctx, parts_, topic_);
  RMQ_BUGGIFY_PAUSE(ctx, "proxy: the brokers of an ack are found late");
  if (!found.has_value()) return RefuseAck(parts_, caller_, found);
  Send();
}

void AckCall::Send() {
  for (int index = 0; index < response_->entries_size(); ++index) {
    const Outcome<wire::ReceiptHandle>& handle = handles_[index];
    if (!handle.has_value()) {
      EndEntry(index, std::unexpected(handle.error()));
      continue;
    }
    parts_.brokers.Send(
        ForHandle(caller_, deadline_, topic_, *handle, client::MakeAck(group_, topic_, *handle)),
        [self = shared_from_this(), index](Result<wire::RemotingCommand>&& answer) {
          self->EndEntry(index, self->NoteAcked(index, std::move(answer)));
        });
  }
}

Outcome<void> AckCall::NoteAcked(int index, Result<wire::RemotingCommand>&& answer) {
  RMQ_TRY(AcceptedHandle(std::move(answer)));
  parts_.traces.Consumed(group_, response_->entries(index).message_id(), *handles_[index],
                         /*success=*/true);
  return {};
}

void AckCall::EndEntry(int index, const Outcome<void>& acked) {
  RMQ_ASSERT(open_count_ > 0);
  RMQ_SIM_ASSERT(!response_->entries(index).has_status());  // An entry ends once.
  SetStatus(*response_->mutable_entries(index)->mutable_status(),
            acked.has_value() ? acked : RefuseOrEndRepeats(caller_, acked.error()));
  if (--open_count_ > 0) return;
  RMQ_SIM_ASSERT(std::ranges::all_of(
      response_->entries(),
      [](const v2::AckMessageResultEntry& entry) { return entry.has_status(); }));
  SumUpEntries(*response_);
  AnswerWith(*caller_.call, *response_, {});
  for (int i = 0; i < response_->entries_size(); ++i) {
    if (handles_[i].has_value() && response_->entries(i).status().code() == v2::OK)
      parts_.leases.holders().Settled(*caller_.client, *handles_[i]);
  }
  parts_.calls.End();
}

}  // namespace

Outcome<void> CheckInvisibleTime(int64_t asked, int64_t shortest, int64_t longest) {
  if (asked >= shortest && asked <= longest) return {};
  return Refuse(v2::ILLEGAL_INVISIBLE_TIME,
                asked < shortest
                    ? fmt::format("the invisibleTime is too small. min is {} ms", shortest)
                    : fmt::format("the invisibleTime is too large. max is {} ms", longest));
}

void BeginAck(const Parts& parts, const Caller& caller, Tick deadline,
              v2::AckMessageRequest& request) {
  const Outcome<void> checked = CheckAck(request);
  if (!checked.has_value()) return RefuseAck(parts, caller, checked);
  const auto ack = std::make_shared<AckCall>(parts, caller, deadline, request);
  if (parts.brokers.routes().Find(request.topic().name()) != nullptr &&
      !RMQ_BUGGIFY("proxy: an ack takes a fiber")) {
    return ack->Send();
  }
  parts.calls.Spawn(deadline, [ack](Context& ctx) { ack->LookUpAndSend(ctx); });
}

Outcome<void> ChangeInvisibleDuration(Context& ctx, const Parts& parts, const Caller& caller,
                                      v2::ChangeInvisibleDurationRequest& request,
                                      v2::ChangeInvisibleDurationResponse& response) {
  // Java's client takes the handle of the answer before it reads the status.
  response.set_receipt_handle(request.receipt_handle());
  const milliseconds duration = DurationOf(request.invisible_duration());
  RMQ_TRY(CheckInvisibleTime(duration.count(), 0, parts.config.max_invisible_ms));
  RMQ_TRY(wire::ReceiptHandle handle, ReadHandle(request.receipt_handle()));
  RMQ_TRY(PrepareForHandles(ctx, parts, request.group(), request.topic()));
  wire::RemotingCommand change = client::MakeChangeInvisibleTime(
      request.group().name(), request.topic().name(), handle, duration, request.suspend());
  const Outcome<wire::RemotingCommand> answer = AcceptedHandle(parts.brokers.Call(
      ctx, ForHandle(caller, ctx.deadline(), request.topic().name(), handle, std::move(change))));
  if (!answer.has_value()) return RefuseOrEndRepeats(caller, answer.error());
  const auto changed = wire::DecodeHeader<wire::ChangeInvisibleTimeResponseHeader>(*answer);
  if (!changed.has_value()) return std::unexpected(RefusalOf(changed.error()));
  handle.pop_time = changed->pop_time;
  handle.invisible_time = changed->invisible_time;
  handle.revive_qid = changed->revive_qid;
  response.set_receipt_handle(handle.ToString());
  return {};
}

Outcome<void> ForwardToDeadLetters(Context& ctx, const Parts& parts, const Caller& caller,
                                   v2::ForwardMessageToDeadLetterQueueRequest& request,
                                   v2::StatusResponse&) {
  RMQ_TRY(const wire::ReceiptHandle handle, ReadHandle(request.receipt_handle()));
  if (!handle.commit_log_offset.has_value()) {
    return Refuse(v2::INVALID_RECEIPT_HANDLE, "the handle lacks the place of its message");
  }
  RMQ_TRY(PrepareForHandles(ctx, parts, request.group(), request.topic()));
  const std::string& group = request.group().name();
  const std::string& topic = request.topic().name();
  const auto ask = [&](wire::RemotingCommand command) {
    return AcceptedHandle(parts.brokers.Call(
        ctx, ForHandle(caller, ctx.deadline(), topic, handle, std::move(command))));
  };
  // The change fails unless the message is still this consumer's. Else a repeated call would make a
  // second dead letter. Clients repeat this call until it succeeds.
  const Outcome<wire::RemotingCommand> held = ask(client::MakeChangeInvisibleTime(
      group, topic, handle, milliseconds(parts.config.default_invisible_ms), /*suspend=*/false));
  if (!held.has_value() && held.error().code == v2::INVALID_RECEIPT_HANDLE) return {};
  if (!held.has_value()) return std::unexpected(held.error());
  if (held->ext_fields.Find(wire::kAcknowledgedField).has_value()) return {};
  const wire::ConsumerSendMsgBackRequestHeader header{.offset = *handle.commit_log_offset,
                                                      .group = group,
                                                      .delay_level = -1,
                                                      .origin_msg_id = request.message_id(),
                                                      .origin_topic = topic};
  RMQ_TRY(ask(wire::MakeRequest(wire::RequestCode::kConsumerSendMsgBack, header)));
  RMQ_TRY(ask(client::MakeAck(group, topic, handle)));
  parts.traces.Consumed(group, request.message_id(), handle, /*success=*/false);
  return {};
}

}  // namespace rmq::proxy
