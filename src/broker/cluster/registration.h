// Registration keeps the broker known to every NameServer: all its topics every
// registerNameServerPeriod, at once after a topic changed, and soon after a NameServer came back. A
// broker with many topics tells our NameServers of a change without the other topics.
//
// One fiber for each NameServer, so that a dead one delays no other (museum M25).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/cluster/announcements.h"
#include "broker/cluster/filter_servers.h"
#include "broker/cluster/replication.h"
#include "broker/cluster/server_trust.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/tables/topics.h"
#include "remoting/client.h"

namespace rmq::broker {

// The broker's connections to NameServers and other brokers. A NameServer drops the broker's routes
// when its connection ends, so a DLedger member keeps one link through its changes of role.
class NameServerLink final : private remoting::RequestHandler {
 public:
  NameServerLink(runtime::Runtime& runtime, const access::Credentials& inner_user);

  // To be closed before the link dies.
  remoting::Client& client() { return client_; }
  runtime::Condition& lost() { return lost_; }

 private:
  void HandleRequest(const ConnectionPtr& connection, wire::RemotingCommand request) override {
    connection->Reply(request,
                      wire::MakeResponse(request, wire::ResponseCode::kRequestCodeNotSupported));
  }
  void ConnectionClosed(remoting::Connection&) override { lost_.NotifyAll(); }

  runtime::Condition lost_;
  remoting::Client client_;
};

class Registration {
 public:
  // All outlive it.
  Registration(const LocalBroker& self, Topics& topics, Announcements& announcements,
               const Replication& replication, FilterServers& filter_servers, NameServerLink& link);

  // Spawns the fibers into `gate`.
  void Start(runtime::Gate& gate);
  // Tells all NameServers that the broker leaves; at most until the deadline of `ctx`. After the
  // gate has been closed.
  void UnregisterEverywhere(Context& ctx);

 private:
  void FollowConfiguration(Context& ctx, runtime::Gate& gate);
  // Sets `wanted_`, or leaves it as it is.
  Result<void> LookUpWanted(Context& ctx);
  void Unregister(Context& ctx, const std::string& name_server) const;
  void AwaitSuccessor(Context& ctx, const std::string& name_server);
  // BROKER-135.
  bool leaves_routes() const { return replication_.is_stopping() && !self_.role.master(); }
  bool IsToKnow(const std::string& name_server) const {
    return wanted_.contains(name_server) && !leaves_routes();
  }
  // Until `ctx` ends or `name_server` is no longer to know this broker.
  void KeepRegistered(Context& ctx, const std::string& name_server);
  void NotifyWhenLost(Context& ctx);
  void Tell(const std::string& name_server, const Result<void>& registered) const;
  // All topics as a NameServer takes them.
  struct Encoded {
    wire::DataVersion version;
    Bytes body;
    int32_t body_crc32 = 0;
    bool compressed = false;
  };
  void TryConnection(const std::string& name_server);
  // What a NameServer has taken.
  struct Taken {
    wire::DataVersion version;
    bool takes_changes = false;
  };
  // `before` is empty if the NameServer is to get all topics.
  Result<Taken> Register(Context& ctx, const std::string& name_server, std::optional<Taken> before);
  Result<Taken> Send(Context& ctx, const std::string& name_server, const Encoded& topics,
                     std::optional<wire::DataVersion> changes_since);
  Result<Encoded> Encode(Context& ctx, wire::TopicConfigSerializeWrapper topics) const;
  wire::RemotingCommand RegisterRequest(const Encoded& topics) const;

  const LocalBroker& self_;
  Topics& topics_;
  Announcements& announcements_;
  const Replication& replication_;
  FilterServers& filter_servers_;
  remoting::Client& client_;
  NameServerLink& link_;
  ServerTrust trust_{self_.runtime, self_.config.access};
  // The addresses of each entry of namesrvAddr, at its last successful look-up.
  std::map<std::string, std::set<std::string>> resolved_;
  std::set<std::string> wanted_;        // by the configuration
  std::set<std::string> name_servers_;  // with a fiber
  std::optional<Encoded> encoded_;      // for the next NameServer, and the next period
};

}  // namespace rmq::broker
