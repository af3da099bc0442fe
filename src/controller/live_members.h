// The members of one group that are alive, each with what its last heartbeat said. No I/O.
// Rules: spec/ha/controller-server.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "raft/heartbeat.h"

namespace rmq::controller {

struct LiveMember {
  raft::MemberInfo info;
  int64_t led_term = 0;
  bool serves = false;
  uint64_t connection = 0;
  Tick heard_at;
};

class LiveMembers {
 public:
  // Counts the sender as alive. Fails for a second address of one id, and above kMostMembers.
  Result<void> Note(const raft::Heartbeat& heartbeat, uint64_t connection, Tick now);
  void RemoveSilent(Tick now);
  void RemoveConnection(uint64_t connection);

  // The member that leads the highest term, if that is at least `term`. Null: none.
  [[nodiscard]] const LiveMember* Leader(int64_t term) const;
  [[nodiscard]] const std::map<std::string, LiveMember>& by_id() const { return members_; }

 private:
  std::map<std::string, LiveMember> members_;
};

}  // namespace rmq::controller
