#include "broker/pop/pop_picker.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/hash.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "broker/consume/selectors.h"
#include "broker/members/member_rules.h"
#include "wire/java_hash.h"
#include "wire/light_queues.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr int64_t kLongestHeldLeaseMs = int64_t{3} * 60 * 60 * 1000;
constexpr int64_t kOrderLookAhead = 1024;
// Other pops of the group wait meanwhile.
constexpr int kMostReadsOfOneQueue = 8;
constexpr int64_t kPauseAtPendingLimitMs = 200;
constexpr int64_t kPauseAfterFailedDeadLetterMs = 5000;
constexpr seconds kPauseBetweenLeaseSweeps{5};
constexpr minutes kPauseBetweenFilterWarnings{1};
constexpr size_t kBeginJsonSize = 100;

bool IsInOrder(const wire::PopMessageRequestHeader& pop) {
  return pop.order.value_or(false);
}

// What lies in a retry topic has lost its place in the order.
bool IsInOrder(const wire::PopMessageRequestHeader& pop, const PopTarget& target) {
  return IsInOrder(pop) && !target.has_retries();
}

bool TakesOnePerMessageGroup(const wire::PopMessageRequestHeader& pop, const PopTarget& target) {
  return pop.one_per_message_group.value_or(false) && IsInOrder(pop, target);
}

PopFilter FilterOf(const wire::PopMessageRequestHeader& pop) {
  return {.topic = NameHash(pop.topic), .expression = NameHash(pop.exp)};
}

// POP-9: the answer that had this lease was lost.
bool IsOfSameAttempt(const wire::PopMessageRequestHeader& pop, const Lease& lease) {
  return IsInOrder(pop) && lease.attempt_id != 0 && lease.attempt_id == NameHash(pop.attempt_id);
}

uint32_t EarlierAttempts(const wire::PopMessageRequestHeader& pop, const Lease& lease) {
  return IsOfSameAttempt(pop, lease) ? lease.deliveries - 1 : lease.attempts();
}

// POP-20: the pull retries of all topics lie together.
bool IsOfTopic(const wire::PopMessageRequestHeader& pop, const PopTarget& target,
               const wire::StoredMessage& message) {
  if (!target.has_pull_retries) return true;
  const wire::PropertiesView properties(message.properties);
  return properties.Find(wire::kPropertyRetryTopic).value_or(pop.topic) == pop.topic;
}

bool Selects(const filter::MessageSelector& selector, const wire::StoredMessage& message) {
  const auto tag = wire::PropertiesView(message.properties).Find(wire::kPropertyTags);
  return selector.MatchesCode(wire::TagsCode(tag.value_or(""))) &&
         selector.MatchesProperties(message.properties);
}

}  // namespace

MemberChoice::Verdict PopPicker::Picking::Judge(const wire::StoredMessage& message) const {
  using enum MemberChoice::Verdict;
  if (choice.has_value()) return choice->Judge(message.properties);
  return Selects(selector, message) ? kForCaller : kUnwanted;
}

// MEMBERS-15.
void PopPicker::UpdateChoice(Picking& picking) {
  const Header& pop = picking.pop;
  MemberFilters& filters = metadata_.clients().filters();
  const GroupFilters* group = filters.FindDiffering(pop.consumer_group);
  picking.choice.reset();
  if (group == nullptr || group->broadcasts || !group->DiffersIn(pop.topic)) {
    if (picking.selector.tag_count() == 0 && !picking.selector.looks_at_properties()) return;
    group = filters.Find(pop.consumer_group);
    if (!DiffersFromKnownFilter(group, pop.topic, pop.exp_type, pop.exp)) return;
  }
  if (metadata_.groups().FindLite(pop.consumer_group).has_value()) return;
  filters.NotePop(pop.consumer_group, pop.topic, FilterKey::Of(pop.exp_type, pop.exp));
  picking.filters_version = group->version;
  picking.choice =
      MemberChoice::ForTopic(std::make_shared<const filter::MessageSelector>(picking.selector),
                             SelectorsOf(group->Find(pop.topic), /*with_idle=*/false));
}

std::vector<PopTarget> PopPicker::Targets(const Header& pop) {
  RMQ_SIM_ASSERT(metadata_.topics().FindReadable(pop.topic) != nullptr);
  const wire::TopicConfig& topic = *metadata_.topics().FindReadable(pop.topic);
  std::vector<PopTarget> targets;
  const std::string key = OffsetKey(pop.topic, pop.consumer_group);
  const int32_t end = pop.queue_id < 0 ? topic.read_queue_nums : pop.queue_id + 1;
  for (int32_t id = std::max(pop.queue_id, 0); id < end; ++id) {
    targets.push_back({.topic = pop.topic, .key = key, .queue_id = id});
  }
  const auto type = topic.attributes.find("message.type");
  if (type != topic.attributes.end() && type->second == "PRIORITY") {
    if (self_.config.priority_order_asc) std::ranges::reverse(targets);
  } else if (!targets.empty()) {
    // Groups that pop in step would each find the same queue first by a plain counter.
    const auto first = static_cast<ptrdiff_t>(MixBits(++turn_) % targets.size());
    std::ranges::rotate(targets, targets.begin() + first);
  }
  if (wire::IsRetryTopic(pop.topic) || metadata_.topics().IsLightQueue(pop.topic)) return targets;
  std::ranges::move(PopRetryQueues(metadata_, pop.topic, pop.consumer_group),
                    std::back_inserter(targets));
  std::ranges::move(PullRetryQueues(metadata_, store_, pop.consumer_group),
                    std::back_inserter(targets));
  return targets;
}

// --- the states of the queues ---

// POP-4.
Result<QueueOffset> PopPicker::StartOf(Context& ctx, const Header& pop, const PopTarget& target) {
  const CursorStarts::Start start =
      starts_.StartOf(pop.consumer_group, target.topic, target.queue_id);
  // As at Apache's broker, the last offset of a pop is that of the last message.
  QueueOffset at = start.is_open ? start.at + -1 : start.at;
  if (start.is_open && pop.init_mode == wire::kInitAtFirst) at = QueueOffset{};
  if (start.is_open && pop.init_mode == wire::kInitAtTime && pop.init_time.has_value()) {
    RMQ_TRY(at, store_.OffsetByTime(ctx, target.topic, target.queue_id, WallTime{*pop.init_time},
                                    store::TimeBoundary::kLower));
  }
  return std::clamp(at, store_.MinOffset(target.topic, target.queue_id).value_or(QueueOffset{}),
                    store_.MaxOffset(target.topic, target.queue_id).value_or(QueueOffset{}));
}

Result<void> PopPicker::Begin(Context& ctx, const Header& pop,
                              const std::vector<PopTarget>& targets) {
  const auto has_state = [&](const PopTarget& target) {
    return cursors_.LeasesOf(target.key, target.queue_id) != nullptr;
  };
  if (std::ranges::all_of(targets, has_state)) return {};
  if (metadata_.topics().IsLightQueue(targets.front().topic)) return BeginLight(ctx, targets);
  RMQ_TRY(starts_.Begin(ctx, pop.consumer_group, pop.topic));
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the first pop of a queue is slow");
  RMQ_TRY(answers_.CheckRoom());
  // No reset and no deletion comes between the look at the offsets and this record.
  RMQ_TRY(const auto changing, metadata_.LockChanges(ctx));
  // A group begins in all queues at once. A queue without an offset is then one that was added.
  std::vector<PopTarget> all = targets;
  if (pop.queue_id >= 0 && metadata_.topics().Find(pop.topic) != nullptr) {
    Header of_all = pop;
    of_all.queue_id = wire::kAllQueues;
    all = Targets(of_all);
  }
  std::vector<QueueChange> states;
  for (const PopTarget& target : all) {
    if (has_state(target) || metadata_.topics().Find(target.topic) == nullptr) continue;
    RMQ_TRY(const QueueOffset start, StartOf(ctx, pop, target));
    states.push_back({.key = target.key, .queue_id = target.queue_id, .next = start.value});
  }
  return WriteStates(ctx, std::move(states));
}

// LITE-7. The pop that gets the lock first writes the states of all that wait for it.
Result<void> PopPicker::BeginLight(Context& ctx, const std::vector<PopTarget>& targets) {
  const auto lacks_state = [&](const std::string& key) {
    return cursors_.LeasesOf(key, 0) == nullptr &&
           store_.MaxOffset(TopicOfKey(key), 0) > QueueOffset{};
  };
  if (std::ranges::none_of(targets, lacks_state, &PopTarget::key)) return {};
  RMQ_TRY(answers_.CheckRoom());
  for (const PopTarget& target : targets) unbegun_.insert(target.key);
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the first pop of a light queue is slow");
  RMQ_TRY(const auto changing, metadata_.LockChanges(ctx));
  std::vector<QueueChange> states;
  for (const std::string& key : std::exchange(unbegun_, {})) {
    if (!lacks_state(key)) continue;
    const std::string_view queue = TopicOfKey(key);
    const QueueOffset min = *store_.MinOffset(queue, 0);
    const QueueOffset committed =
        metadata_.cursors().OffsetOf(GroupOfKey(key), queue, 0).value_or(min);
    states.push_back(
        {.key = key, .next = std::clamp(committed, min, *store_.MaxOffset(queue, 0)).value});
  }
  return WriteStates(ctx, std::move(states));
}

Result<void> PopPicker::WriteStates(Context& ctx, std::vector<QueueChange> states) {
  const int64_t begun = cursors_.PopTime() + 1;
  for (auto state = states.begin(); state != states.end();) {
    std::vector<QueueChange> part;
    for (size_t size = 0; state != states.end() && size < metadata_.log().max_change_size();) {
      RMQ_ASSERT(state->next.has_value());
      size += kBeginJsonSize + state->key.size();
      state->begun = begun;
      part.push_back(std::move(*state++));
    }
    RMQ_TRY(answers_.CheckRoom());
    RMQ_TRY(MetadataLog::Await(
        ctx,
        metadata_.log().Begin({cursors_.BeginningLeases(std::move(part))}, Flush::kAsMessages)));
  }
  return {};
}

int64_t PopPicker::DoneUntil(const std::string& key, int32_t queue_id) const {
  return store_.MinOffset(TopicOfKey(key), queue_id).value_or(QueueOffset{}).value;
}

void PopPicker::FollowOffsets(const std::string& key, int32_t queue_id) {
  const PopQueue* queue = cursors_.LeasesOf(key, queue_id);
  if (queue == nullptr) return;
  const int64_t offset = DoneUntil(key, queue_id);
  if (offset <= queue->floor()) return;
  cursors_.Submit({.key = key, .queue_id = queue_id, .begun = queue->begun(), .skip_to = offset});
  RMQ_ASSERT(queue->floor() >= offset);
}

// POP-10: queues that are popped no more may fill the limit with messages that are done.
void PopPicker::SweepAtLimit(const std::string& popped_key, Tick now) {
  if (now < next_sweep_) return;
  if (cursors_.lease_count() < self_.config.pop_max_pending &&
      cursors_.LeaseCountOf(popped_key) < self_.config.pop_max_pending_per_group) {
    return;
  }
  next_sweep_ = now + kPauseBetweenLeaseSweeps;
  for (const auto& [key, queues] : cursors_.popped()) {
    for (const auto& [id, queue] : queues->popped()) {
      if (queue.pending_count() > 0) FollowOffsets(key, id);
    }
  }
}

QueueOffset PopPicker::NextOf(const PopTarget& target) const {
  const QueueOffset min = store_.MinOffset(target.topic, target.queue_id).value_or(QueueOffset{});
  const Cursor* cursor = cursors_.Find(target.key, target.queue_id);
  if (cursor == nullptr || cursor->state() == Cursor::State::kProvisional) return min;
  const PopQueue* queue = cursor->leases();
  return std::max(min, QueueOffset{queue == nullptr ? cursor->offset() : queue->next()});
}

// POP-10.
int64_t PopPicker::RoomForNew(const Header& pop, const PopTarget& target,
                              const PopQueue& queue) const {
  const int64_t room =
      std::min(self_.config.pop_max_pending - cursors_.lease_count(),
               self_.config.pop_max_pending_per_group - cursors_.LeaseCountOf(target.key));
  return IsInOrder(pop, target) ? std::min(room, kOrderLookAhead - queue.pending_count()) : room;
}

// POP-9.
PopPicker::Order PopPicker::OrderOf(const Header& pop, const PopQueue& queue) const {
  const int64_t now = cursors_.now();
  const PopFilter filter = FilterOf(pop);
  Order order;
  std::set<uint32_t> rejected;  // message groups, each from its first rejected message on
  for (const Lease& lease : queue.pending() | std::views::take(kOrderLookAhead)) {
    if (queue.IsRejected(lease.offset, filter)) rejected.insert(lease.message_group);
    if (lease.due > now && !IsOfSameAttempt(pop, lease)) {
      order.blocked.insert(lease.message_group);
      order.retry_at = std::min(order.retry_at, lease.due);
    } else if (!rejected.contains(lease.message_group)) {
      order.ready.push_back(lease);
    }
  }
  std::erase_if(order.ready,
                [&](const Lease& lease) { return order.blocked.contains(lease.message_group); });
  order.blocked.merge(rejected);
  return order;
}

PopPicker::Outlook PopPicker::Look(const Header& pop, const std::vector<PopTarget>& targets) {
  const int64_t now = cursors_.now();
  const PopFilter filter = FilterOf(pop);
  Outlook outlook;
  for (const PopTarget& target : targets) {
    const QueueOffset max = store_.MaxOffset(target.topic, target.queue_id).value_or(QueueOffset{});
    const int64_t rest = std::max<int64_t>(max - NextOf(target), 0);
    outlook.rest_count += rest;
    PopQueue* const queue = cursors_.LeasesOf(target.key, target.queue_id);
    bool has_new = rest > 0;
    int64_t due = INT64_MAX;
    if (queue != nullptr && IsInOrder(pop, target)) {
      const Order order = OrderOf(pop, *queue);
      has_new &= !order.blocked.contains(0);
      due = order.ready.empty() ? order.retry_at : now;
    } else if (queue != nullptr) {
      due = queue->EarliestDue(filter).value_or(INT64_MAX);
    }
    if (has_new && queue != nullptr && RoomForNew(pop, target, *queue) <= 0) {
      has_new = false;
      due = std::min(due, now + kPauseAtPendingLimitMs);
    }
    // POP-28: the leases of messages that are done hold up nothing, for the next pick ends them.
    if (!has_new && queue != nullptr && queue->pending_count() > 0) {
      const int64_t done_until = DoneUntil(target.key, target.queue_id);
      has_new = queue->floor() < done_until && done_until < max.value;
    }
    outlook.has_messages |= has_new || due <= now;
    outlook.retry_at = std::min(outlook.retry_at, due);
  }
  return outlook;
}

// --- picking ---

Result<void> PopPicker::Pick(Context& ctx, const Header& pop,
                             const filter::MessageSelector& selector,
                             const std::vector<PopTarget>& targets, PopBatch& batch) {
  RMQ_ASSERT(batch.items().empty());
  RMQ_ASSERT(pop.max_msg_nums > 0);
  RMQ_TRY(answers_.CheckRoom());
  const wire::SubscriptionGroupConfig* group = metadata_.groups().FindAdmitted(pop.consumer_group);
  const int64_t retries = group == nullptr ? INT32_MAX : std::max(group->retry_max_times, 0);
  Picking picking{ctx, pop, selector, batch, FilterOf(pop), /*attempt_limit=*/retries + 1};
  UpdateChoice(picking);
  for (const PopTarget& target : targets) FollowOffsets(target.key, target.queue_id);
  if (!targets.empty()) SweepAtLimit(targets.front().key, ctx.Now());

  // A queue that can't be read does not stop the others.
  Result<void> outcome;
  const auto for_each_queue = [&](bool in_order, const auto& pick) {
    for (const PopTarget& target : targets) {
      if (batch.room() <= 0) return;
      if (IsInOrder(pop, target) != in_order) continue;
      if (Result<void> picked = pick(target); !picked.has_value()) outcome = std::move(picked);
    }
  };
  const int32_t share_of_new = pop.max_msg_nums / 2;  // POP-6
  for_each_queue(false, [&](const PopTarget& target) {
    return PickDue(picking, target, batch.room() - share_of_new);
  });
  std::set<uint32_t> none_blocked;
  for_each_queue(false,
                 [&](const PopTarget& target) { return PickNew(picking, target, none_blocked); });
  for_each_queue(true, [&](const PopTarget& target) { return PickInOrder(picking, target); });
  for_each_queue(false,
                 [&](const PopTarget& target) { return PickDue(picking, target, batch.room()); });
  RMQ_SIM_ASSERT(std::ssize(batch.items()) <= pop.max_msg_nums);
  return outcome;
}

Result<void> PopPicker::PickInOrder(Picking& picking, const PopTarget& target) {
  RMQ_ASSERT(IsInOrder(picking.pop, target));
  const PopQueue* queue = cursors_.LeasesOf(target.key, target.queue_id);
  if (queue == nullptr) return {};
  const int64_t begun = queue->begun();
  Order order = OrderOf(picking.pop, *queue);
  std::set<uint32_t> failed;  // POP-18: message groups of which the batch has a failed message
  // A ready message may lie in front of the rejected one that has put its group into order.blocked.
  std::set<uint32_t> stopped;
  for (const Lease& lease : order.ready) {
    const bool has_failed = EarlierAttempts(picking.pop, lease) > 0;
    if (!has_failed && failed.contains(lease.message_group)) stopped.insert(lease.message_group);
    if (stopped.contains(lease.message_group)) continue;
    RMQ_TRY(const Redelivery outcome, Redeliver(picking, target, lease));
    if (outcome == Redelivery::kNotNow) return {};
    if (outcome == Redelivery::kRejected) stopped.insert(lease.message_group);
    if (outcome != Redelivery::kInBatch) continue;
    if (has_failed) failed.insert(lease.message_group);
    if (TakesOnePerMessageGroup(picking.pop, target)) stopped.insert(lease.message_group);
  }
  queue = cursors_.LeasesOf(target.key, target.queue_id);
  if (queue == nullptr || queue->begun() != begun) return {};
  order.blocked.merge(failed);
  order.blocked.merge(stopped);
  return PickNew(picking, target, order.blocked);
}

Result<void> PopPicker::PickDue(Picking& picking, const PopTarget& target, int32_t count) {
  RMQ_ASSERT(!IsInOrder(picking.pop, target));
  PopQueue* const queue = cursors_.LeasesOf(target.key, target.queue_id);
  if (queue == nullptr || count <= 0) return {};
  for (const Lease& lease :
       queue->Due(cursors_.now(), static_cast<size_t>(count), picking.filter)) {
    // A lease of this very pop may be over after a slow read.
    const auto is_in_batch = [&](const PopBatch::Item& item) {
      return item.offset == lease.offset && item.queue_id == target.queue_id_in_handle() &&
             item.source == target.source;
    };
    if (std::ranges::none_of(picking.batch.items(), is_in_batch)) {
      RMQ_TRY(Redeliver(picking, target, lease));
    }
  }
  return {};
}

Lease PopPicker::Delivery(const Picking& picking, Lease lease) const {
  const Header& pop = picking.pop;
  constexpr uint32_t kMostDeliveries = (1U << 30) - 1;
  lease.deliveries = std::min(EarlierAttempts(pop, lease) + 1, kMostDeliveries) & kMostDeliveries;
  lease.suspended = 0;
  lease.pop_time = std::max(picking.batch.pop_time(), lease.pop_time + 1);
  if (lease.first_pop_time == 0) lease.first_pop_time = lease.pop_time;
  lease.holder = NameHash(pop.holder);
  lease.attempt_id = IsInOrder(pop) ? NameHash(pop.attempt_id) : 0;
  // The clock has whole ms.
  lease.due = cursors_.now() + 1 + (lease.holder == 0 ? pop.invisible_time : kLongestHeldLeaseMs);
  RMQ_SIM_ASSERT(lease.due > cursors_.now());
  RMQ_SIM_ASSERT(lease.first_pop_time <= lease.pop_time);
  return lease;
}

const Lease* PopPicker::FindLease(const PopTarget& target, int64_t offset) const {
  const PopQueue* queue = cursors_.LeasesOf(target.key, target.queue_id);
  return queue == nullptr ? nullptr : queue->Find(offset);
}

PopPicker::Redelivery PopPicker::Finish(const PopTarget& target, int64_t offset) {
  RMQ_ASSERT(FindLease(target, offset) != nullptr);
  cursors_.Submit({.key = target.key,
                   .queue_id = target.queue_id,
                   .begun = cursors_.LeasesOf(target.key, target.queue_id)->begun(),
                   .done = std::vector{offset}});
  RMQ_ASSERT(FindLease(target, offset) == nullptr);
  return Redelivery::kDone;
}

// POP-19: whether heartbeats have named the group's filters, and none of them selects the message.
bool PopPicker::IsAbandoned(const Header& pop, const wire::StoredMessage& message) const {
  const GroupFilters* group = metadata_.clients().filters().Find(pop.consumer_group);
  const TopicFilters* known = group == nullptr ? nullptr : group->Find(pop.topic);
  return known != nullptr && !known->replaced_at.has_value() &&
         known->filters.contains(FilterKey::Of(pop.exp_type, pop.exp)) &&
         !AnySelects(SelectorsOf(known, /*with_idle=*/false), message.properties);
}

// POP-19.
PopPicker::Redelivery PopPicker::Reject(const Picking& picking, const PopTarget& target,
                                        const wire::StoredMessage& message) {
  const Header& pop = picking.pop;
  const int64_t offset = target.OffsetOf(message);
  cursors_.LeasesOf(target.key, target.queue_id)->NoteRejection(offset, picking.filter);
  const bool is_expected = picking.Judge(message) == MemberChoice::Verdict::kOwed;
  if (!is_expected && IsOfTopic(pop, target, message) && picking.ctx.Now() >= next_warning_) {
    next_warning_ = picking.ctx.Now() + kPauseBetweenFilterWarnings;
    RMQ_LOG(self_.runtime.log(), kWarn, "broker",
            "consumer group {} has not acknowledged offset {} of {} queue {}, and now pops with a "
            "filter that rejects it. The message waits for a member whose filter selects it, or a "
            "reset",
            pop.consumer_group, offset, target.topic, target.queue_id);
  }
  return Redelivery::kRejected;
}

// POP-8.
Result<PopPicker::Redelivery> PopPicker::DeadLetter(Picking& picking, const PopTarget& target,
                                                    wire::StoredMessage message,
                                                    uint32_t attempts) {
  RMQ_ASSERT(attempts >= picking.attempt_limit);
  RMQ_REACHED("broker: a popped message has used up its attempts");
  const int64_t offset = target.OffsetOf(message);
  if (!target.is_light()) message.topic = picking.pop.topic;
  const Result<void> stored =
      retries_.DeadLetter(picking.ctx, picking.pop.consumer_group, message, attempts);
  RMQ_BUGGIFY_PAUSE(picking.ctx, "broker: a lease changes while its dead letter is stored");
  RMQ_TRY(answers_.CheckRoom());
  const Lease* current = FindLease(target, offset);
  if (current == nullptr) return Redelivery::kDone;
  if (stored.has_value()) return Finish(target, offset);
  Lease later = *current;
  later.due = std::max(later.due, cursors_.now() + kPauseAfterFailedDeadLetterMs);
  cursors_.Replace(target.key, target.queue_id, {later});
  return Redelivery::kNotNow;
}

Result<PopPicker::Redelivery> PopPicker::Redeliver(Picking& picking, const PopTarget& target,
                                                   const Lease& lease) {
  if (picking.batch.room() <= 0) return Redelivery::kNotNow;
  RMQ_TRY(const store::GetResult got, store_.Get(picking.ctx, {.topic = target.topic,
                                                               .queue_id = target.queue_id,
                                                               .from = QueueOffset{lease.offset},
                                                               .max_count = 1}));
  RMQ_TRY(answers_.CheckRoom());
  const Lease* current = FindLease(target, lease.offset);
  if (current == nullptr) return Redelivery::kDone;
  if (*current != lease) return Redelivery::kNotNow;
  if (got.next_begin.value <= lease.offset) {
    return Fail(ErrorCode::kUnavailable, "the queue of a pending message has changed");
  }
  if (got.messages.empty()) return Finish(target, lease.offset);  // It has expired, or is damaged.
  RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(got.messages[0].view()));
  if (target.OffsetOf(message) != lease.offset) return Finish(target, lease.offset);
  if (!IsOfTopic(picking.pop, target, message)) return Reject(picking, target, message);
  const bool is_repeated = IsOfSameAttempt(picking.pop, lease);
  const int32_t before_pop = target.has_retries() ? std::max(message.reconsume_times, 0) : 0;
  const int64_t attempts = std::min<int64_t>(int64_t{before_pop} + lease.attempts(), INT32_MAX);
  if (lease.attempts() > 0 && attempts >= picking.attempt_limit && !is_repeated) {
    return DeadLetter(picking, target, message, static_cast<uint32_t>(attempts));
  }
  UpdateChoice(picking);
  if (const auto verdict = picking.Judge(message); verdict != MemberChoice::Verdict::kForCaller) {
    const bool was_handed_out = lease.deliveries > 0 || target.has_retries();
    if (verdict == MemberChoice::Verdict::kOwed ||
        (was_handed_out && !IsAbandoned(picking.pop, message))) {
      return Reject(picking, target, message);
    }
    ReportUnselected(dropped_, picking.pop.consumer_group, target.topic, message.properties);
    return Finish(target, lease.offset);
  }
  if (!picking.batch.MakeRoomFor(got.messages[0].size())) return Redelivery::kNotNow;
  RMQ_SOMETIMES("broker: a popped message comes again", lease.deliveries > 0);
  RMQ_SIM_ASSERT(lease.due <= cursors_.now() || is_repeated);  // It is invisible no longer.
  const Lease delivery = Delivery(picking, lease);
  RMQ_SIM_ASSERT(delivery.pop_time > lease.pop_time);  // Its handle differs from the last one.
  cursors_.Replace(target.key, target.queue_id, {delivery});
  RMQ_SIM_ASSERT(*FindLease(target, lease.offset) == delivery);
  picking.batch.Add(target, got.messages[0], message, delivery, is_repeated);
  return Redelivery::kInBatch;
}

// MEMBERS-15. The filters may have changed during the read, and then later pops must judge anew.
void PopPicker::LeaveForOthers(Picking& picking, const PopTarget& target,
                               const std::vector<int64_t>& offsets) {
  RMQ_REACHED("broker: a pop leaves messages for another member");
  picking.batch.NoteLeftMessage();
  if (metadata_.clients().filters().VersionOf(picking.pop.consumer_group) !=
      picking.filters_version)
    return;
  PopQueue& queue = *cursors_.LeasesOf(target.key, target.queue_id);
  for (const int64_t offset : offsets) queue.NoteRejection(offset, picking.filter);
}

// Messages of `blocked` groups become pending without a delivery. So do retries that are not for
// this pop, and owed messages, whose message groups a pop in order adds to `blocked`.
Result<void> PopPicker::PickNew(Picking& picking, const PopTarget& target,
                                std::set<uint32_t>& blocked) {
  const SelectorFilter filter(picking.selector);
  PopBatch& batch = picking.batch;
  for (int reads = 0; reads < kMostReadsOfOneQueue && batch.room() > 0; ++reads) {
    const PopQueue* queue = cursors_.LeasesOf(target.key, target.queue_id);
    if (queue == nullptr) break;
    const QueueOffset from{queue->next()};
    const int64_t begun = queue->begun();
    const int64_t count = std::min<int64_t>({blocked.empty() ? batch.room() : wire::kMaxPopCount,
                                             RoomForNew(picking.pop, target, *queue),
                                             static_cast<int64_t>(cursors_.max_lease_count())});
    if (count <= 0 || store_.MaxOffset(target.topic, target.queue_id) <= from) break;
    UpdateChoice(picking);
    const store::MessageFilter* wanted = &filter;
    if (picking.choice.has_value()) wanted = &*picking.choice;
    // STORE-104. A choice between members reads the state of the executor.
    const bool offloads = self_.config.network_threads > 0 && !picking.choice.has_value();
    RMQ_TRY(const store::GetResult got,
            store_.Get(picking.ctx, {.topic = target.topic,
                                     .queue_id = target.queue_id,
                                     .from = from,
                                     .max_count = static_cast<int32_t>(count),
                                     .max_bytes = batch.room_bytes(),
                                     .filter = target.has_retries() ? nullptr : wanted,
                                     .offloads = offloads}));
    RMQ_TRY(answers_.CheckRoom());
    queue = cursors_.LeasesOf(target.key, target.queue_id);
    if (queue == nullptr || queue->begun() != begun || got.next_begin <= from) break;
    if (queue->next() != from.value) continue;  // A pop of another topic has taken these retries.

    RMQ_SIM_ASSERT(std::ssize(got.messages) <= count);
    std::vector<wire::StoredMessage> messages;
    messages.reserve(got.messages.size());
    for (const Bytes& record : got.messages) {
      RMQ_TRY(messages.emplace_back(), wire::DecodeStoredMessage(record.view()));
    }
    QueueOffset next = got.next_begin;
    LeaseWriter writer;
    std::vector<int64_t> owed;
    for (size_t i = 0; i < messages.size(); ++i) {
      Lease lease{.offset = target.OffsetOf(messages[i])};
      RMQ_SIM_ASSERT(lease.offset >= from.value);
      RMQ_SIM_ASSERT(lease.offset < got.next_begin.value);
      // A lite topic is in order as a whole.
      if (IsInOrder(picking.pop, target) && !wire::IsLiteQueue(target.topic)) {
        const wire::PropertiesView properties(messages[i].properties);
        lease.message_group = NameHash(properties.Find(wire::kPropertyShardingKey).value_or(""));
      }
      const bool waits = blocked.contains(lease.message_group);
      if ((waits && lease.message_group == 0) || !batch.MakeRoomFor(got.messages[i].size())) {
        next = QueueOffset{lease.offset};
        break;
      }
      RMQ_SOMETIMES("broker: a message waits behind its message group", waits);
      // Only the hash of its tag has matched. If it waited, it might be reported as dropped later.
      if (waits && !picking.choice.has_value() &&
          !SelectsExactly(&picking.selector, messages[i].properties)) {
        continue;
      }
      // The store has applied the filter of a group whose members are alike.
      const bool is_for_this_pop =
          (!target.has_retries() && !picking.choice.has_value()) ||
          (IsOfTopic(picking.pop, target, messages[i]) &&
           picking.Judge(messages[i]) == MemberChoice::Verdict::kForCaller);
      if (!is_for_this_pop && !target.has_retries()) {
        owed.push_back(lease.offset);
        if (IsInOrder(picking.pop)) blocked.insert(lease.message_group);
      }
      if (!waits && is_for_this_pop) {
        lease = Delivery(picking, lease);
        batch.Add(target, got.messages[i], messages[i], lease);
        if (TakesOnePerMessageGroup(picking.pop, target)) blocked.insert(lease.message_group);
      }
      writer.Add(lease);
    }
    if (next == from) break;
    RMQ_SIM_ASSERT(from < next);
    cursors_.Submit({.key = target.key,
                     .queue_id = target.queue_id,
                     .begun = begun,
                     .from = from.value,
                     .next = next.value,
                     .leases = writer.Finish()});
    RMQ_SIM_ASSERT(cursors_.LeasesOf(target.key, target.queue_id)->next() == next.value);
    if (!owed.empty()) LeaveForOthers(picking, target, owed);
    if (next != got.next_begin) break;
  }
  return {};
}

}  // namespace rmq::broker
