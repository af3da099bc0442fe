// The part of Transactions that gives a transaction up, and opens it again for an operator or for a
// producer whose outcome comes late.
//
//   half message ─► given-up copy ─► new half message ─► … ─► committed copy
//
// All records of this chain have one UNIQ_KEY and one born time, and only the newest is continued.
// So a transaction delivers once, in whatever order commits and operators come.

#include <fmt/format.h>

#include "base/marks.h"
#include "broker/common/wait_until_readable.h"
#include "broker/deferred/later_copy.h"
#include "broker/deferred/transactions.h"
#include "broker/intake/waiting_message.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {}  // namespace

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
  ReportDropped(stats_.dropped, DropReason::kTransactionGivenUp, half,
                fmt::format("no producer ended the transaction; the message is in {} with id {}",
                            wire::kTransCheckMaxTimeTopic,
                            wire::OffsetMessageId{self_.store_host, put->offset}.ToString()));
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

}  // namespace rmq::broker
