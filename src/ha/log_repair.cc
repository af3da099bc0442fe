#include "ha/log_repair.h"

#include <fmt/format.h>

#include "base/marks.h"

namespace rmq::ha {
namespace {

constexpr seconds kRepairTimeout{3};
constexpr seconds kRepairInterval{5};

Result<void> RepairRange(Context& ctx, Node& node, const std::string& address,
                         const store::LogDamage::Range& range) {
  RMQ_TRY(Link link, node.authenticator.Connect(ctx, address, kRepairTimeout));
  RMQ_TRY(const Reply described, link.Call(ctx, node.MakeRequest(RequestType::kDescribe)));
  const std::optional<CommonPrefix> common = FindCommonPrefix(node.history(), described.log);
  if (!common.has_value() || common->end < range.to.value ||
      described.log.begin > range.from.value) {
    return Fail(ErrorCode::kNotFound, "it does not have that range");
  }
  Request request = node.MakeRequest(RequestType::kFetch);
  request.epoch_id = described.log.last().id;
  request.until = range.to.value;
  std::string bytes;
  for (CommitLogOffset at = range.from; at < range.to;) {
    request.end = at.value;
    request.from = at.value + std::ssize(bytes);
    RMQ_TRY(const Reply reply, link.Call(ctx, request));
    if (reply.body.empty()) {
      return Fail(ErrorCode::kCorruption, "the range does not end at a record boundary");
    }
    bytes += reply.body.text();
    RMQ_TRY(const size_t taken, node.log.Mend(ctx, at, AsBytes(bytes)));
    bytes.erase(0, taken);
    at = at + static_cast<int64_t>(taken);
  }
  return {};
}

void RepairFromAny(Context& ctx, Node& node, const std::vector<std::string>& others,
                   const store::LogDamage::Range& range) {
  for (const std::string& address : others) {
    const Result<void> repaired = RepairRange(ctx, node, address, range);
    const std::string what =
        fmt::format("the corrupt range of the log from {} to {}", range.from.value, range.to.value);
    if (repaired.has_value()) {
      RMQ_REACHED("ha: a corrupt range of the log is fetched from a replica");
      RMQ_LOG(node.runtime.log(), kWarn, "ha", "{} was repaired from {}", what, address);
      return;
    }
    RMQ_LOG(node.runtime.log(), kInfo, "ha", "{} could not be repaired from {}: {}", what, address,
            repaired.error().ToString());
  }
}

}  // namespace

void RepairFromReplicas(Context& ctx, Node& node, const Mode& mode) {
  while (node.log.WaitForDamage(ctx).has_value()) {
    const std::vector<std::string> others = mode.Others();
    for (const store::LogDamage::Range& range : node.log.damage()) {
      RepairFromAny(ctx, node, others, range);
    }
    if (!node.log.damage().empty() && !ctx.SleepFor(kRepairInterval).has_value()) return;
  }
}

}  // namespace rmq::ha
