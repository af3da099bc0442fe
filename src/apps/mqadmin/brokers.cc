#include <algorithm>
#include <array>
#include <iterator>

#include "apps/mqadmin/ha_verdict.h"
#include "apps/mqadmin/lookups.h"
#include "base/parse_integer.h"
#include "client/admin/admin_call.h"
#include "client/admin/group_tables.h"
#include "wire/disk_usage.h"
#include "wire/from_chars.h"
#include "wire/inspection.h"
#include "wire/shared_settings.h"
#include "wire/site_lags.h"

namespace rmq::mqadmin {
namespace {

using client::TextMap;

// The number that a value of a broker's status begins with; 0 if there is none.
double LeadingDouble(const std::string& text) {
  double number = 0;
  wire::FromChars(text.data(), text.data() + text.size(), number);
  return number;
}

auto FetchStatuses(Context& ctx, Session& s, const Brokers& brokers) {
  return s.Each(ctx, brokers, [&](Context& own, const BrokerNode& broker) {
    return client::FetchBrokerRuntimeInfo(own, s.client(), broker.address);
  });
}

// `status` is empty for a broker that has not answered.
void ShowBroker(Session& s, const BrokerNode& broker, TextMap status) {
  const bool answers = !status.empty();
  const auto count = [&](const std::string& key) {
    return ParseLeadingInteger(status[key]).value_or(0);
  };
  const auto rate = [&](const std::string& key) { return LeadingDouble(status[key]); };
  const auto between = [&](const std::string& kind, const char* from, const char* to) {
    return count(kind + to) - count(kind + from);
  };
  const auto load = [&](const std::string& pool) {
    return fmt::format("{},{}ms", count(pool + "ThreadPoolQueueSize"),
                       count(pool + "ThreadPoolQueueHeadWaitTimeMills"));
  };
  const int64_t in_yesterday = between("msgPutTotal", "YesterdayMorning", "TodayMorning");
  const int64_t out_yesterday = between("msgGetTotal", "YesterdayMorning", "TodayMorning");
  const int64_t in_today = between("msgPutTotal", "TodayMorning", "TodayNow");
  const int64_t out_today = between("msgGetTotal", "TodayMorning", "TodayNow");
  // Brokers before 5.0 spell it with one r.
  const double out_tps = std::max(rate("getTransferredTps"), rate("getTransferedTps"));
  const int64_t oldest = count("earliestMessageTimeStamp");
  const double age_hours =
      oldest <= 0 ? 0 : static_cast<double>(s.clock().WallNow().ms - oldest) / 3.6e6;
  const bool active = answers && status["brokerActive"] != "false";
  if (s.args.Has("m")) {
    s.out.Print("{:<16}  {:<32} {:>14} {:>14} {:>14} {:>14}\n", broker.cluster, broker.name,
                in_yesterday, out_yesterday, in_today, out_today);
  } else {
    s.out.Print(
        "{:<22}  {:<22}  {:<4}  {:<22} {:<16}  {:>16}  {:>30}  {:<22}  {:>11}  {:<12.2f}  {:<8.4f} "
        " {:>10}\n",
        broker.cluster, broker.name, broker.id, broker.address,
        answers ? status["brokerVersionDesc"] : "NO_ANSWER",
        fmt::format("{:9.2f}({})", rate("putTps"), load("send")),
        fmt::format("{:9.2f}({}|{})", out_tps, load("pull"), load("ack")),
        fmt::format("{}-{}({:.1f}w, {:.1f}, {:.1f})", count("timerReadBehind"),
                    count("timerOffsetBehind"), rate("timerCongestNum") / 10000,
                    rate("timerEnqueueTps"), rate("timerDequeueTps")),
        count("pageCacheLockTimeMills"), age_hours, rate("commitLogDiskRatio"), active);
  }
  s.out.Row({{"cluster", broker.cluster},
             {"brokerName", broker.name},
             {"brokerId", broker.id},
             {"address", broker.address},
             {"answers", answers},
             {"active", active},
             {"version", status["brokerVersionDesc"]},
             {"inTps", rate("putTps")},
             {"outTps", out_tps},
             {"inYesterday", in_yesterday},
             {"outYesterday", out_yesterday},
             {"inToday", in_today},
             {"outToday", out_today},
             {"oldestMessageHours", age_hours},
             {"diskRatio", rate("commitLogDiskRatio")}});
}

Result<void> ClusterList(Context& ctx, Session& s) {
  return s.Repeat(ctx, IntervalOf(s), [&]() -> Result<void> {
    RMQ_TRY(const Brokers brokers, s.OfCluster(ctx, s.args.Text("c"), Roles::kAll));
    const auto answers = FetchStatuses(ctx, s, brokers);
    std::map<BrokerNode, TextMap> statuses(answers.begin(), answers.end());
    if (s.args.Has("m")) {
      s.out.Print("{:<16}  {:<32} {:>14} {:>14} {:>14} {:>14}\n", "#Cluster Name", "#Broker Name",
                  "#InTotalYest", "#OutTotalYest", "#InTotalToday", "#OutTotalToday");
    } else {
      s.out.Print(
          "{:<22}  {:<22}  {:<4}  {:<22} {:<16}  {:>16}  {:>30}  {:<22}  {:<11}  {:<12}  {:<8}  "
          "{:<10}\n",
          "#Cluster Name", "#Broker Name", "#BID", "#Addr", "#Version", "#InTPS(LOAD)",
          "#OutTPS(LOAD)", "#Timer(Progress)", "#PCWait(ms)", "#Hour", "#SPACE", "#ACTIVATED");
    }
    for (const BrokerNode& broker : brokers) ShowBroker(s, broker, statuses[broker]);
    return {};
  });
}

Result<void> BrokerStatus(Context& ctx, Session& s) {
  RMQ_TRY(const Brokers brokers, s.Targets(ctx, Roles::kAll));
  for (const auto& [broker, status] : FetchStatuses(ctx, s, brokers)) {
    for (const auto& [key, value] : status) {
      if (!s.args.Has("b")) s.out.Print("{:<24} ", broker.address);
      s.out.Print("{:<32}: {}\n", key, value);
    }
    s.out.Row({{"address", broker.address}, {"status", status}});
  }
  return {};
}

Result<wire::DiskUsage> FetchDiskUsage(Context& ctx, Session& s, const std::string& address) {
  RMQ_TRY(const auto response,
          client::AskServer(ctx, s.client(), address,
                            client::InspectionRequest(wire::kInspectDiskUsage), "disk usage"));
  if (response.ext_fields.Find(wire::kInspectField) != wire::kInspectDiskUsage) {
    return Fail(
        ErrorCode::kRejected,
        "this broker does not count its bytes by topic: it is Apache's, or of an earlier release");
  }
  return wire::FromJson<wire::DiskUsage>(response.body);
}

// USAGE-6.
Result<void> ShowDiskUsage(Context& ctx, Session& s) {
  RMQ_TRY(const Brokers brokers, s.Targets(ctx, Roles::kMasters));
  const auto print = [&](const auto& broker, const auto& name, const auto& bytes,
                         const auto& retained, const auto& limit) {
    s.out.Print("{:<22}  {:<40} {:>16} {:>16} {:>16}\n", broker, name, bytes, retained, limit);
  };
  print("#Addr", "#Name", "#Bytes", "#WithinRetention", "#Limit");
  for (const auto& [broker, usage] :
       s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return FetchDiskUsage(own, s, asked.address);
       })) {
    for (const auto& [type, shares] :
         {std::pair("Topic:", &usage.topics), std::pair("User:", &usage.users)}) {
      for (const wire::DiskShare& share : *shares) {
        print(broker.address, type + share.name, share.bytes, share.retained_bytes,
              share.limit.has_value() ? fmt::to_string(*share.limit) : "-");
      }
    }
    print(broker.address, "other", usage.other_bytes, "-", "-");
    for (const wire::KeptShare& kept : usage.kept) {
      const std::string holder = kept.group.empty() ? "" : "@" + kept.group;
      print(broker.address, fmt::format("Kept:{}{}", kept.topic, holder), kept.bytes, "-", "-");
    }
    for (const std::string& refusal : usage.refusals) {
      s.out.Print("{} refuses sends: {}\n", broker.address, refusal);
    }
    s.out.Row({{"address", broker.address},
               {"logBytes", usage.log_bytes},
               {"otherBytes", usage.other_bytes},
               {"topics", usage.topics},
               {"users", usage.users},
               {"kept", usage.kept},
               {"refusals", usage.refusals}});
  }
  return {};
}

Result<void> GetBrokerConfig(Context& ctx, Session& s) {
  RMQ_TRY(const Brokers brokers, s.Targets(ctx, Roles::kAll));
  for (const auto& [broker, config] :
       s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return client::FetchBrokerConfig(own, s.client(), asked.address);
       })) {
    const BrokerNode& first = *std::ranges::find(brokers, broker.name, &BrokerNode::name);
    if (broker.id == wire::kMasterId) {
      s.out.Print("============{}{}============\n",
                  s.args.Has("b") ? "" : "Master: ", broker.address);
    } else {
      s.out.Print("============My Master: {}=====Slave: {}============\n",
                  first.id == wire::kMasterId ? first.address : "NO_MASTER", broker.address);
    }
    for (const auto& [key, value] : config) s.out.Print("{:<50}=  {}\n", key, value);
    s.out.Print("\n");
    s.out.Row({{"address", broker.address}, {"config", config}});
  }
  return {};
}

// A replica's remark that the update has changed only that member is wrong if all members get it.
std::string WithoutMemberRemark(const std::string& remark) {
  const std::string before = remark.substr(0, remark.find(wire::kOnlyThisMemberRemark));
  return before.substr(0, before.find_last_not_of("; ") + 1);
}

// MQADMIN-27. Apache's master does not pass a shared setting on, and Apache's slave does not take
// it from the log.
Result<void> SetBrokerConfig(Context& ctx, Session& s) {
  const std::string key = s.args.Text("k");
  const bool with_slaves = s.args.Bool("a", std::ranges::count(wire::kSharedBrokerKeys, key) > 0);
  RMQ_TRY(const Brokers brokers,
          s.ToChange(ctx, with_slaves ? ChangeKind::kEachBroker : ChangeKind::kEachMaster));
  const TextMap change = {{key, std::string(Trimmed(s.args.Text("v")))}};
  for (const auto& [broker, said] :
       s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return ChangeSetting(own, s.client(), ServerKind::kBroker, asked.address, key,
                              change.at(key));
       })) {
    const std::string remark = s.args.Has("b") ? said : WithoutMemberRemark(said);
    s.out.Print("update broker config success, {}\n", broker.address);
    s.out.Row({{"address", broker.address}, {"changed", change}, {"remark", remark}});
    if (!remark.empty()) s.out.Note(broker.address + ": " + remark);
  }
  return {};
}

// MQADMIN-25. Returns the lines that say what the loss of a member costs in this layout.
std::vector<std::string> ReportVerdict(Session& s, const BrokerNode& broker,
                                       const wire::HaRuntimeInfo& info) {
  HaVerdict verdict = JudgeHaStatus(info);
  const bool passes = verdict.Passes(s.args.Has("allowMissing"));
  for (const auto* findings : {&verdict.absences, &verdict.obstacles}) {
    for (const std::string& finding : *findings) {
      const std::string line = fmt::format("{}: {}", broker.address, finding);
      if (passes) {
        s.out.Note(line);
      } else {
        s.out.Report(Error(ErrorCode::kUnavailable, line));
      }
    }
  }
  for (const std::string& alarm : info.alarms.value_or(std::vector<std::string>())) {
    s.out.Report(
        Error(ErrorCode::kUnavailable, fmt::format("{}: alarm: {}", broker.address, alarm)));
  }
  for (const std::string& warning : info.warnings.value_or(std::vector<std::string>())) {
    s.out.Note(fmt::format("{}: warning: {}", broker.address, warning));
  }
  for (const std::string& absence : verdict.far_absences) {
    s.out.Note(fmt::format("{}: warning: at another site, {}", broker.address, absence));
  }
  for (std::string& cost : verdict.costs) cost = fmt::format("{}: note: {}", broker.address, cost);
  return std::move(verdict.costs);
}

void ShowReplication(Session& s, const BrokerNode& broker, const wire::HaRuntimeInfo& info) {
  s.out.Row({{"address", broker.address}, {"status", info}});
  if (!info.master) {
    const auto slave = info.ha_client_runtime_info.value_or(wire::HaClientRuntimeInfo{});
    s.out.Print("\n#MasterAddr\t{}\n#CommitLogMaxOffset\t{}\n#TransferSpeed(KB/s)\t{:.2f}\n",
                slave.master_addr, slave.max_offset,
                static_cast<double>(slave.transferred_byte_in_second) / 1024);
    s.out.Print("#LastReadTime\t{}\n#LastWriteTime\t{}\n#MasterFlushOffset\t{}\n",
                MillisecondText(s.clock(), slave.last_read_timestamp),
                MillisecondText(s.clock(), slave.last_write_timestamp), slave.master_flush_offset);
    return;
  }
  s.out.Print(
      "\n#MasterAddr\t{}\n#MasterCommitLogMaxOffset\t{}\n#SlaveNum\t{}\n#InSyncSlaveNum\t{}\n",
      broker.address, info.master_commit_log_max_offset, info.ha_connection_info.size(),
      info.in_sync_slave_nums);
  s.out.Print("{:<32}  {:<16} {:>16} {:>16} {:>16} {:>16}\n", "#SlaveAddr", "#SlaveAckOffset",
              "#Diff", "#TransferSpeed(KB/s)", "#Status", "#TransferFromWhere");
  for (const wire::HaConnectionRuntimeInfo& slave : info.ha_connection_info) {
    s.out.Print("{:<32}  {:<16} {:>16} {:>16.2f} {:>16} {:>16}{}\n", slave.addr,
                slave.slave_ack_offset, slave.diff,
                static_cast<double>(slave.transferred_byte_in_second) / 1024,
                slave.in_sync ? "OK" : "Fall Behind", slave.transfer_from_where,
                slave.replica_id.has_value() ? "  " + *slave.replica_id : std::string());
  }
  for (const auto& [site, millis] : wire::LagsOfSites(info)) {
    s.out.Print("#SiteLagSeconds\t{}\t{:.1f}\n", site, static_cast<double>(millis) / 1000);
  }
}

Result<void> HaStatus(Context& ctx, Session& s) {
  return s.Repeat(ctx, IntervalOf(s), [&]() -> Result<void> {
    RMQ_TRY(const Brokers brokers, s.Targets(ctx, Roles::kOneOfEachName, IfVanished::kFail));
    std::vector<std::string> costs;
    for (const auto& [broker, info] :
         s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
           return client::FetchHaStatus(own, s.client(), asked.address);
         })) {
      ShowReplication(s, broker, info);
      std::ranges::move(ReportVerdict(s, broker, info), std::back_inserter(costs));
      if (s.args.Has("b")) continue;
      if (!info.master) {
        s.out.Report(Error(ErrorCode::kUnavailable, broker.name + " has no master"));
      } else if (broker.id != wire::kMasterId) {
        s.out.Report(Error(ErrorCode::kUnavailable,
                           broker.name + " has a master that its route does not name yet"));
      }
    }
    if (s.out.failed()) return {};
    for (const std::string& cost : costs) s.out.Note(cost);
    return {};
  });
}

template <wire::RequestCode Code>
Result<void> CleanUp(Context& ctx, Session& s) {
  RMQ_TRY(const Brokers brokers, s.ToChange(ctx, ChangeKind::kEachBroker));
  for (const BrokerNode& broker : s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return client::TellServer(own, s.client(), asked.address, wire::MakeRequest(Code),
                                   "clean up");
       })) {
    s.out.Row({{"address", broker.address}});
  }
  s.out.Print("{}\n", s.out.failed() ? "false" : "success");
  return {};
}

}  // namespace

Subject BrokerSubject() {
  using Code = wire::RequestCode;
  const std::vector<Option> anywhere = {{"b", "brokerAddr", kAddress, "only on this broker"},
                                        kOnlyClusterFlag};
  return {"Cluster and brokers",
          {{"clusterList",
            "List the brokers with their traffic",
            ClusterList,
            {{"c", "clusterName", kName, "list only this cluster"},
             {"m", "moreStats", kNothing, "show the message counts of yesterday and today"},
             kIntervalFlag,
             kRoundsFlag}},
           {"brokerStatus",
            "Show the counters of brokers",
            BrokerStatus,
            {kOneBrokerFlag, kWholeClusterFlag}},
           {"diskUsage",
            "Show the bytes on disk by topic and by user",
            ShowDiskUsage,
            {kOneBrokerFlag, kWholeClusterFlag}},
           {"getBrokerConfig",
            "Show the settings of brokers",
            GetBrokerConfig,
            {kOneBrokerFlag, kWholeClusterFlag}},
           {"updateBrokerConfig",
            "Change a setting of brokers",
            SetBrokerConfig,
            {kOneBrokerFlag,
             kWholeClusterFlag,
             {"k", "key", kName, "the setting", kRequired},
             {"v", "value", kAnyText, "the new value", kRequired},
             {"a", "updateAllBroker", kBool,
              "on the slaves too (true for the settings that a replica group shares, else "
              "false)"}}},
           {"haStatus",
            "Show the lag of replicas, and whether a member may be taken away",
            HaStatus,
            {kOneBrokerFlag,
             kWholeClusterFlag,
             {"", "allowMissing", kNothing,
              "succeed although members are away, if the others can spare one more"},
             kIntervalFlag,
             kRoundsFlag}},
           {"cleanExpiredCQ", "Delete queues whose messages have all expired",
            CleanUp<Code::kCleanExpiredConsumeQueue>, anywhere},
           {"cleanUnusedTopic", "Delete the queues of topics that no longer exist",
            CleanUp<Code::kCleanUnusedTopic>, anywhere},
           {"deleteExpiredCommitLog", "Delete expired CommitLog files now",
            CleanUp<Code::kDeleteExpiredCommitLog>, anywhere}}};
}

}  // namespace rmq::mqadmin
