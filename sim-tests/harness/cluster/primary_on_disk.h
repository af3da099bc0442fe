// Reads and changes config/primary of the store on a simulated machine, in no simulated time and
// without faults.
#pragma once

#include "base/result.h"
#include "sim/machine.h"
#include "store/files/primary_file.h"

namespace rmq::simtest {

// The durable state, which is the only one that a broker acts on. Blank if no copy is good.
store::PrimaryState ReadPrimaryFile(sim::Machine& machine);
void WritePrimaryFile(sim::Machine& machine, const store::PrimaryState& state);

// Whether the store has a replication state, and its log is not suspect.
bool NotesIntactLog(sim::Machine& machine);

// What `storectl reset-replica` and `storectl reset-identity` do. REQUIRES: the broker is stopped.
void ResetReplicaOn(sim::Machine& machine);
Result<void> ResetIdentityOn(sim::Machine& machine);

}  // namespace rmq::simtest
