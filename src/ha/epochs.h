// The history of a log: which master wrote it from where on. Two logs that have an epoch in common
// have the same bytes up to where the shorter of the two ends it (HA-10). No I/O.
//
//   | no epoch | epoch 1          | epoch 2 |  epoch 3   |
//   0          begin              begin     begin        the end of the log
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/members.h"

namespace rmq::ha {

// One reign of one master, or a part of it with the same members. It may be empty.
struct Epoch {
  int64_t term = 0;    // raised by an election or a promotion
  int64_t number = 0;  // raised by each epoch
  int64_t id = 0;      // drawn: a master with an empty disk counts anew
  int64_t begin = 0;
  // With DLedger: in the first epoch that a log keeps, and in each that changes them.
  std::optional<raft::Members> members;
  bool operator==(const Epoch&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("begin", begin);
    v.Field("id", id);
    v.Field("members", members);
    v.Field("number", number);
    v.Field("term", term);
  }
};

// Null: no epoch has any.
const raft::Members* LastMembers(const std::vector<Epoch>& epochs);
// Removes the epochs that end before `begin`. Their members pass on to the first that stays.
void DropEpochsBefore(std::vector<Epoch>& epochs, int64_t begin);

struct History {
  std::vector<Epoch> epochs;  // oldest first
  int64_t begin = 0;          // what has not expired
  int64_t end = 0;

  bool empty() const { return begin == end; }
  Epoch last() const { return epochs.empty() ? Epoch{} : epochs.back(); }
  // Whether a later master has written it than `other`, or the same one more of it.
  bool IsAheadOf(const History& other) const;

  template <typename V>
  void Fields(V& v) {
    v.Field("begin", begin);
    v.Field("end", end);
    v.Field("epochs", epochs);
  }
};

// How much of a log another one has, too.
struct Common {
  size_t epoch_count = 0;  // of the own ones
  int64_t end = 0;
  bool operator==(const Common&) const = default;
};

// Empty: they have no epoch in common.
std::optional<Common> FindCommon(const History& own, const History& other);

}  // namespace rmq::ha
