#include "harness/cluster/group_shape.h"

#include <fmt/format.h>

#include "sim/disk.h"
#include "wire/json_bean.h"

namespace rmq::simtest {

const char* MasterRole(GroupMode mode) {
  return mode == GroupMode::kSyncMaster ? "SYNC_MASTER" : "ASYNC_MASTER";
}

std::string MemberId(int member) {
  return fmt::format("n{}", member);
}

std::string HaAddress(const sim::Machine& machine) {
  return fmt::format("{}:10912", machine.ip().ToString());
}

ha::ReplicaState ReadReplicaFile(sim::Machine& machine, sim::Disk::Layer layer) {
  const std::string text =
      machine.disk().ReadRange("store/config/replica.json", 0, SIZE_MAX, layer);
  return wire::FromJson<ha::ReplicaState>(text.empty() ? "{}" : text).value_or(ha::ReplicaState{});
}

int64_t TermLedBy(const ha::ReplicaState& note, int member) {
  const bool leads = note.voted_for == MemberId(member) && !note.epochs.empty() &&
                     note.epochs.back().term == note.term;
  return leads ? note.term : 0;
}

}  // namespace rmq::simtest
