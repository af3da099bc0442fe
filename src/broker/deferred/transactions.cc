#include "broker/deferred/transactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "base/sim_assert.h"
#include "base/text.h"
#include "broker/common/wait_until_readable.h"
#include "broker/intake/timed_message.h"
#include "broker/intake/waiting_message.h"
#include "runtime/steps.h"
#include "wire/inspection.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;
using wire::TransactionType;

namespace {

constexpr std::string_view kDoneTag = "d";
constexpr seconds kPauseAfterFailedMark{1};
constexpr milliseconds kLookAtFlush{20};
// META-30. A new master counts the checks of the others from 0, so those get more checks, not
// fewer.
constexpr int kMostTransactionsWithGracePeriods = 1000;
constexpr size_t kHalvesReadAtOnce = 1024;
constexpr int64_t kRowsOfARead = 32;

// Numbers as "12,13,": of a mark, or of one property.
std::vector<int64_t> NumbersOf(std::string_view text) {
  std::vector<int64_t> numbers;
  while (!text.empty()) {
    if (const auto number = ParseInteger(TakePart(text, ','))) numbers.push_back(*number);
  }
  return numbers;
}

// END_TRANSACTION names a half message, or the given-up copy that a check has named (BROKER-87).
bool IsHalfOrGivenUp(const wire::StoredMessage& record) {
  return record.topic == wire::kTransHalfTopic || record.topic == wire::kTransCheckMaxTimeTopic;
}

// Why a half message is not the one that END_TRANSACTION speaks of, in Java's words; or empty.
std::string_view WhyAnother(const wire::StoredMessage& half,
                            const wire::EndTransactionRequestHeader& header) {
  if (!IsHalfOrGivenUp(half)) return "Find prepared transaction message failed";
  const wire::PropertiesView properties(half.properties);
  if (properties.Find(wire::kPropertyProducerGroup).value_or("") != header.producer_group) {
    return "The producer group wrong";
  }
  if (half.queue_offset.value != header.tran_state_table_offset) {
    return "The transaction state table offset wrong";
  }
  // After a power cut another half message may have both offsets. Clients name theirs by its key;
  // a name of another form says nothing.
  const std::string_view key = properties.Find(wire::kPropertyUniqKey).value_or("");
  if (header.msg_id.size() == key.size() && header.msg_id != key && header.transaction_id != key &&
      header.msg_id != wire::OffsetMessageId{half.store_host, half.physical_offset}.ToString()) {
    return "The message id wrong";
  }
  return {};
}

// BROKER-83: how long producers are not asked about a transaction. Clients write -1 for "as the
// broker says".
milliseconds ImmunityOf(const wire::StoredMessage& half, const BrokerConfig& config) {
  constexpr int64_t kLongestSeconds = 1'000'000;
  const wire::PropertiesView properties(half.properties);
  const auto own =
      NumbersOf(properties.Find(wire::kPropertyCheckImmunityTimeInSeconds).value_or(""));
  if (own.empty() || own.front() < 0) return milliseconds(config.transaction_timeout_ms);
  return seconds(std::min(own.front(), kLongestSeconds));
}

// How long `count` checks of a transaction take.
milliseconds TimeOfChecks(int64_t count, const BrokerConfig& config) {
  constexpr int64_t kLongestMs = int64_t{1} << 40;
  return milliseconds(count * std::min(config.transaction_check_interval_ms,
                                       kLongestMs / std::max<int64_t>(count, 1)));
}

auto OldestOf(auto& open) {
  return std::ranges::subrange(open.first(), open.end()) |
         std::views::take(kMostTransactionsWithGracePeriods);
}

// The grace period up to the next check of the half message at `at`.
std::string GraceNameOfCheck(CommitLogOffset at) {
  return fmt::format("check {}", at.value);
}

// The grace period in which producers may connect before a transaction is given up for its age.
std::string GraceNameOfAge(CommitLogOffset at) {
  return fmt::format("age {}", at.value);
}

// A message that the store refuses for its deleted topic is done with, too.
bool EndsTransaction(const IntakeResult& put) {
  return store::IsWritten(put.status) || put.status == store::PutStatus::kTopicDeleted;
}

// END_TRANSACTION is one-way: its producer does not learn of a refusal.
void ReportCommitWithoutMessage(DroppedMessages& dropped,
                                const wire::EndTransactionRequestHeader& header) {
  if (static_cast<TransactionType>(header.commit_or_rollback) != TransactionType::kCommit) return;
  std::string id;
  wire::AppendProperty(id, wire::kPropertyUniqKey, header.msg_id);
  const std::string detail = fmt::format("a commit came, and its half message is not at offset {}",
                                         header.commit_log_offset);
  dropped.Report(DropReason::kUnreadable,
                 {.topic = header.topic, .properties = id, .detail = detail});
}

}  // namespace

// BROKER-80.
void Transactions::Prepare(store::MessageToStore& message, std::string_view producer_group) {
  HideIn(message, wire::kTransHalfTopic, 0);
  wire::Properties properties = wire::Properties::Parse(message.properties);
  if (const auto id = properties.Find(wire::kPropertyUniqKey)) {
    properties.Set(wire::kPropertyTransactionId, std::string(*id));
  }
  if (!properties.Find(wire::kPropertyProducerGroup).has_value()) {
    properties.Set(wire::kPropertyProducerGroup, producer_group);
  }
  message.properties = properties.ToString();
  message.sys_flag = wire::WithTransactionType(message.sys_flag, TransactionType::kNone);
}

// --- the start ---

// The half messages that no mark has named so far: `listed`, and all from `next` to `end`. Without
// the group's offsets (HA-14) a start goes through all transactions, and keeps only the open ones.
struct Transactions::UnmarkedHalves {
  std::set<int64_t> listed;
  int64_t next = 0;
  int64_t end = 0;

  void ListUpTo(int64_t last) {
    for (; next <= last && next < end; ++next) listed.insert(listed.end(), next);
  }
  // `end` or more: there is none.
  [[nodiscard]] int64_t FirstFrom(int64_t half) const {
    if (half >= next) return half;
    const auto found = listed.lower_bound(half);
    return found == listed.end() ? next : *found;
  }
};

Result<void> Transactions::Load(Context& ctx) {
  marks_.clear();  // of a call that has failed
  earlier_.emplace(store_, CommitLogOffset{});
  const auto min = store_.MinOffset(wire::kTransHalfTopic, 0).value_or(QueueOffset{});
  next_half_ = store_.MaxOffset(wire::kTransHalfTopic, 0).value_or(QueueOffset{}).value;
  // Those in front of the group's offset are done with.
  const auto done = offsets_.OffsetOf(wire::kTransGroup, wire::kTransHalfTopic, 0).value_or(min);
  UnmarkedHalves halves{.next = std::max(min, done).value, .end = next_half_};
  RMQ_TRY(LoadMarks(ctx, halves));
  RMQ_TRY(LoadHalves(ctx, halves));
  LoadGivenUp(ctx);
  RMQ_LOG(self_.runtime.log(), kInfo, "broker", "{} open transactions", open_.size());
  return {};
}

Result<void> Transactions::LoadHalves(Context& ctx, UnmarkedHalves& halves) {
  for (int64_t from = halves.FirstFrom(0); from < halves.end; from = halves.FirstFrom(from)) {
    RMQ_TRY(const std::vector<store::ConsumeQueueUnit> units,
            store_.UnitsFrom(ctx, wire::kTransHalfTopic, 0, QueueOffset{from}, kHalvesReadAtOnce));
    if (units.empty()) ++from;  // It has expired.
    for (const store::ConsumeQueueUnit& unit : units) {
      const int64_t half = from++;
      if (unit.hole() || half >= halves.end || halves.FirstFrom(half) != half) continue;
      open_.insert_or_assign(
          open_.end(), half,
          Half{.at = unit.offset, .since = started_, .due = started_, .is_old = true});
    }
    RMQ_TRY(ctx.Pace(1 + std::ssize(units)));
  }
  return {};
}

Result<void> Transactions::LoadMarks(Context& ctx, UnmarkedHalves& unmarked) {
  const auto min = store_.MinOffset(wire::kTransOpHalfTopic, 0).value_or(QueueOffset{});
  const auto max = store_.MaxOffset(wire::kTransOpHalfTopic, 0).value_or(QueueOffset{});
  QueueOffset at =
      std::max(min, offsets_.OffsetOf(wire::kTransGroup, wire::kTransOpHalfTopic, 0).value_or(min));
  while (at < max) {
    RMQ_TRY(const store::GetResult got,
            store_.Get(ctx, {.topic = wire::kTransOpHalfTopic, .from = at}));
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage mark, wire::DecodeStoredMessage(record.view()));
      const std::vector<int64_t> halves = NumbersOf(AsText(mark.body));
      for (const int64_t half : halves) {
        unmarked.ListUpTo(half);
        unmarked.listed.erase(half);
      }
      if (!halves.empty()) {
        marks_.push_back({.offset = mark.queue_offset, .last_half = std::ranges::max(halves)});
      }
      RMQ_TRY(ctx.Pace(std::ssize(halves)));
    }
    at = std::max(got.next_begin, at + 1);
  }
  return {};
}

void Transactions::Start(runtime::Gate& gate) {
  RMQ_ASSERT(earlier_.has_value());  // Load has succeeded.
  runtime::Executor& executor = self_.runtime.executor();
  executor.Spawn(gate, "check transactions", [this](Context& ctx) { CheckPeriodically(ctx); });
  executor.Spawn(gate, "mark transactions", [this](Context& ctx) { WriteMarksPeriodically(ctx); });
  executor.Spawn(gate, "check given-up transactions",
                 [this](Context& ctx) { CheckGivenUpPeriodically(ctx); });
}

void Transactions::Arrived(const store::MessageArrival& arrival) {
  if (arrival.queue_id != 0) return;
  RMQ_SIM_ASSERT(arrival.new_max.value > next_half_);
  next_half_ = arrival.new_max.value;
  open_[next_half_ - 1] = {
      .at = arrival.offset, .since = self_.runtime.clock().Now(), .due = next_round_};
}

// --- the end of a transaction ---

// BROKER-81, BROKER-82.
Answer Transactions::End(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::EndTransactionRequestHeader>());
  const auto outcome = static_cast<TransactionType>(header.commit_or_rollback);
  // ACCESS-7: for a request that ends no transaction. Older clients name no topic.
  const auto check_named_topic = [&] {
    return header.topic.empty() ? std::nullopt : guard_.CheckTopic(request, header.topic);
  };
  // The producer does not know yet: it will be asked.
  if (outcome != TransactionType::kCommit && outcome != TransactionType::kRollback) {
    return check_named_topic().value_or(request.Ok());
  }
  const CommitLogOffset place{header.commit_log_offset};
  if (place >= store_.MaxCommitLogOffset()) RMQ_TRY(WaitUntilReadable(ctx, store_));
  // The place of an open transaction is known, which saves a read of its queue.
  const auto open = open_.find(header.tran_state_table_offset);
  const bool is_known =
      open != open_.end() && open->second.at == place &&
      !RMQ_BUGGIFY("broker: the place of a half message is looked up in its queue");
  const auto record = is_known ? store_.MessageAt(ctx, place) : AwaitMessageAt(ctx, store_, place);
  if (!record.has_value()) {
    RMQ_REACHED("broker: a transaction ends whose message is gone");
    if (auto refusal = check_named_topic()) return refusal;
    // A transaction that is still open will be checked. A read that fails says nothing of the
    // others.
    const ErrorCode code = record.error().code();
    if ((code == ErrorCode::kNotFound || code == ErrorCode::kCorruption) &&
        !open_.contains(header.tran_state_table_offset)) {
      ReportCommitWithoutMessage(stats_.dropped, header);
    }
    return request.Refuse(ResponseCode::kSystemError, "Find prepared transaction message failed");
  }
  RMQ_TRY(const wire::StoredMessage half, wire::DecodeStoredMessage(record->view()));
  const std::string_view why = WhyAnother(half, header);
  if (!why.empty()) {
    RMQ_REACHED("broker: a transaction ends that is another one's");
    if (auto refusal = check_named_topic()) return refusal;
    if (wire::PropertiesView(half.properties).Find(wire::kPropertyUniqKey) != header.msg_id) {
      ReportCommitWithoutMessage(stats_.dropped, header);
    }
  }
  if (IsHalfOrGivenUp(half)) {
    if (auto refusal = guard_.CheckTopic(request, RealTopicOf(half))) return refusal;
  }
  if (!why.empty()) return request.Refuse(ResponseCode::kSystemError, std::string(why));
  const Answer answer = EndAs(ctx, request, *record, outcome);
  return answer.has_value() ? answer : RefuseFor(request, answer.error());
}

// Ends the transaction of `record`, which is a half message or a given-up copy. If the transaction
// was given up, this goes on with the half message that stands for it now.
Answer Transactions::EndAs(Context& ctx, const Request& request, Bytes record,
                           TransactionType outcome) {
  const bool commits = outcome == TransactionType::kCommit;
  for (;;) {
    RMQ_TRY(const wire::StoredMessage half, wire::DecodeStoredMessage(record.view()));
    const int64_t offset = half.queue_offset.value;
    const auto is_open = [&] {
      return half.topic == wire::kTransHalfTopic && open_.contains(offset);
    };
    while (is_open() && open_.at(offset).ending) RMQ_TRY(settled_.Wait(ctx));
    if (commits && is_open()) RMQ_TRY(EndedEarlier(ctx, half));
    if (is_open()) {
      if (commits) return Commit(ctx, request, half);
      RMQ_REACHED("broker: a transaction is rolled back");
      Ended(offset, RealTopicOf(half), half.store_time, /*committed=*/false);
      return request.Ok();
    }
    RMQ_REACHED("broker: a transaction ends that is not open");
    RMQ_TRY(Sequel sequel, Continue(ctx, record));
    if (!sequel.half.has_value()) {
      // A committed copy that its topic has removed can't be found.
      if (commits && !sequel.committed &&
          !earlier_->MayHide(std::string(RealTopicOf(half)), half.physical_offset)) {
        ReportDropped(stats_.dropped, DropReason::kCommitAfterRollback, half,
                      "a commit came after the transaction had been rolled back");
      }
      return request.Ok();
    }
    record = *std::move(sequel.half);
  }
}

// The message as consumers see it. It names its half message in prepared_transaction_offset.
Result<store::MessageToStore> Transactions::FinalMessage(const wire::StoredMessage& half) const {
  RMQ_TRY(store::MessageToStore message, Revealed(half, self_.store_host));
  wire::Properties properties = wire::Properties::Parse(message.properties);
  // Without PGROUP it is told from a half message when a consumer sends it on (BROKER-108).
  for (const auto name : {wire::kPropertyRealTopic, wire::kPropertyRealQueueId,
                          wire::kPropertyProducerGroup, wire::kPropertyTransactionCheckTimes}) {
    properties.Remove(name);
  }
  message.properties = properties.ToString();
  message.sys_flag = wire::WithTransactionType(message.sys_flag, TransactionType::kCommit);
  return message;
}

// BROKER-86. True: an earlier run has committed it or given it up, and has lost the mark; it is
// done with now. REQUIRES: it is open, and not ending.
Result<bool> Transactions::EndedEarlier(Context& ctx, const wire::StoredMessage& half) {
  Half& open = open_.at(half.queue_offset.value);
  RMQ_ASSERT(!open.ending);
  if (!open.is_old) return false;
  RMQ_TRY(store::MessageToStore committed, FinalMessage(half));
  intake_.Redirect(committed);
  RMQ_TRY(const store::MessageToStore given_up, GivenUpMessage(half));
  open.ending = true;
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the search for an earlier end of a transaction is slow");
  Result<bool> ended = earlier_->Has(ctx, committed, half.store_time);
  if (ended.has_value() && !*ended) ended = earlier_->Has(ctx, given_up, half.store_time);
  if (ended.has_value() && !*ended && MentionsTimer(half.properties)) {
    // A moment that has passed by now may have been ahead at the commit.
    HideIn(committed, wire::kTimerTopic, 0);
    ended = earlier_->Has(ctx, committed, half.store_time);
  }
  StopEnding(half.queue_offset.value);
  if (ended.value_or(false)) {
    RMQ_REACHED("broker: a transaction has ended before the start");
    Done(half.queue_offset.value);
  }
  return ended;
}

// REQUIRES: it is open, and not ending.
Answer Transactions::Commit(Context& ctx, const Request& request, const wire::StoredMessage& half) {
  RMQ_TRY(const IntakeResult put, PutFinalMessage(ctx, half));
  // Its producer may forget the outcome after SUCCESS, and a start may find the transaction open.
  if (put.status == store::PutStatus::kFlushDiskTimeout) {
    return request.Refuse(ResponseCode::kSystemError, "the commit is not synced, and may be lost");
  }
  const std::string_view why = WhyNotDelivered(put);
  if (why.empty()) return request.Ok();
  return request.Refuse(put.is_parked ? ResponseCode::kTopicNotExist : ResponseCodeOf(put.status),
                        std::string(why));
}

Result<bool> Transactions::CommitAgain(Context& ctx, const wire::StoredMessage& half) {
  const int64_t offset = half.queue_offset.value;
  while (open_.contains(offset) && open_.at(offset).ending) RMQ_TRY(settled_.Wait(ctx));
  if (open_.contains(offset)) RMQ_TRY(EndedEarlier(ctx, half));
  if (!open_.contains(offset)) return HasCommittedCopy(ctx, half);
  RMQ_TRY(const IntakeResult put, PutFinalMessage(ctx, half));
  if (put.status == store::PutStatus::kFlushDiskTimeout) RMQ_TRY(store_.Sync(ctx));
  return EndsTransaction(put);
}

// REQUIRES: it is open, and not ending.
Result<IntakeResult> Transactions::PutFinalMessage(Context& ctx, const wire::StoredMessage& half) {
  const int64_t offset = half.queue_offset.value;
  RMQ_TRY(store::MessageToStore message, FinalMessage(half));
  RMQ_ASSERT(!open_.at(offset).ending);
  open_.at(offset).ending = true;  // From here on this is the only one to change or remove it.
  auto answered = [this, offset, topic = message.topic, time = half.store_time](bool stored) {
    StopEnding(offset);
    if (stored) Ended(offset, topic, time, /*committed=*/true);
  };
  RMQ_TRY(IntakeResult put, PutThen(ctx, std::move(message), std::move(answered)));
  if (put.is_parked || put.status == store::PutStatus::kTopicDeleted) {
    ReportDropped(stats_.dropped, DropReason::kUndeliverable, half, WhyNotDelivered(put));
  }
  return put;
}

Result<IntakeResult> Transactions::PutThen(Context& ctx, store::MessageToStore message,
                                           UniqueFunction<void(bool stored)> answered) {
  struct Pending {
    std::optional<Result<IntakeResult>> put;
    runtime::Condition done;
  };
  const auto pending = std::make_shared<Pending>();
  intake_.PutAsync(std::move(message),
                   [pending, answered = std::move(answered)](Result<IntakeResult> put) mutable {
                     answered(put.has_value() && EndsTransaction(*put));
                     pending->put = std::move(put);
                     pending->done.NotifyAll();
                   });
  while (!pending->put.has_value()) RMQ_TRY(pending->done.Wait(ctx));
  return *std::move(pending->put);
}

void Transactions::StopEnding(int64_t half) {
  RMQ_ASSERT(open_.at(half).ending);
  open_.at(half).ending = false;
  settled_.NotifyAll();
}

// BROKER-83. The wall clock is read once, at the start, for what an earlier run has left. A store
// time has no checksum, and may be any number.
nanoseconds Transactions::AgeOf(const Half& half, WallTime stored) const {
  constexpr int64_t kOldestMs = int64_t{10} * 365 * 24 * 3600 * 1000;
  const int64_t from = std::clamp(stored.ms, started_wall_.ms - kOldestMs, started_wall_.ms);
  const milliseconds before_start(half.is_old ? started_wall_.ms - from : 0);
  return self_.runtime.clock().Now() - half.since + before_start;
}

void Transactions::Describe(std::map<std::string, std::string>& table) const {
  table["transactionsOpen"] = fmt::to_string(open_.size());
}

Result<void> Transactions::Measure(Context& ctx, Context& reading, metrics::Page& page) {
  if (!self_.config.measured.transactions) return {};
  auto& commits = page.Counter("rocketmq_commit_messages_total", "Transactions committed.");
  auto& rollbacks = page.Counter("rocketmq_rollback_messages_total", "Transactions rolled back.");
  auto& times = page.Distribution("rocketmq_finish_message_latency_milliseconds",
                                  "How long transactions were open: in seconds, as in Apache's.");
  RMQ_TRY(CountByTopic(ctx, reading));
  std::erase_if(open_counts_, [](const auto& count) { return count.second == 0; });
  std::map<std::string, int64_t> counts = open_counts_;
  const int64_t unread =
      std::ssize(open_) - std::ranges::fold_left(counts | std::views::values, 0L, std::plus());
  if (unread > 0) counts[""] = unread;
  const auto& transacted = stats_.traffic.transacted();
  RMQ_TRY(ForEachInSteps(ctx, transacted, [&](const auto& topic, const auto& ended) {
    const std::string labels = metrics::Labels({{"topic", topic}});
    commits.Add(ended.committed, labels);
    rollbacks.Add(ended.open_seconds.count() - ended.committed, labels);
    times.Add(ended.open_seconds, labels);
    counts.try_emplace(topic, 0);
  }));
  auto& open = page.Gauge("rocketmq_half_messages", "Open transactions.");
  for (const auto& [topic, count] : counts) open.Add(count, metrics::Labels({{"topic", topic}}));
  return {};
}

// Reads the topics of the transactions that have come since the last call, until `reading` ends.
Result<void> Transactions::CountByTopic(Context& ctx, Context& reading) {
  for (auto next = open_.upper_bound(counted_until_); next != open_.end();
       next = open_.upper_bound(counted_until_)) {
    const int64_t half = next->first;
    const Bytes record = store_.MessageAt(reading, next->second.at).value_or(Bytes());
    if (!reading.Check().has_value()) break;
    counted_until_ = half;
    const auto message = wire::DecodeStoredMessage(record.view());
    const auto open = open_.find(half);
    if (message.has_value() && open != open_.end() && open->second.count_of_topic == nullptr) {
      open->second.count_of_topic = &++open_counts_[std::string(RealTopicOf(*message))];
    }
    RMQ_TRY(ctx.Pace(kRowsOfARead));
  }
  return {};
}

void Transactions::Ended(int64_t half, std::string_view topic, WallTime stored, bool committed) {
  const nanoseconds took = AgeOf(open_.at(half), stored);
  stats_.traffic.TransactionEnded(topic, committed, std::chrono::round<seconds>(took));
  Done(half);
}

void Transactions::Done(int64_t half) {
  RMQ_ASSERT(!open_.at(half).ending);
  RMQ_SIM_ASSERT(!unmarked_.contains(half));  // A transaction ends once.
  if (int64_t* count = open_.extract(half).mapped().count_of_topic) --*count;
  unmarked_.insert(half);
  const size_t digits = fmt::formatted_size("{},", half);
  if (unmarked_.size() * digits >= static_cast<size_t>(self_.config.transaction_op_msg_max_size)) {
    many_unmarked_.NotifyAll();
  }
}

// --- producers that say nothing ---

void Transactions::ResumeGracePeriods() {
  for (auto& [offset, half] : OldestOf(open_)) {
    half.is_too_old = grace_periods_.Find(GraceNameOfAge(half.at)).has_value();
    const auto period = grace_periods_.Find(GraceNameOfCheck(half.at));
    if (!period.has_value()) continue;
    half.due = self_.runtime.clock().Now() + period->left;
    half.asked = period->count;
  }
}

void Transactions::ListGracePeriods(GracePeriods::List& list) const {
  const Tick now = self_.runtime.clock().Now();
  const milliseconds all_checks = TimeOfChecks(ChecksBeforeGivingUp(), self_.config);
  for (const auto& [offset, half] : OldestOf(open_)) {
    if (half.asked > 0) {
      const nanoseconds left = half.absent_group.empty() ? half.due - now : nanoseconds(0);
      list.Add(GraceNameOfCheck(half.at), {.left = left, .count = half.asked});
    }
    if (!half.is_too_old) continue;
    const std::string name = GraceNameOfAge(half.at);
    list.Add(name, {.left = grace_periods_.Left(name, all_checks)});
  }
}

// A check that has found no producer is made up for when one connects.
bool Transactions::IsDue(const Half& half, Tick now) const {
  return half.due <= now ||
         (!half.absent_group.empty() && clients_.producers().contains(half.absent_group));
}

// BROKER-83. It wakes at least once a second, at steps of which the interval is a multiple.
void Transactions::CheckPeriodically(Context& ctx) {
  for (;;) {
    const nanoseconds interval = milliseconds(self_.config.transaction_check_interval_ms);
    const int64_t steps = std::max<int64_t>(std::chrono::ceil<seconds>(interval).count(), 1);
    if (!ctx.SleepFor((interval + nanoseconds(steps - 1)) / steps).has_value()) return;
    const Tick now = ctx.Now();
    if (now >= next_round_) next_round_ = now + interval;
    const auto check_if_due = [&](int64_t offset, Half& half) {
      if (!IsDue(half, now)) return;
      half.due = now + interval;
      half.absent_group.clear();
      const Result<void> checked = Check(ctx, offset);
      ctx.Spend(kRowsOfARead);
      if (checked.has_value() || !ctx.Check().has_value()) return;
      RMQ_LOG(self_.runtime.log(), kWarn, "broker", "half message {} can't be checked: {}", offset,
              checked.error().ToString());
    };
    if (!ForEachInSteps(ctx, open_, check_if_due).has_value()) return;
  }
}

Result<void> Transactions::Check(Context& ctx, int64_t offset) {
  // By its queue offset: such a read mends a damaged unit.
  RMQ_TRY(const store::GetResult got,
          store_.Get(ctx, {.topic = wire::kTransHalfTopic, .from = {offset}, .max_count = 1}));
  const auto open = open_.find(offset);
  if (open == open_.end() || open->second.ending) return {};
  const auto read =
      wire::DecodeStoredMessage(got.messages.empty() ? Slice() : got.messages.front().view());
  if (!read.has_value() || read->queue_offset.value != offset) {
    RMQ_REACHED("broker: the message of an open transaction is lost");
    Done(offset);
    const std::string detail = fmt::format("the half message {} can't be read", offset);
    stats_.dropped.Report(DropReason::kUnreadable, {.detail = detail});
    return {};
  }
  const wire::StoredMessage& half = *read;
  RMQ_TRY(const bool ended, EndedEarlier(ctx, half));
  if (ended) return {};
  Half& waiting = open_.at(offset);
  RMQ_ASSERT(!waiting.ending);
  const BrokerConfig& config = self_.config;
  const milliseconds immunity = ImmunityOf(half, config);
  const nanoseconds age = AgeOf(waiting, half.store_time);
  // This master does not know when the rounds of the last one were. Each transaction has met one of
  // them by the time that it is as old as the interval.
  const milliseconds interval(config.transaction_check_interval_ms);
  const milliseconds first_check =
      waiting.is_old && waiting.asked == 0 ? std::max(immunity, interval) : immunity;
  if (age < first_check) {
    if (waiting.is_old) waiting.due = ctx.Now() + (first_check - age);
    return {};
  }
  // BROKER-84: age counts only when producers have had as long to come as all checks would take.
  const milliseconds all_checks = TimeOfChecks(ChecksBeforeGivingUp(), config);
  waiting.is_too_old = age >= hours(std::max<int64_t>(config.file_reserved_time_hours, 1)) &&
                       age - immunity >= all_checks;
  if (waiting.is_too_old &&
      grace_periods_.Left(GraceNameOfAge(waiting.at), all_checks).count() <= 0) {
    return GiveUp(ctx, half);
  }
  if (waiting.asked >= ChecksBeforeGivingUp()) return GiveUp(ctx, half);
  waiting.absent_group = AbsentGroupOf(half);
  if (AskProducer(half, waiting.asked + 1, waiting.turn++)) ++waiting.asked;
  return {};
}

// Returns the producer group of `half` if no member of it is connected, and otherwise "".
std::string Transactions::AbsentGroupOf(const wire::StoredMessage& half) const {
  const std::string_view group =
      wire::PropertiesView(half.properties).Find(wire::kPropertyProducerGroup).value_or("");
  return std::string(clients_.producers().contains(group) ? "" : group);
}

// BROKER-85. An operator's question does not count towards transactionCheckMax.
Answer Transactions::CheckNow(const Request& request, const wire::StoredMessage& half) {
  const auto open = open_.find(half.queue_offset.value);
  if (open == open_.end() || open->second.ending) {
    return request.Refuse(ResponseCode::kSystemError, "its transaction has ended");
  }
  if (AskProducer(half, open->second.asked + 1, open->second.turn++)) return request.Ok();
  return request.Refuse(
      ResponseCode::kSystemError,
      "no member of its producer group is connected and allowed to send to its topic");
}

Answer Transactions::Inspect(Request& request) const {
  constexpr size_t kMostShown = 50;
  std::vector<wire::InspectedTransaction> oldest;
  const auto from = NumbersOf(request.command().ext_fields.Find("from").value_or(""));
  auto half = from.empty() ? open_.first() : open_.lower_bound(from.front());
  for (; half != open_.end() && oldest.size() < kMostShown; ++half) {
    oldest.push_back({half->first, half->second.asked});
  }
  wire::RemotingCommand response = request.OkWithJson(oldest);
  response.ext_fields.Set(wire::kInspectField, wire::kInspectTransactions);
  return response;
}

// `half` may be a given-up copy, and `turn` chooses among the producers. False: no producer of the
// group is there that may send to its topic.
bool Transactions::AskProducer(const wire::StoredMessage& half, int32_t number, int64_t turn) {
  wire::Properties properties = wire::Properties::Parse(half.properties);
  properties.Set(wire::kPropertyTransactionCheckTimes, fmt::to_string(number));
  const auto group = properties.Find(wire::kPropertyProducerGroup).value_or("");
  const auto producers = clients_.producers().find(group);
  if (producers == clients_.producers().end()) return false;
  const Result<store::MessageToStore> message = Revealed(half, self_.store_host);
  if (!message.has_value()) return false;
  const int64_t offset = half.queue_offset.value;
  std::vector<const ClientChannel*> entitled;
  for (const auto& [client_id, member] : producers->second) {
    if (guard_.MayBeAskedAbout(member.identity, message->topic)) entitled.push_back(&member);
  }
  if (entitled.empty()) return false;
  const ClientChannel& chosen = *entitled[static_cast<size_t>(offset + turn) % entitled.size()];
  const std::string id(properties.Find(wire::kPropertyUniqKey).value_or(""));
  wire::RemotingCommand question = wire::MakeRequest(
      wire::RequestCode::kCheckTransactionState,
      wire::CheckTransactionStateRequestHeader{
          .topic = message->topic,
          .tran_state_table_offset = half.queue_offset.value,
          .commit_log_offset = half.physical_offset.value,
          .msg_id = id,
          .transaction_id = id,
          .offset_msg_id =
              wire::OffsetMessageId{self_.store_host, half.physical_offset}.ToString()});
  std::string text = properties.ToString();
  ShrinkToFit(text);
  const wire::MessageToStore as_sent{.topic = message->topic,
                                     .body = half.body,
                                     .properties = text,
                                     .body_crc = half.body_crc,
                                     .queue_id = message->queue_id,
                                     .flag = half.flag,
                                     .sys_flag = half.sys_flag,
                                     .reconsume_times = half.reconsume_times,
                                     .queue_offset = half.queue_offset,
                                     .physical_offset = half.physical_offset,
                                     .born_time = half.born_time,
                                     .store_time = half.store_time,
                                     .born_host = half.born_host,
                                     .store_host = half.store_host};
  std::string body(wire::StoredMessageSize(as_sent), '\0');
  wire::EncodeStoredMessage(as_sent, std::as_writable_bytes(std::span(body)));
  question.body = Bytes::Copy(body);
  return chosen.connection->SendOneway(std::move(question)).has_value();
}

// --- what the next start reads ---

// BROKER-86.
void Transactions::WriteMarksPeriodically(Context& ctx) {
  while (ctx.Check().has_value()) {
    Context due = ctx.WithTimeout(milliseconds(self_.config.transaction_op_batch_interval_ms));
    static_cast<void>(many_unmarked_.Wait(due));
    while (!unmarked_.empty() && ctx.Check().has_value()) {
      const Result<void> written = WriteMark(ctx);
      if (written.has_value() || !ctx.Check().has_value()) continue;
      RMQ_LOG(self_.runtime.log(), kWarn, "broker",
              "ended transactions can't be recorded in an op message: {}",
              written.error().ToString());
      static_cast<void>(ctx.SleepFor(kPauseAfterFailedMark));
    }
    NoteProgress();
  }
}

Result<void> Transactions::WriteMark(Context& ctx) {
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the mark of transactions is slow");
  RMQ_ASSERT(!unmarked_.empty());
  store::MessageToStore mark;
  mark.topic = wire::kTransOpHalfTopic;
  mark.born_time = self_.now();
  mark.born_host = self_.store_host;
  mark.store_host = self_.store_host;
  wire::AppendProperty(mark.properties, wire::kPropertyTags, kDoneTag);
  std::string body;
  std::vector<int64_t> named;
  const auto most = static_cast<size_t>(self_.config.transaction_op_msg_max_size);
  for (const int64_t half : unmarked_) {
    if (!named.empty() && body.size() >= most) break;
    RMQ_SIM_ASSERT(!open_.contains(half));
    body += fmt::format("{},", half);
    named.push_back(half);
  }
  mark.body = Bytes::Copy(body);
  mark.is_delivery = true;
  RMQ_TRY(const store::PutResult put, intake_.Put(ctx, std::move(mark)));
  for (const int64_t half : named) unmarked_.erase(half);
  marks_.push_back({.offset = put.queue_offset, .last_half = named.back()});
  return {};
}

// The group's offsets are written to the snapshot of the tables, which is durable at once: they
// must not speak of marks that a power cut may take.
void Transactions::NoteProgress() {
  const store::StoreStats stats = store_.Stats();
  if (progress_.has_value() && stats.flushed_offset >= progress_->log_end) {
    // The next start skips the half messages in front of this offset.
    RMQ_SIM_ASSERT(open_.empty() || progress_->half.value <= open_.first()->first);
    RMQ_SIM_ASSERT(unmarked_.empty() || progress_->half.value <= *unmarked_.begin());
    offsets_.Commit(wire::kTransGroup, wire::kTransHalfTopic, 0, progress_->half);
    offsets_.Commit(wire::kTransGroup, wire::kTransOpHalfTopic, 0, progress_->op);
    progress_.reset();
  }
  if (progress_.has_value()) return;
  RMQ_SIM_ASSERT(open_.empty() || open_.rbegin()->first < next_half_);
  int64_t done = next_half_;
  if (!open_.empty()) done = std::min(done, open_.first()->first);
  if (!unmarked_.empty()) done = std::min(done, *unmarked_.begin());
  const auto half = offsets_.OffsetOf(wire::kTransGroup, wire::kTransHalfTopic, 0);
  if (half == QueueOffset{done} || (done == 0 && !half.has_value())) return;
  QueueOffset op =
      offsets_.OffsetOf(wire::kTransGroup, wire::kTransOpHalfTopic, 0).value_or(QueueOffset{});
  while (!marks_.empty() && marks_.front().last_half < done) {
    op = marks_.front().offset + 1;
    marks_.pop_front();
  }
  // The next start reads the marks from `op` on.
  RMQ_SIM_ASSERT(marks_.empty() || op <= marks_.front().offset);
  progress_ = {.half = QueueOffset{done}, .op = op, .log_end = stats.written_offset};
}

void Transactions::Finish(Context& ctx) {
  while (!unmarked_.empty()) {
    if (!WriteMark(ctx).has_value()) return;
  }
  NoteProgress();
  while (progress_.has_value() && store_.Sync(ctx).has_value() &&
         ctx.SleepFor(kLookAtFlush).has_value()) {
    NoteProgress();
  }
}

CommitLogOffset Transactions::OldestNeeded() const {
  return open_.empty() ? given_up_pin_ : std::min(given_up_pin_, open_.first()->second.at);
}

}  // namespace rmq::broker
