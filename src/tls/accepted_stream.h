// An AcceptedStream is a connection of a port that takes TLS. Its first byte says whether the peer
// speaks TLS (TLS-4).
//
// Until that byte has come, and during a handshake, reads and writes would block and no callback is
// called. Afterwards each call goes to the plain or to the encrypted stream. A refusal or a failed
// handshake is kConnectionReset. CloseWrite before that point ends the connection.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "runtime/gate.h"
#include "runtime/log_throttle.h"
#include "tls/credentials.h"

namespace rmq::tls {

struct HandshakeLimits {
  seconds timeout{10};
  size_t most_open = 4096;    // Each has a fiber, and some 50 KB of buffers.
  size_t most_computing = 2;  // The others wait for their turn.
};

// Warns of connections that are refused for their TLS or its lack, once in 10 s (TLS-5). One
// executor.
class RefusalWarnings {
 public:
  static constexpr std::string_view kPlainText = "it speaks without TLS, and the mode is enforcing";

  void Note(runtime::Runtime& runtime, const runtime::Stream& refused, std::string_view why);

 private:
  uint64_t count_ = 0;
  runtime::LogThrottle throttle_{/*most_lines=*/1, seconds(10)};
};

class AcceptedStream;

// Runs the handshakes of all ports of a process (TLS-5). One executor. It outlives the streams that
// have not finished theirs.
class Handshakes {
 public:
  Handshakes(runtime::Runtime& runtime, Credentials& credentials, HandshakeLimits limits)
      : runtime_(runtime),
        credentials_(credentials),
        limits_(limits),
        computing_(limits.most_computing) {}

  // Fails the handshakes under way, and later ones.
  void Close(Context& ctx) { gate_.Close(ctx); }

 private:
  friend class AcceptedStream;
  struct Job {
    AcceptedStream* owner = nullptr;  // null: it has given up
    runtime::Cancellation cancellation;
  };

  // Returns the number of the job. Its end is told to `owner`.
  Result<uint64_t> Start(AcceptedStream& owner, std::unique_ptr<runtime::Stream> plain);
  void Abandon(uint64_t number);
  Result<std::unique_ptr<runtime::Stream>> Run(Context& ctx, Job& job,
                                               std::unique_ptr<runtime::Stream> plain);

  runtime::Runtime& runtime_;
  Credentials& credentials_;
  const HandshakeLimits limits_;
  runtime::Semaphore computing_;
  std::map<uint64_t, std::shared_ptr<Job>> jobs_;  // the oldest first
  uint64_t last_number_ = 0;
  RefusalWarnings refusals_;
  runtime::Gate gate_;
};

class AcceptedStream final : public runtime::Stream {
 public:
  // `plain` belongs to the executor of `handshakes`. REQUIRES: `mode` is not kDisabled.
  AcceptedStream(Handshakes& handshakes, Mode mode, std::unique_ptr<runtime::Stream> plain);
  ~AcceptedStream() override;

  [[nodiscard]] bool encrypted() const override { return state_ == State::kEncrypted; }

  Result<size_t> TryRead(std::span<std::byte> into) override;
  Result<size_t> TryWrite(std::span<const Slice> from) override;
  void WhenReadable(UniqueFunction<void()> ready) override;
  void WhenWritable(UniqueFunction<void()> ready) override;
  void CloseWrite() override;
  void Abort() override;
  // REQUIRES: a callback has been called, or a read has not blocked.
  void Leave() override;
  Result<void> Join(runtime::Executor& executor) override;
  [[nodiscard]] Endpoint local() const override { return local_; }
  [[nodiscard]] Endpoint peer() const override { return peer_; }

 private:
  friend class Handshakes;
  enum class State { kSilent, kShakingHands, kPlain, kEncrypted, kFailed };

  [[nodiscard]] bool open() const { return state_ == State::kPlain || state_ == State::kEncrypted; }
  [[nodiscard]] bool waits() const { return !open() && state_ != State::kFailed; }
  void ReadFirstByte();
  void HandshakeEnded(Result<std::unique_ptr<runtime::Stream>> secured);
  void Refuse(const Error& why);
  void End(Error why);
  void Become(State state);

  Handshakes& handshakes_;
  const Mode mode_;
  const Endpoint local_;
  const Endpoint peer_;
  State state_ = State::kSilent;
  std::unique_ptr<runtime::Stream> inner_;  // null while a handshake has it, or has lost it
  std::optional<std::byte> first_byte_;     // of a plain connection, until it is read
  uint64_t job_ = 0;                        // in kShakingHands
  Error failure_{ErrorCode::kClosed};       // in kFailed
  // The owner's callbacks, while it waits.
  UniqueFunction<void()> readable_;
  UniqueFunction<void()> writable_;
  runtime::Executor* executor_;
  // They call the owner where inner_ would not. In kSilent, read_timer_ is the deadline.
  std::optional<runtime::Timer> read_timer_;
  std::optional<runtime::Timer> write_timer_;
};

}  // namespace rmq::tls
