#include "harness/cluster/group_shape.h"

#include <fmt/format.h>

#include "ha/replica_file.h"
#include "sim/disk.h"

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
  constexpr std::string_view kCopy = "store/config/replica.json";
  const sim::Disk& disk = machine.disk();
  const std::string copy = disk.ReadRange(kCopy, 0, SIZE_MAX, layer);
  if (auto state = ha::ChooseReplicaState("", copy)) return *std::move(state);
  // HA-11, HA-19: the copy is missing, corrupt, or empty on a full disk.
  if (layer == sim::Disk::Layer::kDurable ? !disk.ReadDurableFile(kCopy).has_value()
                                          : !disk.HasFile(kCopy)) {
    return {};
  }
  const auto primary =
      store::DecodePrimaryFile(disk.ReadRange("store/config/primary", 0, SIZE_MAX, layer));
  return ha::ChooseReplicaState(primary.has_value() ? primary->replica : "", copy)
      .value_or(ha::ReplicaState{});
}

int64_t TermLedBy(const ha::ReplicaState& note, int member) {
  const std::string self = note.store_id.empty() ? MemberId(member) : note.store_id;
  const bool leads =
      note.voted_for == self && !note.epochs.empty() && note.epochs.back().term == note.term;
  return leads ? note.term : 0;
}

}  // namespace rmq::simtest
