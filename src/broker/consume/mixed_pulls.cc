#include "broker/consume/mixed_pulls.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "broker/members/owed_rules.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

using Verdict = MemberChoice::Verdict;

// One queue of one group may take this part of maxOwedMessages.
constexpr int64_t kQueuesThatFillOwedTable = 10;
// The most JSON that an offset takes in a record.
constexpr size_t kOwedOffsetSize = 21;

std::string GraceNameOfWait(const GroupQueue& queue) {
  return fmt::format("member wait {} {} {}", queue.group, queue.topic, queue.queue_id);
}

}  // namespace

bool MixedPulls::LookUpMixed(const wire::PullMessageRequestHeader& pull,
                             const GroupFilters* differing) const {
  if (differing != nullptr) {
    if (differing->broadcasts) return false;
    if (differing->DiffersIn(pull.topic)) return true;
    if (pull.topic == wire::RetryTopic(pull.consumer_group)) return true;
  }
  const GroupQueue queue{pull.consumer_group, pull.topic, pull.queue_id};
  return owed_.Has(queue) || owed_.FindProgress(queue) != nullptr;
}

MixedPulls::Sorting MixedPulls::BeginSorting(const PullRequest& pull) const {
  const wire::PullMessageRequestHeader& header = pull.header;
  const ClientTable& clients = metadata_.clients();
  const uint64_t connection = pull.request.connection()->id();
  const ClientChannel* member = clients.FindMemberOver(header.consumer_group, connection);
  const GroupFilters* differing = clients.filters().FindDiffering(header.consumer_group);
  Sorting sorting{.queue = {header.consumer_group, header.topic, header.queue_id},
                  .reader = IdentityOfReader(member, connection, header.topic),
                  .from = header.queue_offset};
  if (wire::IsRetryTopic(header.topic)) {
    sorting.choice = MemberChoice::ForRetries(
        differing, member == nullptr ? nullptr : member->subscriptions.get());
    return sorting;
  }
  const GroupFilters* group = clients.filters().Find(header.consumer_group);
  std::vector<SelectorPtr> known =
      SelectorsOf(group == nullptr ? nullptr : group->Find(header.topic));
  if (!pull.lacks_own_filter || known.empty()) {
    sorting.selector = std::make_shared<const filter::MessageSelector>(pull.selector);
  }
  sorting.choice = MemberChoice::ForTopic(sorting.selector, std::move(known));
  const OwedProgress* progress = owed_.FindProgress(sorting.queue);
  if (progress != nullptr && progress->wait.has_value()) {
    sorting.choice.AlsoRead(progress->wait->filters);
  }
  return sorting;
}

// Null: this pull begins a reading.
const QueueReading* MixedPulls::ContinuedReading(const Sorting& sorting) const {
  const OwedProgress* progress = owed_.FindProgress(sorting.queue);
  if (progress == nullptr || !progress->reading.has_value()) return nullptr;
  const QueueReading& reading = *progress->reading;
  return reading.reader == sorting.reader && sorting.from >= reading.from ? &reading : nullptr;
}

// MEMBERS-7. A reader that begins elsewhere has chosen its offset, and gets all messages.
int64_t MixedPulls::ConsumedUntil(const Sorting& sorting) const {
  const std::optional<int64_t> furthest = owed_.FurthestCommit(sorting.queue);
  if (!furthest.has_value()) return 0;
  const QueueReading* reading = ContinuedReading(sorting);
  const bool catches_up = sorting.from == owed_.OffsetOf(sorting.queue) ||
                          sorting.from == owed_.FindProgress(sorting.queue)->rewound_to ||
                          (reading != nullptr && reading->catches_up);
  return catches_up ? *furthest : 0;
}

Result<MixedPulls::Read> MixedPulls::ReadFor(Context& ctx, const PullRequest& pull) {
  Sorting sorting = BeginSorting(pull);
  const GroupQueue& queue = sorting.queue;
  if (const QueueReading* reading = ContinuedReading(sorting);
      reading != nullptr && reading->rewind_to.has_value()) {
    // A purge or retention may have removed the owed message since.
    const QueueOffset to =
        std::max(QueueOffset{*reading->rewind_to},
                 store_.MinOffset(queue.topic, queue.queue_id).value_or(QueueOffset{}));
    if (to.value < sorting.from) {
      RMQ_REACHED("broker: a member is sent back to an owed message");
      OwedProgress& progress = owed_.ProgressOf(queue);
      progress.rewound_to = to.value;
      progress.reading.reset();
      return Read{.rewind_to = to};
    }
  }
  sorting.consumed_until = ConsumedUntil(sorting);
  int64_t start = sorting.from;
  if (start < sorting.consumed_until &&
      store_.MinOffset(queue.topic, queue.queue_id) <= QueueOffset{start}) {
    RMQ_REACHED("broker: a member catches up with owed messages");
    start = std::min(owed_.FirstFrom(queue, start), sorting.consumed_until);
  }
  // The offsets of the messages that it passes must fit into one record.
  const auto most = static_cast<int32_t>(metadata_.log().max_change_size() / kOwedOffsetSize / 2);
  Read read;
  RMQ_TRY(read.got, store_.Get(ctx, {.topic = queue.topic,
                                     .queue_id = queue.queue_id,
                                     .from = QueueOffset{start},
                                     .max_count = std::min(pull.header.max_msg_nums, most),
                                     .filter = &sorting.choice}));
  if (start > sorting.from && read.got.status == store::GetStatus::kOffsetOverflowOne) {
    read.got.status = store::GetStatus::kNoMatchedMessage;
  }
  RMQ_TRY(Sort(ctx, sorting, read));
  RMQ_TRY(RecordPassed(ctx, sorting));
  NoteRead(sorting, read);
  return read;
}

// Leaves in `read` what the caller gets.
Result<void> MixedPulls::Sort(Context& ctx, Sorting& sorting, Read& read) {
  store::GetResult& got = read.got;
  if (got.messages.empty()) return {};
  got.total_bytes = 0;
  for (Bytes& record : std::exchange(got.messages, {})) {
    RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
    RMQ_TRY(const Step step, StepFor(ctx, sorting, message));
    if (step == Step::kStop) {
      got.next_begin = message.queue_offset;
      read.is_blocked = true;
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

Result<MixedPulls::Step> MixedPulls::StepFor(Context& ctx, Sorting& sorting,
                                             const wire::StoredMessage& message) {
  const GroupQueue& queue = sorting.queue;
  const int64_t offset = message.queue_offset.value;
  const bool is_owed = owed_.FirstFrom(queue, offset) == offset;
  const bool is_in_consumed_part = offset < sorting.consumed_until;
  if (is_in_consumed_part && !is_owed) return Step::kPass;
  switch (sorting.choice.Judge(message.properties)) {
    case Verdict::kForCaller:
      if (is_owed) sorting.pulled.push_back(offset);
      return Step::kDeliver;
    case Verdict::kOwed:
      if (is_in_consumed_part) return Step::kPass;
      return StepForOwed(ctx, sorting, message);
    case Verdict::kUnwanted:
      break;
  }
  // The store has returned it because the queue has waited for a filter that is gone now.
  const OwedProgress* progress = owed_.FindProgress(queue);
  if (self_.role.master() && progress != nullptr && progress->wait.has_value() &&
      offset < progress->wait->end) {
    ReportUnselected(dropped_, queue.group, queue.topic, message.properties);
  }
  return Step::kPass;
}

Result<MixedPulls::Step> MixedPulls::StepForOwed(Context& ctx, Sorting& sorting,
                                                 const wire::StoredMessage& message) {
  const GroupQueue& queue = sorting.queue;
  if (!self_.role.master() || !metadata_.log().is_master()) return Step::kStop;
  if (!wire::IsRetryTopic(queue.topic) && ConsumesInOrder(metadata_, queue.group)) {
    if (KeepsWaiting(queue, message.properties)) return Step::kStop;
  } else {
    const int64_t limit = self_.config.max_owed_messages;
    const int64_t added = std::ssize(sorting.passed);
    const int64_t offset = message.queue_offset.value;
    const bool has_room =
        owed_.size() + added < limit &&
        owed_.SizeOf(queue) + added < std::max<int64_t>(limit / kQueuesThatFillOwedTable, 1);
    if (has_room || owed_.FirstFrom(queue, offset) == offset) {
      sorting.passed.push_back(offset);
      return Step::kPass;
    }
  }
  RMQ_REACHED("broker: an owed message can't wait, and becomes a dead letter");
  RMQ_TRY(retries_.DeadLetter(ctx, queue.group, message,
                              static_cast<uint32_t>(std::max(message.reconsume_times, 0))));
  return Step::kPass;
}

// MEMBERS-10. False: the queue has waited long enough.
bool MixedPulls::KeepsWaiting(const GroupQueue& queue, std::string_view properties) {
  const Tick now = self_.runtime.clock().Now();
  const milliseconds longest(self_.config.max_wait_for_member_ms);
  std::optional<OrderedWait>& wait = owed_.ProgressOf(queue).wait;
  if (!wait.has_value()) wait.emplace();
  if (!wait->since.has_value()) {
    // A master before this one may have begun the wait.
    const auto period = metadata_.grace_periods().Find(GraceNameOfWait(queue));
    const bool is_resumed = period.has_value() && wait->filters.empty();
    wait->since = is_resumed ? now + -std::max<nanoseconds>(longest - period->left, {}) : now;
  }
  const GroupFilters* group = metadata_.clients().filters().Find(queue.group);
  std::vector<SelectorPtr> known =
      SelectorsOf(group == nullptr ? nullptr : group->Find(queue.topic));
  if (AnySelects(known, properties)) wait->filters = std::move(known);
  wait->end = store_.MaxOffset(queue.topic, queue.queue_id).value_or(QueueOffset{}).value;
  wait->is_over = now - wait->since.value_or(now) >= longest;
  return !wait->is_over;
}

// MEMBERS-6: the next master must know them before the caller can commit past them.
Result<void> MixedPulls::RecordPassed(Context& ctx, const Sorting& sorting) {
  if (sorting.passed.empty()) return {};
  RMQ_REACHED("broker: a pull passes messages that are owed to another member");
  MetadataLog& log = metadata_.log();
  if (!log.is_master()) return Fail(ErrorCode::kUnavailable, "this broker is no master any more");
  RMQ_TRY(log.CheckRoom());
  const OwedChange change{.add = {{.queue = sorting.queue, .offsets = sorting.passed}}};
  return MetadataLog::Await(ctx, log.Begin({owed_.Encode(change)}, Flush::kAsMessages));
}

void MixedPulls::NoteRead(const Sorting& sorting, const Read& read) {
  if (!owed_.Has(sorting.queue) && owed_.FindProgress(sorting.queue) == nullptr) return;
  const bool continues = ContinuedReading(sorting) != nullptr;
  OwedProgress& progress = owed_.ProgressOf(sorting.queue);
  if (!continues) progress.examined_until = 0;
  QueueReading& reading = continues && progress.reading.has_value()
                              ? *progress.reading
                              : progress.reading.emplace(sorting.reader);
  reading.from = sorting.from;
  reading.next = read.got.next_begin.value;
  reading.pulled_at = self_.runtime.clock().Now();
  reading.selector = sorting.selector;
  reading.catches_up |= sorting.from < sorting.consumed_until;
  // A reader that asks for an offset again has discarded what it got from there on.
  reading.pulled.erase(reading.pulled.lower_bound(sorting.from), reading.pulled.end());
  reading.pulled.insert(sorting.pulled.begin(), sorting.pulled.end());
  progress.rewound_to.reset();
  progress.is_blocked = read.is_blocked;
  if (progress.wait.has_value() && !read.is_blocked) {
    OrderedWait& wait = *progress.wait;
    // A member that needs dead letters to go on must not make the queue wait again.
    if (!wait.is_over || !continues) wait.since.reset();
    if (!wait.since.has_value() && sorting.from >= wait.end) progress.wait.reset();
  }
  if (owed_.Has(sorting.queue)) owed_.NoteChange();
}

void MixedPulls::FiltersChanged(std::string_view group, std::string_view topic) {
  OwedMessages::Progresses& all = owed_.progresses();
  const GroupQueue first{std::string(group), std::string(topic), INT32_MIN};
  for (auto& [queue, progress] : std::ranges::subrange(all.lower_bound(first), all.end())) {
    if (queue.group != group || queue.topic != topic) break;
    if (progress.wait.has_value()) progress.wait->since.reset();
  }
}

void MixedPulls::ListGracePeriods(GracePeriods::List& list) const {
  const Tick now = self_.runtime.clock().Now();
  for (const auto& [queue, progress] : owed_.progresses()) {
    if (!progress.wait.has_value() || !progress.wait->since.has_value()) continue;
    list.Add(GraceNameOfWait(queue), {.left = milliseconds(self_.config.max_wait_for_member_ms) -
                                              (now - progress.wait->since.value_or(now))});
  }
}

}  // namespace rmq::broker
