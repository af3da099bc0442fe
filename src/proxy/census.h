// A Census is what one worker, or the whole proxy, has counted: clients, connections and calls.
// A plain value, which may pass from one thread to another. Rule METRICS-22.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "proxy/clients.h"
#include "remoting/request_stats.h"
#include "runtime/context.h"

namespace rmq::proxy {

// The texts have static storage.
struct CallKind {
  bool is_grpc = false;
  std::string_view request;  // "SendMessage", or for remoting "SEND_MESSAGE_V2"
  std::string_view answer;   // "OK", or "SUCCESS"
  std::string_view result;   // "success", "oneway" or "cancelled"
  bool is_long_poll = false;
  auto operator<=>(const CallKind&) const = default;
};
using CallTimes = std::map<CallKind, remoting::RequestStats::Times>;

// As in wire::ProxyClients.
struct ClientKind {
  std::string_view type;
  std::string group;
  std::string_view language;
  auto operator<=>(const ClientKind&) const = default;
};

inline constexpr std::string_view kProducerType = "producer";
inline constexpr std::string_view kConsumerType = "consumer";

struct Census {
  void Add(const Census& other);
  void AddCalls(const CallTimes& times);
  void AddClients(const Clients& table);

  [[nodiscard]] int64_t CountCalls() const;
  // Those that the proxy or a broker could not serve, through no fault of the client.
  [[nodiscard]] int64_t CountFailedCalls() const;

  CallTimes calls;
  std::map<ClientKind, int64_t> clients;
  int64_t grpc_connections = 0;
  int64_t remoting_connections = 0;
};

// Returns the sum of all workers. Fails if one of them does not answer in time.
using TakeCensus = std::function<Result<Census>(Context&)>;

}  // namespace rmq::proxy
