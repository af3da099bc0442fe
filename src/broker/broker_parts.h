// What the request processors share. The daemon's function owns the parts; processors borrow them.
// All of it belongs to the broker's executor.
#pragma once

#include <fmt/format.h>

#include <string>

#include "base/endpoint.h"
#include "broker/cluster/announcements.h"
#include "broker/config/broker_config.h"
#include "broker/stats/broker_stats.h"
#include "broker/stats/dropped_messages.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/client_table.h"
#include "broker/tables/consumer_offsets.h"
#include "broker/tables/queue_locks.h"
#include "broker/tables/recovered_ends.h"
#include "broker/tables/subscription_groups.h"
#include "broker/tables/topics.h"
#include "config/settings.h"
#include "ha/shifts.h"
#include "remoting/dispatcher.h"
#include "runtime/runtime.h"
#include "store/message_store.h"

namespace rmq::broker {

using remoting::Answer;
using remoting::Request;

class Metadata;
class Peers;
class Replication;

struct BrokerParts {
  runtime::Runtime& runtime;
  BrokerConfig& config;
  config::Settings& settings;
  store::MessageStore& store;
  remoting::NetworkExecutors& network;
  Topics& topics;
  SubscriptionGroups& groups;
  ConsumerOffsets& offsets;
  ClientTable& clients;
  QueueLocks& queue_locks;
  RecoveredEnds& recovered_ends;
  DroppedMessages& dropped;
  BrokerStats& stats;
  TrafficStats& traffic_stats;
  Announcements& announcements;
  Metadata& metadata;     // owns the tables
  runtime::Gate& gate;    // of the fibers of requests that suspend
  Endpoint store_host;    // brokerIP1 and the listening port: part of message ids
  std::string host_name;  // brokerIP1 if it is a name
  Replication& replication;
  ha::Role role;                                 // of this shift
  std::vector<std::string> filter_servers = {};  // as NameServers are told
  Peers* peers = nullptr;                        // while requests are served

  WallTime now() const { return runtime.clock().WallNow(); }
  // What NameServers and clients are told (BROKER-66).
  std::string address() const {
    return host_name.empty() ? store_host.ToString()
                             : fmt::format("{}:{}", host_name, store_host.port);
  }
};

using ConnectionPtr = std::shared_ptr<remoting::Connection>;

// The code a client expects for an error of ours: kInvalidArgument is SYSTEM_ERROR, as in Java.
wire::ResponseCode ResponseCodeOf(const Error& error);
// The answer for an error of ours, with that code and the whole error.
wire::RemotingCommand RefuseFor(const Request& request, const Error& error);

}  // namespace rmq::broker
