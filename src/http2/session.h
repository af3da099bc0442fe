// A Session carries gRPC calls over one Stream, as a server or as a client. It is a state machine
// around nghttp2 on the executor's run queue: an idle one has no fiber.
//
// What a peer can make it keep is bounded (PROXY-20 to PROXY-22). A message is admitted while the
// session's open calls have less than max_admitted_bytes; until then its stream's window stays
// small. Beyond the bounds a call is refused, or the connection is closed.
//
// One executor. Shared ownership of both classes: a call in work may outlive its stream and its
// session, and then writing to it has no effect.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/intrusive_list.h"
#include "http2/grpc.h"
#include "runtime/network.h"

struct nghttp2_session;

namespace rmq::http2 {

class Session;

// Counts the bytes of all sessions that share it. Unread responses have a share of their own, so
// that peers which read nothing shut out no requests. Any thread.
struct Budget {
  size_t limit = size_t{512} << 20;
  std::atomic<size_t> used = 0;    // by requests
  std::atomic<size_t> unread = 0;  // by responses
  [[nodiscard]] bool spent() const { return used > limit; }
  [[nodiscard]] size_t unread_limit() const { return limit / 2; }
};

// nghttp2 gives each session a buffer for the frame that it encodes, and that is most of an idle
// session's memory. A Session copies each frame out at once, so those of a server share one.
using FrameBuffer = std::array<std::byte, (16 << 10) + 10>;

inline constexpr size_t kMostKeptHeaders = 8;

// Sessions that share these belong to one executor.
struct SessionOptions {
  size_t max_message_bytes = 8 << 20;
  size_t max_admitted_bytes = 32 << 20;  // As much again may wait for admission.
  size_t max_unsent_bytes = 64 << 20;
  uint32_t max_calls = 16'384;
  seconds message_timeout{30};  // for a message that has begun, and for unread answers
  seconds idle_timeout{120};    // A silent peer gets a ping after half of it.
  std::span<const std::string_view> kept_headers;  // for Call::Header; static storage
  std::shared_ptr<Budget> budget = std::make_shared<Budget>();
  std::shared_ptr<FrameBuffer> frame_buffer = std::make_shared<FrameBuffer>();
};

// One HTTP/2 stream.
class Call : public ListNode {
 public:
  Call(Session& session, int32_t id);
  ~Call();

  [[nodiscard]] std::string_view path() const { return TextAt(path_); }
  // Empty if the peer has not sent it. REQUIRES: it is one of the kept headers.
  [[nodiscard]] std::string_view Header(std::string_view name) const;
  // By the client's grpc-timeout; kNever without one.
  [[nodiscard]] Tick deadline() const { return deadline_; }
  [[nodiscard]] uint64_t session_id() const { return session_id_; }
  [[nodiscard]] int32_t stream_id() const { return id_; }
  [[nodiscard]] Endpoint peer() const;
  // Of the peer's messages so far.
  [[nodiscard]] uint64_t message_count() const { return message_count_; }
  [[nodiscard]] Tick began() const { return began_; }
  // As given to Finish.
  [[nodiscard]] GrpcStatus status() const { return status_; }
  // The application's own code of the answer, for its statistics; 0 until it is set.
  [[nodiscard]] int32_t answer_code() const { return answer_code_; }
  void set_answer_code(int32_t code) { answer_code_ = code; }
  // Finish was called, or the stream is gone.
  [[nodiscard]] bool finished() const { return finishing_ || session_ == nullptr; }
  // False: so much is unread that a large answer should not be written now.
  [[nodiscard]] bool has_room() const;

  // A server's headers leave at once, and the call may stay silent for any time.
  void BeginStreaming();
  // `messages` have their prefixes.
  void Write(std::string messages);
  // Ends our side after what was written. Only a server's has a status. Idempotent.
  void Finish(GrpcStatus status = GrpcStatus::kOk, std::string_view message = {});
  void Cancel();
  // The peer has shown who it is: see Session::is_authenticated.
  void MarkAuthenticated();
  // `over` is called once, when the stream is gone. `complete`: all that we wrote has left, and its
  // end. It replaces an earlier one. REQUIRES: !finished().
  void WhenOver(UniqueFunction<void(bool complete)> over) { over_ = std::move(over); }

 private:
  friend class Session;
  enum class Encoding : uint8_t { kIdentity, kGzip, kUnknown };
  struct Range {  // of header_text_
    uint16_t at = 0;
    uint16_t size = 0;
  };
  Range Keep(std::string_view value);
  [[nodiscard]] std::string_view TextAt(Range range) const {
    return {header_text_.data() + range.at, range.size};
  }
  void Respond();

  Session* session_;  // null once the stream is gone
  const uint64_t session_id_;
  const std::shared_ptr<Budget> budget_;
  int32_t id_;
  const Tick began_;
  int32_t answer_code_ = 0;
  const std::span<const std::string_view> kept_names_;
  std::string header_text_;  // the path, and the values of the kept headers
  Range path_;
  std::array<std::optional<Range>, kMostKeptHeaders> kept_;  // in the order of kept_names_
  size_t header_bytes_ = 0;
  Tick deadline_ = kNever;
  Tick awaited_since_ = kNever;  // of the message that is not whole yet
  bool is_grpc_ = false;
  Encoding encoding_ = Encoding::kIdentity;  // of the peer's compressed messages

  std::string inbox_;          // what has arrived and can't be delivered yet
  bool admitted_ = false;      // the next message
  size_t admitted_bytes_ = 0;  // of that message, or else of the one before
  size_t withheld_bytes_ = 0;  // received, and not yet given back to the stream's window
  size_t charged_bytes_ = 0;   // in the budget
  uint64_t message_count_ = 0;
  bool peer_finished_ = false;

  std::vector<std::string> outbox_;
  size_t outbox_taken_ = 0;  // bytes of its first string
  bool responded_ = false;
  bool finishing_ = false;
  bool end_sent_ = false;
  GrpcStatus status_ = GrpcStatus::kOk;
  std::string status_message_;
  UniqueFunction<void(bool)> over_;
};

using CallPtr = std::shared_ptr<Call>;

// Called from the run queue; must not suspend.
class CallHandler {
 public:
  virtual ~CallHandler() = default;
  // A client has opened `call`.
  virtual void CallBegan(const CallPtr& call) = 0;
  virtual void MessageArrived(const CallPtr& call, std::string_view message) = 0;
  // The peer sends no more on `call`.
  virtual void PeerFinished(const CallPtr& call) = 0;
  // The peer has cancelled a call whose answer had left: that answer may be unread.
  virtual void AnswerDropped(Session& session, int32_t stream_id) = 0;
  // The stream of `call` is gone. `complete` is as in Call::WhenOver.
  virtual void CallEnded(const Call& /*call*/, bool /*complete*/) {}
  // Once, after all its calls are over.
  virtual void SessionEnded(Session& session, const Error& why) = 0;
};

class Session : public std::enable_shared_from_this<Session> {
 public:
  enum class Role : uint8_t { kServer, kClient };
  using Headers = std::span<const std::pair<std::string_view, std::string_view>>;

  // `stream` belongs to `executor`. `handler` and `options` outlive the session's open time.
  static std::shared_ptr<Session> Start(runtime::Executor& executor, Role role,
                                        std::unique_ptr<runtime::Stream> stream,
                                        CallHandler& handler, const SessionOptions& options);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // A client's new call. kClosed: the session takes no more.
  Result<CallPtr> Open(std::string_view path, Headers headers);
  // Sends GOAWAY. The session ends when its calls have, and the peer has closed its side.
  void Drain();
  // Drops the connection. Idempotent.
  void Close(const Error& why);

  [[nodiscard]] uint64_t id() const { return id_; }
  // It has written its last byte, and waits for the end of the peer's side.
  [[nodiscard]] bool drained() const { return ends_at_ != kNever; }
  // The peer has closed the connection without a reset, and each answer had left by then.
  [[nodiscard]] bool closed_cleanly() const {
    return peer_closed_ && !has_cut_a_call_ && encoded_.empty();
  }
  [[nodiscard]] Endpoint peer() const { return stream_->peer(); }
  // One of its calls was marked so.
  [[nodiscard]] bool is_authenticated() const { return authenticated_; }
  // Of its open calls, and of what waits to be written. It visits each call.
  [[nodiscard]] size_t BufferedBytes() const;

 private:
  friend class Call;
  struct Callbacks;
  Session(runtime::Executor& executor, Role role, std::unique_ptr<runtime::Stream> stream,
          CallHandler& handler, const SessionOptions& options);

  using Calls = std::map<int32_t, CallPtr>;

  Calls::iterator Locate(int32_t id);
  CallPtr Find(int32_t id);
  void Read();
  bool TakeHeader(Call& call, std::string_view name, std::string_view value);
  void Begin(const CallPtr& call);
  void TakeData(const CallPtr& call, std::string_view data);
  [[nodiscard]] bool Receives(const Call& call) const;
  void Deliver(const CallPtr& call, std::string_view data = {});
  bool DeliverMessages(const CallPtr& call, std::string_view& data);
  std::optional<size_t> SizeToAdmit(Call& call, std::string_view data, size_t size);
  std::optional<std::string> Unpack(Call& call, std::string_view packed);
  bool Admit(Call& call, size_t size);
  void AdmitWaiting();
  void OpenWindow(Call& call);
  void Refuse(Call& call, GrpcStatus status, std::string_view why);
  void StopReceiving(Call& call);
  void CountReset();
  void End(const CallPtr& call);

  void ScheduleFlush();
  void Flush();
  bool Encode();
  size_t TakeOutput(Call& call, std::span<uint8_t> into);
  void Watch();
  void WatchReading();

  runtime::Executor& executor_;
  const Role role_;
  const uint64_t id_;
  const std::unique_ptr<runtime::Stream> stream_;
  CallHandler& handler_;
  const SessionOptions& options_;
  const std::shared_ptr<FrameBuffer> frame_buffer_;
  nghttp2_session* codec_ = nullptr;
  Calls calls_;
  Calls::iterator recent_ = calls_.end();  // what Locate has found last
  IntrusiveList<Call> unadmitted_;         // in the order in which their messages began
  size_t admitted_bytes_ = 0;
  size_t withheld_bytes_ = 0;
  size_t unsent_bytes_ = 0;  // in the calls' outboxes
  size_t owed_bytes_ = 0;    // of those, what has to leave before `reading_watch_` fires
  std::string encoded_;      // frames that the stream has not taken yet
  int64_t resets_left_;
  std::optional<Error> fault_;  // It closes the session once nghttp2 has returned.
  runtime::Timer watch_;
  runtime::Timer reading_watch_;
  Tick last_received_;
  Tick last_progress_;  // of writing, or when there was nothing to write
  Tick ends_at_ = kNever;
  bool authenticated_ = false;
  bool flush_scheduled_ = false;
  bool write_blocked_ = false;
  bool has_cut_a_call_ = false;
  bool peer_closed_ = false;
  bool closed_ = false;
};

}  // namespace rmq::http2
