// The part of Transactions that gives a transaction up, goes on checking it, and opens it again for
// an operator or for a producer whose outcome comes late.
//
//   half message ─► given-up copy ─► new half message ─► … ─► committed copy
//
// All records of this chain have one UNIQ_KEY and one born time, and only the newest is continued.
// So a transaction delivers once, in whatever order commits and operators come.

#include <fmt/format.h>

#include <algorithm>

#include "base/buggify.h"
#include "base/marks.h"
#include "broker/common/wait_until_readable.h"
#include "broker/deferred/later_copy.h"
#include "broker/deferred/transactions.h"
#include "broker/intake/waiting_message.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

constexpr int32_t kDefaultChecksBeforeGivingUp = 15;
constexpr seconds kPauseBetweenGivenUpBatches{1};
constexpr int kGivenUpChecksInABatch = 256;
constexpr int64_t kRowsOfAGivenUpCheck = 32;

}  // namespace

int32_t Transactions::ChecksBeforeGivingUp() const {
  return checks_given_up() ? kDefaultChecksBeforeGivingUp : self_.config.transaction_check_max;
}

// The message as operators find it when its transaction has been given up.
Result<store::MessageToStore> Transactions::GivenUpMessage(const wire::StoredMessage& half) const {
  RMQ_TRY(store::MessageToStore message, Revealed(half, self_.store_host));
  message.topic = wire::kTransCheckMaxTimeTopic;
  message.queue_id = 0;
  return message;
}

// BROKER-84.
Result<void> Transactions::GiveUp(Context& ctx, const wire::StoredMessage& half) {
  RMQ_REACHED("broker: a transaction is given up");
  RMQ_TRY(store::MessageToStore message, GivenUpMessage(half));
  const int64_t offset = half.queue_offset.value;
  open_.at(offset).ending = true;
  const auto put = intake_.Put(ctx, std::move(message));
  StopEnding(offset);
  RMQ_TRY(put);
  Done(offset);
  if (!store::IsWritten(put->status)) {
    ReportDropped(stats_.dropped, DropReason::kUndeliverable, half, WhyCopyIsRefused(put->status));
    return {};
  }
  if (checks_given_up()) given_up_pin_ = std::min(given_up_pin_, put->offset);
  ReportDropped(stats_.dropped, DropReason::kTransactionGivenUp, half,
                fmt::format("no producer ended the transaction; the message is in {} with id {}{}",
                            wire::kTransCheckMaxTimeTopic,
                            wire::OffsetMessageId{self_.store_host, put->offset}.ToString(),
                            checks_given_up() ? ", and the checks go on" : ""));
  return {};
}

Result<bool> Transactions::HasCommittedCopy(Context& ctx, const wire::StoredMessage& record) {
  RMQ_TRY(store::MessageToStore copy, FinalMessage(record));
  RMQ_TRY(auto found, FindLaterCopy(ctx, store_, record, copy.topic, copy.queue_id));
  if (found.has_value()) return true;
  intake_.Redirect(copy);
  if (copy.topic == RealTopicOf(record)) return false;
  RMQ_TRY(found, FindLaterCopy(ctx, store_, record, copy.topic, copy.queue_id));
  return found.has_value();
}

Result<Transactions::Sequel> Transactions::Continue(Context& ctx, const Bytes& record) {
  RMQ_TRY(const auto alone, continuing_.Lock(ctx));
  while (reopening_) RMQ_TRY(settled_.Wait(ctx));
  RMQ_TRY(WaitUntilReadable(ctx, store_));
  RMQ_TRY(wire::StoredMessage newest, wire::DecodeStoredMessage(record.view()));
  RMQ_TRY(const bool committed, HasCommittedCopy(ctx, newest));
  if (committed) return Sequel{.committed = true};

  RMQ_TRY(const auto given_up,
          FindLaterCopy(ctx, store_, newest, wire::kTransCheckMaxTimeTopic, 0));
  if (given_up.has_value()) {
    RMQ_TRY(newest, wire::DecodeStoredMessage(given_up->view()));
  }
  // Apache's broker also stores a half message anew, for each check.
  RMQ_TRY(auto half, FindLaterCopy(ctx, store_, newest, wire::kTransHalfTopic, 0));
  if (!half.has_value() && newest.topic == wire::kTransCheckMaxTimeTopic) {
    RMQ_TRY(half, Reopen(ctx, newest));
  }
  return Sequel{.half = std::move(half)};
}

// Returns the new half message, which is open.
Result<Bytes> Transactions::Reopen(Context& ctx, const wire::StoredMessage& given_up) {
  RMQ_REACHED("broker: a transaction that was given up is opened again");
  RMQ_TRY(store::MessageToStore half, Revealed(given_up, self_.store_host));
  half.topic = wire::kTransHalfTopic;
  half.queue_id = 0;
  Unlink(half);
  half.is_delivery = true;  // SPACE-4: the given-up copy keeps its log file until this is stored.
  reopening_ = true;
  RMQ_TRY(const IntakeResult put, PutThen(ctx, std::move(half), [this](bool) {
            reopening_ = false;
            settled_.NotifyAll();
          }));
  if (!store::IsWritten(put.status)) {
    return Fail(ErrorCode::kInvalidArgument, std::string(WhyCopyIsRefused(put.status)));
  }
  RMQ_TRY(WaitUntilReadable(ctx, store_));
  return store_.MessageAt(ctx, put.offset);
}

// BROKER-85.
Answer Transactions::Resume(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ResumeCheckHalfMessageRequestHeader>());
  RMQ_TRY(const auto id, wire::OffsetMessageId::Parse(header.msg_id));
  RMQ_TRY(const Bytes record, AwaitMessageAt(ctx, store_, id.physical_offset));
  RMQ_TRY(const wire::StoredMessage given_up, wire::DecodeStoredMessage(record.view()));
  if (given_up.topic == wire::kTransHalfTopic) return CheckNow(request, given_up);
  if (given_up.topic != wire::kTransCheckMaxTimeTopic) {
    return request.Refuse(ResponseCode::kSystemError,
                          fmt::format("message {} is of topic {}, not of {}", header.msg_id,
                                      given_up.topic, wire::kTransCheckMaxTimeTopic));
  }
  const Result<Sequel> sequel = Continue(ctx, record);
  if (!sequel.has_value()) return RefuseFor(request, sequel.error());
  if (sequel->committed) {
    return request.Refuse(ResponseCode::kSuccess, "the transaction has been committed already");
  }
  return request.Ok();
}

// BROKER-88.
std::optional<QueueOffset> Transactions::DismissedUntil() const {
  return offsets_.OffsetOf(wire::kTransGroup, wire::kTransCheckMaxTimeTopic, 0);
}

// Returns the begin and the end of the offsets whose transactions are checked unless they have
// ended.
std::pair<int64_t, int64_t> Transactions::GivenUpToCheck() const {
  const auto min = store_.MinOffset(wire::kTransCheckMaxTimeTopic, 0).value_or(QueueOffset{});
  const auto max = store_.MaxOffset(wire::kTransCheckMaxTimeTopic, 0).value_or(QueueOffset{});
  const QueueOffset begin = checks_given_up() ? std::max(min, DismissedUntil().value_or(min)) : max;
  return {std::min(begin, max).value, max.value};
}

void Transactions::LoadGivenUp(Context& ctx) {
  const auto [begin, end] = GivenUpToCheck();
  // A second pass begins at a random offset, so that masters that serve only briefly do not all
  // check the same transactions.
  if (end - begin > kGivenUpChecksInABatch) {
    const uint64_t skipped = self_.runtime.random().Draw("broker: first given-up transaction", 0,
                                                         static_cast<uint64_t>(end - begin));
    given_up_.Cover(begin, begin + static_cast<int64_t>(skipped), ctx.Now());
  }
  given_up_.Cover(begin, end, ctx.Now());
  PinGivenUp(ctx);
}

// BROKER-87.
void Transactions::CheckGivenUpPeriodically(Context& ctx) {
  while (ctx.SleepFor(kPauseBetweenGivenUpBatches).has_value()) {
    const Tick now = ctx.Now();
    const auto [begin, end] = GivenUpToCheck();
    given_up_.Cover(begin, end, now);
    given_up_.NoteProducers(clients_.producers(), now);
    std::optional<Error> failure;
    for (int i = 0; i < kGivenUpChecksInABatch; ++i) {
      const std::optional<GivenUpSchedule::Turn> turn = given_up_.Next(now);
      if (!turn.has_value()) break;
      const Result<GivenUpSchedule::Finding> finding = CheckGivenUp(ctx, *turn);
      if (!ctx.Pace(kRowsOfAGivenUpCheck).has_value() || !ctx.Check().has_value()) return;
      if (!finding.has_value()) failure = finding.error();
      given_up_.Record(finding.value_or(GivenUpSchedule::Finding{}), now,
                       milliseconds(self_.config.transaction_check_interval_ms));
    }
    if (failure.has_value()) {
      RMQ_LOG(self_.runtime.log(), kWarn, "broker", "a given-up transaction can't be checked: {}",
              failure->ToString());
    }
    PinGivenUp(ctx);
    PassEndedGivenUp(ctx, begin);
  }
}

// The log alone says whether the transaction is still pending: each end and each resumption stores
// a new half message, and a recovery may store the committed copy.
Result<GivenUpSchedule::Finding> Transactions::CheckGivenUp(Context& ctx,
                                                            GivenUpSchedule::Turn turn) {
  const GivenUpSchedule::Finding nothing_to_check{.is_pending = false};
  // The outcomes of earlier checks wait for the same mutex, so the checks can't outrun them.
  RMQ_TRY(const auto alone, continuing_.Lock(ctx));
  while (reopening_) RMQ_TRY(settled_.Wait(ctx));
  RMQ_TRY(WaitUntilReadable(ctx, store_));
  RMQ_TRY(const store::GetResult got, store_.Get(ctx, {.topic = wire::kTransCheckMaxTimeTopic,
                                                       .from = {turn.offset},
                                                       .max_count = 1}));
  const auto copy =
      wire::DecodeStoredMessage(got.messages.empty() ? Slice() : got.messages.front().view());
  if (!copy.has_value() || copy->queue_offset.value != turn.offset ||
      !Revealed(*copy, self_.store_host).has_value()) {
    return nothing_to_check;
  }
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the check of a given-up transaction is slow");
  RMQ_TRY(const auto half, FindLaterCopy(ctx, store_, *copy, wire::kTransHalfTopic, 0));
  if (half.has_value()) return nothing_to_check;
  RMQ_TRY(const bool is_committed, HasCommittedCopy(ctx, *copy));
  if (is_committed) return nothing_to_check;
  RMQ_REACHED("broker: a transaction that was given up is checked");
  AskProducer(*copy, kDefaultChecksBeforeGivingUp + 1 + turn.pass, turn.pass);
  return GivenUpSchedule::Finding{.absent_group = AbsentGroupOf(*copy)};
}

// RETAIN-12. While the place of the oldest copy can't be read, the whole log is kept.
void Transactions::PinGivenUp(Context& ctx) {
  if (given_up_.first() >= GivenUpToCheck().second) {
    given_up_pin_ = CommitLogOffset{INT64_MAX};
    return;
  }
  const auto entry = store_.UnitAt(ctx, wire::kTransCheckMaxTimeTopic, 0, {given_up_.first()});
  given_up_pin_ = entry.has_value() && !entry->hole() ? entry->offset : CommitLogOffset{};
}

// BROKER-88. Once the consumer group has an offset, the copies after it count as unread messages.
// So the offset moves on over those that have ended. The schedule covers the queue from `begin` on.
void Transactions::PassEndedGivenUp(Context& ctx, int64_t begin) {
  const std::optional<QueueOffset> dismissed = DismissedUntil();
  const QueueOffset first{given_up_.first()};
  if (!checks_given_up() || !dismissed.has_value() || first.value == begin) return;
  // The offset must not outlive the records that have ended these transactions.
  if (!store_.Sync(ctx).has_value()) return;
  // An operator may have moved the offset meanwhile.
  if (DismissedUntil() != dismissed || GivenUpToCheck().first != begin) return;
  offsets_.Commit(wire::kTransGroup, wire::kTransCheckMaxTimeTopic, 0, first);
}

}  // namespace rmq::broker
