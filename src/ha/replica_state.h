// The state of replication that a member keeps in its primary file (HA-11).
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "ha/epochs.h"
#include "ha/roster.h"
#include "raft/configuration.h"
#include "raft/sighting.h"

namespace rmq::ha {

// Where a broker runs. A store that is started at another place may be a copy (HA-61).
struct Place {
  std::string cluster;       // brokerClusterName
  std::string name_servers;  // namesrvAddr
  std::string address;       // for clients
  bool operator==(const Place&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("address", address);
    v.Field("cluster", cluster);
    v.Field("nameServers", name_servers);
  }
};

// What a member keeps on its disk (HA-11). It is blank at a broker that never had a replica.
struct ReplicaState {
  std::vector<Epoch> epochs;
  // The group whose log this one copies; 0: none. It counts while the copy has reached no epoch.
  int64_t copied_group_id = 0;
  int64_t term = 0;
  // These two and `term` are of raft::HardState. ElectionState changes them.
  std::string voted_for;  // master/slave: empty if this member may lead `term`
  raft::Ids leader_voters;
  bool knows_term = false;   // DLedger: `term` is at least every term that this member voted in.
  int64_t adopted_term = 0;  // master/slave: the term that a new disk has taken from the slaves
  std::set<std::string> members;  // master/slave: the last known HA addresses of the others
  Roster roster;
  Place place;  // where `members` and `roster` were learnt
  // Controller mode: this member's random id, and its id in routes. 0: none was assigned yet.
  std::string store_id;
  int64_t broker_id = 0;
  bool fenced = false;
  raft::Starts starts;
  // The log has DLedger's configuration, and the member has run in another mode since (ROLE-11).
  bool has_left_dledger = false;

  bool operator==(const ReplicaState&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("adoptedTerm", adopted_term);
    v.Field("brokerId", broker_id);
    v.Field("copiedGroupId", copied_group_id);
    v.Field("epochs", epochs);
    v.Field("fenced", fenced);
    v.Field("knowsTerm", knows_term);
    v.Field("leftDLedger", has_left_dledger);
    v.Field("members", members);
    v.Field("place", place);
    v.Field("roster", roster);
    v.Field("shownVoters", leader_voters);
    v.Field("starts", starts);
    v.Field("storeId", store_id);
    v.Field("term", term);
    v.Field("votedFor", voted_for);
  }
};

}  // namespace rmq::ha
