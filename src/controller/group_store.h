// The directory of one controller: a file for each broker name, replaced whole, with no backup.
// An older record would let the witness grant a term twice, but an empty witness is safe.
//
//   controllerStorePath/witness-n0/lock
//                                  broker-a.group
//
// One executor. Rules: spec/ha/controller-server.md.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "controller/group_file.h"
#include "runtime/file_system.h"
#include "runtime/log.h"

namespace rmq::controller {

class GroupStore {
 public:
  // Makes and locks the directory of the controller `id` below `path`. kAlreadyExists: another
  // process has the lock.
  static Result<GroupStore> Open(Context& ctx, runtime::FileSystem& files, std::string_view path,
                                 std::string_view id);

  // Returns all groups, which are durable then. A corrupt file is set aside with a warning. Any
  // other failure to read a file fails the call.
  Result<std::vector<StoredGroup>> Load(Context& ctx, runtime::Log& log);

  // Durable when it returns. After a failure the file has the old contents or the new ones.
  // REQUIRES: one call at a time for each name.
  Result<void> Save(Context& ctx, const StoredGroup& group);

 private:
  GroupStore(std::unique_ptr<runtime::Directory> directory, std::unique_ptr<runtime::FileLock> lock)
      : directory_(std::move(directory)), lock_(std::move(lock)) {}
  Result<StoredGroup> Read(Context& ctx, std::string_view file);

  std::unique_ptr<runtime::Directory> directory_;
  std::unique_ptr<runtime::FileLock> lock_;
};

}  // namespace rmq::controller
