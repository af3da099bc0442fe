#include "tls/accepted_stream.h"

#include <utility>

#include "base/assert.h"
#include "tls/tls_stream.h"

namespace rmq::tls {

using runtime::Stream;

void RefusalWarnings::Note(runtime::Runtime& runtime, const Stream& refused, std::string_view why) {
  ++count_;
  if (!throttle_.Admit(runtime.executor().Now())) return;
  RMQ_LOG(runtime.log(), kWarn, "tls", "port {}: {} is refused: {} ({} refused so far)",
          refused.local().port, refused.peer().ToString(), why, count_);
}

// --- Handshakes ---

Result<uint64_t> Handshakes::Start(AcceptedStream& owner, std::unique_ptr<Stream> plain) {
  // Peers that stall in their handshakes must not keep others out.
  if (jobs_.size() >= limits_.most_open) {
    jobs_.begin()->second->owner->Refuse(
        Error(ErrorCode::kConnectionReset, "TLS: too many handshakes are under way"));
  }
  const uint64_t number = ++last_number_;
  const auto job = std::make_shared<Job>(&owner);
  const bool spawned = runtime_.executor().Spawn(
      gate_, "tls handshake", [this, number, job, plain = std::move(plain)](Context& ctx) mutable {
        Result<std::unique_ptr<Stream>> secured = Run(ctx, *job, std::move(plain));
        jobs_.erase(number);
        if (job->owner != nullptr) job->owner->HandshakeEnded(std::move(secured));
      });
  if (!spawned) return Fail(ErrorCode::kClosed, "the process stops");
  jobs_.emplace(number, job);
  return number;
}

void Handshakes::Abandon(uint64_t number) {
  const auto node = jobs_.extract(number);
  if (node.empty()) return;
  node.mapped()->owner = nullptr;
  node.mapped()->cancellation.Cancel();
}

Result<std::unique_ptr<Stream>> Handshakes::Run(Context& ctx, Job& job,
                                                std::unique_ptr<Stream> plain) {
  Context wanted = ctx.WithCancellation(job.cancellation);
  Context timed = wanted.WithTimeout(limits_.timeout);
  RMQ_TRY(const EndpointContext context, credentials_.Get(timed));
  return ShakeHands(timed, context, std::move(plain),
                    {.now = runtime_.clock().WallNow(),
                     .received = std::string(1, kHandshakeRecord),
                     .turns = &computing_});
}

// --- AcceptedStream ---

AcceptedStream::AcceptedStream(Handshakes& handshakes, Mode mode, std::unique_ptr<Stream> plain)
    : handshakes_(handshakes),
      mode_(mode),
      local_(plain->local()),
      peer_(plain->peer()),
      inner_(std::move(plain)),
      executor_(&handshakes.runtime_.executor()),
      read_timer_(std::in_place, *executor_),
      write_timer_(std::in_place, *executor_) {
  RMQ_ASSERT(mode != Mode::kDisabled);
  inner_->WhenReadable([this] { ReadFirstByte(); });
  // Elsewhere a silent peer may be a plain one, and the server's own idle time applies.
  if (mode != Mode::kEnforcing) return;
  read_timer_->Arm(executor_->Now() + handshakes.limits_.timeout, [this] {
    End(Error(ErrorCode::kConnectionReset, "TLS: no handshake in time"));
  });
}

AcceptedStream::~AcceptedStream() {
  if (state_ == State::kShakingHands && !executor_->dead()) handshakes_.Abandon(job_);
}

void AcceptedStream::ReadFirstByte() {
  std::byte first{};
  const Result<size_t> read = inner_->TryRead({&first, 1});
  if (!read.has_value()) {
    if (read.error().code() != ErrorCode::kWouldBlock) return End(read.error());
    return inner_->WhenReadable([this] { ReadFirstByte(); });
  }
  if (*read == 1 && first == std::byte{kHandshakeRecord}) {
    read_timer_->Disarm();
    const Result<uint64_t> job = handshakes_.Start(*this, std::move(inner_));
    if (!job.has_value()) return End(job.error());
    job_ = *job;
    state_ = State::kShakingHands;
  } else if (mode_ == Mode::kPermissive) {
    if (*read == 1) first_byte_ = first;
    Become(State::kPlain);
  } else if (*read == 0) {  // A load balancer's probe deserves no warning.
    inner_->CloseWrite();
    End(Error(ErrorCode::kConnectionReset, "the peer has closed the connection"));
  } else {
    Refuse(Error(ErrorCode::kConnectionReset, std::string(RefusalWarnings::kPlainText)));
  }
}

void AcceptedStream::HandshakeEnded(Result<std::unique_ptr<Stream>> secured) {
  if (secured.has_value()) {
    inner_ = *std::move(secured);
    return Become(State::kEncrypted);
  }
  const Error& why = secured.error();
  if (why.code() == ErrorCode::kCancelled) return End(Error(ErrorCode::kClosed));
  const bool late = why.code() == ErrorCode::kDeadlineExceeded;
  Refuse(Error(ErrorCode::kConnectionReset, late ? "TLS: no handshake in time" : why.message()));
}

void AcceptedStream::Refuse(const Error& why) {
  handshakes_.refusals_.Note(handshakes_.runtime_, *this, why.message());
  End(why);
}

void AcceptedStream::End(Error why) {
  if (state_ == State::kShakingHands) handshakes_.Abandon(job_);
  inner_.reset();
  failure_ = std::move(why);
  Become(State::kFailed);
}

void AcceptedStream::Become(State state) {
  RMQ_ASSERT(waits());
  state_ = state;
  WhenReadable(std::exchange(readable_, nullptr));
  WhenWritable(std::exchange(writable_, nullptr));
}

Result<size_t> AcceptedStream::TryRead(std::span<std::byte> into) {
  if (!open()) return waits() ? Fail(ErrorCode::kWouldBlock) : Fail(failure_);
  if (!first_byte_.has_value()) return inner_->TryRead(into);
  into.front() = *std::exchange(first_byte_, std::nullopt);
  // An error shows again at the next read.
  return into.size() == 1 ? 1 : 1 + inner_->TryRead(into.subspan(1)).value_or(0);
}

Result<size_t> AcceptedStream::TryWrite(std::span<const Slice> from) {
  if (open()) return inner_->TryWrite(from);
  return waits() ? Fail(ErrorCode::kWouldBlock) : Fail(failure_);
}

void AcceptedStream::WhenReadable(UniqueFunction<void()> ready) {
  if (waits()) {
    readable_ = std::move(ready);
    return;
  }
  read_timer_->Disarm();
  if (open() && !first_byte_.has_value()) return inner_->WhenReadable(std::move(ready));
  if (ready) read_timer_->Arm(executor_->Now(), std::move(ready));
}

void AcceptedStream::WhenWritable(UniqueFunction<void()> ready) {
  if (open()) return inner_->WhenWritable(std::move(ready));
  if (waits()) {
    writable_ = std::move(ready);
    return;
  }
  write_timer_->Disarm();
  if (ready) write_timer_->Arm(executor_->Now(), std::move(ready));
}

void AcceptedStream::CloseWrite() {
  if (inner_ != nullptr) inner_->CloseWrite();
  if (waits()) End(Error(ErrorCode::kClosed));
}

void AcceptedStream::Abort() {
  first_byte_.reset();
  if (inner_ != nullptr) inner_->Abort();
  if (waits()) End(Error(ErrorCode::kClosed));
}

void AcceptedStream::Leave() {
  RMQ_ASSERT(!waits());
  read_timer_.reset();
  write_timer_.reset();
  if (inner_ != nullptr) inner_->Leave();
}

Result<void> AcceptedStream::Join(runtime::Executor& executor) {
  if (inner_ != nullptr) RMQ_TRY(inner_->Join(executor));
  executor_ = &executor;
  read_timer_.emplace(executor);
  write_timer_.emplace(executor);
  return {};
}

}  // namespace rmq::tls
