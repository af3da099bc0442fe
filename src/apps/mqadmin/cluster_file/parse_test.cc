#include "apps/mqadmin/cluster_file/parse.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rmq::mqadmin::cluster_file {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Key;
using testing::Not;
using testing::Pair;
using testing::StartsWith;

std::string FaultOfText(std::string_view text) {
  const Result<ClusterFile> file = ParseClusterFile("f", text);
  if (file.has_value()) return "none";
  EXPECT_EQ(file.error().code(), ErrorCode::kInvalidArgument);
  return file.error().message();
}

// CLUSTER-FILE-1.
TEST(ParseClusterFile, ReadsATopicWithOtherSettingsAtOneBroker) {
  const ClusterFile file = ParseClusterFile("f", R"(
topics:
  - name: orders
    queues: 4
    perm: 4
    attributes: {message.type: FIFO}
    brokers:
      - broker-a
      - {name: broker-b, writeQueueNums: 0}
)")
                               .value();
  const TopicEntry& topic = file.topics->at("orders");
  wire::TopicConfig expected{.attributes = {{"message.type", "FIFO"}},
                             .perm = 4,
                             .read_queue_nums = 4,
                             .topic_name = "orders",
                             .write_queue_nums = 4};
  EXPECT_EQ(topic.brokers.at("broker-a").config, expected);
  expected.write_queue_nums = 0;
  EXPECT_EQ(topic.brokers.at("broker-b").config, expected);
  EXPECT_FALSE(file.groups.has_value());
  EXPECT_FALSE(file.users.has_value());
}

// CLUSTER-FILE-1.
TEST(ParseClusterFile, TakesAFileAsPeopleSaveAndTypeIt) {
  const ClusterFile file =
      ParseClusterFile("f",
                       "\xef\xbb\xbf# ours\r\n"
                       "fifo: &fifo {Queues: '2', attributes: {Message.Type: fifo}}\r\n"
                       "Topics:\r\n"
                       "- {<<: *fifo, NAME: 007, order: Yes, perm: , brokers: 'a, b'}\r\n"
                       "users:\r\n"
                       "- name: 'null'\r\n"
                       "  userType: super\r\n"
                       "  policies:\r\n"
                       "  - resources: topic:a*, GROUP:b\r\n"
                       "    actions: pub,SUB\r\n"
                       "    decision: allow\r\n")
          .value();
  const TopicEntry& topic = file.topics->at("007");
  EXPECT_EQ(topic.settings.config, (wire::TopicConfig{.attributes = {{"message.type", "FIFO"}},
                                                      .order = true,
                                                      .read_queue_nums = 2,
                                                      .topic_name = "007",
                                                      .write_queue_nums = 2}));
  EXPECT_THAT(topic.brokers, ElementsAre(Key("a"), Key("b")));
  const UserEntry& user = file.users->at("null");
  EXPECT_TRUE(user.is_super);
  const auto rules = ElementsAre(PolicyRule{true, access::kPub | access::kSub, {}});
  EXPECT_THAT(user.policies, ElementsAre(Pair(PolicyKey{false, "Group:b"}, rules),
                                         Pair(PolicyKey{false, "Topic:a*"}, rules)));
}

// CLUSTER-FILE-6.
TEST(ParseClusterFile, OnlyBracketsMakeASectionEmpty) {
  const ClusterFile file = ParseClusterFile("f", "users: []\ntopics:\n").value();
  EXPECT_TRUE(file.users.has_value());
  EXPECT_FALSE(file.topics.has_value());
}

// CLUSTER-FILE-2.
TEST(ParseClusterFile, RefusesByLineAndKey) {
  const std::string topic = "topics:\n- name: a\n  ";
  const std::string group = "consumerGroups:\n- name: g\n  ";
  const std::string user = "users:\n- name: u\n  ";
  const std::string policy = user + "policies:\n  - resources: Topic:a\n    ";
  const std::string allowed = policy + "actions: Pub\n    decision: Allow\n    ";
  const std::pair<std::string, std::string> cases[] = {
      {"", "f:1: the file: has no topics, consumerGroups, users or limits"},
      {"limits: [{name: shop}]",
       "f:1: name: must be like Topic:orders, User:alice, Group:billing or User:*"},
      {"limits: [{name: 'user:shop'}]", "f:1: name: must be written as User:shop"},
      {"limits: [{name: 'User:shop', storedBytes: 1.5X}]",
       "f:1: storedBytes: must be a positive number of bytes, such as 65536, 512KiB or 20GiB"},
      {"limits: [{name: 'Group:g', storedBytes: 1}]",
       "f:1: storedBytes: a consumer group (Group:) can be limited only in pullRateLimits"},
      {"topics: [\n", "f:2: not YAML"},
      {"groups: []", "f:1: groups: unknown key; there are topics, consumerGroups, users"},
      {"topics: []\nTopics: []", "f:2: Topics: is there twice"},
      {"topics:\n  a: {}", "f:2: topics: must be a list"},
      {"topics:\n- a", "f:2: topics: an entry must begin with '- name:'"},
      {"topics:\n- queues: 1", "f:2: name: is missing"},
      {"topics:\n- name: a\n- name: a", "f:3: name: a is there twice; first in line 2"},
      {"topics:\n- name: a.b", "f:2: name: The specified topic: a.b, contains illegal"},
      {"topics:\n- name: TBW102", "f:2: name: the brokers make and keep TBW102"},
      {"topics:\n- name: '%DLQ%g'", "f:2: name: the brokers make and keep %DLQ%g"},
      {topic + "queus: 1", "f:3: queus: unknown key"},
      {topic + "queues: -1", "f:3: queues: must be a whole number from 0 to 100000"},
      {topic + "readQueueNums: 100001", "f:3: readQueueNums: must be a whole number"},
      {topic + "queues: 1.5", "f:3: queues: must be a whole number"},
      {topic + "queues: [1]", "f:3: queues: must be one value"},
      {topic + "perm: 8", "f:3: perm: must be 2 (write), 4 (read) or 6 (both)"},
      {topic + "order: perhaps", "f:3: order: must be true or false"},
      {topic + "topicFilterType: x", "f:3: topicFilterType: must be SINGLE_TAG or MULTI_TAG"},
      {topic + "attributes: +a=b", "f:3: attributes: must be lines of key: value"},
      {topic + "brokers: []", "f:3: brokers: names no broker"},
      {topic + "brokers:\n  - x\n  - name: x", "f:5: brokers: x is there twice"},
      {topic + "brokers: [{name: x, order: true}]", "f:3: order: unknown key"},
      {topic + "orderConf: x:1", "f:3: orderConf: needs order: true"},
      {topic + "order: true\n  orderConf: x", "f:4: orderConf: must be like"},
      {"consumerGroups:\n- name: TOOLS_CONSUMER", "f:2: name: TOOLS_CONSUMER is a group of the"},
      {"consumerGroups:\n- name: " + std::string(121, 'g'), "f:2: name: The specified group"},
      {group + "retryMaxTimes: 2147483648", "f:3: retryMaxTimes: must be a whole number"},
      {group + "groupRetryPolicy:\n    type: LINEAR", "f:4: type: must be EXPONENTIAL or"},
      {group + "groupRetryPolicy: {exponentialRetryPolicy: {max: 9}}", "f:3: type: is missing"},
      {group + "groupRetryPolicy: {customizedRetryPolicy: {next: [1s]}}", "f:3: next: must be a"},
      {group + "consumeModes: [{topic: a, mode: PUSH}]", "f:3: mode: must be PULL or POP"},
      {"users:\n- name: a b", "f:2: name: a username has at most 256 bytes, and no blanks"},
      {user + "userType: admin", "f:3: userType: must be Normal or Super"},
      {user + "passwordFile:", "f:3: passwordFile: is empty"},
      {user + "passwordFile: a\n  passwordEnv: B", "f:4: passwordEnv: the user has a passwordFile"},
      {policy + "actions: Pub", "f:4: decision: is missing"},
      {policy + "decision: Deny", "f:4: actions: is missing"},
      {policy + "decision: Deny\n    actions: [Pub,\n      Read]", "f:7: actions: action 'Read'"},
      {allowed + "sourceIps: 10.0.0.0/33", "f:7: sourceIps: "},
      {allowed + "sourceIps:", "f:7: sourceIps: names no address"},
      {allowed + "sourceIps: ['']", "f:7: sourceIps: names no address"},
      {user + "policies: [{resources: a, actions: Pub, decision: Deny}]",
       "f:3: resources: resource 'a'"},
      {user + "policies: [{resources: ['*', '*'], actions: Pub, decision: Deny}]",
       "f:3: resources: * has this policy twice"}};
  for (const auto& [text, expected] : cases) EXPECT_THAT(FaultOfText(text), StartsWith(expected));
}

// CLUSTER-FILE-7.
TEST(ParseClusterFile, RefusesAPasswordInTheFileWithoutQuotingIt) {
  for (const char* text :
       {"users: [{name: u, password: hunter2}]", "users: [{name: u, password:hunter2}]"}) {
    EXPECT_THAT(FaultOfText(text), StartsWith("f:1: password: "));
    EXPECT_THAT(FaultOfText(text), Not(HasSubstr("hunter2")));
  }
}

// CLUSTER-FILE-16. Both files have under 2 MB, and would take 2 GB in memory.
TEST(ParseClusterFile, RefusesListsThatMultiplyTooFar) {
  std::string names;
  for (int i = 0; i < 2000; ++i) names += fmt::format("\"Topic:n{}\",", i);
  const std::string large(1 << 20, 'x');
  EXPECT_THAT(FaultOfText(fmt::format(
                  "topics:\n- {{name: t, attributes: {{a: {}}}, brokers: [{}]}}", large, names)),
              StartsWith("f:2: brokers: the file expands to more than 512 MiB"));
  std::string addresses;
  for (int i = 0; i < 10'000; ++i) addresses += fmt::format("10.0.{}.{},", i / 256, i % 256);
  EXPECT_THAT(FaultOfText(fmt::format("users:\n- {{name: u, policies: [{{resources: [{}], actions: "
                                      "Pub, decision: Allow, sourceIps: [{}]}}]}}",
                                      names, addresses)),
              StartsWith("f:2: resources: the file expands to more than 512 MiB"));
}

}  // namespace
}  // namespace rmq::mqadmin::cluster_file
