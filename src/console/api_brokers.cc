#include <fmt/format.h>

#include "base/parse_integer.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "client/admin/admin_call.h"
#include "console/drop_counter.h"
#include "console/handlers.h"
#include "console/poller.h"
#include "console/server_settings.h"
#include "console/status_keys.h"
#include "wire/mq_version.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

std::string_view StatusText(const BrokerState& broker, const std::string& key) {
  const auto found = broker.status.find(key);
  return found == broker.status.end() ? std::string_view() : found->second;
}

std::optional<int64_t> StatusCount(const BrokerState& broker, const std::string& key) {
  return ParseInteger(StatusText(broker, key));
}

// The status has "dLegerMembers": "n0 votes, n1 learns".
bool IsLearner(const BrokerState& broker) {
  return fmt::format(", {},", StatusText(broker, "dLegerMembers"))
      .contains(fmt::format(", {} learns,", StatusText(broker, "dLegerSelfId")));
}

// A leader that has died or is cut off has not told of the end of its term.
std::string_view RoleOf(const BrokerState& broker, const State& state) {
  if (broker.mode != "DLEDGER") return broker.master() ? "master" : "slave";
  if (!broker.master()) return IsLearner(broker) ? "learner" : "follower";
  const bool succeeded = std::ranges::any_of(state.brokers, [&](const BrokerState& other) {
    return other.name == broker.name && other.master() && other.term > broker.term;
  });
  return succeeded ? "follower" : "leader";
}

// What tells the brokers of one name apart, also when their roles change. Empty for a lone broker.
std::string MemberName(const BrokerState& broker, const State& state) {
  if (std::ranges::count(state.brokers, broker.name, &BrokerState::name) == 1) return {};
  if (!broker.elects()) return fmt::format("#{}", broker.id);
  const std::string_view id = StatusText(broker, "brokerControllerId");
  if (!id.empty()) return fmt::format("#{}", id);
  const std::string_view self = StatusText(broker, "dLegerSelfId");
  return self.empty() ? broker.address : std::string(self);
}

// A replica stores half messages, but does not keep track of them.
Json OpenTransactions(const BrokerState& broker, Json row) {
  Unknown unknown;
  const Json open = broker.master()
                        ? unknown("open", StatusCount(broker, "transactionsOpen"),
                                  "this broker does not report it")
                        : unknown("open", std::optional<int64_t>(), "only a master counts them");
  return unknown.Into(row.Set("open", open));
}

std::optional<double> DiskUsed(const BrokerState& broker) {
  const auto used = broker.Number("commitLogDiskRatio");
  return used >= 0 ? used : std::nullopt;
}

// A survey has the term of a leader alone.
Json TermOf(const BrokerState& broker) {
  const int64_t term =
      StatusCount(broker, broker.mode == "CONTROLLER" ? "masterEpoch" : "dLegerTerm")
          .value_or(broker.term);
  return term > 0 ? Json(term) : Json();
}

// The learners of another site do not count (CONSOLE-114).
Json ReplicasInSync(const BrokerState& broker) {
  if (!broker.up() || !broker.master() || !broker.ha.has_value()) return {};
  return std::ranges::count_if(broker.ha->ha_connection_info, [](const auto& replica) {
    return replica.in_sync && !replica.far.has_value();
  });
}

Json EpochsOf(const BrokerState& broker) {
  Json epochs = Json::Array();
  for (std::string_view rest = StatusText(broker, "haEpochs"); !rest.empty();) {
    std::string_view epoch = TakePart(rest, ' ');
    const int64_t term = ParseInteger(TakePart(epoch, ':')).value_or(0);
    epochs.Push(
        Json::Object({{"term", term}, {"begin", Json::Offset(ParseInteger(epoch).value_or(0))}}));
  }
  return epochs;
}

// The members of a DLedger group, each as it has last told of itself.
Json PeersOf(const BrokerState& broker, const State& state) {
  Json peers = Json::Array();
  for (const BrokerState& peer : state.brokers) {
    if (broker.mode != "DLEDGER" || peer.name != broker.name) continue;
    const auto end = StatusCount(peer, "commitLogMaxOffset");
    peers.Push(Json::Object({{"id", Json::TextOrNull(StatusText(peer, "dLegerSelfId"))},
                             {"address", peer.address},
                             {"up", peer.up()},
                             {"role", RoleOf(peer, state)},
                             {"term", TermOf(peer)},
                             {"votedFor", Json::TextOrNull(StatusText(peer, "dLegerVotedFor"))},
                             {"logEnd", end.has_value() ? Json::Offset(*end) : Json()}}));
  }
  return peers;
}

// The controllers, as this broker sees them.
Json ControllersOf(const BrokerState& broker) {
  Json controllers = Json::Array();
  for (const wire::ControllerStatus& one : broker.Controllers()) {
    controllers.Push(Json::Object({{"address", one.addr},
                                   {"id", Json::TextOrNull(one.id)},
                                   {"reachable", one.reachable},
                                   {"why", Json::TextOrNull(one.error)},
                                   {"hasInSyncSet", one.has_in_sync_set}}));
  }
  return controllers;
}

// Timers by when they are due. Apache's brokers do not tell.
void AddDueTimes(const BrokerState& broker, std::map<int64_t, int64_t>& by_span) {
  int64_t earlier = 0;
  for (const int64_t span : {int64_t{60}, int64_t{3600}, int64_t{86'400}, INT64_MAX}) {
    const auto within = StatusCount(
        broker, span == INT64_MAX ? "timerCongestNum" : fmt::format("timerDueWithin_{}s", span));
    if (!within.has_value()) return;
    by_span[span] += std::max<int64_t>(*within - std::exchange(earlier, *within), 0);
  }
}

Json BrokerRow(const BrokerState& broker, const State& state) {
  const std::string_view no_rate =
      broker.up() ? "it has not responded twice yet" : "it does not respond";
  Unknown unknown;
  Json row =
      Json::Object({{"name", broker.name},
                    {"id", broker.id},
                    {"member", Json::TextOrNull(MemberName(broker, state))},
                    {"address", broker.address},
                    {"cluster", broker.cluster},
                    {"role", RoleOf(broker, state)},
                    {"up", broker.up()},
                    {"why", Json::TextOrNull(broker.why)},
                    {"seen", Json::TimeOrNull(broker.seen)},
                    {"version", Json::TextOrNull(StatusText(broker, "brokerVersionDesc"))},
                    {"serverVersion", Json::TextOrNull(StatusText(broker, "serverVersion"))},
                    {"native", broker.native},
                    {"started", StatusCount(broker, "bootTimestamp")},
                    {"writable", broker.seen == 0 || (broker.permission & wire::kPermWrite) != 0},
                    {"inRate", unknown("inRate", broker.in_rate, no_rate)},
                    {"outRate", unknown("outRate", broker.out_rate, no_rate)},
                    {"sendP99Ms", broker.load.send_p99_ms},
                    {"diskUsed", unknown("diskUsed", DiskUsed(broker), "it has not reported it")},
                    {"term", TermOf(broker)},
                    {"replicasInSync", ReplicasInSync(broker)},
                    {"behindBytes", broker.behind_bytes}});
  if (broker.status.contains("draining")) row.Set("draining", true);
  if (broker.is_far) row.Set("far", true);
  if (broker.refuses_console) row.Set("refused", true);
  if (broker.waits_for_role) row.Set("waiting", true);
  return unknown.Into(row);
}

Json ReplicationOf(const BrokerState& broker, const State& state) {
  Json replicas = Json::Array();
  const auto add = [&](std::string_view address, int64_t offset, int64_t behind, Json in_sync) {
    replicas.Push(Json::Object({{"address", address},
                                {"offset", Json::Offset(offset)},
                                {"behindBytes", behind},
                                {"inSync", in_sync}}));
  };
  const auto end = StatusCount(broker, "commitLogMaxOffset");
  std::string_view master;
  // The connections that a broker has reported end with it.
  if (broker.runs() && broker.ha.has_value()) {
    for (const wire::HaConnectionRuntimeInfo& link : broker.ha->ha_connection_info) {
      add(link.addr, link.slave_ack_offset, link.diff, link.in_sync);
    }
    const auto& follows = broker.ha->ha_client_runtime_info;
    if (follows.has_value()) master = follows->master_addr;
  } else if (broker.up()) {
    for (const BrokerState& other : state.brokers) {
      if (other.name != broker.name || &other == &broker || !other.up()) continue;
      if (other.master() && !broker.master()) master = other.address;
      if (!broker.master() || !other.behind_bytes.has_value()) continue;
      add(other.address, StatusCount(other, "commitLogMaxOffset").value_or(0), *other.behind_bytes,
          *other.behind_bytes == 0);
    }
  }
  return Json::Object({{"mode", Json::TextOrNull(broker.mode)},
                       {"logEnd", end.has_value() ? Json::Offset(*end) : Json()},
                       {"term", TermOf(broker)},
                       {"epochs", EpochsOf(broker)},
                       {"peers", PeersOf(broker, state)},
                       {"controllers", ControllersOf(broker)},
                       {"master", Json::TextOrNull(master)},
                       {"replicas", replicas}});
}

// By level, of those at which messages wait. The status has "scheduleMessageOffset_3": "next,max"
// only once that level has delivered a message.
std::map<int64_t, int64_t> DelayedOf(const BrokerState& broker, const State& state) {
  std::map<int64_t, int64_t> waiting;
  const TopicState* topic = state.FindTopic(wire::kScheduleTopic);
  if (topic == nullptr) return waiting;
  for (const TopicState::Part& part : topic->parts) {
    if (part.broker != &broker) continue;
    for (const wire::SurveyedQueue& queue : part.row->queues) {
      const int64_t level = int64_t{queue.id} + 1;
      std::string_view rest = StatusText(broker, fmt::format("scheduleMessageOffset_{}", level));
      const int64_t next = std::max(ParseInteger(TakePart(rest, ',')).value_or(0), queue.min);
      const int64_t max = ParseInteger(rest).value_or(queue.max);
      if (max > next) waiting[level] = max - next;
    }
  }
  return waiting;
}

// CONSOLE-46. Null if the broker does not count them.
Json DroppedJson(const BrokerState& broker) {
  const auto total = StatusCount(broker, "droppedMessages");
  if (!total.has_value()) return {};
  Json reasons = Json::Array();
  for (const auto& [reason, count] : DropsOf(broker)) {
    reasons.Push(Json::Object({{"reason", reason},
                               {"count", count},
                               {"meaning", Json::TextOrNull(DescribeDropReason(reason))}}));
  }
  return Json::Object({{"total", *total}, {"reasons", reasons}});
}

struct TimerCount {
  int64_t count = 0;
  template <typename V>
  void Fields(V& v) {
    v.Field("count", count);
  }
};
// The answer to GET_TIMER_METRICS.
struct TimerCounts {
  std::map<std::string, TimerCount> by_topic;
  template <typename V>
  void Fields(V& v) {
    v.Field("timingCount", by_topic);
  }
};

Reply RefuseToForget(const std::string& address, KeepReason reason) {
  if (reason == KeepReason::kAnswers) {
    return Refuse(409, fmt::format("the broker at {} still responds", address), "Stop it first.");
  }
  if (reason == KeepReason::kExpected) {
    return Refuse(409, fmt::format("the master still expects the replica at {}", address),
                  "First add its id to retiredReplicaIds at the master, remove it from "
                  "dLegerPeers at the leader, or run mqadmin cleanBrokerMetadata.");
  }
  return Refuse(
      409, fmt::format("a NameServer lists the broker at {}, or no NameServer responds", address),
      "Stop the broker, and try again when the NameServers have dropped it.");
}

}  // namespace

Listing BrokerListing(const State& state) {
  const auto& all = state.brokers;
  using Key = Listing::Key;
  return {
      .count = all.size(),
      .searched = [&all](size_t i) { return all[i].name + " " + all[i].address; },
      .row = [&state](size_t i) { return BrokerRow(state.brokers[i], state); },
      .sorts = {{"name", [&all](size_t i) { return Key(std::string_view(all[i].name)); }},
                {"id", [&all](size_t i) { return Key(all[i].id); }},
                {"address", [&all](size_t i) { return Key(std::string_view(all[i].address)); }},
                {"cluster", [&all](size_t i) { return Key(std::string_view(all[i].cluster)); }},
                {"role", [&state](size_t i) { return Key(RoleOf(state.brokers[i], state)); }},
                {"started", [&all](size_t i) { return Key(StatusCount(all[i], "bootTimestamp")); }},
                {"inRate", [&all](size_t i) { return Key(all[i].in_rate); }},
                {"outRate", [&all](size_t i) { return Key(all[i].out_rate); }},
                {"sendP99Ms", [&all](size_t i) { return Key(all[i].load.send_p99_ms); }},
                {"diskUsed", [&all](size_t i) { return Key(DiskUsed(all[i])); }},
                {"behindBytes", [&all](size_t i) { return Key(all[i].behind_bytes); }}}};
}

Reply GetBrokers(Call& call) {
  return BrokerListing(*call.state).Page(call);
}

Reply GetBroker(Call& call) {
  RMQ_TRY(const BrokerState* broker, call.Broker(call.names[0]));
  Json status = Json::Array();
  for (const auto& [key, value] : broker->status) {
    const StatusKey described = DescribeStatusKey(key);
    status.Push(Json::Object({{"key", key},
                              {"value", value},
                              {"section", described.section},
                              {"meaning", Json::TextOrNull(described.meaning)}}));
  }
  Json delays = Json::Array();
  for (const auto& [level, waiting] : DelayedOf(*broker, *call.state)) {
    delays.Push(Json::Object({{"level", level}, {"waiting", waiting}}));
  }
  Unknown unknown;
  const Json timers =
      unknown("waiting", StatusCount(*broker, "timerCongestNum"), "this broker does not report it");
  return WithState(*call.state,
                   BrokerRow(*broker, *call.state)
                       .Set("status", status)
                       .Set("replication", ReplicationOf(*broker, *call.state))
                       .Set("timers", unknown.Into(Json::Object({{"waiting", timers}})))
                       .Set("delays", delays)
                       .Set("transactions", OpenTransactions(*broker, Json::Object({})))
                       .Set("dropped", DroppedJson(*broker))
                       .Set("findings", ToJson(broker->findings)));
}

Reply GetProducers(Call& call) {
  RMQ_TRY(const BrokerState* broker, call.Broker(call.names[0]));
  RMQ_TRY(const auto table, client::FetchAllProducers(call.ctx, *call.client, broker->address));
  Json items = Json::Array();
  for (const auto& [group, producers] : table.data) {
    for (const wire::ProducerInfo& producer : producers) {
      items.Push(Json::Object({{"group", group},
                               {"clientId", producer.client_id},
                               {"address", producer.remote_ip},
                               {"language", wire::LanguageCodeName(producer.language)},
                               {"version", wire::MqVersionName(producer.version)}}));
    }
  }
  return Json::Object({{"items", items}});
}

Reply GetWaiting(Call& call) {
  Missing missing;
  std::vector<const BrokerState*> brokers = call.state->Sources();
  std::erase_if(brokers, [&](const BrokerState* broker) { return !missing.Answers(*broker); });
  const auto counts =
      client::AskEach(call.ctx, brokers, [&](Context& ctx, const BrokerState* broker) {
        if (StatusCount(*broker, "timerCongestNum").value_or(0) == 0) return Result<TimerCounts>();
        return client::AskForBody<TimerCounts>(
            ctx, *call.client, broker->address,
            wire::MakeRequest(wire::RequestCode::kGetTimerMetrics), "timers");
      });
  Json timers = Json::Array();
  Json delays = Json::Array();
  Json transactions = Json::Array();
  std::map<int64_t, int64_t> due;
  for (size_t i = 0; i < brokers.size(); ++i) {
    const BrokerState& broker = *brokers[i];
    if (!counts[i].has_value()) missing.Add(broker, counts[i].error());
    for (const auto& [topic, one] : counts[i].value_or(TimerCounts()).by_topic) {
      if (one.count <= 0) continue;
      timers.Push(
          Json::Object({{"broker", broker.name}, {"topic", topic}, {"waiting", one.count}}));
    }
    for (const auto& [level, waiting] : DelayedOf(broker, *call.state)) {
      delays.Push(Json::Object({{"broker", broker.name}, {"level", level}, {"waiting", waiting}}));
    }
    AddDueTimes(broker, due);
    transactions.Push(OpenTransactions(
        broker, Json::Object({{"broker", broker.name}, {"address", broker.address}})));
  }
  Json spans = Json::Array();
  for (const auto& [span, waiting] : due) {
    spans.Push(Json::Object(
        {{"withinSeconds", span == INT64_MAX ? Json() : Json(span)}, {"waiting", waiting}}));
  }
  return Json::Object({{"missing", missing.ToJson()},
                       {"timers", timers},
                       {"due", spans},
                       {"delays", delays},
                       {"transactions", transactions}});
}

// CONSOLE-117.
Reply PutWritable(Call& call) {
  const auto writable = call.input.Bool("writable");
  if (!writable.has_value()) call.input.Refuse("writable", "is missing");
  RMQ_TRY(call.input.Check());
  call.Renew();
  RMQ_TRY(const BrokerState* named, call.Broker(call.names[0]));
  RMQ_TRY(const BrokerState* source, call.Source(named->name));
  const int64_t before = source->seen == 0 ? wire::kPermRead : source->permission;
  const int64_t after = *writable ? before | wire::kPermWrite : before & ~int64_t{wire::kPermWrite};
  call.change = {.subject = named->name,
                 .before = Json::Object({{"writable", (before & wire::kPermWrite) != 0}}),
                 .after = Json::Object({{"writable", *writable}})};
  const auto updates = UpdatesFor(*call.state, {Configured::Of(*source)},
                                  {{"brokerPermission", fmt::to_string(after)}});
  return call.Results(ApplyUpdates(call, updates).outcomes);
}

// CONSOLE-51.
Reply DeleteBroker(Call& call) {
  RMQ_TRY(call.input.Check());
  call.Renew();  // Its master may have been told of the removal a moment ago.
  RMQ_TRY(const BrokerState* broker, call.Broker(call.names[0]));
  call.change = {
      .subject = broker->address,
      .before = Json::Object(
          {{"name", broker->name}, {"id", broker->id}, {"seen", Json::TimeOrNull(broker->seen)}})};
  RMQ_TRY(const auto reason, call.poller->Forget(call.ctx, broker->address));
  if (reason.has_value()) return RefuseToForget(broker->address, *reason);
  // CONSOLE-85: the last member takes its group with it.
  const State& state = *call.state;
  if (std::ranges::count(state.brokers, broker->name, &BrokerState::name) == 1 &&
      std::ranges::count(state.vanished, broker->name, &wire::VanishedGroup::name) > 0) {
    RMQ_TRY(const auto told,
            client::ForgetBrokerGroup(call.ctx, *call.client, broker->cluster, broker->name));
    // A NameServer that is down remembers nothing when it is back.
    const auto refusal = std::ranges::find(told.failures, ErrorCode::kRejected, &Error::code);
    if (refusal != told.failures.end()) return Fail(*refusal);
  }
  return Json::Object({{"ok", true}});
}

}  // namespace rmq::console
