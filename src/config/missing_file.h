// For the files that a program looks for by itself.
#pragma once

#include <string_view>

#include "runtime/file_path.h"
#include "runtime/file_system.h"

namespace rmq::config {

// False also for a file that can't be opened: passing it over could leave a server open.
inline bool IsMissing(Context& ctx, runtime::FileSystem& files, std::string_view path) {
  const auto directory = files.OpenDirectory(ctx, runtime::DirectoryOf(path), /*create=*/false);
  if (!directory.has_value()) return directory.error().code() == ErrorCode::kNotFound;
  const auto file = (*directory)->Open(ctx, runtime::NameOf(path), runtime::OpenMode::kRead);
  return !file.has_value() && file.error().code() == ErrorCode::kNotFound;
}

}  // namespace rmq::config
