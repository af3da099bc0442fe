// The two changes that an operator may make to the replication state in the primary file of a
// stopped broker. `storectl` calls them. Rules: STORECTL-21 to 23 in spec/store/storectl.md.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "runtime/runtime.h"
#include "store/files/primary_file.h"

namespace rmq::store {

// Releases up to 0.4.0 kept the replication state in this file of config/ (HA-19).
inline constexpr std::string_view kOldReplicaFile = "replica.json";
// Releases 0.3 and 0.4.0 began that file with a checksum, and wrote the same text into the primary
// file.
inline constexpr std::string_view kStartOfOldReplicaText = "{\n\t\"checksum\":";

// Removes term, vote, epochs, known replicas and identity. A suspect log stays suspect.
void ForgetReplicaState(PrimaryState& state);
// Removes the member's identity in controller mode. kInvalidArgument: it has none, or an earlier
// release has written `state`. Nothing has changed then.
Result<void> ForgetStoreId(PrimaryState& state);

// The same two changes for the store in `root`. They are durable when the call returns.
// kAlreadyExists: a broker runs on the store. kNotFound: `root` is no store that has a primary file
// or a replica.json. The messages are meant for the operator.
Result<void> ResetReplica(Context& ctx, runtime::Runtime& runtime, const std::string& root);
Result<void> ResetIdentity(Context& ctx, runtime::Runtime& runtime, const std::string& root);

}  // namespace rmq::store
