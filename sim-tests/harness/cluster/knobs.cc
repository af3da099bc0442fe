#include "harness/cluster/knobs.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "base/text.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/users.h"
#include "harness/occasions.h"

namespace rmq::simtest {
namespace {

// SWARM-86: settings that change a code path and no guarantee. A row is the site of its draw, and
// names one or more keys. The brokers take these at once.
constexpr runtime::Site kLiveSettings[] = {
    "knob: brokerFastFailureEnable=false",
    "knob: osPageCacheBusyTimeOutMills=200 waitTimeMillsInSendQueue=100",
    "knob: syncFlushTimeout=300",
    "knob: storeReplyMessageEnable=false",
    "knob: shortPollingTimeMills=400",
    "knob: maxTransferCountOnMessageInMemory=3 maxTransferCountOnMessageInDisk=2",
    "knob: maxTransferBytesOnMessageInMemory=3000 maxTransferBytesOnMessageInDisk=1000",
    "knob: accessMessageInMemoryMaxRatio=0",
    "knob: accessMessageInMemoryMaxRatio=0 slaveReadEnable=true",
    "knob: disableConsumeIfConsumerReadSlowly=true",
    "knob: defaultPopShareQueueNum=1",
    "knob: enableLmqQuota=true",
    "knob: splitMetadataSize=3",
    "knob: registerNameServerPeriod=10000 registerBrokerTimeoutMills=2000",
    "knob: transactionOpBatchInterval=100",
    "knob: scrubInterval=20000",
    "knob: cleanResourceInterval=3000 deleteFileBatchMax=2",
    "knob: deleteCommitLogFilesInterval=0 deleteConsumeQueueFilesInterval=0",
    "knob: slaveTimeout=500",
    "knob: haMaxGapNotInSync=30000",
    "knob: haFlowControlEnable=true maxHaTransferByteInSecond=6000000",
    "knob: haHousekeepingInterval=8000",
    "knob: haMaxTimeSlaveNotCatchup=1000",
};
constexpr runtime::Site kSettingsOfStart[] = {
    "knob: maxMemoryBytes=134217728",
    "knob: enableSplitMetadata=false",
    "knob: compressedRegister=true",
    "knob: maxMessageSize=65536",
    "knob: enabledAppendPropCRC=true",
    "knob: timerPrecisionMs=500",
    "knob: fetchNameSrvAddrByDnsLookup=true",
    "knob: clusterTopicEnable=false brokerTopicEnable=false traceTopicEnable=true",
    "knob: maxConnectionsPerAddress=1000",
};
constexpr runtime::Site kSettingsOfNameServers[] = {
    "knob: scanNotActiveBrokerInterval=2000",
    "knob: supportActingMaster=true notifyMinBrokerIdChanged=true",
    "knob: deleteTopicWithBrokerRegistration=true",
    "knob: orderMessageEnable=true returnOrderTopicConfigToBroker=false",
};

std::string_view KeysOfRow(const runtime::Site& row) {
  return row.name.substr(row.name.find(' ') + 1);
}

void DrawRareSettings(sim::Draws& draws, std::span<const runtime::Site> rows, KeyValues& keys) {
  for (const runtime::Site& row : rows) {
    if (!draws.Chance(row, sim::kNoObject, 1, 10)) continue;
    for (std::string_view rest = KeysOfRow(row); !rest.empty();) {
      const std::string_view key = TakePart(rest, '=');
      keys.emplace_back(key, TakePart(rest, ' '));
    }
  }
}

}  // namespace

void ChangeSettings(Context& ctx, Cluster& cluster) {
  sim::Draws& draws = cluster.sim().draws();
  while (
      ctx.SleepFor(DrawPause(draws, "setting: pause", sim::kNoObject, seconds(15))).has_value()) {
    const bool happens = DrawHappens(draws, "setting: happens");
    std::string lines(KeysOfRow(Pick(draws, "setting: which", kLiveSettings)));
    const auto node =
        static_cast<int>(draws.Draw("setting: broker", sim::kNoObject, cluster.node_count()));
    if (!happens) continue;
    RMQ_LOG(cluster.sim().runtime().log(), kInfo, "swarm", "{} gets {}",
            cluster.broker_machine(node).name(), lines);
    std::ranges::replace(lines, ' ', '\n');
    WithClient(ctx, cluster.sim(), cluster.name_server_list(), "settings", [&](auto& client) {
      static_cast<void>(UpdateBrokerConfig(ctx, client, cluster.node_at(node), lines));
    });
  }
}

// SWARM-3: knobs small enough that files roll, the index fills and reads go cold every few seconds.
KeyValues DrawBrokerKeys(sim::Draws& draws) {
  const auto number = [&](const char* key, int value) {
    return std::pair<std::string, std::string>(key, fmt::to_string(value));
  };
  KeyValues keys;
  keys.push_back(number("mappedFileSizeConsumeQueue",
                        20 * Pick(draws, "knob: consume queue file", {3000, 256, 64, 16})));
  keys.push_back(number("maxHashSlotNum", Pick(draws, "knob: index slots", {1000, 64})));
  keys.push_back(number("maxIndexNum", Pick(draws, "knob: index entries", {2000, 128})));
  keys.push_back(number("hotTailSize", Pick(draws, "knob: hot tail", {1 << 24, 1 << 16, 0})));
  keys.push_back(
      number("flushIntervalCommitLog", Pick(draws, "knob: flush interval", {500, 20, 5000})));
  keys.push_back(
      number("flushIntervalConsumeQueue", Pick(draws, "knob: queue flush", {1000, 50, 10'000})));
  keys.push_back(number("flushConsumeQueueThoroughInterval",
                        Pick(draws, "knob: checkpoint interval", {60'000, 5000, 300})));
  keys.push_back(number("queueSnapshotFrom", Pick(draws, "knob: queue snapshot", {1000, 0})));
  keys.push_back(number("flushConsumerOffsetInterval",
                        Pick(draws, "knob: offset interval", {5000, 100, 30'000})));
  keys.push_back(
      number("flushDelayOffsetInterval", Pick(draws, "knob: delay interval", {10'000, 100})));
  // Retries begin with the third level.
  keys.push_back({"messageDelayLevel", draws.Draw("knob: short delays", sim::kNoObject, 4) == 0
                                           ? "1s 5s 10s 30s 1m 2m"
                                           : "1s 1s 1s 2s 3s 5s 8s 13s"});
  keys.push_back(
      number("sendThreadPoolQueueCapacity", Pick(draws, "knob: send queue", {10'000, 2, 100})));
  keys.push_back(number("serverSelectorThreads", Pick(draws, "knob: network threads", {0, 2, 3})));
  keys.push_back(number("serverSelectorAfter", Pick(draws, "knob: move after", {0, 0, 1, 10})));
  keys.push_back(number("maxColdReads", Pick(draws, "knob: cold reads", {64, 1, 2})));
  // SWARM-93.
  keys.push_back(number("largeRequestMemoryBytes",
                        Pick(draws, "knob: request memory", {0, 0, 0, 0, 0, 0, 1, 16'384})));
  keys.push_back(number("maxDueAtOnce", Pick(draws, "knob: due at once", {2000, 1, 2})));
  keys.push_back(number("timerMaxDelaySec", 60 * 24 * 3600));
  keys.push_back({"recallMessageEnable", "true"});
  keys.push_back(number("timerRollWindowSlot", Pick(draws, "knob: timers roll", {172'800, 9})));
  keys.push_back(number("timerFlushIntervalMs", Pick(draws, "knob: timer flush", {1000, 10'000})));
  keys.push_back(
      number("mappedFileSizeTimerLog", Pick(draws, "knob: timer log file", {65'536, 4096})));
  keys.push_back(number("transactionCheckInterval",
                        Pick(draws, "knob: check interval", {30'000, 5000, 1500})));
  keys.push_back(number("transactionTimeOut", Pick(draws, "knob: first check", {6000, 500})));
  keys.push_back(number("transactionOpMsgMaxSize", Pick(draws, "knob: marks", {4096, 8})));
  // A full disk must not cost what the oracle waits for. Each start has this
  // time again, whatever the operator has changed.
  keys.push_back({"diskSpaceCleanForciblyRatio", "100"});
  keys.push_back({"fileReservedTime", "72"});
  keys.push_back({"longPollingEnable",
                  draws.Draw("knob: short polls", sim::kNoObject, 8) == 7 ? "false" : "true"});
  return keys;
}

// SWARM-2.
ClusterOptions DrawCluster(sim::Draws& draws) {
  ClusterOptions options;
  options.sync_flush = draws.Draw("cluster: sync flush", sim::kNoObject, 2) == 1;
  options.broker_keys = DrawBrokerKeys(draws);
  DrawRareSettings(draws, kLiveSettings, options.broker_keys);
  DrawRareSettings(draws, kSettingsOfStart, options.broker_keys);
  DrawRareSettings(draws, kSettingsOfNameServers, options.name_server_keys);
  if (draws.Draw("knob: metrics", sim::kNoObject, 3) == 1) {
    options.broker_keys.emplace_back("metricsExporterType", "PROM");
    options.name_server_keys.emplace_back("metricsExporterType", "PROM");
  }
  options.disk.personality = Pick(
      draws, "cluster: file system",
      {sim::DiskPersonality::kExt4, sim::DiskPersonality::kXfs, sim::DiskPersonality::kStrict});
  options.disk.device =
      Pick(draws, "cluster: device",
           {sim::DiskClass::kNvme, sim::DiskClass::kSata, sim::DiskClass::kNetwork});
  if (draws.Draw("cluster: short counts", sim::kNoObject, 2) == 1) {
    options.disk.faults.short_count_one_in = 20;
  }
  options.disk.faults.torn_sectors = draws.Chance("cluster: torn sectors", sim::kNoObject, 1, 4);
  options.disk.hides_errors = draws.Chance("cluster: overlay", sim::kNoObject, 1, 8);
  return options;
}

// SWARM-34. A record that names none of these draws has two single brokers.
std::vector<GroupShape> DrawShapes(sim::Draws& draws) {
  using enum GroupMode;
  constexpr GroupShape kGroups[] = {{kDLedger, 3},    {kDLedger, 3},     {kDLedger, 3},
                                    {kDLedger, 4},    {kDLedger, 5},     {kDLedger, 4, 1},
                                    {kDLedger, 5, 2}, {kSyncMaster, 2},  {kSyncMaster, 2},
                                    {kSyncMaster, 3}, {kAsyncMaster, 2}, {kAsyncMaster, 3}};
  std::vector<GroupShape> shapes(2);
  if (!draws.Chance("cluster: replicas", sim::kNoObject, 9, 16)) return shapes;
  const int groups = draws.Chance("cluster: two groups", sim::kNoObject, 1, 6) ? 2 : 1;
  for (int broker = 2 - groups; broker < 2; ++broker) {
    shapes[broker] = kGroups[draws.Draw("cluster: group", broker, std::size(kGroups))];
    if (shapes[broker].mode == kSyncMaster && shapes[broker].size == 3) {
      shapes[broker].spare_slaves = static_cast<int>(draws.Draw("cluster: spare slave", broker, 2));
    }
    if (shapes[broker].mode == kAsyncMaster) {
      shapes[broker].has_default_role = draws.Chance("cluster: default role", broker, 1, 2);
    }
    // SWARM-70.
    const uint64_t drawn = draws.Draw("cluster: controller mode", broker, 10);
    if (drawn >= 7) shapes[broker] = {.mode = kController, .size = drawn == 9 ? 3 : 2};
  }
  return shapes;
}

void DrawSites(sim::Draws& draws, ClusterOptions& options) {
  if (std::ranges::none_of(options.shapes, &GroupShape::elects) ||
      draws.Draw("cluster: sites", sim::kNoObject, 3) != 1) {
    return;
  }
  const bool switches = draws.Chance("cluster: sites switch", sim::kNoObject, 1, 2);
  for (size_t broker = 0; broker < options.shapes.size(); ++broker) {
    GroupShape& shape = options.shapes[broker];
    if (!shape.elects()) continue;
    shape.learners = Pick(draws, "cluster: far learners", broker, {1, 1, 2, 2, 3});
    shape.size = (shape.is_dledger() ? 3 : 2) + shape.learners;
    shape.learners_are_far = true;
    shape.switches = switches;
  }
  options.site_link = {
      .latency = milliseconds(Pick(draws, "cluster: site latency", {1, 5, 25, 50})),
      .bytes_per_second = Pick<uint64_t>(draws, "cluster: site bandwidth", {0, 0, 1'000'000})};
}

void DrawAccess(sim::Draws& draws, ClusterOptions& options) {
  options.closed = draws.Draw("cluster: closed", sim::kNoObject, 6) == 1;
  if (!options.closed) return;
  const auto drawn = static_cast<int>(draws.Draw("cluster: open broker", sim::kNoObject, 6));
  if (drawn >= 2) options.open_broker = OpenBroker{.broker = drawn % 2, .logs_only = drawn >= 4};
  if (drawn == 1) options.broker_keys.emplace_back("aclEnable", "true");
  DrawAccessKeys(draws, options);
}

void DrawAccessKeys(sim::Draws& draws, ClusterOptions& options) {
  // A broker whose switches are off knows none of the users.
  const bool has_users = !options.open_broker.has_value() || options.open_broker->logs_only;
  if (draws.Chance("cluster: users for routes", sim::kNoObject, 1, 2) && has_users) {
    options.name_server_keys.emplace_back("routeAuthenticationEnabled", "true");
  }
  if (draws.Chance("cluster: two inner secrets", sim::kNoObject, 1, 3)) {
    options.broker_keys.emplace_back("formerInnerSecretKey", kOtherInnerSecret);
  }
}

}  // namespace rmq::simtest
