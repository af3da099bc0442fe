#include "broker/cluster/other_groups.h"

#include <map>
#include <utility>

#include "base/marks.h"
#include "runtime/gate.h"

namespace rmq::broker {

Result<wire::RemotingCommand> OtherGroups::Call(Context& ctx, const std::string& address,
                                                const wire::RemotingCommand& request) {
  using enum wire::ResponseCode;
  Context timed = ctx.WithTimeout(seconds(1));
  Result<Peers::Response> response = peers_.Call(timed, address, request);
  // A connection to a machine that has lost power looks open until it is used.
  if (!response.has_value() && response.error().code() == ErrorCode::kConnectionReset) {
    RMQ_REACHED("broker: a question to another replica group is repeated on a new connection");
    response = peers_.Call(timed, address, request);
  }
  if (!response.has_value()) {
    if (response.error().code() != ErrorCode::kRejected) return Fail(response.error());
    return wire::MakeResponse(request, kNoPermission, response.error().message());
  }
  const wire::ResponseCode code = response->command.response_code();
  if (code == kSuccess) return std::move(response->command);
  if (code == kServiceNotAvailable || code == kSystemBusy || code == kGoAway) {
    return Fail(ErrorCode::kUnavailable, response->command.remark);
  }
  return wire::MakeResponse(request, code, response->command.remark);
}

std::vector<std::string> OtherGroups::AskEach(
    Context& ctx, const std::function<Result<void>(Context&, const std::string& address)>& ask) {
  std::map<std::string, std::pair<int64_t, std::string>> members;  // by name; the least id
  const auto list = [&](Context& own, const std::string& name_server) -> Result<void> {
    RMQ_TRY(const auto info, peers_.FetchClusters(own, name_server));
    for (const auto& [name, group] : info.broker_addr_table) {
      if (group.cluster != config_.cluster_name || name == config_.broker_name) continue;
      for (const auto& [id, address] : group.broker_addrs) {
        auto& known = members.try_emplace(name, id, address).first->second;
        if (id < known.first) known = {id, address};
      }
    }
    return {};
  };
  runtime::TaskGroup listing(ctx);
  for (const std::string& name_server : SplitAddresses(config_.namesrv_addr)) {
    listing.Spawn("list brokers",
                  [&, name_server](Context& own) { static_cast<void>(list(own, name_server)); });
  }
  listing.Wait();

  std::vector<std::string> failed;
  runtime::TaskGroup asking(ctx);
  for (const auto& member : members) {
    failed.push_back(member.first);
    asking.Spawn("ask a broker", [&](Context& own) {
      if (ask(own, member.second.second).has_value()) std::erase(failed, member.first);
    });
  }
  asking.Wait();
  return failed;
}

}  // namespace rmq::broker
