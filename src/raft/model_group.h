// ModelGroup is a Raft group for tests: each member is an Election and a list of epochs, driven as
// src/ha drives them, and each exchange is one step. A step says what came of it in a line.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "raft/election.h"

namespace rmq::raft {

class ModelGroup {
 public:
  // Those of `machines` that are no founders start empty. Each lists the founders and itself.
  ModelGroup(const Ids& founders, const Ids& machines);

  // `id` campaigns, and its ballots reach `reached`. A winner begins an epoch.
  std::string Elect(const std::string& id, const Ids& reached);
  // `follower` takes at most `count` epochs. With a new disk it can ask `reached` for their terms.
  std::string Copy(const std::string& leader, const std::string& follower, size_t count,
                   const Ids& reached);
  std::string Wish(const std::string& leader, const std::vector<Seat>& wanted);
  std::string Step(const std::string& leader);
  std::string Restart(const std::string& id);
  std::string LoseDisk(const std::string& id);

  bool Leads(const std::string& id) const { return nodes_.at(id).election.leads(); }
  bool IsWhole(const std::string& id) const { return nodes_.at(id).election.promises().whole; }
  bool KnowsTerm(const std::string& id) const { return nodes_.at(id).knows_term; }
  // The last ones that a majority has had.
  Members ConfirmedMembers() const;
  // Empty: no term has had two leaders, and no leader has confirmed a log without what was before.
  const std::string& violation() const { return violation_; }

  auto operator<=>(const ModelGroup&) const = default;

 private:
  struct Entry {
    int64_t term = 0;
    Members members;
    auto operator<=>(const Entry&) const = default;
  };
  struct Node {
    Election election;
    Members listed;
    std::vector<Entry> log;
    bool knows_term = false;
    Ids in_epoch;  // as a leader has been told

    const Members& members() const { return log.empty() ? listed : log.back().members; }
    LogEnd end() const;
    bool established() const { return election.leads() && members().IsMajority(in_epoch); }
    auto operator<=>(const Node&) const = default;
  };

  bool LearnTerm(const std::string& id, const Members& members, const Ids& reached);
  std::string BeginEpoch(const std::string& leader, Members members);
  void Confirm(const Node& leader);

  std::map<std::string, Node> nodes_;
  std::set<int64_t> led_terms_;
  std::vector<Entry> confirmed_;
  std::string violation_;
};

}  // namespace rmq::raft
