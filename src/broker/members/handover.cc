#include "broker/members/handover.h"

#include <algorithm>
#include <ranges>

#include "base/buggify.h"
#include "base/marks.h"
#include "broker/members/member_choice.h"
#include "broker/members/member_rules.h"
#include "runtime/gate.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

using Presence = SharedQueues::Presence;

constexpr seconds kHandoverInterval{1};
constexpr seconds kHandoverTimeout{10};
constexpr int kMostBatchesInARound = 256;
// Apache's push consumers have at most so many offsets of a queue in work.
constexpr int64_t kLongestCopiedGap = 2048;

Error SharesChanged() {
  return {ErrorCode::kUnavailable, "the members of the consumer group have changed"};
}

}  // namespace

// Fails if the owners have changed during the read.
Result<Handover::Batch> Handover::ReadOwned(Context& ctx, const Queue& queue, int64_t set,
                                            int64_t from) {
  const uint64_t version = shared_.VersionOf(queue);
  RMQ_TRY(store::GetResult got, store_.Get(ctx, {.topic = TopicOfKey(queue.first),
                                                 .queue_id = queue.second,
                                                 .from = QueueOffset{from}}));
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the messages of a set are read slowly");
  RMQ_TRY(ctx.Pace(got.message_count));
  const Shares* shares = shared_.SharesOf(queue);
  if (shares == nullptr || shares->Find(set) == nullptr || shared_.VersionOf(queue) != version) {
    return Fail(SharesChanged());
  }
  Batch batch{.next = std::max(got.next_begin.value, from)};
  const GroupFilters* group = filters_.Find(GroupOfKey(queue.first));
  const std::vector<SelectorPtr> known =
      SelectorsOf(group == nullptr ? nullptr : group->Find(TopicOfKey(queue.first)));
  for (Bytes& record : got.messages) {
    Message message{.record = std::move(record)};
    RMQ_TRY(message.fields, wire::DecodeStoredMessage(message.record.view()));
    const int64_t offset = message.fields.queue_offset.value;
    const auto owner = shared_.OwnerOf(queue, *shares, offset, message.fields.properties);
    if (!owner.has_value() && AnySelects(known, message.fields.properties)) {
      batch.first_unshared = std::min(batch.first_unshared, offset);
    }
    if (owner == set) batch.messages.push_back(std::move(message));
  }
  return batch;
}

// They are stored at the same time, so that they share a sync.
Result<void> Handover::StoreRetries(Context& ctx, const Queue& queue,
                                    const std::vector<Message>& messages) {
  RMQ_SOMETIMES("broker: a set gets messages as retries", !messages.empty());
  const std::string group(GroupOfKey(queue.first));
  Result<void> outcome;
  size_t stored_count = 0;
  runtime::TaskGroup tasks(ctx);
  for (const Message& message : messages) {
    tasks.Spawn("hand a message over", [&](Context& own) {
      Result<void> stored = retries_.Retry(own, group, message.fields);
      stored_count += stored.has_value() ? 1 : 0;
      if (!stored.has_value()) outcome = std::move(stored);
    });
  }
  tasks.Wait();
  RMQ_TRY(outcome);
  return stored_count == messages.size() ? cursors_.CheckRoom() : ctx.Check();
}

// --- a reader that is ahead of its set ---

Result<std::optional<QueueOffset>> Handover::CloseGap(Context& ctx, const Queue& queue,
                                                      const SharedQueues::Reader& reader,
                                                      int64_t from) {
  RMQ_REACHED("broker: a member is ahead of its set");
  const int64_t position = shared_.SharesOf(queue)->Find(reader.set)->position;
  const QueueOffset back =
      std::max(QueueOffset{position},
               store_.MinOffset(TopicOfKey(queue.first), queue.second).value_or(QueueOffset{}));
  const bool must_go_back =
      reader.set == kWholeGroup || shared_.WasMoved(queue) || from - position > kLongestCopiedGap;
  if (must_go_back && back.value != from) return back;
  const uint64_t version = shared_.VersionOf(queue);
  for (int64_t at = back.value; at < from;) {
    RMQ_TRY(Batch batch, ReadOwned(ctx, queue, reader.set, at));
    std::erase_if(batch.messages,
                  [&](const Message& one) { return one.fields.queue_offset.value >= from; });
    // The reader is beyond the end of the queue if nothing could be read.
    if (batch.next == at || batch.first_unshared < from) return back;
    if (!batch.messages.empty() && !shared_.ReadsRetries(queue, reader.set)) return back;
    RMQ_TRY(StoreRetries(ctx, queue, batch.messages));
    at = batch.next;
  }
  if (shared_.VersionOf(queue) != version) return Fail(SharesChanged());
  shared_.NoteRead(queue, reader, from);
  return std::nullopt;
}

// --- sets that are away ---

void Handover::Run(Context& ctx) {
  while (ctx.SleepFor(kHandoverInterval).has_value()) {
    Tallies tallies;
    static_cast<void>(
        ForEachInSteps(ctx, cursors_.shared(), [&](const Queue& queue, const Cursor* /*cursor*/) {
          Context timed = ctx.WithTimeout(kHandoverTimeout);
          static_cast<void>(Examine(timed, queue, tallies));  // The next round goes on there.
        }));
    tallies_ = std::move(tallies);
    MemberFilters::OwedCounts owed;
    for (const auto& [of, tally] : tallies_) {
      const std::string& key = of.first.first;
      owed[std::string(GroupOfKey(key))][std::string(TopicOfKey(key))] += tally.count;
    }
    filters_.owed_counts() = std::move(owed);
    static_cast<void>(shared_.ForgetUnused(ctx));
  }
  filters_.owed_counts().clear();
}

Result<void> Handover::Examine(Context& ctx, const Queue& queue, Tallies& tallies) {
  RMQ_TRY(cursors_.CheckRoom());
  const auto sets_that_are = [&](std::initializer_list<Presence> presences) {
    std::vector<int64_t> sets;
    const Shares* shares = shared_.SharesOf(queue);
    if (shares == nullptr || shares->Find(kWholeGroup) != nullptr) return sets;
    for (const Share& share : shares->shares) {
      if (std::ranges::contains(presences, shared_.PresenceOf(queue, share.set))) {
        sets.push_back(share.set);
      }
    }
    return sets;
  };
  // The shares of a consumer group that has stopped stay as they are.
  if (sets_that_are({Presence::kPresent}).empty()) {
    shared_.NoteUnattended(queue);
    return {};
  }
  shared_.Review(queue);
  for (const int64_t set : sets_that_are({Presence::kAway, Presence::kEnded})) {
    bool has_more = true;
    for (int count = 0; has_more && count < kMostBatchesInARound; ++count) {
      RMQ_TRY(has_more, MoveOn(ctx, queue, set));
    }
    const Shares* shares = shared_.SharesOf(queue);
    if (has_more || shares == nullptr || shares->Find(set) == nullptr) continue;
    Tally& tally = tallies[{queue, set}] = tallies_[{queue, set}];
    const int64_t position = shares->Find(set)->position;
    if (tally.from != position) tally = {.from = position, .until = position};
    RMQ_TRY(Count(ctx, queue, set, tally));
  }
  return {};
}

// A set that is present and would own the message if `set` did not.
std::optional<int64_t> Handover::HeirOf(const Queue& queue, int64_t set, const Message& message) {
  const Shares& shares = *shared_.SharesOf(queue);
  // In a retry queue a set also owns messages that it does not select.
  const bool is_for_any = !shared_.Selects(queue, *shares.Find(set), message.fields.properties);
  for (const int64_t other : shares.OrderAt(message.fields.queue_offset.value)) {
    if (other != set && shared_.PresenceOf(queue, other) == Presence::kPresent &&
        (is_for_any || shared_.Selects(queue, *shares.Find(other), message.fields.properties))) {
      return other;
    }
  }
  return std::nullopt;
}

// MEMBERS-16: whether all that select the message have ended.
bool Handover::IsAbandoned(const Queue& queue, const Message& message) {
  const std::string_view properties = message.fields.properties;
  const GroupFilters* group = filters_.Find(GroupOfKey(queue.first));
  const std::string_view origin = OriginOf(TopicOfKey(queue.first), properties);
  const TopicFilters* known = group == nullptr ? nullptr : group->Find(origin);
  if (group == nullptr || (known != nullptr && known->replaced_at.has_value())) return false;
  return !AnySelects(SelectorsOf(known), properties) &&
         std::ranges::all_of(shared_.SharesOf(queue)->shares, [&](const Share& share) {
           return !shared_.Selects(queue, share, properties) ||
                  shared_.PresenceOf(queue, share.set) == Presence::kEnded;
         });
}

// Hands over one batch. False: the set is at the end, or before a message that waits for it.
Result<bool> Handover::MoveOn(Context& ctx, const Queue& queue, int64_t set) {
  const auto position = [&] {
    const Shares* shares = shared_.SharesOf(queue);
    return shares == nullptr || shares->Find(set) == nullptr ? -1 : shares->Find(set)->position;
  };
  const int64_t from = position();
  const uint64_t version = shared_.VersionOf(queue);
  const auto end = store_.MaxOffset(TopicOfKey(queue.first), queue.second);
  if (from < 0 || end <= QueueOffset{from}) return false;
  RMQ_TRY(Batch batch, ReadOwned(ctx, queue, set, from));
  RMQ_TRY(cursors_.CheckRoom());
  if (shared_.PresenceOf(queue, set) == Presence::kPresent) return false;
  std::vector<Message> inherited;
  std::vector<Message> abandoned;
  for (Message& message : batch.messages) {
    const std::optional<int64_t> heir = HeirOf(queue, set, message);
    if (heir.has_value() && !shared_.ReadsRetries(queue, *heir)) {
      shared_.Demote(queue, set);
      return true;
    }
    if (!heir.has_value() && !IsAbandoned(queue, message)) {
      batch.next = message.fields.queue_offset.value;
      break;
    }
    (heir.has_value() ? inherited : abandoned).push_back(std::move(message));
  }
  RMQ_TRY(StoreRetries(ctx, queue, inherited));
  if (position() != from || shared_.VersionOf(queue) != version) return Fail(SharesChanged());
  for (const Message& message : abandoned) {
    ReportUnselected(dropped_, GroupOfKey(queue.first), TopicOfKey(queue.first),
                     message.fields.properties);
  }
  if (batch.next == from) return false;
  cursors_.Submit(
      {.key = queue.first, .queue_id = queue.second, .set = set, .position = batch.next});
  return true;
}

// MEMBERS-17.
Result<void> Handover::Count(Context& ctx, const Queue& queue, int64_t set, Tally& tally) {
  for (int count = 0; count < kMostBatchesInARound; ++count) {
    if (store_.MaxOffset(TopicOfKey(queue.first), queue.second) <= QueueOffset{tally.until}) break;
    RMQ_TRY(const Batch batch, ReadOwned(ctx, queue, set, tally.until));
    tally.count += std::ssize(batch.messages);
    tally.until = batch.next;
  }
  return {};
}

}  // namespace rmq::broker
