#include "remoting/server.h"

#include <map>
#include <ranges>
#include <vector>

#include "base/assert.h"
#include "runtime/acceptor.h"
#include "runtime/mutex.h"
#include "runtime/secure_network.h"

namespace rmq::remoting {

using runtime::Executor;

constexpr seconds kStrangerTimeout{10};
constexpr size_t kMostBytesOfStrangers = size_t{64} << 20;
constexpr size_t kFreeBytesOfAStranger = 16 << 10;
constexpr milliseconds kStrangerSweepInterval{50};

class Server::Impl : public RequestHandler {
 public:
  Impl(runtime::Runtime& runtime, Executor& executor, std::unique_ptr<runtime::Listener> listener,
       RequestHandler& handler, ServerOptions options)
      : runtime_(runtime),
        executor_(executor),
        local_(listener->local()),
        listener_(std::move(listener)),
        handler_(handler),
        options_(options),
        sweep_(executor) {}
  ~Impl() override { RMQ_ASSERT((connections_.empty() && !listener_) || executor_.dead()); }

  void Start() {
    executor_.Spawn(gate_, "accept", [this](Context& ctx) { AcceptAll(ctx); });
  }
  void StopAccepting(Context& ctx) {
    gate_.Close(ctx);
    listener_.reset();
  }
  void Close(Context& ctx);

  void HandleRequest(const std::shared_ptr<Connection>& connection,
                     wire::RemotingCommand request) override {
    handler_.HandleRequest(connection, std::move(request));
  }
  void ConnectionClosed(Connection& connection) override {
    connections_.erase(connection.id());
    strangers_.erase(connection.id());
    const auto count = counts_.find(addresses_.extract(connection.id()).mapped());
    if (--count->second == 0) counts_.erase(count);
    handler_.ConnectionClosed(connection);
    if (connections_.empty()) all_closed_.NotifyAll();
  }
  uint32_t MaxFrameSize() const override { return handler_.MaxFrameSize(); }

 private:
  friend class Server;
  void AcceptAll(Context& ctx);
  bool Admit(std::unique_ptr<runtime::Stream> stream);
  void SweepStrangers();

  runtime::Runtime& runtime_;
  Executor& executor_;
  const Endpoint local_;
  std::unique_ptr<runtime::Listener> listener_;
  RequestHandler& handler_;
  const ServerOptions options_;
  std::map<uint64_t, std::shared_ptr<Connection>> connections_;  // by id
  std::map<uint64_t, IpAddress> addresses_;  // as accepted: a forwarded connection changes its peer
  std::map<IpAddress, size_t> counts_;
  std::map<uint64_t, Tick> strangers_;  // since when
  runtime::Timer sweep_;
  runtime::Condition all_closed_;
  runtime::Gate gate_;
};

void Server::Impl::AcceptAll(Context& ctx) {
  runtime::AcceptAll(ctx, *listener_, runtime_.log(),
                     {.area = "remoting",
                      .pause = options_.accept_pause,
                      .admit = std::bind_front(&Impl::Admit, this)});
}

bool Server::Impl::Admit(std::unique_ptr<runtime::Stream> stream) {
  if (connections_.size() >= options_.max_connections) return false;
  const IpAddress address = stream->peer().ip;
  if (const auto count = counts_.find(address);
      count != counts_.end() && count->second >= options_.max_connections_per_address)
    return false;
  auto connection =
      Connection::Start(runtime_, executor_, std::move(stream), *this, options_.connection);
  const uint64_t id = connection->id();
  ++counts_[address];
  addresses_.emplace(id, address);
  if (options_.limits_strangers) {
    connection->SetStranger(true);
    strangers_.emplace(id, executor_.Now());
    if (!sweep_.armed())
      sweep_.Arm(executor_.Now() + kStrangerSweepInterval, [this] { SweepStrangers(); });
  }
  connections_.emplace(id, std::move(connection));
  return true;
}

// ACCESS-18. The newest keep their room, so those who hold on to it can't keep a user out.
void Server::Impl::SweepStrangers() {
  std::erase_if(strangers_,
                [this](const auto& one) { return !connections_.at(one.first)->is_stranger(); });
  std::vector<std::shared_ptr<Connection>> ending;
  size_t bytes = 0;
  for (const auto& [id, since] : strangers_ | std::views::reverse) {
    const std::shared_ptr<Connection>& connection = connections_.at(id);
    const size_t held = connection->buffered_bytes();
    const bool is_large = held > kFreeBytesOfAStranger;
    if (is_large) bytes += held;
    if (executor_.Now() - since >= kStrangerTimeout || (is_large && bytes > kMostBytesOfStrangers))
      ending.push_back(connection);
  }
  for (const std::shared_ptr<Connection>& connection : ending) connection->Close();
  if (!strangers_.empty())
    sweep_.Arm(executor_.Now() + kStrangerSweepInterval, [this] { SweepStrangers(); });
}

// CONN-11.
void Server::Impl::Close(Context& ctx) {
  StopAccepting(ctx);
  // Each of these may end a connection and so change the map.
  std::map<uint64_t, std::shared_ptr<Connection>> open = connections_;
  for (const auto& [id, connection] : open) connection->CloseAfterWrites();
  Context grace = ctx.WithTimeout(options_.close_grace);
  while (!connections_.empty() && all_closed_.Wait(grace).has_value()) {
  }
  RMQ_SOMETIMES("remoting: a peer does not take its last answers", !connections_.empty());
  for (const auto& [id, connection] : open) connection->Close();
  sweep_.Disarm();
  RMQ_ASSERT(connections_.empty());
}

Server::Server(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Server::~Server() = default;

Result<std::unique_ptr<Server>> Server::Listen(Context& ctx, runtime::Runtime& runtime, Endpoint at,
                                               RequestHandler& handler, ServerOptions options) {
  RMQ_TRY(auto listener,
          runtime::ListenFor(ctx, runtime.network(), runtime::Protocol::kRemoting, at));
  std::unique_ptr<Server> server(new Server(
      std::make_unique<Impl>(runtime, ctx.executor(), std::move(listener), handler, options)));
  server->impl_->Start();
  return server;
}

Endpoint Server::local() const {
  return impl_->local_;
}
size_t Server::connection_count() const {
  return impl_->connections_.size();
}
void Server::Disconnect(uint64_t connection_id) {
  const auto found = impl_->connections_.find(connection_id);
  if (found == impl_->connections_.end()) return;
  const std::shared_ptr<Connection> connection = found->second;  // Close takes it out.
  connection->Close();
}
void Server::StopAccepting(Context& ctx) {
  impl_->StopAccepting(ctx);
}
void Server::Close(Context& ctx) {
  impl_->Close(ctx);
}

}  // namespace rmq::remoting
