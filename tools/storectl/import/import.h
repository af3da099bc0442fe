// Imports the store of a stopped member of Apache's DLedger into a new directory. The result is a
// store as Apache's broker without DLedger leaves it, but for queues, index and timer wheel: our
// broker makes those from the log at its first start. Rules: STORECTL-11 to STORECTL-20.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/file_system.h"
#include "storectl/import/source_store.h"

namespace rmq::storectl {

struct ImportProgress {
  int64_t files_done = 0;
  int64_t file_count = 0;
  int64_t message_count = 0;
};

struct ImportOptions {
  SourcePaths source;
  std::string target;  // empty: the source is only read and verified
  // Called after each log file of the source.
  std::function<void(const ImportProgress&)> progress = [](const ImportProgress&) {};
};

struct ImportReport {
  int64_t last_term = -1;
  int64_t last_index = -1;
  bool was_aborted = false;
  std::string torn_tail;  // the place of bytes behind the last entry; empty without any
  int64_t message_count = 0;
  WallTime first_store_time;
  WallTime last_store_time;
  int64_t log_file_size = 0;
  int64_t expired_queue_count = 0;
  std::map<std::string, int64_t> deleted_messages;  // by topic
  bool lacks_older_log = false;  // The first entry follows a log of which no file was found.
  bool has_batch_queues = false;
};

// kCorruption: the source is damaged. kInvalidArgument: it is in use or no such store, or the
// target is not empty. After any error the target is as it was, or is marked as unfinished.
// REQUIRES: the target does not lie in the source.
Result<ImportReport> ImportDLedgerStore(Context& ctx, runtime::FileSystem& files,
                                        const ImportOptions& options);

}  // namespace rmq::storectl
