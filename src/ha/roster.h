// A Roster lists the members that a group should have, whether they run or not (HA-70). The master
// keeps it and its replicas copy it, so it outlasts restarts and changes of master. No I/O.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ha/options.h"
#include "raft/appointment.h"
#include "raft/sighting.h"

namespace rmq::ha {

using raft::kMasterMemberId;
// The id of the master that a promotion has replaced.
inline constexpr std::string_view kFormerMasterId = "former-master";

struct RosterEntry {
  std::string id;          // dLegerSelfId or brokerId; of a Java slave, its IP address
  int64_t broker_id = 0;   // in routes, while it is a replica
  std::string address;     // for clients; empty: not known
  int32_t log_format = 4;  // HA-38: only a leader of release 0.4.0 reads it.
  // Controller mode only: the member's random id, and asyncLearner.
  std::string store_id;
  bool is_learner = false;
  raft::Sighting seen;  // ROLE-10
  std::string site;
  int64_t generation = 0;  // in which it has last connected
  int32_t priority = kLowestPriority;
  // Only in controller mode with sites, where the controllers do not hear all members.
  std::string ha_address;
  bool operator==(const RosterEntry&) const = default;

  // The name by which an elected leader and the other voters know the member.
  [[nodiscard]] const std::string& name() const { return store_id.empty() ? id : store_id; }
  // "n2 at 10.0.0.3:10911"
  [[nodiscard]] std::string Describe() const;

  template <typename V>
  void Fields(V& v) {
    v.Field("address", address);
    v.Field("brokerId", broker_id);
    v.Field("generation", generation);
    v.Field("haAddress", ha_address);
    v.Field("id", id);
    v.Field("learner", is_learner);
    v.Field("logFormat", log_format);
    v.Field("priority", priority);
    v.Field("seen", seen);
    v.Field("site", site);
    v.Field("storeId", store_id);
  }
};

using Roster = std::vector<RosterEntry>;  // sorted by id

// Adds `member` in place of the entries with its id or its address.
void AddToRoster(Roster& roster, RosterEntry member);

}  // namespace rmq::ha
