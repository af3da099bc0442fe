// The epoch history of a log says which master wrote which range. If two logs share an epoch, their
// bytes are equal up to the earlier of that epoch's two ends (HA-10). No I/O.
//
//   | no epoch | epoch 1          | epoch 2 |  epoch 3   |
//   0          begin              begin     begin        the end of the log
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raft/configuration.h"
#include "raft/log_end.h"

namespace rmq::ha {

// Controller mode: where a switch or a takeover has put the replica group (SITE-21).
struct Home {
  // The members of this site may lead, and no others. Empty: asyncLearner decides that.
  std::string site;
  int64_t first_term = 0;  // The controllers' in-sync sets of earlier terms do not count.
  bool operator==(const Home&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("firstTerm", first_term);
    v.Field("site", site);
  }
};

// A range of the log that one master wrote under one configuration. It may be empty.
struct Epoch {
  int64_t term = 0;    // incremented by an election or a promotion
  int64_t number = 0;  // incremented by each epoch
  int64_t id = 0;      // random, because a master with an empty disk restarts the numbering
  int64_t begin = 0;
  int64_t group_id = 0;  // GroupIdOf; 0 in the epochs of release 0.1
  // Consumers may have read other messages than the log has from `begin` on (HA-26).
  bool after_loss = false;
  // DLedger only. Set in the oldest retained epoch and in each epoch that changes the
  // configuration.
  std::optional<raft::Configuration> configuration;
  std::optional<Home> home;  // Each epoch passes it on.
  bool operator==(const Epoch&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("afterLoss", after_loss);
    v.Field("begin", begin);
    v.Field("groupId", group_id);
    v.Field("home", home);
    v.Field("id", id);
    v.Field("members", configuration);
    v.Field("number", number);
    v.Field("term", term);
  }
};

// What sets a new epoch apart from the one before it.
struct EpochChange {
  std::optional<raft::Configuration> configuration;
  std::optional<Home> home;
  int64_t skipped_numbers = 0;
};

// The id of the group's first epoch, which each later epoch passes on (HA-60). 0 without epochs.
int64_t GroupIdOf(const std::vector<Epoch>& epochs);
// The epoch that has the last byte in front of `end`. Null: that byte lies before all epochs.
const Epoch* EpochBefore(const std::vector<Epoch>& epochs, int64_t end);
// The same place as a LogEnd, without the empty epochs behind it. Zero if it has no epoch.
raft::LogEnd EndOfRecords(const std::vector<Epoch>& epochs, int64_t end);

// Returns null if no epoch has a configuration.
const raft::Configuration* LastConfiguration(const std::vector<Epoch>& epochs);
// HA-27. They tell a member that was away for long that its records have expired, and are not lost.
inline constexpr size_t kMostExpiredEpochs = 32;
// Removes the epochs that end before `begin`, except the last `kept_count` of them. The first
// remaining epoch inherits their configuration unless it has its own.
void DropEpochsBefore(std::vector<Epoch>& epochs, int64_t begin, size_t kept_count);

struct History {
  std::vector<Epoch> epochs;  // oldest first
  int64_t begin = 0;          // the first offset that has not expired
  int64_t end = 0;

  bool empty() const { return begin == end; }
  Epoch last() const { return epochs.empty() ? Epoch{} : epochs.back(); }
  // Whether this log ends in a later epoch than `other`, or is longer in the same epoch. An empty
  // log is never ahead; any other log is ahead of an empty one.
  bool IsAheadOf(const History& other) const;

  template <typename V>
  void Fields(V& v) {
    v.Field("begin", begin);
    v.Field("end", end);
    v.Field("epochs", epochs);
  }
};

// The prefix that two logs share.
struct CommonPrefix {
  size_t epoch_count = 0;  // counted in `own`
  int64_t end = 0;
  bool operator==(const CommonPrefix&) const = default;
};

// Empty if the logs share no epoch.
std::optional<CommonPrefix> FindCommonPrefix(const History& own, const History& other);

}  // namespace rmq::ha
