// Operators who change the configuration of a running broker: M39.
#include <limits>
#include <ranges>
#include <set>

#include "base/sweep_for_test.h"
#include "broker/config/broker_config.h"
#include "client/consumer/offset_calls.h"
#include "scenarios/member.h"
#include "scenarios/scenario.h"
#include "scenarios/senders.h"
#include "sim/disk.h"
#include "wire/properties_text.h"

namespace rmq::simtest {
namespace {

using config::ConfigKey;
using config::ConfigType;
using testing::HasSubstr;
using testing::IsEmpty;

// So long a value holds: whatever the broker does once in a while, it begins with that value.
constexpr seconds kHold{11};

// A key that counts while the broker runs, and values for it.
struct HotKey {
  std::string name;
  std::string usual;
  std::vector<std::string> legal;
  std::vector<std::string> illegal;
};

void AddNumbers(const ConfigKey& key, HotKey& hot) {
  const bool is_int = key.type == ConfigType::kInt;
  const int64_t least = is_int ? std::numeric_limits<int32_t>::min() : INT64_MIN;
  const int64_t most = is_int ? std::numeric_limits<int32_t>::max() : INT64_MAX;
  const int64_t min = std::max(key.rule.min, least);
  const int64_t max = std::min(key.rule.max, most);
  for (const int64_t value : {min, min + 1, min / 2 + max / 2, max - 1, max}) {
    hot.legal.push_back(fmt::to_string(value));
  }
  hot.illegal = {"", "x", "1.5", "1 2", "99999999999999999999"};
  if (min != INT64_MIN) hot.illegal.push_back(fmt::to_string(min - 1));
  if (max != INT64_MAX) hot.illegal.push_back(fmt::to_string(max + 1));
}

void AddTexts(const ConfigKey& key, HotKey& hot) {
  if (key.name == "brokerRole") {  // The others stop sends, as they should: replicas_test.cc.
    hot.legal = {"ASYNC_MASTER"};
    hot.illegal = {"", "NONE", "SLAVE"};
  } else if (!key.rule.one_of.empty()) {
    hot.legal.assign(key.rule.one_of.begin(), key.rule.one_of.end());
    hot.illegal = {"", "NONE"};
  } else if (key.name == "deleteWhen") {
    hot.legal = {"", "00", "04;16;23"};
    hot.illegal = {"24", "x", "4:30", "-1"};
  } else if (key.name == "dLegerPeers" || key.name == "preferredLeaderId") {
    hot.legal = {""};  // They need DLedger: dledger_members_test.cc.
    hot.illegal = {"n0"};
  } else if (key.name == "retiredReplicaIds") {
    hot.legal = {"", "2", "1, former-master;10.0.0.7"};
  } else if (key.name == "sendRateLimits") {
    hot.legal = {"", "User:*=1", "Topic:other=1; topic:* = 2147483647"};
    hot.illegal = {"5", "Topic:a", "Topic:a=0", "Topic:a*=1", "Group:a=1"};
  } else if (key.name == "sendByteRateLimits" || key.name == "storedByteLimits") {
    hot.legal = {"", "User:*=1", "Topic:other=1K; topic:* = 20 GiB"};
    hot.illegal = {"5", "Topic:a", "Topic:a=0", "Topic:a=1X", "Group:a=1"};
  } else if (key.name == "pullRateLimits") {
    hot.legal = {"", "User:*=1", "Group:other=1; topic:* = 2147483647"};
    hot.illegal = {"5", "Group:a", "Group:a=0", "Cluster:a=1"};
  } else if (key.name == "keepUnreadExceptGroups") {
    hot.legal = {"", "*", "pod-*, billing"};
  } else if (key.name == "regionId") {
    hot.legal = {"", "r", "a region = with anything\\"};
  } else {
    ADD_FAILURE() << "which values does " << key.name << " take?";
  }
}

// Of the broker's own table, so that none is forgotten.
std::vector<HotKey> HotKeys() {
  broker::BrokerConfig config;
  config::ConfigSchema schema;
  broker::AddBrokerKeys(schema, config);
  std::vector<HotKey> all;
  for (const ConfigKey& key : schema.keys()) {
    if (key.use.effect != config::ConfigEffect::kLive) continue;
    // Without its own clients find no broker: Registration.FollowsTheConfiguration.
    if (key.name == "namesrvAddr") continue;
    HotKey hot{.name = key.name, .usual = key.default_text, .legal = {}, .illegal = {}};
    if (key.type == ConfigType::kBool) {
      hot.legal = {"true", "false"};
      hot.illegal = {"", "perhaps", "1"};
    } else if (key.type == ConfigType::kString) {
      AddTexts(key, hot);
    } else {
      AddNumbers(key, hot);
    }
    all.push_back(std::move(hot));
  }
  return all;
}

// Empty: it was taken. Else what the broker said.
std::string Set(Scenario& town, const std::string& key, const std::string& value) {
  auto request = wire::MakeRequest(wire::RequestCode::kUpdateBrokerConfig);
  request.body = Bytes::Copy(wire::PropertyLine(key, value));
  const auto answer =
      town.client().Call(town.ctx(), town.cluster().broker_address(0), std::move(request));
  if (!answer.has_value()) return answer.error().ToString();
  if (answer->response_code() == wire::ResponseCode::kSuccess) return "";
  return fmt::format("{}: {}", answer->code, answer->remark);
}

bool HasGotAll(const TestConsumer& member, const std::vector<MessageId>& ids) {
  const std::set<MessageId> got(member.got().begin(), member.got().end());
  return std::ranges::all_of(ids, [&](const MessageId& id) { return got.contains(id); });
}

int64_t Committed(Scenario& town, const std::string& group, int queue) {
  const auto offset = client::QueryOffset(town.ctx(), town.client(), group, Scenario::Queue(queue));
  return offset.has_value() ? offset->value_or(QueueOffset{-1}).value : -1;
}

// M39. One key after the other is given each of its values while messages come and go, and then its
// usual one again. Nothing expires: the log is one file.
SIM_TEST_SEEDS(ConfigScenario, NoValueOfAHotKeyLosesAMessageOrStopsTheBrokerForGood,
               WholeOrPart(2, 1)) {
  Scenario town(ctx, sim,
                {.name_servers = 1,
                 .brokers = 1,
                 .broker_keys = {{"mappedFileSizeCommitLog", "67108864"},
                                 {"maxIndexNum", "4096"},
                                 {"mappedFileSizeConsumeQueue", "20000"}}});
  town.Begin(2);
  TestConsumer member(town, {.group = "group", .persist_interval = seconds(1)});
  Senders senders(town, 2, milliseconds(200));
  for (const HotKey& key : HotKeys() | std::views::stride(WholeOrPart(1, 6))) {
    SCOPED_TRACE(key.name);
    for (const std::string& value : key.legal) {
      EXPECT_EQ(Set(town, key.name, value), "") << value;
      town.SleepFor(kHold);
    }
    for (const std::string& value : key.illegal) {
      EXPECT_THAT(Set(town, key.name, value), HasSubstr(key.name)) << value;
    }
    ASSERT_EQ(Set(town, key.name, key.usual), "");
    ASSERT_TRUE(senders.AllSucceedWithin(seconds(30)));
    const std::vector<MessageId> acked = senders.acked();
    ASSERT_TRUE(WaitUntil(ctx, seconds(90), [&] { return HasGotAll(member, acked); }));
  }
  senders.Stop();
  town.SleepFor(seconds(20));
  EXPECT_THAT(town.CheckContents(), IsEmpty());

  // Its own work goes on, too: commits have reached the disk.
  const int64_t committed[] = {Committed(town, "group", 0), Committed(town, "group", 1)};
  EXPECT_GT(committed[0], 100);
  town.cluster().KillBroker(0);
  ASSERT_TRUE(town.StartBroker());
  for (int queue = 0; queue < 2; ++queue) {
    EXPECT_EQ(Committed(town, "group", queue), committed[queue]);
  }
  EXPECT_THAT(town.CheckContents(), IsEmpty());
}

// M39. Java's broker fails every send once flushDiskType was changed to synchronous.
SIM_TEST_SEEDS(ConfigScenario, WhatABrokerAnswersOnceItIsSynchronousSurvivesAPowerCut, 10) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1, .broker_keys = QuietDisk()});
  town.Begin(4);
  Senders senders(town, 4, milliseconds(5));
  for (int change = 0; change < 7; ++change) {
    ASSERT_EQ(Set(town, "flushDiskType", change % 2 == 0 ? "SYNC_FLUSH" : "ASYNC_FLUSH"), "");
    EXPECT_TRUE(senders.AllSucceedWithin(seconds(5))) << change;
  }
  senders.SetName("sync");
  town.SleepFor(seconds(1) + milliseconds(sim.seed()));
  town.CutPowerLosingEverythingPending();
  senders.Stop();
  std::vector<MessageId> synced = senders.acked();
  std::erase_if(synced, [](const MessageId& id) { return !id.starts_with("sync-"); });
  EXPECT_GT(synced.size(), 20U);

  ASSERT_TRUE(town.StartBroker());
  std::set<MessageId> left;
  for (int queue = 0; queue < 4; ++queue) {
    for (const MessageId& id : town.Read(Scenario::Queue(queue))) left.insert(id);
  }
  for (const MessageId& id : synced) EXPECT_TRUE(left.contains(id)) << id;
  EXPECT_THAT(town.CheckContents(), IsEmpty());
}

}  // namespace
}  // namespace rmq::simtest
