#include "broker/takeover.h"

#include <fmt/format.h>

#include <string>

#include "broker/apache_leftovers.h"
#include "runtime/remove_file.h"
#include "store/checkpoint.h"

namespace rmq::broker {
namespace {

constexpr std::string_view kTakeoverFile = "takeover";

}  // namespace

Takeover Takeover::Begin(Context& ctx, runtime::Runtime& runtime, const BrokerConfig& config) {
  const auto root = runtime.files().OpenDirectory(ctx, config.store_root, /*create=*/false);
  if (!root.has_value()) return {runtime, config, /*pending=*/false};
  if (HasApachesUsers(ctx, **root)) {
    RMQ_LOG(
        runtime.log(), kWarn, "broker",
        "{}/config/users and acls hold users and policies of Apache's broker, which this broker "
        "can't read. Start Apache's broker on a copy of the store, bring them over with mqadmin "
        "copyUser and copyAcl, and remove the two directories",
        config.store_root);
  }
  const auto checkpoint =
      store::ReadCheckpoint(ctx, **root, config.mapped_file_size_commit_log).value_or(std::nullopt);
  const bool is_apaches = checkpoint.has_value() && !checkpoint->positions.has_value();
  const auto mode = is_apaches ? runtime::OpenMode::kCreate : runtime::OpenMode::kRead;
  const bool is_marked = (*root)->Open(ctx, kTakeoverFile, mode).has_value();
  return {runtime, config, is_apaches || is_marked};
}

Result<void> Takeover::Check(Context& ctx, store::MessageStore& store, Metadata& metadata,
                             DroppedMessages& dropped) const {
  const bool has_apaches_offsets =
      metadata.offsets().origin() == StateMachine::Origin::kFileWithoutOffset;
  // Killed within seconds of its first message, Apache's broker leaves the checkpoint as it was.
  if (!pending_ && !(has_apaches_offsets && store.was_aborted())) return {};
  RMQ_TRY(const auto root,
          runtime_.files().OpenDirectory(ctx, config_.store_root, /*create=*/false));
  if (!pending_) RMQ_TRY(root->Open(ctx, kTakeoverFile, runtime::OpenMode::kCreate));
  RMQ_TRY(const std::vector<Leftover> leftovers, FindLeftovers(ctx, *root, store));
  std::string all;
  for (const Leftover& leftover : leftovers) {
    all += fmt::format(" {}. {}.", leftover.what, leftover.way_out);
  }
  if (config_.is_replica()) {
    if (!all.empty()) {
      RMQ_LOG(runtime_.log(), kWarn, "broker",
              "as a master this broker would not deliver all that Apache's has left.{}", all);
    }
  } else if (config_.accept_data_loss) {
    for (const Leftover& leftover : leftovers) {
      RMQ_LOG(runtime_.log(), kWarn, "broker", "acceptDataLoss=true: {}", leftover.what);
      if (leftover.lost_count == 0) continue;
      dropped.Report(
          DropReason::kLeftByApache,
          {.topic = leftover.topic, .detail = leftover.what, .count = leftover.lost_count});
    }
  } else if (!all.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} has messages that only Apache's broker delivers.{} Apache's broker "
                            "can still open this store. To go on here nevertheless, start once "
                            "with acceptDataLoss=true",
                            config_.store_root, all));
  }
  RMQ_TRY(const std::vector<QueueChange> popped,
          FindPoppedMessages(ctx, *root, store, metadata.offsets()));
  // Leases from an earlier time with this broker are older than Apache's offsets. The checkpoint
  // does not prove that they are stale: a torn one of ours looks like Apache's (STORE-53).
  const bool has_stale_leases = has_apaches_offsets && !metadata.leases().all().empty();
  if (!popped.empty() || has_stale_leases) RMQ_TRY(metadata.ReplaceLeases(ctx, popped));
  return runtime::RemoveDurably(ctx, *root, kTakeoverFile);
}

}  // namespace rmq::broker
