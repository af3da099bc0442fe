#include "harness/cluster/primary_on_disk.h"

#include <cstdint>
#include <string_view>

#include "ha/replica_state.h"
#include "sim/disk.h"
#include "store/files/replica_reset.h"

namespace rmq::simtest {
namespace {

constexpr std::string_view kPathOfPrimaryFile = "store/config/primary";

store::PrimaryState ReadPrimaryLayer(sim::Machine& machine, sim::Disk::Layer layer) {
  return store::DecodePrimaryFile(machine.disk().ReadRange(kPathOfPrimaryFile, 0, SIZE_MAX, layer))
      .value_or(store::PrimaryState{});
}

}  // namespace

store::PrimaryState ReadPrimaryFile(sim::Machine& machine) {
  return ReadPrimaryLayer(machine, sim::Disk::Layer::kDurable);
}

void WritePrimaryFile(sim::Machine& machine, const store::PrimaryState& state) {
  machine.disk().WriteFile(kPathOfPrimaryFile, store::EncodePrimaryFile(state));
}

bool NotesIntactLog(sim::Machine& machine) {
  const store::PrimaryState state = ReadPrimaryFile(machine);
  return !state.replica.empty() && !state.integrity.is_suspect();
}

void ResetReplicaOn(sim::Machine& machine) {
  store::PrimaryState state = ReadPrimaryLayer(machine, sim::Disk::Layer::kCache);
  store::ForgetReplicaState(state);
  WritePrimaryFile(machine, state);
}

Result<void> ResetIdentityOn(sim::Machine& machine) {
  store::PrimaryState state = ReadPrimaryLayer(machine, sim::Disk::Layer::kCache);
  RMQ_TRY(store::ForgetStoreId(state));
  WritePrimaryFile(machine, state);
  return {};
}

}  // namespace rmq::simtest
