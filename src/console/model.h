// Model is what the Console knows: it takes Observations of single servers, from the Poller or from
// a recording, and makes States of them. Pure: no clock, no I/O.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "console/dead_letter_marks.h"
#include "console/drop_counter.h"
#include "console/load_meter.h"
#include "console/meter.h"
#include "console/proxy_roster.h"
#include "console/state.h"

namespace rmq::console {

struct Registration {
  std::string cluster;
  std::string name;
  int64_t id = 0;
  std::string address;

  template <typename V>
  void Fields(V& v) {
    v.Field("cluster", cluster);
    v.Field("name", name);
    v.Field("id", id);
    v.Field("address", address);
  }
};

// What one server has answered.
struct Observation {
  int64_t at = 0;
  std::string address;
  bool name_server = false;
  std::string why;                                      // it has not answered
  std::optional<std::vector<Registration>> registered;  // of a NameServer
  std::optional<wire::BrokerSurvey> survey;
  std::optional<wire::HaRuntimeInfo> ha;  // without a `survey`: the broker waits for a role
  std::optional<std::vector<wire::VanishedGroup>> vanished;  // of a NameServer
  std::optional<bool> refused;  // `why` is a refusal of the Console's user.
  // CONSOLE-69. The retry topics of `survey` whose newest message is a resent dead letter. A
  // recording has none.
  std::vector<std::string> resent_into;

  template <typename V>
  void Fields(V& v) {
    v.Field("at", at);
    v.Field("address", address);
    v.Field("nameServer", name_server);
    v.Field("why", why);
    v.Field("registered", registered);
    v.Field("survey", survey);
    v.Field("ha", ha);
    v.Field("vanished", vanished);
    v.Field("refused", refused);
  }
};

// Why a broker can't be forgotten (CONSOLE-51).
enum class KeepReason : uint8_t { kAnswers, kExpected, kRegistered };

class Model {
 public:
  // Rates are those of the last `rate_window_ms`.
  explicit Model(int64_t rate_window_ms) : window_ms_(rate_window_ms) {}

  void Apply(Observation observation);
  std::shared_ptr<const State> StateAt(int64_t at, const DeadLetterMarks& marks = {}) const;

  // By address; they replace the earlier ones.
  void SetUserDifferences(std::map<std::string, UserDifference> differences) {
    user_differences_ = std::move(differences);
  }

  // Empty if the broker has vanished, or is not known.
  std::optional<KeepReason> ReasonToKeep(const std::string& address) const;
  // The vanished brokers that go without an operator (CONSOLE-52, CONSOLE-85).
  std::vector<std::string> BrokersToForget(int64_t at) const;
  void Forget(const std::string& address);

 private:
  struct Topic {
    std::shared_ptr<const wire::SurveyedTopic> row;
    Meter stored;
    Meter sent_bytes;
    RecentCount recent;  // Resent dead letters are left out here and in `last_arrival`.
    int64_t last_arrival = 0;
    int64_t first_seen = 0;
  };
  // The last move of a group's offset in one queue.
  struct Move {
    int64_t at = 0;
    int64_t lag_ms = 0;  // the age of the oldest waiting message just before
  };
  struct Group {
    std::shared_ptr<const wire::SurveyedGroup> row;
    Meter consumed;
    RecentCount recent;
    int64_t as_of = 0;
    int64_t joined_at = 0;  // since when it has had members without a break; 0: it has none
    std::map<std::string, std::vector<Move>> moves;  // beside row->progress
    int64_t longest_pause_ms = 0;                    // GroupState::longest_pause_seconds
    int64_t longest_pause_at = 0;
  };
  struct Broker {
    BrokerState state;
    std::optional<int64_t> down_since;
    int64_t new_role_until = 0;  // BrokerState::in_new_role
    Meter put;
    Meter got;
    LoadMeter load;
    DropCounter drops;
    std::map<std::string, Topic, std::less<>> topics;
    std::map<std::string, Group, std::less<>> groups;
  };
  struct NameServer {
    std::string why;
    bool refuses_console = false;
    std::optional<std::set<std::string>> registered;
    std::set<std::string> registered_names;
    std::vector<wire::VanishedGroup> vanished;
  };
  using Sources = std::vector<std::pair<const BrokerState*, const Broker*>>;

  // Whether a NameServer lists the broker, or may list it: none answers.
  bool IsRegistered(const std::string& address) const;
  // Whether it is a replica, and a master of ours that answers has no use for it any more.
  bool IsRemovedReplica(const BrokerState& broker) const;
  // By name: the groups that a NameServer remembers and none lists. A group is forgotten if it is
  // so at each that remembers it.
  std::map<std::string_view, const wire::VanishedGroup*> VanishedGroups() const;
  void AddVanishedBrokers(int64_t at, const NameServer& server);
  void TakeSurvey(int64_t at, wire::BrokerSurvey survey,
                  const std::vector<std::string>& resent_into, Broker& broker) const;
  void NoteIdleGroups(int64_t at, const Broker& broker);
  void TakeTopic(int64_t at, wire::SurveyedTopic row, bool ends_with_resend, Topic& topic) const;
  void TakeGroup(int64_t at, wire::SurveyedGroup row, Group& group) const;
  static void NotePause(int64_t at, int64_t since, Group& group);
  Sources AddBrokers(State& state) const;
  static void AddTopics(const Sources& sources, State& state);
  static void SumUpInRate(const Sources& sources, State& state);
  void AddGroups(const Sources& sources, State& state) const;
  static void AddQueues(const BrokerState& at, const Broker& broker, const Group& known,
                        GroupState& group);
  static void AddQueuesUnknownToBrokers(const Sources& sources, GroupState& group);

  int64_t window_ms_;
  std::map<std::string, NameServer> name_servers_;
  std::map<std::string, Broker> brokers_;  // by address
  // By broker name: the consumer groups that had no consumer at its last settled master.
  std::map<std::string, std::set<std::string>> idle_groups_;
  ProxyRoster proxies_;
  std::map<std::string, UserDifference> user_differences_;
};

}  // namespace rmq::console
