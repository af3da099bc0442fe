#include "apps/bench_frames.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>

#include "access/signature.h"
#include "base/assert.h"
#include "client/producer/send_request.h"
#include "remoting/frame_reader.h"
#include "runtime/gate.h"
#include "runtime/mutex.h"
#include "runtime/secure_network.h"

namespace rmq::apps {
namespace {

constexpr int32_t kFirstOpaque = 1'000'000'000;  // All opaques have ten digits.
constexpr size_t kFramesPerWrite = 32;
constexpr size_t kReadBytes = 64 << 10;
constexpr seconds kAnswerTimeout{10};
// As long as every signature: 20 bytes in Base64.
constexpr std::string_view kSignaturePlaceholder = "############################";

// Signs copies of a send request that differ in their message id, which the signature covers.
class CopySigner {
 public:
  CopySigner(const access::Credentials& credentials, wire::RemotingCommand command,
             std::string_view id)
      : key_(credentials.secret), command_(std::move(command)) {
    for (const auto [key, value] : command_.ext_fields) {
      if (!value.contains(id)) continue;
      field_ = key;
      value_ = value;
      id_at_ = value.find(id);
    }
    RMQ_ASSERT(!field_.empty());
  }

  std::string SignatureWith(std::string_view id) {
    std::ranges::copy(id, &value_[id_at_]);
    // Setting a field again and again would let the command's memory grow.
    copy_ = command_;
    copy_.ext_fields.Set(field_, value_);
    return key_.Sign(copy_);
  }

 private:
  access::SigningKey key_;
  wire::RemotingCommand command_;
  wire::RemotingCommand copy_;
  std::string field_;  // the one that has the id
  std::string value_;
  size_t id_at_ = 0;
};

class FrameTemplate {
 public:
  FrameTemplate(const client::SendRequest& request, const MessageQueue& queue,
                const access::Credentials& credentials) {
    wire::RemotingCommand command = request.For(queue);
    command.opaque = kFirstOpaque;
    if (!credentials.empty()) {
      command.ext_fields.Set(access::kUserField, credentials.name);
      signer_.emplace(credentials, command, request.msg_id);
      command.ext_fields.Set(access::kSignatureField, kSignaturePlaceholder);
    }
    frame_ = wire::EncodeFrame(command);
    constexpr std::string_view kOpaqueKey = R"("opaque":)";
    RMQ_ASSERT(frame_.contains(kOpaqueKey) && frame_.contains(request.msg_id));
    opaque_at_ = frame_.find(kOpaqueKey) + kOpaqueKey.size();
    id_at_ = frame_.find(request.msg_id);
    signature_at_ = frame_.find(kSignaturePlaceholder);
  }

  void AppendTo(std::string& frames, int32_t opaque, std::string_view id) {
    fmt::format_to(&frame_[opaque_at_], "{}", opaque);
    std::ranges::copy(id, &frame_[id_at_]);
    if (signer_.has_value()) std::ranges::copy(signer_->SignatureWith(id), &frame_[signature_at_]);
    frames += frame_;
  }

 private:
  std::string frame_;
  size_t opaque_at_ = 0;
  size_t id_at_ = 0;
  size_t signature_at_ = 0;
  std::optional<CopySigner> signer_;
};

// Each send in flight has a slot, whose number is in its opaque. A send begins when its slot
// becomes free, so its latency includes the wait for the socket.
class RawSender {
 public:
  RawSender(runtime::Stream& stream, int window, Tick now, Measured& measured)
      : stream_(stream), measured_(measured), sent_at_(window, kNever) {
    for (int32_t slot = 0; slot < window; ++slot) free_slots_.push_back({slot, now});
  }

  // Returns when all sends are answered.
  Result<void> Send(Context& ctx, FrameTemplate& frame, client::UniqIdSource& ids, int64_t count,
                    Tick end) {
    std::string frames;
    while (count > 0 && ctx.Now() < end) {
      while (free_slots_.empty()) RMQ_TRY(answered_.Wait(ctx));
      frames.clear();
      for (size_t i = 0; i < kFramesPerWrite && count > 0 && !free_slots_.empty(); ++i, --count) {
        const FreeSlot slot = free_slots_.front();
        free_slots_.pop_front();
        sent_at_[slot.number] = slot.since;
        frame.AppendTo(frames, kFirstOpaque + slot.number, ids.Next());
      }
      RMQ_TRY(runtime::WriteFully(ctx, stream_, AsBytes(frames)));
    }
    while (free_slots_.size() < sent_at_.size()) RMQ_TRY(answered_.Wait(ctx));
    return {};
  }

  // Always returns an error.
  Result<void> ReadAnswers(Context& ctx) {
    std::vector<std::byte> buffer(kReadBytes);
    remoting::FrameReader reader;
    for (;;) {
      RMQ_TRY(const size_t size, runtime::ReadSome(ctx, stream_, buffer));
      if (size == 0) return Fail(ErrorCode::kClosed, "the broker has closed the connection");
      for (Slice rest(buffer.data(), size); !rest.empty();) {
        RMQ_TRY(Bytes frame, reader.Next(rest));
        if (frame.empty()) break;
        RMQ_TRY(const wire::RemotingCommand answer, wire::DecodeFrame(std::move(frame)));
        RMQ_TRY(Count(answer, ctx.Now()));
      }
      answered_.NotifyAll();
      RMQ_TRY(ctx.Yield());
    }
  }

 private:
  struct FreeSlot {
    int32_t number;
    Tick since;
  };

  Result<void> Count(const wire::RemotingCommand& answer, Tick now) {
    const int64_t slot = int64_t{answer.opaque} - kFirstOpaque;
    if (slot < 0 || slot >= std::ssize(sent_at_) || sent_at_[slot] == kNever) {
      return Fail(ErrorCode::kCorruption, fmt::format("no send has opaque {}", answer.opaque));
    }
    const nanoseconds latency = now - std::exchange(sent_at_[slot], kNever);
    free_slots_.push_back({static_cast<int32_t>(slot), now});
    if (answer.response_code() == wire::ResponseCode::kSuccess) {
      measured_.latencies_ns.push_back(latency.count());
    } else {
      measured_.NoteFailure(
          {ErrorCode::kRejected, fmt::format("code {}: {}", answer.code, answer.remark)});
    }
    return {};
  }

  runtime::Stream& stream_;
  Measured& measured_;
  std::vector<Tick> sent_at_;  // kNever: the slot is free
  std::deque<FreeSlot> free_slots_;
  runtime::Condition answered_;
};

Result<MessageQueue> FindQueue(Context& ctx, client::ClientInstance& client,
                               const client::ProducerOptions& options,
                               const client::Message& message) {
  RMQ_TRY(const auto producer, client::Producer::Create(client, options));
  const Result<client::SendResult> sent = producer->Send(ctx, message);
  producer->Close(ctx);
  if (!sent.has_value()) return Fail(sent.error());
  return sent->queue;
}

}  // namespace

Result<Measured> MeasureRawSends(Context& ctx, client::ClientInstance& client, const Load& load,
                                 const client::Message& message) {
  const client::ProducerOptions options{.group = "bench", .default_topic_queue_nums = load.queues};
  RMQ_TRY(const MessageQueue queue, FindQueue(ctx, client, options, message));
  RMQ_TRY(const client::SendRequest request,
          client::MakeUncompressedRequest(client.runtime(), client.uniq_ids(), options, message));
  FrameTemplate frame(request, queue, client.options().credentials);

  runtime::Cancellation ended;
  Context timed = ctx.WithTimeout(load.at_most + kAnswerTimeout);
  Context running = timed.WithCancellation(ended);
  RMQ_TRY(const std::string address,
          client.BrokerAddress(running, queue.topic, queue.broker_name, 0, /*only_this=*/true));
  RMQ_TRY(const auto stream, runtime::DialFor(running, client.runtime().network(),
                                              runtime::Protocol::kRemoting, address));
  Result<void> outcome;
  const auto end_with = [&](Result<void> result) {
    if (!ended.cancelled()) outcome = std::move(result);
    ended.Cancel();
  };
  Result<Measured> result = MeasureLoad(ctx, load, [&](Tick end, Measured& measured) {
    RawSender sender(*stream, load.window, ctx.Now(), measured);
    runtime::TaskGroup reader(running);
    reader.Spawn("bench answers", [&](Context& own) { end_with(sender.ReadAnswers(own)); });
    end_with(sender.Send(running, frame, client.uniq_ids(), load.count, end));
    reader.Wait();
  });
  if (!outcome.has_value()) return Fail(WithContext(outcome.error(), address));
  return result;
}

}  // namespace rmq::apps
