#include "console/model.h"

#include <cstdlib>

#include "console/controller_states.h"
#include "console/differences.h"
#include "console/findings.h"
#include "console/pop_mode.h"
#include "console/site_states.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

// Less is the time that an answer takes.
constexpr int64_t kNoticeableSkewMs = 1000;
// Of times that a peer tells: the year 5000.
constexpr int64_t kLatestTimeMs = 100'000'000'000'000;
constexpr int64_t kLargestOffset = int64_t{1} << 56;
constexpr int32_t kMostQueuesUnknownToBroker = 4096;  // of one topic
constexpr int64_t kPauseIsRememberedMs = 30 * 60 * 1000;
constexpr int64_t kRemovedReplicaIsShownMs = int64_t{15} * 60 * 1000;
// Apache's clients need up to 30 s each for new routes, for a pull at the former master to time
// out, and for a heartbeat. A broker drops a client's former connection after two minutes.
constexpr int64_t kClientsFindMasterWithinMs = 120'000;
constexpr size_t kMostVanishedBrokers = 256;
constexpr std::string_view kNotCounted = "the broker has not been asked for it yet";

void AddRate(std::optional<double>& sum, const BrokerState& broker, std::optional<double> rate) {
  if (broker.up() && rate.has_value()) sum = sum.value_or(0) + *rate;
}

// Brings times to the Console's clock, and numbers into a range in which sums don't overflow.
void Normalize(int64_t at, wire::BrokerSurvey& survey) {
  const int64_t off = at - std::clamp<int64_t>(survey.now, 0, kLatestTimeMs);
  const int64_t skew = std::abs(off) < kNoticeableSkewMs ? 0 : off;
  const auto shift = [skew](int64_t& time) {
    time = time > 0 && time < kLatestTimeMs ? time + skew : 0;
  };
  for (wire::SurveyedTopic& topic : survey.topics) {
    if (topic.sent_bytes)
      topic.sent_bytes = std::clamp<int64_t>(*topic.sent_bytes, 0, kLargestOffset);
    for (wire::SurveyedQueue& queue : topic.queues) {
      shift(queue.last_write);
      queue.max = std::clamp<int64_t>(queue.max, 0, kLargestOffset);
      queue.min = std::clamp<int64_t>(queue.min, 0, queue.max);
    }
  }
  for (wire::SurveyedGroup& group : survey.groups) {
    for (auto& [topic, queues] : group.progress) {
      for (wire::SurveyedProgress& queue : queues) {
        shift(queue.oldest);
        queue.committed = std::clamp<int64_t>(queue.committed, -1, kLargestOffset);
      }
    }
    if (!group.lite.has_value()) continue;
    wire::SurveyedLite& lite = *group.lite;
    for (int64_t* count : {&lite.lag, &lite.end_sum, &lite.topic_count, &lite.subscription_count}) {
      *count = std::clamp<int64_t>(*count, 0, kLargestOffset);
    }
    for (wire::LiteLagInfo& topic : lite.deepest) shift(topic.earliest_unconsumed_timestamp);
  }
}

template <typename Table, typename Row>
void DropGone(bool whole, const std::vector<Row>& rows, const std::vector<std::string>& gone,
              Table& table) {
  for (const std::string& name : gone) table.erase(name);
  if (!whole) return;
  std::set<std::string_view> named;
  for (const Row& row : rows) named.insert(row.name);
  std::erase_if(table, [&](const auto& entry) { return !named.contains(entry.first); });
}

TopicKind KindOfTopic(std::string_view name, const std::set<std::string>& of_servers) {
  if (wire::IsRetryTopic(name)) return TopicKind::kRetry;
  if (wire::IsDlqTopic(name)) return TopicKind::kDlq;
  const bool system = wire::IsSystemTopic(name) || name.starts_with("RMQ_SYS_") ||
                      of_servers.contains(std::string(name));
  return system ? TopicKind::kSystem : TopicKind::kNormal;
}

// Every broker has these, for Apache's tools and for itself.
bool IsGroupOfSystem(std::string_view name) {
  return wire::IsSystemGroup(name) || name.starts_with("CID_ONS") || name == "TOOLS_CONSUMER" ||
         name == "FILTERSRV_CONSUMER" || name == "SELF_TEST_C_GROUP";
}

bool IsStillWanted(const GroupState& group, std::string_view topic) {
  if (wire::IsRetryTopic(topic)) return true;
  bool any = false;
  for (const wire::SurveyedMember* member : group.members) {
    for (const wire::SimpleSubscriptionData& subscription : member->subscriptions) {
      if (subscription.topic == topic) return true;
      any = true;
    }
  }
  return !any;  // Pull consumers need not subscribe.
}

// The topics that a broker has offsets of, and those that a member subscribes to.
std::set<std::string_view> TopicsNamedBy(const GroupState& group) {
  std::set<std::string_view> topics;
  for (const GroupState::Part& part : group.parts) {
    for (const auto& [topic, progress] : part.row->progress) topics.insert(topic);
  }
  for (const wire::SurveyedMember* member : group.members) {
    for (const auto& subscription : member->subscriptions) topics.insert(subscription.topic);
  }
  for (const GroupState::Part& part : group.parts) {
    if (part.row->lite.has_value()) topics.erase(part.row->lite->parent);
  }
  return topics;
}

// CONSOLE-89. Returns the lag of the group in its lite topics.
int64_t SumUpLiteTopics(size_t index, State& state) {
  GroupState& group = state.groups[index];
  int64_t lag = 0;
  for (GroupState::Part& part : group.parts) {
    const std::optional<wire::SurveyedLite>& lite = part.row->lite;
    if (!lite.has_value()) continue;
    lag += lite->lag;
    for (const wire::LiteLagInfo& topic : lite->deepest) {
      const std::optional<double> age = LagSecondsOf(topic, state.at);
      group.lag_seconds = std::max(group.lag_seconds, age);
      part.lite_lag_seconds = std::max(part.lite_lag_seconds, age.value_or(0));
    }
    const TopicState* parent = state.FindTopic(lite->parent);
    if (parent == nullptr || std::ranges::count(group.topics, lite->parent) > 0) continue;
    group.topics.emplace_back(lite->parent);
    state.topics[parent - state.topics.data()].groups.push_back(index);
    group.in_rate = parent->in_rate;
  }
  return lag;
}

void SumUpGroup(size_t index, const DeadLetterMarks& marks, State& state) {
  GroupState& group = state.groups[index];
  const auto by_id = [](const wire::SurveyedMember* member) -> const std::string& {
    return member->client_id;
  };
  std::ranges::stable_sort(group.members, {}, by_id);
  group.members.erase(std::ranges::unique(group.members, {}, by_id).begin(), group.members.end());

  int64_t lag = 0;
  std::string_view topic;
  bool wanted = false;
  for (QueueLag& queue : group.queues) {
    if (std::exchange(topic, queue.topic) != queue.topic) {
      wanted = IsStillWanted(group, topic);
      if (wanted && !wire::IsRetryTopic(topic)) group.topics.push_back(topic);
      if (const TopicState* found = wanted ? state.FindTopic(topic) : nullptr) {
        state.topics[found - state.topics.data()].groups.push_back(index);
        if (found->in_rate) group.in_rate = group.in_rate.value_or(0) + *found->in_rate;
      }
    }
    queue.subscribed = wanted;
    if (!wanted) continue;
    lag += queue.lag;
    if (wire::IsRetryTopic(topic)) group.retrying += queue.lag;
    if (queue.lag > 0) group.lag_seconds = std::max(group.lag_seconds, queue.lag_seconds);
  }
  if (group.queues.empty()) group.in_rate = 0;
  lag += SumUpLiteTopics(index, state);
  if (lag == 0) group.lag_seconds = 0;
  if (group.broadcasting)
    group.lag_unknown = "members that broadcast keep their offsets themselves";
  if (group.lag_unknown.empty()) {
    group.lag = lag;
  } else {
    group.lag_seconds.reset();
  }
  if (const TopicState* dead = state.FindTopic(wire::DlqTopic(group.name))) {
    group.dead_letters = dead->messages.value_or(0);
    group.open_dead_letters = std::max<int64_t>(group.dead_letters - marks.CountIn(*dead), 0);
  }
}

// Whether `master` has `replica` among its connected or missing replicas. A master knows a Java
// slave by its IP address alone (HA-70).
bool Expects(const BrokerState& master, const BrokerState& replica) {
  if (!master.up() || !master.ha.has_value()) return false;
  const auto names_it = [&](const std::string& address, std::string_view id) {
    if (address == replica.address) return true;
    return !replica.native && master.name == replica.name &&
           id == std::string_view(replica.address).substr(0, replica.address.rfind(':'));
  };
  const auto is_connected = [&](const wire::HaConnectionRuntimeInfo& link) {
    return names_it(link.addr, link.replica_id.value_or(""));
  };
  const auto is_missing = [&](const wire::MissingReplica& missing) {
    return names_it(missing.addr, missing.replica_id);
  };
  return std::ranges::any_of(master.ha->ha_connection_info, is_connected) ||
         std::ranges::any_of(master.MissingReplicas(), is_missing);
}

// Whether the broker has restarted or changed its role since the Console last saw it.
bool HasNewRole(const BrokerState& before, const wire::BrokerSurvey& now) {
  const auto start_of = [](const std::map<std::string, std::string>& status) {
    const auto found = status.find("bootTimestamp");
    return found == status.end() ? std::string_view() : std::string_view(found->second);
  };
  return before.seen != 0 && (before.id != now.id || before.term != now.term ||
                              start_of(before.status) != start_of(now.status));
}

}  // namespace

void Model::Apply(Observation observation) {
  if (observation.name_server) {
    NameServer& server = name_servers_[observation.address];
    server = {.why = std::move(observation.why),
              .refuses_console = observation.refused.value_or(false)};
    if (!observation.registered.has_value()) return;
    server.registered.emplace();
    for (const Registration& node : *observation.registered) {
      server.registered->insert(node.address);
      server.registered_names.insert(node.name);
      BrokerState& state = brokers_[node.address].state;
      state.only_remembered = false;
      if (state.up()) continue;  // What it says of itself is newer.
      state.address = node.address;
      state.cluster = node.cluster;
      state.name = node.name;
      state.id = node.id;
    }
    if (observation.vanished.has_value()) server.vanished = *std::move(observation.vanished);
    AddVanishedBrokers(observation.at, server);
    return;
  }
  if (!observation.survey.has_value()) {
    const auto known = brokers_.find(observation.address);
    if (known == brokers_.end()) return;
    BrokerState& state = known->second.state;
    state.why = observation.why.empty() ? "does not respond" : observation.why;
    state.refuses_console = observation.refused.value_or(false);
    if (state.refuses_console) state.ha.reset();
    state.waits_for_role = observation.ha.has_value();
    if (state.waits_for_role) {
      state.mode = observation.ha->mode.value_or(state.mode);
      state.ha = std::move(observation.ha);
    }
    if (!known->second.down_since.has_value()) known->second.down_since = observation.at;
    return;
  }
  Broker& broker = brokers_[observation.address];
  if (broker.down_since.has_value() || HasNewRole(broker.state, *observation.survey)) {
    broker.new_role_until = observation.at + kClientsFindMasterWithinMs;
  }
  broker.down_since.reset();
  broker.state.address = observation.address;
  broker.state.ha = std::move(observation.ha);
  if (auto& proxies = observation.survey->proxies)
    proxies_.Add(observation.at, *std::move(proxies));
  TakeSurvey(observation.at, *std::move(observation.survey), observation.resent_into, broker);
  NoteIdleGroups(observation.at, broker);
  for (const wire::MissingReplica& replica : broker.state.MissingReplicas()) {
    if (replica.addr.empty() || brokers_.contains(replica.addr)) continue;
    BrokerState& state = brokers_[replica.addr].state;
    state.address = replica.addr;
    state.cluster = broker.state.cluster;
    state.name = broker.state.name;
    state.id = std::max<int64_t>(replica.broker_id, 1);
    state.mode = broker.state.elects() ? broker.state.mode : std::string();
  }
}

// CONSOLE-92. A failover must not resolve the alert of a consumer group that had no consumer
// before.
void Model::NoteIdleGroups(int64_t at, const Broker& broker) {
  if (!broker.state.master() || at < broker.new_role_until) return;
  std::set<std::string>& idle = idle_groups_[broker.state.name];
  std::erase_if(idle, [&](const std::string& name) { return !broker.groups.contains(name); });
  for (const auto& [name, group] : broker.groups) {
    if (group.row->counted && group.row->members.empty()) {
      idle.insert(name);
    } else {
      idle.erase(name);
    }
  }
}

void Model::Forget(const std::string& address) {
  brokers_.erase(address);
  std::erase_if(idle_groups_, [&](const auto& idle) {
    return std::ranges::none_of(
        brokers_, [&](const auto& entry) { return entry.second.state.name == idle.first; });
  });
}

std::map<std::string_view, const wire::VanishedGroup*> Model::VanishedGroups() const {
  std::map<std::string_view, const wire::VanishedGroup*> groups;
  for (const auto& [address, server] : name_servers_) {
    for (const wire::VanishedGroup& group : server.vanished) {
      const wire::VanishedGroup*& known = groups.try_emplace(group.name, &group).first->second;
      if (known->forgotten) known = &group;
    }
  }
  for (const auto& [address, server] : name_servers_) {
    for (const std::string& name : server.registered_names) groups.erase(name);
  }
  return groups;
}

// CONSOLE-85. The last answers of the other NameServers may be from before a group was forgotten.
void Model::AddVanishedBrokers(int64_t at, const NameServer& server) {
  const auto vanished = VanishedGroups();
  std::set<std::string_view> shown;
  size_t down = 0;
  for (const auto& [address, broker] : brokers_) {
    shown.insert(broker.state.name);
    down += broker.down_since.has_value() ? 1 : 0;
  }
  for (const wire::VanishedGroup& group : server.vanished) {
    if (group.forgotten || !vanished.contains(group.name)) continue;
    if (shown.contains(group.name) || brokers_.contains(group.address)) continue;
    if (down++ >= kMostVanishedBrokers) return;
    brokers_[group.address] = {.state = {.name = group.name,
                                         .cluster = group.cluster,
                                         .address = group.address,
                                         .id = group.broker_id,
                                         .why = "it has left the NameServers",
                                         .only_remembered = true},
                               .down_since = at};
  }
}

std::optional<KeepReason> Model::ReasonToKeep(const std::string& address) const {
  const auto known = brokers_.find(address);
  if (known == brokers_.end()) return std::nullopt;
  const BrokerState& broker = known->second.state;
  if (broker.up() || broker.refuses_console) return KeepReason::kAnswers;
  const auto expects_it = [&](const auto& entry) { return Expects(entry.second.state, broker); };
  if (std::ranges::any_of(brokers_, expects_it)) return KeepReason::kExpected;
  if (IsRegistered(address)) return KeepReason::kRegistered;
  return std::nullopt;
}

bool Model::IsRemovedReplica(const BrokerState& broker) const {
  // A member that died as an elected leader is a replica of its successor.
  if (broker.master() && !broker.elects()) return false;
  return std::ranges::any_of(brokers_, [&](const auto& entry) {
    const BrokerState& master = entry.second.state;
    if (master.name != broker.name || master.cluster != broker.cluster) return false;
    if (!master.up() || !master.native || !master.ha.has_value() || !master.ha->master)
      return false;
    // A missing replica without an address may be this broker.
    return std::ranges::none_of(master.MissingReplicas(),
                                [](const auto& missing) { return missing.addr.empty(); });
  });
}

std::vector<std::string> Model::BrokersToForget(int64_t at) const {
  std::vector<std::string> forgotten;
  std::vector<std::pair<int64_t, std::string>> shown;  // with the time since which each is down
  const auto vanished = VanishedGroups();
  for (const auto& [address, broker] : brokers_) {
    if (!broker.down_since.has_value() || ReasonToKeep(address).has_value()) continue;
    const auto group = vanished.find(broker.state.name);
    const bool is_over =
        group == vanished.end() ? broker.state.only_remembered : group->second->forgotten;
    if (is_over ||
        (at - *broker.down_since > kRemovedReplicaIsShownMs && IsRemovedReplica(broker.state))) {
      forgotten.push_back(address);
    } else {
      shown.emplace_back(*broker.down_since, address);
    }
  }
  std::ranges::sort(shown);
  for (size_t i = 0; i + kMostVanishedBrokers < shown.size(); ++i) {
    forgotten.push_back(shown[i].second);
  }
  return forgotten;
}

void Model::TakeSurvey(int64_t at, wire::BrokerSurvey survey,
                       const std::vector<std::string>& resent_into, Broker& broker) const {
  Normalize(at, survey);
  BrokerState& state = broker.state;
  const std::string put = "msgPutTotalTodayNow";
  const std::string got = "msgGetTotalTodayNow";
  const auto put_before = state.Number(put);
  const auto got_before = state.Number(got);
  state.why.clear();
  state.waits_for_role = false;
  state.refuses_console = false;
  const int64_t seen_before = std::exchange(state.seen, at);
  state.name = survey.name;
  state.cluster = survey.cluster;
  state.id = survey.id;
  state.native = !survey.version.empty();
  state.mode = survey.mode;
  state.term = survey.term;
  state.permission = survey.permission;
  state.status = std::move(survey.status);
  broker.drops.Add(at, state);
  const auto count = [&](Meter& meter, std::optional<double> before, const std::string& key) {
    const double step = state.Number(key).value_or(0) - before.value_or(0);
    meter.Add(at, step > 0 && step < 1e15 ? static_cast<int64_t>(step) : 0, window_ms_);
    return meter.PerSecond();
  };
  state.in_rate = count(broker.put, put_before, put);
  state.out_rate = count(broker.got, got_before, got);
  state.load = broker.load.Add(at, state, window_ms_);

  DropGone(survey.whole, survey.topics, survey.gone_topics, broker.topics);
  DropGone(survey.whole, survey.groups, survey.gone_groups, broker.groups);
  if (state.native) {  // It has looked at all rows, also at those that it leaves out.
    for (auto& [name, topic] : broker.topics) {
      topic.stored.Add(at, 0, window_ms_);
      topic.sent_bytes.Add(at, 0, window_ms_);
    }
    for (auto& [name, group] : broker.groups) group.consumed.Add(at, 0, window_ms_);
  }
  for (wire::SurveyedTopic& row : survey.topics) {
    Topic& topic = broker.topics[row.name];
    if (topic.row == nullptr && state.native &&
        !survey.whole) {  // It was made since the last survey.
      TakeTopic(seen_before, {.sent_bytes = 0}, /*ends_with_resend=*/false, topic);
    }
    const bool ends_with_resend = std::ranges::contains(resent_into, row.name);
    TakeTopic(at, std::move(row), ends_with_resend, topic);
  }
  for (wire::SurveyedGroup& row : survey.groups) {
    Group& group = broker.groups[row.name];
    TakeGroup(at, std::move(row), group);
  }
  if (!state.native) return;
  for (auto& [name, group] : broker.groups) group.as_of = at;  // TakeGroup needs the earlier time.
}

void Model::TakeTopic(int64_t at, wire::SurveyedTopic row, bool ends_with_resend,
                      Topic& topic) const {
  int64_t step = 0;
  if (topic.row != nullptr && topic.row->counted) {
    for (wire::SurveyedQueue& queue : row.queues) {
      const wire::SurveyedQueue before = QueueOf(*topic.row, queue.id);
      step += std::max<int64_t>(queue.max - before.max, 0);
      if (queue.last_write == 0) queue.last_write = queue.max > before.max ? at : before.last_write;
    }
  }
  if (topic.row == nullptr) topic.first_seen = at;
  if (row.counted) topic.stored.Add(at, step, window_ms_);
  if (!ends_with_resend) {
    topic.recent.Add(at, step);
    for (const wire::SurveyedQueue& queue : row.queues) {
      topic.last_arrival = std::max(topic.last_arrival, queue.last_write);
    }
  }
  if (row.sent_bytes.has_value()) {
    const int64_t now = *row.sent_bytes;
    const int64_t before = topic.row == nullptr ? now : topic.row->sent_bytes.value_or(now);
    topic.sent_bytes.Add(at, std::max<int64_t>(now - before, 0), window_ms_);
  }
  topic.row = std::make_shared<const wire::SurveyedTopic>(std::move(row));
}

void Model::TakeGroup(int64_t at, wire::SurveyedGroup row, Group& group) const {
  int64_t step = 0;
  std::map<std::string, std::vector<Move>> moves;
  for (const auto& [topic, queues] : row.progress) {
    std::vector<Move>& moved = moves[topic] = std::vector<Move>(queues.size(), {.at = at});
    const auto earlier = group.moves.find(topic);
    if (earlier == group.moves.end()) continue;
    const std::vector<wire::SurveyedProgress>& before = group.row->progress.at(topic);
    for (size_t i = 0; i < queues.size() && i < before.size(); ++i) {
      // A first commit of offset 0 is no move.
      const int64_t by =
          std::max<int64_t>(queues[i].committed, 0) - std::max<int64_t>(before[i].committed, 0);
      if (by == 0) moved[i] = earlier->second[i];
      if (by > 0 && before[i].committed >= 0) step += by;
      if (by <= 0 || before[i].oldest <= 0 || group.joined_at == 0) continue;
      moved[i].lag_ms = group.as_of - before[i].oldest;
      NotePause(at, std::max({earlier->second[i].at, before[i].oldest, group.joined_at}), group);
    }
  }
  if (group.row != nullptr && group.row->lite.has_value() && row.lite.has_value()) {
    const auto consumed = [](const wire::SurveyedLite& lite) { return lite.end_sum - lite.lag; };
    step += std::max<int64_t>(consumed(*row.lite) - consumed(*group.row->lite), 0);
  }
  if (row.counted) group.consumed.Add(at, step, window_ms_);
  group.recent.Add(at, step);
  group.as_of = at;
  if (row.members.empty()) {
    group.joined_at = 0;
  } else if (group.joined_at == 0) {
    group.joined_at = at;
  }
  group.moves = std::move(moves);
  group.row = std::make_shared<const wire::SurveyedGroup>(std::move(row));
}

// An offset that has stood at a message from `since` on has moved `at`.
void Model::NotePause(int64_t at, int64_t since, Group& group) {
  const bool remembered = at - group.longest_pause_at < kPauseIsRememberedMs;
  if (remembered && at - since < group.longest_pause_ms) return;
  group.longest_pause_ms = at - since;
  group.longest_pause_at = at;
}

bool Model::IsRegistered(const std::string& address) const {
  bool any_answers = false;
  for (const auto& [at, server] : name_servers_) {
    if (!server.registered.has_value()) continue;
    if (server.registered->contains(address)) return true;
    any_answers = true;
  }
  return !any_answers;
}

std::shared_ptr<const State> Model::StateAt(int64_t at, const DeadLetterMarks& marks) const {
  const auto state = std::make_shared<State>();
  state->at = at;
  for (const auto& [address, server] : name_servers_) {
    state->name_servers.push_back({address, server.why, server.refuses_console});
  }
  const Sources sources = AddBrokers(*state);
  AddSites(*state);
  AddControllers(*state);
  AddTopics(sources, *state);
  SumUpInRate(sources, *state);
  AddGroups(sources, *state);
  if (!sources.empty()) state->lag = 0;
  for (size_t i = 0; i < state->groups.size(); ++i) {
    SumUpGroup(i, marks, *state);
    GroupState& group = state->groups[i];
    if (group.system) continue;
    group.findings = FindingsOf(group, *state);
    *state->lag += group.lag.value_or(0);
  }
  for (const auto& [name, group] : VanishedGroups()) {
    if (!group->forgotten) state->vanished.push_back(*group);
  }
  for (BrokerState& broker : state->brokers) {
    const auto users = user_differences_.find(broker.address);
    if (users != user_differences_.end()) broker.other_users = users->second;
    broker.findings = FindingsOf(broker, *state);
    FindDifferences(broker, *state, broker.findings);
    std::ranges::stable_sort(broker.findings, std::greater<>(), &Finding::level);
  }
  state->proxies = proxies_.At(at);
  for (ProxyState& proxy : state->proxies) proxy.findings = FindingsOf(proxy, *state);
  return state;
}

Model::Sources Model::AddBrokers(State& state) const {
  for (const auto& [address, broker] : brokers_) {
    BrokerState& added = state.brokers.emplace_back(broker.state);
    added.recent_drops = broker.drops.Recent(state.at);
    added.in_new_role = state.at < broker.new_role_until;
  }
  std::ranges::stable_sort(state.brokers, {}, [](const BrokerState& broker) {
    return std::tie(broker.name, broker.id);
  });
  const auto rank = [this](const BrokerState& broker) {
    const bool has_tables = !brokers_.at(broker.address).topics.empty();
    return std::tuple(has_tables, broker.up(), broker.master(), broker.term, broker.seen);
  };
  std::map<std::string_view, BrokerState*> best;
  for (BrokerState& broker : state.brokers) {
    broker.registered = IsRegistered(broker.address);
    BrokerState*& chosen = best[broker.name];
    if (chosen == nullptr || rank(broker) > rank(*chosen)) chosen = &broker;
    if (!broker.up()) {
      broker.in_rate = broker.out_rate = std::nullopt;
      broker.load = {};
    }
    AddRate(state.out_rate, broker, broker.out_rate);
  }
  for (BrokerState& broker : state.brokers) {
    const BrokerState& master = *best[broker.name];
    const auto own = broker.Number("commitLogMaxOffset");
    const auto end = master.Number("commitLogMaxOffset");
    if (broker.master() || !master.master() || !own || !end) continue;
    broker.behind_bytes = static_cast<int64_t>(std::clamp(*end - *own, 0.0, 1e18));
  }
  Sources sources;
  for (const auto& [name, broker] : best) {
    broker->source = true;
    sources.emplace_back(broker, &brokers_.at(broker->address));
  }
  return sources;
}

void Model::AddTopics(const Sources& sources, State& state) {
  std::map<std::string_view, TopicState> topics;
  std::set<std::string> of_servers;
  for (const auto& [at, broker] : sources) {
    of_servers.insert({at->name, at->cluster, at->cluster + "_REPLY_TOPIC"});
    auto next = topics.begin();  // Both are in the order of names, so a search is rare.
    for (const auto& [name, known] : broker->topics) {
      next = topics.try_emplace(next, known.row->name);
      TopicState& topic = (next++)->second;
      topic.parts.push_back({at, known.row});
      AddRate(topic.in_rate, *at, known.stored.PerSecond());
      if (known.row->sent_bytes) AddRate(topic.in_bytes_rate, *at, known.sent_bytes.PerSecond());
      topic.recent_messages += known.recent.At(state.at);
      topic.last_arrival = std::max(topic.last_arrival, known.last_arrival);
      if (!known.row->counted) topic.messages.reset();
      for (const wire::SurveyedQueue& queue : known.row->queues) {
        if (topic.messages.has_value()) *topic.messages += queue.max - queue.min;
        topic.last_write = std::max(topic.last_write, queue.last_write);
      }
    }
  }
  state.topics.reserve(topics.size());
  for (auto& [name, topic] : topics) {
    topic.name = name;
    topic.kind = KindOfTopic(name, of_servers);
    if (topic.kind != TopicKind::kNormal) topic.in_bytes_rate.reset();  // Brokers write to these.
    state.topics.push_back(std::move(topic));
  }
}

// CONSOLE-21. A broker's own rate also counts traces, retries and the copies of waiting messages.
// It stands in while not all topics of one of Apache's brokers have had their turn.
void Model::SumUpInRate(const Sources& sources, State& state) {
  for (const auto& [at, broker] : sources) {
    if (!at->master() || !at->in_rate.has_value()) continue;
    double sum = 0;
    bool complete = true;
    for (const auto& [name, known] : broker->topics) {
      if (state.FindTopic(name)->kind != TopicKind::kNormal) continue;
      const std::optional<double> rate = known.stored.PerSecond();
      sum += rate.value_or(0);
      complete &= rate.has_value();
    }
    AddRate(state.in_rate, *at, complete || at->native ? sum : *at->in_rate);
  }
}

void Model::AddGroups(const Sources& sources, State& state) const {
  std::map<std::string_view, GroupState> groups;
  for (const auto& [at, broker] : sources) {
    const auto idle = idle_groups_.find(at->name);
    for (const auto& [name, known] : broker->groups) {
      GroupState& group = groups[known.row->name];
      group.parts.push_back({at, known.row});
      group.parts.back().had_members = idle == idle_groups_.end() || !idle->second.contains(name);
      AddRate(group.parts.back().out_rate, *at, known.consumed.PerSecond());
      AddRate(group.out_rate, *at, known.consumed.PerSecond());
      group.recent_messages += known.recent.At(state.at);
      AddQueues(*at, *broker, known, group);
      if (IsPop(known.row->consume_type)) group.consume_type = known.row->consume_type;
      if (!at->up() || known.row->members.empty()) continue;
      if (!IsPop(group.consume_type)) group.consume_type = known.row->consume_type;
      group.broadcasting = known.row->broadcasting;
      for (const wire::SurveyedMember& member : known.row->members)
        group.members.push_back(&member);
    }
  }
  for (auto& [name, group] : groups) {
    group.name = name;
    group.system = IsGroupOfSystem(name);
    if (sources.size() > 1) {
      AddQueuesUnknownToBrokers(sources, group);
      std::ranges::stable_sort(group.queues, {}, [](const QueueLag& queue) {
        return std::tie(queue.topic, queue.broker->name);
      });
    }
    if (IsPop(group.consume_type)) {
      for (QueueLag& queue : group.queues) queue.owner.reset();
    }
    state.groups.push_back(std::move(group));
  }
}

void Model::AddQueues(const BrokerState& at, const Broker& broker, const Group& known,
                      GroupState& group) {
  if (!known.row->counted) group.lag_unknown = kNotCounted;
  const auto seconds_since = [&](int64_t time) {
    return static_cast<double>(std::max<int64_t>(known.as_of - time, 0)) / 1000;
  };
  if (known.as_of - known.longest_pause_at < kPauseIsRememberedMs) {
    group.longest_pause_seconds =
        std::max(group.longest_pause_seconds, static_cast<double>(known.longest_pause_ms) / 1000);
  }
  size_t queue_count = group.queues.size();
  for (const auto& [name, progress] : known.row->progress) queue_count += progress.size();
  group.queues.reserve(queue_count);
  for (const auto& [name, progress] : known.row->progress) {
    const auto topic = broker.topics.find(name);
    if (topic == broker.topics.end()) continue;
    if (!topic->second.row->counted) group.lag_unknown = kNotCounted;
    const std::vector<Move>& moves = known.moves.at(name);
    for (size_t i = 0; i < progress.size(); ++i) {
      const wire::SurveyedQueue bounds = QueueOf(*topic->second.row, progress[i].queue);
      const int64_t first = std::max(progress[i].committed, bounds.min);
      QueueLag queue{.topic = name,
                     .broker = &at,
                     .queue = progress[i].queue,
                     .min = bounds.min,
                     .max = bounds.max,
                     .committed = progress[i].committed,
                     .lag = std::max<int64_t>(bounds.max - first, 0),
                     .still_seconds = seconds_since(std::max(moves[i].at, known.joined_at)),
                     .lag_seconds_at_move = static_cast<double>(moves[i].lag_ms) / 1000};
      if (queue.lag == 0) {
        queue.lag_seconds = 0;
      } else if (progress[i].oldest > 0) {
        queue.lag_seconds = seconds_since(progress[i].oldest);
      }
      if (known.row->owners_known && at.up()) queue.owner = progress[i].owner;
      group.queues.push_back(queue);
    }
  }
}

// CONSOLE-42. A broker tells a group's progress only in topics that the group has named to it.
void Model::AddQueuesUnknownToBrokers(const Sources& sources, GroupState& group) {
  const std::set<std::string_view> topics = TopicsNamedBy(group);
  int64_t joined_at = 0;
  for (const auto& [at, broker] : sources) {
    const auto known = broker->groups.find(group.name);
    if (known != broker->groups.end()) joined_at = std::max(joined_at, known->second.joined_at);
  }
  for (const auto& [at, broker] : sources) {
    const auto known = broker->groups.find(group.name);
    for (const std::string_view name : topics) {
      const auto topic = broker->topics.find(name);
      if (topic == broker->topics.end()) continue;
      if (known != broker->groups.end() && known->second.row->progress.contains(topic->first))
        continue;
      const wire::SurveyedTopic& row = *topic->second.row;
      if (!row.counted) group.lag_unknown = kNotCounted;
      const int64_t still_ms = at->seen - std::max(joined_at, topic->second.first_seen);
      for (int32_t id = 0; id < std::min(row.read_queues, kMostQueuesUnknownToBroker); ++id) {
        const wire::SurveyedQueue bounds = QueueOf(row, id);
        QueueLag queue{.topic = row.name,
                       .broker = at,
                       .queue = id,
                       .min = bounds.min,
                       .max = bounds.max,
                       .lag = bounds.max - bounds.min,
                       .still_seconds = static_cast<double>(std::max<int64_t>(still_ms, 0)) / 1000,
                       .known_to_broker = false};
        if (queue.lag == 0) queue.lag_seconds = 0;
        if (at->up()) queue.owner = "";
        group.queues.push_back(queue);
      }
    }
  }
}

}  // namespace rmq::console
