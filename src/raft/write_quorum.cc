#include "raft/write_quorum.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace rmq::raft {

WriteQuorum WriteQuorum::MajorityOf(Ids members) {
  const size_t count = (members.size() / 2) + 1;
  return {.members = std::move(members), .count = count, .master = {}};
}

WriteQuorum WriteQuorum::AllOf(Ids members) {
  const size_t count = members.size();
  return {.members = std::move(members), .count = count, .master = {}};
}

bool WriteQuorum::IsMetBy(const Ids& ids) const {
  if (!master.empty() && ids.contains(master)) return true;
  const auto others =
      std::ranges::count_if(members, [&](const std::string& id) { return !ids.contains(id); });
  return std::cmp_less(others, count);
}

void Supporters::Add(const std::string& id, bool log_intact) {
  all.insert(id);
  if (log_intact) intact.insert(id);
}

Verdict JudgeCandidate(const WriteQuorum& last, const Supporters& supporters) {
  RMQ_ASSERT(last.count > 0);
  RMQ_ASSERT(std::ranges::includes(supporters.all, supporters.intact));
  if (last.IsMetBy(supporters.intact)) return Verdict::kLead;
  return std::ranges::includes(supporters.all, last.members) ? Verdict::kLeadAfterLoss
                                                             : Verdict::kWait;
}

}  // namespace rmq::raft
