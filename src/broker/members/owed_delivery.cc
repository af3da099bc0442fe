#include "broker/members/owed_delivery.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <vector>

#include "base/marks.h"
#include "broker/members/member_choice.h"
#include "broker/members/owed_rules.h"
#include "wire/client_bodies.h"
#include "wire/client_headers.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"
#include "wire/record_checksum.h"

namespace rmq::broker {
namespace {

constexpr milliseconds kPauseBetweenOwedRounds{2};
constexpr seconds kLongestOwedRound{1};
// Pauses of members end and settings change without a notice, so all messages are examined again.
// A large table is read less often.
constexpr seconds kFullLookInterval{30};
constexpr milliseconds kFullLookIntervalPerMessage{1};
// A queue's finished messages are removed from the table before there are more of them.
constexpr size_t kMostFinishedOfAQueue = 1024;
constexpr seconds kOwedStepTimeout{10};
constexpr int kMostExaminedInARound = 256;
constexpr seconds kFirstDeliveryTimeout{30};
constexpr int kMostTimeoutDoublings = 5;
constexpr minutes kPauseAfterFailedDelivery{1};
// A reader that is silent for so long may be gone, and others get the messages ahead of it.
constexpr seconds kSilentReaderTimeout{35};
// A member that selects more owed messages than this gets them faster by pulling.
constexpr int64_t kMostSentToAReader = 1000;
constexpr size_t kRemovedOffsetSize = 21;
constexpr size_t kRemovalSize = 100;

}  // namespace

void OwedDelivery::Run(Context& ctx, runtime::Gate& gate) {
  while (ctx.Check().has_value()) {
    if (ctx.Now() >= next_full_look_) {
      next_full_look_ = ctx.Now() + kFullLookInterval + kFullLookIntervalPerMessage * owed_.size();
      for (auto& [queue, progress] : owed_.progresses()) progress.examined_until = 0;
    }
    const uint64_t change_count = owed_.change_count();
    bool has_more = false;
    // The table changes while this fiber reads, so it finds the next row by its name.
    for (auto row = owed_.rows().begin(); row != owed_.rows().end();) {
      const GroupQueue queue = row->first;
      has_more |= ExamineQueue(ctx, gate, queue);
      row = owed_.rows().upper_bound(queue);
    }
    Context timed = ctx.WithTimeout(kOwedStepTimeout);
    if (!RemoveFinished(timed).has_value()) static_cast<void>(ctx.SleepFor(kLongestOwedRound));
    ForgetGoneRecipients();
    if (!has_more && change_count == owed_.change_count()) {
      Context waiting =
          ctx.WithDeadline(owed_.rows().empty() ? kNever : ctx.Now() + kLongestOwedRound);
      static_cast<void>(owed_.changed().Wait(waiting));
    }
    static_cast<void>(ctx.SleepFor(kPauseBetweenOwedRounds));
  }
}

// True: it has stopped only to let the other queues have their turn.
bool OwedDelivery::ExamineQueue(Context& ctx, runtime::Gate& gate, const GroupQueue& queue) {
  FinishVoid(queue);
  for (int count = 0; count < kMostExaminedInARound; ++count) {
    OwedProgress& progress = owed_.ProgressOf(queue);
    if (progress.done.size() >= kMostFinishedOfAQueue) return true;
    const uint64_t version = metadata_.clients().filters().VersionOf(queue.group);
    if (std::exchange(progress.examined_version, version) != version) progress.examined_until = 0;
    const int64_t until = progress.examined_until;
    const int64_t offset = owed_.FirstFrom(queue, until);
    if (offset == INT64_MAX) return false;
    // A reader that has yet to come to the message gets it, or passes it.
    const std::optional<QueueReading>& reading = progress.reading;
    if (reading.has_value() && offset >= reading->next &&
        ctx.Now() - reading->pulled_at < kSilentReaderTimeout) {
      return false;
    }
    if (!under_way_.contains({queue, offset}) &&
        !(reading.has_value() && reading->pulled.contains(offset))) {
      Context timed = ctx.WithTimeout(kOwedStepTimeout);
      const auto got = store_.Get(timed, {.topic = queue.topic,
                                          .queue_id = queue.queue_id,
                                          .from = QueueOffset{offset},
                                          .max_count = 1});
      if (!metadata_.log().is_master() || !ctx.Check().has_value()) return false;
      // A message that can't be read now is examined again at the next full look.
      if (got.has_value() && !Examine(gate, queue, offset, *got)) return false;
    }
    int64_t& examined_until = owed_.ProgressOf(queue).examined_until;
    if (examined_until == until) examined_until = offset + 1;
  }
  return true;
}

// MEMBERS-6: the group's offset has passed these, or their messages are gone.
void OwedDelivery::FinishVoid(const GroupQueue& queue) {
  const bool exists = metadata_.topics().Find(queue.topic) != nullptr;
  const int64_t min = store_.MinOffset(queue.topic, queue.queue_id).value_or(QueueOffset{}).value;
  const int64_t first = exists ? std::max(min, owed_.OffsetOf(queue)) : INT64_MAX;
  const std::set<int64_t>& done = owed_.ProgressOf(queue).done;
  for (int64_t offset = owed_.FirstFrom(queue, 0);
       offset < first && done.size() < kMostFinishedOfAQueue;
       offset = owed_.FirstFrom(queue, offset)) {
    owed_.Finish(queue, offset);
  }
}

// False: the members that select the message are busy, so it is to be examined again.
bool OwedDelivery::Examine(runtime::Gate& gate, const GroupQueue& queue, int64_t offset,
                           const store::GetResult& got) {
  if (owed_.FirstFrom(queue, offset) != offset) return true;
  const auto message = got.messages.empty() ? Fail(ErrorCode::kNotFound)
                                            : wire::DecodeStoredMessage(got.messages[0].view());
  if (!message.has_value() || message->queue_offset.value != offset) {
    owed_.Finish(queue, offset);  // It has expired, or was lost.
    return true;
  }
  const GroupFilters* filters = metadata_.clients().filters().Find(queue.group);
  const TopicFilters* of_queue = filters == nullptr ? nullptr : filters->Find(queue.topic);
  if (of_queue == nullptr || of_queue->member_count == 0) return true;
  const std::string_view properties = message->properties;
  const bool is_retry = wire::IsRetryTopic(queue.topic);
  if (!is_retry && !AnySelects(SelectorsOf(of_queue), properties)) {
    ReportUnselected(stats_.dropped, queue.group, queue.topic, properties);
    owed_.Finish(queue, offset);
    return true;
  }
  std::optional<QueueReading>& reading = owed_.ProgressOf(queue).reading;
  if (reading.has_value() && reading->pulled.contains(offset)) return true;
  const bool is_for_reader = reading.has_value() && ReaderSelects(queue, *reading, properties);
  const bool is_sent = !is_for_reader || owed_.SizeOf(queue) <= kMostSentToAReader;
  const Candidates candidates = is_sent ? FindRecipient(queue, *filters, properties) : Candidates();
  if (candidates.free != nullptr) {
    const ClientChannel& member = *candidates.free;
    Recipient& recipient = recipients_[{queue.group, member.connection->id()}];
    recipient.is_busy = true;
    recipient.used_at = self_.runtime.clock().Now();
    under_way_.emplace(queue, offset);
    self_.runtime.executor().Spawn(
        gate, "deliver an owed message",
        [this, delivery = Delivery{queue, offset, got.messages[0], member.client_id,
                                   member.connection}](Context& ctx) { Deliver(ctx, delivery); });
    return true;
  }
  if (candidates.has_busy) return false;
  if (is_for_reader) {
    reading->rewind_to = std::min(reading->rewind_to.value_or(offset), offset);
  }
  return true;
}

// MEMBERS-9. Only a member is sent back, for any other reader chooses its offsets itself.
bool OwedDelivery::ReaderSelects(const GroupQueue& queue, const QueueReading& reading,
                                 std::string_view properties) const {
  const ConsumerGroup* group = metadata_.clients().FindConsumers(queue.group);
  const ClientChannel* member =
      group == nullptr ? nullptr : group->FindMember(reading.reader.client_id);
  if (member == nullptr || member->subscriptions == nullptr) return false;
  if (!wire::IsRetryTopic(queue.topic)) return SelectsExactly(reading.selector.get(), properties);
  const MemberChoice choice = MemberChoice::ForRetries(
      metadata_.clients().filters().FindDiffering(queue.group), member->subscriptions.get());
  return choice.Judge(properties) == MemberChoice::Verdict::kForCaller;
}

// What would make the broker refuse a pull keeps it from sending, too.
bool OwedDelivery::TakesDeliveries(const GroupQueue& queue) const {
  const wire::SubscriptionGroupConfig* settings = metadata_.groups().FindAdmitted(queue.group);
  const wire::TopicConfig* topic = metadata_.topics().Find(queue.topic);
  return self_.config.readable() && settings != nullptr && settings->consume_enable &&
         topic != nullptr && (topic->perm & wire::kPermRead) != 0 &&
         metadata_.groups().MayRead(queue.group, queue.topic) &&
         !ConsumesInOrder(metadata_, queue.group);
}

// Of the free members that select the message, the one that has had none for the longest time.
OwedDelivery::Candidates OwedDelivery::FindRecipient(const GroupQueue& queue,
                                                     const GroupFilters& filters,
                                                     std::string_view properties) {
  const ConsumerGroup* group = metadata_.clients().FindConsumers(queue.group);
  if (group == nullptr || !TakesDeliveries(queue)) return {};
  const std::string_view origin = OriginOf(queue.topic, properties);
  // MEMBERS-11.
  const bool is_for_any = !AnySelects(SelectorsOf(filters.Find(origin)), properties);
  const Tick now = self_.runtime.clock().Now();
  Candidates candidates;
  Tick longest_unused = kNever;
  for (const auto& [client_id, member] : group->members) {
    if (member.consume_type != wire::ConsumeType::kPassively || member.subscriptions == nullptr ||
        !member.subscriptions->contains(queue.topic)) {
      continue;
    }
    const auto known = recipients_.find({queue.group, member.connection->id()});
    const Recipient recipient = known == recipients_.end() ? Recipient() : known->second;
    if (now < recipient.paused_until || recipient.used_at >= longest_unused) continue;
    const SelectorPtr selector = SelectorOfMember(filters, *member.subscriptions, origin);
    if (!is_for_any && !SelectsExactly(selector.get(), properties)) continue;
    if (recipient.is_busy) {
      candidates.has_busy = true;
    } else if (guard_.MayBeSent(member.identity, queue.group, queue.topic)) {
      candidates.free = &member;
      longest_unused = recipient.used_at;
    }
  }
  return candidates;
}

void OwedDelivery::Deliver(Context& ctx, const Delivery& delivery) {
  const GroupQueue& queue = delivery.queue;
  const RecipientKey key(queue.group, delivery.connection->id());
  const Result<void> outcome = CallMember(ctx, delivery, recipients_.at(key).failure_count);
  under_way_.erase({queue, delivery.offset});
  Recipient& recipient = recipients_.at(key);
  recipient.is_busy = false;
  if (!metadata_.log().is_master() || !ctx.Check().has_value()) return;
  if (outcome.has_value()) {
    RMQ_REACHED("broker: an owed message is sent to a member");
    recipient.failure_count = 0;
    owed_.Finish(queue, delivery.offset);
  } else {
    RMQ_REACHED("broker: a member does not take an owed message");
    recipient.failure_count = std::min(recipient.failure_count + 1, kMostTimeoutDoublings);
    recipient.paused_until = ctx.Now() + kPauseAfterFailedDelivery;
    RMQ_LOG(self_.runtime.log(), kInfo, "broker",
            "member {:?} of consumer group {} has not taken offset {} of {} queue {}, which stays "
            "owed: {}",
            delivery.client_id, queue.group, delivery.offset, queue.topic, queue.queue_id,
            outcome.error().ToString());
    int64_t& examined_until = owed_.ProgressOf(queue).examined_until;
    examined_until = std::min(examined_until, delivery.offset);
  }
  owed_.NoteChange();
}

// Succeeds if the member has consumed the message, or the message is stored for a retry.
Result<void> OwedDelivery::CallMember(Context& ctx, const Delivery& delivery, int failure_count) {
  const GroupQueue& queue = delivery.queue;
  RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(delivery.record.view()));
  wire::RemotingCommand request = wire::MakeRequest(
      wire::RequestCode::kConsumeMessageDirectly,
      wire::ConsumeMessageDirectlyResultRequestHeader{
          .consumer_group = queue.group,
          .client_id = delivery.client_id,
          .msg_id = wire::OffsetMessageId{message.store_host, message.physical_offset}.ToString(),
          .broker_name = self_.config.broker_name,
          .topic = queue.topic});
  request.body = wire::WithoutRecordChecksum(delivery.record);
  const size_t size = request.body.size();
  // A client that ignores the request must not hold the message for long, and a slow listener must
  // get enough time in the end.
  Context calling = ctx.WithTimeout(kFirstDeliveryTimeout * (1 << failure_count));
  RMQ_TRY(const wire::RemotingCommand response,
          delivery.connection->Call(calling, std::move(request)));
  if (response.response_code() != wire::ResponseCode::kSuccess) {
    return Fail(ErrorCode::kRejected, fmt::format("the response has the code {}", response.code));
  }
  RMQ_TRY(const auto result, wire::FromJson<wire::ConsumeMessageDirectlyResult>(response.body));
  if (!result.consume_result.has_value()) {
    return Fail(ErrorCode::kRejected, "the response has no consumeResult");
  }
  stats_.traffic.Read(queue.group, queue.topic, queue.queue_id, {.messages = 1, .bytes = size},
                      /*next=*/QueueOffset{});
  if (result.consume_result == wire::CMResult::kSuccess) return {};
  if (!metadata_.log().is_master()) return Fail(ErrorCode::kUnavailable, "the master has changed");
  Context storing = ctx.WithTimeout(kOwedStepTimeout);
  return retries_.RetryFailed(storing, queue.group, message);
}

Result<void> OwedDelivery::RemoveFinished(Context& ctx) {
  MetadataLog& log = metadata_.log();
  std::vector<OwedOffsets> finished;
  size_t size = 0;
  for (const auto& [queue, progress] : owed_.progresses()) {
    if (progress.done.empty()) continue;
    size += kRemovalSize + queue.group.size() + queue.topic.size();
    if (size + kRemovedOffsetSize > log.max_change_size()) break;
    const auto room = static_cast<ptrdiff_t>((log.max_change_size() - size) / kRemovedOffsetSize);
    OwedOffsets& of_queue = finished.emplace_back(queue);
    std::ranges::copy(progress.done | std::views::take(room), std::back_inserter(of_queue.offsets));
    size += of_queue.offsets.size() * kRemovedOffsetSize;
  }
  if (finished.empty() || !log.is_master()) return {};
  RMQ_TRY(log.CheckRoom());
  return MetadataLog::Await(
      ctx, log.Begin({owed_.Encode({.remove = std::move(finished)})}, Flush::kAsMessages));
}

void OwedDelivery::ForgetGoneRecipients() {
  std::erase_if(recipients_, [&](const auto& entry) {
    const auto& [key, recipient] = entry;
    return !recipient.is_busy &&
           metadata_.clients().FindMemberOver(key.first, key.second) == nullptr;
  });
}

}  // namespace rmq::broker
