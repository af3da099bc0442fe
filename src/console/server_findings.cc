// The findings of brokers, proxies, NameServers and controllers.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "console/catalog_findings.h"
#include "console/drop_counter.h"
#include "console/findings.h"
#include "console/refusal_findings.h"
#include "console/site_findings.h"
#include "wire/topic_config.h"

namespace rmq::console {
namespace {

constexpr int64_t kFarBehindBytes = int64_t{256} << 20;

void FindStoreTrouble(const BrokerState& broker, Findings& findings) {
  constexpr double kNearlyFull = 0.85;
  const auto full = broker.status.find("diskFull");
  const double used = broker.Number("commitLogDiskRatio").value_or(0);
  const bool refuses = full != broker.status.end() && full->second == "true";
  if (refuses || used >= kNearlyFull) {
    // Apache's broker and earlier releases give no advice.
    const auto holder = broker.status.find("diskOldestFile");
    const auto advice = broker.status.find("diskAdvice");
    const bool advises = holder != broker.status.end() && advice != broker.status.end();
    findings.push_back(
        {"disk_full", refuses ? Level::kError : Level::kWarning,
         refuses
             ? fmt::format("The disk of {} is full: it refuses messages.", broker.name)
             : fmt::format(
                   "The disk of {} is {:.0f} % full: messages may be deleted before their time.",
                   broker.name, used * 100),
         advises ? holder->second + " " + advice->second
                 : "Free disk space, or lower fileReservedTime."});
  }
  if (broker.Number("damagedRanges").value_or(0) > 0) {
    findings.push_back({"damaged_log", Level::kError,
                        fmt::format("Parts of the commit log of {} can't be read.", broker.name),
                        "The broker logs which byte ranges are corrupt. Replace the disk."});
  }
}

// CONSOLE-91.
std::string RemedyForMissingMaster(const BrokerState& broker, const State& state) {
  if (std::string remedy = RemedyForLostHome(broker.name, state); !remedy.empty()) return remedy;
  if (broker.mode == "DLEDGER") {
    return "Start the members that are down. DLedger elects a leader when a majority of its "
           "members run and reach each other.";
  }
  if (broker.mode == "CONTROLLER") {
    const ControllerQuorum* quorum = state.FindQuorum(broker.name);
    if (quorum != nullptr && !quorum->has_majority()) {
      return "Start the controllers that are down. An election needs a majority of them.";
    }
    return "Start the members that are down, and check the controllers. They elect only a member "
           "that was in sync. mqadmin getSyncStateSet shows which those are.";
  }
  const auto waits = [&](const BrokerState& member) {
    return member.name == broker.name && member.waits_for_role;
  };
  if (std::ranges::any_of(state.brokers, waits)) {
    return "A member runs, but does not serve yet. Its own finding says what it waits for.";
  }
  // Apache's slave changes its role only with a restart.
  if (!broker.up() || !broker.native) return "Start the master.";
  return "Start the master. If it will be down for long, promote a slave on that slave's page.";
}

// CONSOLE-91.
std::string RemedyForMissingReplicas(const BrokerState& master) {
  if (master.mode == "DLEDGER") {
    return "Start them. If one is gone for good, remove it from dLegerPeers at the leader.";
  }
  if (master.mode == "CONTROLLER") {
    return "Start them. If one is gone for good, remove it with mqadmin cleanBrokerMetadata.";
  }
  return "Start them. If one is gone for good, add its id to retiredReplicaIds at the master.";
}

// One member reports this for its replica group. A lone broker that is down needs no second
// finding.
void FindMissingMaster(const BrokerState& broker, const State& state, Findings& findings) {
  if (!broker.source) return;
  int members = 0;
  const BrokerState* informed = &broker;  // A member that has never responded has no known mode.
  for (const BrokerState& member : state.brokers) {
    if (member.name != broker.name) continue;
    // The NameServers tell the id of a member that refuses the Console.
    if ((member.up() || member.refuses_console) && member.master()) return;
    ++members;
    if (informed->mode.empty()) informed = &member;
  }
  if (!broker.up() && members == 1) return;
  findings.push_back({"no_master", Level::kError,
                      fmt::format("{} has no master, so it accepts no messages.", broker.name),
                      RemedyForMissingMaster(*informed, state)});
}

// CONSOLE-93. A majority that no broker reaches is a finding of the controllers.
void FindUnreachableControllers(const BrokerState& broker, const std::string& who,
                                const State& state, Findings& findings) {
  if (broker.is_far) return;  // The controllers of its site need no in-sync set (CONSOLE-114).
  const ControllerQuorum* quorum = state.FindQuorum(broker.name);
  const auto controllers = broker.Controllers();
  if (controllers.empty() || quorum == nullptr || !quorum->has_majority()) return;
  const auto usable =
      std::ranges::count(controllers, true, &wire::ControllerStatus::has_in_sync_set);
  if (usable > quorum->count / 2) return;
  findings.push_back(
      {"controllers_unreachable", Level::kWarning,
       fmt::format(
           "{} reaches only {} of {} controllers that know its in-sync set, which is no majority.",
           who, usable, quorum->count),
       "Check the network between this broker and the controllers. Its page shows the state of "
       "each."});
}

void FindLostRedundancy(const BrokerState& broker, const std::string& who, Findings& findings) {
  std::vector<std::string> missing;
  bool are_all_full = true;
  for (const wire::MissingReplica& replica : broker.MissingReplicas()) {
    if (replica.far.has_value()) continue;
    are_all_full = are_all_full && replica.disk_full.value_or(false);
    missing.push_back(replica.replica_id);
  }
  if (!missing.empty()) {
    findings.push_back(
        {"replica_missing", Level::kWarning,
         fmt::format("{} lacks the replicas with these ids: {}.", who, fmt::join(missing, ", ")),
         are_all_full ? "Their disks are full. Their own pages say what to do."
                      : RemedyForMissingReplicas(broker)});
  }
  if (broker.ha.has_value() && broker.ha->waiting.has_value()) {
    findings.push_back({"replication_waits", Level::kWarning,
                        fmt::format("Replication waits at {}: {}.", who, *broker.ha->waiting),
                        "The broker continues by itself when the cause is removed."});
  }
}

// CONSOLE-111. A master repeats the alarms of its replicas, so each sentence is shown only once.
void FindAlarmsAndWarnings(const BrokerState& broker, const State& state, Findings& findings) {
  if (!broker.runs() || !broker.ha.has_value()) return;
  const BrokerState* source = state.FindSource(broker.name);
  const bool has_master =
      source != nullptr && source != &broker && source->up() && source->ha.has_value();
  const auto own = [&](auto field) {
    using Sentences = std::vector<std::string>;
    Sentences sentences = ((*broker.ha).*field).value_or(Sentences());
    if (!has_master) return sentences;
    for (const std::string& shown : ((*source->ha).*field).value_or(Sentences())) {
      std::erase(sentences, shown);
    }
    return sentences;
  };
  if (const auto alarms = own(&wire::HaRuntimeInfo::alarms); !alarms.empty()) {
    findings.push_back(
        {"records_cut", Level::kError,
         fmt::format("{} has acknowledged messages that wait to be recovered: {}.", broker.name,
                     fmt::join(alarms, "; ")),
         "Recover them or give them up before they expire, on the Recover page or with mqadmin "
         "recoverMessages."});
  }
  if (const auto warnings = own(&wire::HaRuntimeInfo::warnings); !warnings.empty()) {
    findings.push_back({"members_disagree", Level::kWarning,
                        fmt::format("The members of {} are in conflict: {}.", broker.name,
                                    fmt::join(warnings, "; ")),
                        "Give each member its own identity, and all members the same settings."});
  }
}

// CONSOLE-46. It is an error if a message is lost that was to be delivered.
void FindDrops(const BrokerState& broker, Findings& findings) {
  if (broker.recent_drops.empty()) return;
  int64_t total = 0;
  bool lost = false;
  std::vector<std::string> reasons;
  for (const auto& [reason, count] : broker.recent_drops) {
    total += count;
    lost |=
        reason == "unreadable" || reason == "undeliverable" || reason == "commit_after_rollback";
    reasons.push_back(fmt::format("{} {}", reason, count));
  }
  findings.push_back(
      {"dropped_messages", lost ? Level::kError : Level::kWarning,
       fmt::format("{} has dropped {} in the last {} minutes: {}.", broker.name,
                   Counted(total, "message"), DropCounter::kWindowMinutes,
                   fmt::join(reasons, ", ")),
       "The broker's log has their topics and keys. Its page explains the reasons."});
}

// CONSOLE-114. The home serves without the servers of another site.
Level LevelOfOutage(bool is_far) {
  return is_far ? Level::kWarning : Level::kError;
}

// CONSOLE-119.
Finding RefusedConsoleFinding(std::string_view who, std::string_view why) {
  return {"console_refused", Level::kError,
          fmt::format("{} runs, but refuses the Console: {}.", who, why),
          "Start the Console with a user that the servers accept, in ROCKETMQ_ACCESS_KEY and "
          "ROCKETMQ_SECRET_KEY."};
}

// CONSOLE-94.
Finding NotServingFinding(const BrokerState& broker, const std::string& who) {
  if (broker.refuses_console) return RefusedConsoleFinding(who, broker.why);
  if (broker.waits_for_role) {
    return {
        "broker_waiting", LevelOfOutage(broker.is_far),
        fmt::format("{} runs, but does not serve yet: {}.", who, broker.ha->waiting.value_or("")),
        "The broker continues by itself when the cause is removed."};
  }
  return {"broker_down", LevelOfOutage(broker.is_far),
          fmt::format("{} is down: {}.", who, broker.why),
          "Look at its process, its log and the network. If it is gone for good, forget it on its "
          "page."};
}

}  // namespace

Findings FindingsOf(const BrokerState& broker, const State& state) {
  const std::string who = fmt::format("{} at {}", broker.name, broker.address);
  Findings findings;
  if (!broker.up()) findings.push_back(NotServingFinding(broker, who));
  FindMissingMaster(broker, state, findings);
  FindUnreachableControllers(broker, who, state, findings);
  FindAlarmsAndWarnings(broker, state, findings);
  if (!broker.up()) return WorstFirst(std::move(findings));
  if (!broker.registered) {
    findings.push_back({"not_registered", LevelOfOutage(broker.is_far),
                        fmt::format("No NameServer lists {}, so clients can't find it.", who),
                        "Check its namesrvAddr, and that it can reach the NameServers."});
  }
  if (broker.master() && (broker.permission & wire::kPermWrite) == 0) {
    findings.push_back({"not_writable", Level::kWarning,
                        fmt::format("Writes are switched off at {}.", who),
                        "Make it writable again when its maintenance is over."});
  }
  if (broker.behind_bytes.value_or(0) > kFarBehindBytes) {
    findings.push_back(
        {"replica_behind", Level::kWarning,
         fmt::format("{} is {} MiB behind its master.", who, *broker.behind_bytes >> 20),
         "Look at the network between the two brokers, and at the replica's disk."});
  }
  FindLostRedundancy(broker, who, findings);
  FindFarSiteTrouble(broker, state, findings);
  FindStoreTrouble(broker, findings);
  FindDrops(broker, findings);
  FindCatalogTrouble(broker, findings);
  FindRefusedClients(broker, findings);
  return WorstFirst(std::move(findings));
}

// CONSOLE-66, CONSOLE-67.
std::vector<Finding> FindingsOf(const ProxyState& proxy, const State& state) {
  constexpr int64_t kFewestFailedCalls = 5;
  constexpr int64_t kCallsForEachFailure = 20;
  const wire::ProxyReport& report = *proxy.report;
  const std::string span = SpanInWords(static_cast<double>(state.at - proxy.seen) / 1000);
  if (proxy.status == ProxyState::Status::kDown) {
    return {{"proxy_down", Level::kError,
             fmt::format("The proxy at {} has not reported for {}.", report.address, span),
             "Look at its process, its log and the network. It is shown for an hour."}};
  }
  if (proxy.status == ProxyState::Status::kStopped) {
    const bool others = std::ranges::any_of(state.proxies, &ProxyState::up);
    return {{"proxy_stopped", others ? Level::kInfo : Level::kWarning,
             others ? fmt::format("The proxy was stopped {} ago.", span)
                    : fmt::format("The proxy was stopped {} ago. No other proxy is up.", span),
             "Start it if clients need it. It is shown for 15 minutes."}};
  }
  if (!proxy.up() || report.failed_calls < kFewestFailedCalls ||
      report.failed_calls <= report.calls / kCallsForEachFailure) {
    return {};
  }
  return {{"proxy_failing", Level::kWarning,
           fmt::format("{} of the proxy's {} calls have failed in the last minute.",
                       report.failed_calls, report.calls),
           "Check that the brokers are up and that the proxy can reach them."}};
}

Findings FindingsOf(const NameServerState& server) {
  if (server.why.empty()) return {};
  if (server.refuses_console) return {RefusedConsoleFinding("NameServer", server.why)};
  return {{"nameserver_down", Level::kError,
           fmt::format("The NameServer at {} is down: {}.", server.address, server.why),
           "Look at its process and the network, and check the Console's flag -n."}};
}

// CONSOLE-93.
Findings FindingsOf(const ControllerState& controller) {
  if (controller.up() || controller.is_unknown) return {};
  return {{"controller_down", LevelOfOutage(controller.is_far),
           fmt::format("No broker reaches the controller at {}: {}.", controller.address,
                       controller.why),
           "Look at its process, its log and the network."}};
}

// CONSOLE-93.
Findings FindingsOf(const ControllerQuorum& quorum) {
  if (quorum.has_majority()) return {};
  return {
      {"no_controller_majority", Level::kError,
       fmt::format("Only {} of {} controllers can be reached, so no failover is possible for {}.",
                   quorum.up_count, quorum.count, fmt::join(quorum.broker_names, ", ")),
       "Start the controllers that are down. Do not stop a broker until then, because its replica "
       "group would refuse all sends."}};
}

}  // namespace rmq::console
