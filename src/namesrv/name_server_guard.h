// Who may ask a NameServer what (ACCESS-16, ACCESS-21). One executor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/refusal_log.h"
#include "access/signature.h"
#include "namesrv/name_server_config.h"
#include "namesrv/route_table.h"
#include "remoting/client.h"
#include "remoting/request.h"

namespace rmq::namesrv {

enum class Rule : uint8_t {
  kLookup,     // open to anybody, or with routeAuthenticationEnabled to the users of the brokers
  kSuperUser,  // a user in the NameServer's configuration
};

class NameServerGuard {
 public:
  using Refusal = std::optional<wire::RemotingCommand>;

  // All outlive it. `client` signs as the inner user.
  NameServerGuard(runtime::Runtime& runtime, const NameServerConfig& config,
                  const RouteTable& routes, remoting::Client& client);

  // Empty: the request is served, unless it NeedsBroker.
  Refusal RefusalOf(Rule rule, const remoting::Request& request);
  // Whether a lookup that RefusalOf has passed must also pass CheckAtBroker.
  [[nodiscard]] bool NeedsBroker(const remoting::Request& request) const;
  Refusal CheckAtBroker(Context& ctx, const remoting::Request& request);
  void ConnectionClosed(uint64_t id) { checked_until_.erase(id); }

 private:
  bool IsOfSuperUser(const wire::RemotingCommand& request);
  [[nodiscard]] std::vector<BrokerAddress> BrokersToAsk(const wire::RemotingCommand& request) const;
  void NoteAuthenticated(remoting::Connection& connection);
  Refusal Refuse(const remoting::Request& request, std::string_view logged,
                 std::string_view remark);

  runtime::Clock& clock_;
  const NameServerConfig& config_;
  const RouteTable& routes_;
  remoting::Client& client_;
  std::vector<std::pair<std::string, access::SigningKey>> super_users_;
  std::map<uint64_t, Tick> checked_until_;  // by the id of an authenticated connection
  access::RefusalLog log_;
};

}  // namespace rmq::namesrv
