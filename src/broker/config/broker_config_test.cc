// Which files a broker starts with, and what it says of the others.
#include "broker/config/broker_config.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "base/version.h"
#include "broker/broker_for_test.h"
#include "metrics/scrape_for_test.h"
#include "wire/message.h"
#include "wire/message_id.h"
#include "wire/route_data.h"

namespace rmq::broker {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

// What `mqbroker -c FILE -p` prints for a file with this text.
Result<std::string> PrintedFor(Context& ctx, sim::Simulation& sim, std::string_view text) {
  sim.disk().WriteFile("/b.conf", text);
  return DescribeBrokerConfig(ctx, sim.runtime(), {.config_file = "/b.conf"}, false);
}

// Empty if the file is accepted.
std::string RefusalOf(Context& ctx, sim::Simulation& sim, std::string_view text) {
  const Result<std::string> printed = PrintedFor(ctx, sim, text);
  return printed.has_value() ? "" : printed.error().message();
}

// CONFIG-10.
SIM_TEST(BrokerConfigFile, AMisspelledCriticalKeyStopsTheStartAndNamesTheRightOne) {
  for (const auto& [line, key] : KeyValues{{"enableDLedgerCommitLog=true", "enableDLegerCommitLog"},
                                           {"flushDisktype=SYNC_FLUSH", "flushDiskType"},
                                           {"flush_disk_type=SYNC_FLUSH", "flushDiskType"},
                                           {"FLUSH-DISK-TYPE=sync", "flushDiskType"},
                                           {"brokerRoel=SLAVE", "brokerRole"},
                                           {"brokerID=1", "brokerId"},
                                           {"inSyncReplica=2", "inSyncReplicas"},
                                           {"storePathRootDirs=/data", "storePathRootDir"},
                                           {"fileReserveTime=720", "fileReservedTime"},
                                           {"bindAdress=127.0.0.1", "bindAddress"},
                                           {"plainAclPaht=/a.yml", "plainAclPath"},
                                           {"sendRateLimit=User:*=5", "sendRateLimits"},
                                           {"enableAcl=true", "aclEnable"},
                                           {"useTls=true", "useTLS"}}) {
    EXPECT_THAT(RefusalOf(ctx, sim, "brokerName=shop\r\n" + line + "\r\n"),
                AllOf(StartsWith("/b.conf:2: "), HasSubstr("'" + key + "'")));
  }
  EXPECT_THAT(RefusalOf(ctx, sim, "dLedgerGroup=shop\ndLedgerSelfId=n0"),
              AllOf(HasSubstr("'dLegerGroup'"), HasSubstr("'dLegerSelfId'")));
}

// CONFIG-10.
SIM_TEST(BrokerConfigFile, OtherUnknownKeysStopNothing) {
  for (const char* text : {"brokerIp=10.0.0.1", "brokerIP3=10.0.0.1", "sendMessageThreadPoolNum=4",
                           "team=shop", "storePathConsumeQueue=/q", "haSlaveFallbehindMax=1",
                           "isEnableBatchPush=false", "trustUnprovenServers=true", "maxLogFormat=3",
                           "flushDisktype=SYNC_FLUSH\nflushDiskType=SYNC_FLUSH"}) {
    EXPECT_EQ(RefusalOf(ctx, sim, text), "");
  }
}

// CONFIG-11.
SIM_TEST(BrokerConfigFile, AKeyOfAModeThatIsOffStopsTheStart) {
  for (const std::string line :
       {"dLegerPeers=n0-a:1", "dLegerGroup=shop", "dLegerSelfId=n0", "preferredLeaderId=n0"}) {
    EXPECT_THAT(RefusalOf(ctx, sim, "brokerName=shop\n" + line),
                AllOf(StartsWith("/b.conf:2: " + line), HasSubstr("enableDLegerCommitLog=true")));
  }
  EXPECT_EQ(RefusalOf(ctx, sim, "dLegerPeers=\ndLegerGroup=\nenableDLegerCommitLog=false"), "");
  EXPECT_EQ(RefusalOf(ctx, sim, "dLegerPeers=n0-a:1\ndLegerSelfId=n0\nenableDLegerCommitLog=true"),
            "");
}

// CONFIG-11.
SIM_TEST(BrokerConfigFile, AnUpdateStoresNoKeyOfAModeThatIsOff) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  broker.WriteConfigFile("traceOn=true\n");
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto refused = client.Ask(broker, ConfigRequest("dLegerSelfId=n0\n"));
  EXPECT_EQ(refused.response_code(), wire::ResponseCode::kInvalidParameter);
  EXPECT_THAT(refused.remark, HasSubstr("enableDLegerCommitLog=true"));
  EXPECT_EQ(broker.disk().ReadFile("/broker.conf"), "traceOn=true\n");
  EXPECT_EQ(client.CodeOf(broker, ConfigRequest("dLegerSelfId=n0\nenableDLegerCommitLog=true\n")),
            wire::ResponseCode::kSuccess);
}

// BROKER-46, CONFIG-12.
SIM_TEST(BrokerConfigFile, AnUnsupportedValueIsRefusedWithTheValueToWrite) {
  const auto expect_refused = [&](std::string_view key, std::string_view on, std::string_view off) {
    EXPECT_THAT(RefusalOf(ctx, sim, fmt::format("{}={}", key, on)),
                AllOf(StartsWith(fmt::format("/b.conf:1: {}={}: ", key, on)),
                      HasSubstr(fmt::format("write {}={}", key, off))));
    EXPECT_EQ(RefusalOf(ctx, sim, fmt::format("{}={}", key, off)), "");
  };
  for (const char* key : {"useTLS", "timerStopDequeue", "timerStopEnqueue", "forceVerifyPropCRC",
                          "timerRocksDBEnable", "transRocksDBEnable", "indexRocksDBEnable",
                          "popConsumerKVServiceEnable", "rocksdbCQDoubleWriteEnable",
                          "enableSlaveActingMaster", "duplicationEnable"}) {
    expect_refused(key, "true", "false");
  }
  expect_refused("messageStorePlugIn", "com.example.TieredStore", "");
  expect_refused("storeType", "defaultRocksDB", "default");
}

// CONFIG-12.
SIM_TEST(BrokerConfigFile, ARefusalShowsNoPassword) {
  EXPECT_THAT(RefusalOf(ctx, sim, R"(initAuthenticationUser={"username":"a","pasword":"s3cret"})"),
              AllOf(HasSubstr("/b.conf:1: initAuthenticationUser"), Not(HasSubstr("s3cret"))));
}

// BROKER-46.
SIM_TEST(BrokerConfigFile, AnAddressServerIsRefusedIfNoNameServerIsNamed) {
  EXPECT_THAT(RefusalOf(ctx, sim, "fetchNamesrvAddrByAddressServer=true"),
              AllOf(StartsWith("/b.conf:1: "), HasSubstr("namesrvAddr")));
  EXPECT_EQ(RefusalOf(ctx, sim, "fetchNamesrvAddrByAddressServer=true\nnamesrvAddr=a:1"), "");
}

// BROKER-110.
SIM_TEST(BrokerConfigFile, ConsumeQueueExtIsRefusedOnlyIfDelayedMessagesDependOnIt) {
  const char* text =
      "enablePropertyFilter=true\nenableCalcFilterBitMap=true\nenableConsumeQueueExt=true\n";
  EXPECT_EQ(RefusalOf(ctx, sim, text), "");
  sim.disk().WriteFile("/store/consumequeue_ext/orders/0/00000000000000000000", "x");
  EXPECT_EQ(RefusalOf(ctx, sim, text), "");
  sim.disk().WriteFile("/store/consumequeue_ext/SCHEDULE_TOPIC_XXXX/2/00000000000000000000", "x");
  EXPECT_THAT(RefusalOf(ctx, sim, text),
              AllOf(StartsWith("/b.conf:3: enableConsumeQueueExt=true: "),
                    HasSubstr("/store/consumequeue_ext/SCHEDULE_TOPIC_XXXX")));
}

// MSG-65, CONFIG-2.
SIM_TEST(BrokerConfigFile, AWrongValueIsNamedWithItsFormOrItsLimit) {
  EXPECT_EQ(RefusalOf(ctx, sim, "messageDelayLevel=1s\t5s \t 10s"), "");
  EXPECT_THAT(RefusalOf(ctx, sim, "messageDelayLevel=1s 5min"),
              AllOf(HasSubstr("'5min'"), HasSubstr("s, m, h or d"), HasSubstr("1s 5m 2h")));
  EXPECT_THAT(RefusalOf(ctx, sim, "messageDelayLevel=9223372036854775807d"),
              HasSubstr("106751991167d at most"));
  EXPECT_THAT(RefusalOf(ctx, sim, "listenPort=99999999999999999999"),
              HasSubstr("not between 0 and 65535"));
  EXPECT_THAT(RefusalOf(ctx, sim, "brokerIP1=0.0.0.0"), HasSubstr("write an address"));
}

// BROKER-49.
SIM_TEST(BrokerConfigFile, ASizeUnderItsOldNameMayBeAnyText) {
  EXPECT_EQ(RefusalOf(ctx, sim, "mapedFileSizeCommitLog=1GB\nmapedFileSizeConsumeQueue=30W"), "");
}

// BROKER-111.
SIM_TEST(BrokerConfigFile, AStoreThatMqstandaloneKeptBelowTheRootIsOpened) {
  sim.disk().WriteFile("/store/store/config/topics.json", "{}");
  EXPECT_THAT(PrintedFor(ctx, sim, "").value(), HasSubstr("storePathRootDir=/store\n"));
  sim.disk().WriteFile("/store/broker.conf", "");
  EXPECT_THAT(PrintedFor(ctx, sim, "").value(), HasSubstr("storePathRootDir=/store/store\n"));
  sim.disk().WriteFile("/store/config/topics.json", "{}");
  EXPECT_THAT(PrintedFor(ctx, sim, "").value(), HasSubstr("storePathRootDir=/store\n"));
}

// BROKER-112.
SIM_TEST(BrokerConfigFile, EnabledAppendPropCrcAddsAChecksumThatSurvivesAKill) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"enabledAppendPropCRC", "true"}}));
  ASSERT_EQ(Send(client, broker, {.properties = Property("k", "v")}), 0);
  ASSERT_EQ(Send(client, broker, {.body = "later", .properties = Property("DELAY", "1")}), 0);
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(seconds(3)).value();
  EXPECT_THAT(VisibleBodies(client, broker), testing::ElementsAre("hello", "later"));
  for (const int64_t offset : {0, 1}) {
    const auto pulled = client.Ask(broker, PullRequestOf({.offset = offset, .count = 1}));
    EXPECT_TRUE(
        wire::DecodeStoredMessage(pulled.body.view(), {.verify_property_crc = true}).has_value());
  }
}

// BROKER-66: clients before 4.6 can't decode a message with an IPv6 store host.
SIM_TEST(BrokerAddress, IsTheIpv4AddressOfANameThatHasBoth) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  const IpAddress v4 = broker.machine().ip();
  sim.RegisterHost("both", {IpAddress::Parse("2001:db8::7").value(), v4});
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"brokerIP1", "both"},
                                        {"metricsExporterType", "PROM"},
                                        {"metricsPromExporterHost", "both"}}));
  EXPECT_EQ(client.Ask(broker, SendRequest({.topic = "BenchmarkTest"})).ext_fields.Find("msgId"),
            (wire::OffsetMessageId{{v4, 10911}, CommitLogOffset{0}}.ToString()));
  EXPECT_EQ(metrics::Probe(ctx, sim.runtime(), {v4, 5557}, "/livez"), "200 alive");
}

// METRICS-15.
SIM_TEST(BrokerVersion, IsInTheRuntimeInfoAndInAMetric) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"metricsExporterType", "PROM"}}));
  const std::string info =
      client.TextOf(broker, wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo));
  EXPECT_EQ(wire::FromJson<wire::KVTable>(info).value().table["serverVersion"], kVersion);
  EXPECT_EQ(metrics::Scrape(ctx, sim.runtime(), {broker.machine().ip(), 5557})
                .Sum("rocketmq_build_info", {fmt::format("version=\"{}\"", kVersion)}),
            1);
}

}  // namespace
}  // namespace rmq::broker
