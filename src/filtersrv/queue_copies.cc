#include "filtersrv/queue_copies.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "base/text.h"
#include "wire/filter_server_headers.h"

namespace rmq::filtersrv {
namespace {

// Java's consumers choose a Filter Server for each pull, and come back further on.
constexpr int64_t kFarAhead = 20'000;
constexpr int32_t kFetchCount = 1024;  // The broker has limits of its own.
constexpr seconds kFetchHold{15};
constexpr seconds kUnusedAfter{30};

}  // namespace

bool QueueCopy::Serves(QueueOffset offset) const {
  return offset >= window.begin() && offset - window.end() < kFarAhead;
}

bool QueueCopy::HasDifferedSince(std::string_view group, Tick since) const {
  const auto found = differed_at.find(group);
  return found != differed_at.end() && found->second >= since;
}

QueueCopyPtr QueueCopies::Find(const QueueName& name) const {
  const auto found = copies_.find(name);
  return found == copies_.end() ? nullptr : found->second;
}

QueueCopyPtr QueueCopies::Follow(const QueueName& name,
                                 const wire::PullMessageResponseHeader& answer, Tick now) {
  const QueueOffset next{answer.next_begin_offset};
  QueueCopyPtr& copy = copies_[name];
  if (copy == nullptr) copy.reset(new QueueCopy{.name = name, .window = QueueWindow(next)});
  if (next - copy->window.end() >= kFarAhead) Empty(*copy, next);
  copy->last_answer = answer;
  copy->used = now;
  return copy;
}

Result<void> QueueCopies::WaitForMore(Context& ctx, const QueueCopyPtr& copy) {
  if (!std::exchange(copy->fetching, true)) {
    ctx.executor().Spawn(gate_, "fetch", [this, copy](Context& own) {
      const Result<void> fetched = Fetch(own, *copy);
      RMQ_SOMETIMES("filtersrv: a queue can't be read at the broker", !fetched.has_value());
      if (!fetched.has_value()) Drop(copy, fetched.error());
      copy->fetching = false;
      copy->changed.NotifyAll();
    });
  }
  return copy->changed.Wait(ctx);
}

Result<void> QueueCopies::Fetch(Context& ctx, QueueCopy& copy) {
  const QueueOffset from = copy.window.end();
  const wire::PullMessageRequestHeader pull{.consumer_group = "FILTERSRV_CONSUMER",
                                            .topic = copy.name.first,
                                            .queue_id = copy.name.second,
                                            .queue_offset = from.value,
                                            .max_msg_nums = kFetchCount,
                                            .sys_flag = wire::kPullHasSubscriptionFlag,
                                            .subscription = "*"};
  RMQ_TRY(const wire::RemotingCommand answer,
          broker_.Pull(ctx, access::Principal::Server(), pull, kFetchHold));
  if (copy.dropped.has_value() || copy.window.end() != from) return {};
  if (!LeadsOn(answer)) {
    return Fail(ErrorCode::kRejected, fmt::format("the broker refuses {} at offset {}: {}",
                                                  pull.consumer_group, from.value, answer.remark));
  }
  RMQ_TRY(copy.last_answer, wire::DecodeHeader<wire::PullMessageResponseHeader>(answer));
  std::erase_if(copy.differed_at,
                [&](const auto& group) { return ctx.Now() - group.second > kAdmissionTime; });
  for (auto groups = answer.ext_fields.Find(wire::kDifferingGroupsField).value_or("");
       !groups.empty();) {
    copy.differed_at[std::string(TakePart(groups, ','))] = ctx.Now();
  }
  bytes_ -= copy.window.size_bytes();
  Result<void> appended =
      copy.window.Append(answer.body.view(), QueueOffset{copy.last_answer.next_begin_offset});
  bytes_ += copy.window.size_bytes();
  MakeRoom();
  return appended;
}

void QueueCopies::MakeRoom() {
  while (bytes_ > max_bytes_) {
    RMQ_REACHED("filtersrv: old messages make room");
    const auto size_of = [](const auto& entry) { return entry.second->window.size_bytes(); };
    QueueWindow& largest = std::ranges::max_element(copies_, {}, size_of)->second->window;
    bytes_ -= largest.size_bytes();
    largest.DropOlderHalf();
    bytes_ += largest.size_bytes();
  }
}

void QueueCopies::Empty(QueueCopy& copy, QueueOffset at) {
  bytes_ -= copy.window.size_bytes();
  copy.window = QueueWindow(at);
  copy.changed.NotifyAll();
}

void QueueCopies::Drop(QueueCopyPtr copy, Error why) {
  if (copy->dropped.has_value()) return;
  copy->dropped = std::move(why);
  Empty(*copy, copy->window.end());
  copies_.erase(copy->name);
}

void QueueCopies::DropUnused(Tick now) {
  for (auto next = copies_.begin(); next != copies_.end();) {
    const QueueCopyPtr& copy = (next++)->second;
    if (now - copy->used > kUnusedAfter)
      Drop(copy, Error(ErrorCode::kUnavailable, "the queue was not read for long"));
  }
}

}  // namespace rmq::filtersrv
