#include "broker/tables/grace_periods.h"

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"

namespace rmq::broker {
namespace {

// A change of master lengthens a period by this much at most, beside the time of the election.
constexpr seconds kGraceRecordInterval{2};
// Two ends that are this close differ by rounding alone.
constexpr int64_t kGraceRoundingMs = 2;
// Beside its name, the JSON of a period takes no more.
constexpr size_t kGracePeriodJsonSize = 64;
constexpr int kPeriodsOfARecord = 128;
// More than 30 years, and it fits into nanoseconds.
constexpr int64_t kLatestGraceMs = int64_t{1} << 40;

int64_t ClampGraceTime(int64_t ms) {
  return std::clamp<int64_t>(ms, 0, kLatestGraceMs);
}

bool IsOfRecentMaster(const GracePeriodsState& state, int64_t term, int64_t previous_term) {
  return state.term >= previous_term && state.term <= term;
}

}  // namespace

// --- applying ---

void GracePeriods::ApplyChange(GracePeriodsChange change, const RecordInfo& /*record*/) {
  if (!IsOfRecentMaster(state_, change.term, change.previous_term)) state_.periods.clear();
  state_.term = change.term;
  state_.clock = ClampGraceTime(change.clock);
  for (const std::string& name : change.remove) state_.periods.erase(name);
  for (const auto& [name, period] : change.set) state_.periods[name] = period;
  MarkChanged();
}

Result<GracePeriodsState> GracePeriods::CopyState(Context& ctx) const {
  GracePeriodsState state{.term = state_.term, .clock = state_.clock};
  RMQ_TRY(CopyInSteps(ctx, state_.periods, state.periods));
  return state;
}

void GracePeriods::ReplaceState(GracePeriodsState state) {
  state_ = std::move(state);
  state_.clock = ClampGraceTime(state_.clock);
}

// --- reading ---

void GracePeriods::Resume(int64_t term, int64_t previous_term) {
  RMQ_ASSERT(log_.is_master());
  RMQ_ASSERT(previous_term <= term);
  term_ = term;
  previous_term_ = previous_term;
  resumed_at_ = clock_.Now();
  resumed_clock_ = state_.clock;
  proposed_.clear();
  RMQ_SOMETIMES("broker: a new master resumes grace periods", !recorded().empty());
}

int64_t GracePeriods::now() const {
  return resumed_clock_ + (clock_.Now() - resumed_at_) / milliseconds(1);
}

const std::map<std::string, RecordedPeriod>& GracePeriods::recorded() const {
  return IsOfRecentMaster(state_, term_, previous_term_) ? state_.periods : none_;
}

GracePeriods::Period GracePeriods::PeriodOf(const RecordedPeriod& period) const {
  return {.left = milliseconds(ClampGraceTime(ClampGraceTime(period.ends_at) - now())),
          .count = std::max(period.count, 0)};
}

std::optional<GracePeriods::Period> GracePeriods::Find(const std::string& name) const {
  const auto found = recorded().find(name);
  if (found == recorded().end()) return std::nullopt;
  return PeriodOf(found->second);
}

std::map<std::string, GracePeriods::Period> GracePeriods::FindAll(const std::string& prefix) const {
  std::map<std::string, Period> periods;
  for (auto at = recorded().lower_bound(prefix);
       at != recorded().end() && at->first.starts_with(prefix); ++at) {
    periods[at->first] = PeriodOf(at->second);
  }
  return periods;
}

nanoseconds GracePeriods::Left(const std::string& name, nanoseconds length) const {
  const std::optional<Period> period = Find(name);
  return period.has_value() ? period->left : length - (clock_.Now() - resumed_at_);
}

// --- writing ---

void GracePeriods::List::Add(std::string name, const Period& period) {
  // One more millisecond covers the rounding of the clock.
  const int64_t left = std::chrono::ceil<milliseconds>(period.left).count();
  const int64_t ends_at = table_.now() + (left > 0 ? ClampGraceTime(left) + 1 : 0);
  table_.listed_[std::move(name)] = {.ends_at = ends_at, .count = period.count};
}

void GracePeriods::Run(Context& ctx, const Lister& list_periods) {
  // The next master relies on the periods only if this one has written a record.
  if (!recorded().empty()) Write({}, {}, Flush::kAsMessages);
  while (ctx.SleepFor(kGraceRecordInterval).has_value()) {
    if (log_.HasProposalFor(*this)) continue;
    proposed_.clear();
    List list(*this);
    if (!list_periods(ctx, list).has_value() || !RecordListed(ctx).has_value()) break;
  }
  listed_.clear();
}

bool GracePeriods::IsRecorded(const std::string& name, const RecordedPeriod& period) const {
  const auto known = recorded().find(name);
  const int64_t clock = now();
  return known != recorded().end() && known->second.count == period.count &&
         std::abs(std::max(known->second.ends_at, clock) - std::max(period.ends_at, clock)) <=
             kGraceRoundingMs;
}

Result<void> GracePeriods::RecordListed(Context& ctx) {
  std::vector<std::string> unlisted;
  bool needs_clock = false;
  RMQ_TRY(
      ForEachInSteps(ctx, recorded(), [&](const std::string& name, const RecordedPeriod& period) {
        if (!listed_.contains(name)) unlisted.push_back(name);
        needs_clock |= period.ends_at > state_.clock;
      }));
  do {
    // A period leaves the list in the step that proposes it, so Remove always finds it.
    std::map<std::string, RecordedPeriod> set;
    std::vector<std::string> remove;
    for (int i = 0; i < kPeriodsOfARecord && !listed_.empty(); ++i) {
      auto period = listed_.extract(listed_.begin());
      if (IsRecorded(period.key(), period.mapped())) continue;
      proposed_.insert(period.key());
      set.insert(std::move(period));
    }
    for (int i = 0; i < kPeriodsOfARecord && !unlisted.empty(); ++i) {
      remove.push_back(std::move(unlisted.back()));
      unlisted.pop_back();
    }
    if (std::exchange(needs_clock, false) || !set.empty() || !remove.empty()) {
      Write(set, remove, Flush::kAsMessages);
    }
    RMQ_TRY(ctx.Pace(kPeriodsOfARecord));
  } while (!listed_.empty() || !unlisted.empty());
  return {};
}

GracePeriods::Removals GracePeriods::Remove(const std::vector<std::string>& names) {
  const bool may_be_applied_later = !proposed_.empty() && log_.HasProposalFor(*this);
  std::vector<std::string> remove;
  for (const std::string& name : names) {
    listed_.erase(name);
    if (recorded().contains(name) || (may_be_applied_later && proposed_.contains(name))) {
      remove.push_back(name);
    }
  }
  if (remove.empty()) return {};
  RMQ_REACHED("broker: a renewal ends a recorded grace period");
  return Write({}, remove, Flush::kSync);
}

Result<void> GracePeriods::AwaitRemovals(Context& ctx, const Removals& removals) {
  for (const Proposer::Outcome& removal : removals) RMQ_TRY(MetadataLog::Await(ctx, removal));
  return {};
}

// Writes as many records as it takes, and at least one.
std::vector<Proposer::Outcome> GracePeriods::Write(const std::map<std::string, RecordedPeriod>& set,
                                                   const std::vector<std::string>& remove,
                                                   Flush flush) {
  const GracePeriodsChange nothing{.term = term_, .previous_term = previous_term_, .clock = now()};
  std::vector<GracePeriodsChange> parts = {nothing};
  size_t size = 0;
  const auto part_for = [&](const std::string& name) -> GracePeriodsChange& {
    const size_t added = wire::ToJson(name).size() + kGracePeriodJsonSize;
    if (size > 0 && size + added > log_.max_change_size()) {
      parts.push_back(nothing);
      size = 0;
    }
    size += added;
    return parts.back();
  };
  for (const std::string& name : remove) part_for(name).remove.push_back(name);
  for (const auto& [name, period] : set) part_for(name).set[name] = period;

  std::vector<Proposer::Outcome> outcomes;
  for (const GracePeriodsChange& part : parts) {
    const Result<void> room =
        log_.is_master() ? log_.CheckRoom()
                         : Fail(ErrorCode::kUnavailable, "this broker is no master any more");
    if (room.has_value()) {
      outcomes.push_back(log_.Begin({Encode(part)}, flush));
    } else {
      outcomes.emplace_back(std::make_shared<runtime::Future<Result<void>>>())->Set(room);
    }
  }
  return outcomes;
}

}  // namespace rmq::broker
