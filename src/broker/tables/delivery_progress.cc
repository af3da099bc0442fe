#include "broker/tables/delivery_progress.h"

#include <utility>

#include "base/sim_assert.h"
#include "store/files/state_file.h"
#include "store/replicated_log.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr store::StateFile kDelaysFile{"delayOffset.json", store::StateFile::Policy::kSnapshot};
// A new master looks for copies in at most so much of a log in which nothing was delivered.
constexpr int64_t kMostLogBetweenRecords = 64 << 20;

// Empty: no timer waits.
std::optional<int64_t> OldestWaitingTimer(const Deliveries& deliveries) {
  return deliveries.oldest_timer < deliveries.log_end ? deliveries.oldest_timer : std::nullopt;
}

}  // namespace

Result<wire::DelayOffsetSerializeWrapper> ReadDelayProgress(Context& ctx, runtime::Log& log,
                                                            runtime::Directory& config) {
  // Without a file, copies may lie anywhere. That of a Java broker does not say.
  wire::DelayOffsetSerializeWrapper progress{.delivered_behind = 0};
  const auto parse = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(progress, wire::FromJsonFile<wire::DelayOffsetSerializeWrapper>(text));
    return {};
  };
  RMQ_TRY(kDelaysFile.Load(ctx, log, config, parse));
  return progress;
}

Result<void> WriteDelayProgress(Context& ctx, runtime::Directory& config,
                                const wire::DelayOffsetSerializeWrapper& progress) {
  return kDelaysFile.Save(ctx, config, wire::ToJson(progress, wire::kPrettyJson));
}

// The offsets in `present` move with each record, also with this one: they alone are no news.
void DeliveryProgress::Record(const Deliveries& present) {
  RMQ_SIM_ASSERT(present.log_end <= store_.log().written().value);
  const std::optional<QueueOffset> timer_count = store_.MaxOffset(wire::kTimerTopic, 0);
  if (!timer_count.has_value() && present.delays.offset_table.empty()) return;
  const bool is_new = present.delays.offset_table != state_.delays.offset_table ||
                      timer_count != recorded_timer_count_ ||
                      OldestWaitingTimer(present) != OldestWaitingTimer(state_) ||
                      present.log_end - state_.log_end > kMostLogBetweenRecords;
  if (!is_new) return;
  recorded_timer_count_ = timer_count;
  proposer_.Propose({Encode(present)}, Flush::kAsMessages, nullptr);
}

void DeliveryProgress::ApplyChange(Deliveries change, const RecordInfo& /*record*/) {
  state_ = std::move(change);
  unsaved_ = true;
}

void DeliveryProgress::ReplaceState(Deliveries state) {
  state_ = std::move(state);
  follows_ = drop_wheel_ = unsaved_ = true;
}

void DeliveryProgress::BecomeMaster(int64_t /*term*/) {
  follows_ = false;
}

Result<void> DeliveryProgress::Load(Context& ctx, runtime::Directory& config) {
  const CommitLogOffset log_end = store_.log().written();
  RMQ_TRY(state_.delays, ReadDelayProgress(ctx, log_, config));
  state_.log_end = log_end.value;
  Rebase(log_end);
  return {};
}

// HA-42: progress must not outlast the messages that it speaks of.
Result<void> DeliveryProgress::Save(Context& ctx, runtime::Directory& config) {
  RMQ_TRY(const auto writing, writing_.Lock(ctx));
  if (!follows_) return {};
  if (drop_wheel_) RMQ_TRY(timers_.Begin(ctx));
  drop_wheel_ = false;
  if (!unsaved_ || store_.log().held().value < state_.log_end) return {};
  const Deliveries saved = state_;
  unsaved_ = false;
  const auto write = [&]() -> Result<void> {
    RMQ_TRY(store_.Sync(ctx));
    RMQ_SIM_ASSERT(store_.Stats().flushed_offset.value >= saved.log_end);  // HA-42
    if (saved.oldest_timer.has_value()) {
      RMQ_TRY(timers_.WaitFrom(ctx, CommitLogOffset{*saved.oldest_timer}));
    }
    return WriteDelays(ctx, config, saved.delays);
  };
  Result<void> written = write();
  if (!written.has_value()) unsaved_ = true;
  return written;
}

Result<void> DeliveryProgress::WriteDelays(Context& ctx, runtime::Directory& config,
                                           const wire::DelayOffsetSerializeWrapper& delays) {
  RMQ_TRY(const auto present, ReadDelayProgress(ctx, log_, config));
  if (present.offset_table == delays.offset_table) return {};
  return WriteDelayProgress(ctx, config, delays);
}

Result<void> DeliveryProgress::TakeJavas(Context& ctx, runtime::Directory& config,
                                         std::string_view delays,
                                         std::optional<std::string_view> timers) {
  RMQ_TRY(const auto writing, writing_.Lock(ctx));
  RMQ_TRY(state_.delays, wire::FromJson<wire::DelayOffsetSerializeWrapper>(delays));
  state_.oldest_timer.reset();
  state_.log_end = store_.log().written().value;
  follows_ = false;
  RMQ_TRY(store_.Sync(ctx));
  RMQ_TRY(WriteDelays(ctx, config, wire::DelayOffsetSerializeWrapper(state_.delays)));
  return timers.has_value() ? timers_.TakeJavas(ctx, *timers) : Result<void>();
}

Result<void> DeliveryProgress::Forget(Context& ctx, runtime::Directory& config) {
  RMQ_TRY(const auto writing, writing_.Lock(ctx));
  state_ = {.delays = {.delivered_behind = 0}};
  follows_ = false;
  RMQ_TRY(WriteDelayProgress(ctx, config, {.delivered_behind = 0}));
  return timers_.Forget(ctx);
}

}  // namespace rmq::broker
