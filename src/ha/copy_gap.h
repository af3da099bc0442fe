// How much a copy of the log lacks, in time and in messages. Both come from the records' store
// times, so they hold across restarts and elections.
//
// Used on the node's executor. The functions fail with the disk. Rules: SITE-4 and SITE-31.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "ha/node.h"
#include "wire/sites.h"

namespace rmq::ha {

// At a master: the offset up to which the member `name` is known to have this log. A record begins
// there. Empty: the member has not reported to this master, and no earlier one has noted its end.
std::optional<int64_t> KnownEndOf(const Node& node, const std::string& name);

// The store time of the first message record from `at` on. Unlike a scan, this also sees the
// records that are not committed. REQUIRES: a record begins at `at`.
Result<std::optional<WallTime>> ReadFirstStoreTime(Context& ctx, store::ReplicatedLog& log,
                                                   CommitLogOffset at);

// How long ago the first record from `offset` on was stored. It is zero if there is none.
Result<milliseconds> AgeOfLogFrom(Context& ctx, Node& node, int64_t offset);

// At a master: what the member `name` lacks, whose log ends at `copy`. kNotFound: it is not known.
Result<wire::CopyGap> CountGap(Context& ctx, Node& node, const std::string& name,
                               const raft::LogEnd& copy);

// At a replica: what the master has taken since this copy was complete, if it has gone on at the
// rate of the copy's last records. kNotFound: it has copied nothing.
Result<wire::CopyGap> EstimateOwnGap(Context& ctx, Node& node);

}  // namespace rmq::ha
