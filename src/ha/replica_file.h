// A member's ReplicaState lies in the primary file. The store of a release up to 0.4.0 also has
// config/replica.json, which the first start takes over and removes.
//
// One call at a time. Rules: HA-11 and HA-19 in spec/ha/log.md.
#pragma once

#include <string_view>

#include "ha/node.h"
#include "store/files/primary_file.h"

namespace rmq::ha {

// Parses PrimaryState::replica or a replica.json. kCorruption: `text` is empty or no such state.
Result<ReplicaState> ParseReplicaState(std::string_view text);

struct FoundReplicaState {
  ReplicaState state;
  raft::LogIntegrity integrity;
  bool is_stored = false;  // False: the broker has never had a replica, or was reset.
};
// kCorruption: the member has had a state, and no copy of it is good. Also fails with the disk.
Result<FoundReplicaState> ReadReplicaState(Context& ctx, store::PrimaryFile& primary);

// Durable when it returns. Fails as PrimaryFile::Update does.
Result<void> WriteReplicaState(Context& ctx, store::PrimaryFile& primary, const ReplicaState& state,
                               const raft::LogIntegrity& integrity);

}  // namespace rmq::ha
