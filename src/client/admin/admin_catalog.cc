#include "client/admin/admin_catalog.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/admin_call.h"

namespace rmq::client {
namespace {

constexpr seconds kFindCatalogTimeout{1};

}  // namespace

Result<wire::CatalogStatus> FetchCatalogStatus(Context& ctx, ClientInstance& client,
                                               const std::string& broker) {
  auto status = AskForBody<wire::CatalogStatus>(
      ctx, client, broker, wire::MakeRequest(wire::RequestCode::kGetCatalogStatus),
      "status of the catalog");
  if (!status.has_value() && status.error().message().contains(" not supported"))
    return wire::CatalogStatus();
  return status;
}

Result<wire::CatalogDifferences> ManageCatalog(Context& ctx, ClientInstance& client,
                                               const std::string& broker, std::string_view action,
                                               const std::string& broker_name) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kManageCatalog);
  request.body = Bytes::Copy(
      wire::ToJson(wire::CatalogOrder{.action = std::string(action), .broker = broker_name}));
  return AskForBody<wire::CatalogDifferences>(ctx, client, broker, std::move(request),
                                              fmt::format("catalog: {}", action));
}

Result<std::optional<FoundCatalog>> FindCatalog(Context& ctx, ClientInstance& client,
                                                const std::vector<BrokerNode>& masters) {
  std::optional<wire::CatalogStatus> first;
  runtime::Cancellation answered;
  Context timed = ctx.WithTimeout(kFindCatalogTimeout);
  const auto answers = AskEach(timed, masters, [&](Context& own, const BrokerNode& master) {
    Context asking = own.WithCancellation(answered);
    Result<wire::CatalogStatus> status = FetchCatalogStatus(asking, client, master.address);
    // A group that waits to join does not know the members.
    const bool tells =
        status.has_value() && (status->state == wire::kCatalogOff || !status->members.empty());
    if (tells && !first.has_value()) {
      first = *status;
      answered.Cancel();
    }
    return status;
  });
  if (!first.has_value()) {
    const bool has_reason = !answers.empty() && !answers.front().has_value();
    return Fail(ErrorCode::kUnavailable,
                "no master says whether the cluster has a catalog" +
                    (has_reason ? ": " + answers.front().error().message() : ""));
  }
  if (first->members.empty()) return std::nullopt;
  FoundCatalog found{.keeper_name = first->keeper, .members = first->members};
  const auto keeper = std::ranges::find(masters, found.keeper_name, &BrokerNode::name);
  if (keeper != masters.end()) found.keeper = *keeper;
  return found;
}

BrokerNode ThroughCatalog(const BrokerNode& keeper, const std::string& broker_name) {
  return {.cluster = keeper.cluster,
          .name = broker_name,
          .address = fmt::format("{}@{}", broker_name, keeper.address)};
}

bool IsThroughCatalog(std::string_view address) {
  return address.contains('@');
}

Result<std::string_view> AddressToCatalog(std::string_view address,
                                          wire::RemotingCommand& request) {
  using enum wire::RequestCode;
  const std::string_view broker_name = address.substr(0, address.rfind('@'));
  const wire::RequestCode code = request.request_code();
  if (code != kUpdateAndCreateTopic && code != kUpdateAndCreateTopicList &&
      code != kDeleteTopicInBroker && code != kGetTopicConfig && code != kGetAllTopicConfig) {
    return Fail(ErrorCode::kRejected, fmt::format("{} is away", broker_name));
  }
  request.ext_fields.Set(wire::kForBrokerField, broker_name);
  return address.substr(broker_name.size() + 1);
}

}  // namespace rmq::client
