// UsageReport shows the bytes on disk by topic and by user, to operators and to Prometheus. One
// executor. Rules: USAGE-6, USAGE-7.
#pragma once

#include <vector>

#include "broker/common/answers.h"
#include "broker/config/broker_config.h"
#include "broker/intake/usage_recorder.h"
#include "broker/tables/metadata.h"
#include "metrics/page.h"
#include "runtime/context.h"
#include "wire/disk_usage.h"

namespace rmq::broker {

class UsageReport {
 public:
  // All outlive it.
  UsageReport(const BrokerConfig& config, Metadata& metadata, UsageRecorder& recorder)
      : config_(config), metadata_(metadata), recorder_(recorder) {}

  Answer Inspect(Context& ctx, Request& request);
  void Measure(Context& ctx, metrics::Page& page);

 private:
  void Refresh(Context& ctx);
  // The 1,000 largest, the largest first.
  std::vector<wire::DiskShare> SharesOf(ByteOwner owner);
  Result<std::vector<wire::KeptShare>> KeptShares(Context& ctx);
  std::string HolderOf(const std::string& topic);

  const BrokerConfig& config_;
  Metadata& metadata_;
  UsageRecorder& recorder_;
};

}  // namespace rmq::broker
