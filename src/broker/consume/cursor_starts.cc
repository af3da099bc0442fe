#include "broker/consume/cursor_starts.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/buggify.h"
#include "base/marks.h"
#include "broker/tables/backlog.h"
#include "wire/header_codec.h"
#include "wire/inspection.h"
#include "wire/name_rules.h"
#include "wire/offset_headers.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostNotedStarts = 100'000;
constexpr seconds kWaitForSilentBroker{30};
// Go's client waits 3 s for the response that needs two such rounds.
constexpr milliseconds kRoundOfQuestionsTimeout{1200};
constexpr seconds kBeginTimeout{5};
constexpr seconds kPauseAfterFailedBegin{1};
constexpr std::string_view kGroupStartGracePrefix = "start ";
// A response has this field if the consumer group has begun.
constexpr std::string_view kBegunField = "ageMillis";

}  // namespace

CursorStarts::Start CursorStarts::StartOf(std::string_view group, std::string_view topic,
                                          int32_t queue_id) const {
  const Cursor* cursor = cursors_.Find(group, topic, queue_id);
  if (cursor != nullptr && cursor->state() != Cursor::State::kProvisional) {
    return {.at = QueueOffset{cursor->offset()}};
  }
  const QueueOffset min = store_.MinOffset(topic, queue_id).value_or(QueueOffset{});
  // CURSOR-5: the queue was added after the consumer group had begun.
  if (cursor == nullptr && (wire::IsRetryTopic(topic) || cursors_.Of(group, topic) != nullptr)) {
    return {.at = min};
  }
  const QueueOffset end = cursor != nullptr ? QueueOffset{cursor->offset()}
                                            : store_.MaxOffset(topic, queue_id).value_or(min);
  return {.at = StartAtLast(self_.config, min, end), .is_open = true};
}

bool CursorStarts::LacksStart(std::string_view group, std::string_view topic) const {
  return cursors_.Of(group, topic) == nullptr && metadata_.log().is_master() &&
         !wire::IsRetryTopic(topic) && QueueCountOf(topic) > 0 &&
         !SubscriptionGroups::IsSystem(group) && wire::ValidateGroup(group).has_value() &&
         !metadata_.groups().FindLite(group).has_value();
}

int32_t CursorStarts::QueueCountOf(std::string_view topic) const {
  const wire::TopicConfig* config = metadata_.topics().Find(topic);
  return config == nullptr ? 0 : metadata_.topics().ReadableQueueCount(*config);
}

int64_t CursorStarts::DeletionTimeOf(std::string_view topic) const {
  const DeletionTimes& deleted = metadata_.rewinds().state().deleted;
  const auto found = deleted.find(std::string(topic));
  return found == deleted.end() ? 0 : found->second;
}

CursorStarts::Noted CursorStarts::NoteNow(const std::string& key) const {
  if (const auto earlier = noted_.find(key); earlier != noted_.end()) return earlier->second;
  Noted noted{.deleted_at = DeletionTimeOf(TopicOfKey(key))};
  if (awaiting_topic_.contains(key)) return noted;
  for (const store::QueueInfo& queue : store_.Queues(TopicOfKey(key))) {
    noted.ends[queue.queue_id] = queue.max.value;
  }
  return noted;
}

// --- beginning ---

void CursorStarts::NoteSubscription(const std::string& group, const std::string& topic) {
  if (!metadata_.log().is_master() || wire::IsRetryTopic(topic) || wire::IsLmq(topic)) return;
  std::string key = OffsetKey(topic, group);
  if (metadata_.topics().Find(topic) == nullptr) {
    if (awaiting_topic_.size() == kMostNotedStarts) awaiting_topic_.clear();
    awaiting_topic_.insert(std::move(key));
  } else if (LacksStart(group, topic) && noted_.size() < kMostNotedStarts) {
    noted_.try_emplace(key, NoteNow(key));
    noted_more_.NotifyAll();
  }
}

void CursorStarts::Run(Context& ctx) {
  const auto begin = [&](const std::string& key, const Noted& /*noted*/) {
    Context timed = ctx.WithTimeout(kBeginTimeout);
    if (Begin(timed, std::string(GroupOfKey(key)), std::string(TopicOfKey(key))).has_value()) {
      noted_.erase(key);
    }
  };
  while (!noted_.empty() || noted_more_.Wait(ctx).has_value()) {
    if (!ForEachInSteps(ctx, noted_, begin).has_value()) return;
    if (!noted_.empty() && !ctx.SleepFor(kPauseAfterFailedBegin).has_value()) return;
  }
}

// CURSOR-6. A broker fixes no cursor before the others have their provisional ones. So a broker
// that has none although another one has begun was added later, or could not be reached.
Result<void> CursorStarts::Begin(Context& ctx, const std::string& group, const std::string& topic) {
  if (!LacksStart(group, topic)) return {};
  const std::string key = OffsetKey(topic, group);
  Noted noted = NoteNow(key);
  bool has_begun = false;
  std::vector<std::string> answering;
  Context asking = ctx.WithTimeout(kRoundOfQuestionsTimeout);
  const std::vector<std::string> silent =
      others_.AskEach(asking, [&](Context& own, const std::string& address) -> Result<void> {
        RMQ_TRY(const bool has_begun_there, Ask(own, address, key, kInspectStart));
        has_begun |= has_begun_there;
        answering.push_back(address);
        return {};
      });
  RMQ_TRY(ctx.Check());
  if (!LacksStart(group, topic)) return {};
  if (has_begun) {
    RMQ_REACHED("broker: a consumer group has begun at another broker");
    for (int32_t id = 0; id < QueueCountOf(topic); ++id) {
      cursors_.Commit(group, topic, id, store_.MinOffset(topic, id).value_or(QueueOffset{}));
    }
    awaiting_topic_.erase(key);
    return {};
  }
  // A question under a made-up name must leave nothing behind.
  const bool exists = metadata_.groups().FindAdmitted(group) != nullptr;
  if (!silent.empty()) {
    const auto is_young = [&](const auto& end) {
      const QueueOffset min = store_.MinOffset(topic, end.first).value_or(QueueOffset{});
      return StartAtLast(self_.config, min, QueueOffset{end.second}) == min;
    };
    if (std::ranges::all_of(noted.ends, is_young)) {
      noted.ends.clear();
    } else {
      RMQ_TRY(WaitForSilent(ctx, key, silent));
    }
  }
  if (!exists) return {};
  Context telling = ctx.WithTimeout(kRoundOfQuestionsTimeout);
  runtime::TaskGroup tasks(telling);
  for (const std::string& address : answering) {
    tasks.Spawn("begin at a broker", [&, address](Context& own) {
      static_cast<void>(Ask(own, address, key, kInspectBegin));
    });
  }
  tasks.Wait();
  return Record(ctx, key, std::move(noted));
}

Result<void> CursorStarts::BeginProvisionally(Context& ctx, const std::string& group,
                                              const std::string& topic) {
  const std::string key = OffsetKey(topic, group);
  const bool may_exist = metadata_.groups().FindAdmitted(group) != nullptr ||
                         self_.config.auto_create_subscription_group;
  return may_exist && LacksStart(group, topic) ? Record(ctx, key, NoteNow(key)) : Result<void>();
}

Result<void> CursorStarts::Record(Context& ctx, const std::string& key, Noted noted) {
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the start of a consumer group is recorded late");
  // No deletion comes between the look at the topic and the records.
  RMQ_TRY(const auto changing, metadata_.LockChanges(ctx));
  const std::string_view topic = TopicOfKey(key);
  if (!LacksStart(GroupOfKey(key), topic)) return {};
  if (DeletionTimeOf(topic) > noted.deleted_at) noted.ends.clear();
  OffsetTable starts;
  for (int32_t id = 0; id < QueueCountOf(topic); ++id) {
    starts[key][id] =
        std::min(noted.ends[id], store_.MaxOffset(topic, id).value_or(QueueOffset{}).value);
  }
  MetadataLog& log = metadata_.log();
  RMQ_TRY(log.CheckRoom());
  std::vector<MetadataLog::Outcome> outcomes;
  for (OffsetTable& part : SplitOffsets(starts, log.max_change_size() / 2)) {
    outcomes.push_back(
        log.Begin({cursors_.Encode({.begin = std::move(part)})}, Flush::kAsMessages));
  }
  for (const MetadataLog::Outcome& outcome : outcomes) RMQ_TRY(MetadataLog::Await(ctx, outcome));
  awaiting_topic_.erase(key);
  in_doubt_since_.erase(key);
  return {};
}

// --- the other brokers ---

Answer CursorStarts::AnswerHasBegun(const Request& request, std::string_view group,
                                    std::string_view topic) const {
  wire::RemotingCommand response = request.Ok();
  response.ext_fields.Set(wire::kInspectField, kInspectStart);
  const Cursors::Queues* queues = cursors_.Of(group, topic);
  const auto is_fixed = [](const auto& one) {
    return one.second.state() != Cursor::State::kProvisional;
  };
  if (queues != nullptr && std::ranges::any_of(queues->by_id, is_fixed)) {
    response.ext_fields.Set(kBegunField, INT64_MAX);
  }
  return response;
}

// True: the consumer group has begun there. Apache's broker says so with an offset.
Result<bool> CursorStarts::Ask(Context& ctx, const std::string& address, const std::string& key,
                               std::string_view inspection) {
  wire::RemotingCommand request = wire::MakeRequest(
      wire::RequestCode::kQueryConsumerOffset,
      wire::QueryConsumerOffsetRequestHeader{.consumer_group = std::string(GroupOfKey(key)),
                                             .topic = std::string(TopicOfKey(key)),
                                             .set_zero_if_not_found = false});
  request.ext_fields.Set(wire::kInspectField, inspection);
  RMQ_TRY(const auto answer, others_.Call(ctx, address, request));
  if (answer.ext_fields.Find(wire::kInspectField) == kInspectStart) {
    return answer.ext_fields.Find(kBegunField).has_value();
  }
  return answer.response_code() == wire::ResponseCode::kSuccess;
}

// Fails until the brokers have been silent for long enough.
Result<void> CursorStarts::WaitForSilent(Context& ctx, const std::string& key,
                                         const std::vector<std::string>& silent) {
  const std::string names = fmt::to_string(fmt::join(silent, ", "));
  if (in_doubt_since_.size() == kMostNotedStarts) in_doubt_since_.clear();
  if (ctx.Now() - in_doubt_since_.try_emplace(key, ctx.Now()).first->second <
      kWaitForSilentBroker) {
    return Fail(ErrorCode::kUnavailable,
                fmt::format("{} has not yet reported whether consumer group {} consumes {}", names,
                            GroupOfKey(key), TopicOfKey(key)));
  }
  RMQ_LOG(self_.runtime.log(), kWarn, "broker",
          "consumer group {} starts in {} as a new consumer group: {} did not report "
          "whether it consumes that topic",
          GroupOfKey(key), TopicOfKey(key), names);
  return {};
}

void CursorStarts::ResumeGracePeriods() {
  const std::string prefix(kGroupStartGracePrefix);
  for (const auto& [name, period] : metadata_.grace_periods().FindAll(prefix)) {
    in_doubt_since_[name.substr(prefix.size())] =
        self_.runtime.clock().Now() + (period.left - kWaitForSilentBroker);
  }
}

// A wait that is over stays for a while, because the consumer group has yet to ask again.
void CursorStarts::ListGracePeriods(GracePeriods::List& list) const {
  for (const auto& [key, since] : in_doubt_since_) {
    const nanoseconds left = since + kWaitForSilentBroker - self_.runtime.clock().Now();
    if (left < -kWaitForSilentBroker || cursors_.Of(key) != nullptr) continue;
    list.Add(std::string(kGroupStartGracePrefix) + key, {.left = left});
  }
}

}  // namespace rmq::broker
