// FilterHistory keeps which filters the members of each consumer group have had, and when a broker
// was sure to know them (MEMBERS-1 to MEMBERS-3). From that it tells whether a message that only
// some of them select is owed to the group. ORACLE-122 to ORACLE-124.
//
// The MemberRule, the ReadRule and the LogAuditor write it, and the table of excuses reads it.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "harness/checkers/excuses.h"
#include "harness/checkers/parsed_filter.h"

namespace rmq::simtest {

// What a member subscribes to, without its retry topic.
using FiltersByTopic = std::map<std::string, const ParsedFilter*>;

// The life of a member at a master, on one connection.
struct MemberStay {
  struct Step {
    Tick from;
    std::vector<FiltersByTopic> possible;  // There are several while a heartbeat is on its way.
  };
  std::vector<Step> steps;
  Tick last_seen;  // The master still had the member then.
};

// A request after which a broker may forget a filter without waiting for its grace time.
struct FilterWithdrawal {
  Interval request;
  FiltersByTopic filters;
  const MemberStay* leaver = nullptr;  // if it unregisters; then it counts only for a last member
  bool is_of_all = false;              // A fault may have taken the record of any filter.
};

// Of one consumer group at one replica group. The deques keep their elements in place.
struct MembersAtBroker {
  using TopicAndFilter = std::pair<std::string, const ParsedFilter*>;

  std::deque<MemberStay> stays;
  std::deque<FilterWithdrawal> withdrawals;
  bool pops = false;
  std::map<TopicAndFilter, std::vector<Interval>> in_use;  // MEMBERS-15; sorted and disjoint
  std::map<TopicAndFilter, Tick> admitted_until;           // by a Filter Server (FILTERSRV-4)
  // The pull that has last gone past a followed message without returning it.
  struct Pass {
    int cuts_before = 0;
    Tick answered;
  };
  std::map<std::string, Pass> passes;  // by message
  std::set<std::string> dropped;       // with the reason no_member_selects
};

class FilterHistory {
 public:
  // The brokers' settings.
  struct Limits {
    nanoseconds grace = seconds(60);
    bool makes_dead_letters = false;  // A run can reach the bound of MEMBERS-10 or MEMBERS-12.
  };

  void SetLimits(Limits limits) { limits_ = limits; }
  ParsedFilters& parsed() { return parsed_; }
  MembersAtBroker& Edit(const std::string& broker, const std::string& group) {
    return members_[{broker, group}];
  }
  // Each filter without a member may be forgotten at some moment of `during`.
  void MayForgetAll(const std::string& broker, Interval during);

  // --- what the members of a group have named at any time ---
  void NoteTopics(const std::string& group, std::set<std::string> topics) {
    named_[group].topic_sets.insert(std::move(topics));
  }
  void NoteFilter(const std::string& group, const std::string& topic, const ParsedFilter* filter) {
    if (filter != nullptr) named_[group].filters[topic].insert(filter);
  }
  // MEMBERS-5, MEMBERS-11: whether one member has selected the record, and another one has not.
  [[nodiscard]] bool MayBeOwed(const std::string& group, const std::string& topic,
                               std::string_view properties) const;
  // The same for any record of the topic.
  [[nodiscard]] bool HasDiffered(const std::string& group, const std::string& topic) const;

  // --- messages that only some filters of a group select ---
  void Follow(const std::string& group, const std::string& id, std::string properties) {
    followed_[group][id] = std::move(properties);
  }
  [[nodiscard]] bool Follows(const std::string& group, const std::string& id) const {
    return PropertiesOf(group, id) != nullptr;
  }
  // The broker's log leaves out the drops with this reason that come before `until` (BROKER-105).
  void MayDropUnnamed(const std::string& broker, const std::string& reason, Tick until) {
    unnamed_until_[{broker, reason}] = until;
  }

  // The subject of these names a broker, a group, a message, its topic and the start of its send.

  // Whether the broker may have known no filter that selects it, at some moment until `until`.
  [[nodiscard]] bool MayHaveBeenUnselected(const Subject& subject, Tick until) const;
  // Null: no pull is known to have gone past it.
  [[nodiscard]] const MembersAtBroker::Pass* PassOf(const Subject& subject) const;
  [[nodiscard]] bool MayBeReportedAsDropped(const Subject& subject) const;
  [[nodiscard]] bool MayBecomeDeadLetter(const Subject& subject) const;
  [[nodiscard]] bool MayBeUnnamed(const Subject& subject, const std::string& reason) const;
  [[nodiscard]] bool MayBeSkippedByFilterServer(const Subject& subject) const;

 private:
  struct Named {
    std::set<std::set<std::string>> topic_sets;
    std::map<std::string, std::set<const ParsedFilter*>> filters;  // by topic

    [[nodiscard]] bool SomeLack(const std::string& topic) const;
  };

  [[nodiscard]] const std::string* PropertiesOf(const std::string& group,
                                                const std::string& id) const;
  [[nodiscard]] const MembersAtBroker& MembersOf(const Subject& subject) const;

  Limits limits_;
  ParsedFilters parsed_;
  std::map<std::string, Named> named_;                                      // by group
  std::map<std::pair<std::string, std::string>, MembersAtBroker> members_;  // by broker and group
  // The properties of the followed messages, by group and id.
  std::map<std::string, std::map<std::string, std::string>> followed_;
  std::map<std::pair<std::string, std::string>, Tick> unnamed_until_;  // by broker and reason
};

}  // namespace rmq::simtest
