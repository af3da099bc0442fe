#include "broker/members/shared_queues.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/hash.h"
#include "base/marks.h"
#include "broker/members/member_choice.h"
#include "broker/members/member_rules.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

// A member that has a queue pulls or commits it at least each 30 s.
constexpr seconds kSilentSetTimeout{45};
constexpr minutes kUnusedActivityTimeout{2};
constexpr size_t kMostReadings = 16;
constexpr int64_t kNoSet = -1;
constexpr size_t kMostParsedFilters = 1000;
// Turns end when the slowest set has passed them. Beyond the first number the load is no longer
// shifted, and beyond the second one the queue is divided anew.
constexpr size_t kMostTurnsForLoad = 8;
constexpr size_t kMostTurns = 32;

bool IsRetryQueue(const SharedQueues::Queue& queue) {
  return wire::IsRetryTopic(TopicOfKey(queue.first));
}

}  // namespace

// --- the sets ---

const KnownSet* SharedQueues::FindSet(const Queue& queue, int64_t set) const {
  const GroupFilters* group = filters_.Find(GroupOfKey(queue.first));
  if (group == nullptr) return nullptr;
  const auto found = group->sets.find(set);
  return found == group->sets.end() ? nullptr : &found->second;
}

bool SharedQueues::ReadsRetries(const Queue& queue, int64_t set) const {
  const KnownSet* known = FindSet(queue, set);
  return known != nullptr && known->reads_retries;
}

// Readers that name no subscription to the topic must not wait for sets that are gone.
bool SharedQueues::ReadsAsWholeGroup(const Queue& queue) const {
  const std::string_view name = GroupOfKey(queue.first);
  const GroupFilters* group = filters_.Find(name);
  return group == nullptr || group->topics.empty() ||
         (group->member_count > 0 && group->Find(TopicOfKey(queue.first)) == nullptr) ||
         !ReadsInSets(metadata_, name);
}

// A share for each known set that reads the queue: those with members first, and then by age. A set
// without members is left out if one with members has all its filters.
std::vector<Share> SharedQueues::KnownShares(const Queue& queue) const {
  const GroupFilters* group = filters_.Find(GroupOfKey(queue.first));
  if (group == nullptr) return {};
  std::vector<Share> shares;
  for (const auto& [id, known] : group->sets) {
    Share share{.set = id, .filters = known.filters};
    if (!IsRetryQueue(queue)) {
      std::erase_if(share.filters,
                    [&](const SetFilter& one) { return one.topic != TopicOfKey(queue.first); });
    }
    if (IsRetryQueue(queue) ? known.reads_retries : !share.filters.empty()) {
      shares.push_back(std::move(share));
    }
  }
  const auto is_left = [&](const Share& share) {
    return group->sets.at(share.set).member_count == 0;
  };
  std::ranges::sort(shares, {}, [&](const Share& share) {
    return std::pair(is_left(share), group->sets.at(share.set).number);
  });
  const std::vector<Share> all = shares;
  std::erase_if(shares, [&](const Share& left) {
    return is_left(left) && std::ranges::any_of(all, [&](const Share& other) {
             return !is_left(other) && std::ranges::all_of(left.filters, [&](const auto& filter) {
               return std::ranges::contains(other.filters, filter);
             });
           });
  });
  return shares;
}

std::optional<SharedQueues::Reader> SharedQueues::ReaderOver(const Queue& queue,
                                                             uint64_t connection) const {
  const ClientChannel* member =
      metadata_.clients().FindMemberOver(GroupOfKey(queue.first), connection);
  Reader reader{.name = member == nullptr ? fmt::to_string(connection) : member->client_id};
  if (ReadsAsWholeGroup(queue)) return reader;
  if (member == nullptr || member->subscriptions == nullptr ||
      !member->subscriptions->contains(TopicOfKey(queue.first))) {
    return std::nullopt;
  }
  reader.set = member->set;
  return reader;
}

SharedQueues::Presence SharedQueues::PresenceOf(const Queue& queue, int64_t set) {
  const Tick now = self_.runtime.clock().Now();
  const KnownSet* known = FindSet(queue, set);
  const Sighting& sighting = SightingOf(queue, set);
  const bool is_silent = now - sighting.at >= kSilentSetTimeout;
  if (known != nullptr) {
    return known->member_count > 0 && !is_silent ? Presence::kPresent : Presence::kAway;
  }
  if (!is_silent && !sighting.has_read) return Presence::kUnknown;
  // Sets that have all stopped may start again one after the other.
  const Tick attended_since = ActivityOf(queue).attended_since.value_or(now);
  return now - attended_since >= milliseconds(self_.config.subscription_grace_ms) ? Presence::kEnded
                                                                                  : Presence::kAway;
}

// --- owners ---

bool SharedQueues::Selects(const Queue& queue, const Share& share, std::string_view properties) {
  const std::string_view origin = OriginOf(TopicOfKey(queue.first), properties);
  const auto filter = std::ranges::find(share.filters, origin, &SetFilter::topic);
  if (filter == share.filters.end()) return false;
  if (selectors_.size() == kMostParsedFilters) selectors_.clear();
  const auto [parsed, is_new] = selectors_.try_emplace({filter->is_sql, filter->expression});
  if (is_new) parsed->second = ParseFilter(parsed->first);
  return SelectsExactly(parsed->second.get(), properties);
}

std::optional<int64_t> SharedQueues::OwnerOf(const Queue& queue, const Shares& shares,
                                             int64_t offset, std::string_view properties) {
  const std::optional<int64_t> owner =
      shares.OwnerOf(offset, [&](const Share& share) { return Selects(queue, share, properties); });
  return owner.has_value() || !IsRetryQueue(queue) ? owner : shares.OrderAt(offset).front();
}

const Shares* SharedQueues::SharesOf(const Queue& queue) const {
  const auto found = cursors_.shared().find(queue);
  return found == cursors_.shared().end() ? nullptr : found->second->shares();
}

int64_t SharedQueues::EndOf(const Queue& queue) const {
  return store_.MaxOffset(TopicOfKey(queue.first), queue.second).value_or(QueueOffset{}).value;
}

const Shares* SharedQueues::Review(const Queue& queue) {
  const Shares* present = SharesOf(queue);
  if (!metadata_.log().is_master()) return present;
  if (present == nullptr) {
    const GroupFilters* group = filters_.FindDiffering(GroupOfKey(queue.first));
    if (group != nullptr && !group->broadcasts && !ReadsAsWholeGroup(queue)) Split(queue);
  } else if (!ReadsAsWholeGroup(queue)) {
    Update(queue, *present);
  } else if (present->Find(kWholeGroup) == nullptr) {
    RMQ_REACHED("broker: the sets of a queue are merged");
    ForgetReaders(queue);
    Submit(queue, Shares::OfWholeGroup(present->floor(), EndOf(queue)));
  }
  return SharesOf(queue);
}

void SharedQueues::Split(const Queue& queue) {
  Shares shares{.shares = KnownShares(queue), .turns = {Turn()}};
  if (shares.shares.size() < 2 || metadata_.topics().Find(TopicOfKey(queue.first)) == nullptr)
    return;
  const Cursor* cursor = cursors_.Find(queue.first, queue.second);
  if (cursor != nullptr && cursor->state() == Cursor::State::kProvisional) return;
  RMQ_REACHED("broker: the sets of a consumer group divide a queue");
  for (const Share& share : shares.shares) shares.turns[0].order.push_back(share.set);
  const auto min = store_.MinOffset(TopicOfKey(queue.first), queue.second);
  shares.MoveAll(cursor != nullptr ? cursor->offset() : min.value_or(QueueOffset{}).value);
  const bool had_shares = activities_.erase(queue) > 0;
  if (!had_shares) ActivityOf(queue).trusted_until = EndOf(queue);
  Submit(queue, std::move(shares));
}

void SharedQueues::Update(const Queue& queue, Shares shares) {
  const auto has_no_members = [&](int64_t set) {
    const KnownSet* known = FindSet(queue, set);
    return known == nullptr || known->member_count == 0;
  };
  for (Share& known : KnownShares(queue)) {
    if (shares.Find(known.set) != nullptr) continue;
    shares.Join(known.set, std::move(known.filters), has_no_members);
    // The new set takes over messages that a reader may have passed for another set.
    ActivityOf(queue).trusted_until = -1;
  }
  if (shares.Find(kWholeGroup) != nullptr) return;
  const std::vector<int64_t> order = WantedOrder(queue, shares);
  if (order != shares.turns.back().order) shares.Reorder(EndOf(queue), order);
  if (shares == *SharesOf(queue)) return;
  if (shares.turns.size() > kMostTurns ||
      wire::ToJson(shares).size() > metadata_.log().max_change_size()) {
    ForgetReaders(queue);
    shares = Shares::OfWholeGroup(shares.floor(), EndOf(queue));
    for (Share& known : KnownShares(queue)) {
      shares.Join(known.set, std::move(known.filters), has_no_members);
    }
  }
  RMQ_REACHED("broker: the owners of a queue change");
  Submit(queue, std::move(shares));
}

// MEMBERS-7: the order for the messages to come.
std::vector<int64_t> SharedQueues::WantedOrder(const Queue& queue, const Shares& shares) {
  const auto is = [&](Presence presence) {
    return [this, &queue, presence](int64_t set) { return PresenceOf(queue, set) == presence; };
  };
  std::vector<int64_t> order = shares.turns.back().order;
  for (const Share& share : shares.shares) {
    if (!std::ranges::contains(order, share.set) && FindSet(queue, share.set) != nullptr) {
      order.push_back(share.set);
    }
  }
  std::optional<Tick>& attended_since = ActivityOf(queue).attended_since;
  if (std::ranges::none_of(order, is(Presence::kPresent))) {
    attended_since.reset();
    return order;
  }
  if (!attended_since.has_value()) attended_since = self_.runtime.clock().Now();
  std::erase_if(order, is(Presence::kEnded));
  const auto away = std::ranges::stable_partition(order, is(Presence::kPresent));
  const std::ranges::subrange here(order.begin(), away.begin());
  const auto is_reading = [&](int64_t set) { return SightingOf(queue, set).has_read; };
  if (shares.turns.size() < kMostTurnsForLoad && std::ranges::all_of(here, is_reading)) {
    const auto first = std::ranges::find(here, PreferredSet(queue, {here.begin(), here.end()}));
    std::ranges::rotate(here.begin(), first, std::next(first));
  }
  return order;
}

// Each set comes first in as many queues as fits its number of members. Steps of the golden ratio
// spread even a few queues evenly.
int64_t SharedQueues::PreferredSet(const Queue& queue, std::vector<int64_t> sets) const {
  constexpr uint32_t kGoldenRatio = 0x9e3779b9;
  std::ranges::sort(sets);
  const auto members = [&](int64_t set) { return FindSet(queue, set)->member_count; };
  const int64_t total =
      std::ranges::fold_left(sets | std::views::transform(members), int64_t{0}, std::plus());
  const uint32_t fraction = static_cast<uint32_t>(StableHash(self_.config.broker_name)) +
                            (static_cast<uint32_t>(queue.second) * kGoldenRatio);
  int64_t member = (total * int64_t{fraction}) >> 32;
  return *std::ranges::find_if(sets, [&](int64_t set) { return (member -= members(set)) < 0; });
}

void SharedQueues::Demote(const Queue& queue, int64_t set) {
  RMQ_REACHED("broker: the sets of a queue go back for one that is away");
  Shares shares = *SharesOf(queue);
  shares.Demote(set);
  ForgetReaders(queue);
  Submit(queue, std::move(shares));
}

void SharedQueues::Submit(const Queue& queue, Shares shares) {
  cursors_.Submit({.key = queue.first, .queue_id = queue.second, .shares = std::move(shares)});
  ActivityOf(queue).version = cursors_.last_number();
}

// --- readers ---

SharedQueues::Activity& SharedQueues::ActivityOf(const Queue& queue) {
  Activity& activity = activities_[queue];
  activity.used_at = self_.runtime.clock().Now();
  return activity;
}

SharedQueues::Sighting& SharedQueues::SightingOf(const Queue& queue, int64_t set) {
  std::vector<Sighting>& sightings = ActivityOf(queue).sightings;
  const auto found = std::ranges::find(sightings, set, &Sighting::set);
  if (found != sightings.end()) return *found;
  if (sightings.size() == kMostTurns) {
    sightings.erase(std::ranges::min_element(sightings, {}, &Sighting::at));
  }
  return sightings.emplace_back(set, self_.runtime.clock().Now());
}

bool SharedQueues::Follows(const Queue& queue, const Reader& reader, int64_t from) {
  SightingOf(queue, reader.set) = {reader.set, self_.runtime.clock().Now(), /*has_read=*/true};
  const Activity& activity = ActivityOf(queue);
  const int64_t position = SharesOf(queue)->Find(reader.set)->position;
  const auto reading = std::ranges::find_if(
      activity.readings, [&](const Reading& one) { return one.reader.name == reader.name; });
  if (reading != activity.readings.end()) {
    return reading->reader.set == reader.set || from <= position;
  }
  return activity.was_moved ? from == position : from <= std::max(position, activity.trusted_until);
}

void SharedQueues::NoteRead(const Queue& queue, const Reader& reader, int64_t next) {
  Activity& activity = ActivityOf(queue);
  std::erase_if(activity.readings,
                [&](const Reading& one) { return one.reader.name == reader.name; });
  if (activity.readings.size() == kMostReadings) {
    activity.readings.erase(activity.readings.begin());
    activity.trusted_until = -1;
  }
  activity.readings.emplace_back(reader, next);
}

void SharedQueues::NoteQuery(const Queue& queue, uint64_t connection) {
  const std::optional<Reader> reader = ReaderOver(queue, connection);
  if (!reader.has_value()) return;
  for (Reading& reading : ActivityOf(queue).readings) {
    if (reading.reader.name == reader->name && reading.reader.set != reader->set) {
      reading.reader.set = kNoSet;
    }
  }
}

bool SharedQueues::TakeCommit(const Queue& queue, uint64_t connection, int64_t offset) {
  const Shares* shares = Review(queue);
  if (shares == nullptr) return false;
  const std::optional<Reader> reader = ReaderOver(queue, connection);
  const Share* share = reader.has_value() ? shares->Find(reader->set) : nullptr;
  if (share == nullptr || !cursors_.CheckRoom().has_value()) return true;
  const Activity& activity = ActivityOf(queue);
  const auto reading = std::ranges::find_if(
      activity.readings, [&](const Reading& one) { return one.reader.name == reader->name; });
  int64_t read_until = activity.trusted_until;
  if (reading != activity.readings.end()) {
    read_until = reading->reader.set == reader->set ? reading->next : -1;
  }
  RMQ_SOMETIMES("broker: a member commits what it has not read for its set", offset > read_until);
  if (offset > read_until) return true;
  SightingOf(queue, reader->set).at = self_.runtime.clock().Now();
  if (offset <= share->position) return true;
  cursors_.Submit(
      {.key = queue.first, .queue_id = queue.second, .set = reader->set, .position = offset});
  return true;
}

void SharedQueues::ForgetReaders(const Queue& queue) {
  Activity& activity = ActivityOf(queue);
  activity.readings.clear();
  activity.trusted_until = -1;
}

void SharedQueues::Moved(const Queue& queue) {
  const Shares* shares = SharesOf(queue);
  if (shares == nullptr || !metadata_.log().is_master()) return;
  ForgetReaders(queue);
  ActivityOf(queue).was_moved = true;
  Submit(queue, *shares);  // Work that is under way then finds another version.
}

Result<void> SharedQueues::ForgetUnused(Context& ctx) {
  return ForEachInSteps(ctx, activities_, [&](const Queue& queue, const Activity& activity) {
    if (SharesOf(queue) == nullptr && ctx.Now() - activity.used_at > kUnusedActivityTimeout) {
      activities_.erase(queue);
    }
  });
}

}  // namespace rmq::broker
