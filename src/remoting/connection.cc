#include "remoting/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <unordered_map>

#include "base/assert.h"
#include "base/hash.h"
#include "base/intrusive_list.h"
#include "base/marks.h"
#include "remoting/bad_frame_log.h"
#include "remoting/memory_budget.h"
#include "remoting/network_executors.h"
#include "remoting/outbound_budget.h"
#include "remoting/stream_line.h"
#include "runtime/mutex.h"

namespace rmq::remoting {
namespace {

using runtime::Executor;
using wire::RemotingCommand;
using Done = UniqueFunction<void(Result<RemotingCommand>)>;

// CONN-17. So many requests and other work may come in one turn without counting as a crowd.
constexpr int64_t kNoCrowd = 4;
// CONN-17. So many bytes, read or written, count as one more request.
constexpr size_t kBytesOfARequest = 8 * 1024;
// CONN-13. A call with less time than this may be late without anything being wrong.
constexpr nanoseconds kSuspiciousSilence = seconds(1);
// CONN-16.
constexpr seconds kSilenceBeforeAsking{5};
constexpr seconds kTimeToShowLife{3};
// A header's length has 24 bits, and JSON may write 6 characters for one.
constexpr size_t kMaxHeaderText = 0xffffff / 6 - 64 * 1024;

// ACCESS-18. A stranger's request with a longer header is copied out of its frame.
constexpr size_t kLongestUsualHeader = 4096;

uint64_t NewId(runtime::Runtime& runtime, Executor& executor) {
  const uint64_t number = executor.NextNumber();
  if (&executor == &runtime.executor()) return number;
  return StableHash(executor.name()) << 32 | number;
}

// CONN-8: whether the peer would take it as one frame, and we could encode it.
bool FitsAFrame(const RemotingCommand& command, size_t body_size, size_t max_size) {
  size_t text = command.remark.size();
  for (const auto& field : command.ext_fields) text += field.key.size() + field.value.size() + 8;
  return text <= kMaxHeaderText && 6 * text + body_size + 1024 <= max_size;
}

}  // namespace

// Daemons bound a waiting request by its fields and its body. Its frame may be far larger: a header
// can have blanks, unknown members and repeated keys.
void CopyOutOfFrame(RemotingCommand& command) {
  wire::ExtFields fields;
  for (const auto& field : command.ext_fields) fields.Set(field.key, field.value);
  std::swap(command.ext_fields, fields);  // An assignment may keep the old side string's memory.
  command.body = Bytes::Copy(command.body.view());
  command.remark.shrink_to_fit();
}

class Connection::Impl final : private Line::Owner, private OutboundBudget::Account {
 public:
  Impl(runtime::Runtime& runtime, Executor& executor, const runtime::Stream& stream,
       RequestHandler& handler, ConnectionOptions options)
      : runtime_(runtime),
        executor_(executor),
        handler_(handler),
        options_(options),
        id_(NewId(runtime, executor)),
        local_(stream.local()),
        peer_(stream.peer()),
        asking_(executor) {}
  ~Impl() override { RMQ_ASSERT(closed_ || executor_.dead()); }

  void Start(Connection& self, std::unique_ptr<runtime::Stream> stream);
  void Send(RemotingCommand&& command, std::vector<Bytes>&& body);
  Result<void> CheckSend(const RemotingCommand& command) const;
  Result<void> SendOneway(RemotingCommand request);
  Result<RemotingCommand> Call(Context& ctx, RemotingCommand request);
  void CallAsync(RemotingCommand&& request, nanoseconds timeout, Done done);
  void Close(ErrorCode reason);
  void CloseAfterWrites(ErrorCode reason);
  void WaitForCallbacks(Context& ctx);

 private:
  friend class Connection;

  // A request of ours that waits for its answer.
  struct PendingCall : ListNode, runtime::TimerNode {
    PendingCall(Impl& impl, int32_t number, Done function, bool from_fiber)
        : TimerNode(&PendingCall::Expired),
          owner(impl),
          opaque(number),
          began(impl.executor_.Now()),
          done(std::move(function)),
          inline_done(from_fiber) {}
    static void Expired(TimerNode& node);

    Impl& owner;
    const int32_t opaque;
    const Tick began;
    Done done;
    const bool inline_done;  // it only wakes a fiber, and is gone with it
    bool may_be_held = false;
  };

  Result<void> WaitForRoom(Context& ctx);
  size_t outbound_bytes() const { return closed_ ? 0 : line_->outbound_bytes(); }
  bool has_room() const { return outbound_bytes() <= options_.max_outbound_bytes / 2; }
  Error NotReading() const;
  Result<void> CheckCall(const RemotingCommand& request) const;
  int32_t BeginCall(RemotingCommand&& request, Done done, bool from_fiber);
  int32_t NextOpaque() {
    last_opaque_ = last_opaque_ == INT32_MAX ? 1 : last_opaque_ + 1;
    return last_opaque_;
  }
  void Forget(int32_t opaque) { calls_.erase(opaque); }
  // CONN-9: removes the call and delivers its result through the run queue.
  void EndCall(PendingCall& call, Result<RemotingCommand> result);
  void FailCalls(ErrorCode reason);
  void CloseIfSilentSince(Tick began);
  void ArmAsking(Tick when);
  void AskIfSilent();
  void DeferDone(Done done, Result<RemotingCommand> result);

  void Received(RemotingCommand&& command, size_t frame_size) override;
  [[nodiscard]] bool TakesRuns() const override {
    return options_.runs != nullptr && !is_stranger_;
  }
  [[nodiscard]] const wire::SignatureCheckPtr& signature_check() const override {
    return signature_check_;
  }
  void ReceivedRun(wire::AnyRun run, size_t size) override;
  void TurnEnded() override;
  void Written() override { PauseOrResume(); }
  void Ended(const Error& why) override;
  uint32_t MaxFrameSize() const override { return handler_.MaxFrameSize(); }
  [[nodiscard]] bool IsStranger() const override { return is_stranger_; }
  void Evicted(const Error& why) override;
  void Cut() override;

  void DeliverAnswer(RemotingCommand&& answer);
  void GoOnWith(std::shared_ptr<StreamLine> line);
  void MoveToNetworkExecutor();
  void PauseOrResume();

  runtime::Runtime& runtime_;
  Executor& executor_;
  RequestHandler& handler_;
  const ConnectionOptions options_;
  const uint64_t id_;
  const Endpoint local_;
  Endpoint peer_;
  bool forwarded_ = false;
  bool is_stranger_ = false;
  bool encrypted_ = false;
  Connection* self_ = nullptr;
  BadFrameLog* shared_log_ = nullptr;
  wire::SignatureCheckPtr signature_check_;

  std::shared_ptr<Line> line_;  // null some time after closed_
  // One of these is `line_`, until it closes.
  StreamLine* own_line_ = nullptr;
  AwayLine* away_line_ = nullptr;
  int64_t load_in_turn_ = 0;
  int64_t votes_ = 0;        // of the latest requests, for the other kind of line
  std::string tls_failure_;  // for the errors of pending calls
  bool backlogged_ = false;  // too much waits to be written
  bool throttled_ = false;
  bool paused_ = false;  // for either reason
  bool ending_ = false;  // CloseAfterWrites
  bool closed_ = false;

  runtime::Mutex turns_;     // of our own requests, while there is no room for them
  runtime::Condition room_;  // may have been made

  std::unordered_map<int32_t, PendingCall> calls_;  // for look-ups alone
  IntrusiveList<PendingCall> calls_in_order_;
  int32_t last_opaque_ = 0;
  uint64_t unmatched_answers_ = 0;
  size_t deferred_done_ = 0;

  runtime::Timer asking_;
};

// --- the line ---

void Connection::Impl::Start(Connection& self, std::unique_ptr<runtime::Stream> stream) {
  self_ = &self;
  StreamLine::State state{.stream = std::move(stream), .idle_timeout = options_.idle_timeout};
  if (options_.budget != nullptr) state.shares = options_.budget->frames();
  GoOnWith(StreamLine::Start(executor_, std::move(state), *this));
}

void Connection::Impl::GoOnWith(std::shared_ptr<StreamLine> line) {
  own_line_ = line.get();
  away_line_ = nullptr;
  line_ = std::move(line);
  votes_ = 0;
}

void Connection::Impl::Received(RemotingCommand&& command, size_t frame_size) {
  load_in_turn_ += 1 + static_cast<int64_t>(frame_size / kBytesOfARequest);
  if (command.IsResponse()) return DeliverAnswer(std::move(command));
  if (is_stranger_ && frame_size - command.body.size() > kLongestUsualHeader) {
    CopyOutOfFrame(command);
  }
  if (!ending_) handler_.HandleRequest(self_->shared_from_this(), std::move(command));
}

void Connection::Impl::ReceivedRun(wire::AnyRun run, size_t size) {
  const size_t count = std::visit([](const auto& one) { return one.requests().size(); }, run);
  load_in_turn_ += static_cast<int64_t>(count + size / kBytesOfARequest);
  if (!ending_) options_.runs->HandleRun(self_->shared_from_this(), std::move(run));
}

// CONN-17.
void Connection::Impl::TurnEnded() {
  const int64_t load = std::exchange(load_in_turn_, 0);
  if (options_.executors == nullptr) return;
  const bool crowded = load + static_cast<int64_t>(executor_.ready_count()) > kNoCrowd;
  const bool away = away_line_ != nullptr;
  if (own_line_ != nullptr) encrypted_ = own_line_->encrypted();
  if (away && encrypted_) return;
  votes_ = std::max<int64_t>(0, votes_ + (crowded != away ? load : -load));
  if (away && options_.executors->Releases(votes_)) {
    votes_ = 0;
    away_line_->Return([this](std::shared_ptr<StreamLine> line) { GoOnWith(std::move(line)); });
  }
  if (away || !options_.executors->Wants(encrypted_ ? INT64_MAX : votes_)) return;
  executor_.Defer([connection = self_->weak_from_this()] {
    if (const auto keep = connection.lock()) keep->impl_->MoveToNetworkExecutor();
  });
}

void Connection::Impl::MoveToNetworkExecutor() {
  if (is_stranger_) return;
  if (own_line_ == nullptr || !own_line_->may_leave()) return;
  StreamLine::State state = std::exchange(own_line_, nullptr)->Leave();
  auto line =
      options_.executors->Adopt(std::move(state), executor_, *this, options_.max_outbound_bytes);
  away_line_ = line.get();
  line_ = std::move(line);
  votes_ = 0;
}

void Connection::Impl::Ended(const Error& why) {
  if (why.code() == ErrorCode::kCorruption) {
    RMQ_REACHED("remoting: the peer sends what is no frame");
    BadFrameLog own_log;
    BadFrameLog& log = shared_log_ != nullptr ? *shared_log_ : own_log;
    log.Note(runtime_, executor_.Now(), id_, peer_, why.message());
  } else if (why.code() == ErrorCode::kDeadlineExceeded) {
    RMQ_LOG(runtime_.log(), kInfo, "remoting", "connection {} to {} closed: idle for {} s", id_,
            peer_.ToString(), options_.idle_timeout.count());
  } else if (why.code() != ErrorCode::kClosed) {
    RMQ_REACHED("remoting: a connection breaks");
    RMQ_LOG(runtime_.log(), kDebug, "remoting", "connection {} to {} broke: {}", id_,
            peer_.ToString(), why.ToString());
    // Under TLS 1.3 a refused client certificate shows only here.
    if (why.message().starts_with("TLS: ")) tls_failure_ = ": " + why.message();
  }
  Close(ErrorCode::kConnectionReset);
}

void Connection::Impl::Send(RemotingCommand&& command, std::vector<Bytes>&& body) {
  load_in_turn_ += static_cast<int64_t>(BodySize(command, body) / kBytesOfARequest);
  line_->Send(std::move(command), std::move(body));
  PauseOrResume();
}

// CONN-5, CONN-27.
void Connection::Impl::PauseOrResume() {
  if (closed_) return;
  if (has_room()) room_.NotifyAll();
  const size_t outbound = outbound_bytes();
  backlogged_ = outbound > options_.max_outbound_bytes || (backlogged_ && !has_room());
  if (options_.budget != nullptr) {
    options_.budget->responses().Update(*this, outbound);
    backlogged_ |= options_.budget->responses().HoldsBack(*this);
  }
  const bool pauses = backlogged_ || throttled_;
  if (std::exchange(paused_, pauses) || pauses) line_->SetPaused(pauses);
}

void Connection::Impl::Cut() {
  RMQ_LOG(runtime_.log(), kWarn, "remoting",
          "connection {} to {} closed: it has not read {} bytes, and other clients need the memory "
          "(maxMemoryBytes)",
          id_, peer_.ToString(), outbound_bytes());
  Close(ErrorCode::kConnectionReset);
}

void Connection::Impl::Evicted(const Error& why) {
  RMQ_LOG(runtime_.log(), kWarn, "remoting",
          "connection {} to {} closed: {} (largeRequestMemoryBytes, maxMemoryBytes)", id_,
          peer_.ToString(), why.message());
  Close(ErrorCode::kConnectionReset);
}

// --- our own requests ---

// CONN-5. At half of the limit already, so that our own requests never keep us from reading: the
// peer may be waiting for that before it reads them.
Result<void> Connection::Impl::WaitForRoom(Context& ctx) {
  const auto turn = turns_.Lock(ctx);
  bool in_time = turn.has_value();
  while (in_time && !closed_ && !ending_ && !has_room()) {
    in_time = room_.Wait(ctx).has_value();
  }
  if (closed_ || ending_) return Fail(ErrorCode::kClosed, "the connection is closed");
  if (in_time) return {};
  return Fail(NotReading());
}

Error Connection::Impl::NotReading() const {
  return Error(ErrorCode::kResourceExhausted,
               fmt::format("{} does not read: {} bytes wait", peer_.ToString(), outbound_bytes()));
}

Result<void> Connection::Impl::CheckSend(const RemotingCommand& command) const {
  if (closed_ || ending_) return Fail(ErrorCode::kClosed, "the connection is closed");
  if (outbound_bytes() > options_.max_outbound_bytes) return Fail(NotReading());
  if (!FitsAFrame(command, command.body.size(), handler_.MaxFrameSize())) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("request {} is larger than a frame: {} bytes", command.code,
                            command.body.size()));
  }
  return {};
}

Result<void> Connection::Impl::CheckCall(const RemotingCommand& request) const {
  RMQ_TRY(CheckSend(request));
  if (calls_.size() < options_.max_pending_calls) return {};
  return Fail(ErrorCode::kResourceExhausted,
              fmt::format("{} owes {} answers", peer_.ToString(), calls_.size()));
}

Result<void> Connection::Impl::SendOneway(RemotingCommand request) {
  RMQ_TRY(CheckSend(request));
  request.opaque = NextOpaque();
  request.flag |= RemotingCommand::kOnewayFlag;
  Send(std::move(request), {});
  return {};
}

// REQUIRES: CheckCall has just allowed it.
int32_t Connection::Impl::BeginCall(RemotingCommand&& request, Done done, bool from_fiber) {
  while (calls_.contains(NextOpaque())) continue;
  request.opaque = last_opaque_;
  request.flag &= ~(RemotingCommand::kResponseFlag | RemotingCommand::kOnewayFlag);
  const auto [call, added] =
      calls_.try_emplace(last_opaque_, *this, last_opaque_, std::move(done), from_fiber);
  RMQ_ASSERT(added);
  calls_in_order_.PushBack(call->second);
  if (options_.close_when_silent && request.request_code() == wire::RequestCode::kPullMessage) {
    call->second.may_be_held = true;
    if (!asking_.armed()) ArmAsking(executor_.Now() + kSilenceBeforeAsking);
  }
  Send(std::move(request), {});
  return last_opaque_;
}

Result<RemotingCommand> Connection::Impl::Call(Context& ctx, RemotingCommand request) {
  RMQ_TRY(ctx.Check());
  const auto keep = self_->shared_from_this();
  RMQ_TRY(WaitForRoom(ctx));
  std::optional<Result<RemotingCommand>> answer;
  runtime::Waiter waiter(ctx);
  RMQ_TRY(CheckCall(request));
  const auto done = [&](Result<RemotingCommand> result) {
    answer = std::move(result);
    waiter.Wake();
  };
  const int32_t opaque = BeginCall(std::move(request), done, /*from_fiber=*/true);
  // Also when the fiber is unwound: the call must not outlive what it refers to.
  struct Forgetter {
    Impl& impl;
    int32_t opaque;
    ~Forgetter() { impl.Forget(opaque); }
  } forgetter{*this, opaque};
  const Tick began = executor_.Now();
  Result<void> waited = waiter.Wait();
  if (waited.has_value()) return *std::move(answer);
  Forget(opaque);
  RMQ_SOMETIMES("remoting: a call runs out of time",
                waited.error().code() == ErrorCode::kDeadlineExceeded);
  RMQ_SOMETIMES("remoting: a call is cancelled", waited.error().code() == ErrorCode::kCancelled);
  // Not by the error: a TaskGroup cancels its fibers at its deadline.
  if (executor_.Now() >= ctx.deadline()) CloseIfSilentSince(began);
  return Fail(std::move(waited).error());
}

void Connection::Impl::CallAsync(RemotingCommand&& request, nanoseconds timeout, Done done) {
  const Result<void> possible = CheckCall(request);
  if (!possible.has_value()) return DeferDone(std::move(done), Fail(possible.error()));
  const int32_t opaque = BeginCall(std::move(request), std::move(done), /*from_fiber=*/false);
  executor_.ArmTimer(calls_.at(opaque), executor_.Now() + timeout);
}

void Connection::Impl::PendingCall::Expired(TimerNode& node) {
  auto& call = static_cast<PendingCall&>(node);
  Impl& owner = call.owner;
  const Tick began = call.began;
  const auto keep = owner.self_->shared_from_this();
  RMQ_REACHED("remoting: a call without a fiber runs out of time");
  owner.EndCall(call, Fail(ErrorCode::kDeadlineExceeded));
  owner.CloseIfSilentSince(began);
}

// CONN-13. While we don't read ourselves, silence means nothing.
void Connection::Impl::CloseIfSilentSince(Tick began) {
  if (!options_.close_when_silent || closed_ || paused_ || line_->last_received() > began) return;
  if (executor_.Now() - began < kSuspiciousSilence) return;
  RMQ_REACHED("remoting: a connection is given up since the peer is silent");
  RMQ_LOG(runtime_.log(), kInfo, "remoting",
          "connection {} to {} closed: a call got no response, and nothing else arrived "
          "either",
          id_, peer_.ToString());
  Close(ErrorCode::kConnectionReset);
}

void Connection::Impl::ArmAsking(Tick when) {
  asking_.Arm(when, [connection = self_->weak_from_this()] {
    if (const auto keep = connection.lock()) keep->impl_->AskIfSilent();
  });
}

// CONN-16. Any answer will do. No question is asked behind another call, which may be a long upload
// and has a deadline of its own.
void Connection::Impl::AskIfSilent() {
  if (closed_ || calls_.empty()) return;
  const Tick due =
      std::max(line_->last_received(), calls_in_order_.front().began) + kSilenceBeforeAsking;
  if (executor_.Now() < due) return ArmAsking(due);
  ArmAsking(executor_.Now() + kSilenceBeforeAsking);
  const auto is_held = [](const auto& call) { return call.second.may_be_held; };
  if (outbound_bytes() > 0 || !std::ranges::all_of(calls_, is_held)) return;
  RemotingCommand question = wire::MakeRequest(wire::RequestCode::kCheckClientConfig);
  question.body = Bytes::Copy("{}");
  CallAsync(std::move(question), kTimeToShowLife, [](const Result<RemotingCommand>&) {});
}

void Connection::Impl::EndCall(PendingCall& call, Result<RemotingCommand> result) {
  Done done = std::move(call.done);
  const bool inline_done = call.inline_done;
  Forget(call.opaque);
  if (inline_done) return done(std::move(result));
  DeferDone(std::move(done), std::move(result));
}

void Connection::Impl::DeferDone(Done done, Result<RemotingCommand> result) {
  ++deferred_done_;
  executor_.Defer([keep = self_->shared_from_this(), done = std::move(done),
                   result = std::move(result)]() mutable {
    done(std::move(result));
    --keep->impl_->deferred_done_;
  });
}

// CONN-3.
void Connection::Impl::DeliverAnswer(RemotingCommand&& answer) {
  const auto found = calls_.find(answer.opaque);
  if (found == calls_.end()) {
    RMQ_REACHED("remoting: an answer comes too late");
    ++unmatched_answers_;
    return;
  }
  // We are in a function of the run queue already, with nothing of ours half done: no need to
  // defer, which would cost an allocation for each answer.
  Done done = std::move(found->second.done);
  calls_.erase(found);
  done(std::move(answer));
}

void Connection::Impl::FailCalls(ErrorCode reason) {
  while (!calls_in_order_.empty()) {
    RMQ_REACHED("remoting: a connection ends before its answers");
    EndCall(calls_in_order_.front(), Fail(reason, fmt::format("the connection to {} ended{}",
                                                              peer_.ToString(), tls_failure_)));
  }
}

void Connection::Impl::WaitForCallbacks(Context& ctx) {
  RMQ_ASSERT(closed_);
  while (deferred_done_ > 0) {
    runtime::Waiter waiter(ctx);
    executor_.Defer([&waiter] { waiter.Wake(); });
    waiter.WaitForWake();
  }
}

// --- the end ---

void Connection::Impl::Close(ErrorCode reason) {
  if (closed_) return;
  closed_ = true;
  const auto keep = self_->shared_from_this();
  asking_.Disarm();
  own_line_ = nullptr;
  away_line_ = nullptr;
  line_->Close();
  if (options_.budget != nullptr) options_.budget->responses().Update(*this, 0);
  room_.NotifyAll();
  FailCalls(reason);
  handler_.ConnectionClosed(*self_);
  // Not at once: we may be in a callback of the line.
  executor_.Defer([keep] { keep->impl_->line_.reset(); });
}

void Connection::Impl::CloseAfterWrites(ErrorCode reason) {
  if (closed_ || ending_) return;
  ending_ = true;
  room_.NotifyAll();
  FailCalls(reason);
  line_->EndAfterWrites();
}

// --- the face ---

Connection::Connection(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Connection::~Connection() = default;

std::shared_ptr<Connection> Connection::Start(runtime::Runtime& runtime, Executor& executor,
                                              std::unique_ptr<runtime::Stream> stream,
                                              RequestHandler& handler, ConnectionOptions options) {
  std::shared_ptr<Connection> connection(
      new Connection(std::make_unique<Impl>(runtime, executor, *stream, handler, options)));
  connection->impl_->Start(*connection, std::move(stream));
  return connection;
}
std::shared_ptr<Connection> Connection::Start(runtime::Runtime& runtime,
                                              std::unique_ptr<runtime::Stream> stream,
                                              RequestHandler& handler, ConnectionOptions options) {
  return Start(runtime, runtime.executor(), std::move(stream), handler, options);
}

void Connection::Reply(const RemotingCommand& request, RemotingCommand response,
                       std::vector<Bytes> body) {
  if (request.IsOneway() || closed()) return;  // CONN-4
  // CURSOR-8: Go's client takes any response for a success, and keeps the message after a timeout.
  if (request.request_code() == wire::RequestCode::kConsumerSendMsgBack &&
      request.language == wire::LanguageCode::kGo &&
      response.response_code() != wire::ResponseCode::kSuccess) {
    return;
  }
  const size_t body_size = BodySize(response, body);
  if (!FitsAFrame(response, body_size, impl_->handler_.MaxFrameSize())) {
    response =
        wire::MakeResponse(request, wire::ResponseCode::kSystemError,
                           fmt::format("the response is larger than a frame: {} bytes", body_size));
    body.clear();
  }
  response.opaque = request.opaque;
  response.flag |= RemotingCommand::kResponseFlag;
  impl_->Send(std::move(response), std::move(body));
}

std::string& Connection::Tail() {
  return impl_->line_->Tail();
}
void Connection::Appended(size_t size) {
  impl_->line_->Appended(size);
  impl_->PauseOrResume();
}

Result<RemotingCommand> Connection::Call(Context& ctx, RemotingCommand request) {
  return impl_->Call(ctx, std::move(request));
}
void Connection::CallAsync(RemotingCommand request, nanoseconds timeout, Done done) {
  impl_->CallAsync(std::move(request), timeout, std::move(done));
}
Result<void> Connection::SendOneway(RemotingCommand request) {
  return impl_->SendOneway(std::move(request));
}

void Connection::Close(ErrorCode reason) {
  impl_->Close(reason);
}
void Connection::CloseAfterWrites(ErrorCode reason) {
  impl_->CloseAfterWrites(reason);
}
void Connection::WaitForCallbacks(Context& ctx) {
  impl_->WaitForCallbacks(ctx);
}

bool Connection::closed() const {
  return impl_->closed_;
}
bool Connection::over() const {
  return impl_->closed_ || impl_->executor_.dead();
}
Endpoint Connection::local() const {
  return impl_->local_;
}
Endpoint Connection::peer() const {
  return impl_->peer_;
}
void Connection::MarkForwarded(Endpoint client) {
  impl_->peer_ = client;
  impl_->forwarded_ = true;
}
void Connection::SetStranger(bool is_stranger) {
  impl_->is_stranger_ = is_stranger;
}
bool Connection::is_stranger() const {
  return impl_->is_stranger_;
}
void Connection::SetSignatureCheck(const wire::SignatureCheckPtr& check) {
  impl_->signature_check_ = check;
}
void Connection::ShareBadFrameLog(BadFrameLog& log) {
  impl_->shared_log_ = &log;
}
size_t Connection::buffered_bytes() const {
  return impl_->closed_ ? 0 : impl_->line_->inbound_bytes() + impl_->line_->outbound_bytes();
}
bool Connection::forwarded() const {
  return impl_->forwarded_;
}
bool Connection::encrypted() const {
  return impl_->own_line_ == nullptr ? impl_->encrypted_ : impl_->own_line_->encrypted();
}
uint64_t Connection::id() const {
  return impl_->id_;
}
size_t Connection::outbound_bytes() const {
  return impl_->outbound_bytes();
}
bool Connection::HasRoomForAnswer() const {
  MemoryBudget* const budget = impl_->options_.budget;
  return !impl_->backlogged_ && (budget == nullptr || !budget->responses().exhausted());
}
void Connection::SetThrottled(bool throttled) {
  if (std::exchange(impl_->throttled_, throttled) != throttled && !over()) impl_->PauseOrResume();
}
bool Connection::IsReadyForCall() const {
  return !impl_->closed_ && !impl_->ending_ && impl_->has_room() && !impl_->turns_.locked();
}
size_t Connection::pending_calls() const {
  return impl_->calls_.size();
}
uint64_t Connection::unmatched_answers() const {
  return impl_->unmatched_answers_;
}

}  // namespace rmq::remoting
