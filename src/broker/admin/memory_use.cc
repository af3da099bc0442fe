#include "broker/admin/memory_use.h"

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "remoting/memory_share.h"

namespace rmq::broker {
namespace {

struct ShareUse {
  std::string_view label;
  std::string_view row;
  size_t used_bytes;
  size_t limit_bytes;
};

std::array<ShareUse, 5> UseOfShares(remoting::MemoryBudget& memory) {
  const auto use = [](std::string_view label, std::string_view row, const auto& share) {
    return ShareUse{label, row, share.used_bytes(), share.limit_bytes()};
  };
  return {use("large_requests", "largeRequestBytes", *memory.frames()->large),
          use("medium_requests", "mediumRequestBytes", *memory.frames()->medium),
          use("small_sends", "smallSendBytes", memory.small_sends()),
          use("long_polls", "longPollBytes", memory.long_polls()),
          use("responses", "responseBytes", memory.responses())};
}

}  // namespace

void DescribeMemory(remoting::MemoryBudget& memory, std::map<std::string, std::string>& status) {
  for (const ShareUse& share : UseOfShares(memory)) {
    status[fmt::format("inUse_{}", share.row)] = fmt::to_string(share.used_bytes);
  }
  status["inUse_waitsForMemory"] = fmt::to_string(memory.frames()->waiting_count());
}

void MeasureMemory(remoting::MemoryBudget& memory, metrics::Page& page) {
  metrics::Family& used =
      page.Gauge("rocketmq_memory_used_bytes", "Bytes in use of a share of the memory budget.");
  metrics::Family& limit =
      page.Gauge("rocketmq_memory_limit_bytes", "The size of a share of the memory budget.");
  for (const ShareUse& share : UseOfShares(memory)) {
    used.Add(static_cast<int64_t>(share.used_bytes), metrics::Labels({{"share", share.label}}));
    limit.Add(static_cast<int64_t>(share.limit_bytes), metrics::Labels({{"share", share.label}}));
  }
  page.Gauge("rocketmq_memory_waiting_requests", "Requests that are not read for lack of memory.")
      .Add(static_cast<int64_t>(memory.frames()->waiting_count()));
}

}  // namespace rmq::broker
