#include "broker/admin/usage_report.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <tuple>

#include "base/time.h"
#include "broker/expiry/topic_readers.h"
#include "config/limit_lists.h"
#include "store/kept/extracts.h"
#include "store/message_store.h"
#include "wire/inspection.h"
#include "wire/light_queues.h"
#include "wire/remoting_command.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostListedShares = 1000;
constexpr size_t kMostMeasuredShares = 100;
constexpr seconds kRecountForReport{1};

}  // namespace

// What is not recounted in time shows among the other bytes.
void UsageReport::Refresh(Context& ctx) {
  Context timed = ctx.WithTimeout(kRecountForReport);
  static_cast<void>(recorder_.Recount(timed));
  metadata_.stored_bytes().Settle();
}

std::vector<wire::DiskShare> UsageReport::SharesOf(ByteOwner owner) {
  const ByteCounts& counts = metadata_.stored_bytes().CountsOf(owner);
  const ByteCounts::Horizon horizon = metadata_.stored_bytes().HorizonNow();
  std::vector<wire::DiskShare> shares;
  for (const auto& [name, portions] : counts.all()) {
    const ByteCounts::Sums sums = counts.SumsOf(name, horizon);
    if (sums.on_disk == 0) continue;
    shares.push_back({.name = name, .bytes = sums.on_disk, .retained_bytes = sums.retained});
  }
  std::ranges::sort(shares, [](const wire::DiskShare& a, const wire::DiskShare& b) {
    return std::tie(b.bytes, a.name) < std::tie(a.bytes, b.name);
  });
  shares.resize(std::min(shares.size(), kMostListedShares));
  config::LiveLimits limits(config::kStoredByteLimits, config_.access.stored_byte_limits);
  limits.Refresh();
  for (wire::DiskShare& share : shares) share.limit = limits.Find(LimitKeyOf(owner, share.name));
  return shares;
}

// The consumer group that is furthest behind in any queue. Empty: none holds the topic.
std::string UsageReport::HolderOf(const std::string& topic) {
  const TopicReaders all(metadata_);
  std::optional<TopicReaders::Readers> readers = all.Of(topic);
  if (!readers.has_value()) return {};
  std::pair<int64_t, std::string> furthest;
  for (const store::QueueInfo& queue : metadata_.store().Queues(topic)) {
    const KeepDemand demand = all.DemandIn(queue, *readers);
    if (demand.always < queue.max.value)
      furthest = std::max(furthest, {queue.max.value - demand.always, demand.holder});
  }
  return furthest.second;
}

// KEPT-40. Lite topics are listed as one row, under their prefix.
Result<std::vector<wire::KeptShare>> UsageReport::KeptShares(Context& ctx) {
  const store::Extracts& extracts = metadata_.store().extracts();
  std::map<std::string, int64_t> bytes;
  for (const auto& [begin, file] : store::Extracts::Files(extracts.files())) {
    for (const store::ExtractRun& run : file->contents().runs) {
      const std::string_view parent = wire::ParentOfLiteQueue(run.topic);
      if (const int64_t visible = extracts.VisibleBytesOf(run); visible > 0) {
        bytes[parent.empty() ? run.topic : wire::LiteQueueName(parent, "")] += visible;
      }
      RMQ_TRY(ctx.Pace());
    }
  }
  std::vector<wire::KeptShare> shares;
  shares.reserve(bytes.size());
  for (const auto& [topic, count] : bytes) shares.push_back({.topic = topic, .bytes = count});
  std::ranges::stable_sort(shares, std::greater(), &wire::KeptShare::bytes);
  shares.resize(std::min(shares.size(), kMostListedShares));
  for (wire::KeptShare& share : shares) {
    share.group = HolderOf(share.topic);
    RMQ_TRY(ctx.AwaitTurn());
  }
  return shares;
}

Answer UsageReport::Inspect(Context& ctx, Request& request) {
  RMQ_TRY(std::vector<wire::KeptShare> kept, KeptShares(ctx));
  Refresh(ctx);
  const store::StoreStats stats = metadata_.store().Stats();
  wire::DiskUsage usage{.log_bytes = stats.written_offset - stats.min_offset,
                        .topics = SharesOf(ByteOwner::kTopic),
                        .users = SharesOf(ByteOwner::kUser),
                        .kept = std::move(kept)};
  usage.refusals.append_range(metadata_.stored_bytes().refusals() | std::views::values);
  usage.other_bytes = usage.log_bytes;
  for (const wire::DiskShare& topic : usage.topics) {
    usage.other_bytes = std::max<int64_t>(usage.other_bytes - topic.bytes, 0);
  }
  wire::RemotingCommand response = request.OkWithJson(usage);
  response.ext_fields.Set(wire::kInspectField, wire::kInspectDiskUsage);
  return response;
}

void UsageReport::Measure(Context& ctx, metrics::Page& page) {
  Refresh(ctx);
  std::vector<wire::DiskShare> topics = SharesOf(ByteOwner::kTopic);
  std::erase_if(topics, [this](const wire::DiskShare& topic) {
    return metadata_.topics().Find(topic.name) == nullptr;
  });
  const auto add = [](metrics::Family& family, const char* label,
                      const std::vector<wire::DiskShare>& shares) {
    for (size_t i = 0; i < std::min(shares.size(), kMostMeasuredShares); ++i) {
      family.Add(shares[i].bytes, metrics::Labels({{label, shares[i].name}}));
    }
  };
  add(page.Gauge("rocketmq_storage_topic_bytes", "Bytes in the log, of the 100 largest topics."),
      "topic", topics);
  add(page.Gauge("rocketmq_storage_user_bytes", "Bytes in the log, of the 100 largest users."),
      "user", SharesOf(ByteOwner::kUser));
  std::vector<wire::KeptShare> kept = KeptShares(ctx).value_or({});
  metrics::Family& family =
      page.Gauge("rocketmq_storage_kept_bytes",
                 "Bytes that have outlived their log files, of the 100 largest topics.");
  for (const wire::KeptShare& share : kept | std::views::take(kMostMeasuredShares)) {
    family.Add(share.bytes,
               metrics::Labels({{"topic", share.topic}, {"consumer_group", share.group}}));
  }
  page.Gauge("rocketmq_storage_refused_topics",
             "Topics that take no sends since they keep too much.")
      .Add(std::ssize(metadata_.stored_bytes().refusals()));
}

}  // namespace rmq::broker
