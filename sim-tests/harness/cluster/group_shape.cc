#include "harness/cluster/group_shape.h"

#include <fmt/format.h>

#include "sim/disk.h"
#include "store/files/state_file.h"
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
  const auto read = [&](std::string_view suffix) {
    return machine.disk().ReadRange(fmt::format("store/config/replica.json{}", suffix), 0, SIZE_MAX,
                                    layer);
  };
  std::string text = read("");
  // SWARM-52: the file may have a changed bit. During a save it is ahead of its twin.
  const std::string twin = read(".twin");
  const std::string in_twin = twin.substr(twin.find('\n') + 1);
  if (in_twin.size() == text.size() && in_twin != text && twin == store::TwinOf(in_twin) &&
      read(".twin.tmp") != store::TwinOf(text)) {
    text = in_twin;
  }
  return wire::FromJson<ha::ReplicaState>(text.empty() ? "{}" : text).value_or(ha::ReplicaState{});
}

int64_t TermLedBy(const ha::ReplicaState& note, int member) {
  const bool leads = note.voted_for == MemberId(member) && !note.epochs.empty() &&
                     note.epochs.back().term == note.term;
  return leads ? note.term : 0;
}

}  // namespace rmq::simtest
