// Forwarder passes the requests of a replica's clients on to the master, and the master's answers
// and requests back (HA-80 to HA-83, spec/ha/forwarding.md).
//
// Each client connection gets a tunnel: a connection of its own to the master. So the master keeps
// group members, readers and their addresses as it does for a client that is connected directly.
// One executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "access/signature.h"
#include "broker/cluster/pull_detours.h"
#include "remoting/connection.h"
#include "runtime/gate.h"

namespace rmq::broker {

// A request that no handler has taken yet.
struct PendingRequest {
  std::shared_ptr<remoting::Connection> connection;
  wire::RemotingCommand command;
  Tick arrived;
  uint64_t number = 0;  // in the order of arrival
  bool was_held = false;

  void Refuse(wire::ResponseCode code, std::string remark) const;
};

// If `request` is the first one of a tunnel: the address of the client.
std::optional<Endpoint> ClientOfTunnel(const wire::RemotingCommand& request);

class Forwarder final : private remoting::RequestHandler {
 public:
  // Called with a request that the master has certainly not carried out.
  using Returned = std::function<void(PendingRequest)>;

  // `clients` is the handler of the client connections. All references outlive it.
  Forwarder(runtime::Runtime& runtime, const remoting::RequestHandler& clients,
            const PullDetours& detours, access::Signer sign, Returned returned)
      : runtime_(runtime),
        clients_(clients),
        detours_(detours),
        sign_(std::move(sign)),
        returned_(std::move(returned)) {}

  // False, and `request` unchanged: its tunnel to `master` is not open yet; try again.
  bool Forward(PendingRequest& request, const std::string& master, int64_t term);
  // For a heartbeat or an UNREGISTER_CLIENT that the replica serves itself: the master gets a copy.
  void Copy(const PendingRequest& request);
  void ClientClosed(const remoting::Connection& client);
  // Closes the tunnels that are idle, lead elsewhere than to `master`, or are of another term. Call
  // it periodically while there are tunnels.
  void Sweep(const std::string& master, int64_t term);
  [[nodiscard]] bool has_tunnels() const { return !tunnels_.empty(); }
  // Waits for the answers to all but pulls, at most until the deadline of `ctx`, and closes all
  // tunnels. No callback comes after it returns.
  void CloseTunnels(Context& ctx);

 private:
  struct Tunnel {
    std::shared_ptr<remoting::Connection> client;
    std::string master;
    int64_t term = 0;
    std::shared_ptr<remoting::Connection> upstream;  // null until it is connected
    bool connecting = false;
    Tick last_used;
    Tick paused_until;
    std::optional<Tick> close_at;  // It takes no more requests.
  };
  using TunnelPtr = std::shared_ptr<Tunnel>;
  // What a new tunnel repeats of a client connection. A signed heartbeat can't be edited, so the
  // requests that leave its groups follow it.
  struct Memberships {
    std::vector<wire::RemotingCommand> requests;  // The first is the last full heartbeat.
    std::string client_id;
    std::vector<std::string> consumer_groups;  // that the client has not left
    std::vector<std::string> producer_groups;
  };

  void NoteHeartbeat(const PendingRequest& request);
  void NoteUnregister(const PendingRequest& request);
  void Connect(Context& ctx, Tunnel& tunnel);
  void Finish(Tunnel& tunnel, PendingRequest request, Result<wire::RemotingCommand> answer);
  void FinishUnanswered(const PendingRequest& request, const Error& why);
  [[nodiscard]] TunnelPtr FindOpen(const remoting::Connection& client) const;

  void HandleRequest(const std::shared_ptr<remoting::Connection>& upstream,
                     wire::RemotingCommand request) override;
  void ConnectionClosed(remoting::Connection& upstream) override;
  [[nodiscard]] uint32_t MaxFrameSize() const override { return clients_.MaxFrameSize(); }

  runtime::Runtime& runtime_;
  const remoting::RequestHandler& clients_;
  const PullDetours& detours_;
  const access::Signer sign_;  // as the inner user; may be empty
  const Returned returned_;
  std::multimap<uint64_t, TunnelPtr> tunnels_;   // by the client connection's id
  std::map<uint64_t, TunnelPtr> by_upstream_;    // by the upstream connection's id
  std::map<uint64_t, Memberships> memberships_;  // by the client connection's id
  size_t calls_ = 0;                             // whose callbacks have not come yet
  size_t pulls_ = 0;                             // among them
  std::optional<runtime::Gate> connecting_{std::in_place};
};

}  // namespace rmq::broker
