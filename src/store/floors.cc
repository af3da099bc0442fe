#include "store/floors.h"

#include <algorithm>
#include <utility>

#include "wire/light_queues.h"
#include "wire/name_rules.h"

namespace rmq::store {

void Floors::Raise(std::string_view topic, CommitLogOffset floor) {
  if (floor <= Own(topic)) return;
  floors_.insert_or_assign(std::string(topic), floor);
  MarkUnsettled(topic);
}

void Floors::Replace(ByTopic floors) {
  floors_ = std::move(floors);
  for (const auto& [topic, floor] : floors_) MarkUnsettled(topic);
}

void Floors::ForgetEndsUpTo(CommitLogOffset log_begin) {
  std::erase_if(floors_, [&](const auto& floor) {
    return wire::IsLiteQueue(floor.first) && floor.second <= log_begin;
  });
}

bool Floors::ClampTo(CommitLogOffset log_end) {
  bool clamped = false;
  for (auto& [topic, floor] : floors_) {
    if (floor <= log_end) continue;
    floor = log_end;
    clamped = true;
    MarkUnsettled(topic);
  }
  return clamped;
}

CommitLogOffset Floors::Own(std::string_view topic) const {
  const auto found = floors_.find(topic);
  return found == floors_.end() ? CommitLogOffset{} : found->second;
}

CommitLogOffset Floors::Find(std::string_view topic) const {
  if (!wire::IsLiteQueue(topic)) return Own(topic);
  return std::max(Own(topic), Own(wire::ParentOfLiteQueue(topic)));
}

CommitLogOffset Floors::EndOfLastLife(std::string_view topic) const {
  return wire::IsLiteQueue(topic) ? Own(topic) : CommitLogOffset{};
}

bool Floors::HasEnded(const ConsumeQueue& queue) const {
  if (floors_.empty() || queue.max().value == 0) return false;
  const CommitLogOffset end = EndOfLastLife(queue.topic());
  return end.value > 0 && queue.last_offset() <= end;
}

QueueOffset Floors::MinAboveFloor(const ConsumeQueue& queue) const {
  const CommitLogOffset floor = Find(queue.topic());
  if (floor.value == 0) return queue.min();
  if (queue.last_offset() <= floor) return queue.max();
  // A floor that was lowered has to be found again.
  const ConsumeQueue::Floor& found = queue.floor;
  return found.at <= floor ? std::clamp(found.min, queue.min(), queue.max()) : queue.min();
}

void Floors::MarkUnsettled(std::string_view topic) {
  unsettled_.emplace(topic);
  unsettled_added_.NotifyAll();
}

Result<void> Floors::WaitForUnsettled(Context& ctx) {
  while (unsettled_.empty()) RMQ_TRY(unsettled_added_.Wait(ctx));
  return {};
}

}  // namespace rmq::store
