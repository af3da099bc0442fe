#include "broker/pop/pop_picker.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/marks.h"
#include "broker/consume/selectors.h"
#include "wire/java_hash.h"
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
constexpr size_t kBeginJsonSize = 100;

bool IsInOrder(const wire::PopMessageRequestHeader& pop) {
  return pop.order.value_or(false);
}

// POP-9: the answer that had this lease was lost.
bool IsOfSameAttempt(const wire::PopMessageRequestHeader& pop, const Lease& lease) {
  return IsInOrder(pop) && lease.attempt_id != 0 && lease.attempt_id == NameHash(pop.attempt_id);
}

bool Selects(const filter::MessageSelector& selector, const wire::StoredMessage& message) {
  const auto tag = wire::PropertiesView(message.properties).Find(wire::kPropertyTags);
  return selector.MatchesCode(wire::TagsCode(tag.value_or(""))) &&
         selector.MatchesProperties(message.properties);
}

}  // namespace

std::vector<PopTarget> PopPicker::Targets(const Header& pop) {
  const wire::TopicConfig& topic = *metadata_.topics().Find(pop.topic);
  std::vector<PopTarget> targets;
  const auto add = [&](wire::PopSource source, const std::string& name, int32_t from, int32_t to) {
    const std::string key = OffsetKey(name, pop.consumer_group);
    for (int32_t id = from; id < to; ++id) targets.push_back({source, name, key, id});
  };
  if (pop.queue_id < 0) {
    add(wire::PopSource::kTopic, pop.topic, 0, topic.read_queue_nums);
  } else {
    add(wire::PopSource::kTopic, pop.topic, pop.queue_id, pop.queue_id + 1);
  }
  const auto type = topic.attributes.find("message.type");
  if (type != topic.attributes.end() && type->second == "PRIORITY") {
    if (self_.config.priority_order_asc) std::ranges::reverse(targets);
  } else if (!targets.empty()) {
    // Groups that pop in step would each find the same queue first by a plain counter.
    const auto first = static_cast<ptrdiff_t>(MixBits(++turn_) % targets.size());
    std::ranges::rotate(targets, targets.begin() + first);
  }
  if (IsInOrder(pop)) return targets;
  for (const auto source : {wire::PopSource::kRetryV1, wire::PopSource::kRetryV2}) {  // POP-17
    const std::string name = wire::TopicOfSource(source, pop.topic, pop.consumer_group);
    const wire::TopicConfig* retries = metadata_.topics().Find(name);
    // The first form may also be the retry topic of another group. Apache's broker commits an
    // offset when it makes one.
    if (retries == nullptr || metadata_.offsets().FindAll(pop.consumer_group, name) == nullptr) {
      continue;
    }
    add(source, name, 0, retries->read_queue_nums);
  }
  return targets;
}

// --- the states of the queues ---

// POP-4.
Result<QueueOffset> PopPicker::StartOf(Context& ctx, const Header& pop, const PopTarget& target) {
  const QueueOffset min = store_.MinOffset(target.topic, target.queue_id).value_or(QueueOffset{});
  const QueueOffset max = store_.MaxOffset(target.topic, target.queue_id).value_or(QueueOffset{});
  const auto committed =
      metadata_.offsets().Find(pop.consumer_group, target.topic, target.queue_id);
  if (committed.has_value()) return std::clamp(*committed, min, max);
  // A queue that an operator has added has no message from before the group's first pop.
  const bool is_known = leases_.all().contains(target.key) ||
                        metadata_.offsets().FindAll(pop.consumer_group, target.topic) != nullptr;
  if (min == max || is_known || pop.init_mode == wire::kInitAtFirst ||
      wire::IsRetryTopic(target.topic)) {
    return min;
  }
  if (min.value > 0) return max + -1;
  const auto first = store_.UnitAt(ctx, target.topic, target.queue_id, min);
  if (!first.has_value() && first.error().code() != ErrorCode::kNotFound)
    return Fail(first.error());
  return !first.has_value() || store_.InMemory(first->offset) ? min : max + -1;
}

Result<void> PopPicker::Begin(Context& ctx, const Header& pop,
                              const std::vector<PopTarget>& targets) {
  const auto has_state = [&](const PopTarget& target) {
    return leases_.Find(target.key, target.queue_id) != nullptr;
  };
  if (std::ranges::all_of(targets, has_state)) return {};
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
  const int64_t begun = leases_.PopTime() + 1;
  for (auto state = states.begin(); state != states.end();) {
    std::vector<QueueChange> part;
    for (size_t size = 0; state != states.end() && size < metadata_.log().max_change_size();) {
      size += kBeginJsonSize + state->key.size();
      state->begun = begun;
      part.push_back(std::move(*state++));
    }
    RMQ_TRY(answers_.CheckRoom());
    RMQ_TRY(MetadataLog::Await(
        ctx,
        metadata_.log().Begin({leases_.Encode({.begin = std::move(part)})}, Flush::kAsMessages)));
  }
  return {};
}

// What has expired is done, and so is what members that pull have consumed (POP-15).
void PopPicker::FollowOffsets(const std::string& key, int32_t queue_id) {
  const PopQueue* queue = leases_.Find(key, queue_id);
  if (queue == nullptr) return;
  const std::string_view topic = TopicOfKey(key);
  const auto max = store_.MaxOffset(topic, queue_id).value_or(QueueOffset{});
  const auto done_until = std::max(store_.MinOffset(topic, queue_id),
                                   metadata_.offsets().Find(GroupOfKey(key), topic, queue_id));
  const int64_t offset = std::min(done_until.value_or(QueueOffset{}), max).value;
  if (offset <= queue->floor()) return;
  leases_.Submit({.key = key, .queue_id = queue_id, .begun = queue->begun(), .skip_to = offset});
}

// POP-10: queues that are popped no more may fill the limit with messages that are done.
void PopPicker::SweepAtLimit(const std::string& popped_key, Tick now) {
  if (now < next_sweep_) return;
  if (leases_.pending_count() < self_.config.pop_max_pending &&
      leases_.PendingCountOf(popped_key) < self_.config.pop_max_pending_per_group) {
    return;
  }
  next_sweep_ = now + kPauseBetweenLeaseSweeps;
  for (const auto& [key, queues] : leases_.all()) {
    for (const auto& [id, queue] : queues.by_id) {
      if (queue.pending_count() > 0) FollowOffsets(key, id);
    }
  }
}

QueueOffset PopPicker::NextOf(const Header& pop, const PopTarget& target) const {
  const QueueOffset min = store_.MinOffset(target.topic, target.queue_id).value_or(QueueOffset{});
  const auto committed =
      metadata_.offsets().Find(pop.consumer_group, target.topic, target.queue_id);
  const PopQueue* queue = leases_.Find(target.key, target.queue_id);
  return std::max(
      {min, committed.value_or(min), QueueOffset{queue == nullptr ? 0 : queue->next()}});
}

// POP-10.
int64_t PopPicker::RoomForNew(const Header& pop, const PopTarget& target,
                              const PopQueue& queue) const {
  const int64_t room =
      std::min(self_.config.pop_max_pending - leases_.pending_count(),
               self_.config.pop_max_pending_per_group - leases_.PendingCountOf(target.key));
  return IsInOrder(pop) ? std::min(room, kOrderLookAhead - queue.pending_count()) : room;
}

// POP-9.
PopPicker::Order PopPicker::OrderOf(const Header& pop, const PopQueue& queue) const {
  const int64_t now = leases_.now();
  Order order;
  for (const Lease& lease : queue.pending() | std::views::take(kOrderLookAhead)) {
    if (lease.due <= now || IsOfSameAttempt(pop, lease)) {
      order.ready.push_back(lease);
    } else {
      order.blocked.insert(lease.message_group);
      order.retry_at = std::min(order.retry_at, lease.due);
    }
  }
  std::erase_if(order.ready,
                [&](const Lease& lease) { return order.blocked.contains(lease.message_group); });
  return order;
}

PopPicker::Outlook PopPicker::Look(const Header& pop, const std::vector<PopTarget>& targets) {
  const int64_t now = leases_.now();
  Outlook outlook;
  for (const PopTarget& target : targets) {
    const QueueOffset max = store_.MaxOffset(target.topic, target.queue_id).value_or(QueueOffset{});
    const int64_t rest = std::max<int64_t>(max - NextOf(pop, target), 0);
    outlook.rest_count += rest;
    PopQueue* const queue = leases_.Find(target.key, target.queue_id);
    bool has_new = rest > 0;
    int64_t due = INT64_MAX;
    if (queue != nullptr && IsInOrder(pop)) {
      const Order order = OrderOf(pop, *queue);
      has_new &= !order.blocked.contains(0);
      due = order.ready.empty() ? order.retry_at : now;
    } else if (queue != nullptr) {
      due = queue->EarliestDue().value_or(INT64_MAX);
    }
    if (has_new && queue != nullptr && RoomForNew(pop, target, *queue) <= 0) {
      has_new = false;
      due = std::min(due, now + kPauseAtPendingLimitMs);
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
  RMQ_TRY(answers_.CheckRoom());
  const wire::SubscriptionGroupConfig* group = metadata_.groups().FindAdmitted(pop.consumer_group);
  const int64_t retries = group == nullptr ? INT32_MAX : std::max(group->retry_max_times, 0);
  Picking picking{ctx, pop, selector, batch, /*attempt_limit=*/retries + 1};
  for (const PopTarget& target : targets) FollowOffsets(target.key, target.queue_id);
  if (!targets.empty()) SweepAtLimit(targets.front().key, ctx.Now());

  // A queue that can't be read does not stop the others.
  Result<void> outcome;
  const auto for_each_queue = [&](const auto& pick) {
    for (const PopTarget& target : targets) {
      if (batch.room() <= 0) return;
      if (Result<void> picked = pick(target); !picked.has_value()) outcome = std::move(picked);
    }
  };
  if (IsInOrder(pop)) {
    for_each_queue([&](const PopTarget& target) { return PickInOrder(picking, target); });
    return outcome;
  }
  const int32_t share_of_new = pop.max_msg_nums / 2;  // POP-6
  for_each_queue([&](const PopTarget& target) {
    return PickDue(picking, target, batch.room() - share_of_new);
  });
  for_each_queue([&](const PopTarget& target) { return PickNew(picking, target, {}); });
  for_each_queue([&](const PopTarget& target) { return PickDue(picking, target, batch.room()); });
  return outcome;
}

Result<void> PopPicker::PickInOrder(Picking& picking, const PopTarget& target) {
  const PopQueue* queue = leases_.Find(target.key, target.queue_id);
  if (queue == nullptr) return {};
  const int64_t begun = queue->begun();
  const Order order = OrderOf(picking.pop, *queue);
  for (const Lease& lease : order.ready) {
    RMQ_TRY(const bool is_settled, Redeliver(picking, target, lease));
    if (!is_settled) return {};
  }
  queue = leases_.Find(target.key, target.queue_id);
  if (queue == nullptr || queue->begun() != begun) return {};
  return PickNew(picking, target, order.blocked);
}

Result<void> PopPicker::PickDue(Picking& picking, const PopTarget& target, int32_t count) {
  PopQueue* const queue = leases_.Find(target.key, target.queue_id);
  if (queue == nullptr || count <= 0) return {};
  for (const Lease& lease : queue->Due(leases_.now(), static_cast<size_t>(count))) {
    // A lease of this very pop may be over after a slow read.
    const auto is_in_batch = [&](const PopBatch::Item& item) {
      return item.offset == lease.offset && item.queue_id == target.queue_id &&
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
  const uint32_t earlier = IsOfSameAttempt(pop, lease) ? lease.deliveries - 1 : lease.attempts();
  lease.deliveries = std::min(earlier + 1, kMostDeliveries) & kMostDeliveries;
  lease.suspended = 0;
  lease.pop_time = std::max(picking.batch.pop_time(), lease.pop_time + 1);
  if (lease.first_pop_time == 0) lease.first_pop_time = lease.pop_time;
  lease.holder = NameHash(pop.holder);
  lease.attempt_id = IsInOrder(pop) ? NameHash(pop.attempt_id) : 0;
  // The clock has whole ms.
  lease.due = leases_.now() + 1 + (lease.holder == 0 ? pop.invisible_time : kLongestHeldLeaseMs);
  return lease;
}

// True: the message is in the batch, or is done. False: it stays pending as it is.
Result<bool> PopPicker::Redeliver(Picking& picking, const PopTarget& target, const Lease& lease) {
  if (picking.batch.room() <= 0) return false;
  const auto current = [&]() -> const Lease* {
    const PopQueue* queue = leases_.Find(target.key, target.queue_id);
    return queue == nullptr ? nullptr : queue->Find(lease.offset);
  };
  const auto finish = [&] {
    const int64_t begun = leases_.Find(target.key, target.queue_id)->begun();
    leases_.Submit({.key = target.key,
                    .queue_id = target.queue_id,
                    .begun = begun,
                    .done = std::vector{lease.offset}});
    return true;
  };
  RMQ_TRY(const store::GetResult got, store_.Get(picking.ctx, {.topic = target.topic,
                                                               .queue_id = target.queue_id,
                                                               .from = QueueOffset{lease.offset},
                                                               .max_count = 1}));
  RMQ_TRY(answers_.CheckRoom());
  if (current() == nullptr) return true;
  if (*current() != lease) return false;
  if (got.next_begin.value <= lease.offset) {
    return Fail(ErrorCode::kUnavailable, "the queue of a pending message has changed");
  }
  if (got.messages.empty()) return finish();  // It has expired, or is damaged.
  RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(got.messages[0].view()));
  if (message.queue_offset.value != lease.offset || !Selects(picking.selector, message)) {
    return finish();
  }
  if (lease.attempts() >= picking.attempt_limit && !IsOfSameAttempt(picking.pop, lease)) {  // POP-8
    RMQ_REACHED("broker: a popped message has used up its attempts");
    const Result<void> stored =
        retries_.DeadLetter(picking.ctx, picking.pop.consumer_group, message, lease.attempts());
    RMQ_TRY(answers_.CheckRoom());
    if (current() == nullptr) return true;
    if (stored.has_value()) return finish();
    Lease later = *current();
    later.due = std::max(later.due, leases_.now() + kPauseAfterFailedDeadLetterMs);
    leases_.Replace(target.key, target.queue_id, {later});
    return false;
  }
  if (!picking.batch.MakeRoomFor(got.messages[0].size())) return false;
  RMQ_SOMETIMES("broker: a popped message comes again", lease.deliveries > 0);
  const Lease delivery = Delivery(picking, lease);
  leases_.Replace(target.key, target.queue_id, {delivery});
  picking.batch.Add(target.source, got.messages[0], message, delivery,
                    IsOfSameAttempt(picking.pop, lease));
  return true;
}

// Messages of `blocked` groups become pending without a delivery.
Result<void> PopPicker::PickNew(Picking& picking, const PopTarget& target,
                                const std::set<uint32_t>& blocked) {
  const SelectorFilter filter(picking.selector);
  PopBatch& batch = picking.batch;
  for (int reads = 0; reads < kMostReadsOfOneQueue && batch.room() > 0; ++reads) {
    const PopQueue* queue = leases_.Find(target.key, target.queue_id);
    if (queue == nullptr) break;
    const QueueOffset from{queue->next()};
    const int64_t begun = queue->begun();
    const int64_t count = std::min<int64_t>({blocked.empty() ? batch.room() : wire::kMaxPopCount,
                                             RoomForNew(picking.pop, target, *queue),
                                             static_cast<int64_t>(leases_.max_lease_count())});
    if (count <= 0 || store_.MaxOffset(target.topic, target.queue_id) <= from) break;
    RMQ_TRY(const store::GetResult got,
            store_.Get(picking.ctx, {.topic = target.topic,
                                     .queue_id = target.queue_id,
                                     .from = from,
                                     .max_count = static_cast<int32_t>(count),
                                     .max_bytes = batch.room_bytes(),
                                     .filter = &filter}));
    RMQ_TRY(answers_.CheckRoom());
    queue = leases_.Find(target.key, target.queue_id);
    if (queue == nullptr || queue->begun() != begun || got.next_begin <= from) break;

    std::vector<wire::StoredMessage> messages;
    for (const Bytes& record : got.messages) {
      RMQ_TRY(messages.emplace_back(), wire::DecodeStoredMessage(record.view()));
    }
    QueueOffset next = got.next_begin;
    LeaseWriter writer;
    for (size_t i = 0; i < messages.size(); ++i) {
      Lease lease{.offset = messages[i].queue_offset.value};
      if (IsInOrder(picking.pop)) {
        const wire::PropertiesView properties(messages[i].properties);
        lease.message_group = NameHash(properties.Find(wire::kPropertyShardingKey).value_or(""));
      }
      const bool waits = blocked.contains(lease.message_group);
      if ((waits && lease.message_group == 0) || !batch.MakeRoomFor(got.messages[i].size())) {
        next = messages[i].queue_offset;
        break;
      }
      RMQ_SOMETIMES("broker: a message waits behind its message group", waits);
      if (!waits) {
        lease = Delivery(picking, lease);
        batch.Add(target.source, got.messages[i], messages[i], lease);
      }
      writer.Add(lease);
    }
    if (next == from) break;
    leases_.Submit({.key = target.key,
                    .queue_id = target.queue_id,
                    .begun = begun,
                    .from = from.value,
                    .next = next.value,
                    .leases = writer.Finish()});
    if (next != got.next_begin) break;
  }
  return {};
}

}  // namespace rmq::broker
