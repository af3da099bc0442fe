#include "broker/admin/config_admin.h"

#include <fmt/format.h>

#include <map>
#include <string>

#include "base/version.h"
#include "store/replicated_log.h"
#include "wire/admin_headers.h"
#include "wire/data_version.h"
#include "wire/mq_version.h"
#include "wire/route_data.h"

namespace rmq::broker {

Answer ConfigAdmin::ReadConfigText(Request& request) {
  wire::RemotingCommand response = request.Ok();
  settings_.Show(request.command(), response);
  wire::EncodeHeader(
      wire::GetBrokerConfigResponseHeader{.version = wire::ToJson(topics_.data_version())},
      response.ext_fields);
  return response;
}

// BROKER-40.
Answer ConfigAdmin::UpdateConfig(Context& ctx, Request& request) {
  auto [code, remark] =
      sharing_.Update(ctx, request.command().body.text(), replication_, request.changed_values());
  return request.Refuse(code, std::move(remark));
}

namespace {

std::string Percent(uint64_t used, uint64_t total) {
  return fmt::format("{:.6f}",
                     total == 0 ? 0 : static_cast<double>(used) / static_cast<double>(total));
}

std::string Gigabytes(uint64_t bytes) {
  return fmt::format("{:.1f} GiB", static_cast<double>(bytes) / (1 << 30));
}

void DescribeDisk(const BrokerConfig& config, const runtime::DiskSpace& space,
                  const runtime::DiskSpace& of_root, std::map<std::string, std::string>& t) {
  const std::string ratio = Percent(space.total_bytes - space.available_bytes, space.total_bytes);
  t["commitLogDiskRatio"] = ratio;
  t["consumeQueueDiskRatio"] =
      Percent(of_root.total_bytes - of_root.available_bytes, of_root.total_bytes);
  const std::string& path = config.store_commit_log_path;
  t["commitLogDiskRatio_" + (path.empty() ? config.store_root + "/commitlog" : path)] = ratio;
  t["commitLogDirCapacity"] = fmt::format("Total : {}, Free : {}.", Gigabytes(space.total_bytes),
                                          Gigabytes(space.available_bytes));
}

// Requests wait in no queue here but for the store: these are its size and the bounds as
// configured.
void DescribeQueues(const BrokerConfig& config, const config::ConfigSchema& schema,
                    std::map<std::string, std::string>& t) {
  for (const std::string_view pool : {"pull", "litePull", "query", "ack"}) {
    t[fmt::format("{}ThreadPoolQueueSize", pool)] = "0";
    t[fmt::format("{}ThreadPoolQueueHeadWaitTimeMills", pool)] = "0";
  }
  t["EndTransactionQueueSize"] = "0";
  t["sendThreadPoolQueueCapacity"] = fmt::to_string(config.send_queue_capacity);
  for (const auto& [shown, key] :
       {std::pair{"pullThreadPoolQueueCapacity", "pullThreadPoolQueueCapacity"},
        std::pair{"litePullThreadPoolQueueCapacity", "litePullThreadPoolQueueCapacity"},
        std::pair{"queryThreadPoolQueueCapacity", "queryThreadPoolQueueCapacity"},
        std::pair{"ackThreadPoolQueueCapacity", "ackThreadPoolQueueCapacity"},
        std::pair{"EndTransactionThreadPoolQueueCapacity", "endTransactionPoolQueueCapacity"}}) {
    const config::ConfigKey* found = schema.Find(key);
    t[shown] = found == nullptr ? "0" : found->text;
  }
}

void DescribeStore(const store::StoreStats& stats, std::map<std::string, std::string>& t) {
  t["commitLogMinOffset"] = fmt::to_string(stats.min_offset.value);
  t["commitLogMaxOffset"] = fmt::to_string(stats.readable_offset.value);
  t["dispatchBehindBytes"] = fmt::to_string(stats.dispatch_behind_bytes);
  t["dispatchMaxBuffer"] = "0";
  // Java's word for "there is no transient store pool".
  t["remainTransientStoreBufferNumbs"] = "2147483647";
  t["remainHowManyDataToFlush"] = fmt::format("{} B", stats.written_offset - stats.flushed_offset);
  t["putMessageTimesTotal"] = fmt::to_string(stats.put_count);
  t["putMessageSizeTotal"] = fmt::to_string(stats.put_bytes);
  t["putMessageFailedTimes"] = fmt::to_string(stats.put_failed_count);
  t["putMessageAverageSize"] = fmt::format(
      "{:.2f}", stats.put_count == 0
                    ? 0
                    : static_cast<double>(stats.put_bytes) / static_cast<double>(stats.put_count));
  t["getMessageEntireTimeMax"] = "0";
  // Not Apache's: parts of the log that had been promised and are damaged (STORE-75).
  t["damagedRanges"] = fmt::to_string(stats.damaged_range_count);
  t["damagedBytes"] = fmt::to_string(stats.damaged_bytes);
  // Queues whose files can't be written (STORE-94).
  t["unwrittenQueues"] = fmt::to_string(stats.unwritten_queue_count);
}

// Not Apache's: what an operator wants to know when a disk fills up (RETAIN-7).
void DescribeRetention(const DroppedMessages& dropped, const store::StoreStats& stats,
                       std::map<std::string, std::string>& t) {
  t["diskFull"] = stats.disk_full ? "true" : "false";
  t["expiredCommitLogFiles"] = fmt::to_string(stats.expired_file_count);
  t["forciblyDeletedCommitLogFiles"] = fmt::to_string(stats.forced_file_count);
  t["unreadMessagesExpired"] = fmt::to_string(dropped.count(DropReason::kExpiredUnread));
  t["unreadMessagesForciblyDeleted"] = fmt::to_string(dropped.count(DropReason::kDeletedUnread));
}

// Not Apache's (SPACE-10).
void DescribeSpace(const store::SpaceReport& report, std::map<std::string, std::string>& t) {
  t["diskFullInSeconds"] = fmt::to_string(report.time_until_short.value_or(seconds(-1)).count());
  t["diskOldestFile"] = report.oldest_file;
  if (!report.advice.empty()) t["diskAdvice"] = report.advice;
}

}  // namespace

Result<wire::KVTable> ConfigAdmin::RuntimeInfo(Context& ctx) {
  const store::StoreStats stats = store_.Stats();
  wire::KVTable body;
  auto& t = body.table;
  t["brokerVersion"] = fmt::to_string(wire::kOurVersion);
  t["brokerVersionDesc"] = "V5_4_0";
  t["serverVersion"] = kVersion;  // Not Apache's: the release of this program.
  t["brokerActive"] = "true";
  t["startAcceptSendRequestTimeStamp"] =
      fmt::to_string(self_.config.start_accept_send_request_time);
  RMQ_TRY(const runtime::DiskSpace space, store_.Space(ctx));
  RMQ_TRY(const auto of_root, self_.runtime.files().Space(ctx, self_.config.store_root));
  DescribeDisk(self_.config, space, of_root, t);
  const auto earliest = store_.EarliestStoreTime(ctx);
  t["earliestMessageTimeStamp"] = fmt::to_string(earliest.has_value() ? earliest->ms : -1);
  DescribeStore(stats, t);
  DescribeRetention(stats_.dropped, stats, t);
  DescribeSpace(store_.log().disk().Report(), t);
  DescribeQueues(self_.config, settings_.schema(), t);
  stats_.broker.Describe(stats, ctx.Now(), t);
  replication_.Describe(t);
  return body;
}

std::map<std::string, std::string> ConfigAdmin::StoreStatus() {
  const store::StoreStats stats = store_.Stats();
  std::map<std::string, std::string> t{
      {"msgPutTotalTodayNow", fmt::to_string(stats.put_count)},
      {"msgGetTotalTodayNow", fmt::to_string(stats.get_message_count)},
      {"brokerVersionDesc", wire::MqVersionName(wire::kOurVersion)}};
  DescribeStore(stats, t);
  DescribeRetention(stats_.dropped, stats, t);
  DescribeSpace(store_.log().disk().Report(), t);
  return t;
}

}  // namespace rmq::broker
