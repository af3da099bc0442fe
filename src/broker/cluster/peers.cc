#include "broker/cluster/peers.h"

#include <fmt/format.h>

#include <algorithm>

#include "wire/json_bean.h"
#include "wire/namesrv_headers.h"

namespace rmq::broker {

Result<wire::TopicRouteData> AskForRoute(Context& ctx, remoting::Client& client,
                                         std::string_view name_server, const std::string& topic) {
  RMQ_TRY(const auto answer,
          client.Call(ctx, name_server,
                      wire::MakeRequest(wire::RequestCode::kGetRouteInfoByTopic,
                                        wire::GetRouteInfoRequestHeader{.topic = topic})));
  if (answer.response_code() != wire::ResponseCode::kSuccess) {
    return Fail(ErrorCode::kNotFound, answer.remark);
  }
  return wire::FromJson<wire::TopicRouteData>(answer.body);
}

Result<wire::TopicRouteData> Peers::FetchRoute(Context& ctx, const std::string& topic) {
  std::vector<std::string> name_servers = SplitAddresses(config_.namesrv_addr);
  std::ranges::stable_partition(
      name_servers, [this](const std::string& address) { return client_.Connected(address); });
  for (const std::string& address : name_servers) {
    Context timed = ctx.WithTimeout(seconds(1));
    auto route = AskForRoute(timed, client_, address, topic);
    if (route.has_value()) return route;
  }
  return Fail(ErrorCode::kNotFound, fmt::format("no NameServer has a route of topic {}", topic));
}

}  // namespace rmq::broker
