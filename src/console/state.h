// State is the cluster at one moment, as the pages show it. It never changes once it is made, so a
// request may hold it across a suspension. Its views point into the rows that it shares with the
// Model and with other States. Times are in ms by the Console's clock; 0 is "not known".
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "wire/stats_bodies.h"
#include "wire/survey.h"
#include "wire/vanished_groups.h"

namespace rmq::console {

enum class Level : uint8_t { kOk, kInfo, kWarning, kError };
inline std::string_view LevelName(Level level) {
  return std::array<std::string_view, 4>{"ok", "info", "warning",
                                         "error"}[static_cast<size_t>(level)];
}

// Where a message is stored.
struct MessagePlace {
  std::string_view broker;
  std::string_view topic;
  int32_t queue = 0;
  int64_t offset = 0;
};

struct Finding {
  std::string_view code;
  Level level = Level::kInfo;
  std::string text;
  std::string remedy;
  std::vector<MessagePlace> messages;  // that it is about
};

struct NameServerState {
  std::string address;
  std::string why;               // it does not answer; empty: it does
  bool refuses_console = false;  // It runs, and `why` is its refusal (CONSOLE-119).
};

// A controller, as the brokers report it. CONSOLE-93.
struct ControllerState {
  std::string address;
  std::string id;           // empty: not known
  std::string why;          // no broker reaches it; empty: one does
  bool is_far = false;      // Only learners outside their home use it.
  bool is_unknown = false;  // None of its brokers runs, so it may be up or down.

  bool up() const { return why.empty(); }
};

// The controllers that elect the masters of some replica groups.
struct ControllerQuorum {
  std::string addresses;  // separated by semicolons
  int64_t count = 0;
  int64_t up_count = 0;
  std::set<std::string, std::less<>> broker_names;

  bool has_majority() const { return up_count > count / 2; }
};

// What a broker takes in and uses, over the last moments. CONSOLE-60.
struct BrokerLoad {
  std::optional<double> in_bytes_rate;
  std::optional<double> send_ms;  // the mean
  std::optional<double> send_p99_ms;
  std::optional<double> cpu_cores;
  std::optional<double> memory_bytes;
};

// How the users of a master differ from those of another broker.
struct UserDifference {
  std::string broker_name;             // of the other
  int64_t count = 0;                   // of users
  std::set<std::string_view> aspects;  // DifferencesOf in broker_users.h
};

// One process.
struct BrokerState {
  std::string name;
  std::string cluster;
  std::string address;
  int64_t id = 0;
  std::string why = "has not responded yet";  // empty: it answers
  int64_t seen = 0;
  bool registered = true;  // false: NameServers answer, and none lists it
  // The Console knows it as a vanished group alone. Its address may be another broker's by now.
  bool only_remembered = false;
  bool native = false;
  std::string mode;
  int64_t term = 0;
  int32_t permission = 0;
  std::map<std::string, std::string> status;
  std::optional<wire::HaRuntimeInfo> ha;
  std::optional<double> in_rate;
  std::optional<double> out_rate;
  BrokerLoad load;
  std::optional<int64_t> behind_bytes;
  std::map<std::string, int64_t> recent_drops;  // by reason (drop_counter.h)
  std::optional<UserDifference> other_users;
  std::string site;         // empty: it has no zone, or that is not known
  bool is_learner = false;  // known only in a replica group with sites
  bool is_far = false;      // It is a learner at another site than the home.
  bool source = false;      // the topics and groups of its name are taken from it
  // It has just restarted or changed its role, so its clients may not have found it (CONSOLE-92).
  bool in_new_role = false;
  bool waits_for_role =
      false;  // It runs, but is not up() because it refuses requests (CONSOLE-94).
  bool refuses_console = false;  // It runs, and `why` is its refusal (CONSOLE-119).
  std::vector<Finding> findings;

  bool up() const { return why.empty(); }
  bool runs() const { return up() || waits_for_role || refuses_console; }
  bool master() const { return id == 0; }
  // Whether it has been the master for long enough to know its consumers.
  bool is_settled_master() const { return up() && master() && !in_new_role; }
  // Whether its group elects the master.
  bool elects() const { return mode == "DLEDGER" || mode == "CONTROLLER"; }
  // Empty unless it answers.
  std::vector<wire::MissingReplica> MissingReplicas() const {
    if (!up() || !ha.has_value()) return {};
    return ha->missing_replicas.value_or(std::vector<wire::MissingReplica>());
  }
  // Empty unless it runs in controller mode, and its release reports them.
  std::span<const wire::ControllerStatus> Controllers() const {
    if (!runs() || !ha.has_value() || !ha->controllers.has_value()) return {};
    return *ha->controllers;
  }
  // The number that the status has under `key`.
  std::optional<double> Number(const std::string& key) const;
};

// A replica group whose members have zones. CONSOLE-113.
struct SitesState {
  std::string_view name;
  std::string home;  // empty: it has none
  int64_t generation = 0;
  std::span<const BrokerState> members;
  const BrokerState* master = nullptr;     // of that generation; null: none responds
  std::map<std::string, int64_t> lags_ms;  // by site; empty without a master
};

// CONSOLE-66.
struct ProxyState {
  // kUnknown: it has not been heard of, but no master has listened.
  enum class Status : uint8_t { kUp, kStopped, kDown, kUnknown };
  std::shared_ptr<const wire::ProxyReport> report;  // its last
  int64_t seen = 0;
  Status status = Status::kUnknown;
  std::vector<Finding> findings;

  bool up() const { return status == Status::kUp; }
};

enum class TopicKind : uint8_t { kNormal, kRetry, kDlq, kSystem };

struct TopicState {
  struct Part {
    const BrokerState* broker = nullptr;
    std::shared_ptr<const wire::SurveyedTopic> row;
  };
  std::string_view name;
  TopicKind kind = TopicKind::kNormal;
  std::vector<Part> parts;
  std::optional<int64_t> messages = 0;
  std::optional<double> in_rate;
  std::optional<double> in_bytes_rate;
  double recent_messages = 0;  // stored lately: see RecentCount
  int64_t last_write = 0;
  int64_t last_arrival = 0;    // `last_write` without resent dead letters
  std::vector<size_t> groups;  // that consume it, in State::groups
};

// A group in one queue.
struct QueueLag {
  std::string_view topic;
  const BrokerState* broker = nullptr;
  int32_t queue = 0;
  int64_t min = 0;
  int64_t max = 0;
  int64_t committed = -1;
  int64_t lag = 0;
  std::optional<double> lag_seconds;
  // Since the Console has seen `committed` move, first seen it, or seen the group's first member.
  double still_seconds = 0;
  double lag_seconds_at_move = 0;         // just before `committed` moved last
  std::optional<std::string_view> owner;  // empty text: none; no value: not known
  bool subscribed = true;                 // false: the members have left this topic
  bool known_to_broker = true;  // false: the broker has neither offsets nor members for the topic
};

// Of a group in one lite topic, at the time `now`. Empty: not known.
inline std::optional<double> LagSecondsOf(const wire::LiteLagInfo& topic, int64_t now) {
  if (topic.earliest_unconsumed_timestamp <= 0) return std::nullopt;
  return static_cast<double>(std::max<int64_t>(now - topic.earliest_unconsumed_timestamp, 0)) /
         1000;
}

struct GroupState {
  struct Part {
    const BrokerState* broker = nullptr;
    std::shared_ptr<const wire::SurveyedGroup> row;
    std::optional<double> out_rate;
    double lite_lag_seconds = 0;
    // False if the last settled master of this replica group had no consumer of the group.
    bool had_members = true;
  };
  std::string_view name;
  bool system = false;
  std::vector<Part> parts;
  std::vector<const wire::SurveyedMember*> members;  // by client id, each once
  int32_t consume_type = 0;
  bool broadcasting = false;
  std::vector<std::string_view> topics;  // that it consumes, without its retry topic
  std::vector<QueueLag> queues;
  std::optional<int64_t> lag;
  std::string_view lag_unknown;  // why there is none
  std::optional<double> lag_seconds;
  std::optional<double> in_rate;
  std::optional<double> out_rate;
  // The longest time for which an offset has lately stood at a message and then moved on.
  double longest_pause_seconds = 0;
  double recent_messages = 0;  // consumed lately: see RecentCount
  int64_t retrying = 0;
  int64_t dead_letters = 0;
  int64_t open_dead_letters = 0;  // neither resent nor dismissed
  std::vector<Finding> findings;  // the worst first

  Level level() const { return findings.empty() ? Level::kOk : findings.front().level; }
  // Empty unless the lag shrinks.
  std::optional<double> DrainSeconds() const;
};

struct State {
  State() = default;
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  int64_t at = 0;
  std::vector<NameServerState> name_servers;
  std::vector<ControllerState> controllers;  // by address
  std::vector<ControllerQuorum> quorums;
  std::vector<BrokerState> brokers;  // by name and id
  std::vector<SitesState> sites;     // by name
  std::vector<ProxyState> proxies;   // by id
  std::vector<TopicState> topics;    // by name
  std::vector<GroupState> groups;    // by name
  std::optional<double> in_rate;     // of the normal topics
  std::optional<double> out_rate;
  std::optional<int64_t> lag;
  std::vector<wire::VanishedGroup> vanished;  // by name; none that is forgotten

  // Null if there is none.
  const TopicState* FindTopic(std::string_view name) const;
  const GroupState* FindGroup(std::string_view name) const;
  const BrokerState* FindBroker(std::string_view address) const;
  const BrokerState* FindSource(std::string_view broker_name) const;
  const BrokerState* FindCatalogLeader(std::string_view cluster) const;  // a master that responds
  const ControllerQuorum* FindQuorum(std::string_view broker_name) const;
  const SitesState* FindSites(std::string_view broker_name) const;
  // One broker of each name: its master while that answers.
  std::vector<const BrokerState*> Sources() const;
};

// An empty queue if the topic has had no message there.
wire::SurveyedQueue QueueOf(const wire::SurveyedTopic& topic, int32_t id);

}  // namespace rmq::console
