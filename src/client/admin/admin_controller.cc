#include "client/admin/admin_controller.h"

#include <utility>

#include "client/admin/admin_call.h"

namespace rmq::client {

Result<wire::GetMetaDataResponseHeader> FetchControllerMetadata(Context& ctx,
                                                                ClientInstance& client,
                                                                const std::string& controller) {
  return AskForHeader<wire::GetMetaDataResponseHeader>(
      ctx, client, controller, wire::MakeRequest(wire::RequestCode::kControllerGetMetadataInfo),
      "list of controllers");
}

Result<std::string> FindLeadingController(Context& ctx, ClientInstance& client,
                                          const std::string& controller) {
  RMQ_TRY(auto metadata, FetchControllerMetadata(ctx, client, controller));
  // The caller may be unable to reach the address that brokers use.
  if (metadata.is_leader) return controller;
  if (metadata.controller_leader_address.empty()) {
    return Fail(ErrorCode::kUnavailable, "the controller " + controller + " knows no leader");
  }
  return std::move(metadata.controller_leader_address);
}

Result<wire::BrokerReplicasInfo> FetchSyncStateSets(Context& ctx, ClientInstance& client,
                                                    const std::string& controller,
                                                    const std::vector<std::string>& broker_names) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kControllerGetSyncStateData);
  request.body = Bytes::Copy(wire::ToJson(broker_names));
  return AskForBody<wire::BrokerReplicasInfo>(ctx, client, controller, std::move(request),
                                              "in-sync sets");
}

Result<wire::ElectMasterResponseHeader> ElectMaster(Context& ctx, ClientInstance& client,
                                                    const std::string& controller,
                                                    const std::string& cluster,
                                                    const std::string& broker_name,
                                                    int64_t broker_id) {
  const wire::ElectMasterRequestHeader header{.cluster_name = cluster,
                                              .broker_name = broker_name,
                                              .broker_id = broker_id,
                                              .designate_elect = true};
  return AskForHeader<wire::ElectMasterResponseHeader>(
      ctx, client, controller, wire::MakeRequest(wire::RequestCode::kControllerElectMaster, header),
      "elect a master of " + broker_name);
}

Result<void> CleanBrokerMetadata(Context& ctx, ClientInstance& client,
                                 const std::string& controller,
                                 const wire::CleanControllerBrokerDataRequestHeader& header) {
  return TellServer(ctx, client, controller,
                    wire::MakeRequest(wire::RequestCode::kCleanBrokerData, header),
                    "remove brokers of " + header.broker_name);
}

Result<wire::EpochEntryCache> FetchBrokerEpochs(Context& ctx, ClientInstance& client,
                                                const std::string& broker) {
  return AskForBody<wire::EpochEntryCache>(
      ctx, client, broker, wire::MakeRequest(wire::RequestCode::kGetBrokerEpochCache), "epochs");
}

}  // namespace rmq::client
