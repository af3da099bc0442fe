// For a start that may still refuse its store, and must leave all files as they are then.
#pragma once

#include "store/files/state_file.h"

namespace rmq::store {

// As StateFile::Load, but it repairs nothing, and logs no difference between the copies. The caller
// calls Load once files may change.
Result<StateFile::Found> Peek(Context& ctx, runtime::Log& log, runtime::Directory& directory,
                              const StateFile& file, const StateFile::Parse& parse);

}  // namespace rmq::store
