#include "broker/produce/send_outcomes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "broker/intake/sent_sizes.h"
#include "broker/produce/deduplicator.h"
#include "runtime/precise_clock.h"
#include "wire/unsynced_send.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

using RequestKind = remoting::RequestStats::Kind;

RequestKind KindOfSend(const wire::Send& send, ResponseCode answer) {
  return {
      .request_code = static_cast<int32_t>(send.code), .answer = answer, .oneway = send.is_oneway};
}

SentSizes SizesOfPut(const store::PutView& put) {
  SentSizes sizes{.body_bytes = put.message.body.size(),
                  .properties_bytes = put.parts.empty() ? put.message.properties.size() : 0};
  for (const store::BatchPart& part : put.parts) {
    sizes.properties_bytes = std::max(sizes.properties_bytes, part.properties_size);
  }
  return sizes;
}

wire::SendAnswers::Place PlaceOfPut(const TakenSend& taken, const store::PutResult& result) {
  std::span<const CommitLogOffset> offsets = result.batch_offsets;
  if (offsets.empty()) offsets = {&result.offset, 1};
  return {.code = ResponseCodeOf(result.status),
          .queue_offset = result.queue_offset,
          .offsets = offsets,
          .recall_handle = taken.recall_handle};
}

// Counts stored sends, with one look-up for those in a row that share their topic or their answer.
class StoredSendCounter {
 public:
  StoredSendCounter(TrafficStats& traffic, StoredBytes& stored_bytes,
                    remoting::RequestStats& requests, nanoseconds took)
      : traffic_(traffic), stored_bytes_(stored_bytes), requests_(requests), took_(took) {}

  void Add(const TakenSend& taken, const store::PutResult& result, ResponseCode answer) {
    const std::string_view topic = taken.send->header.topic;
    if (topic_ == nullptr || topic != topic_name_) {
      FinishTopic();
      topic_ = &traffic_.FindOrMakeTopic(topic);
      topic_name_ = topic;
    }
    if (!taken.dedup.is_repeat) {
      amount_.Add(result);
      traffic_.Stored(*topic_, taken.type,
                      {.messages = static_cast<uint64_t>(result.message_count),
                       .bytes = static_cast<uint64_t>(result.size_bytes - result.checksum_bytes)});
    }
    const RequestKind kind = KindOfSend(*taken.send, answer);
    if (kind != kind_) FinishKind();
    kind_ = kind;
    ++count_;
  }
  void Finish() {
    FinishTopic();
    FinishKind();
  }

 private:
  void FinishTopic() {
    if (amount_.bytes > 0)
      stored_bytes_.Count(ByteOwner::kTopic, topic_name_, std::exchange(amount_, {}));
  }
  void FinishKind() {
    if (count_ > 0) requests_.Add(kind_, took_, std::exchange(count_, 0));
  }

  TrafficStats& traffic_;
  StoredBytes& stored_bytes_;
  remoting::RequestStats& requests_;
  const nanoseconds took_;
  std::string_view topic_name_;
  TrafficStats::StoredTopic* topic_ = nullptr;
  StoredBytes::Amount amount_;  // of `topic_`
  RequestKind kind_;
  int64_t count_ = 0;
};

}  // namespace

TakenSends::TakenSends(SendOutcomes& own_outcomes, ConnectionPtr from, wire::SendRun run, Tick now)
    : outcomes(own_outcomes), connection(std::move(from)), sends(std::move(run)), arrived(now) {
  taken.reserve(sends.requests().size());
  puts.reserve(sends.requests().size());
}

void TakenSends::Decided(std::span<store::PutView> decided) {
  outcomes.Decided(*this, decided);
}

SendRefusal RefusalOfMissingTopic(std::string_view topic) {
  return {ResponseCode::kTopicNotExist,
          fmt::format("topic[{}] not exist, apply first please!", topic)};
}

const wire::SendAnswers& SendOutcomes::answers() {
  const BrokerConfig& config = self_.config;
  if (!answers_.has_value() ||
      !answers_->IsFor(self_.store_host, config.region_id, config.trace_on)) {
    return answers_.emplace(self_.store_host, config.region_id, config.trace_on);
  }
  return *answers_;
}

void SendOutcomes::Refuse(const TakenSends& run, const wire::Send& send, SendRefusal refusal) {
  if (send.is_oneway) {
    stats_.dropped.Report(DropReason::kOnewayRefused, {.topic = send.header.topic,
                                                       .properties = send.header.properties,
                                                       .detail = refusal.remark});
  }
  dispatcher_.stats().Add(KindOfSend(send, refusal.code),
                          runtime::PreciseNow(self_.runtime.clock()) - run.arrived, 1);
  run.connection->Reply(wire::RequestWithoutFields(send),
                        answers().Refused(send, refusal.code, std::move(refusal.remark)));
}

wire::RemotingCommand SendOutcomes::RefusalOfUnreadable(const wire::RemotingCommand& request,
                                                        const Error& fault) {
  if (request.IsOneway()) {
    stats_.dropped.Report(DropReason::kOnewayRefused, {.detail = fault.message()});
  }
  return answers().Refused({.opaque = request.opaque, .header_type = request.header_type},
                           ResponseCode::kSystemError, fault.message());
}

// ACCESS-60: many sends may pass the Guard before the first of them is stored.
void SendOutcomes::AddInFlight(const TakenSends& run, std::span<const TakenSend> sends,
                               int64_t sign) {
  for (const TakenSend& taken : sends) {
    const wire::Send& send = *taken.send;
    const int64_t bytes =
        sign * static_cast<int64_t>(send.body.size() + send.header.properties.size());
    stored_bytes_.AddInFlight(ByteOwner::kTopic, send.header.topic, bytes);
    stored_bytes_.AddInFlight(ByteOwner::kUser, run.SenderOf(send), bytes);
  }
}

void SendOutcomes::Expect(TakenSends& run) {
  run.is_in_flight = !self_.config.access.stored_byte_limits.empty();
  if (run.is_in_flight) AddInFlight(run, run.taken, 1);
  stats_.broker.SendsBegan(run.arrived, run.puts.size());
  expected_count_ += run.puts.size();
}

void SendOutcomes::WaitForAll(Context& ctx) {
  while (expected_count_ > 0 && answered_.Wait(ctx).has_value()) continue;
}

void SendOutcomes::Decided(TakenSends& run, std::span<store::PutView> puts) {
  runtime::Clock& clock = self_.runtime.clock();
  stats_.broker.SendsEnded(run.arrived, clock.Now(), puts.size());
  RMQ_ASSERT(expected_count_ >= puts.size());
  expected_count_ -= puts.size();
  answered_.NotifyAll();
  const std::span taken =
      std::span(run.taken).subspan(static_cast<size_t>(puts.data() - run.puts.data()), puts.size());
  if (run.deduplicator != nullptr) run.deduplicator->Decided(taken, puts);
  if (run.is_in_flight) AddInFlight(run, taken, -1);
  StoredSendCounter counter(stats_.traffic, stored_bytes_, dispatcher_.stats(),
                            runtime::PreciseNow(clock) - run.arrived);
  size_t usual_count = 0;
  for (size_t i = 0; i < puts.size(); ++i) {
    const wire::Send& send = *taken[i].send;
    const Result<store::PutResult>& result = puts[i].result;
    if (!result.has_value() || result->status != store::PutStatus::kPutOk) {
      // HA-4: every code of an error tells clients that the message is not stored.
      if (!result.has_value() && result.error().code() == ErrorCode::kCancelled) {
        run.connection->Close();
      }
      if (auto refusal = RefusalOf(run, send, puts[i])) {
        Refuse(run, send, *std::move(refusal));
        continue;
      }
    }
    // BROKER-8: from here on the sender is told where its messages lie.
    RMQ_SIM_ASSERT(store::IsWritten(result->status));
    RMQ_SIM_ASSERT(result->status != store::PutStatus::kFlushDiskTimeout);
    RMQ_SIM_ASSERT(
        std::cmp_equal(std::max<size_t>(result->batch_offsets.size(), 1), result->message_count));
    const wire::SendAnswers::Place place = PlaceOfPut(taken[i], *result);
    counter.Add(taken[i], *result, place.code);
    if (!run.senders.empty() && !taken[i].dedup.is_repeat) {
      stored_bytes_.CountForUser(run.SenderOf(send), *result,
                                 /*waits=*/puts[i].message.topic != send.header.topic);
    }
    if (send.is_oneway) continue;
    if (taken[i].makes_topic || !wire::SendAnswers::IsUsual(send, place) ||
        RMQ_BUGGIFY("broker: a send gets a response of its own")) {
      ReplyOnItsOwn(run, taken[i], place);
      continue;
    }
    taken[i].has_usual_answer = true;
    ++usual_count;
  }
  counter.Finish();
  if (usual_count == 0) return;
  run.connection->ReplyWithFrames([&, &writer = answers()](std::string& out) {
    out.reserve(out.size() + usual_count * writer.most_frame_size());
    for (size_t i = 0; i < puts.size(); ++i) {
      if (!taken[i].has_usual_answer) continue;
      writer.AppendStored(*taken[i].send, PlaceOfPut(taken[i], *puts[i].result), out);
    }
  });
}

// Empty: the message is stored, and the answer says where.
std::optional<SendRefusal> SendOutcomes::RefusalOf(const TakenSends& run, const wire::Send& send,
                                                   const store::PutView& put) const {
  if (!put.result.has_value()) {
    RMQ_REACHED("broker: a send fails");
    const Error& error = put.result.error();
    if (error.code() != ErrorCode::kResourceExhausted) {
      return SendRefusal{ResponseCodeOf(error), "service not available now: " + error.ToString()};
    }
    return SendRefusal{
        ResponseCode::kSystemBusy,
        fmt::format("[TIMEOUT_CLEAN_QUEUE]broker busy, start flow control for a while, period in "
                    "queue: {}ms, size of queue: {}",
                    (self_.runtime.clock().Now() - run.arrived) / milliseconds(1),
                    intake_.Load().waiting_count)};
  }
  const ResponseCode code = ResponseCodeOf(put.result->status);
  if (put.result->status == store::PutStatus::kPropertiesSizeExceeded) {
    return SendRefusal{code, WhyPropertiesAreRefused(SizesOfPut(put))};
  }
  if (code == ResponseCode::kTopicNotExist) return RefusalOfMissingTopic(send.header.topic);
  if (code == ResponseCode::kMessageIllegal) {
    return SendRefusal{code, WhyRecordIsRefused(SizesOfPut(put), self_.config)};
  }
  // BROKER-8: Apache's clients return FLUSH_DISK_TIMEOUT without an error.
  if (code == ResponseCode::kFlushDiskTimeout) {
    return SendRefusal{ResponseCode::kSystemError, std::string(wire::kUnsyncedSendRemark)};
  }
  return std::nullopt;
}

// As a command, so the connection sees how long the ids of a batch are (CONN-8).
void SendOutcomes::ReplyOnItsOwn(const TakenSends& run, const TakenSend& taken,
                                 const wire::SendAnswers::Place& place) {
  auto reply = [connection = run.connection, request = wire::RequestWithoutFields(*taken.send),
                answer = answers().Stored(*taken.send, place)]() mutable {
    connection->Reply(request, std::move(answer));
  };
  if (taken.makes_topic) {
    changes_.AfterNewTopics(std::move(reply));
  } else {
    reply();
  }
}

}  // namespace rmq::broker
