#include "console/status_keys.h"

#include <utility>

namespace rmq::console {
namespace {

// The first that fits counts.
// clang-format off
constexpr StatusKey kStatusKeys[] = {
    {"bootTimestamp", "Broker", "When it was started, in ms since 1970"},
    {"runtime", "Broker", "How long it has run"},
    {"brokerActive", "Broker", "Whether it serves"},
    {"draining", "Broker", "Its replica group is being drained"},
    {"brokerVersion", "Broker", "The version of Apache RocketMQ that it speaks"},
    {"serverVersion", "Broker", "The release of rocketmq-cpp that it runs"},
    {"startAcceptSendRequestTimeStamp", "Broker", "It takes no messages before this time"},
    {"processCpuMicros", "Broker", "CPU time of its process since the start, in µs"},
    {"processResidentBytes", "Broker", "Memory that its process holds"},
    {"commitLogDiskRatio", "Disk", "Part of the log's disk that is in use"},
    {"consumeQueueDiskRatio", "Disk", "Part of the queues' disk that is in use"},
    {"commitLogDirCapacity", "Disk", "Size and free space of the log's disk"},
    {"fileReservedTime", "Disk", "Hours for which messages are kept"},
    {"diskFullInSeconds", "Disk", "Time until the disk is full; -1: never"},
    {"diskFull", "Disk", "Messages are refused for lack of space"},
    {"disk", "Disk", "How to free space"},
    {"expiredCommitLogFiles", "Disk", "Log files deleted for their age since the start"},
    {"forciblyDeletedCommitLogFiles", "Disk", "Log files deleted early, for lack of space"},
    {"unreadMessages", "Disk", "Messages that were deleted before a consumer group had read them"},
    {"commitLogMinOffset", "Store", "Position of the oldest byte of the log"},
    {"commitLogMaxOffset", "Store", "Position behind the newest readable message"},
    {"earliestMessageTimeStamp", "Store", "When the oldest message was stored"},
    {"dispatchBehindBytes", "Store", "Bytes of the log that are in no queue yet"},
    {"remainHowManyDataToFlush", "Store", "Written and not yet synced"},
    {"damaged", "Store", "Parts of the log that can't be read any more"},
    {"unwrittenQueues", "Store", "Queues whose files can't be written"},
    {"pageCacheLockTimeMills", "Store", "How long the oldest write has been under way"},
    {"putTps", "Sending", "Messages stored a second, over 10 s, 1 min and 10 min"},
    {"putLatency", "Sending", "99 % or 99.9 % of sends took at most so many ms"},
    {"putMessageDistributeTime", "Sending", "Sends of a minute by how long they took"},
    {"putMessageEntireTimeMax", "Sending", "The longest send since the start, in ms"},
    {"putMessageFailedTimes", "Sending", "Messages that could not be stored"},
    {"putMessageTimesTotal", "Sending", "Messages stored since the start"},
    {"putMessageSizeTotal", "Sending", "Bytes stored since the start"},
    {"putMessageAverageSize", "Sending", "Bytes of a stored message, on average"},
    {"msgPutTotal", "Sending", "Messages stored from the start until then"},
    {"sendRequestsTotal", "Sending", "Send requests that it has responded to"},
    {"sendMicrosP99", "Sending", "99 % of the sends of 10 s took at most so many µs"},
    {"sendMicrosTotal", "Sending", "Time that all sends have taken, in µs"},
    {"sendThreadPool", "Sending", "Sends that wait for the store"},
    {"getFoundTps", "Consuming", "Pulls a second that found messages, over 10 s, 1 min and 10 min"},
    {"getMissTps", "Consuming", "Pulls a second that found none"},
    {"getTotalTps", "Consuming", "All pulls a second"},
    {"getTransfer", "Consuming", "Messages handed out a second"},
    {"msgGetTotal", "Consuming", "Messages handed out from the start until then"},
    {"timerCongestNum", "Waiting", "Messages that wait for their time"},
    {"timerDueWithin", "Waiting", "Timed messages that are due within so many seconds"},
    {"timerReadBehind", "Waiting", "Seconds by which timed messages are late"},
    {"timerOffsetBehind", "Waiting", "Timed messages that are not in the wheel yet"},
    {"timer", "Waiting", "Timed messages taken in or delivered a second"},
    {"scheduleMessageOffset", "Waiting", "For a delay level, the next offset to deliver and the end of its queue"},
    {"transactionsOpen", "Waiting", "Half messages whose transaction has not ended"},
    {"droppedMessages", "Dropped messages", "Messages that it has dropped or dead-lettered since its start"},
    {"accessRefusals.", "Access control", "Ongoing refusals, by consumer group, reason and user"},
    {"accessRefusals", "Access control", "Requests that it has refused since its start"},
    {"catalog", "Catalog", "Whether its replica group leads or follows the catalog of the cluster"},
    {"haEpochs", "Replication", "Term and first position of the last masters' parts of the log"},
    {"dLeger", "Replication", "The members of the replica group, as this member sees them"},
    {"brokerControllerId", "Replication", "Its id in controller mode"},
    {"masterEpoch", "Replication", "The latest term that it knows"},
    {"syncStateSet", "Replication", "The ids of the brokers that each send waits for"},
    {"inUse_", "In use", "How many of these it holds now"},
    {"longestStep", "Requests", "The longest time for which its main thread did one thing"},
    {"request_", "Requests", "How many there were, how many were refused, how long they took"},
};

constexpr std::pair<std::string_view, std::string_view> kDropReasons[] = {
    {"transaction_given_up", "No producer ended the transaction. The message is in TRANS_CHECK_MAX_TIME_TOPIC"},
    {"commit_after_rollback", "A commit came for a transaction that had been rolled back"},
    {"unreadable", "A waiting message is corrupt, or its file is gone"},
    {"undeliverable", "A waiting message names no valid topic, or its copy can't be stored"},
    {"expired_unread", "Messages expired that a consumer group had not read"},
    {"purged_unread", "A topic was purged of messages that a consumer group had not read"},
    {"deleted_unread", "The disk was nearly full, and messages were deleted that a consumer group had not read"},
    {"dead_lettered", "A consumer group used up its retries. The message is among its dead letters"},
    {"no_retry_queue", "A consumer group without retry queues failed to consume the message"},
    {"oneway_refused", "A one-way send was refused. Its producer gets no response"},
    {"no_member_selects", "The message waited for a member that selects it, and none is left"},
    {"left_by_apache", "The message waited in state that only Apache's broker reads"},
};
// clang-format on

}  // namespace

StatusKey DescribeStatusKey(std::string_view key) {
  for (const StatusKey& known : kStatusKeys) {
    if (key.starts_with(known.begin)) return known;
  }
  return {.section = "Other"};
}

std::string_view DescribeDropReason(std::string_view reason) {
  for (const auto& [known, meaning] : kDropReasons) {
    if (known == reason) return meaning;
  }
  return {};
}

}  // namespace rmq::console
