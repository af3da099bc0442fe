#include "broker/takeover.h"

#include <fmt/format.h>

#include <string>

#include "broker/apache_leftovers.h"
#include "runtime/remove_file.h"

namespace rmq::broker {
namespace {

// Each sentence has a blank in front of it.
std::string DescribeLeftovers(const StoreOrigin& origin, Leftover::Kind kind) {
  std::string text;
  for (const Leftover& leftover : origin.leftovers) {
    if (leftover.kind == kind) text += fmt::format(" {}. {}.", leftover.what, leftover.way_out);
  }
  return text;
}

}  // namespace

Result<Takeover> Takeover::Check(Context& ctx, runtime::Runtime& runtime,
                                 const BrokerConfig& config) {
  RMQ_TRY(StoreOrigin origin, InspectStore(ctx, runtime.files(), config));
  const std::string formats = DescribeLeftovers(origin, Leftover::Kind::kFormat);
  if (!formats.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} is a store of Apache's that this broker can't open as it is.{} "
                            "Nothing was changed",
                            config.store_root, formats));
  }
  const std::string messages = DescribeLeftovers(origin, Leftover::Kind::kMessages);
  if (!messages.empty() && !config.is_replica() && !config.accept_data_loss) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} has messages that only Apache's broker delivers.{} Nothing was "
                            "changed. To go on here nevertheless, start once with "
                            "acceptDataLoss=true",
                            config.store_root, messages));
  }
  for (const Leftover& leftover : origin.leftovers) {
    if (leftover.kind == Leftover::Kind::kNotice) {
      RMQ_LOG(runtime.log(), kWarn, "broker", "{}: {}. {}", config.store_root, leftover.what,
              leftover.way_out);
    } else if (!config.is_replica()) {
      RMQ_LOG(runtime.log(), kWarn, "broker", "acceptDataLoss=true: {}", leftover.what);
    }
  }
  if (!messages.empty() && config.is_replica()) {
    RMQ_LOG(runtime.log(), kWarn, "broker",
            "as a master this broker would not deliver all that Apache's has left.{}", messages);
  }
  return Takeover(runtime, config, std::move(origin));
}

void Takeover::Begin(Context& ctx) const {
  if (!origin_.awaits_takeover) return;
  const auto root = runtime_.files().OpenDirectory(ctx, config_.store_root, /*create=*/false);
  if (!root.has_value()) return;
  static_cast<void>((*root)->Open(ctx, kTakeoverFile, runtime::OpenMode::kCreate));
}

Result<void> Takeover::Finish(Context& ctx, store::MessageStore& store, Metadata& metadata,
                              DroppedMessages& dropped) const {
  for (const Leftover& leftover : origin_.leftovers) {
    if (config_.is_replica() || leftover.lost_count == 0) continue;
    dropped.Report(
        DropReason::kLeftByApache,
        {.topic = leftover.topic, .detail = leftover.what, .count = leftover.lost_count});
  }
  const bool has_apaches_offsets =
      metadata.cursors().origin() == StateMachine::Origin::kFileWithoutOffset;
  // Killed within seconds of its first message, Apache's broker leaves the checkpoint as it was.
  if (!origin_.awaits_takeover && !(has_apaches_offsets && store.was_aborted())) return {};
  RMQ_TRY(const auto root,
          runtime_.files().OpenDirectory(ctx, config_.store_root, /*create=*/false));
  if (!origin_.awaits_takeover) RMQ_TRY(root->Open(ctx, kTakeoverFile, runtime::OpenMode::kCreate));
  RMQ_TRY(const std::vector<QueueChange> popped,
          FindPoppedMessages(ctx, *root, store, metadata.cursors()));
  // Leases from an earlier time with this broker are older than Apache's offsets. The checkpoint
  // does not prove that they are stale: a torn one of ours looks like Apache's (STORE-53).
  const bool has_stale_leases = has_apaches_offsets && !metadata.cursors().popped().empty();
  if (!popped.empty() || has_stale_leases) RMQ_TRY(metadata.ReplaceLeases(ctx, popped));
  return runtime::RemoveDurably(ctx, *root, kTakeoverFile);
}

}  // namespace rmq::broker
