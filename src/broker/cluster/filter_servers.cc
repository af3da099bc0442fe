#include "broker/cluster/filter_servers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include "config/address_faults.h"
#include "wire/filter_server_headers.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostFilterServers = 64;
constexpr size_t kLongestAddress = 260;  // a host's name and a port
constexpr seconds kFilterServerLease{30};
constexpr seconds kFilterServerScan{10};

}  // namespace

Answer FilterServers::Register(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::RegisterFilterServerRequestHeader>());
  const std::string& address = header.filter_server_addr;
  if (address.size() > kLongestAddress || !config::IsHostAndPort(address)) {
    return Fail(ErrorCode::kInvalidArgument, "filterServerAddr is not host:port");
  }
  if (servers_.size() >= kMostFilterServers && !servers_.contains(address)) {
    return Fail(ErrorCode::kResourceExhausted,
                fmt::format("this broker has {} Filter Servers already", servers_.size()));
  }
  servers_[address] = {.connection = request.connection()->id(), .heard = request.arrived()};
  Update();
  return request.OkWith(wire::RegisterFilterServerResponseHeader{
      .broker_name = self_.config.broker_name, .broker_id = self_.role.broker_id});
}

void FilterServers::ConnectionClosed(const remoting::Connection& connection) {
  const auto is_its = [&](const auto& server) {
    return server.second.connection == connection.id();
  };
  if (std::erase_if(servers_, is_its) > 0) Update();
}

// FILTERSRV-3, MEMBERS-13.
bool FilterServers::MustNotServe(std::string_view topic) const {
  const auto uses_filter_servers = [&](const GroupFilters* group) {
    const TopicFilters* of_topic = group == nullptr ? nullptr : group->Find(topic);
    return of_topic != nullptr && std::ranges::any_of(of_topic->filters, [](const auto& known) {
             return known.second.has_class_filter_mode;
           });
  };
  const auto differs = [&](const auto& group) { return uses_filter_servers(group.second); };
  const auto is_shared = [&](const auto& cursor) {
    const std::string& key = cursor.first.first;
    return TopicOfKey(key) == topic &&
           uses_filter_servers(clients_.filters().Find(GroupOfKey(key)));
  };
  return rewinder_.Watches(topic) || std::ranges::any_of(clients_.filters().differing(), differs) ||
         std::ranges::any_of(cursors_.shared(), is_shared);
}

void FilterServers::NameDifferingGroups(std::string_view topic,
                                        wire::RemotingCommand& response) const {
  std::vector<std::string_view> names;
  for (const auto& [name, group] : clients_.filters().differing()) {
    if (!group->broadcasts && group->Find(topic) != nullptr) names.push_back(name);
  }
  if (names.empty()) return;
  response.ext_fields.Set(wire::kDifferingGroupsField, fmt::to_string(fmt::join(names, ",")));
}

bool FilterServers::BrokerHasToServe() const {
  return std::ranges::any_of(clients_.class_filtered(), [&](const auto& topic) {
    return servers_.empty() || MustNotServe(topic.first);
  });
}

void FilterServers::Update() {
  const Tick now = self_.runtime.clock().Now();
  std::erase_if(servers_,
                [&](const auto& server) { return now - server.second.heard > kFilterServerLease; });
  std::vector<std::string> listed;
  for (const auto& [address, server] : servers_) listed.push_back(address);
  if (BrokerHasToServe()) listed = {self_.address()};
  if (listed == listed_) return;
  RMQ_LOG(self_.runtime.log(), kInfo, "broker", "Filter Servers: [{}]", fmt::join(listed, ", "));
  listed_ = std::move(listed);
  topics_.RegistrationChanged();
}

void FilterServers::UpdatePeriodically(Context& ctx) {
  while (ctx.SleepFor(kFilterServerScan).has_value()) Update();
}

}  // namespace rmq::broker
