#include "harness/model/member_rule.h"

#include <algorithm>
#include <ranges>

#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/name_rules.h"
#include "wire/pull_headers.h"

namespace rmq::simtest {
namespace {

constexpr int64_t kUsualGraceMs = 60'000;
constexpr int64_t kUsualWaitForMemberMs = 600'000;
// A broker forgets a member after 120 s without a heartbeat.
constexpr seconds kHeartbeatLasts{115};
// FILTERSRV-4, and the time in which a Filter Server gets the response.
constexpr seconds kAdmissionLasts{6};

// A broker's clock may run faster than the simulator's.
nanoseconds SurelyWithin(int64_t period_ms) {
  return milliseconds(period_ms - period_ms / 1000 - 10);
}

bool IsPullWithFilter(const Exchange& call) {
  return (call.code() == wire::RequestCode::kPullMessage ||
          call.code() == wire::RequestCode::kLitePullMessage) &&
         (NumberField(call.request, "sysFlag") & wire::kPullHasSubscriptionFlag) != 0;
}

}  // namespace

MemberRule::MemberRule(Cluster& cluster)
    : cluster_(cluster),
      history_(cluster.oracle().filters()),
      longest_wait_(
          SurelyWithin(cluster.NumberOfKey("maxWaitForMemberMillis", kUsualWaitForMemberMs))) {
  const auto is_set = [&](std::string_view key) { return cluster.NumberOfKey(key, -1) >= 0; };
  history_.SetLimits(
      {.grace = SurelyWithin(cluster.NumberOfKey("subscriptionGraceMillis", kUsualGraceMs)),
       .makes_dead_letters = is_set("maxWaitForMemberMillis") || is_set("maxOwedMessages")});
}

// A new master knows the filters, but not yet their members (MEMBERS-3). It lacks a filter whose
// record was not committed, and the response to a heartbeat does not wait for that.
MemberRule::Broker& MemberRule::NoticeFaults(const Exchange& call) {
  Broker& broker = brokers_[call.broker];
  const Oracle& oracle = cluster_.oracle();
  const bool was_cut = oracle.cuts() > 0 && oracle.WasCutSince(call.broker_name(), broker.cuts);
  const int master = cluster_.MasterOf(call.broker);
  if (was_cut || broker.master != master || broker.life != cluster_.LifeOf(master)) {
    if (const auto heard = std::exchange(broker.uncommitted, std::nullopt); heard.has_value()) {
      history_.MayForgetAll(call.broker_name(), {heard->from, Now()});
    }
    for (auto& [connection, seats] : broker.seats) {
      for (auto& [member, seat] : seats) seat.stay = nullptr;
    }
  }
  if (was_cut) history_.MayForgetAll(call.broker_name(), {broker.looked_at, Now()});
  broker.master = master;
  broker.life = cluster_.LifeOf(master);
  broker.cuts = oracle.cuts();
  broker.looked_at = Now();
  return broker;
}

void MemberRule::Requested(const Exchange& call) {
  if (call.node < 0) return;
  Broker& broker = NoticeFaults(call);
  if (call.code() == wire::RequestCode::kHeartBeat) HeartbeatRequested(call, broker);
  if (call.code() == wire::RequestCode::kUnregisterClient) UnregisterRequested(call, broker);
  if (IsPullWithFilter(call) || call.code() == wire::RequestCode::kPopMessage) {
    history_.NoteFilter(TextField(call.request, "consumerGroup"), TextField(call.request, "topic"),
                        FilterOfRead(call));
  }
}

const ParsedFilter* MemberRule::FilterOfRead(const Exchange& call) {
  const bool is_pop = call.code() == wire::RequestCode::kPopMessage;
  return history_.parsed().Parse(TextField(call.request, is_pop ? "expType" : "expressionType"),
                                 TextField(call.request, is_pop ? "exp" : "subscription"));
}

void MemberRule::HeartbeatRequested(const Exchange& call, Broker& broker) {
  const auto heartbeat = wire::FromJson<wire::HeartbeatData>(call.request.body);
  if (!heartbeat.has_value() || heartbeat->without_sub) return;
  for (const wire::ConsumerData& consumer : heartbeat->consumer_data_set) {
    FiltersByTopic filters;
    for (const wire::SubscriptionData& one : consumer.subscription_data_set) {
      const std::string type(one.class_filter_mode ? filter::kSqlType : one.expression_type);
      const ParsedFilter* const parsed = history_.parsed().Parse(type, one.sub_string);
      if (parsed != nullptr && !wire::IsRetryTopic(one.topic)) filters[one.topic] = parsed;
    }
    MemberNames(call, broker, {consumer.group_name, heartbeat->client_id}, filters);
  }
}

void MemberRule::MemberNames(const Exchange& call, Broker& broker, const GroupAndClient& member,
                             const FiltersByTopic& filters) {
  const std::string& group = member.first;
  const auto topics = std::views::keys(filters);
  history_.NoteTopics(group, {topics.begin(), topics.end()});
  for (const auto& [topic, filter] : filters) {
    history_.NoteFilter(group, topic, filter);
    std::vector<Interval>& in_use =
        history_.Edit(call.broker_name(), group).in_use[{topic, filter}];
    if (in_use.empty()) in_use.push_back({Now(), Now() + longest_wait_});
  }
  // The node may have last heard any of the member's earlier heartbeats.
  std::vector<FiltersByTopic>& named = broker.named[member];
  for (FiltersByTopic earlier : named) {
    std::erase_if(earlier, [&](const auto& one) { return std::ranges::count(filters, one) > 0; });
    if (!earlier.empty()) Withdraw(call, group, std::move(earlier), /*leaver=*/nullptr);
  }
  if (std::ranges::count(named, filters) == 0) named.push_back(filters);

  Seat& seat = broker.seats[call.connection][member];
  seat.on_their_way[call.request.opaque] = filters;
  if (seat.stay == nullptr) return;
  std::vector<FiltersByTopic> possible = seat.stay->steps.back().possible;
  if (std::ranges::count(possible, filters) > 0) return;
  possible.push_back(filters);
  seat.stay->steps.push_back({Now(), std::move(possible)});
}

void MemberRule::UnregisterRequested(const Exchange& call, Broker& broker) {
  const GroupAndClient member(TextField(call.request, "consumerGroup"),
                              TextField(call.request, "clientID"));
  const MemberStay* leaver = nullptr;
  for (auto& [connection, seats] : broker.seats) {
    const auto seat = seats.find(member);
    if (seat == seats.end()) continue;
    if (connection == call.connection) leaver = seat->second.stay;
    seats.erase(seat);
  }
  for (const FiltersByTopic& filters : broker.named[member]) {
    Withdraw(call, member.first, filters, leaver);
  }
}

void MemberRule::Withdraw(const Exchange& call, const std::string& group, FiltersByTopic filters,
                          const MemberStay* leaver) {
  auto& withdrawals = history_.Edit(call.broker_name(), group).withdrawals;
  withdrawals.push_back(
      {.request = {Now(), kNever}, .filters = std::move(filters), .leaver = leaver});
  open_withdrawals_.emplace(std::pair(call.connection, call.request.opaque), &withdrawals.back());
}

void MemberRule::Answered(const Exchange& call, const wire::RemotingCommand& response) {
  if (call.node < 0) return;
  Broker& broker = NoticeFaults(call);
  const auto [first, last] = open_withdrawals_.equal_range({call.connection, call.request.opaque});
  for (auto at = first; at != last; ++at) at->second->request.until = Now();
  open_withdrawals_.erase(first, last);
  ReadAnswered(call, response);
  const bool is_heard =
      call.node == broker.master && response.response_code() == wire::ResponseCode::kSuccess;
  // The log commits its records in order, but a full or failing disk may have refused one.
  if (is_heard && call.code() == wire::RequestCode::kSendMessageV2 &&
      broker.uncommitted.has_value() && broker.uncommitted->until < call.began.at &&
      !cluster_.broker_machine(broker.master).disk().HadFaultSince(broker.uncommitted->from)) {
    broker.uncommitted.reset();
  }
  const auto seats = broker.seats.find(call.connection);
  if (seats == broker.seats.end()) return;
  for (auto& [member, seat] : seats->second) {
    const auto heartbeat = seat.on_their_way.find(call.request.opaque);
    if (is_heard && heartbeat != seat.on_their_way.end() && seat.on_their_way.size() == 1) {
      broker.named[member] = {heartbeat->second};
    }
    SeatAnswered(call, member.first, seat, is_heard);
  }
}

// Each response shows that the connection is open, and so that the master still has its members.
void MemberRule::SeatAnswered(const Exchange& call, const std::string& group, Seat& seat,
                              bool is_heard) {
  if (Now() > seat.heard + kHeartbeatLasts) seat.stay = nullptr;
  const auto heartbeat = seat.on_their_way.extract(call.request.opaque);
  if (!heartbeat.empty() && is_heard) {
    if (seat.stay == nullptr) {
      seat.stay = &history_.Edit(call.broker_name(), group).stays.emplace_back();
    }
    std::vector<FiltersByTopic> possible = {heartbeat.mapped()};
    for (const auto& [opaque, filters] : seat.on_their_way) possible.push_back(filters);
    std::vector<MemberStay::Step>& steps = seat.stay->steps;
    if (steps.empty() || steps.back().possible != possible) {
      steps.push_back({Now(), possible});
      std::optional<Interval>& uncommitted = brokers_[call.broker].uncommitted;
      uncommitted = {uncommitted.has_value() ? uncommitted->from : Now(), Now()};
    }
    seat.heard = call.began.at;
  }
  if (seat.stay != nullptr) seat.stay->last_seen = Now();
}

void MemberRule::ReadAnswered(const Exchange& call, const wire::RemotingCommand& response) {
  using enum wire::ResponseCode;
  const bool is_pop = call.code() == wire::RequestCode::kPopMessage;
  if (!is_pop && !(call.caller.starts_with("filter") && IsPullWithFilter(call))) return;
  const wire::ResponseCode code = response.response_code();
  const bool is_served = code == kSuccess || code == kPollingTimeout || code == kPullNotFound ||
                         code == kPullRetryImmediately;
  const MembersAtBroker::TopicAndFilter read(TextField(call.request, "topic"), FilterOfRead(call));
  if (!is_served || read.second == nullptr) return;
  MembersAtBroker& members =
      history_.Edit(call.broker_name(), TextField(call.request, "consumerGroup"));
  if (!is_pop) {
    members.admitted_until[read] = Now() + kAdmissionLasts;
    return;
  }
  members.pops = true;
  std::vector<Interval>& in_use = members.in_use[read];
  const Tick until = call.began.at + longest_wait_;
  if (!in_use.empty() && in_use.back().until >= Now()) {
    in_use.back().until = std::max(in_use.back().until, until);
  } else if (Now() < until) {
    in_use.push_back({Now(), until});
  }
}

}  // namespace rmq::simtest
