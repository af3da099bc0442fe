#include "benchmarks/store/store_load.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace rmq::bench_store {
namespace {

constexpr std::string_view kTopic = "bench";
constexpr int32_t kQueues = 4;
constexpr int32_t kReadAtOnce = 32;

// As long as those of Java's client, and quickly made.
std::string KeyOf(int64_t number) {
  std::string key = "7F000001A1B2C3D4E5F6000000000000";
  for (size_t i = key.size(); number > 0; number /= 16) key[--i] = "0123456789ABCDEF"[number % 16];
  return key;
}

}  // namespace

StoreLoad::StoreLoad(runtime::Runtime& runtime, store::StoreOptions options, size_t body_bytes)
    : runtime_(runtime),
      options_(std::move(options)),
      body_(Bytes::Copy(std::string(body_bytes, 'x'))) {}

Result<std::unique_ptr<StoreLoad>> StoreLoad::Open(Context& ctx, runtime::Runtime& runtime,
                                                   store::StoreOptions options, size_t body_bytes) {
  std::unique_ptr<StoreLoad> load(new StoreLoad(runtime, std::move(options), body_bytes));
  RMQ_TRY(load->OpenStore(ctx));
  return load;
}

Result<void> StoreLoad::OpenStore(Context& ctx) {
  RMQ_TRY(store_, store::MessageStore::Open(ctx, runtime_, options_));
  return {};
}

Result<Cost> StoreLoad::Recover(Context& ctx) {
  runtime::Cancellation killed;
  killed.Cancel();
  {
    Context dying = ctx.WithCancellation(killed);
    static_cast<void>(store_->Close(dying));
  }
  store_ = nullptr;
  const Cost begin = Now();
  RMQ_TRY(OpenStore(ctx));
  return Since(begin);
}

// --- appending ---

// As Java's client sends it.
store::MessageToStore StoreLoad::NextMessage() {
  const int64_t number = made_++;
  store::MessageToStore message;
  message.topic = kTopic;
  message.queue_id = static_cast<int32_t>(number % kQueues);
  message.properties.reserve(64);
  message.properties.append("UNIQ_KEY\x01").append(KeyOf(number)).append("\x02WAIT\x01true\x02");
  message.body = body_;
  return message;
}

void StoreLoad::PutNext() {
  --to_begin_;
  const nanoseconds begin = latencies_ == nullptr ? nanoseconds(0) : Now().time;
  store_->PutAsync(NextMessage(), [this, begin](const Result<store::PutResult>& result) {
    if (latencies_ != nullptr) latencies_->push_back(Now().time - begin);
    if (!result.has_value()) trouble_ = result.error();
    if (to_begin_ > 0) PutNext();
    if (--to_end_ == 0) ended_.NotifyAll();
  });
}

Result<Cost> StoreLoad::Append(Context& ctx, int64_t count, int64_t window,
                               std::vector<nanoseconds>* latencies) {
  latencies_ = latencies;
  to_begin_ = to_end_ = count;
  const Cost begin = Now();
  for (int64_t i = std::min(window, count); i > 0; --i) PutNext();
  while (to_end_ > 0) {
    const Result<void> waited = ended_.Wait(ctx);
    if (waited.has_value()) continue;
    to_begin_ = 0;  // What is under way is answered when the store closes.
    latencies_ = nullptr;
    return Fail(waited.error());
  }
  // A query waits for the index.
  RMQ_TRY(store_->Query(ctx, kTopic, "none", 1, {}, runtime_.clock().WallNow()));
  const Cost cost = Since(begin);
  if (trouble_.has_value()) return Fail(*trouble_);
  return cost;
}

// --- reading ---

Result<Cost> StoreLoad::Read(Context& ctx, int64_t from, int64_t count) {
  const Cost begin = Now();
  const QueueOffset end{(from + count) / kQueues};
  for (QueueOffset at{from / kQueues}; at < end; at = at + kReadAtOnce) {
    for (int32_t queue = 0; queue < kQueues; ++queue) {
      for (QueueOffset next = at; next < std::min(end, at + kReadAtOnce);) {
        const auto wanted = static_cast<int32_t>(std::min(end, at + kReadAtOnce) - next);
        RMQ_TRY(const store::GetResult got,
                store_->Get(
                    ctx, {.topic = kTopic, .queue_id = queue, .from = next, .max_count = wanted}));
        if (got.messages.empty()) {
          return Fail(ErrorCode::kCorruption,
                      fmt::format("no message {} in queue {}", next.value, queue));
        }
        next = got.next_begin;
        RMQ_TRY(ctx.Yield());  // A consumer's next pull comes with a later turn, too.
      }
    }
  }
  return Since(begin);
}

Result<Cost> StoreLoad::Find(Context& ctx, int64_t count) {
  const Cost begin = Now();
  for (int64_t i = 0; i < count; ++i) {
    const std::string key = KeyOf(i * (made_ / count));
    RMQ_TRY(const store::QueryResult found,
            store_->Query(ctx, kTopic, key, 32, {}, runtime_.clock().WallNow()));
    if (found.messages.size() != 1) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("{} messages under {}", found.messages.size(), key));
    }
  }
  return Since(begin);
}

}  // namespace rmq::bench_store
