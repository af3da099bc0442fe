#include "apps/mqadmin/line_sender.h"

#include <algorithm>
#include <span>

#include "apps/mqadmin/line_reader.h"
#include "apps/mqadmin/messages.h"
#include "client/answer_error.h"
#include "runtime/mutex.h"

namespace rmq::mqadmin {
namespace {

constexpr size_t kMostBytesInABatch = 128 << 10;
constexpr size_t kMostBytesInFlight = 1 << 20;
constexpr size_t kMostRequestsInFlight = 128;

// About what a message takes in a batch beside its body.
size_t OverheadOf(const client::Message& model) {
  constexpr size_t kFixedBytes = 100;
  size_t bytes = kFixedBytes + model.properties.ToString().size() + model.tags.size() +
                 model.sharding_key.size();
  for (const std::string& key : model.keys) bytes += key.size() + 1;
  return bytes;
}

// The lines that go in one request.
struct LineBatch {
  std::vector<client::Message> messages;
  std::vector<int64_t> line_numbers;  // It has one for each message.
  size_t bytes = 0;
};

// Reads on the caller's fiber, and sends each batch on a fiber of its own. After the first failure
// it begins no further request.
class LineSender {
 public:
  LineSender(Context& ctx, client::Producer& producer, const client::Message& model,
             client::SendOptions target)
      : producer_(producer),
        model_(model),
        target_(std::move(target)),
        // A retry could overtake a later request, so one queue gets one request at a time.
        most_requests_(target_.queue || target_.selector ? 1 : kMostRequestsInFlight),
        senders_(ctx) {}

  Result<void> Run(Context& ctx, const Shell& shell) {
    LineReader reader(shell, batching_.max_message_size);
    Context reading = ctx.WithCancellation(failed_);
    if (Result<void> read = SendInput(ctx, reading, reader); !read.has_value()) {
      Dispatch(ctx);
      NoteFailure(reader.line_number() + 1, std::move(read).error());
    }
    senders_.Wait();
    if (!failure_.has_value()) return ctx.Check();
    return Fail(ErrorCode::kRejected, DescribeFailure());
  }

  int64_t sent_count() const { return sent_count_; }
  int64_t empty_count() const { return empty_count_; }

 private:
  struct Failure {
    int64_t line_number = 0;
    Error error;
  };

  Result<void> SendInput(Context& ctx, Context& reading, LineReader& reader) {
    while (!failure_.has_value()) {
      RMQ_TRY(const std::optional<std::string_view> line, reader.TakeLine());
      if (line.has_value()) {
        Add(ctx, *line, reader.line_number());
        continue;
      }
      Dispatch(ctx);  // The next line may take long to come.
      RMQ_TRY(const bool has_more, reader.Read(reading));
      if (!has_more) break;
    }
    return {};
  }

  void Add(Context& ctx, std::string_view line, int64_t line_number) {
    if (line.empty()) {
      ++empty_count_;
      return;
    }
    // A body that is large enough to be compressed goes alone.
    const bool goes_alone = !may_batch_ || line.size() > batching_.compress_above;
    if (goes_alone) Dispatch(ctx);
    open_.messages.emplace_back(model_).body = Bytes::Copy(line);
    open_.line_numbers.push_back(line_number);
    open_.bytes += line.size() + overhead_;
    if (goes_alone || open_.bytes >= kMostBytesInABatch) Dispatch(ctx);
  }

  // Waits for room, and begins to send the open batch.
  void Dispatch(Context& ctx) {
    if (open_.messages.empty()) return;
    LineBatch batch = std::exchange(open_, {});
    while (requests_ >= most_requests_ || bytes_in_flight_ >= kMostBytesInFlight) {
      if (Result<void> waited = request_ended_.Wait(ctx); !waited.has_value()) {
        return NoteFailure(batch.line_numbers.front(), std::move(waited).error());
      }
    }
    if (failure_.has_value()) return;
    ++requests_;
    bytes_in_flight_ += batch.bytes;
    senders_.Spawn("send lines", [this, batch = std::move(batch)](Context& own) {
      Send(own, batch.messages, batch.line_numbers);
      --requests_;
      bytes_in_flight_ -= batch.bytes;
      request_ended_.NotifyAll();
    });
  }

  // Returns whether all of the messages are stored.
  bool Send(Context& ctx, std::span<const client::Message> messages,
            std::span<const int64_t> line_numbers) {
    const auto sent = messages.size() == 1 ? producer_.Send(ctx, messages.front(), target_)
                                           : producer_.SendBatch(ctx, messages, target_);
    if (!sent.has_value() && messages.size() > 1 &&
        client::IsAnswer(sent.error(), wire::ResponseCode::kMessageIllegal)) {
      // The broker may have a lower limit of size. Halving also finds the line that it refuses.
      const size_t half = messages.size() / 2;
      return Send(ctx, messages.first(half), line_numbers.first(half)) &&
             Send(ctx, messages.subspan(half), line_numbers.subspan(half));
    }
    if (sent.has_value() || client::MayBeStored(sent.error())) {
      last_maybe_stored_ = std::max(last_maybe_stored_, line_numbers.back());
    }
    if (sent.has_value() && sent->status == client::SendStatus::kSendOk) {
      sent_count_ += std::ssize(messages);
      return true;
    }
    NoteFailure(line_numbers.front(),
                sent.has_value()
                    ? Error(ErrorCode::kRejected,
                            fmt::format("{} has responded with {}", sent->queue.broker_name,
                                        SendStatusName(sent->status)))
                    : WithoutIds(sent.error()));
    return false;
  }

  // The Producer names a send by the ids of all its messages, which may be a thousand.
  static Error WithoutIds(const Error& error) {
    constexpr std::string_view kSend = "send ";
    std::string text = error.message().empty() ? error.ToString() : error.message();
    for (size_t at = text.find(kSend); at != std::string::npos; at = text.find(kSend, at + 1)) {
      const size_t ids = at + kSend.size();
      const size_t end = text.find_first_not_of("0123456789ABCDEF,", ids);
      if (end != std::string::npos && text.compare(end, 4, " to ") == 0)
        text.erase(ids, end + 1 - ids);
    }
    return {error.code(), std::move(text)};
  }

  void NoteFailure(int64_t line_number, Error error) {
    if (failure_.has_value() && failure_->line_number <= line_number) return;
    failure_ = Failure{line_number, std::move(error)};
    failed_.Cancel();
  }

  std::string DescribeFailure() const {
    const auto& [line_number, error] = *failure_;
    std::string text = fmt::format("line {}: {}; ", line_number,
                                   error.message().empty() ? error.ToString() : error.message());
    if (line_number > 1) text += "the lines before it are stored, and ";
    if (last_maybe_stored_ < line_number) return text + "no line from it on is stored";
    return text + fmt::format("lines {} to {} may be stored", line_number, last_maybe_stored_);
  }

  // Whether a broker treats such messages in a batch as it would alone. Their message group is no
  // obstacle, because the target is its queue.
  bool MayBatch(client::Message model) const {
    model.sharding_key.clear();
    return client::SendBatcher(batching_).Takes(model);
  }

  client::Producer& producer_;
  const client::Message& model_;
  const client::SendOptions target_;
  const client::ProducerOptions batching_{.auto_batch = true};
  const bool may_batch_ = MayBatch(model_);
  const size_t overhead_ = OverheadOf(model_);
  const size_t most_requests_;

  LineBatch open_;
  runtime::TaskGroup senders_;
  size_t requests_ = 0;
  size_t bytes_in_flight_ = 0;
  runtime::Condition request_ended_;

  int64_t sent_count_ = 0;
  int64_t empty_count_ = 0;
  int64_t last_maybe_stored_ = 0;
  std::optional<Failure> failure_;  // It is the one with the lowest line number.
  runtime::Cancellation failed_;
};

}  // namespace

Result<void> SendLines(Context& ctx, Session& s, client::Producer& producer,
                       const client::Message& model, client::SendOptions target) {
  client::Message sample = model;
  sample.body = Bytes::Copy("a line");
  RMQ_TRY(client::CheckMessage(sample, {}));
  if (!model.sharding_key.empty()) {
    // The queue is chosen once. Else a change of the route would move the message group.
    RMQ_TRY(const auto queues, producer.FetchQueues(ctx, model.topic));
    target.queue = client::QueueForKey(queues, model.sharding_key);
  }
  LineSender sender(ctx, producer, model, std::move(target));
  RMQ_TRY(sender.Run(ctx, s.shell()));
  s.out.Print("messages sent to {}: {}\n", model.topic, sender.sent_count());
  s.out.Whole(JsonObject({{"topic", model.topic},
                          {"sent", sender.sent_count()},
                          {"emptyLines", sender.empty_count()}}));
  if (sender.empty_count() > 0) {
    s.out.Note(fmt::format("empty lines skipped, because a message needs a body: {}",
                           sender.empty_count()));
  }
  return {};
}

}  // namespace rmq::mqadmin
