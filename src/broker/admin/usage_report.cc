#include "broker/admin/usage_report.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>

#include "base/time.h"
#include "config/limit_lists.h"
#include "store/message_store.h"
#include "wire/inspection.h"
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

Answer UsageReport::Inspect(Context& ctx, Request& request) {
  Refresh(ctx);
  const store::StoreStats stats = metadata_.store().Stats();
  wire::DiskUsage usage{.log_bytes = stats.written_offset - stats.min_offset,
                        .topics = SharesOf(ByteOwner::kTopic),
                        .users = SharesOf(ByteOwner::kUser)};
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
}

}  // namespace rmq::broker
