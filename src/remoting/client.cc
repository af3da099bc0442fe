#include "remoting/client.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <set>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "runtime/mutex.h"
#include "runtime/secure_network.h"

namespace rmq::remoting {

using runtime::Executor;
using wire::RemotingCommand;
using Done = UniqueFunction<void(Result<RemotingCommand>)>;

namespace {

// Nothing was sent: callers must not take it for a call whose outcome is unknown.
Error NotConnected(Error error, std::string_view address) {
  const std::string what = fmt::format("connect to {}", address);
  switch (error.code()) {
    case ErrorCode::kDeadlineExceeded:
      return Error(ErrorCode::kUnavailable, what + ": no response in time");
    case ErrorCode::kConnectionReset:  // "No route to host", too.
    case ErrorCode::kNotFound:         // The name of the host.
      return Error(ErrorCode::kUnavailable, fmt::format("{}: {}", what, error.message()));
    default:
      if (error.message().starts_with(what)) return error;
      return WithContext(std::move(error), what);
  }
}

bool SendsAway(const Result<RemotingCommand>& answer) {
  return answer.has_value() && answer->response_code() == wire::ResponseCode::kGoAway;
}

}  // namespace

class Client::Impl : public RequestHandler {
 public:
  Impl(runtime::Runtime& runtime, RequestHandler* handler, ClientOptions options)
      : runtime_(runtime), executor_(runtime.executor()), handler_(handler), options_(options) {}
  ~Impl() override { RMQ_ASSERT(closed_ || executor_.dead()); }

  Result<std::shared_ptr<Connection>> Reach(Context& ctx, std::string_view address);
  void CallAsync(std::string_view address, RemotingCommand&& request, nanoseconds timeout,
                 Done done);
  bool Connected(std::string_view address) const {
    const auto link = links_.find(address);
    return link != links_.end() && link->second.connection != nullptr;
  }
  bool IsReadyForCall(std::string_view address) const {
    const auto link = links_.find(address);
    return link != links_.end() && link->second.connection != nullptr &&
           link->second.connection->IsReadyForCall();
  }
  void Disconnect(std::string_view address);
  void CallEnded(Connection& connection, const Result<RemotingCommand>& answer);
  void Close(Context& ctx);
  bool closed() const { return closed_; }

  void HandleRequest(const std::shared_ptr<Connection>& connection,
                     RemotingCommand request) override;
  void ConnectionClosed(Connection& connection) override;
  uint32_t MaxFrameSize() const override {
    return handler_ == nullptr ? RequestHandler::MaxFrameSize() : handler_->MaxFrameSize();
  }

 private:
  // A call that came while the connection was being made.
  struct Queued {
    explicit Queued(Executor& executor) : timer(executor) {}
    RemotingCommand request;
    Tick deadline;
    Done done;  // empty once it was called
    runtime::Timer timer;
  };
  // One connect, shared by all who came while it went on.
  struct Attempt {
    std::optional<Result<std::shared_ptr<Connection>>> result;
    runtime::Condition ended;
    std::vector<std::shared_ptr<Queued>> queued;
  };
  // One of the two is set.
  struct Link {
    std::shared_ptr<Connection> connection;
    std::shared_ptr<Attempt> attempt;
  };

  std::shared_ptr<Attempt> StartConnecting(std::string_view address);
  void Connect(Context& ctx, const std::string& address, Attempt& attempt);
  Result<std::shared_ptr<Connection>> ConnectOnce(Context& ctx, const std::string& address);
  void CallOn(Connection& connection, RemotingCommand&& request, nanoseconds timeout, Done done);
  void Queue(Attempt& attempt, RemotingCommand request, nanoseconds timeout, Done done);
  void StartQueued(Attempt& attempt);
  void DeferDone(Done done, Result<RemotingCommand> result);

  runtime::Runtime& runtime_;
  Executor& executor_;
  RequestHandler* const handler_;
  const ClientOptions options_;
  bool closed_ = false;
  std::map<std::string, Link, std::less<>> links_;
  std::map<uint64_t, std::shared_ptr<Connection>> open_;  // by id; more than links_ while closing
  std::set<uint64_t> retired_;  // ids of those that only wait for their last answers
  runtime::Condition all_closed_;
  size_t deferred_done_ = 0;
  runtime::Gate gate_;
};

// --- connecting ---

Result<std::shared_ptr<Connection>> Client::Impl::Reach(Context& ctx, std::string_view address) {
  RMQ_TRY(ctx.Check());
  if (closed_) return Fail(ErrorCode::kClosed, "the client is closed");
  const auto link = links_.find(address);
  if (link != links_.end() && link->second.connection) return link->second.connection;
  RMQ_SOMETIMES("remoting: a call waits for a connect that is under way", link != links_.end());
  const std::shared_ptr<Attempt> attempt =
      link != links_.end() ? link->second.attempt : StartConnecting(address);
  while (!attempt->result.has_value()) {
    const Result<void> waited = attempt->ended.Wait(ctx);
    if (!waited.has_value()) return Fail(NotConnected(waited.error(), address));
  }
  return *attempt->result;
}

// CONN-12. The connect belongs to no caller: one that gives up must not take the others' connection
// along.
std::shared_ptr<Client::Impl::Attempt> Client::Impl::StartConnecting(std::string_view address) {
  auto attempt = std::make_shared<Attempt>();
  links_[std::string(address)].attempt = attempt;
  executor_.Spawn(gate_, "connect", [this, attempt, to = std::string(address)](Context& ctx) {
    Connect(ctx, to, *attempt);
  });
  return attempt;
}

void Client::Impl::Connect(Context& ctx, const std::string& address, Attempt& attempt) {
  Context limited = ctx.WithTimeout(options_.connect_timeout);
  Result<std::shared_ptr<Connection>> made = ConnectOnce(limited, address);
  RMQ_SOMETIMES("remoting: a connect fails", !made.has_value());
  if (!made.has_value()) made = Fail(NotConnected(std::move(made).error(), address));

  if (made.has_value()) {
    links_[address] = {.connection = *made, .attempt = nullptr};
  } else {
    links_.erase(address);
  }
  attempt.result = std::move(made);
  attempt.ended.NotifyAll();
  StartQueued(attempt);
}

Result<std::shared_ptr<Connection>> Client::Impl::ConnectOnce(Context& ctx,
                                                              const std::string& address) {
  RMQ_TRY(auto stream,
          runtime::DialFor(ctx, runtime_.network(), runtime::Protocol::kRemoting, address));
  auto connection =
      Connection::Start(runtime_, executor_, std::move(stream), *this, options_.connection);
  open_.emplace(connection->id(), connection);
  return connection;
}

// --- calls without a fiber ---

void Client::Impl::CallAsync(std::string_view address, RemotingCommand&& request,
                             nanoseconds timeout, Done done) {
  if (closed_) {
    executor_.Defer([done = std::move(done)]() mutable {
      done(Fail(ErrorCode::kClosed, "the client is closed"));
    });
    return;
  }
  if (RMQ_BUGGIFY_WITH(kFailure, "remoting: a call without a fiber is not sent")) {
    DeferDone(std::move(done), Fail(ErrorCode::kConnectionReset, "buggify"));
    return;
  }
  const auto link = links_.find(address);
  if (link != links_.end() && link->second.connection) {
    return CallOn(*link->second.connection, std::move(request), timeout, std::move(done));
  }
  const std::shared_ptr<Attempt> attempt =
      link != links_.end() ? link->second.attempt : StartConnecting(address);
  Queue(*attempt, std::move(request), timeout, std::move(done));
}

void Client::Impl::CallOn(Connection& connection, RemotingCommand&& request, nanoseconds timeout,
                          Done done) {
  connection.CallAsync(std::move(request), timeout,
                       [this, weak = connection.weak_from_this(),
                        done = std::move(done)](Result<RemotingCommand>&& answer) mutable {
                         // The callbacks of a closed connection may outlive the client.
                         if (const auto used = weak.lock(); used && !used->closed())
                           CallEnded(*used, answer);
                         done(std::move(answer));
                       });
}

void Client::Impl::Queue(Attempt& attempt, RemotingCommand request, nanoseconds timeout,
                         Done done) {
  if (attempt.queued.size() >= options_.connection.max_pending_calls) {
    return DeferDone(std::move(done), Fail(ErrorCode::kResourceExhausted, "too many calls"));
  }
  auto queued = std::make_shared<Queued>(executor_);
  queued->request = std::move(request);
  queued->deadline = executor_.Now() + timeout;
  queued->done = std::move(done);
  queued->timer.Arm(queued->deadline, [this, waiting = std::weak_ptr(queued)] {
    const auto late = waiting.lock();
    if (!late || !late->done) return;
    RMQ_REACHED("remoting: a call runs out of time before its connect ends");
    DeferDone(std::move(late->done), Fail(ErrorCode::kUnavailable, "not connected in time"));
    late->done = nullptr;
  });
  attempt.queued.push_back(std::move(queued));
}

void Client::Impl::StartQueued(Attempt& attempt) {
  for (const std::shared_ptr<Queued>& queued : std::exchange(attempt.queued, {})) {
    if (!queued->done) continue;
    queued->timer.Disarm();
    Done done = std::exchange(queued->done, nullptr);
    if (attempt.result->has_value()) {
      CallOn(*attempt.result->value(), std::move(queued->request),
             queued->deadline - executor_.Now(), std::move(done));
    } else {
      RMQ_REACHED("remoting: a waiting call fails with its connect");
      DeferDone(std::move(done), Fail(attempt.result->error()));
    }
  }
}

void Client::Impl::DeferDone(Done done, Result<RemotingCommand> result) {
  ++deferred_done_;
  executor_.Defer([this, done = std::move(done), result = std::move(result)]() mutable {
    done(std::move(result));
    --deferred_done_;
  });
}

// --- what servers send, and the end ---

void Client::Impl::HandleRequest(const std::shared_ptr<Connection>& connection,
                                 RemotingCommand request) {
  if (handler_ != nullptr) return handler_->HandleRequest(connection, std::move(request));
  connection->Reply(
      request, wire::MakeResponse(request, wire::ResponseCode::kRequestCodeNotSupported,
                                  fmt::format(" request type {} not supported", request.code)));
}

void Client::Impl::ConnectionClosed(Connection& connection) {
  for (auto link = links_.begin(); link != links_.end(); ++link) {
    if (link->second.connection.get() != &connection) continue;
    links_.erase(link);
    break;
  }
  open_.erase(connection.id());
  retired_.erase(connection.id());
  if (handler_ != nullptr) handler_->ConnectionClosed(connection);
  if (open_.empty()) all_closed_.NotifyAll();
}

void Client::Impl::Disconnect(std::string_view address) {
  const auto link = links_.find(address);
  if (link == links_.end() || !link->second.connection) return;
  const std::shared_ptr<Connection> connection = link->second.connection;
  connection->Close();
}

// CLIENT-3: after GO_AWAY later calls make a new connection. The old one ends with its last call.
void Client::Impl::CallEnded(Connection& connection, const Result<RemotingCommand>& answer) {
  if (SendsAway(answer) && !connection.closed()) {
    RMQ_REACHED("remoting: a server sends us away");
    std::erase_if(links_,
                  [&](const auto& link) { return link.second.connection.get() == &connection; });
    retired_.insert(connection.id());
  }
  if (retired_.contains(connection.id()) && connection.pending_calls() == 0) connection.Close();
}

void Client::Impl::Close(Context& ctx) {
  closed_ = true;
  gate_.Close(ctx);
  const std::map<uint64_t, std::shared_ptr<Connection>> open = open_;
  for (const auto& [id, connection] : open) connection->CloseAfterWrites(ErrorCode::kCancelled);
  Context grace = ctx.WithTimeout(options_.close_grace);
  while (!open_.empty() && all_closed_.Wait(grace).has_value()) {
  }
  for (const auto& [id, connection] : open) {
    connection->Close(ErrorCode::kCancelled);
    connection->WaitForCallbacks(ctx);
  }
  while (deferred_done_ > 0) {
    runtime::Waiter waiter(ctx);
    executor_.Defer([&waiter] { waiter.Wake(); });
    waiter.WaitForWake();
  }
}

// --- the face ---

Client::Client(runtime::Runtime& runtime, RequestHandler* handler, ClientOptions options)
    : impl_(std::make_unique<Impl>(runtime, handler, options)) {}
Client::~Client() = default;

Result<RemotingCommand> Client::Call(Context& ctx, std::string_view address,
                                     RemotingCommand request) {
  RMQ_BUGGIFY_FAILURE("remoting: a call is not sent");
  RMQ_TRY(const std::shared_ptr<Connection> connection, impl_->Reach(ctx, address));
  if (sign_) sign_(request);
  Result<RemotingCommand> answer = connection->Call(ctx, request);
  // The connection broke while this waited for its turn. It is the client's own end that is final.
  if (!answer.has_value() && answer.error().code() == ErrorCode::kClosed && !impl_->closed()) {
    answer = Fail(ErrorCode::kUnavailable, answer.error().message());
  }
  impl_->CallEnded(*connection, answer);
  RMQ_BUGGIFY_PAUSE(ctx, "remoting: a response is late");
  RMQ_BUGGIFY_FAILURE("remoting: a response is lost");
  if (!SendsAway(answer)) return answer;
  const Result<std::shared_ptr<Connection>> other = impl_->Reach(ctx, address);
  RMQ_SOMETIMES("remoting: who was sent away finds nobody", !other.has_value());
  return other.has_value() ? (*other)->Call(ctx, std::move(request)) : std::move(answer);
}
void Client::CallAsync(std::string_view address, RemotingCommand request, nanoseconds timeout,
                       Done done) {
  if (sign_) sign_(request);
  impl_->CallAsync(address, std::move(request), timeout, std::move(done));
}
Result<void> Client::SendOneway(Context& ctx, std::string_view address, RemotingCommand request) {
  RMQ_TRY(const std::shared_ptr<Connection> connection, impl_->Reach(ctx, address));
  if (sign_) sign_(request);
  return connection->SendOneway(std::move(request));
}
bool Client::Connected(std::string_view address) const {
  return impl_->Connected(address);
}
bool Client::IsReadyForCall(std::string_view address) const {
  return impl_->IsReadyForCall(address);
}

void Client::Disconnect(std::string_view address) {
  impl_->Disconnect(address);
}
void Client::Close(Context& ctx) {
  impl_->Close(ctx);
}

}  // namespace rmq::remoting
