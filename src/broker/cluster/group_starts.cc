#include "broker/cluster/group_starts.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "wire/admin_headers.h"
#include "wire/header_codec.h"
#include "wire/inspection.h"
#include "wire/json_bean.h"
#include "wire/name_rules.h"
#include "wire/offset_headers.h"
#include "wire/stats_bodies.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostGroupStarts = 10'000;
constexpr seconds kWaitForSilentBroker{30};
constexpr int64_t kLongAgoMs = INT64_MAX;
constexpr std::string_view kGroupStartGracePrefix = "start ";

// Makes room by dropping the older half, so that it is rarely needed.
void LimitTimes(std::map<std::string, Tick>& times, Tick now) {
  if (times.size() < kMostGroupStarts) return;
  const Tick oldest = std::ranges::min(times | std::views::values);
  std::erase_if(times,
                [&](const auto& entry) { return entry.second <= oldest + (now - oldest) / 2; });
}

}  // namespace

bool GroupStarts::HasBegun(const std::string& group, const std::string& topic) const {
  return metadata_.leases().all().contains(OffsetKey(topic, group)) ||
         metadata_.offsets().FindAll(group, topic) != nullptr;
}

void GroupStarts::NoteStart(const std::string& group, const std::string& topic) {
  if (HasBegun(group, topic) || metadata_.topics().Find(topic) == nullptr) return;
  if (!wire::ValidateGroup(group).has_value()) return;
  const Tick now = self_.runtime.clock().Now();
  LimitTimes(starts_, now);
  starts_.insert_or_assign(OffsetKey(topic, group), now);
}

// The answer has an age, so that the wall clocks of the two brokers need not agree.
Answer GroupStarts::Inspect(Request& request, const std::string& group,
                            const std::string& topic) const {
  wire::RemotingCommand response = request.Ok();
  response.ext_fields.Set(wire::kInspectField, kInspectStart);
  if (!HasBegun(group, topic)) return response;
  const auto start = starts_.find(OffsetKey(topic, group));
  const int64_t age_ms = start == starts_.end()
                             ? kLongAgoMs
                             : (self_.runtime.clock().Now() - start->second) / milliseconds(1);
  response.ext_fields.Set("ageMillis", fmt::to_string(age_ms));
  return response;
}

Result<std::optional<WallTime>> GroupStarts::FetchStartAt(Context& ctx, const std::string& address,
                                                          const std::string& group,
                                                          const std::string& topic) {
  wire::RemotingCommand request = wire::MakeRequest(
      wire::RequestCode::kQueryConsumerOffset,
      wire::QueryConsumerOffsetRequestHeader{
          .consumer_group = group, .topic = topic, .set_zero_if_not_found = false});
  request.ext_fields.Set(wire::kInspectField, kInspectStart);
  RMQ_TRY(const auto answer, others_.Call(ctx, address, request));
  if (answer.ext_fields.Find(wire::kInspectField) == kInspectStart) {
    const auto age = wire::FromJson<int64_t>(answer.ext_fields.Find("ageMillis").value_or(""));
    if (!age.has_value() || *age < 0) return std::nullopt;
    const int64_t now = self_.now().ms;
    return WallTime{now - std::min(*age, now)};
  }
  if (answer.response_code() != wire::ResponseCode::kSuccess) return std::nullopt;
  // Apache's brokers know no start. The newest consumed message stands in for it.
  RMQ_TRY(const auto progress,
          others_.Call(ctx, address,
                       wire::MakeRequest(wire::RequestCode::kGetConsumeStats,
                                         wire::GetConsumeStatsRequestHeader{group, topic})));
  const auto stats = wire::FromJson<wire::ConsumeStats>(progress.body);
  if (!stats.has_value()) return std::nullopt;
  WallTime newest{};
  for (const auto& [queue, offsets] : stats->offset_table) {
    newest = std::max(newest, WallTime{offsets.last_timestamp});
  }
  return newest;
}

Result<std::optional<WallTime>> GroupStarts::FetchStart(Context& ctx, const std::string& group,
                                                        const std::string& topic) {
  std::optional<WallTime> earliest;
  const std::vector<std::string> silent =
      others_.AskEach(ctx, [&](Context& own, const std::string& address) -> Result<void> {
        RMQ_TRY(const auto start, FetchStartAt(own, address, group, topic));
        if (start.has_value()) earliest = std::min(earliest.value_or(*start), *start);
        return {};
      });
  const std::string key = OffsetKey(topic, group);
  if (earliest.has_value() || silent.empty()) {
    RMQ_TRY(ctx.Check());
    in_doubt_since_.erase(key);
    return earliest;
  }
  const std::string names = fmt::to_string(fmt::join(silent, ", "));
  LimitTimes(in_doubt_since_, ctx.Now());
  if (ctx.Now() - in_doubt_since_.try_emplace(key, ctx.Now()).first->second <
      kWaitForSilentBroker) {
    return Fail(ErrorCode::kUnavailable,
                fmt::format("{} has not yet reported whether consumer group {} consumes {}", names,
                            group, topic));
  }
  RMQ_LOG(self_.runtime.log(), kWarn, "broker",
          "consumer group {} starts in {} as a new consumer group: {} did not report "
          "whether it consumes that topic",
          group, topic, names);
  return earliest;
}

void GroupStarts::ResumeGracePeriods() {
  const std::string prefix(kGroupStartGracePrefix);
  for (const auto& [name, period] : metadata_.grace_periods().FindAll(prefix)) {
    in_doubt_since_[name.substr(prefix.size())] =
        self_.runtime.clock().Now() + (period.left - kWaitForSilentBroker);
  }
}

// A wait that is over stays for a while, because the consumer group has yet to ask again.
void GroupStarts::ListGracePeriods(GracePeriods::List& list) const {
  for (const auto& [key, since] : in_doubt_since_) {
    const nanoseconds left = since + kWaitForSilentBroker - self_.runtime.clock().Now();
    if (left < -kWaitForSilentBroker) continue;
    if (HasBegun(std::string(GroupOfKey(key)), std::string(TopicOfKey(key)))) continue;
    list.Add(std::string(kGroupStartGracePrefix) + key, {.left = left});
  }
}

Result<bool> GroupStarts::IsAllAfter(Context& ctx, const std::string& topic, int32_t queue_id,
                                     WallTime start) {
  const Result<WallTime> first = store_.EarliestStoreTime(ctx, topic, queue_id);
  if (first.has_value()) return *first >= start;
  if (first.error().code() == ErrorCode::kNotFound) return false;
  // The first message is lost, and so is its time. The group must not skip the others.
  if (first.error().code() == ErrorCode::kCorruption) return true;
  return Fail(first.error());
}

}  // namespace rmq::broker
