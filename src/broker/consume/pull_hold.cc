#include "broker/consume/pull_hold.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"

namespace rmq::broker {

struct PullHold::Held : ListNode {
  Held(runtime::Executor& executor, PullRequest to_hold, Id own_id, Tick until)
      : pull(std::move(to_hold)), id(std::move(own_id)), deadline(until), timer(executor) {}
  PullRequest pull;
  const Id id;
  const Tick deadline;
  bool passed = false;  // by a message that is not for it
  runtime::Timer timer;
};

PullHold::PullHold(runtime::Executor& executor, Wants wants, Resume resume)
    : executor_(executor), wants_(std::move(wants)), resume_(std::move(resume)) {}

PullHold::~PullHold() {
  *alive_ = false;
}

bool PullHold::Hold(PullRequest& pull, Tick deadline, size_t max_held) {
  RMQ_SIM_ASSERT(pull.may_suspend);  // A pull is held once.
  if (held_.size() >= max_held) return false;
  const Id id(pull.request.connection()->id(), next_id_++);
  const Queue queue(pull.header.topic, pull.header.queue_id);
  auto held = std::make_unique<Held>(executor_, std::move(pull), id, deadline);
  Held& entry = *held;
  by_queue_[queue].PushBack(entry);
  held_.emplace(id, std::move(held));
  WakeAt(entry, deadline);
  return true;
}

// By id: when the call comes, an arrival may have released it already.
void PullHold::WakeAt(Held& held, Tick when) {
  held.timer.Arm(when, [this, id = held.id, alive = alive_] {
    if (!*alive) return;
    const auto found = held_.find(id);
    RMQ_SOMETIMES("broker: a held pull ends without a message", found != held_.end());
    if (found != held_.end()) Release(*found->second);
  });
}

void PullHold::Arrived(const store::MessageArrival& arrival) {
  if (held_.empty()) return;
  const auto found = by_queue_.find(Queue(arrival.topic, arrival.queue_id));
  if (found == by_queue_.end()) return;
  std::vector<Held*> woken;
  for (Held* held = found->second.first(); held != nullptr; held = found->second.Next(*held)) {
    if (arrival.new_max.value <= held->pull.header.queue_offset) continue;
    if (wants_(held->pull, arrival)) {
      woken.push_back(held);
    } else if (!std::exchange(held->passed, true)) {
      WakeAt(*held, std::min(held->deadline, executor_.Now() + kPassedIsTold));
    }
  }
  for (Held* held : woken) Release(*held);
}

void PullHold::ReleaseQueue(std::string_view topic, int32_t queue_id) {
  const Queue queue(topic, queue_id);
  for (auto at = by_queue_.find(queue); at != by_queue_.end(); at = by_queue_.find(queue)) {
    Release(*at->second.first());
  }
}

// Takes it out at once, so that it is woken once, and answers it later: several messages may be
// arriving.
void PullHold::Release(Held& held) {
  auto node = held_.extract(held.id);
  RMQ_ASSERT(!node.empty());
  const auto queue = by_queue_.find(Queue(held.pull.header.topic, held.pull.header.queue_id));
  RMQ_SIM_ASSERT(queue != by_queue_.end());
  held.Unlink();
  if (queue != by_queue_.end() && queue->second.empty()) by_queue_.erase(queue);
  RMQ_ASSERT(held_.empty() == by_queue_.empty());
  ++released_;
  executor_.Defer([this, alive = alive_, owned = std::move(node.mapped())] {
    if (!*alive) return;
    RMQ_ASSERT(released_ > 0);
    --released_;
    owned->timer.Disarm();
    owned->pull.may_suspend = false;
    resume_(std::move(owned->pull));
  });
}

void PullHold::ConnectionClosed(const remoting::Connection& connection) {
  auto it = held_.lower_bound(Id(connection.id(), 0));
  while (it != held_.end() && it->first.first == connection.id()) {
    Held& held = *it->second;
    ++it;
    Release(held);
  }
}

void PullHold::ReleaseAll() {
  while (!held_.empty()) Release(*held_.begin()->second);
}

}  // namespace rmq::broker
