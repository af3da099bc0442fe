// An administrator's calls in controller mode. `controller` is an address. Errors: see admin.h.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/client_instance.h"
#include "wire/controller_bodies.h"
#include "wire/controller_headers.h"

namespace rmq::client {

Result<wire::GetMetaDataResponseHeader> FetchControllerMetadata(Context& ctx,
                                                                ClientInstance& client,
                                                                const std::string& controller);
// The address for the three calls below. Apache's controllers serve them only at their leader.
Result<std::string> FindLeadingController(Context& ctx, ClientInstance& client,
                                          const std::string& controller);

// Unknown names are left out.
Result<wire::BrokerReplicasInfo> FetchSyncStateSets(Context& ctx, ClientInstance& client,
                                                    const std::string& controller,
                                                    const std::vector<std::string>& broker_names);
Result<wire::ElectMasterResponseHeader> ElectMaster(Context& ctx, ClientInstance& client,
                                                    const std::string& controller,
                                                    const std::string& cluster,
                                                    const std::string& broker_name,
                                                    int64_t broker_id);
Result<void> CleanBrokerMetadata(Context& ctx, ClientInstance& client,
                                 const std::string& controller,
                                 const wire::CleanControllerBrokerDataRequestHeader& header);

Result<wire::EpochEntryCache> FetchBrokerEpochs(Context& ctx, ClientInstance& client,
                                                const std::string& broker);

}  // namespace rmq::client
