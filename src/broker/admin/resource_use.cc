#include "broker/admin/resource_use.h"

#include <fmt/format.h>

#include "wire/request_code.h"

namespace rmq::broker {

void DescribeSendTimes(const remoting::RequestStats& requests,
                       std::map<std::string, std::string>& status) {
  using enum wire::RequestCode;
  int64_t count = 0;
  int64_t micros = 0;
  for (const auto& [kind, times] : requests.times()) {
    const auto code = static_cast<wire::RequestCode>(kind.request_code);
    if (code != kSendMessage && code != kSendMessageV2 && code != kSendBatchMessage) continue;
    count += times.count();
    micros += times.sum;
  }
  status["sendRequestsTotal"] = fmt::to_string(count);
  status["sendMicrosTotal"] = fmt::to_string(micros);
}

void DescribeProcess(Context& ctx, const BrokerConfig& config,
                     std::map<std::string, std::string>& status) {
  const auto read = config.metrics.read_process_usage;
  if (!read) return;
  std::optional<ProcessUsage> usage;
  ctx.executor().Offload(ctx, [&] { usage = read(); });
  if (!usage.has_value()) return;
  status["processCpuMicros"] = fmt::to_string(usage->processor_time / microseconds(1));
  status["processResidentBytes"] = fmt::to_string(usage->resident_bytes);
}

}  // namespace rmq::broker
