#include "store/timer/timer_standby.h"

#include "runtime/remove_file.h"
#include "runtime/replace_file.h"
#include "store/first_behind.h"
#include "wire/name_rules.h"

namespace rmq::store {

Result<void> TimerStandby::Begin(Context& ctx) {
  saved_.reset();
  RMQ_TRY(const auto config, files_.OpenDirectory(ctx, options_.root + "/config", /*create=*/true));
  const auto read = ReadTimerCheckpoint(ctx, *config);
  if (!read.has_value()) return Forget(ctx);
  const std::optional<TimerCheckpoint>& last = *read;
  return last.has_value() && last->own.has_value() && last->log_end > 0 ? Forget(ctx)
                                                                        : Result<void>();
}

Result<void> TimerStandby::WaitFrom(Context& ctx, CommitLogOffset oldest) {
  const std::optional<QueueOffset> max = store_.MaxOffset(wire::kTimerTopic, 0);
  if (!max.has_value() || saved_ == oldest) return {};
  RMQ_TRY(const QueueOffset first, FirstBehind(ctx, store_, wire::kTimerTopic, 0, oldest, *max));
  const TimerCheckpoint::Own own{.delivered_from = oldest,
                                 .precision_ms = options_.precision.count()};
  RMQ_TRY(Replace(ctx, EncodeTimerCheckpoint(
                           {.queue_offset = first, .master_queue_offset = first, .own = own})));
  saved_ = oldest;
  return {};
}

Result<void> TimerStandby::Replace(Context& ctx, std::string_view checkpoint) {
  saved_.reset();
  RMQ_TRY(const auto root, files_.OpenDirectory(ctx, options_.root, /*create=*/false));
  RMQ_TRY(runtime::RemoveDurably(ctx, *root, kTimerWheelFile));
  RMQ_TRY(const auto config, root->OpenDirectory(ctx, "config", /*create=*/true));
  return runtime::ReplaceFile(ctx, *config, kTimerCheckpointFile, checkpoint,
                              runtime::OldFile::kGoes);
}

}  // namespace rmq::store
