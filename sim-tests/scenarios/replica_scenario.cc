#include "scenarios/replica_scenario.h"

#include "harness/cluster/broker_view.h"
#include "wire/client_headers.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"
#include "wire/offset_headers.h"
#include "wire/send_headers.h"

namespace rmq::simtest {
namespace {

using wire::RequestCode;
using wire::ResponseCode;

GroupOptions WithSmallFiles(GroupOptions options) {
  const KeyValues small = SmallFiles();
  options.keys.insert(options.keys.begin(), small.begin(), small.end());
  return options;
}

}  // namespace

GroupOptions SyncPair(KeyValues keys) {
  return {.mode = GroupMode::kSyncMaster, .size = 2, .keys = std::move(keys)};
}

std::string OneProperty(std::string_view name, std::string_view value) {
  std::string properties;
  wire::AppendProperty(properties, name, value);
  return properties;
}

ReplicaScenario::ReplicaScenario(Context& ctx, sim::Simulation& sim, GroupOptions options)
    : ctx_(ctx),
      name_servers_(sim, oracle_, {.name_servers = 1, .brokers = 0}),
      group_(name_servers_, oracle_, WithSmallFiles(std::move(options))),
      client_(client::ClientInstance::Create(sim.runtime(),
                                             {.name_servers = name_servers_.name_server_list()})
                  .value()) {
  name_servers_.StartAll();
}

ReplicaScenario::~ReplicaScenario() {
  client_->Close(ctx_);
  for (int i = 0; i < group_.size(); ++i) group_.Kill(i);
  group_.controllers().KillAll();
  name_servers_.KillNameServer(0);
  for (const Violation& violation : oracle_.violations()) ADD_FAILURE() << violation.text;
}

int ReplicaScenario::Begin() {
  for (int i = 0; i < group_.founders(); ++i) group_.Start(i);
  const int master = AwaitMaster(group_.founders() - 1);
  EXPECT_TRUE(SetTopicVersion(ctx_, *client_, group_.broker_at(master), kTopic, 1).has_value());
  EXPECT_TRUE(SetGroupVersion(ctx_, *client_, group_.broker_at(master), "billing", 1).has_value());
  return master;
}

int ReplicaScenario::AwaitMaster(int replicas) {
  int master = -1;
  WaitUntil(ctx_, seconds(30), [&] {
    for (int i = 0; i < group_.size() && master < 0; ++i) {
      Context timed = ctx_.WithTimeout(seconds(1));
      const auto status = group_.Status(timed, *client_, i);
      if (!status.has_value() || !status->master || status->in_sync_slave_nums < replicas) continue;
      const auto role = Ask(i, wire::MakeRequest(RequestCode::kExchangeBrokerHaInfo));
      if (role.ext_fields.Find("ownBrokerId") == "0") master = i;
    }
    return master >= 0;
  });
  return master;
}

bool ReplicaScenario::AwaitEqualLogs(int a, int b) {
  return WaitUntil(ctx_, seconds(30), [&] { return group_.LogOf(a) == group_.LogOf(b); });
}

wire::RemotingCommand ReplicaScenario::Ask(Context& ctx, int member,
                                           wire::RemotingCommand request) {
  Context timed = ctx.WithTimeout(seconds(10));
  wire::RemotingCommand none;
  none.code = -1;
  return client_->Call(timed, group_.broker_at(member).address, std::move(request)).value_or(none);
}

ResponseCode ReplicaScenario::Send(Context& ctx, int member, const std::string& body,
                                   const std::string& properties, const std::string& topic) {
  wire::SendMessageRequestHeader header;
  header.producer_group = "shop";
  header.topic = topic;
  header.default_topic = "TBW102";
  header.default_topic_queue_nums = 1;
  header.properties = properties;
  wire::RemotingCommand request = wire::MakeRequest(RequestCode::kSendMessageV2);
  wire::EncodeSendMessageHeader(header, request.ext_fields);
  request.body = Bytes::Copy(body);
  return Ask(ctx, member, std::move(request)).response_code();
}

std::vector<std::string> ReplicaScenario::SendMany(int member, std::string_view name, int count) {
  std::vector<std::string> bodies = Numbered(name, count);
  for (const std::string& body : bodies) EXPECT_EQ(Send(member, body), ResponseCode::kSuccess);
  return bodies;
}

wire::RemotingCommand ReplicaScenario::Pull(int member, int64_t offset, const std::string& topic,
                                            const std::string& group) {
  wire::PullMessageRequestHeader header;
  header.consumer_group = group;
  header.topic = topic;
  header.queue_offset = offset;
  header.max_msg_nums = 32;
  header.sys_flag = wire::kPullHasSubscriptionFlag;
  header.subscription = "*";
  return Ask(member, wire::MakeRequest(RequestCode::kPullMessage, header));
}

std::vector<std::string> ReplicaScenario::Read(int member, const std::string& topic) {
  std::vector<std::string> bodies;
  for (;;) {
    const wire::RemotingCommand answer = Pull(member, std::ssize(bodies), topic);
    if (answer.response_code() != ResponseCode::kSuccess) return bodies;
    const auto messages = client::DecodeMessages(answer.body, ReplicaGroup::kName).value();
    for (const client::MessagePtr& message : messages) bodies.emplace_back(message->body.text());
  }
}

int64_t ReplicaScenario::Committed(int member) {
  const auto all = FetchCommitted(ctx_, *client_, group_.broker_at(member)).value();
  const auto found = all.find({"billing", {kTopic, ReplicaGroup::kName, 0}});
  return found == all.end() ? -1 : found->second;
}

ResponseCode ReplicaScenario::Commit(int member, int64_t offset) {
  return Ask(member,
             wire::MakeRequest(
                 RequestCode::kUpdateConsumerOffset,
                 wire::UpdateConsumerOffsetRequestHeader{
                     .consumer_group = "billing", .topic = kTopic, .commit_offset = offset}))
      .response_code();
}

bool ReplicaScenario::HasTopic(int member, const std::string& topic) {
  return FetchTopicVersions(ctx_, *client_, group_.broker_at(member))->contains(topic);
}

void ReplicaScenario::Rot(int member, std::string_view body) {
  RotAt(member, group_.LogOf(member).find(body), 'l');
}

void ReplicaScenario::RotAt(int member, size_t at, char byte) {
  group_.Stop(member);
  ASSERT_TRUE(WaitUntil(ctx_, seconds(30), [&] { return !group_.Runs(member); }));
  group_.machine(member)
      .disk()
      .Corrupt(kFirstLogFile, at, AsBytes(std::string_view(&byte, 1)))
      .value();
  group_.Start(member);
}

void ReplicaScenario::Isolate(int member) {
  sim::Simulation::Machines others = group_.controllers().machines();
  others.push_back(&name_servers_.name_server_machine(0));
  for (int i = 0; i < group_.size(); ++i) {
    if (i != member) others.push_back(&group_.machine(i));
  }
  name_servers_.sim().Partition({&group_.machine(member)}, others);
}

int64_t LogOffsetOf(ReplicaScenario& pair, std::string_view topic, int64_t queue_offset) {
  const wire::RemotingCommand pulled = pair.Pull(0, queue_offset, std::string(topic));
  return wire::DecodeStoredMessage(pulled.body.view()).value().physical_offset.value;
}

wire::RemotingCommand CommitOfHalf(ReplicaScenario& pair, int64_t half) {
  return wire::MakeRequest(
      wire::RequestCode::kEndTransaction,
      wire::EndTransactionRequestHeader{
          .producer_group = "shop",
          .tran_state_table_offset = half,
          .commit_log_offset = LogOffsetOf(pair, wire::kTransHalfTopic, half),
          .commit_or_rollback = static_cast<int32_t>(wire::TransactionType::kCommit)});
}

}  // namespace rmq::simtest
