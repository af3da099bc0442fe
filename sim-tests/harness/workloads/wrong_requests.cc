#include "harness/workloads/wrong_requests.h"

#include <fmt/format.h>

#include "client/answer_error.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"

namespace rmq::simtest {
namespace {

using Code = wire::RequestCode;

constexpr const char* kMistakes = "mistakes";  // a topic and a group

struct WrongRequest {
  std::string_view what;
  Code code;
  KeyValues fields;  // over those of a right request
  std::string body = "body";
};

// The fields of all these requests together, each with a right value.
KeyValues RightFields() {
  return {{"topic", kMistakes},
          {"queueId", "0"},
          {"producerGroup", kMistakes},
          {"consumerGroup", kMistakes},
          {"defaultTopic", "none"},
          {"defaultTopicQueueNums", "1"},
          {"sysFlag", "0"},
          {"bornTimestamp", "1"},
          {"flag", "0"},
          {"queueOffset", "0"},
          {"maxMsgNums", "1"},
          {"commitOffset", "0"},
          {"suspendTimeoutMillis", "0"},
          {"subVersion", "0"},
          {"readQueueNums", "1"},
          {"writeQueueNums", "1"},
          {"perm", "6"},
          {"topicFilterType", "SINGLE_TAG"},
          {"order", "false"},
          {"brokerName", kMistakes},
          {"brokerAddr", "10.9.9.9:1"},
          {"clusterName", kMistakes},
          {"haServerAddr", ""},
          {"brokerId", "0"},
          {"compressed", "false"}};
}

// One record of a batch (MSG-33).
std::string BatchOf(std::string_view body, std::string_view properties) {
  std::string record;
  AppendBigEndian(record, static_cast<uint32_t>(22 + body.size() + properties.size()));
  record.append(12, '\0');
  AppendBigEndian(record, static_cast<uint32_t>(body.size()));
  record += body;
  AppendBigEndian(record, static_cast<uint16_t>(properties.size()));
  return record += properties;
}

std::string Property(std::string_view name, std::string_view value) {
  return fmt::format("{}\x01{}\x02", name, value);
}

std::vector<WrongRequest> WrongRequestsToABroker(int64_t log_file_size) {
  const KeyValues::value_type batch("batch", "true");
  const KeyValues::value_type own_subscription("sysFlag", "4");
  // Too large for a file of the log, or else for a message.
  const std::string large(static_cast<size_t>(std::min<int64_t>(log_file_size, (4 << 20) + 1)),
                          'x');
  return {
      {"a topic that is no name", Code::kSendMessage, {{"topic", "a b"}}},
      {"a topic of the broker's own", Code::kSendMessage, {{"topic", "SCHEDULE_TOPIC_XXXX"}}},
      {"too many properties",
       Code::kSendMessage,
       {{"properties", Property("a", std::string(40'000, 'x'))}}},
      {"properties that leave no room",
       Code::kSendMessage,
       {{"properties", Property("a", std::string(32'760, 'x'))}}},
      {"a message that is too large", Code::kSendMessage, {}, large},
      {"a send to a queue too many", Code::kSendMessage, {{"queueId", "99"}}},
      {"a topic that can't be made", Code::kSendMessage, {{"topic", "unknown"}}},
      {"a timer beyond the limit",
       Code::kSendMessage,
       {{"properties", Property("TIMER_DELAY_SEC", "999999999")}}},
      {"a batch that is none", Code::kSendMessage, {batch}},
      {"a batch that is too large", Code::kSendMessage, {batch}, BatchOf(large, "")},
      {"a batch with a delay",
       Code::kSendMessage,
       {batch},
       BatchOf("body", Property("DELAY", "1"))},
      {"a batch of retries",
       Code::kSendMessage,
       {batch, {"topic", "%RETRY%mistakes"}},
       BatchOf("body", "")},
      {"a pull of a queue too many", Code::kPullMessage, {{"queueId", "99"}}},
      {"a pull before any heartbeat", Code::kPullMessage, {{"consumerGroup", "unknown"}}},
      {"a pull of another topic", Code::kPullMessage, {{"consumerGroup", "concurrent"}}},
      {"a pull ahead of its heartbeat",
       Code::kPullMessage,
       {{"consumerGroup", "concurrent"},
        {"topic", "%RETRY%concurrent"},
        {"subVersion", "9000000000000000000"}}},
      {"a condition that is none",
       Code::kPullMessage,
       {own_subscription, {"expressionType", "SQL92"}, {"subscription", "a >"}}},
      {"a commit for a queue too many", Code::kUpdateConsumerOffset, {{"queueId", "99"}}},
      {"a view between two messages", Code::kViewMessageById, {{"offset", "1"}}},
      {"a new topic that is no name", Code::kUpdateAndCreateTopic, {{"topic", "a b"}}},
      {"the deletion of a system topic", Code::kDeleteTopicInBroker, {{"topic", "TBW102"}}},
      {"a group with negative queues",
       Code::kUpdateAndCreateSubscriptionGroup,
       {},
       R"({"groupName":"negative","retryQueueNums":-1})"},
      {"a key that must not change", Code::kUpdateBrokerConfig, {}, "brokerConfigPath=/tmp"},
  };
}

std::vector<WrongRequest> WrongRequestsToANameServer() {
  return {
      {"a registration with a wrong checksum", Code::kRegisterBroker, {{"bodyCrc32", "1"}}},
      {"one topic of an unknown broker",
       Code::kRegisterBroker,
       {},
       R"({"topicConfigSerializeWrapper":{"topicConfigTable":{"a":{"topicName":"a"}}}})"},
  };
}

}  // namespace

void CheckWrongRequestsAreRefused(Context& ctx, Cluster& cluster, Oracle& oracle) {
  WithClient(ctx, cluster.sim(), cluster.name_server_list(), kMistakes,
             [&](client::ClientInstance& client) {
               const auto check = [&](const std::string& address, const WrongRequest& wrong) {
                 wire::RemotingCommand request = wire::MakeRequest(wrong.code);
                 for (const auto& [name, value] : RightFields())
                   request.ext_fields.Set(name, value);
                 for (const auto& [name, value] : wrong.fields) request.ext_fields.Set(name, value);
                 request.body = Bytes::Copy(wrong.body);
                 const auto answer =
                     WithRetries(ctx, [&] { return client.Call(ctx, address, request); });
                 if (answer.has_value() && !client::Succeeded(*answer)) return;
                 oracle.Report("I20", fmt::format("{} is not refused", wrong.what));
               };
               const int number = cluster.broker_count() - 1;
               const BrokerAt broker = cluster.broker_at(number);
               const Result<void> made = WithRetries(
                   ctx, [&] { return SetTopicVersion(ctx, client, broker, kMistakes, 1); });
               if (!made.has_value()) return oracle.Report("I15", made.error().ToString());
               for (const WrongRequest& wrong :
                    WrongRequestsToABroker(cluster.LogOf(number).file_size())) {
                 check(broker.address, wrong);
               }
               for (const WrongRequest& wrong : WrongRequestsToANameServer()) {
                 check(cluster.name_server_address(0), wrong);
               }
             });
}

}  // namespace rmq::simtest
