#include "broker/intake/usage_recorder.h"

#include <algorithm>
#include <cstdint>

#include "base/bytes.h"
#include "base/marks.h"
#include "base/time.h"
#include "broker/intake/waiting_message.h"
#include "store/message_store.h"
#include "store/replicated_log.h"
#include "wire/message.h"

namespace rmq::broker {
namespace {

constexpr seconds kUsageInterval{1};
// Without limits, a record is due after so much time for users, and after so much log for topics.
constexpr seconds kUnlimitedUsersInterval{60};
constexpr int64_t kUnlimitedLogBytes = int64_t{64} << 20;
// Only the log of an earlier release has a longer gap.
constexpr int64_t kLongestRecount = int64_t{2} << 30;
constexpr int64_t kRecountedAtOnce = int64_t{1} << 20;
constexpr seconds kRecountBeforeServing{1};

}  // namespace

void UsageRecorder::Load(Context& ctx) {
  StoredBytes& counts = metadata_.stored_bytes();
  counts.BeginCounting();
  gap_end_ = metadata_.store().log().written();
  gap_begin_ = std::max({counts.last_logged_message().value_or(CommitLogOffset{-1}) + 1,
                         metadata_.store().MinCommitLogOffset(),
                         CommitLogOffset{gap_end_.value - kLongestRecount}});
  if (!has_limits()) return;
  Context timed = ctx.WithTimeout(kRecountBeforeServing);
  static_cast<void>(Recount(timed));
}

// The gap begins one byte behind the start of a message, unless the log was cut or has expired.
CommitLogOffset UsageRecorder::FindRecordBeforeGap(Context& ctx) {
  store::MessageStore& store = metadata_.store();
  const int64_t file_size = store.log().file_size();
  const CommitLogOffset file{gap_begin_.value / file_size * file_size};
  const CommitLogOffset last{gap_begin_.value - 1};
  return last > file && store.MessageAt(ctx, last).has_value() ? last : file;
}

// Calls may overlap: each message is counted by the first that reaches it.
Result<void> UsageRecorder::Recount(Context& ctx) {
  if (gap_begin_ >= gap_end_) return {};
  const auto count = [this](const wire::StoredMessage& message, Slice /*record*/) {
    const CommitLogOffset at = message.physical_offset;
    if (at < gap_begin_ || at >= gap_end_ || message.topic == store::kMetadataTopic) return;
    RMQ_REACHED("broker: a master counts the bytes of an earlier master's message");
    gap_begin_ = at + 1;
    metadata_.stored_bytes().Count(
        ByteOwner::kTopic, OwningTopicOf(message.topic, message.properties),
        {.bytes = message.total_size, .last_message = at, .store_time = message.store_time});
  };
  for (CommitLogOffset from = FindRecordBeforeGap(ctx); from < gap_end_;) {
    RMQ_TRY(ctx.Check());
    RMQ_TRY(const CommitLogOffset next,
            metadata_.store().log().VisitRecords(ctx, from, kRecountedAtOnce, count));
    if (next <= from)
      return Fail(ErrorCode::kUnavailable, "the end of the log is not readable yet");
    from = next;
    if (from < gap_end_) RMQ_TRY(ctx.AwaitTurn());
  }
  gap_begin_ = gap_end_;
  return {};
}

StoredBytes::Scope UsageRecorder::CompleteCounts() const {
  return gap_begin_ >= gap_end_ ? StoredBytes::Scope::kUsersAndTopics : StoredBytes::Scope::kUsers;
}

void UsageRecorder::Run(Context& ctx) {
  StoredBytes& counts = metadata_.stored_bytes();
  Tick users_due = ctx.Now() + kUnlimitedUsersInterval;
  while (ctx.SleepFor(kUsageInterval).has_value()) {
    counts.Settle();
    const int64_t unlogged = metadata_.store().MaxCommitLogOffset() -
                             counts.last_logged_message().value_or(CommitLogOffset{});
    const bool all_are_due =
        has_limits() || (unlogged >= kUnlimitedLogBytes && counts.has_unlogged(ByteOwner::kTopic));
    if (!counts.has_unlogged(ByteOwner::kUser)) users_due = ctx.Now() + kUnlimitedUsersInterval;
    if (!all_are_due && ctx.Now() < users_due) continue;
    if (all_are_due) static_cast<void>(Recount(ctx));
    if (!ctx.Check().has_value() || metadata_.log().HasProposalFor(counts)) continue;
    counts.Record(CompleteCounts());
    users_due = ctx.Now() + kUnlimitedUsersInterval;
  }
}

bool UsageRecorder::RecordLast() {
  return metadata_.stored_bytes().Record(StoredBytes::Scope::kUsers);
}

}  // namespace rmq::broker
