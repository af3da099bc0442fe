#include "controller/controller_service.h"

#include <utility>

namespace rmq::controller {
namespace {

using remoting::Answer;
using remoting::Request;
using wire::RequestCode;

constexpr auto kHeartbeatRequest = static_cast<RequestCode>(raft::kHeartbeatCode);
// Each waits for the disk, or for an election, in a fiber of its own.
constexpr size_t kMostWaitingRequests = 4096;

Answer RefuseApacheBroker(Request& request) {
  return request.Refuse(wire::ResponseCode::kControllerInvalidRequest,
                        "this is a controller of rocketmq-cpp, which serves only brokers of "
                        "rocketmq-cpp. Apache's brokers need Apache's controller");
}

}  // namespace

Result<std::unique_ptr<ControllerService>> ControllerService::Start(Context& ctx,
                                                                    runtime::Runtime& runtime,
                                                                    const Host& host) {
  RMQ_TRY(Peers peers, PeersOf(host.config));
  RMQ_TRY(const Endpoint at, config::BindEndpoint(ctx, runtime.network(), host.port, peers.port));
  const std::string path = StorePathOf(host.config, host.home);
  RMQ_TRY(GroupStore store, GroupStore::Open(ctx, runtime.files(), path, peers.self));
  RMQ_TRY(auto stored, store.Load(ctx, runtime.log()));
  std::unique_ptr<ControllerService> service(
      new ControllerService(runtime, host, std::move(peers), std::move(store), std::move(stored)));

  remoting::ServerOptions options;
  options.connection.idle_timeout = seconds(host.port.idle_seconds);
  options.max_connections = static_cast<size_t>(host.port.max_connections);
  options.max_connections_per_address = static_cast<size_t>(host.port.max_connections_per_address);
  options.is_trusted_balancer = host.port.access.is_trusted_balancer;
  RMQ_TRY(service->server_, remoting::Server::Listen(ctx, runtime, at, *service, options));
  RMQ_LOG(runtime.log(), kInfo, "controller", "{} serves on {}, with {} broker names from {}",
          service->peers_.self, service->local().ToString(), service->groups_.All().size(), path);
  return service;
}

ControllerService::ControllerService(runtime::Runtime& runtime, const Host& host, Peers peers,
                                     GroupStore store, std::vector<StoredGroup> stored)
    : peers_(std::move(peers)),
      groups_(runtime.clock(), std::move(store), std::move(stored)),
      heartbeats_(runtime, host.config, peers_, groups_),
      dispatcher_(runtime, gate_, Requests(),
                  {.who = "controller", .max_in_fibers = kMostWaitingRequests, .refuse = {}}) {}

void ControllerService::Close(Context& ctx) {
  gate_.Close(ctx);
  server_->Close(ctx);
}

std::vector<remoting::RequestEntry> ControllerService::Requests() {
  const remoting::QuickHandler heartbeat = [this](Request& request) {
    return heartbeats_.Process(dispatcher_, request);
  };
  const remoting::QuickHandler of_apache = RefuseApacheBroker;
  return {
      {kHeartbeatRequest, heartbeat},

      {RequestCode::kBrokerHeartbeat, of_apache},
      {RequestCode::kControllerAlterSyncStateSet, of_apache},
      {RequestCode::kControllerRegisterBroker, of_apache},
      {RequestCode::kControllerGetReplicaInfo, of_apache},
      {RequestCode::kControllerGetNextBrokerId, of_apache},
      {RequestCode::kControllerApplyBrokerId, of_apache},
  };
}

}  // namespace rmq::controller
