#include "harness/cluster/broker_view.h"

#include <fmt/format.h>

#include "client/admin/admin.h"
#include "client/answer_error.h"
#include "client/producer/send_request.h"
#include "ha/replica_state.h"
#include "harness/retry.h"
#include "wire/admin_headers.h"
#include "wire/client_bodies.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/json_bean.h"
#include "wire/offset_bodies.h"
#include "wire/offset_headers.h"
#include "wire/pull_headers.h"
#include "wire/send_headers.h"
#include "wire/subscription_group_config.h"
#include "wire/topic_config.h"

namespace rmq::simtest {

std::unique_ptr<client::ClientInstance> MakeAdminClient(const Cluster& cluster,
                                                        runtime::Runtime& runtime,
                                                        const std::string& instance_name) {
  return client::ClientInstance::Create(runtime, {.name_servers = cluster.name_server_list(),
                                                  .instance_name = instance_name,
                                                  .credentials = cluster.credentials()})
      .value();
}

Result<wire::RemotingCommand> Call(Context& ctx, client::ClientInstance& client,
                                   const BrokerAt& broker, wire::RemotingCommand request) {
  RMQ_TRY(wire::RemotingCommand answer, client.Call(ctx, broker.address, std::move(request)));
  if (!client::Succeeded(answer)) return Fail(client::AnswerError(broker.name, answer));
  return answer;
}

Result<void> Tell(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                  wire::RemotingCommand request) {
  const auto answer = Call(ctx, client, broker, std::move(request));
  return answer.has_value() ? Result<void>() : Fail(answer.error());
}

void AskEachBroker(Context& ctx, Cluster& cluster, Oracle& oracle, const std::string& name,
                   const std::function<Result<void>(client::ClientInstance&, int broker)>& ask) {
  const auto client = MakeAdminClient(cluster, cluster.sim().runtime(), name);
  for (int broker = 0; broker < cluster.broker_count(); ++broker) {
    const Result<void> answered = WithRetries(ctx, [&] { return ask(*client, broker); });
    if (answered.has_value()) continue;
    oracle.Report("I15", fmt::format("{} does not answer its {}: {}", Cluster::BrokerName(broker),
                                     name, answered.error().ToString()));
  }
  client->Close(ctx);
}

Result<Tenure> ConfirmMaster(Context& ctx, client::ClientInstance& client, Cluster& cluster,
                             int broker) {
  if (cluster.group(broker) == nullptr) return Tenure{.node = broker};
  const int node = cluster.MasterOf(broker);
  const Tenure tenure{node, cluster.LifeOf(node),
                      ReadReplicaFile(cluster.broker_machine(node)).term};
  RMQ_TRY(ConfirmTenure(ctx, client, cluster, tenure));
  return tenure;
}

Result<void> ConfirmTenure(Context& ctx, client::ClientInstance& client, Cluster& cluster,
                           const Tenure& tenure) {
  const int node = tenure.node;
  if (cluster.group(cluster.BrokerOf(node)) == nullptr) return {};
  RMQ_TRY(CheckServesAsMaster(ctx, client, cluster.node_at(node)));
  sim::Machine& machine = cluster.broker_machine(node);
  if (tenure == Tenure{node, cluster.LifeOf(node), ReadReplicaFile(machine).term}) {
    return {};
  }
  return Fail(ErrorCode::kUnavailable, fmt::format("{} is not the master", machine.name()));
}

Result<void> CheckServesAsMaster(Context& ctx, client::ClientInstance& client,
                                 const BrokerAt& broker) {
  RMQ_TRY(const auto answer,
          Call(ctx, client, broker, wire::MakeRequest(wire::RequestCode::kExchangeBrokerHaInfo)));
  if (answer.ext_fields.Find("ownBrokerId") == "0") return {};
  return Fail(ErrorCode::kUnavailable, fmt::format("{} is not the master", broker.address));
}

Result<wire::HaRuntimeInfo> FetchHaStatus(Context& ctx, client::ClientInstance& client,
                                          const BrokerAt& broker) {
  return Ask<wire::HaRuntimeInfo>(ctx, client, broker, wire::RequestCode::kGetBrokerHaStatus);
}

Result<void> UpdateBrokerConfig(Context& ctx, client::ClientInstance& client,
                                const BrokerAt& broker, const std::string& line) {
  wire::RemotingCommand change = wire::MakeRequest(wire::RequestCode::kUpdateBrokerConfig);
  change.body = Bytes::Copy(line);
  return Tell(ctx, client, broker, std::move(change));
}

Result<wire::SendMessageResponseHeader> SendToQueue(Context& ctx, client::ClientInstance& client,
                                                    const BrokerAt& broker,
                                                    const std::string& topic, int32_t queue_id,
                                                    const std::string& body,
                                                    const std::string& properties) {
  wire::SendMessageRequestHeader header;
  header.producer_group = "probers";
  header.topic = topic;
  header.default_topic = "none";
  header.default_topic_queue_nums = 1;
  header.queue_id = queue_id;
  header.properties = properties;
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kSendMessageV2);
  wire::EncodeSendMessageHeader(header, request.ext_fields);
  request.body = Bytes::Copy(body);
  RMQ_TRY(const auto answer, Call(ctx, client, broker, std::move(request)));
  return wire::DecodeHeader<wire::SendMessageResponseHeader>(answer);
}

Result<wire::SendMessageResponseHeader> SendToQueue(Context& ctx, client::ClientInstance& client,
                                                    const BrokerAt& broker, int32_t queue_id,
                                                    const client::Message& message) {
  RMQ_TRY(client::SendRequest request,
          client::MakeSendRequest(ctx, client.runtime(), client.uniq_ids(), {.group = "probers"},
                                  message));
  request.header.default_topic = "none";
  const MessageQueue queue{message.topic, broker.name, queue_id};
  RMQ_TRY(const auto answer, Call(ctx, client, broker, request.For(queue)));
  return wire::DecodeHeader<wire::SendMessageResponseHeader>(answer);
}

Result<Oracle::CommittedOffsets> FetchCommitted(Context& ctx, client::ClientInstance& client,
                                                const BrokerAt& broker) {
  RMQ_TRY(const auto body, Ask<wire::ConsumerOffsetSerializeWrapper>(
                               ctx, client, broker, wire::RequestCode::kGetAllConsumerOffset));
  Oracle::CommittedOffsets committed;
  for (const auto& [topic_at_group, offsets] : body.offset_table) {
    const size_t at = topic_at_group.find('@');
    if (at == std::string::npos) continue;
    for (const auto& [queue_id, offset] : offsets) {
      const MessageQueue queue{
          .topic = topic_at_group.substr(0, at), .broker_name = broker.name, .queue_id = queue_id};
      committed[{topic_at_group.substr(at + 1), queue}] = offset;
    }
  }
  return committed;
}

Result<std::map<std::string, int>> FetchTopicVersions(Context& ctx, client::ClientInstance& client,
                                                      const BrokerAt& broker) {
  RMQ_TRY(const auto body, Ask<wire::TopicConfigSerializeWrapper>(
                               ctx, client, broker, wire::RequestCode::kGetAllTopicConfig));
  std::map<std::string, int> versions;
  for (const auto& [name, topic] : body.topic_config_table) versions[name] = topic.read_queue_nums;
  return versions;
}

Result<void> SetTopicVersion(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                             const std::string& topic, int version) {
  wire::TopicConfig config;
  config.topic_name = topic;
  config.read_queue_nums = version;
  config.write_queue_nums = 1;
  return client::CreateTopic(ctx, client, broker.address, config);
}

Result<void> DeleteTopic(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                         const std::string& topic) {
  return Tell(ctx, client, broker,
              wire::MakeRequest(wire::RequestCode::kDeleteTopicInBroker,
                                wire::DeleteTopicRequestHeader{.topic = topic}));
}

Result<void> ResetToBegin(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                          const std::string& topic, const std::string& group) {
  return Tell(ctx, client, broker,
              wire::MakeRequest(wire::RequestCode::kInvokeBrokerToResetOffset,
                                wire::ResetOffsetRequestHeader{
                                    .group = group, .topic = topic, .is_force = true}));
}

Result<void> SetReservedHours(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                              int hours) {
  return UpdateBrokerConfig(ctx, client, broker, fmt::format("fileReservedTime={}\n", hours));
}

Result<void> ExpireMessages(Context& ctx, client::ClientInstance& client, const BrokerAt& broker) {
  RMQ_TRY(SetReservedHours(ctx, client, broker, /*hours=*/0));
  return Tell(ctx, client, broker, wire::MakeRequest(wire::RequestCode::kDeleteExpiredCommitLog));
}

Result<void> SetGroupVersion(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                             const std::string& group, int version) {
  wire::SubscriptionGroupConfig config;
  config.group_name = group;
  config.retry_max_times = version;
  return client::CreateGroup(ctx, client, broker.address, config);
}

Result<void> ResumeTransaction(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                               const std::string& offset_msg_id) {
  return Tell(
      ctx, client, broker,
      wire::MakeRequest(wire::RequestCode::kResumeCheckHalfMessage,
                        wire::ResumeCheckHalfMessageRequestHeader{.msg_id = offset_msg_id}));
}

}  // namespace rmq::simtest
