// A WriteQuorum says which copies a commit needs. JudgeCandidate says from it who may lead next.
// These are the same in all modes:
//
//   mode           members               count
//   DLedger        the voters            a majority
//   controller     the in-sync set       all
//   master/slave   master and slaves     inSyncReplicas, the master among them
//
// No I/O; nothing fails. Rules: spec/ha/roles.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

namespace rmq::raft {

using Ids = std::set<std::string>;

// Any `count` of `members` commit, if `master` is one of them.
struct WriteQuorum {
  Ids members;
  size_t count = 0;
  std::string master;  // Empty: no member is in every quorum.

  static WriteQuorum MajorityOf(Ids members);
  static WriteQuorum AllOf(Ids members);

  // Whether each commit has a copy at one of `ids`.
  [[nodiscard]] bool IsMetBy(const Ids& ids) const;
};

// The members that have accepted a candidate's term and have no better log than the candidate. The
// candidate is one of them.
struct Supporters {
  Ids all;
  Ids intact;  // These have lost nothing that they once acknowledged.

  void Add(const std::string& id, bool log_intact);
  auto operator<=>(const Supporters&) const = default;
};

enum class Verdict : uint8_t {
  kWait,           // A member that has not answered may have the only copy of a commit.
  kLead,           // The candidate's log has every commit.
  kLeadAfterLoss,  // No member has a better log, but commits may be lost.
};

// ROLE-2. `last` is the write quorum of the last epoch.
Verdict JudgeCandidate(const WriteQuorum& last, const Supporters& supporters);

}  // namespace rmq::raft
