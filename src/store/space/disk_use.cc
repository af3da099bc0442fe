#include "store/space/disk_use.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "runtime/file_system.h"
#include "runtime/log_event.h"
#include "store/log/commit_log.h"
#include "store/log/log_positions.h"
#include "store/space/space_text.h"

namespace rmq::store {
namespace {

constexpr seconds kFailedAppendCounts{5};
constexpr seconds kNewsCounts{10};
constexpr minutes kGrowthWindow{10};
// A disk that could not be measured counts as an empty one of this size.
constexpr int64_t kLargestDisk = int64_t{1} << 60;
// RETAIN-13: while a disk has so much room, the files of other programs do not count.
constexpr uint64_t kAmpleRoom = uint64_t{20} << 30U;

int64_t TotalOf(const runtime::DiskSpace& space) {
  return static_cast<int64_t>(std::min<uint64_t>(space.total_bytes, kLargestDisk));
}

int64_t UsedOf(const runtime::DiskSpace& space) {
  const uint64_t used = space.total_bytes - std::min(space.available_bytes, space.total_bytes);
  return static_cast<int64_t>(std::min<uint64_t>(used, kLargestDisk));
}

}  // namespace

void DiskUse::Watch(CommitLog& log, const LogPositions& positions, const int64_t& extract_bytes,
                    std::string root_path) {
  log_ = &log;
  extract_bytes_ = &extract_bytes;
  positions_ = &positions;
  root_path_ = std::move(root_path);
  sampled_at_ = runtime_.clock().Now();
  sampled_end_ = positions.written();
}

Result<void> DiskUse::Measure(Context& ctx) {
  // A file that is being made would count twice: as used, and as the next one.
  RMQ_TRY(const auto no_new_file, log_->LockFiles(ctx));
  if (is_paused_) return {};
  const int64_t extract_bytes = *extract_bytes_;
  const int64_t own_bytes = log_->bytes_on_disk() + extract_bytes;
  RMQ_TRY(const runtime::DiskSpace of_log, runtime_.files().Space(ctx, log_->path()));
  RMQ_TRY(const runtime::DiskSpace of_root, runtime_.files().Space(ctx, root_path_));
  // The deletion of a log file frees the root's disk, too, if that is the same one.
  const bool is_same_disk = of_root.total_bytes == of_log.total_bytes &&
                            UsedOf(of_root) <= UsedOf(of_log) + (log_->file_size() / 8);
  const int64_t other_bytes = UsedOf(of_log) - own_bytes;
  const int64_t ignored =
      of_log.available_bytes >= kAmpleRoom ? std::max<int64_t>(other_bytes, 0) : 0;
  const bool root_counts = !is_same_disk && of_root.available_bytes < kAmpleRoom;
  measured_ = {.total_bytes = TotalOf(of_log) - ignored,
               .other_bytes = other_bytes - ignored,
               .extract_bytes = extract_bytes,
               .root_percent = root_counts ? UsedPercent(UsedOf(of_root), TotalOf(of_root)) : 0};
  SampleGrowth(ctx.Now());
  return {};
}

// Halving lets the past fade, so that the mean follows about the last window.
void DiskUse::SampleGrowth(Tick now) {
  const auto past = std::chrono::duration_cast<milliseconds>(now - sampled_at_);
  if (past < seconds(1)) return;
  if (growth_span_ > kGrowthWindow) {
    growth_span_ /= 2;
    grown_bytes_ /= 2;
  }
  growth_span_ += past;
  grown_bytes_ += std::max<int64_t>(positions_->written() - sampled_end_, 0);
  sampled_at_ = now;
  sampled_end_ = positions_->written();
}

Result<void> DiskUse::CheckSize() const {
  const SpaceLimits limits = SpaceLimits::Of(options_);
  const int64_t smallest = SmallestDisk(log_->file_size(), limits);
  const int64_t total = Figures().total_bytes;
  if (total >= smallest) return {};
  constexpr int64_t kAdvisedFiles = 16;
  constexpr int64_t kPage = 4096;
  return Fail(
      ErrorCode::kInvalidArgument,
      fmt::format("{}: the disk has {} bytes, but a log with mappedFileSizeCommitLog={} needs at "
                  "least {}. Use a larger disk, or give a new store mappedFileSizeCommitLog={}",
                  log_->path(), total, log_->file_size(), smallest,
                  std::max(total / kAdvisedFiles / kPage, int64_t{1}) * kPage));
}

DiskFigures DiskUse::Figures() const {
  const Measured measured = measured_.value_or(Measured{.total_bytes = kLargestDisk});
  const int64_t own_bytes = log_->bytes_on_disk() + measured.extract_bytes;
  return {
      .total_bytes = measured.total_bytes,
      .used_bytes = std::clamp<int64_t>(measured.other_bytes + own_bytes, 0, measured.total_bytes),
      .own_bytes = own_bytes,
      .root_percent = measured.root_percent,
      .met_no_space = met_no_space_,
      .is_failing = failing_until_ != Tick{} && runtime_.clock().Now() < failing_until_};
}

SpaceState DiskUse::State() const {
  RMQ_ASSERT(log_ != nullptr);
  const CommitLogOffset written = positions_->written();
  const CommitLogOffset oldest_end = log_->min_offset() + log_->file_size();
  // A single broker has no news, and need not read the clock for each batch.
  const auto is_recent = [this](Tick until) {
    return until != Tick{} && runtime_.clock().Now() < until;
  };
  const bool is_judged = judged_file_ == log_->min_offset();
  const bool knows_master = !is_master_ && is_recent(masters_log_.known_until);
  return {
      .limits = SpaceLimits::Of(options_),
      .disk = Figures(),
      .log = {.file_size = log_->file_size(),
              .tail_bytes = std::max<int64_t>(log_->end_of_files() - written, 0),
              .needs_next_file = needed_file_ == log_->end_of_files()},
      .oldest = {.is_complete = oldest_end <= positions_->readable() && log_->HasFile(oldest_end),
                 .is_expired = is_judged && is_expired_,
                 .is_pinned = is_judged && pin_.from < oldest_end,
                 .is_gone_at_master = knows_master && oldest_end <= masters_log_.begin,
                 .lacks_extract = is_judged && pin_.holder == Pin::Holder::kKept},
      .group = {.is_master = is_master_,
                .elects = elects_,
                .majority_headroom = is_recent(majority_known_until_)
                                         ? std::optional(majority_headroom_)
                                         : std::nullopt,
                .majority_is_short = majority_is_short_,
                .followers_are_full = followers_are_full_,
                .master_is_full = knows_master && masters_log_.refuses_sends &&
                                  masters_log_.end - written <= log_->file_size()},
      .is_time_to_delete = is_time_to_delete_};
}

void DiskUse::NoteOldest(bool is_expired, Pin pin) {
  judged_file_ = log_->min_offset();
  is_expired_ = is_expired;
  pin_ = std::move(pin);
}

void DiskUse::NoteNeedOfNextFile() {
  needed_file_ = log_->end_of_files();
}

void DiskUse::NoteFailedAppend(const Error& why) {
  failure_ = why.message();
  failing_until_ = runtime_.clock().Now() + kFailedAppendCounts;
}

void DiskUse::NoteElections() {
  elects_ = true;
  NoteHeadroomOfMajority(kMostHeadroom);
}

// A new leader has not heard of the others yet, so bad news only lets the good news run out.
void DiskUse::NoteHeadroomOfMajority(int32_t headroom) {
  majority_is_short_ = headroom < 0;
  if (majority_is_short_) return;
  majority_headroom_ = headroom;
  majority_known_until_ = runtime_.clock().Now() + kNewsCounts;
}

void DiskUse::NoteMastersLog(CommitLogOffset begin, CommitLogOffset end, bool refuses_sends) {
  masters_log_ = {.begin = begin,
                  .end = end,
                  .refuses_sends = refuses_sends,
                  .known_until = runtime_.clock().Now() + kNewsCounts};
}

void DiskUse::LogChanges() {
  const SpaceState state = State();
  const SpacePlan plan = PlanSpace(state);
  const auto reason = plan.refuses() ? std::optional(plan.deletion) : std::nullopt;
  if (std::exchange(logged_, reason) == reason) return;
  if (!reason.has_value()) {
    RMQ_REACHED("store: the disk has space for messages again");
    RMQ_LOG(runtime_.log(), kInfo, "store", "{}: messages are taken again", ToString());
    return;
  }
  if (plan.refusal == Refusal::kFollowersAreFull) {
    RMQ_REACHED("store: a leader refuses messages since its followers are full");
    RMQ_LOG(runtime_.log(), kWarn, "store", "messages are refused: {}", Trouble());
    return;
  }
  RMQ_REACHED("store: the disk is too full to take messages");
  RMQ_LOG_EVENT(runtime_.log(), kError, "store", "store.disk-full",
                "messages are refused until there is space: {}. {}",
                ExplainRefusal(state, plan, ToString()), Explain(state, plan));
}

std::string DiskUse::ToString() const {
  const DiskFigures disk = Figures();
  const int of_log = UsedPercent(disk.used_bytes, disk.total_bytes);
  return fmt::format("{}: {} % of the disk are used",
                     disk.root_percent > of_log ? root_path_ : log_->path(),
                     std::max(of_log, disk.root_percent));
}

Error DiskUse::RefusalError() const {
  const SpaceState state = State();
  const SpacePlan plan = PlanSpace(state);
  return {ErrorCode::kNoSpace, plan.refusal == Refusal::kNone
                                   ? "the broker's disk is full: " + ToString()
                                   : ExplainRefusal(state, plan, ToString())};
}

std::string DiskUse::Explain(const SpaceState& state, const SpacePlan& plan) const {
  std::string text = AdviseOnSpace(state, plan, pin_);
  text.pop_back();  // The callers' sentences end without a full stop.
  if (plan.refusal == Refusal::kFollowersAreFull) return text;
  return fmt::format("{} {}", ExplainOldestFile(state, plan, pin_, options_.reserved), text);
}

std::string DiskUse::Trouble() const {
  const SpaceState state = State();
  const SpacePlan plan = PlanSpace(state);
  if (!plan.is_relieved && !plan.refuses()) return {};
  if (plan.refusal == Refusal::kFollowersAreFull) {
    return fmt::format("{}. {}", ExplainRefusal(state, plan, ToString()), Explain(state, plan));
  }
  if (state.disk.is_failing && !plan.is_short) return "its disk takes no messages: " + failure_;
  return fmt::format("its disk is {}full: {}. {}", plan.refuses() ? "" : "nearly ", ToString(),
                     Explain(state, plan));
}

SpaceReport DiskUse::Report() const {
  const SpaceState state = State();
  const SpacePlan plan = PlanSpace(state);
  const int64_t bytes_per_second = grown_bytes_ * 1000 / std::max<int64_t>(growth_span_.count(), 1);
  return {.oldest_file = ExplainOldestFile(state, plan, pin_, options_.reserved),
          .advice = plan.is_short || plan.refuses() ? AdviseOnSpace(state, plan, pin_) : "",
          .time_until_short = TimeUntilShort(state, positions_->written() - log_->min_offset(),
                                             bytes_per_second, options_.reserved)};
}

}  // namespace rmq::store
