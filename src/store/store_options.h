// What a store can be told. The broker fills it from broker.conf: the comment behind a field names
// Apache's key for it. Where that says "fixed", the key has no effect: the broker leaves the field
// as it is here.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "runtime/context.h"

namespace rmq::store {

// When a message counts as stored, and so when it is answered and becomes readable.
enum class FlushMode : uint8_t {
  kAsyncFlush,  // written to the page cache: survives a crash of the process
  kSyncFlush,   // synced: survives a power cut
};

// What goes when: CleanCommitLogService and CleanConsumeQueueService of Apache's
// MessageStoreConfig. RETAIN-13 says what the percentages are of.
struct RetentionOptions {
  milliseconds reserved = hours(72);       // fileReservedTime, in hours
  std::vector<int> hours_of_day = {4};     // deleteWhen, local time
  int max_used_percent = 75;               // diskMaxUsedSpaceRatio
  int forced_percent = 85;                 // diskSpaceCleanForciblyRatio
  int refused_percent = 90;                // diskSpaceWarningLevelRatio
  bool forced_enabled = false;             // cleanFileForciblyEnable
  milliseconds interval{0};                // cleanResourceInterval; 0: nothing goes
  int files_at_a_time = 10;                // deleteFileBatchMax
  milliseconds pause_between_logs{100};    // deleteCommitLogFilesInterval
  milliseconds pause_between_queues{100};  // deleteConsumeQueueFilesInterval
};

// What a refusal tells an operator: StoreOptions::accept_data_loss, as the broker's configuration
// calls it.
inline constexpr std::string_view kAcceptDataLossHint =
    "start once with acceptDataLoss=true to go on without what is lost";

struct StoreOptions {
  // --- where and how large; part of the format of an existing store ---
  std::string root;                                 // storePathRootDir
  std::string commit_log_path;                      // storePathCommitLog; root/commitlog
  int64_t commit_log_file_size = int64_t{1} << 30;  // mappedFileSizeCommitLog
  int32_t consume_queue_file_units = 300'000;       // mappedFileSizeConsumeQueue / 20
  uint32_t index_slot_count = 5'000'000;            // maxHashSlotNum
  uint32_t index_entry_count = 20'000'000;          // maxIndexNum
  bool index_enabled = true;                        // messageIndexEnable

  // --- promises ---
  FlushMode flush_disk_type = FlushMode::kAsyncFlush;  // flushDiskType
  milliseconds flush_interval{500};                    // flushIntervalCommitLog
  milliseconds sync_flush_timeout{5000};               // syncFlushTimeout
  milliseconds consume_queue_flush_interval{1000};     // flushIntervalConsumeQueue
  milliseconds checkpoint_interval{60'000};            // flushConsumeQueueThoroughInterval

  // A checkpoint also follows so much new log: it bounds the time of a recovery.
  int64_t checkpoint_bytes = int64_t{1} << 30;
  // Writes wait when so much is not synced.
  int64_t max_unsynced_bytes = int64_t{256} << 20;
  // All messages get a checksum of their own (MSG-10), not only those that need one (STORE-7).
  bool append_property_crc = false;  // enabledAppendPropCRC
  // A message enters the light queues that its INNER_MULTI_DISPATCH names (LITE-1).
  bool multi_dispatch = false;
  // MSG-11. A broker always sets it. Tests clear it to get records as Apache's broker writes them.
  bool append_record_checksum = true;

  // --- limits ---
  int32_t max_message_size = 4 << 20;                // maxMessageSize; of the body
  int32_t max_query_count = 64;                      // fixed; Apache: maxMsgsNumBatch
  int32_t max_filter_bytes = 16'000;                 // fixed; Apache: maxFilterMessageSize; units
  int32_t max_transfer_bytes_in_memory = 256 << 10;  // maxTransferBytesOnMessageInMemory
  int32_t max_transfer_count_in_memory = 32;         // maxTransferCountOnMessageInMemory
  int32_t max_transfer_bytes_in_disk = 64 << 10;     // maxTransferBytesOnMessageInDisk
  int32_t max_transfer_count_in_disk = 8;            // maxTransferCountOnMessageInDisk

  // Messages further than this from the end of the log are taken to be on the disk alone, the
  // others in the page cache. Java: accessMessageInMemoryMaxRatio, 40 % of the memory.
  int64_t memory_window = int64_t{4} << 30;

  // --- memory ---
  int64_t hot_tail_size = 64 << 20;   // of the newest log kept in memory, allocated as used
  size_t hot_segment_size = 1 << 20;  // of one allocation of it
  size_t max_write_bytes = 4 << 20;   // of the messages of one gather write
  size_t max_open_queue_files = 100;  // ConsumeQueue files held open

  // More unsynced ConsumeQueue files than this are made durable by one sync of the file system.
  size_t max_single_queue_syncs = 1000;

  // --- what goes when; MessageStore::SetRetention changes it ---
  RetentionOptions retention;

  // --- scrubbing ---
  int64_t scrub_bytes_per_second = 0;   // scrubBytesPerSecond; 0: off
  milliseconds scrub_interval{60'000};  // scrubInterval: the shortest pause between two passes

  // --- recovery ---
  // Checkpoints of a store with at least so many queues come with a snapshot of their state.
  size_t queue_snapshot_from = 1000;
  // Opens a store that has lost bytes it had promised, without them, instead of refusing
  // (STORE-61).
  bool accept_data_loss = false;  // acceptDataLoss, which Java's broker doesn't have
  // Called before a start refuses a log with a corrupt end, or a short or missing file. True: a
  // replica has those bytes, and the caller has durably noted the lack (HA-18). May be empty.
  std::function<Result<bool>(Context&)> may_cut_corrupt_end;

  // messageDelayLevel: SCHEDULE_TOPIC_XXXX units carry the time of delivery.
  std::vector<milliseconds> delay_levels = DefaultDelayLevels();

  static std::vector<milliseconds> DefaultDelayLevels();

  // Takes from `now` what may change while a store runs (MessageStore::SetLimits).
  void TakeLimits(const StoreOptions& now) {
    flush_interval = now.flush_interval;
    sync_flush_timeout = now.sync_flush_timeout;
    max_message_size = now.max_message_size;
    max_transfer_bytes_in_memory = now.max_transfer_bytes_in_memory;
    max_transfer_count_in_memory = now.max_transfer_count_in_memory;
    max_transfer_bytes_in_disk = now.max_transfer_bytes_in_disk;
    max_transfer_count_in_disk = now.max_transfer_count_in_disk;
    memory_window = now.memory_window;
    scrub_bytes_per_second = now.scrub_bytes_per_second;
    scrub_interval = now.scrub_interval;
  }

  // More holes in a queue at once are a damaged offset: four files of them, but not too few.
  int64_t MostHoles() const {
    return std::max(int64_t{10'000}, int64_t{4} * consume_queue_file_units);
  }
  // No message, and no batch of a client, takes more of the log: the smallest messages, of 22 bytes
  // in a request, take up to 16 times that.
  int64_t LargestPut() const { return 16 * int64_t{max_message_size} + (1 << 20); }
  // So much of the log, at most, was not synced when a store ended: a batch, which lies in one
  // file, may go beyond max_unsynced_bytes, and a sync may have failed that only the next one would
  // have reported.
  int64_t MostUnsyncedBytes() const {
    const int64_t batch = static_cast<int64_t>(max_write_bytes) + 2 * LargestPut();
    return 2 * (max_unsynced_bytes + std::min(batch, commit_log_file_size));
  }
};

}  // namespace rmq::store
