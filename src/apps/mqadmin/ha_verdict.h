// Decides from a master's HA status whether a member of its replica group may be taken away: a
// broker or a controller. No I/O. Rule: MQADMIN-25.
#pragma once

#include <string>
#include <vector>

#include "wire/stats_bodies.h"

namespace rmq::mqadmin {

// Each entry is a sentence for an operator, without the last full stop.
struct HaVerdict {
  // Why the loss of one more member could stop sends or lose messages now.
  std::vector<std::string> obstacles;
  // The members that are away, behind, or unable to take over. Without an obstacle, the others can
  // spare one more.
  std::vector<std::string> absences;
  // What the loss of a member costs in this layout even when all are up. Waiting does not help.
  std::vector<std::string> costs;
  // The members at other sites that are away or behind. The home does not need them (SITE-3).
  std::vector<std::string> far_absences;

  [[nodiscard]] bool Passes(bool allows_missing) const {
    return obstacles.empty() && (allows_missing || absences.empty());
  }
};

// The status of a replica gives a verdict only on that replica and its controllers.
HaVerdict JudgeHaStatus(const wire::HaRuntimeInfo& status);

}  // namespace rmq::mqadmin
