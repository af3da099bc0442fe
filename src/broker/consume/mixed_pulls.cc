#include "broker/consume/mixed_pulls.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

#include "base/buggify.h"
#include "base/marks.h"
#include "broker/members/member_rules.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

using Verdict = MemberChoice::Verdict;
using Outcome = MixedPulls::Read::Outcome;

// A reader that waits for messages pulls again within 30 s.
constexpr minutes kUnusedWaitTimeout{2};

std::string GraceNameOfWait(const SharedQueues::Queue& queue) {
  return fmt::format("member wait {} {} {}", GroupOfKey(queue.first), TopicOfKey(queue.first),
                     queue.second);
}

bool IsOwnRetryTopic(std::string_view topic, std::string_view group) {
  return wire::IsRetryTopic(topic) && topic.substr(wire::kRetryTopicPrefix.size()) == group;
}

}  // namespace

bool MixedPulls::IsMixed(const wire::PullMessageRequestHeader& pull,
                         const GroupFilters* differing) const {
  if (differing != nullptr && differing->broadcasts) return false;
  if (IsOwnRetryTopic(pull.topic, pull.consumer_group)) {
    if (differing != nullptr) return true;
    if (store_.MaxOffset(pull.topic, pull.queue_id) > QueueOffset{pull.queue_offset} &&
        metadata_.clients().filters().Find(pull.consumer_group) != nullptr) {
      return true;
    }
  } else if (differing != nullptr) {
    const TopicFilters* filters = differing->Find(pull.topic);
    if (filters != nullptr && filters->is_shared) return true;
  }
  if (waits_.empty() && metadata_.cursors().shared().empty()) return false;
  const Queue queue(OffsetKey(pull.topic, pull.consumer_group), pull.queue_id);
  return waits_.contains(queue) || shared_.SharesOf(queue) != nullptr;
}

MixedPulls::Sorting MixedPulls::BeginSorting(const PullRequest& pull) const {
  const wire::PullMessageRequestHeader& header = pull.header;
  const ClientTable& clients = metadata_.clients();
  Sorting sorting{.queue = {OffsetKey(header.topic, header.consumer_group), header.queue_id},
                  .connection = pull.request.connection()->id()};
  const ClientChannel* member = clients.FindMemberOver(header.consumer_group, sorting.connection);
  sorting.is_of_member = member != nullptr && member->subscriptions != nullptr;
  const GroupFilters* group = clients.filters().Find(header.consumer_group);
  if (wire::IsRetryTopic(header.topic)) {
    sorting.choice = MemberChoice::ForRetries(
        group, sorting.is_of_member ? member->subscriptions.get() : nullptr);
    return sorting;
  }
  std::vector<SelectorPtr> known =
      SelectorsOf(group == nullptr ? nullptr : group->Find(header.topic));
  SelectorPtr own;
  if (!pull.lacks_own_filter || known.empty()) {
    own = std::make_shared<const filter::MessageSelector>(pull.selector);
  }
  sorting.choice = MemberChoice::ForTopic(std::move(own), std::move(known));
  if (const auto wait = waits_.find(sorting.queue); wait != waits_.end()) {
    sorting.choice.AlsoRead(wait->second.filters);
  }
  return sorting;
}

// Brings the shares up to date, and finds the caller's set if there are any. False: the pull has
// another filter than the set of its member, or its member is not known.
bool MixedPulls::Identify(const PullRequest& pull, Sorting& sorting) {
  sorting.reader.reset();
  const Shares* shares = shared_.Review(sorting.queue);
  if (shares == nullptr || !metadata_.log().is_master()) return true;
  sorting.reader = shared_.ReaderOver(sorting.queue, sorting.connection);
  return sorting.reader.has_value() && shares->Find(sorting.reader->set) != nullptr &&
         (sorting.reader->set == kWholeGroup || sorting.reader->set == pull.set);
}

Result<MixedPulls::Read> MixedPulls::ReadFor(Context& ctx, const PullRequest& pull) {
  Sorting sorting = BeginSorting(pull);
  const Queue& queue = sorting.queue;
  const int64_t from = pull.header.queue_offset;
  const auto is_ahead = [&] {
    return sorting.reader.has_value() && !shared_.Follows(queue, *sorting.reader, from);
  };
  if (!Identify(pull, sorting)) return Read{Outcome::kUnknownMember};
  if (is_ahead()) {
    RMQ_TRY(const auto back, handover_.CloseGap(ctx, queue, *sorting.reader, from));
    if (back.has_value()) return Read{Outcome::kMoved, {.next_begin = *back}};
  }
  Read read;
  RMQ_TRY(read.got, store_.Get(ctx, {.topic = sorting.topic(),
                                     .queue_id = queue.second,
                                     .from = QueueOffset{from},
                                     .max_count = pull.header.max_msg_nums,
                                     .filter = &sorting.choice}));
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the members may change while a pull reads");
  // The owners count as they are now, because they may have changed for what was read.
  if (!Identify(pull, sorting) || is_ahead()) return Read{Outcome::kAgain};
  RMQ_TRY(Sort(ctx, sorting, read));
  NoteWait(sorting, from, read.outcome == Outcome::kBlocked);
  if (!sorting.reader.has_value()) return read;
  shared_.NoteRead(queue, *sorting.reader, std::max(read.got.next_begin.value, from));
  // MEMBERS-7: the next master must know the owners before the caller can commit past a message.
  RMQ_TRY(metadata_.cursors().AwaitLogged(ctx, shared_.VersionOf(queue)));
  return read;
}

// Leaves in `read` what the caller gets. It suspends only for a reader that is in no set.
Result<void> MixedPulls::Sort(Context& ctx, const Sorting& sorting, Read& read) {
  store::GetResult& got = read.got;
  if (got.messages.empty()) return {};
  got.total_bytes = 0;
  for (Bytes& record : std::exchange(got.messages, {})) {
    RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
    RMQ_TRY(const Step step, StepFor(ctx, sorting, message));
    if (step == Step::kStop) {
      got.next_begin = message.queue_offset;
      read.outcome = Outcome::kBlocked;
      break;
    }
    if (step == Step::kPass) continue;
    got.total_bytes += std::ssize(record.view());
    got.messages.push_back(std::move(record));
  }
  got.message_count = static_cast<int32_t>(got.messages.size());
  if (got.messages.empty()) got.status = store::GetStatus::kNoMatchedMessage;
  return {};
}

Result<MixedPulls::Step> MixedPulls::StepFor(Context& ctx, const Sorting& sorting,
                                             const wire::StoredMessage& message) {
  if (sorting.reader.has_value() && sorting.reader->set != kWholeGroup) {
    return StepInSet(sorting, message);
  }
  const Verdict verdict = sorting.choice.Judge(message.properties);
  if (verdict == Verdict::kForCaller) return Step::kDeliver;
  if (verdict == Verdict::kUnwanted) return StepForUnwanted(sorting, message);
  // MEMBERS-10. A reader that has yet to be put into its set waits for that without a limit.
  if (!metadata_.log().is_master() || ReadsInSets(metadata_, sorting.group()) ||
      KeepsWaiting(sorting.queue, message.properties)) {
    return Step::kStop;
  }
  RMQ_REACHED("broker: an owed message can't wait, and becomes a dead letter");
  RMQ_TRY(retries_.DeadLetter(ctx, std::string(sorting.group()), message,
                              static_cast<uint32_t>(std::max(message.reconsume_times, 0))));
  return Step::kPass;
}

// MEMBERS-7.
MixedPulls::Step MixedPulls::StepInSet(const Sorting& sorting, const wire::StoredMessage& message) {
  const Queue& queue = sorting.queue;
  const Shares& shares = *shared_.SharesOf(queue);
  const auto owner = shared_.OwnerOf(queue, shares, message.queue_offset.value, message.properties);
  if (owner.has_value() && owner != sorting.reader->set) {
    RMQ_REACHED("broker: a pull passes a message that another set owns");
    return Step::kPass;
  }
  const Verdict verdict = sorting.choice.Judge(message.properties);
  if (verdict == Verdict::kForCaller) return Step::kDeliver;
  if (verdict == Verdict::kUnwanted) return StepForUnwanted(sorting, message);
  // A filter that only an earlier master has seen has no share yet.
  const auto selects = [&](const Share& share) {
    return shared_.Selects(queue, share, message.properties);
  };
  return std::ranges::any_of(shares.shares, selects) ? Step::kPass : Step::kStop;
}

// No known filter selects the message.
MixedPulls::Step MixedPulls::StepForUnwanted(const Sorting& sorting,
                                             const wire::StoredMessage& message) {
  if (!wire::IsRetryTopic(sorting.topic())) {
    // The store has returned it because the queue has waited for a filter that is gone now.
    const auto wait = waits_.find(sorting.queue);
    if (self_.role.master() && wait != waits_.end() &&
        message.queue_offset.value < wait->second.end) {
      ReportUnselected(dropped_, sorting.group(), sorting.topic(), message.properties);
    }
    return Step::kPass;
  }
  // MEMBERS-11.
  const ClientTable& clients = metadata_.clients();
  const GroupFilters* group = clients.filters().Find(sorting.group());
  const std::string_view origin = OriginOf(sorting.topic(), message.properties);
  if (group == nullptr || group->TakesAnyRetry() || origin == sorting.topic() ||
      (group->Find(origin) == nullptr && metadata_.topics().Find(origin) == nullptr)) {
    return Step::kDeliver;
  }
  const TopicFilters* known = group->Find(origin);
  if (!self_.role.master() || !sorting.is_of_member ||
      (known != nullptr && known->replaced_at.has_value()) ||
      !clients.HasKeptItsTopics(sorting.group(),
                                milliseconds(self_.config.subscription_grace_ms))) {
    return Step::kStop;
  }
  ReportUnselected(dropped_, sorting.group(), origin, message.properties);
  return Step::kPass;
}

// --- ordered consumer groups ---

// MEMBERS-10. False: the queue has waited long enough.
bool MixedPulls::KeepsWaiting(const Queue& queue, std::string_view properties) {
  const Tick now = self_.runtime.clock().Now();
  const milliseconds longest(self_.config.max_wait_for_member_ms);
  OrderedWait& wait = waits_[queue];
  if (!wait.since.has_value()) {
    // A master before this one may have begun the wait.
    const auto period = metadata_.grace_periods().Find(GraceNameOfWait(queue));
    const bool is_resumed = period.has_value() && wait.filters.empty();
    wait.since = is_resumed ? now + -std::max<nanoseconds>(longest - period->left, {}) : now;
  }
  const std::string_view topic = TopicOfKey(queue.first);
  const GroupFilters* group = metadata_.clients().filters().Find(GroupOfKey(queue.first));
  std::vector<SelectorPtr> known = SelectorsOf(group == nullptr ? nullptr : group->Find(topic));
  if (AnySelects(known, properties)) wait.filters = std::move(known);
  wait.end = store_.MaxOffset(topic, queue.second).value_or(QueueOffset{}).value;
  wait.is_over = now - wait.since.value_or(now) >= longest;
  wait.pulled_at = now;
  return !wait.is_over;
}

void MixedPulls::NoteWait(const Sorting& sorting, int64_t from, bool is_blocked) {
  const auto found = waits_.find(sorting.queue);
  if (found == waits_.end()) return;
  OrderedWait& wait = found->second;
  const bool continues = std::exchange(wait.connection, sorting.connection) == sorting.connection;
  wait.pulled_at = self_.runtime.clock().Now();
  NoteBlocked(sorting.queue, is_blocked);
  if (is_blocked) return;
  // A member that needs dead letters to go on must not make the queue wait again.
  if (!wait.is_over || !continues) wait.since.reset();
  if (!wait.since.has_value() && from >= wait.end) waits_.erase(found);
}

void MixedPulls::NoteBlocked(const Queue& queue, bool is_blocked) {
  MemberFilters::BlockedQueues& blocked = metadata_.clients().filters().blocked_queues();
  MemberFilters::BlockedQueues::value_type entry(GroupOfKey(queue.first), TopicOfKey(queue.first),
                                                 queue.second);
  if (is_blocked) {
    blocked.insert(std::move(entry));
  } else {
    blocked.erase(entry);
  }
}

void MixedPulls::ForgetUnusedWaits() {
  std::erase_if(waits_, [&](const auto& wait) {
    const bool is_unused = self_.runtime.clock().Now() - wait.second.pulled_at > kUnusedWaitTimeout;
    if (is_unused) NoteBlocked(wait.first, /*is_blocked=*/false);
    return is_unused;
  });
}

void MixedPulls::FiltersChanged(std::string_view group, std::string_view topic) {
  const std::string key = OffsetKey(topic, group);
  for (auto at = waits_.lower_bound({key, INT32_MIN}); at != waits_.end() && at->first.first == key;
       ++at) {
    at->second.since.reset();
  }
}

void MixedPulls::ListGracePeriods(GracePeriods::List& list) const {
  const Tick now = self_.runtime.clock().Now();
  for (const auto& [queue, wait] : waits_) {
    if (!wait.since.has_value()) continue;
    list.Add(GraceNameOfWait(queue),
             {.left = milliseconds(self_.config.max_wait_for_member_ms) - (now - *wait.since)});
  }
}

}  // namespace rmq::broker
