#include "broker/pop/lease_answers.h"

#include <fmt/format.h>

#include <utility>

#include "base/assert.h"
#include "base/marks.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostLeaseAnswers = 100'000;
constexpr size_t kMostLeaseAnswerBytes = size_t{256} << 20;
constexpr seconds kLeaseCommitTimeout{10};

Error LeaseNotCommitted(std::string_view why) {
  return {ErrorCode::kUnavailable,
          fmt::format("not committed: {}. It may take effect or not; try again", why)};
}

void ReplyAfterCommit(LeaseAnswers::Waiting& answer, const Result<void>& outcome) {
  const bool arrives = outcome.has_value() && !answer.request.connection()->closed();
  if (!arrives && answer.undelivered) answer.undelivered();
  if (outcome.has_value()) {
    answer.request.Reply(std::move(answer.response), std::move(answer.messages));
    return;
  }
  // Java's client reads the fields of a refused change, too.
  wire::RemotingCommand refusal = RefuseFor(answer.request, outcome.error());
  refusal.ext_fields = std::move(answer.response.ext_fields);
  answer.request.Reply(std::move(refusal));
}

}  // namespace

Result<void> LeaseAnswers::CheckRoom() const {
  if (finished_) return Fail(ErrorCode::kUnavailable, "this broker is stopping");
  if (count_ >= kMostLeaseAnswers || size_bytes_ >= kMostLeaseAnswerBytes) {
    return Fail(ErrorCode::kResourceExhausted,
                fmt::format("{} pops and acks wait for the disk or the replicas", count_));
  }
  return cursors_.CheckRoom();
}

void LeaseAnswers::Add(Waiting answer) {
  size_t size = 0;
  for (const Bytes& message : answer.messages) size += message.size();
  Add(1, size, [answer = std::move(answer)](const Result<void>& outcome) mutable {
    ReplyAfterCommit(answer, outcome);
  });
}

void LeaseAnswers::Add(size_t count, size_t size_bytes, Reply reply) {
  RMQ_ASSERT(entries_.empty() || entries_.back().number <= cursors_.last_number());
  count_ += count;
  size_bytes_ += size_bytes;
  entries_.push_back({.number = cursors_.last_number(),
                      .deadline = executor_.Now() + kLeaseCommitTimeout,
                      .count = count,
                      .size_bytes = size_bytes,
                      .reply = std::move(reply)});
  // A pop that has read the disk comes after some of its changes are committed.
  if (!cursors_.has_backlog()) return Logged(cursors_.last_number(), {});
  if (!timeout_.armed()) RefuseLate();
}

void LeaseAnswers::Logged(uint64_t number, const Result<void>& outcome) {
  while (!entries_.empty() && entries_.front().number <= number) AnswerFirst(outcome);
}

void LeaseAnswers::AnswerFirst(const Result<void>& outcome) {
  Entry first = std::move(entries_.front());
  // POP-2: a success is not reported while its last change lacks a committed record.
  RMQ_ASSERT(!outcome.has_value() || first.number < cursors_.last_number() ||
             !cursors_.has_backlog());
  entries_.pop_front();
  count_ -= first.count;
  size_bytes_ -= first.size_bytes;
  RMQ_ASSERT(!entries_.empty() || count_ == 0);
  RMQ_ASSERT(!entries_.empty() || size_bytes_ == 0);
  if (entries_.empty()) emptied_.NotifyAll();
  RMQ_SOMETIMES("broker: a pop or an ack is not committed", !outcome.has_value());
  first.reply(outcome);
}

void LeaseAnswers::RefuseLate() {
  while (!entries_.empty() && entries_.front().deadline <= executor_.Now()) {
    AnswerFirst(Fail(LeaseNotCommitted("the disk or the replicas take too long")));
  }
  if (!entries_.empty()) timeout_.Arm(entries_.front().deadline, [this] { RefuseLate(); });
}

void LeaseAnswers::Finish(Context& ctx) {
  finished_ = true;
  while (!entries_.empty() && emptied_.Wait(ctx).has_value()) {
  }
  Logged(UINT64_MAX, Fail(LeaseNotCommitted("this broker stops being the master")));
}

}  // namespace rmq::broker
