// What a broker says of its own state when it is asked as an operator asks it. One request each;
// errors are those of ClientInstance::Call, kRejected and kCorruption.
#pragma once

#include <map>
#include <string>

#include "client/client_instance.h"
#include "harness/checkers/oracle.h"
#include "harness/cluster/cluster.h"
#include "wire/header_codec.h"
#include "wire/json_bean.h"

namespace rmq::simtest {

// A client of the test process, closed when `inspect` has returned.
template <typename Inspect>
void WithClient(Context& ctx, sim::Simulation& sim, const std::string& name_servers,
                const std::string& name, Inspect inspect) {
  // What a NameServer has just forgotten must not be shown half a minute longer.
  auto client = client::ClientInstance::Create(
      sim.runtime(),
      {.name_servers = name_servers, .instance_name = name, .route_interval = seconds(1)});
  inspect(**client);
  (*client)->Close(ctx);
}

// These three ask NameServers, too.
Result<wire::RemotingCommand> Call(Context& ctx, client::ClientInstance& client,
                                   const BrokerAt& broker, wire::RemotingCommand request);
Result<void> Tell(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                  wire::RemotingCommand request);
template <typename Body, typename... Header>
Result<Body> Ask(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                 wire::RequestCode code, const Header&... header) {
  RMQ_TRY(const wire::RemotingCommand answer,
          Call(ctx, client, broker, wire::MakeRequest(code, header...)));
  return wire::FromJson<Body>(answer.body);
}

// Of all groups and queues.
Result<Oracle::CommittedOffsets> FetchCommitted(Context& ctx, client::ClientInstance& client,
                                                const BrokerAt& broker);
// What ConfigLedger calls versions: the number of read queues of each topic, and how often each
// group tries again.
Result<std::map<std::string, int>> FetchTopicVersions(Context& ctx, client::ClientInstance& client,
                                                      const BrokerAt& broker);
Result<std::map<std::string, int>> FetchGroupVersions(Context& ctx, client::ClientInstance& client,
                                                      const BrokerAt& broker);
// Makes the topic or the group, or changes it. DeleteTopic leaves what NameServers know alone.
Result<void> SetTopicVersion(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                             const std::string& topic, int version);
Result<void> DeleteTopic(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                         const std::string& topic);
// The group reads all that the broker has of the topic once more.
Result<void> ResetToBegin(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                          const std::string& topic, const std::string& group);
Result<void> SetReservedHours(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                              int hours);
// Soon takes all messages but those in the last file of the CommitLog.
Result<void> ExpireMessages(Context& ctx, client::ClientInstance& client, const BrokerAt& broker);
Result<void> SetGroupVersion(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                             const std::string& group, int version);

// Opens the transaction of a message in TRANS_CHECK_MAX_TIME_TOPIC again.
Result<void> ResumeTransaction(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                               const std::string& offset_msg_id);

}  // namespace rmq::simtest
