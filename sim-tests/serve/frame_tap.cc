#include "serve/frame_tap.h"

#include <algorithm>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "harness/model/frame_cutter.h"

namespace rmq::simtest {
namespace {

void CallOnce(UniqueFunction<void()>& function) {
  if (function) std::exchange(function, nullptr)();
}

class FrameTap final : public runtime::Stream, private TapLink {
 public:
  FrameTap(sim::Process& process, runtime::Executor& executor, std::unique_ptr<Stream> inner,
           TapParts parts)
      : process_(process), inner_(std::move(inner)), show_(std::move(parts.show)) {
    timers_.emplace(executor);
    watch_ = parts.make_watch(*this);
  }

  Result<size_t> TryRead(std::span<std::byte> into) override {
    if (!process_.alive()) return Fail(ErrorCode::kClosed);
    while (unread_.empty()) {
      // The caller's buffer serves as scratch: all of it is copied before it is filled.
      RMQ_TRY(const size_t count, inner_->TryRead(into));
      if (count == 0) return 0;
      AddUnread(requests_.Add(AsText(into.first(count)),
                              [this](const Bytes& frame) { FromClient(frame); }));
    }
    const size_t count = std::min(unread_.size(), into.size());
    std::memcpy(into.data(), unread_.data(), count);
    unread_.erase(0, count);
    return count;
  }

  Result<size_t> TryWrite(std::span<const Slice> from) override {
    if (!process_.alive() || closes_) return Fail(ErrorCode::kClosed);
    if (is_broken_) return Fail(ErrorCode::kConnectionReset);
    if (!unwritten_.empty()) return Fail(ErrorCode::kWouldBlock);
    size_t count = 0;
    for (const Slice part : from) {
      count += part.size();
      show_(/*is_from_server=*/true, AsText(part));
      const std::string others =
          responses_.Add(AsText(part), [this](const Bytes& frame) { FromServer(frame); });
      unwritten_ += others;
    }
    Flush();
    return count;
  }

  void WhenReadable(UniqueFunction<void()> ready) override {
    readable_ = std::move(ready);
    if (!readable_) return inner_->WhenReadable(nullptr);
    inner_->WhenReadable([this] { CallOnce(readable_); });
    WakeReader();
  }
  void WhenWritable(UniqueFunction<void()> ready) override {
    writable_ = std::move(ready);
    if (writable_) AwaitRoom();
  }

  void CloseWrite() override {
    closes_ = true;
    Flush();
  }
  void Abort() override {
    is_broken_ = true;
    unread_.clear();
    unwritten_.clear();
    inner_->Abort();
  }
  void Leave() override {
    readable_ = nullptr;
    writable_ = nullptr;
    timers_.reset();
    inner_->Leave();
  }
  Result<void> Join(runtime::Executor& executor) override {
    RMQ_TRY(inner_->Join(executor));
    timers_.emplace(executor);
    AwaitNextDue();
    Flush();
    return {};
  }

  [[nodiscard]] Endpoint local() const override { return inner_->local(); }
  [[nodiscard]] Endpoint peer() const override { return inner_->peer(); }
  [[nodiscard]] bool encrypted() const override { return inner_->encrypted(); }

 private:
  struct Timers {
    explicit Timers(runtime::Executor& own) : executor(own), reader(own), next_due(own) {}
    runtime::Executor& executor;
    runtime::Timer reader;
    runtime::Timer next_due;
  };

  void ToServer(const wire::RemotingCommand& request) override {
    AddUnread(wire::EncodeFrame(request));
    WakeReader();
  }
  void Ask(wire::RemotingCommand request, Responded responded) override {
    request.opaque = ++last_opaque_;
    request.flag &= ~wire::RemotingCommand::kOnewayFlag;
    asked_.emplace(request.opaque, std::move(responded));
    ToServer(request);
  }
  void ToClient(const wire::RemotingCommand& response) override {
    unwritten_ += wire::EncodeFrame(response);
    Flush();
  }
  void Later(nanoseconds delay, UniqueFunction<void()> function) override {
    later_.emplace(timers_->executor.Now() + delay, std::move(function));
    AwaitNextDue();
  }
  void Break() override {
    Flush();
    Abort();
  }
  [[nodiscard]] bool is_broken() const override { return is_broken_; }

  void FromClient(const Bytes& frame) {
    auto request = wire::DecodeFrame(frame);
    const bool is_request = request.has_value() && !request->IsResponse();
    const auto fate = is_request ? watch_->Requested(*request) : FrameWatch::Fate::kPasses;
    if (fate == FrameWatch::Fate::kPasses) AddUnread(frame.text());
    if (fate == FrameWatch::Fate::kChanged) AddUnread(wire::EncodeFrame(*request));
  }

  void FromServer(const Bytes& frame) {
    auto response = wire::DecodeFrame(frame);
    auto fate = FrameWatch::Fate::kPasses;
    if (response.has_value() && response->IsResponse()) {
      if (auto asked = asked_.extract(response->opaque); !asked.empty()) {
        if (asked.mapped()) asked.mapped()(*response);
        return;
      }
      fate = watch_->Answered(*response);
    }
    if (fate == FrameWatch::Fate::kPasses) unwritten_ += frame.text();
    if (fate == FrameWatch::Fate::kChanged) unwritten_ += wire::EncodeFrame(*response);
  }

  void AddUnread(std::string_view bytes) {
    if (bytes.empty()) return;
    show_(/*is_from_server=*/false, bytes);
    unread_ += bytes;
  }

  void WakeReader() {
    if (unread_.empty() || !readable_) return;
    timers_->reader.Arm(timers_->executor.Now(), [this] { CallOnce(readable_); });
  }

  void Flush() {
    while (!unwritten_.empty() && !is_broken_) {
      const Slice all = AsBytes(unwritten_);
      const Result<size_t> count = inner_->TryWrite(std::span(&all, 1));
      if (!count.has_value() && count.error().code() == ErrorCode::kWouldBlock) return AwaitRoom();
      is_broken_ = !count.has_value();
      unwritten_.erase(0, count.value_or(0));
    }
    unwritten_.clear();
    if (closes_) inner_->CloseWrite();
  }

  void AwaitRoom() {
    inner_->WhenWritable([this] {
      Flush();
      if (unwritten_.empty()) CallOnce(writable_);
    });
  }

  void AwaitNextDue() {
    if (later_.empty()) return;
    timers_->next_due.Arm(later_.begin()->first, [this] {
      auto due = later_.extract(later_.begin());
      AwaitNextDue();
      due.mapped()();
    });
  }

  sim::Process& process_;
  const std::unique_ptr<Stream> inner_;
  const std::function<void(bool, std::string_view)> show_;
  std::unique_ptr<FrameWatch> watch_;
  FrameCutter requests_;
  FrameCutter responses_;
  std::string unread_;     // by the server
  std::string unwritten_;  // to the client
  UniqueFunction<void()> readable_;
  UniqueFunction<void()> writable_;
  std::map<int32_t, Responded> asked_;  // by opaque
  int32_t last_opaque_ = INT32_MIN;     // Clients count up from 0.
  std::multimap<Tick, UniqueFunction<void()>> later_;
  std::optional<Timers> timers_;  // empty between two executors
  bool closes_ = false;           // once all is written
  bool is_broken_ = false;
};

}  // namespace

std::unique_ptr<runtime::Stream> TapStream(sim::Process& process, runtime::Executor& executor,
                                           std::unique_ptr<runtime::Stream> accepted,
                                           TapParts parts) {
  return std::make_unique<FrameTap>(process, executor, std::move(accepted), std::move(parts));
}

}  // namespace rmq::simtest
