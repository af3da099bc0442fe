// SourceStore is the root directory of a stopped member of Apache's DLedger. It finds the member's
// directories, and holds the store's lock. It writes nothing there. One fiber.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "runtime/file_system.h"
#include "storectl/import/source_log.h"

namespace rmq::storectl {

struct SourcePaths {
  std::string root;                      // storePathRootDir
  std::vector<std::string> dledger_log;  // storePathDLedgerCommitLog; empty: in the root
  std::vector<std::string> commit_log;   // storePathCommitLog; empty: in the root
};

class SourceStore {
 public:
  // kInvalidArgument: it is no such store, or a broker uses it.
  static Result<SourceStore> Open(Context& ctx, runtime::FileSystem& files,
                                  const SourcePaths& paths);

  [[nodiscard]] const SourceLog::Options& log_options() const { return log_options_; }
  [[nodiscard]] bool Has(std::string_view name) const;

  // Copies the tables and the timers' progress into `target`, durably (STORECTL-16, STORECTL-17).
  Result<void> CopyStateTo(Context& ctx, runtime::Directory& target);

 private:
  SourceStore() = default;
  Result<void> Lock(Context& ctx);
  Result<void> FindLogs(Context& ctx, const SourcePaths& paths);

  std::unique_ptr<runtime::Directory> root_;
  std::vector<runtime::DirectoryEntry> entries_;
  std::unique_ptr<runtime::FileLock> lock_;
  SourceLog::Options log_options_;
};

}  // namespace rmq::storectl
