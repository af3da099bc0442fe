#include "runtime/preamble_listener.h"

#include <fmt/format.h>

#include <array>
#include <atomic>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/assert.h"
#include "runtime/preamble.h"
#include "runtime/rewound_stream.h"

namespace rmq::runtime {
namespace {

constexpr seconds kPreambleTimeout{10};
constexpr size_t kMostAwaitedPreambles = 4096;
constexpr minutes kPreambleWarningInterval{1};

// What the streams of a port share. Any thread: a stream may move before its first read.
class PreamblePort {
 public:
  PreamblePort(Log& log, uint16_t number, PreambleOptions options)
      : log_(log), number_(number), options_(std::move(options)) {}

  [[nodiscard]] const PreambleOptions& options() const { return options_; }

  void WarnOfUntrusted(Tick now, const IpAddress& sender) {
    if (!MayWarn(untrusted_quiet_until_ns_, now)) return;
    RMQ_LOG(log_, kWarn, "runtime", "port {}: {} sends a PROXY preamble, and is not in {}: {}",
            number_, sender.ToString(), options_.setting,
            options_.serves_other_balancers ? "policies and limits see that address for its clients"
                                            : "its connections are closed");
  }
  void WarnOfClosed(Tick now, const IpAddress& sender, std::string_view why) {
    if (!MayWarn(closed_quiet_until_ns_, now)) return;
    RMQ_LOG(log_, kWarn, "runtime", "port {}: a connection from {} is closed: {}", number_,
            sender.ToString(), why);
  }

 private:
  static bool MayWarn(std::atomic<int64_t>& quiet_until_ns, Tick now) {
    int64_t until = quiet_until_ns;
    return now.ns >= until &&
           quiet_until_ns.compare_exchange_strong(until, (now + kPreambleWarningInterval).ns);
  }

  Log& log_;
  const uint16_t number_;
  const PreambleOptions options_;
  std::atomic<int64_t> untrusted_quiet_until_ns_ = 0;
  std::atomic<int64_t> closed_quiet_until_ns_ = 0;
};

// Takes one preamble off the start of a stream, if there is one.
class PreambleStream final : public RewoundStream {
 public:
  enum class Sender : uint8_t {
    kUntrusted,
    kAwaited,  // a trusted one, while the listener holds the stream
    kLate,     // a trusted one that was silent; the server has counted its own address
  };

  PreambleStream(Executor& executor, std::unique_ptr<Stream> plain,
                 std::shared_ptr<PreamblePort> port, Sender sender)
      : RewoundStream(executor, {}, std::move(plain)), port_(std::move(port)), sender_(sender) {}

  // Succeeds once the preamble is read, or is known to be missing. It fails as TryRead does, and
  // aborts the stream for a preamble that it refuses.
  Result<void> TryReadPreamble(std::span<std::byte> scratch) {
    while (port_ != nullptr) {
      RMQ_TRY(const size_t count, RewoundStream::TryRead(scratch));
      received_ += AsText(Slice(scratch).first(count));
      const Result<std::optional<size_t>> size = MeasurePreamble(received_);
      if (!size.has_value()) return Refuse(size.error().message());
      if (!size->has_value() && count > 0) continue;
      const size_t preamble_size = size->value_or(0);
      if (preamble_size > 0) RMQ_TRY(Take(std::string_view(received_).substr(0, preamble_size)));
      received_.erase(0, preamble_size);
      Rewind(std::exchange(received_, {}));
      port_.reset();
    }
    return {};
  }

  // False: it has begun a preamble, and is closed.
  bool StopAwaiting() {
    sender_ = Sender::kLate;
    return received_.empty() || Refuse(kTooLate).has_value();
  }

  Result<size_t> TryRead(std::span<std::byte> into) override {
    if (port_ != nullptr) RMQ_TRY(TryReadPreamble(into));
    return RewoundStream::TryRead(into);
  }
  [[nodiscard]] Endpoint local() const override {
    return named_.has_value() ? named_->dialed : RewoundStream::local();
  }
  [[nodiscard]] Endpoint peer() const override {
    return named_.has_value() ? named_->client : RewoundStream::peer();
  }

 private:
  static constexpr std::string_view kTooLate = "its PROXY preamble has not arrived in time";

  Result<void> Take(std::string_view preamble) {
    if (sender_ == Sender::kLate) return Refuse(kTooLate);
    if (sender_ == Sender::kUntrusted) {
      port_->WarnOfUntrusted(Now(), peer().ip);
      if (port_->options().serves_other_balancers) return {};
      return End("its PROXY preamble is not trusted");
    }
    const Result<std::optional<ClientConnection>> named = ParsePreamble(preamble);
    if (!named.has_value()) return Refuse(named.error().message());
    named_ = *named;
    return {};
  }

  Result<void> Refuse(std::string_view why) {
    port_->WarnOfClosed(Now(), peer().ip, why);
    return End(why);
  }
  Result<void> End(std::string_view why) {
    Abort();
    return Fail(ErrorCode::kConnectionReset, std::string(why));
  }

  std::shared_ptr<PreamblePort> port_;  // null once the preamble is read
  Sender sender_;
  std::string received_;  // until then
  std::optional<ClientConnection> named_;
};

class PreambleListener final : public Listener {
 public:
  PreambleListener(std::unique_ptr<Listener> plain, std::shared_ptr<PreamblePort> port)
      : plain_(std::move(plain)), port_(std::move(port)) {}

  Result<std::unique_ptr<Stream>> Accept(Context& ctx) override {
    using enum PreambleStream::Sender;
    const auto& is_trusted = port_->options().is_trusted_balancer;
    for (;;) {
      RMQ_TRY(ctx.Check());
      while (!awaited_.empty() && awaited_.begin()->second.deadline <= ctx.Now()) StopAwaiting();
      if (!ready_.empty()) {
        std::unique_ptr<Stream> stream = std::move(ready_.front());
        ready_.pop_front();
        return stream;
      }
      RMQ_TRY(std::unique_ptr<Stream> plain, AcceptUnlessOneIsReady(ctx));
      if (plain == nullptr) continue;
      const bool trusted = is_trusted && is_trusted(plain->peer().ip);
      auto stream = std::make_unique<PreambleStream>(ctx.executor(), std::move(plain), port_,
                                                     trusted ? kAwaited : kUntrusted);
      if (!trusted) return std::unique_ptr<Stream>(std::move(stream));
      if (awaited_.size() >= kMostAwaitedPreambles) StopAwaiting();
      awaited_.emplace(++last_number_, Awaited{std::move(stream), ctx.Now() + kPreambleTimeout});
      Read(last_number_);
      // A flood of connections must leave the executor time for its other work.
      RMQ_TRY(ctx.Yield());
    }
  }
  [[nodiscard]] Endpoint local() const override { return plain_->local(); }

 private:
  struct Awaited {
    std::unique_ptr<PreambleStream> stream;
    Tick deadline;
  };

  // Null: an awaited stream has become ready, or its time is over.
  Result<std::unique_ptr<Stream>> AcceptUnlessOneIsReady(Context& ctx) {
    if (awaited_.empty()) return plain_->Accept(ctx);
    Context timed = ctx.WithDeadline(awaited_.begin()->second.deadline);
    Context interruptible = timed.WithCancellation(one_is_ready_.emplace());
    Result<std::unique_ptr<Stream>> stream = plain_->Accept(interruptible);
    if (stream.has_value() || interruptible.Check().has_value()) return stream;
    return std::unique_ptr<Stream>();
  }

  void Read(uint64_t number) {
    PreambleStream& stream = *awaited_.at(number).stream;
    std::array<std::byte, 256> scratch{};
    const Result<void> read = stream.TryReadPreamble(scratch);
    if (!read.has_value() && read.error().code() == ErrorCode::kWouldBlock) {
      return stream.WhenReadable([this, number] { Read(number); });
    }
    auto node = awaited_.extract(number);
    if (!read.has_value()) return;
    ready_.push_back(std::move(node.mapped().stream));
    if (one_is_ready_.has_value()) one_is_ready_->Cancel();
  }

  // For the oldest. A silent one may be a client on the balancer's machine.
  void StopAwaiting() {
    RMQ_ASSERT(!awaited_.empty());
    std::unique_ptr<PreambleStream> stream =
        std::move(awaited_.extract(awaited_.begin()).mapped().stream);
    stream->WhenReadable(nullptr);
    if (stream->StopAwaiting()) ready_.push_back(std::move(stream));
  }

  const std::unique_ptr<Listener> plain_;
  const std::shared_ptr<PreamblePort> port_;
  std::map<uint64_t, Awaited> awaited_;  // the oldest first
  uint64_t last_number_ = 0;
  std::deque<std::unique_ptr<Stream>> ready_;  // No connection is accepted while it has any.
  std::optional<Cancellation> one_is_ready_;   // interrupts plain_->Accept
};

}  // namespace

std::unique_ptr<Listener> WithPreambles(std::unique_ptr<Listener> plain, Log& log,
                                        PreambleOptions options) {
  auto port = std::make_shared<PreamblePort>(log, plain->local().port, std::move(options));
  return std::make_unique<PreambleListener>(std::move(plain), std::move(port));
}

}  // namespace rmq::runtime
