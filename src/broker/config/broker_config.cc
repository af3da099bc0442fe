#include "broker/config/broker_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <vector>

#include "base/endpoint.h"
#include "base/text.h"
#include "config/address_faults.h"

namespace rmq::broker {

using config::ConfigEffect;
using config::ConfigSchema;
using config::kLongestMs;

store::StoreOptions BrokerConfig::ToStoreOptions(int64_t machine_memory) const {
  store::StoreOptions options;
  options.root = store_root;
  options.commit_log_path = store_commit_log_path;
  options.commit_log_file_size = mapped_file_size_commit_log;
  // Rounded up, as Java does it: files of another size would not be its own any more.
  options.consume_queue_file_units = (mapped_file_size_consume_queue - 1) / 20 + 1;
  options.index_slot_count = static_cast<uint32_t>(max_hash_slot_num);
  options.index_entry_count = static_cast<uint32_t>(max_index_num);
  options.index_enabled = message_index_enable;
  options.append_property_crc = append_property_crc;
  options.flush_disk_type = flush_mode_of_store();
  options.flush_interval = milliseconds(flush_interval_commit_log_ms);
  options.sync_flush_timeout = milliseconds(sync_flush_timeout_ms);
  options.consume_queue_flush_interval = milliseconds(flush_interval_consume_queue_ms);
  options.checkpoint_interval = milliseconds(flush_consume_queue_thorough_interval_ms);
  options.max_message_size = max_message_size;
  options.max_transfer_bytes_in_memory = max_transfer_bytes_in_memory;
  options.max_transfer_count_in_memory = max_transfer_count_in_memory;
  options.max_transfer_bytes_in_disk = max_transfer_bytes_in_disk;
  options.max_transfer_count_in_disk = max_transfer_count_in_disk;
  options.memory_window = machine_memory / 100 * access_message_in_memory_max_ratio;
  options.hot_tail_size = hot_tail_size_bytes;
  options.queue_snapshot_from = static_cast<size_t>(queue_snapshot_from);
  options.accept_data_loss = accept_data_loss;
  options.scrub_bytes_per_second = scrub_bytes_per_second;
  options.scrub_interval = milliseconds(scrub_interval_ms);
  options.delay_levels = wire::ParseDelayLevels(message_delay_level).value();  // as checked
  return options;
}

store::TimerOptions BrokerConfig::ToTimerOptions() const {
  return {.root = store_root,
          .log_file_size = mapped_file_size_timer_log,
          .precision = milliseconds(timer_precision_ms),
          .roll_window = timer_roll_window_slot};
}

namespace {

Result<std::vector<int>> HoursOf(std::string_view text) {
  std::vector<int> hours;
  while (!text.empty()) {
    const std::string_view part = TakePart(text, ';');
    const char* const end = part.data() + part.size();
    int hour = -1;
    const auto [rest, error] = std::from_chars(part.data(), end, hour);
    if (error != std::errc{} || rest != end || hour < 0 || hour > 23) {
      return Fail(ErrorCode::kInvalidArgument, "must be hours from 0 to 23, separated by ;");
    }
    hours.push_back(hour);
  }
  return hours;
}

std::string FaultOfHours(std::string_view text) {
  const auto hours = HoursOf(text);
  return hours.has_value() ? "" : hours.error().message();
}

std::string FaultOfNameServers(std::string_view text) {
  for (const std::string& address : SplitAddresses(text)) {
    if (config::IsHostAndPort(address)) continue;
    return fmt::format("'{}' is not host:port (several are separated by ;)", address);
  }
  return "";
}

std::string FaultOfSlave(std::string_view text) {
  return text.empty() || config::IsHostAndPort(text) ? "" : "not host:port, with its haListenPort";
}

std::string FaultOfTopic(std::string_view text) {
  const auto valid = wire::ValidateTopic(text);
  return valid.has_value() ? "" : valid.error().message();
}

std::string FaultOfDelayLevels(std::string_view text) {
  const auto levels = wire::ParseDelayLevels(text);
  return levels.has_value() ? "" : levels.error().message();
}

// Java deals the files of a log out to several directories; with one of them alone it would seem to
// have lost the others.
constexpr const char* kOneLogDirectory =
    "this broker keeps its log in one directory; move all files of the log there, and name that "
    "one in storePathCommitLog only";
std::string FaultOfLogDirectory(std::string_view text) {
  return text.contains(',') ? kOneLogDirectory : "";
}
std::string FaultOfFurtherLogDirectories(std::string_view text) {
  return text.empty() ? "" : kOneLogDirectory;
}

}  // namespace

store::RetentionOptions BrokerConfig::ToRetentionOptions() const {
  store::RetentionOptions options;
  options.reserved = hours(file_reserved_time_hours);
  options.hours_of_day = HoursOf(delete_when).value_or(std::vector<int>());
  options.max_used_percent = disk_max_used_space_ratio;
  options.forced_percent = disk_space_clean_forcibly_ratio;
  options.refused_percent = disk_space_warning_level_ratio;
  options.forced_enabled = clean_file_forcibly_enable;
  options.interval = milliseconds(clean_resource_interval_ms);
  options.files_at_a_time = delete_file_batch_max;
  options.pause_between_logs = milliseconds(delete_commit_log_files_interval_ms);
  options.pause_between_queues = milliseconds(delete_consume_queue_files_interval_ms);
  return options;
}

namespace {

void AddIdentity(ConfigSchema& schema, BrokerConfig& c) {
  schema.Add("brokerClusterName", c.cluster_name, ConfigEffect::kAtStart,
             {.required = true, .important = true});
  schema.Add("brokerName", c.broker_name, ConfigEffect::kAtStart,
             {.required = true, .important = true});
  // Files for DLedger say -1: the election decides.
  schema.Add("brokerId", c.broker_id, ConfigEffect::kAtStart, {.min = -1, .important = true});
  schema.Add("brokerIP1", c.broker_ip, ConfigEffect::kAtStart,
             {.fault = config::FaultOfAnnouncedAddress, .important = true});
  schema.Add("bindAddress", c.bind_address, ConfigEffect::kAtStart,
             {.fault = config::FaultOfAddress});
  schema.Add("listenPort", c.listen_port, ConfigEffect::kAtStart,
             {.min = 0, .max = 65'535, .important = true});
  schema.Add("namesrvAddr", c.namesrv_addr, c.followers.registration,
             {.fault = FaultOfNameServers, .important = true});
  schema.Add("fetchNameSrvAddrByDnsLookup", c.look_name_servers_up, ConfigEffect::kAtStart);
  schema.Add("regionId", c.region_id, ConfigEffect::kLive);
  schema.Add("traceOn", c.trace_on, ConfigEffect::kLive);
  schema.Add("storePathRootDir", c.store_root, ConfigEffect::kAtStart,
             {.required = true, .is_path = true, .important = true});
}

void AddPermissions(ConfigSchema& schema, BrokerConfig& c) {
  schema.Add("brokerPermission", c.broker_permission, c.followers.permission, {.min = 0, .max = 7});
  schema.Add("autoCreateTopicEnable", c.auto_create_topic_enable, c.followers.topics,
             {.important = true});
  schema.Add("autoCreateSubscriptionGroup", c.auto_create_subscription_group, ConfigEffect::kLive,
             {.important = true});
  schema.Add("enableCreateSysGroup", c.enable_create_sys_group, ConfigEffect::kLive);
  schema.Add("defaultTopicQueueNums", c.default_topic_queue_nums, ConfigEffect::kAtStart,
             {.min = 1, .max = 4096});
  schema.Add("clusterTopicEnable", c.cluster_topic_enable, ConfigEffect::kAtStart);
  schema.Add("brokerTopicEnable", c.broker_topic_enable, ConfigEffect::kAtStart);
  schema.Add("enableTopicMessageTypeCheck", c.enable_topic_message_type_check, ConfigEffect::kLive);
  schema.Add("enableMixedMessageType", c.enable_mixed_message_type, ConfigEffect::kLive);
  schema.Add("traceTopicEnable", c.trace_topic_enable, ConfigEffect::kAtStart);
  schema.Add("msgTraceTopicName", c.msg_trace_topic_name, ConfigEffect::kAtStart,
             {.fault = FaultOfTopic});
}

void AddClientKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.Add("longPollingEnable", c.long_polling_enable, ConfigEffect::kLive);
  schema.Add("shortPollingTimeMills", c.short_polling_time_ms, ConfigEffect::kLive,
             {.min = 1, .max = kLongestMs});
  schema.Add("channelExpiredTimeout", c.channel_expired_timeout_ms, ConfigEffect::kLive,
             {.min = 1000, .max = kLongestMs});
  schema.Add("enablePropertyFilter", c.enable_property_filter, ConfigEffect::kLive);
  schema.Add("storeReplyMessageEnable", c.store_reply_message_enable, ConfigEffect::kLive);
  schema.Add("notifyConsumerIdsChangedEnable", c.notify_consumer_ids_changed_enable,
             ConfigEffect::kLive);
  schema.Add("serverLoadBalancerEnable", c.server_load_balancer_enable, ConfigEffect::kLive);
  schema.Add("litePullMessageEnable", c.lite_pull_message_enable, ConfigEffect::kLive);
  schema.Add("rejectPullConsumerEnable", c.reject_pull_consumer_enable, ConfigEffect::kLive);
  schema.Add("disableConsumeIfConsumerReadSlowly", c.disable_consume_if_consumer_read_slowly,
             ConfigEffect::kLive);
  schema.Add("consumerFallbehindThreshold", c.consumer_fallbehind_threshold, ConfigEffect::kLive,
             {.min = 1});
  schema.Add("sendThreadPoolQueueCapacity", c.send_queue_capacity, ConfigEffect::kLive, {.min = 1});
  schema.Add("osPageCacheBusyTimeOutMills", c.os_page_cache_busy_timeout_ms, ConfigEffect::kLive,
             {.min = 1, .max = kLongestMs});
  schema.Add("startAcceptSendRequestTimeStamp", c.start_accept_send_request_time,
             ConfigEffect::kLive);
  schema.Add("brokerFastFailureEnable", c.broker_fast_failure_enable, c.followers.store_limits);
  schema.Add("waitTimeMillsInSendQueue", c.wait_time_in_send_queue_ms, c.followers.store_limits,
             {.min = 1, .max = kLongestMs});
  schema.Add("maxHeldPulls", c.max_held_pulls, ConfigEffect::kLive, {.min = 1});
  schema.Add("defaultMessageRequestMode", c.default_message_request_mode, ConfigEffect::kLive,
             {.one_of = {"PULL", "POP"}});
  schema.Add("defaultPopShareQueueNum", c.default_pop_share_queue_num, ConfigEffect::kLive);
  schema.Add("maxPopPollingSize", c.max_held_pops, ConfigEffect::kLive, {.min = 1});
  schema.Add("priorityOrderAsc", c.priority_order_asc, ConfigEffect::kLive);
  schema.Add("popMaxPending", c.pop_max_pending, ConfigEffect::kLive, {.min = 1});
  schema.Add("popMaxPendingPerGroup", c.pop_max_pending_per_group, ConfigEffect::kLive, {.min = 1});
  schema.Add("maxColdReads", c.max_cold_reads, ConfigEffect::kAtStart, {.min = 1});
  schema.Add("maxDueAtOnce", c.max_due_at_once, ConfigEffect::kLive, {.min = 1});
  schema.Add("maxConnections", c.max_connections, ConfigEffect::kAtStart, {.min = 1});
  schema.Add("serverSelectorThreads", c.network_threads, ConfigEffect::kAtStart);
  schema.Add("serverSelectorAfter", c.network_thread_after, ConfigEffect::kAtStart, {.min = 0});
  schema.Add("serverChannelMaxIdleTimeSeconds", c.idle_seconds, ConfigEffect::kAtStart,
             {.min = 1, .max = kLongestMs / 1000});
}

void AddCycles(ConfigSchema& schema, BrokerConfig& c) {
  schema.Add("registerNameServerPeriod", c.register_name_server_period_ms, ConfigEffect::kLive,
             {.min = 1});
  schema.Add("compressedRegister", c.compressed_register, ConfigEffect::kLive);
  schema.Add("registerBrokerTimeoutMills", c.register_broker_timeout_ms, ConfigEffect::kLive,
             {.min = 1});
  schema.Add("flushConsumerOffsetInterval", c.flush_consumer_offset_interval_ms,
             c.followers.persistence, {.min = 1, .max = kLongestMs});
  schema.Add("flushDelayOffsetInterval", c.flush_delay_offset_interval_ms, ConfigEffect::kLive,
             {.min = 1, .max = kLongestMs});
}

void AddTransactionKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.Add("rejectTransactionMessage", c.reject_transaction_message, ConfigEffect::kLive);
  schema.Add("transactionTimeOut", c.transaction_timeout_ms, ConfigEffect::kLive,
             {.min = 0, .max = kLongestMs, .important = true});
  schema.Add("transactionCheckInterval", c.transaction_check_interval_ms, ConfigEffect::kLive,
             {.min = 1, .max = kLongestMs, .important = true});
  schema.Add("transactionCheckMax", c.transaction_check_max, ConfigEffect::kLive,
             {.min = 0, .important = true});
  schema.Add("transactionOpBatchInterval", c.transaction_op_batch_interval_ms, ConfigEffect::kLive,
             {.min = 1});
  schema.Add("transactionOpMsgMaxSize", c.transaction_op_msg_max_size, ConfigEffect::kLive,
             {.min = 1, .max = 1 << 20});
}

void AddTimerKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.Add("timerWheelEnable", c.timer_wheel_enable, ConfigEffect::kAtStart);
  schema.Add("recallMessageEnable", c.recall_message_enable, ConfigEffect::kLive);
  schema.Add("timerMaxDelaySec", c.timer_max_delay_sec, ConfigEffect::kLive, {.min = 1});
  // A turn of the wheel, less a minute, is a week of slots.
  schema.Add("timerRollWindowSlot", c.timer_roll_window_slot, ConfigEffect::kAtStart,
             {.min = 2, .max = 7 * 24 * 3600 - 60});
  schema.Add("timerFlushIntervalMs", c.timer_flush_interval_ms, ConfigEffect::kLive, {.min = 1});
  schema.Add("timerPrecisionMs", c.timer_precision_ms, ConfigEffect::kAtStart,
             {.min = 100, .max = 1000});
  schema.Add("mappedFileSizeTimerLog", c.mapped_file_size_timer_log, ConfigEffect::kAtStart,
             {.min = 4096});
}

void AddStoreKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.Add("storePathCommitLog", c.store_commit_log_path, ConfigEffect::kAtStart,
             {.is_path = true, .fault = FaultOfLogDirectory});
  schema.Add("mappedFileSizeCommitLog", c.mapped_file_size_commit_log, ConfigEffect::kAtStart,
             {.min = 4096});
  schema.Add("mappedFileSizeConsumeQueue", c.mapped_file_size_consume_queue, ConfigEffect::kAtStart,
             {.min = 20});
  schema.Add("mapedFileSizeCommitLog", c.maped_file_size_commit_log, ConfigEffect::kAtStart,
             {.min = 0});
  schema.Add("mapedFileSizeConsumeQueue", c.maped_file_size_consume_queue, ConfigEffect::kAtStart,
             {.min = 0});
  schema.Add("maxHashSlotNum", c.max_hash_slot_num, ConfigEffect::kAtStart, {.min = 1});
  schema.Add("maxIndexNum", c.max_index_num, ConfigEffect::kAtStart, {.min = 2});
  schema.Add("messageIndexEnable", c.message_index_enable, ConfigEffect::kAtStart);
  schema.Add("enabledAppendPropCRC", c.append_property_crc, ConfigEffect::kAtStart);
  schema.Add("flushDiskType", c.flush_disk_type, c.followers.flush_mode,
             {.one_of = {"ASYNC_FLUSH", kSyncFlush}, .important = true});
  schema.Add("flushIntervalCommitLog", c.flush_interval_commit_log_ms, c.followers.store_limits,
             {.min = 1});
  schema.Add("syncFlushTimeout", c.sync_flush_timeout_ms, c.followers.store_limits, {.min = 1});
  schema.Add("flushIntervalConsumeQueue", c.flush_interval_consume_queue_ms, ConfigEffect::kAtStart,
             {.min = 1});
  schema.Add("flushConsumeQueueThoroughInterval", c.flush_consume_queue_thorough_interval_ms,
             ConfigEffect::kAtStart, {.min = 1});
  schema.Add("messageDelayLevel", c.message_delay_level, ConfigEffect::kAtStart,
             {.required = true, .fault = FaultOfDelayLevels});
  schema.Add("maxMessageSize", c.max_message_size, c.followers.store_limits, {.min = 1});
  schema.Add("maxTransferBytesOnMessageInMemory", c.max_transfer_bytes_in_memory,
             c.followers.store_limits, {.min = 1});
  schema.Add("maxTransferCountOnMessageInMemory", c.max_transfer_count_in_memory,
             c.followers.store_limits, {.min = 1});
  schema.Add("maxTransferBytesOnMessageInDisk", c.max_transfer_bytes_in_disk,
             c.followers.store_limits, {.min = 1});
  schema.Add("maxTransferCountOnMessageInDisk", c.max_transfer_count_in_disk,
             c.followers.store_limits, {.min = 1});
  schema.Add("accessMessageInMemoryMaxRatio", c.access_message_in_memory_max_ratio,
             c.followers.store_limits, {.min = 0, .max = 100});
  schema.Add("defaultQueryMaxNum", c.default_query_max_num, ConfigEffect::kLive, {.min = 1});
  schema.Add("enableSplitMetadata", c.enable_split_metadata, ConfigEffect::kLive);
  schema.Add("splitMetadataSize", c.split_metadata_size, ConfigEffect::kLive,
             {.min = 1, .max = 1'000'000});
  schema.Add("configBlackList", c.config_black_list, ConfigEffect::kAtStart);
  schema.Add("hotTailSize", c.hot_tail_size_bytes, ConfigEffect::kAtStart, {.min = 0});
  schema.Add("queueSnapshotFrom", c.queue_snapshot_from, ConfigEffect::kAtStart, {.min = 0});
  schema.Add("acceptDataLoss", c.accept_data_loss, ConfigEffect::kAtStart);
  schema.Add("scrubBytesPerSecond", c.scrub_bytes_per_second, c.followers.store_limits, {.min = 0});
  schema.Add("scrubInterval", c.scrub_interval_ms, c.followers.store_limits, {.min = 1000});
}

void AddRetentionKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.Add("fileReservedTime", c.file_reserved_time_hours, c.followers.retention,
             {.min = 0, .max = kLongestMs / 3'600'000, .important = true});
  schema.Add("deleteWhen", c.delete_when, c.followers.retention,
             {.fault = FaultOfHours, .important = true});
  schema.Add("diskMaxUsedSpaceRatio", c.disk_max_used_space_ratio, c.followers.retention,
             {.important = true});
  schema.Add("diskSpaceCleanForciblyRatio", c.disk_space_clean_forcibly_ratio,
             c.followers.retention);
  schema.Add("diskSpaceWarningLevelRatio", c.disk_space_warning_level_ratio, c.followers.retention);
  schema.Add("cleanFileForciblyEnable", c.clean_file_forcibly_enable, c.followers.retention);
  schema.Add("cleanResourceInterval", c.clean_resource_interval_ms, c.followers.retention,
             {.min = 1});
  schema.Add("deleteFileBatchMax", c.delete_file_batch_max, c.followers.retention, {.min = 1});
  schema.Add("deleteCommitLogFilesInterval", c.delete_commit_log_files_interval_ms,
             c.followers.retention, {.min = 0});
  schema.Add("deleteConsumeQueueFilesInterval", c.delete_consume_queue_files_interval_ms,
             c.followers.retention, {.min = 0});
}

void AddReplicationKeys(ConfigSchema& schema, BrokerConfig& c) {
  ha::Options& o = c.ha;
  schema.Add("brokerRole", o.role, c.followers.role,
             {.one_of = {ha::kAsyncMaster, ha::kSyncMaster, ha::kSlave}, .important = true});
  schema.Add("haListenPort", o.listen_port, ConfigEffect::kAtStart, {.max = 65'535});
  schema.Add("brokerIP2", o.announced_ip, ConfigEffect::kAtStart);
  schema.Add("haMasterAddress", o.master_address, ConfigEffect::kAtStart);
  schema.Add("recoverFromSlave", o.recover_from, ConfigEffect::kAtStart, {.fault = FaultOfSlave});
  schema.Add("retiredReplicaIds", o.retired_ids, ConfigEffect::kLive);
  schema.Add("inSyncReplicas", o.in_sync_replicas, c.followers.replicas);
  schema.Add("minInSyncReplicas", o.min_in_sync_replicas, c.followers.replicas);
  schema.Add("enableAutoInSyncReplicas", o.auto_in_sync_replicas, c.followers.replicas);
  schema.Add("haMaxGapNotInSync", o.max_gap_not_in_sync, c.followers.replicas, {.min = 1});
  schema.Add("slaveTimeout", o.slave_timeout_ms, c.followers.replicas, {.min = 1});
  schema.Add("slaveReadEnable", c.slave_read_enable, ConfigEffect::kLive);
  schema.Add("haFlowControlEnable", o.flow_control, ConfigEffect::kLive);
  schema.Add("maxHaTransferByteInSecond", o.max_bytes_in_second, ConfigEffect::kLive, {.min = 1});
  schema.Add("haSendHeartbeatInterval", o.heartbeat_interval_ms, ConfigEffect::kLive, {.min = 1});
  schema.Add("haHousekeepingInterval", o.housekeeping_interval_ms, ConfigEffect::kLive, {.min = 1});
  schema.Add("haTransferBatchSize", o.transfer_batch_size, ConfigEffect::kLive, {.min = 1});
  constexpr std::string_view kDLedger = "enableDLegerCommitLog";
  schema.Add(kDLedger, o.dledger, ConfigEffect::kAtStart);
  schema.Add("dLegerPeers", o.dledger_peers, c.followers.members, {.needs = kDLedger});
  schema.Add("dLegerGroup", o.dledger_group, ConfigEffect::kAtStart, {.needs = kDLedger});
  schema.Add("dLegerSelfId", o.dledger_self_id, ConfigEffect::kAtStart, {.needs = kDLedger});
  schema.Add("preferredLeaderId", o.preferred_leader_id, c.followers.preferred_leader,
             {.needs = kDLedger});
}

// CONFIG-10.
void MarkCriticalKeys(ConfigSchema& schema) {
  schema.MarkCritical({"flushDiskType", "flushIntervalCommitLog", "fileReservedTime",
                       "cleanFileForciblyEnable", "diskSpaceCleanForciblyRatio",
                       "messageDelayLevel", "enabledAppendPropCRC"});
  schema.MarkCritical({"brokerClusterName", "brokerName", "brokerId", "brokerRole",
                       "haMasterAddress", "recoverFromSlave", "inSyncReplicas", "minInSyncReplicas",
                       "enableAutoInSyncReplicas", "enableDLegerCommitLog", "dLegerGroup",
                       "dLegerPeers", "dLegerSelfId"});
  schema.MarkCritical({"bindAddress", "brokerPermission", "configBlackList",
                       "autoCreateTopicEnable", "autoCreateSubscriptionGroup"});
  schema.MarkCritical({"storePathRootDir", "storePathCommitLog", "readOnlyCommitLogStorePaths"});
}

// Notes on the web name them, and no broker has ever had them.
void AddMyths(ConfigSchema& schema) {
  for (const std::string_view name : {"storePathConsumeQueue", "storePathConsumerQueue",
                                      "storePathIndex", "storeCheckpoint", "abortFile"}) {
    schema.AddMyth(name, "that is always below storePathRootDir");
  }
}

void AddMetricsKeys(ConfigSchema& schema, BrokerConfig& c) {
  metrics::AddKeys(schema, c.metrics);
  schema.Add("enableStatsMetrics", c.measured.stats, ConfigEffect::kLive);
  schema.Add("enableRequestMetrics", c.measured.messages, ConfigEffect::kLive);
  schema.Add("enableConnectionMetrics", c.measured.connections, ConfigEffect::kLive);
  schema.Add("enableLagAndDlqMetrics", c.measured.lag, ConfigEffect::kLive);
  schema.Add("enableTransactionMetrics", c.measured.transactions, ConfigEffect::kLive);
  schema.Add("enableRemotingMetrics", c.measured.requests, ConfigEffect::kLive);
  schema.Add("enableMessageStoreMetrics", c.measured.store, ConfigEffect::kLive);
}

}  // namespace

void AddBrokerKeys(ConfigSchema& schema, BrokerConfig& config) {
  AddIdentity(schema, config);
  AddPermissions(schema, config);
  AddClientKeys(schema, config);
  AddCycles(schema, config);
  AddTransactionKeys(schema, config);
  AddTimerKeys(schema, config);
  AddStoreKeys(schema, config);
  AddRetentionKeys(schema, config);
  AddReplicationKeys(schema, config);
  AddMetricsKeys(schema, config);
  AddAccessKeys(schema, config.access);
  schema.AddIgnored("readOnlyCommitLogStorePaths", config::ConfigType::kString, "",
                    {.fault = FaultOfFurtherLogDirectories});
  AddIgnoredBrokerKeys(schema);
  AddUnsupportedBrokerKeys(schema);
  AddMyths(schema);
  MarkCriticalKeys(schema);
}

}  // namespace rmq::broker
