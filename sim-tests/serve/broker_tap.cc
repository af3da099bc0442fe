#include "serve/broker_tap.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>

namespace rmq::simtest {
namespace {

// Collects the bytes of one direction until they are whole frames.
class FrameCutter {
 public:
  // Calls `take` with each frame that is complete now, and returns the bytes that are no frames.
  template <typename Take>
  std::string Add(std::string_view bytes, Take take) {
    if (is_lost_) return std::string(bytes);
    rest_ += bytes;
    std::string_view uncut = rest_;
    for (;;) {
      const auto size = wire::PeekFrameSize(AsBytes(uncut));
      is_lost_ = !size.has_value();
      if (is_lost_) return std::string(uncut);
      if (!size->has_value() || **size > uncut.size()) break;
      take(Bytes::Copy(uncut.substr(0, **size)));
      uncut.remove_prefix(**size);
    }
    rest_.erase(0, rest_.size() - uncut.size());
    return {};
  }

 private:
  std::string rest_;
  bool is_lost_ = false;
};

// Adds the first `count` bytes of `parts`.
template <typename Take>
void ForEachAnswer(FrameCutter& cutter, std::span<const Slice> parts, size_t count, Take take) {
  for (; count > 0; parts = parts.subspan(1)) {
    const Slice part = parts.front().first(std::min(count, parts.front().size()));
    cutter.Add(AsText(part), [&](const Bytes& frame) {
      const auto answer = wire::DecodeFrame(frame);
      if (answer.has_value() && answer->IsResponse()) take(*answer);
    });
    count -= part.size();
  }
}

class BrokerTap final : public runtime::Stream {
 public:
  BrokerTap(sim::Process& process, runtime::Executor& executor, std::unique_ptr<Stream> inner,
            RequestWatch watch)
      : process_(process),
        executor_(&executor),
        inner_(std::move(inner)),
        watch_(std::move(watch)) {}

  Result<size_t> TryRead(std::span<std::byte> into) override {
    if (!process_.alive()) return Fail(ErrorCode::kClosed);
    while (passed_.empty()) {
      // The caller's buffer serves as scratch: all of it is copied before it is filled.
      RMQ_TRY(const size_t count, inner_->TryRead(into));
      if (count == 0) return 0;
      const std::string others =
          requests_.Add(AsText(into.first(count)), [this](const Bytes& frame) { Pass(frame); });
      passed_ += others;
      if (!others.empty()) watch_.LoseTrack();
    }
    const size_t count = std::min(passed_.size(), into.size());
    std::memcpy(into.data(), passed_.data(), count);
    passed_.erase(0, count);
    return count;
  }

  void WhenReadable(UniqueFunction<void()> ready) override {
    if (soon_.has_value()) soon_->Disarm();
    if (passed_.empty() || !ready) return inner_->WhenReadable(std::move(ready));
    inner_->WhenReadable(nullptr);
    if (!soon_.has_value()) soon_.emplace(*executor_);
    soon_->Arm(executor_->Now(), std::move(ready));
  }

  // A lost answer takes the other answers of its write along, and the connection.
  Result<size_t> TryWrite(std::span<const Slice> from) override {
    if (!process_.alive()) return Fail(ErrorCode::kClosed);
    if (is_broken_) return Fail(ErrorCode::kConnectionReset);
    size_t count = 0;
    for (const Slice part : from) count += part.size();
    if (watch_.has_send_traps()) {
      FrameCutter ahead = answers_;
      ForEachAnswer(ahead, from, count, [this](const wire::RemotingCommand& answer) {
        is_broken_ = is_broken_ || watch_.SpringsTrap(answer);
      });
    }
    if (is_broken_) {
      Abort();
    } else {
      RMQ_TRY(count, inner_->TryWrite(from));
    }
    ForEachAnswer(answers_, from, count, [this](const wire::RemotingCommand& answer) {
      watch_.Answered(answer, /*is_lost=*/is_broken_);
    });
    return count;
  }

  void Abort() override {
    passed_.clear();
    inner_->Abort();
  }
  void Leave() override {
    soon_.reset();
    inner_->Leave();
  }
  Result<void> Join(runtime::Executor& executor) override {
    executor_ = &executor;
    return inner_->Join(executor);
  }

  void WhenWritable(UniqueFunction<void()> ready) override {
    inner_->WhenWritable(std::move(ready));
  }
  void CloseWrite() override { inner_->CloseWrite(); }
  [[nodiscard]] Endpoint local() const override { return inner_->local(); }
  [[nodiscard]] Endpoint peer() const override { return inner_->peer(); }
  [[nodiscard]] bool encrypted() const override { return inner_->encrypted(); }

 private:
  void Pass(const Bytes& frame) {
    auto request = wire::DecodeFrame(frame);
    const bool is_request = request.has_value() && !request->IsResponse();
    switch (is_request ? watch_.Requested(*request) : RequestWatch::Fate::kPasses) {
      case RequestWatch::Fate::kPasses:
        passed_ += frame.text();
        break;
      case RequestWatch::Fate::kChanged:
        passed_ += wire::EncodeFrame(*request);
        break;
      case RequestWatch::Fate::kDropped:
        break;
    }
  }

  sim::Process& process_;
  runtime::Executor* executor_;
  const std::unique_ptr<Stream> inner_;
  RequestWatch watch_;
  FrameCutter requests_;
  FrameCutter answers_;
  std::string passed_;                  // for the broker to read
  std::optional<runtime::Timer> soon_;  // Calls the broker while passed_ has bytes.
  bool is_broken_ = false;
};

}  // namespace

std::unique_ptr<runtime::Stream> TapBrokerStream(sim::Process& process, runtime::Executor& executor,
                                                 std::unique_ptr<runtime::Stream> accepted,
                                                 RequestWatch watch) {
  return std::make_unique<BrokerTap>(process, executor, std::move(accepted), std::move(watch));
}

}  // namespace rmq::simtest
