// The broker's configuration under Apache's keys: broker.conf. One table of keys drives reading,
// `mqbroker -p`, GET_BROKER_CONFIG and UPDATE_BROKER_CONFIG (config/schema.h).
//
// Only keys that do something have a field; the others of Apache's BrokerConfig,
// MessageStoreConfig and NettyServerConfig are accepted and named in one warning at start, or
// refused if they would change what is stored or who gets it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"
#include "broker/config/access_config.h"
#include "config/follower.h"
#include "config/schema.h"
#include "ha/options.h"
#include "metrics/options.h"
#include "store/store_options.h"
#include "store/timer/timer_options.h"
#include "wire/name_rules.h"

namespace rmq::broker {

inline constexpr std::string_view kSyncFlush = "SYNC_FLUSH";  // of flushDiskType

// Defaults: Apache RocketMQ 5.x BrokerConfig, MessageStoreConfig, NettyServerConfig.
struct BrokerConfig {
  // Who and where
  std::string cluster_name = "DefaultCluster";
  std::string catalog_broker_name;  // empty: the group has tables of its own
  std::string broker_name = "broker-a";
  int64_t broker_id = 0;
  std::string broker_ip;  // brokerIP1, perhaps a host's name; empty: the machine's address
  std::string bind_address = "0.0.0.0";
  int32_t listen_port = 10911;
  std::string namesrv_addr;
  bool look_name_servers_up = false;  // each address of a name in namesrv_addr is a NameServer
  std::string region_id = "DefaultRegion";
  bool trace_on = true;
  std::string store_root;  // storePathRootDir

  // What is allowed
  int32_t broker_permission = 6;  // readable 4, writable 2
  bool auto_create_topic_enable = true;
  bool auto_create_subscription_group = true;
  bool enable_create_sys_group = true;
  int32_t default_topic_queue_nums = 8;
  bool cluster_topic_enable = true;
  bool broker_topic_enable = true;
  bool enable_mixed_message_type = false;
  bool enable_topic_message_type_check = false;
  bool trace_topic_enable = false;  // RMQ_SYS_TRACE_TOPIC is always there
  std::string msg_trace_topic_name{wire::kTraceTopic};

  // Clients
  bool long_polling_enable = true;
  int64_t short_polling_time_ms = 1000;
  int64_t channel_expired_timeout_ms = 120'000;
  bool notify_consumer_ids_changed_enable = true;
  bool server_load_balancer_enable = true;
  bool lite_pull_message_enable = true;
  bool reject_pull_consumer_enable = false;
  bool disable_consume_if_consumer_read_slowly = false;
  int64_t consumer_fallbehind_threshold = int64_t{16} << 30;  // bytes
  int32_t send_queue_capacity = 10'000;                       // sendThreadPoolQueueCapacity
  int64_t os_page_cache_busy_timeout_ms = 1000;
  int64_t start_accept_send_request_time = 0;  // startAcceptSendRequestTimeStamp, ms since 1970
  bool broker_fast_failure_enable = true;
  int64_t wait_time_in_send_queue_ms = 200;
  int32_t max_connections = 100'000;
  int32_t network_threads = 0;  // serverSelectorThreads
  int64_t network_thread_after = 10'000;
  int64_t idle_seconds = 120;  // serverChannelMaxIdleTimeSeconds

  // Members that differ. These keys are ours.
  int64_t subscription_grace_ms = 60'000;    // subscriptionGraceMillis
  int64_t max_wait_for_member_ms = 600'000;  // maxWaitForMemberMillis

  // POP
  std::string default_message_request_mode = "PULL";
  int32_t default_pop_share_queue_num = -1;
  int64_t max_held_pops = 100'000;                // maxPopPollingSize
  bool priority_order_asc = true;                 // the last queue has the highest priority
  int64_t pop_max_pending = 5'000'000;            // popMaxPending, ours
  int64_t pop_max_pending_per_group = 1'000'000;  // popMaxPendingPerGroup, ours

  // Light queues and lite topics
  bool enable_lmq = false;
  bool enable_multi_dispatch = false;
  bool enable_lmq_quota = false;
  int32_t max_lmq_count = 20'000;  // maxLmqConsumeQueueNum
  int64_t max_lite_subscription_count = 100'000;
  int64_t lite_subscription_timeout_ms = 180'000;  // liteSubscriptionCheckTimeoutMills
  int64_t lite_ttl_check_interval_ms = 120'000;
  int64_t min_lite_ttl_ms = 900'000;

  // Cycles
  int32_t register_name_server_period_ms = 30'000;
  int32_t register_broker_timeout_ms = 24'000;
  bool compressed_register = false;
  int64_t flush_consumer_offset_interval_ms = 5'000;
  int64_t flush_delay_offset_interval_ms = 10'000;
  bool enable_property_filter = true;
  bool store_reply_message_enable = true;
  bool reject_transaction_message = false;
  int64_t transaction_timeout_ms = 6'000;
  int64_t transaction_check_interval_ms = 30'000;
  int32_t transaction_check_max = -1;  // -1: it is not set (BROKER-87)
  int32_t transaction_op_batch_interval_ms = 3'000;
  int32_t transaction_op_msg_max_size = 4096;

  // Messages for a moment that their producers choose
  bool timer_wheel_enable = true;
  bool recall_message_enable = false;
  int32_t timer_max_delay_sec = 3 * 24 * 3600;
  int32_t timer_roll_window_slot = 2 * 24 * 3600;
  int32_t timer_flush_interval_ms = 1'000;
  int32_t timer_precision_ms = 1'000;
  int32_t mapped_file_size_timer_log = 100 << 20;

  // Store
  std::string store_commit_log_path;
  int32_t mapped_file_size_commit_log = 1 << 30;
  int32_t mapped_file_size_consume_queue = 300'000 * 20;
  std::string maped_file_size_commit_log;     // as spelled before 4.5.2, see old_sizes.h
  std::string maped_file_size_consume_queue;  // likewise
  int32_t max_hash_slot_num = 5'000'000;
  int32_t max_index_num = 20'000'000;
  bool message_index_enable = true;
  bool append_property_crc = false;  // enabledAppendPropCRC
  std::string flush_disk_type{kSyncFlush};
  int32_t flush_interval_commit_log_ms = 500;
  int32_t sync_flush_timeout_ms = 5'000;
  int32_t flush_interval_consume_queue_ms = 1'000;
  int32_t flush_consume_queue_thorough_interval_ms = 60'000;
  std::string message_delay_level{wire::kDefaultDelayLevelsText};
  int32_t max_message_size = 4 * 1024 * 1024;
  int32_t max_transfer_bytes_in_memory = 256 * 1024;
  int32_t max_transfer_count_in_memory = 32;
  int32_t max_transfer_bytes_in_disk = 64 * 1024;
  int32_t max_transfer_count_in_disk = 8;
  int32_t access_message_in_memory_max_ratio = 40;  // percent
  int32_t default_query_max_num = 32;
  bool enable_split_metadata = true;   // topics and groups are listed in parts
  int32_t split_metadata_size = 2000;  // of a part

  // What goes when
  int32_t file_reserved_time_hours = 72;
  bool keep_unread_messages = true;
  std::string keep_unread_except_groups;
  std::string delete_when = "04";  // hours of the day, local time, separated by ;
  int32_t disk_max_used_space_ratio = 75;
  int32_t disk_space_clean_forcibly_ratio = 85;
  int32_t disk_space_warning_level_ratio = 90;
  bool clean_file_forcibly_enable = false;
  int32_t clean_resource_interval_ms = 10'000;
  int32_t delete_file_batch_max = 10;
  int32_t delete_commit_log_files_interval_ms = 100;
  int32_t delete_consume_queue_files_interval_ms = 100;

  // Replicas
  ha::Options ha;
  bool slave_read_enable = false;
  bool lock_in_strict_mode = false;
  int32_t total_replicas = 1;
  int32_t shutdown_forward_ms = 0;  // shutdownForwardMillis, ours

  // Told when their keys change while the broker runs; connected by RunBroker.
  struct {
    config::Follower flush_mode;
    config::Follower store_limits;
    config::Follower retention;
    config::Follower topics;
    config::Follower permission;
    config::Follower registration;
    config::Follower role;
    config::Follower replicas;
    config::Follower members;
    config::Follower preferred_leader;
    config::Follower persistence;  // of topics, groups and offsets
  } followers;

  std::string config_black_list = "configBlackList;brokerConfigPath";

  // Our own keys, not Apache's.
  int32_t max_held_pulls = 1'000'000;         // maxHeldPulls
  int32_t max_dedup_messages = 1'000'000;     // maxDedupMessages
  int64_t max_dedup_scan_bytes = 256 << 20;   // maxDedupScanBytes
  int64_t max_memory_bytes = 0;               // maxMemoryBytes
  int64_t large_request_memory_bytes = 0;     // largeRequestMemoryBytes
  int32_t max_cold_reads = 64;                // maxColdReads
  int32_t max_due_at_once = 2000;             // maxDueAtOnce
  int32_t hot_tail_size_bytes = 64 << 20;     // hotTailSize
  int32_t queue_snapshot_from = 1'000;        // queueSnapshotFrom
  bool accept_data_loss = false;              // acceptDataLoss
  int64_t scrub_bytes_per_second = 16 << 20;  // scrubBytesPerSecond
  int32_t scrub_interval_ms = 60'000;         // scrubInterval

  metrics::Options metrics;
  struct Measured {
    bool stats = true;         // enableStatsMetrics
    bool messages = true;      // enableRequestMetrics
    bool connections = true;   // enableConnectionMetrics
    bool lag = true;           // enableLagAndDlqMetrics
    bool transactions = true;  // enableTransactionMetrics
    bool requests = true;      // enableRemotingMetrics
    bool store = true;         // enableMessageStoreMetrics
  } measured;

  AccessConfig access;

  bool readable() const { return (broker_permission & 4) != 0; }
  bool writable() const { return (broker_permission & 2) != 0; }
  // LITE-1: beside those of lite topics, which need no key.
  bool has_light_queues() const { return enable_lmq && enable_multi_dispatch; }
  // It begins as one, at least.
  bool is_replica() const { return ha.elects() || ha.role == ha::kSlave; }
  bool sync_flush() const { return flush_disk_type == kSyncFlush; }
  store::FlushMode flush_mode_of_store() const {
    return sync_flush() ? store::FlushMode::kSyncFlush : store::FlushMode::kAsyncFlush;
  }
  // BROKER-63.
  nanoseconds longest_wait() const {
    return broker_fast_failure_enable ? milliseconds(wait_time_in_send_queue_ms)
                                      : nanoseconds::max();
  }
  store::StoreOptions ToStoreOptions(int64_t machine_memory) const;
  // BROKER-118: the unit in which the memory budget is shared out.
  int64_t EighthOfMemory(int64_t machine_memory) const;
  store::TimerOptions ToTimerOptions() const;
  store::RetentionOptions ToRetentionOptions() const;
};

// Binds every key to its field of `config` and adds the keys without effect.
void AddBrokerKeys(config::ConfigSchema& schema, BrokerConfig& config);

// Adds the keys that Apache knows and we accept without effect (broker_config_ignored.cc).
void AddIgnoredBrokerKeys(config::ConfigSchema& schema);

// Adds the keys of which we accept the default only (broker_config_unsupported.cc).
void AddUnsupportedBrokerKeys(config::ConfigSchema& schema);

}  // namespace rmq::broker
