// A file that the disk has lost needs no removal.
#pragma once

#include <string_view>

#include "base/result.h"
#include "runtime/file_system.h"

namespace rmq::store {

inline Result<void> RemoveIfExists(Context& ctx, runtime::Directory& directory,
                                   std::string_view name) {
  Result<void> removed = directory.Remove(ctx, name);
  if (!removed.has_value() && removed.error().code() == ErrorCode::kNotFound) return {};
  return removed;
}

}  // namespace rmq::store
