// The keys of access control that NameServer and broker share (ACCESS-10).
#pragma once

#include "access/options.h"
#include "config/schema.h"

namespace rmq::config {

void AddAccessKeys(ConfigSchema& schema, access::Options& options);

// Completes `options` once the keys are read; an inner user stays if they name none.
// kInvalidArgument names the keys that don't fit.
Result<void> ResolveAccessKeys(const ConfigSchema& schema, access::Options& options);

}  // namespace rmq::config
