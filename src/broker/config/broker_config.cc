#include "broker/config/broker_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/endpoint.h"
#include "base/parse_integer.h"
#include "base/text.h"
#include "config/address_faults.h"
#include "wire/shared_settings.h"

namespace rmq::broker {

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
  options.multi_dispatch = has_light_queues();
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
  options.hot_tail_size = std::min<int64_t>(hot_tail_size_bytes, EighthOfMemory(machine_memory));
  options.queue_snapshot_from = static_cast<size_t>(queue_snapshot_from);
  options.accept_data_loss = accept_data_loss;
  options.scrub_bytes_per_second = scrub_bytes_per_second;
  options.scrub_interval = milliseconds(scrub_interval_ms);
  options.delay_levels = wire::ParseDelayLevels(message_delay_level).value();  // as checked
  return options;
}

int64_t BrokerConfig::EighthOfMemory(int64_t machine_memory) const {
  constexpr int64_t kLeastBudget = 128 << 20;  // Its eighth holds the largest frame.
  return std::max(max_memory_bytes > 0 ? max_memory_bytes : machine_memory / 2, kLeastBudget) / 8;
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
    const int hour = ParseInteger<int>(TakePart(text, ';')).value_or(-1);
    if (hour < 0 || hour > 23) {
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

using enum config::ConfigEffect;

void AddIdentity(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Identity and addresses");
  schema.Add("brokerClusterName", c.cluster_name, kAtStart,
             "The cluster that the broker belongs to.", {.required = true, .important = true});
  schema.Add("catalogBrokerName", c.catalog_broker_name, kAtStart,
             "The brokerName of the replica group that creates the catalog, which shares users, "
             "consumer groups and topics across the cluster. If empty, this replica group does not "
             "use the catalog.");
  schema.Add("brokerName", c.broker_name, kAtStart,
             {"The name under which clients see the broker's queues. All replicas of a broker have "
              "the same name.",
              "", "the host name"},
             {.required = true, .important = true});
  // Files for DLedger say -1.
  schema.Add("brokerId", c.broker_id, kAtStart,
             "A master has the id 0, and each of its slaves has a different id above 0. With "
             "DLedger and in controller mode, the election decides which broker is the master.",
             {.min = -1, .important = true});
  schema.Add("brokerIP1", c.broker_ip, kAtStart,
             {"The address or host name that clients are told to connect to. Set it in containers, "
              "and on machines with several networks.",
              "", "the machine's address"},
             {.fault = config::FaultOfAnnouncedAddress, .important = true});
  schema.Add("bindAddress", c.bind_address, kAtStart,
             "The local IP address that the broker listens on. 0.0.0.0 means all addresses.",
             {.fault = config::FaultOfAddress});
  schema.Add(
      "listenPort", c.listen_port, kAtStart,
      "The port for clients. The broker also listens on this port minus 2 (Apache's VIP channel).",
      {.min = 0, .max = 65'535, .important = true});
  schema.Add("namesrvAddr", c.namesrv_addr, c.followers.registration,
             "The NameServers that the broker registers with, as host:port;host:port. Also set by "
             "-n and NAMESRV_ADDR.",
             {.fault = FaultOfNameServers, .important = true});
  schema.Add("fetchNameSrvAddrByDnsLookup", c.look_name_servers_up, kAtStart,
             "Treats every address of a host name in namesrvAddr as a NameServer. The names are "
             "looked up every 120 s.");
  schema.Add("regionId", c.region_id, kLive,
             "The region that the broker reports to clients. It appears in message traces.");
  schema.Add("configBlackList", c.config_black_list, kAtStart,
             "Keys that can't be changed over the network, separated by semicolons.");
}

void AddPermissions(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Topics and consumer groups");
  schema.Add("brokerPermission", c.broker_permission, c.followers.permission,
             "What clients may do: 6 send and consume, 4 only consume, 2 only send.",
             {.min = 0, .max = 7});
  schema.Add("autoCreateTopicEnable", c.auto_create_topic_enable, c.followers.topics,
             "Creates a topic when a producer first sends to it.", {.important = true});
  schema.Add("autoCreateSubscriptionGroup", c.auto_create_subscription_group, kLive,
             "Creates a consumer group when a client first uses it.", {.important = true});
  schema.Add("enableCreateSysGroup", c.enable_create_sys_group, kLive,
             "Creates the system's consumer groups on first use even if "
             "autoCreateSubscriptionGroup is off.");
  schema.Add(
      "defaultTopicQueueNums", c.default_topic_queue_nums, kAtStart,
      "The most queues that an automatically created topic gets. The producer may ask for fewer.",
      {.min = 1, .max = 4096});
  schema.Add("clusterTopicEnable", c.cluster_topic_enable, kAtStart,
             "Lets clients send to and consume from the topic that has the cluster's name.");
  schema.Add("brokerTopicEnable", c.broker_topic_enable, kAtStart,
             "Lets clients send to and consume from the topic that has the broker's name.");
  schema.Add("enableTopicMessageTypeCheck", c.enable_topic_message_type_check, kLive,
             "Refuses a message whose type differs from the message.type of its topic.");
  schema.Add("enableMixedMessageType", c.enable_mixed_message_type, kLive,
             "Allows topics with the message.type MIXED.");
  schema.Add("traceOn", c.trace_on, kLive,
             "Tells clients that they may write traces of this broker's messages.");
  schema.Add(
      "traceTopicEnable", c.trace_topic_enable, kAtStart,
      "Creates the topic named by msgTraceTopicName. RMQ_SYS_TRACE_TOPIC exists in any case.");
  schema.Add("msgTraceTopicName", c.msg_trace_topic_name, kAtStart,
             "The topic for message traces that traceTopicEnable creates.",
             {.fault = FaultOfTopic});
  schema.Add("enableSplitMetadata", c.enable_split_metadata, kLive,
             "Returns the lists of all topics and all consumer groups in pages, to tools that ask "
             "for pages.");
  schema.Add("splitMetadataSize", c.split_metadata_size, kLive,
             "The most topics or consumer groups in one such page.", {.min = 1, .max = 1'000'000});
}

void AddConnectionKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Connections");
  schema.Add("maxConnections", c.max_connections, kAtStart,
             "The most client connections at each port. Further ones are closed.", {.min = 1});
  schema.Add("channelExpiredTimeout", c.channel_expired_timeout_ms, kLive,
             {"A client that sends no heartbeat for this long is removed from its producer groups "
              "and consumer groups.",
              "ms"},
             {.min = 1000, .max = kLongestMs});
  schema.Add("serverChannelMaxIdleTimeSeconds", c.idle_seconds, kAtStart,
             {"A connection without traffic for this long is closed.", "s"},
             {.min = 1, .max = kLongestMs / 1000});
  schema.Add("serverSelectorThreads", c.network_threads, kAtStart,
             {"The number of network threads for busy connections, at most 64. With 0 the broker's "
              "main thread serves all connections.",
              "", "(processors - 1) / 2, at most 8"});
  schema.Add("serverSelectorAfter", c.network_thread_after, kAtStart,
             "A connection moves to a network thread once this many of its requests have waited "
             "behind others. Each 8 KiB of a request or response is counted as one more request. A "
             "connection with TLS moves at once.",
             {.min = 0});
}

void AddSendKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Sending");
  schema.Add("maxMessageSize", c.max_message_size, c.followers.store_limits,
             {"The largest message body, or batch, that the broker accepts.", "bytes"}, {.min = 1});
  schema.Add("sendThreadPoolQueueCapacity", c.send_queue_capacity, kLive,
             "The most sends that may wait for the store. Further ones get SYSTEM_BUSY.",
             {.min = 1});
  schema.Add(
      "osPageCacheBusyTimeOutMills", c.os_page_cache_busy_timeout_ms, kLive,
      {"While a write to the CommitLog takes longer than this, new sends get SYSTEM_BUSY.", "ms"},
      {.min = 1, .max = kLongestMs});
  schema.Add("brokerFastFailureEnable", c.broker_fast_failure_enable, c.followers.store_limits,
             "Refuses a send with SYSTEM_BUSY once it has waited waitTimeMillsInSendQueue for the "
             "store. The message is not stored.");
  schema.Add("waitTimeMillsInSendQueue", c.wait_time_in_send_queue_ms, c.followers.store_limits,
             {"How long a send may wait for the store if brokerFastFailureEnable is on.", "ms"},
             {.min = 1, .max = kLongestMs});
  schema.Add("startAcceptSendRequestTimeStamp", c.start_accept_send_request_time, kLive,
             {"Sends are refused before this time. 0 turns that off.", "ms since 1970"});
  schema.Add(
      "storeReplyMessageEnable", c.store_reply_message_enable, kLive,
      "Stores the replies of request-reply messaging, besides passing them to the requester.");
  schema.Add("maxDedupMessages", c.max_dedup_messages, kLive,
             "The most sends that the broker remembers for deduplication, in all topics with a "
             "dedup.window together. Each takes 40 bytes of memory.",
             {.min = 1});
  schema.Add("maxDedupScanBytes", c.max_dedup_scan_bytes, kLive,
             {"How much of the end of the CommitLog a new master reads, to learn the recent sends "
              "to topics with a dedup.window.",
              "bytes"},
             {.min = 0});
}

void AddConsumeKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Consuming");
  schema.Add("longPollingEnable", c.long_polling_enable, kLive,
             "Holds a pull that finds no message for as long as the consumer asks. If off, "
             "shortPollingTimeMills applies.");
  schema.Add("shortPollingTimeMills", c.short_polling_time_ms, kLive,
             {"How long a pull that finds no message is held if longPollingEnable is off.", "ms"},
             {.min = 1, .max = kLongestMs});
  schema.Add(
      "maxHeldPulls", c.max_held_pulls, kLive,
      "The most pulls that may wait for new messages at the same time. Further ones are refused.",
      {.min = 1});
  schema.Add(
      "maxColdReads", c.max_cold_reads, kAtStart,
      "The most pulls that read old messages from the disk at the same time. Further ones wait.",
      {.min = 1});
  schema.Add("maxTransferBytesOnMessageInMemory", c.max_transfer_bytes_in_memory,
             c.followers.store_limits,
             {"The most data that one pull returns from recent messages.", "bytes"}, {.min = 1});
  schema.Add("maxTransferCountOnMessageInMemory", c.max_transfer_count_in_memory,
             c.followers.store_limits, "The most recent messages that one pull returns.",
             {.min = 1});
  schema.Add("maxTransferBytesOnMessageInDisk", c.max_transfer_bytes_in_disk,
             c.followers.store_limits,
             {"The most data that one pull returns from old messages.", "bytes"}, {.min = 1});
  schema.Add("maxTransferCountOnMessageInDisk", c.max_transfer_count_in_disk,
             c.followers.store_limits, "The most old messages that one pull returns.", {.min = 1});
  schema.Add("accessMessageInMemoryMaxRatio", c.access_message_in_memory_max_ratio,
             c.followers.store_limits,
             {"A message is recent, and assumed to be in the page cache, while the CommitLog "
              "written after it is smaller than this share of the machine's memory. With 0, a new "
              "consumer group that asks for the last offset gets no earlier message.",
              "%"},
             {.min = 0, .max = 100});
  schema.Add("enablePropertyFilter", c.enable_property_filter, kLive,
             "Allows consumers to subscribe with SQL filters.");
  schema.Add("notifyConsumerIdsChangedEnable", c.notify_consumer_ids_changed_enable, kLive,
             "Notifies the members of a consumer group when a member joins or leaves, so that they "
             "rebalance at once.");
  schema.Add("serverLoadBalancerEnable", c.server_load_balancer_enable, kLive,
             "Divides the queues among consumers that ask the broker for their assignment. If off, "
             "each gets all queues.");
  schema.Add("litePullMessageEnable", c.lite_pull_message_enable, kLive,
             "Serves the pulls of lite pull consumers.");
  schema.Add("rejectPullConsumerEnable", c.reject_pull_consumer_enable, kLive,
             "Refuses pull consumers. Push consumers are still served.");
  schema.Add("disableConsumeIfConsumerReadSlowly", c.disable_consume_if_consumer_read_slowly, kLive,
             "Disables a consumer group that lags by more than consumerFallbehindThreshold, until "
             "an operator enables it again.");
  schema.Add("consumerFallbehindThreshold", c.consumer_fallbehind_threshold, kLive,
             {"The lag, measured in the CommitLog, at which disableConsumeIfConsumerReadSlowly "
              "disables a consumer group.",
              "bytes"},
             {.min = 1});
  schema.Add(
      "flushConsumerOffsetInterval", c.flush_consumer_offset_interval_ms, c.followers.persistence,
      {"How often changed consumer offsets are written to their file, if the tables are small.",
       "ms"},
      {.min = 1, .max = kLongestMs});
}

void AddPopKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("POP consumers");
  schema.Add("defaultMessageRequestMode", c.default_message_request_mode, kLive,
             "How consumers get messages if they ask the broker for their assignment. The command "
             "mqadmin setConsumeMode overrides it for one consumer group and topic.",
             {.one_of = {"PULL", "POP"}});
  schema.Add("defaultPopShareQueueNum", c.default_pop_share_queue_num, kLive,
             "A POP consumer also reads the queues of this many other members of its consumer "
             "group. With 0 or less, each member reads all queues.");
  schema.Add("maxPopPollingSize", c.max_held_pops, kLive,
             "The most pops that may wait for new messages at the same time. Further ones get "
             "POLLING_FULL.",
             {.min = 1});
  schema.Add("priorityOrderAsc", c.priority_order_asc, kLive,
             "In a PRIORITY topic, the queue with the highest number is served first. If off, "
             "queue 0 is served first.");
  schema.Add("popMaxPending", c.pop_max_pending, kLive,
             "The most popped messages that may be unacknowledged at this broker. At the limit, "
             "pops get no new messages. Each takes about 70 bytes of memory.",
             {.min = 1});
  schema.Add(
      "popMaxPendingPerGroup", c.pop_max_pending_per_group, kLive,
      "The most popped messages that one consumer group may leave unacknowledged in one topic.",
      {.min = 1});
}

void AddMemberKeys(ConfigSchema& schema, BrokerConfig& c) {
  constexpr int64_t kOneWeekMs = int64_t{7} * 24 * 60 * 60 * 1000;
  schema.BeginSection("Consumer groups whose members differ");
  schema.Add("subscriptionGraceMillis", c.subscription_grace_ms, kLive,
             {"How long the messages that a filter selects are kept for its consumer group after "
              "the last member with that filter has left. It should cover the restart of a member.",
              "ms"},
             {.min = 0, .max = kOneWeekMs});
  schema.Add("maxWaitForMemberMillis", c.max_wait_for_member_ms, kLive,
             {"How long a queue of an ordered consumer group waits before a message that only "
              "another member selects. After that, such messages become dead letters. With POP, no "
              "message waits for a filter that has not been used for this long.",
              "ms"},
             {.min = 1000, .max = kOneWeekMs});
}

void AddLiteKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Lite topics and light queues");
  schema.Add(
      "enableLmq", c.enable_lmq, kAtStart,
      "Serves light queues (Apache's LMQ), which are the topics and consumer groups whose names "
      "begin with %LMQ%. It needs enableMultiDispatch. Lite topics work without either key.");
  schema.Add("enableMultiDispatch", c.enable_multi_dispatch, kAtStart,
             "Puts a message into the light queues that its property INNER_MULTI_DISPATCH names. "
             "It needs enableLmq.");
  schema.Add("enableLmqQuota", c.enable_lmq_quota, kLive,
             "Refuses a send that would create more light queues than maxLmqConsumeQueueNum.");
  schema.Add("maxLmqConsumeQueueNum", c.max_lmq_count, kLive,
             "The most light queues and lite topics, if enableLmqQuota is on.", {.min = 0});
  schema.Add("maxLiteSubscriptionCount", c.max_lite_subscription_count, kLive,
             "The most subscriptions to lite topics, of all clients together.", {.min = 0});
  schema.Add("liteSubscriptionCheckTimeoutMills", c.lite_subscription_timeout_ms, kLive,
             {"A lite consumer that is silent for this long loses its subscriptions.", "ms"},
             {.min = 1, .max = kLongestMs});
  schema.Add("liteTtlCheckInterval", c.lite_ttl_check_interval_ms, kLive,
             {"How often the broker looks for lite topics that have expired.", "ms"},
             {.min = 1, .max = kLongestMs});
  schema.Add("minLiteTTl", c.min_lite_ttl_ms, kLive,
             {"No lite topic expires sooner than this after its last message.", "ms"},
             {.min = 0, .max = kLongestMs});
}

void AddRegistrationKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Registration with the NameServers");
  schema.Add("registerNameServerPeriod", c.register_name_server_period_ms, kLive,
             {"How often the broker renews its registration. The broker limits the value to the "
              "range of 10 s to 60 s.",
              "ms"},
             {.min = 1});
  schema.Add("registerBrokerTimeoutMills", c.register_broker_timeout_ms, kLive,
             {"How long the broker waits for a NameServer's response to a registration.", "ms"},
             {.min = 1});
  schema.Add(
      "compressedRegister", c.compressed_register, kLive,
      "Compresses every registration. A registration above 8 MiB is compressed in any case.");
}

void AddTransactionKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Transactions");
  schema.Add("rejectTransactionMessage", c.reject_transaction_message, kLive,
             "Refuses transactional messages.");
  schema.Add("transactionTimeOut", c.transaction_timeout_ms, kLive,
             {"How old an open transaction must be before the broker asks a producer for its "
              "outcome. A message may set its own time.",
              "ms"},
             {.min = 0, .max = kLongestMs, .important = true});
  schema.Add("transactionCheckInterval", c.transaction_check_interval_ms, kLive,
             {"How often the broker asks producers about open transactions.", "ms"},
             {.min = 1, .max = kLongestMs, .important = true});
  schema.Add("transactionCheckMax", c.transaction_check_max, kLive,
             "After this many checks without an outcome, the transaction's message moves to "
             "TRANS_CHECK_MAX_TIME_TOPIC, where it is not checked again and expires. With -1 it "
             "moves there after 15 checks, but is kept and checked at growing intervals until "
             "the transaction ends.",
             {.min = -1});
  schema.Add("transactionOpBatchInterval", c.transaction_op_batch_interval_ms, kLive,
             {"How long the broker collects finished transactions before it records them together "
              "in one internal message (an op message).",
              "ms"},
             {.min = 1});
  schema.Add(
      "transactionOpMsgMaxSize", c.transaction_op_msg_max_size, kLive,
      {"The size at which an op message is written without waiting for transactionOpBatchInterval.",
       "bytes"},
      {.min = 1, .max = 1 << 20});
}

void AddTimerKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Delayed and timed messages");
  schema.Add("messageDelayLevel", c.message_delay_level, kAtStart,
             "The delays of level 1, level 2 and so on, separated by spaces. Each is a number "
             "followed by s, m, h or d. Retries use these levels too.",
             {.required = true, .fault = FaultOfDelayLevels});
  schema.Add("flushDelayOffsetInterval", c.flush_delay_offset_interval_ms, kLive,
             {"How often the progress of the delay levels is saved. After a crash, the broker "
              "finds later deliveries in its queues, and does not repeat them.",
              "ms"},
             {.min = 1, .max = kLongestMs});
  schema.Add("timerWheelEnable", c.timer_wheel_enable, kAtStart,
             "Accepts and delivers timed messages, which have a delivery time of their own. If "
             "off, new ones are refused and stored ones are not delivered.");
  schema.Add("recallMessageEnable", c.recall_message_enable, kLive,
             "Lets a producer recall a timed message before it is due.");
  schema.Add("timerMaxDelaySec", c.timer_max_delay_sec, kLive,
             {"The longest delay of a timed message. A send with a longer one is refused.", "s"},
             {.min = 1});
  schema.Add(
      "timerPrecisionMs", c.timer_precision_ms, kAtStart,
      {"The time that one slot of the timer wheel covers, and so the precision of delivery.", "ms"},
      {.min = 100, .max = 1000});
  // A turn of the wheel, less a minute, is a week of slots.
  schema.Add("timerRollWindowSlot", c.timer_roll_window_slot, kAtStart,
             "A timed message that is due more than this many slots ahead is written to the "
             "CommitLog again at the end of each such window, until it is due.",
             {.min = 2, .max = 7 * 24 * 3600 - 60});
  schema.Add("timerFlushIntervalMs", c.timer_flush_interval_ms, kLive,
             {"How often the files of the timer wheel are synced.", "ms"}, {.min = 1});
  schema.Add(
      "mappedFileSizeTimerLog", c.mapped_file_size_timer_log, kAtStart,
      {"The size of each file of the timer log. Do not change it for an existing store.", "bytes"},
      {.min = 4096});
  schema.Add("maxDueAtOnce", c.max_due_at_once, kLive,
             "The most delayed or timed messages that the broker delivers in one round.",
             {.min = 1});
}

void AddStoreKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Store");
  schema.Add("storePathRootDir", c.store_root, kAtStart,
             {"The directory of the store: CommitLog, ConsumeQueues, index, topics and offsets.",
              "", "~/store"},
             {.required = true, .is_path = true, .important = true});
  schema.Add("storePathCommitLog", c.store_commit_log_path, kAtStart,
             {"The directory of the CommitLog. Set it to put the CommitLog on another disk.", "",
              "commitlog in storePathRootDir"},
             {.is_path = true, .fault = FaultOfLogDirectory});
  schema.Add("flushDiskType", c.flush_disk_type, c.followers.flush_mode,
             "SYNC_FLUSH acknowledges a message once it is synced to the disk. ASYNC_FLUSH "
             "acknowledges it before the sync, so a power cut can lose the newest messages. The "
             "attribute flush.disk.type does that for one topic.",
             {.one_of = {"ASYNC_FLUSH", kSyncFlush}, .important = true});
  schema.Add("flushIntervalCommitLog", c.flush_interval_commit_log_ms, c.followers.store_limits,
             {"How often the CommitLog is synced with ASYNC_FLUSH.", "ms"}, {.min = 1});
  schema.Add("syncFlushTimeout", c.sync_flush_timeout_ms, c.followers.store_limits,
             {"With SYNC_FLUSH, a send that is not synced within this time fails. The message may "
              "still be delivered.",
              "ms"},
             {.min = 1});
  schema.Add("flushIntervalConsumeQueue", c.flush_interval_consume_queue_ms, kAtStart,
             {"How often new ConsumeQueue entries are written to their files.", "ms"}, {.min = 1});
  schema.Add("flushConsumeQueueThoroughInterval", c.flush_consume_queue_thorough_interval_ms,
             kAtStart,
             {"How often a checkpoint syncs the ConsumeQueues and the index. Recovery after a "
              "crash starts at the last checkpoint.",
              "ms"},
             {.min = 1});
  schema.Add("mappedFileSizeCommitLog", c.mapped_file_size_commit_log, kAtStart,
             {"The size of each CommitLog file. It must be the same on all replicas. Do not change "
              "it for an existing store.",
              "bytes"},
             {.min = 4096});
  schema.Add("mappedFileSizeConsumeQueue", c.mapped_file_size_consume_queue, kAtStart,
             {"The size of each ConsumeQueue file; a message takes 20 bytes in it. Do not change "
              "it for an existing store.",
              "bytes"},
             {.min = 20});
  schema.Add("mapedFileSizeCommitLog", c.maped_file_size_commit_log, kAtStart,
             {"The name of mappedFileSizeCommitLog before RocketMQ 4.5.2. It is used only if that "
              "key is not set and the store has files of this size.",
              "bytes", "not set"});
  schema.Add("mapedFileSizeConsumeQueue", c.maped_file_size_consume_queue, kAtStart,
             {"The name of mappedFileSizeConsumeQueue before RocketMQ 4.5.2. It is used only if "
              "that key is not set and the store has files of this size.",
              "bytes", "not set"});
  schema.Add("messageIndexEnable", c.message_index_enable, kAtStart,
             "Indexes messages, so that they can be found by key and by unique id.");
  schema.Add("maxHashSlotNum", c.max_hash_slot_num, kAtStart,
             "The number of hash slots in each index file.", {.min = 1});
  schema.Add("maxIndexNum", c.max_index_num, kAtStart,
             "The number of keys that one index file holds.", {.min = 2});
  schema.Add("defaultQueryMaxNum", c.default_query_max_num, kLive,
             "The most messages that a search by unique id returns.", {.min = 1});
  schema.Add("enabledAppendPropCRC", c.append_property_crc, kAtStart,
             "Adds Apache's checksum to every stored message, as a property that consumers see.");
  schema.Add("maxMemoryBytes", c.max_memory_bytes, kAtStart,
             {"The broker's memory budget, at least 128 MiB. Small sends, held pulls and pops, "
              "unread responses and hotTailSize may each use an eighth of it, and large requests a "
              "quarter. 0 means half of the memory that the machine, its cgroup, ulimit -v and "
              "ulimit -d allow.",
              "bytes"},
             {.min = 0});
  schema.Add("largeRequestMemoryBytes", c.large_request_memory_bytes, kAtStart,
             {"The memory for requests above 512 KiB that are being read or handled. Further ones "
              "wait. Requests from 64 to 512 KiB get a quarter as much in addition. Below 32 MiB, "
              "both sizes shrink with this value. 0 means a quarter of maxMemoryBytes.",
              "bytes"},
             {.min = 0});
  schema.Add("hotTailSize", c.hot_tail_size_bytes, kAtStart,
             {"The most memory that the broker uses to cache the end of the CommitLog. While no "
              "consumer lags, it uses 8 MiB.",
              "bytes"},
             {.min = 0});
  schema.Add("queueSnapshotFrom", c.queue_snapshot_from, kAtStart,
             "If the broker has at least this many queues, each checkpoint also saves a snapshot "
             "of them, which speeds up the next start.",
             {.min = 0});
  schema.Add(
      "scrubBytesPerSecond", c.scrub_bytes_per_second, c.followers.store_limits,
      {"How fast the background check for corruption reads the store. 0 turns it off.", "bytes/s"},
      {.min = 0});
  schema.Add("scrubInterval", c.scrub_interval_ms, c.followers.store_limits,
             {"The shortest pause between two passes of the background check for corruption. The "
              "check also pauses long enough to be idle for nine tenths of the time.",
              "ms"},
             {.min = 1000});
  schema.Add("acceptDataLoss", c.accept_data_loss, kAtStart,
             "Lets the broker start although acknowledged messages are lost or can't be delivered. "
             "The broker then sets it back to false in its file.");
}

void AddRetentionKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Retention");
  schema.Add("fileReservedTime", c.file_reserved_time_hours, c.followers.retention,
             {"A CommitLog file expires when its newest message is this old.", "hours"},
             {.min = 0, .max = kLongestMs / 3'600'000, .important = true});
  schema.Add(
      "deleteWhen", c.delete_when, c.followers.retention,
      "The hours of the day, in local time, in which expired files are deleted, as in 04;16.",
      {.fault = FaultOfHours, .important = true});
  schema.Add("keepUnreadMessages", c.keep_unread_messages, c.followers.retention,
             "Keeps dead letters, and the messages that a consumer group has not consumed, after "
             "their CommitLog file has expired.");
  schema.Add("keepUnreadExceptGroups", c.keep_unread_except_groups, c.followers.retention,
             "The consumer groups for which no messages are kept, separated by commas. A name may "
             "end with *.");
  schema.Add("diskMaxUsedSpaceRatio", c.disk_max_used_space_ratio, c.followers.retention,
             {"Above this disk use, expired files are deleted at any hour.", "%"},
             {.min = 0, .max = 100, .important = true});
  schema.Add("diskSpaceCleanForciblyRatio", c.disk_space_clean_forcibly_ratio,
             c.followers.retention,
             {"Above this disk use, the oldest consumed messages are deleted before they expire. "
              "100 turns that off.",
              "%"},
             {.min = 0, .max = 100});
  schema.Add("diskSpaceWarningLevelRatio", c.disk_space_warning_level_ratio, c.followers.retention,
             {"Above this disk use, sends are refused.", "%"}, {.min = 1, .max = 100});
  schema.Add("cleanFileForciblyEnable", c.clean_file_forcibly_enable, c.followers.retention,
             "Deletes unread messages, too, above diskSpaceCleanForciblyRatio.");
  schema.Add("cleanResourceInterval", c.clean_resource_interval_ms, c.followers.retention,
             {"How often the broker looks for files to delete, and for messages that are older "
              "than the reserve.time of their topic.",
              "ms"},
             {.min = 1});
  schema.Add("deleteFileBatchMax", c.delete_file_batch_max, c.followers.retention,
             "The most CommitLog files that are deleted in one round.", {.min = 1});
  schema.Add("deleteCommitLogFilesInterval", c.delete_commit_log_files_interval_ms,
             c.followers.retention, {"The pause after deleting a CommitLog file.", "ms"},
             {.min = 0});
  schema.Add("deleteConsumeQueueFilesInterval", c.delete_consume_queue_files_interval_ms,
             c.followers.retention, {"The pause after deleting files of a ConsumeQueue.", "ms"},
             {.min = 0});
}

void AddReplicationKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Replication");
  ha::Options& o = c.ha;
  schema.Add(
      "brokerRole", o.role, c.followers.role,
      "A MASTER waits for a slave that is in sync, and otherwise goes on alone. A "
      "SYNC_MASTER always needs its slaves, an ASYNC_MASTER never waits for them, and a "
      "SLAVE copies its master's log. Changing the value promotes or demotes the broker.",
      {.one_of = {ha::kMaster, ha::kAsyncMaster, ha::kSyncMaster, ha::kSlave}, .important = true});
  schema.Add("haListenPort", o.listen_port, kAtStart,
             {"The port that slaves connect to. With DLedger the port in dLegerPeers is used.", "",
              "listenPort + 1"},
             {.max = 65'535});
  schema.Add("brokerIP2", o.announced_ip, kAtStart,
             {"The address that slaves are told to connect to.", "", "brokerIP1"});
  schema.Add("haMasterAddress", o.master_address, kAtStart,
             "The host and replication port that a slave copies from. If empty, the slave asks the "
             "NameServers.");
  schema.Add("recoverFromSlave", o.recover_from, kAtStart,
             "The host and replication port of a slave. A master with an empty store waits for "
             "that slave and copies its log before it serves.",
             {.fault = FaultOfSlave});
  schema.Add("retiredReplicaIds", o.retired_ids, c.followers.replicas,
             "The ids of slaves that are permanently removed, separated by commas. The master "
             "stops reporting them as missing.");
  schema.Add("inSyncReplicas", o.in_sync_replicas, c.followers.replicas,
             "How many copies of a message a SYNC_MASTER needs before it acknowledges, including "
             "its own. A MASTER waits for as many of them as are in sync.");
  schema.Add("enableAutoInSyncReplicas", o.auto_in_sync_replicas, c.followers.replicas,
             "Lets a SYNC_MASTER acknowledge with fewer copies while slaves are out of sync, down "
             "to minInSyncReplicas.");
  schema.Add("minInSyncReplicas", o.min_in_sync_replicas, c.followers.replicas,
             "The fewest copies that enableAutoInSyncReplicas and controller mode accept, "
             "including the master's. 0 means 2 in controller mode with three or more brokers, "
             "and otherwise 1.");
  schema.Add("haMaxGapNotInSync", o.max_gap_not_in_sync, c.followers.replicas,
             {"A replica whose replication lag reaches this size is out of sync.", "bytes"},
             {.min = 1});
  schema.Add(
      "slaveTimeout", o.slave_timeout_ms, c.followers.replicas,
      {"A SYNC_MASTER responds with FLUSH_SLAVE_TIMEOUT if its slaves have not acknowledged a send "
       "within this time.",
       "ms"},
      {.min = 1});
  schema.Add("slaveReadEnable", c.slave_read_enable, kLive,
             "Redirects consumers that read old messages from the disk to a slave.");
  schema.Add("lockInStrictMode", c.lock_in_strict_mode, kLive,
             "A master grants or renews a consumer's lock on a queue only if a majority of "
             "totalReplicas has the lock. With DLedger and in controller mode, locks are always "
             "replicated and committed.");
  schema.Add("totalReplicas", c.total_replicas, kLive,
             "The number of brokers in this replica group. Only lockInStrictMode uses it.",
             {.min = 1});
  schema.Add("haFlowControlEnable", o.flow_control, kLive,
             "Limits replication to maxHaTransferByteInSecond.");
  schema.Add(
      "maxHaTransferByteInSecond", o.max_bytes_in_second, kLive,
      {"The highest rate at which the log is sent to each replica if haFlowControlEnable is on.",
       "bytes/s"},
      {.min = 1});
  schema.Add(
      "haSendHeartbeatInterval", o.heartbeat_interval_ms, kLive,
      {"How often an idle master sends a heartbeat to a slave that runs Apache RocketMQ.", "ms"},
      {.min = 1});
  schema.Add("haHousekeepingInterval", o.housekeeping_interval_ms, kLive,
             {"A replication connection that is silent for this long is closed.", "ms"},
             {.min = 1});
  schema.Add("haTransferBatchSize", o.transfer_batch_size, kLive,
             {"The most data in one transfer to a slave that runs Apache RocketMQ.", "bytes"},
             {.min = 1});
}

void AddDLedgerKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Automatic failover (DLedger)");
  ha::Options& o = c.ha;
  constexpr std::string_view kDLedger = "enableDLegerCommitLog";
  schema.Add(kDLedger, o.dledger, kAtStart,
             "Replicates with Raft: the replicas elect their leader, and a send is acknowledged "
             "once a majority has it.");
  schema.Add("dLegerPeers", o.dledger_peers, c.followers.members,
             "The members of the replica group, as n0-host:port;n1-host:port. A member with "
             "/learner appended does not vote. Changing it at the leader adds or removes members.",
             {.is_stored_by_follower = true, .needs = kDLedger});
  schema.Add("dLegerGroup", o.dledger_group, kAtStart,
             {"The name of the replica group in DLedger. It must be the same on all members.", "",
              "brokerName"},
             {.needs = kDLedger});
  schema.Add("dLegerSelfId", o.dledger_self_id, kAtStart, "This member's id in dLegerPeers.",
             {.needs = kDLedger});
  schema.Add("preferredLeaderId", o.preferred_leader_id, c.followers.preferred_leader,
             "The id of the member that should lead whenever it can. Changing it transfers the "
             "leadership.",
             {.needs = kDLedger});
  schema.Add(
      "shutdownForwardMillis", c.shutdown_forward_ms, kAtStart,
      {"After a stop signal, a broker with DLedger or in controller mode hands over its "
       "leadership, removes itself from the routes, and forwards its clients' requests for this "
       "long. Apache's clients need 30 s to learn the new route. With 0 the broker stops at once.",
       "ms"},
      {.min = 0, .max = 3'600'000});
}

void AddControllerKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Automatic failover (controller mode)");
  ha::Options& o = c.ha;
  constexpr std::string_view kController = "enableControllerMode";
  schema.Add(kController, o.controller, kAtStart,
             "Lets the brokers of this replica group elect their master with the help of "
             "controllers. A send is acknowledged once all brokers in the in-sync set have it.");
  schema.Add("controllerAddr", o.controller_addresses, kAtStart,
             "The controllers, as host:port;host:port.", {.needs = kController});
  schema.Add("haMaxTimeSlaveNotCatchup", o.max_lag_ms, kLive,
             {"A slave that lags for this long is out of sync, in controller mode and at a MASTER. "
              "Sends wait for that slave until then. A value below one second is treated as one "
              "second.",
              "ms"});
  schema.Add("asyncLearner", o.async_learner, kAtStart,
             "This broker copies the log, but never joins the in-sync set and never leads.",
             {.needs = kController});
  schema.Add("storePathEpochFile", o.apache_epoch_file, kAtStart,
             {"The file in which Apache's broker stored its epochs. It is read once, at the first "
              "start on Apache's store.",
              "", "epochFileCheckpoint in storePathRootDir"});
  schema.Add("storePathBrokerIdentity", o.apache_identity_file, kAtStart,
             {"The file in which Apache's broker stored its id. It is read once, at the first "
              "start on Apache's store.",
              "", "brokerIdentity in storePathRootDir"});
}

void AddSiteKeys(ConfigSchema& schema, BrokerConfig& c) {
  schema.BeginSection("Sites");
  schema.Add("zone", c.ha.zone, kAtStart,
             "The site of this broker, such as its data centre. Routes show the zone of each "
             "master. ROCKETMQ_ZONE and -Drocketmq.zone set it too.");
  schema.Add("brokerElectionPriority", c.ha.election_priority, kAtStart,
             "With DLedger or in controller mode, the member with the lowest number wins an "
             "election among members with equal logs. It does not depose a master.");
}

void AddMetricsKeys(ConfigSchema& schema, BrokerConfig& c) {
  metrics::AddKeys(schema, c.metrics);
  schema.BeginSection("Sets of metrics");
  schema.Add("enableStatsMetrics", c.measured.stats, kLive,
             "Exports the metrics of the broker itself: its topics, its consumer groups and its "
             "waiting requests.");
  schema.Add("enableRequestMetrics", c.measured.messages, kLive,
             "Exports the metrics of messages sent and consumed.");
  schema.Add("enableConnectionMetrics", c.measured.connections, kLive,
             "Exports the metrics of connected producers and consumers.");
  schema.Add("enableLagAndDlqMetrics", c.measured.lag, kLive,
             "Exports the metrics of consumer lag and dead letters.");
  schema.Add("enableTransactionMetrics", c.measured.transactions, kLive,
             "Exports the metrics of transactions.");
  schema.Add("enableRemotingMetrics", c.measured.requests, kLive,
             "Exports the metrics of requests and their latency.");
  schema.Add("enableMessageStoreMetrics", c.measured.store, kLive,
             "Exports the metrics of the store and of timed messages.");
}

// CONFIG-10.
void MarkCriticalKeys(ConfigSchema& schema) {
  schema.MarkCritical({"flushDiskType", "flushIntervalCommitLog", "fileReservedTime",
                       "cleanFileForciblyEnable", "diskSpaceCleanForciblyRatio",
                       "keepUnreadMessages", "messageDelayLevel", "enabledAppendPropCRC"});
  schema.MarkCritical({"brokerClusterName", "brokerName", "brokerId", "brokerRole",
                       "haMasterAddress", "recoverFromSlave", "inSyncReplicas", "minInSyncReplicas",
                       "enableAutoInSyncReplicas", "enableDLegerCommitLog", "dLegerGroup",
                       "dLegerPeers", "dLegerSelfId", "enableControllerMode", "controllerAddr"});
  schema.MarkShared(wire::kSharedBrokerKeys);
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
  schema.AddMyth("maxLogFormat", "new records always have a checksum; remove the line");
}

}  // namespace

void AddBrokerKeys(ConfigSchema& schema, BrokerConfig& config) {
  AddIdentity(schema, config);
  AddPermissions(schema, config);
  AddConnectionKeys(schema, config);
  AddSendKeys(schema, config);
  AddConsumeKeys(schema, config);
  AddPopKeys(schema, config);
  AddMemberKeys(schema, config);
  AddLiteKeys(schema, config);
  AddRegistrationKeys(schema, config);
  AddTransactionKeys(schema, config);
  AddTimerKeys(schema, config);
  AddStoreKeys(schema, config);
  AddRetentionKeys(schema, config);
  AddReplicationKeys(schema, config);
  AddDLedgerKeys(schema, config);
  AddControllerKeys(schema, config);
  AddSiteKeys(schema, config);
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
