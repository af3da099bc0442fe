#include "broker/apache_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "runtime/replace_file.h"
#include "store/files/checkpoint.h"
#include "store/files/file_name.h"
#include "store/files/unfinished_import.h"
#include "store/log/commit_log.h"
#include "store/log/log_scanner.h"
#include "store/store_options.h"
#include "store/timer/timer_checkpoint.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr std::string_view kRocksDbHalfTopic = "RMQ_SYS_ROCKSDB_TRANS_HALF_TOPIC";
constexpr std::string_view kRocksDbOpTopic = "RMQ_SYS_ROCKSDB_TRANS_OP_HALF_TOPIC";

// When a path shows that a feature was used. Apache's broker makes some directories in any case.
enum class Evidence : uint8_t { kExists, kHasFiles, kHasRocksDbData };

struct ApachePath {
  std::string_view path;  // in the store's root
  Evidence evidence;
  Leftover::Kind kind;
  std::string_view what;  // follows the path
  std::string_view way_out;
};

constexpr std::string_view kDrainIt =
    "Let Apache's broker deliver its messages, and give this broker another storePathRootDir";
constexpr std::string_view kImportIt =
    "Make a new store from it with `storectl import SOURCE TARGET`, as docs/migrating.md says";
constexpr std::string_view kRocksDbQueues = "holds queues in RocksDB (storeType)";
constexpr std::string_view kRocksDbTables = "holds tables in RocksDB (storeType)";
constexpr std::string_view kExportTables =
    "Run Apache's broker and its mqadmin rocksDBConfigToJson -b ADDRESS, stop it, and move that "
    "directory out of the store";
constexpr std::string_view kRebuildQueues =
    "Move that directory out of the store: this broker then rebuilds the queues from the CommitLog";
constexpr std::string_view kControllerMode = "shows that the broker ran in controller mode";
constexpr std::string_view kTakeMastersStore =
    "Set enableControllerMode=true. To make it a single master instead, move the file out of the "
    "store; only the last master has all messages";
constexpr std::string_view kApachesUsers =
    "holds users or policies of Apache's broker, which this broker can't read";
constexpr std::string_view kCopyUsers =
    "Start Apache's broker on a copy of the store, bring them over with mqadmin copyUser and "
    "copyAcl, and remove config/users and config/acls";

constexpr auto kApachePaths = [] {
  using enum Evidence;
  using enum Leftover::Kind;
  return std::to_array<ApachePath>({
      {store::kUnfinishedImportFile, kExists, kFormat,
       "shows that `storectl import` has not finished",
       "If it has ended, delete this store and import again"},
      {"config/topics", kHasRocksDbData, kFormat, kRocksDbTables, kExportTables},
      {"config/subscriptionGroups", kHasRocksDbData, kFormat, kRocksDbTables, kExportTables},
      {"config/consumerOffsets", kHasRocksDbData, kFormat, kRocksDbTables, kExportTables},
      {"config/metadata", kHasRocksDbData, kFormat, kRocksDbTables, kExportTables},
      {"config/rdb", kHasRocksDbData, kFormat, "holds tables in RocksDB (configManagerVersion)",
       kDrainIt},
      // After the tables: Apache's broker still needs its queues for the export.
      {"consumequeue", kHasRocksDbData, kFormat, kRocksDbQueues, kRebuildQueues},
      {"consumequeue_rocksdb", kHasRocksDbData, kFormat, kRocksDbQueues, kRebuildQueues},
      {"epochFileCheckpoint", kExists, kFormat, kControllerMode, kTakeMastersStore},
      {"brokerIdentity", kExists, kFormat, kControllerMode, kTakeMastersStore},

      {"kvStore", kHasRocksDbData, kMessages,
       "may hold popped messages that were not acknowledged (popConsumerKVServiceEnable)",
       "Run Apache's broker and its mqadmin exportPopRecord -b ADDRESS, stop it, and remove the "
       "directory kvStore"},
      {"compaction/compactionLog", kHasFiles, kMessages,
       "holds messages of compacted topics (cleanup.policy), which may have expired in the "
       "CommitLog",
       "Copy those that are needed to other topics with Apache's broker, and move that directory "
       "out of the store"},
      {"config/tieredStoreMetadata.json", kExists, kMessages,
       "lists messages in tiered storage, which may have expired in the CommitLog",
       "Let Apache's broker deliver those that are needed, and move that file out of the store"},

      {"batchconsumequeue", kHasFiles, kNotice,
       "holds queues of type BatchCQ, which this broker does not serve",
       "Only Apache's broker delivers their messages, until the CommitLog's files expire"},
      {"config/users", kHasRocksDbData, kNotice, kApachesUsers, kCopyUsers},
      {"config/acls", kHasRocksDbData, kNotice, kApachesUsers, kCopyUsers},
  });
}();

// Reads below the store's root, and lists each directory once.
class StoreTree {
 public:
  using Entries = std::vector<runtime::DirectoryEntry>;

  StoreTree(runtime::FileSystem& files, runtime::Directory& root) : files_(files), root_(root) {}

  // Empty if there is no such directory. "" is the root.
  Result<const Entries*> List(Context& ctx, const std::string& path) {
    if (const auto known = listed_.find(path); known != listed_.end()) return &known->second;
    Entries entries;
    if (path.empty()) {
      RMQ_TRY(entries, root_.List(ctx));
    } else {
      RMQ_TRY(const runtime::DirectoryEntry* entry, Find(ctx, path));
      if (entry != nullptr && entry->is_directory) {
        RMQ_TRY(const auto directory, Open(ctx, path));
        RMQ_TRY(entries, directory->List(ctx));
      }
    }
    return &listed_.emplace(path, std::move(entries)).first->second;
  }

  Result<bool> Has(Context& ctx, const std::string& path, Evidence evidence) {
    if (evidence == Evidence::kHasFiles) return HasFiles(ctx, path, /*depth=*/2);
    if (evidence == Evidence::kHasRocksDbData) return HasRocksDbData(ctx, path);
    RMQ_TRY(const runtime::DirectoryEntry* entry, Find(ctx, path));
    return entry != nullptr;
  }

  Result<std::unique_ptr<runtime::Directory>> Open(Context& ctx, std::string_view path) {
    return files_.OpenDirectory(ctx, fmt::format("{}/{}", root_.path(), path), /*create=*/false);
  }

 private:
  // Null if there is none.
  Result<const runtime::DirectoryEntry*> Find(Context& ctx, const std::string& path) {
    const size_t slash = path.rfind('/');
    const bool in_root = slash == std::string::npos;
    RMQ_TRY(const Entries* entries, List(ctx, in_root ? std::string() : path.substr(0, slash)));
    const std::string name = in_root ? path : path.substr(slash + 1);
    const auto found = std::ranges::find(*entries, name, &runtime::DirectoryEntry::name);
    return found == entries->end() ? nullptr : &*found;
  }

  // Looks through `depth` levels of directories.
  Result<bool> HasFiles(Context& ctx, const std::string& path, int depth) {
    RMQ_TRY(const Entries* entries, List(ctx, path));
    for (const runtime::DirectoryEntry& entry : *entries) {
      if (!entry.is_directory) return true;
      if (depth == 0) continue;
      RMQ_TRY(const bool found, HasFiles(ctx, fmt::format("{}/{}", path, entry.name), depth - 1));
      if (found) return true;
    }
    return false;
  }

  // Whether the RocksDB in that directory has ever been written to.
  Result<bool> HasRocksDbData(Context& ctx, const std::string& path) {
    RMQ_TRY(const Entries* entries, List(ctx, path));
    for (const auto& [name, is_directory] : *entries) {
      if (is_directory || !(name.ends_with(".sst") || name.ends_with(".log"))) continue;
      RMQ_TRY(const auto directory, Open(ctx, path));
      RMQ_TRY(const auto file, directory->Open(ctx, name, runtime::OpenMode::kRead));
      RMQ_TRY(const uint64_t size, file->Size(ctx));
      if (size > 0) return true;
    }
    return false;
  }

  runtime::FileSystem& files_;
  runtime::Directory& root_;
  std::map<std::string, Entries> listed_;
};

// The store makes a root that is missing, and reports one that is no directory or is forbidden.
Result<StoreOrigin> UnlessLeftToTheStore(const Error& error) {
  const ErrorCode code = error.code();
  if (code == ErrorCode::kNotFound || code == ErrorCode::kInvalidArgument) return StoreOrigin{};
  return Fail(error);
}

class StoreInspection {
 public:
  StoreInspection(runtime::FileSystem& files, runtime::Directory& root, const BrokerConfig& config)
      : files_(files), root_(root), config_(config), tree_(files, root) {}

  Result<StoreOrigin> Run(Context& ctx) {
    const auto listed = tree_.List(ctx, "");
    if (!listed.has_value()) return UnlessLeftToTheStore(listed.error());
    RMQ_TRY(const bool is_marked, tree_.Has(ctx, std::string(kTakeoverFile), Evidence::kExists));
    RMQ_TRY(was_aborted_, tree_.Has(ctx, "abort", Evidence::kExists));
    checkpoint_ = store::ReadCheckpoint(ctx, root_, config_.mapped_file_size_commit_log)
                      .value_or(std::nullopt);
    origin_.awaits_takeover = is_marked || has_apaches_checkpoint();
    // Killed within seconds of its first message, Apache's broker leaves the checkpoint as it was.
    const bool is_apaches = origin_.awaits_takeover || (was_aborted_ && HasApachesOffsets(ctx));
    is_ours_ = checkpoint_.has_value() && !is_apaches;

    const Result<void> found = FindPaths(ctx);
    if (!is_apaches) return std::move(origin_);
    RMQ_TRY(found);
    if (std::ranges::count(origin_.leftovers, Leftover::Kind::kFormat, &Leftover::kind) == 0) {
      RMQ_TRY(InspectLog(ctx));
    }
    return std::move(origin_);
  }

 private:
  [[nodiscard]] bool has_apaches_checkpoint() const {
    return checkpoint_.has_value() && !checkpoint_->positions.has_value();
  }

  // META-6.
  bool HasApachesOffsets(Context& ctx) {
    const std::string text =
        runtime::ReadWholeFile(ctx, files_, config_.store_root + "/config/consumerOffset.json")
            .value_or("");
    return text.contains("\"offsetTable\"") && !text.contains("\"appliedOffset\"");
  }

  Result<void> FindPaths(Context& ctx) {
    RMQ_TRY(const StoreTree::Entries* entries, tree_.List(ctx, ""));
    for (const auto& [name, is_directory] : *entries) {
      if (!is_directory || !name.starts_with("dledger-")) continue;
      // Earlier releases changed such a store before they refused it to the member of that id.
      const bool is_own_id = config_.ha.dledger && name == "dledger-" + config_.ha.dledger_self_id;
      RMQ_TRY(FindPath(ctx,
                       {name, Evidence::kHasFiles, Leftover::Kind::kFormat,
                        "is a log of Apache's DLedger", kImportIt},
                       /*is_notice=*/is_ours_ && !is_own_id));
    }
    for (const ApachePath& known : kApachePaths) {
      if (config_.ha.controller && known.what == kControllerMode) continue;
      RMQ_TRY(FindPath(ctx, known, is_ours_));
    }
    return {};
  }

  Result<void> FindPath(Context& ctx, const ApachePath& known, bool is_notice) {
    RMQ_TRY(const bool found, tree_.Has(ctx, std::string(known.path), known.evidence));
    if (!found) return {};
    const bool is_passed = is_notice && known.kind != Leftover::Kind::kNotice;
    origin_.leftovers.push_back(
        {.kind = is_notice ? Leftover::Kind::kNotice : known.kind,
         .what = fmt::format("{} {}", known.path, known.what),
         .way_out = std::string(is_passed ? "This broker has gone on without it" : known.way_out)});
    return {};
  }

  Result<void> InspectLog(Context& ctx) {
    const std::string path = config_.store_commit_log_path.empty()
                                 ? config_.store_root + "/commitlog"
                                 : config_.store_commit_log_path;
    // CommitLog::Open would make the directory.
    const auto directory = files_.OpenDirectory(ctx, path, /*create=*/false);
    if (!directory.has_value() && directory.error().code() == ErrorCode::kNotFound) {
      return CheckThatNoLogIsExpected(path);
    }
    const auto log = store::CommitLog::Open(ctx, files_, path, config_.mapped_file_size_commit_log);
    if (!log.has_value()) {
      const ErrorCode code = log.error().code();
      if (code == ErrorCode::kCorruption) return LogIsIncomplete(path, log.error().message());
      // `mqbroker -p` may run as a user who must not write the store.
      return code == ErrorCode::kInvalidArgument ? Result<void>() : Fail(log.error());
    }
    if ((*log)->empty()) return CheckThatNoLogIsExpected(path);
    RMQ_TRY(CheckLastFile(ctx, **log));
    return FindWhatWaitsInRocksDb(ctx, **log);
  }

  // BROKER-115.
  [[nodiscard]] Result<void> LogIsIncomplete(const std::string& path, std::string_view why) const {
    if (config_.accept_data_loss) return {};
    return Fail(ErrorCode::kCorruption,
                fmt::format("{}. But if Apache's broker kept its log in several directories "
                            "(storePathCommitLog), move all their files into {}",
                            why, path));
  }

  [[nodiscard]] Result<void> CheckThatNoLogIsExpected(const std::string& path) const {
    if (!has_apaches_checkpoint() || checkpoint_->physic_time.ms <= 0) return {};
    return LogIsIncomplete(path,
                           fmt::format("{}: there is no log, but the checkpoint knows of messages; "
                                       "storePathCommitLog may say where they are; {}",
                                       path, store::kAcceptDataLossHint));
  }

  // After a clean stop, a full last file has the newest message, or the next file is missing.
  Result<void> CheckLastFile(Context& ctx, store::CommitLog& log) const {
    if (!has_apaches_checkpoint() || was_aborted_ || config_.accept_data_loss) return {};
    const CommitLogOffset end = log.end_of_files();
    store::LogScanner scanner(log, end + -log.file_size(), end,
                              {.verify_crc = false, .detect_lost_sectors = false});
    WallTime newest;
    for (;;) {
      // The store reports a place that can't be read.
      const auto message = scanner.Next(ctx).value_or(std::nullopt);
      if (!message.has_value()) break;
      newest = message->store_time;
    }
    if (scanner.position() < end || newest >= checkpoint_->physic_time) return {};
    return LogIsIncomplete(
        log.path(),
        fmt::format("{}/{}: missing, although the checkpoint knows of later messages; {}",
                    log.path(), store::OffsetFileName(end.value), store::kAcceptDataLossHint));
  }

  // Reads the whole log, but only of a broker that has used RocksDB for timers or transactions.
  Result<void> FindWhatWaitsInRocksDb(Context& ctx, store::CommitLog& log) {
    RMQ_TRY(const bool has_records, tree_.Has(ctx, "rocksdbstore", Evidence::kHasRocksDbData));
    RMQ_TRY(const bool has_halves,
            tree_.Has(ctx, fmt::format("consumequeue/{}", kRocksDbHalfTopic), Evidence::kExists));
    if (!has_records && !has_halves) return {};

    // While RocksDB takes the timers, the wheel's checkpoint stands still.
    const QueueOffset first_untaken = FirstUntakenTimer(ctx);
    int64_t untaken = 0;
    std::map<std::string, std::string> open;  // topics by transaction id
    store::LogScanner scanner(log, log.min_offset(), log.end_of_files(),
                              {.verify_crc = false, .detect_lost_sectors = false});
    for (;;) {
      RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.NextGood(ctx));
      if (!message.has_value()) break;
      if (message->topic == wire::kTimerTopic && message->queue_offset >= first_untaken) ++untaken;
      FollowTransaction(*message, open);
    }
    AddOpenTransactions(open);
    if (untaken == 0 || !has_records) return {};
    origin_.leftovers.push_back(
        {.kind = Leftover::Kind::kMessages,
         .what =
             fmt::format("{} timed messages are in RocksDB (timerRocksDBEnable), and this broker "
                         "would deliver those again that were delivered already",
                         untaken),
         .way_out = "Run Apache's broker without new timed messages until these have expired"});
    return {};
  }

  // TIMER-43: a checkpoint that can't be read is as good as none.
  QueueOffset FirstUntakenTimer(Context& ctx) {
    const auto directory = tree_.Open(ctx, "config");
    if (!directory.has_value()) return {};
    const auto timers = store::ReadTimerCheckpoint(ctx, **directory).value_or(std::nullopt);
    return timers.has_value() ? timers->queue_offset : QueueOffset{};
  }

  // A transaction has ended when a record of the op topic names its id.
  static void FollowTransaction(const wire::StoredMessage& message,
                                std::map<std::string, std::string>& open) {
    if (message.topic != kRocksDbHalfTopic && message.topic != kRocksDbOpTopic) return;
    const wire::PropertiesView properties(message.properties);
    const std::string id(properties.Find(wire::kPropertyTransactionId)
                             .value_or(properties.Find(wire::kPropertyUniqKey).value_or("")));
    if (message.topic == kRocksDbOpTopic) {
      open.erase(id);
    } else {
      open[id] = properties.Find(wire::kPropertyRealTopic).value_or("");
    }
  }

  void AddOpenTransactions(const std::map<std::string, std::string>& open) {
    std::map<std::string, int64_t> counts;
    for (const auto& [id, topic] : open) ++counts[topic];
    for (const auto& [topic, count] : counts) {
      origin_.leftovers.push_back(
          {.kind = Leftover::Kind::kMessages,
           .what =
               fmt::format("{} transactions for topic {} are open in RocksDB (transRocksDBEnable)",
                           count, topic),
           .way_out = "Run Apache's broker with their producers until they have ended",
           .topic = topic,
           .lost_count = count});
    }
  }

  runtime::FileSystem& files_;
  runtime::Directory& root_;
  const BrokerConfig& config_;
  StoreTree tree_;
  std::optional<store::Checkpoint> checkpoint_;
  bool was_aborted_ = false;
  bool is_ours_ = false;  // This broker has served it, and Apache's has not since.
  StoreOrigin origin_;
};

}  // namespace

Result<StoreOrigin> InspectStore(Context& ctx, runtime::FileSystem& files,
                                 const BrokerConfig& config) {
  const auto root = files.OpenDirectory(ctx, config.store_root, /*create=*/false);
  if (!root.has_value()) return UnlessLeftToTheStore(root.error());
  return StoreInspection(files, **root, config).Run(ctx);
}

}  // namespace rmq::broker
