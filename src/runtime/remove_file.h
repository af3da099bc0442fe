// Removes files that may be missing, such as one that the disk has lost. Both functions fail as the
// calls of Directory do, but not with kNotFound. Any fiber may call them.
#pragma once

#include <string_view>

#include "base/result.h"
#include "runtime/file_system.h"

namespace rmq::runtime {

// The file may come back after a power cut, until the directory is synced.
inline Result<void> RemoveIfExists(Context& ctx, Directory& directory, std::string_view name) {
  Result<void> removed = directory.Remove(ctx, name);
  if (!removed.has_value() && removed.error().code() == ErrorCode::kNotFound) return {};
  return removed;
}

// Syncs the directory if there was such a file.
inline Result<void> RemoveDurably(Context& ctx, Directory& directory, std::string_view name) {
  Result<void> removed = directory.Remove(ctx, name);
  if (removed.has_value()) return directory.Sync(ctx);
  if (removed.error().code() == ErrorCode::kNotFound) return {};
  return removed;
}

}  // namespace rmq::runtime
