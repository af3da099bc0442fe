#include "broker/pop/pop_hold.h"

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/hash.h"
#include "base/sim_assert.h"

namespace rmq::broker {
namespace {

// How long a pop that does not want to wait stays behind slow ones.
constexpr seconds kFirstAttemptTimeout{2};
constexpr seconds kPopAttemptTimeout{10};

}  // namespace

void PopHold::Add(PopRequest pop, Tick deadline) {
  const std::string& topic = pop.line.empty() ? pop.header.topic : pop.line;
  const std::string& group = pop.header.consumer_group;
  Line& line = topics_[topic].try_emplace(group, topic, group, executor_).first->second;
  const auto held = line.untried.emplace(line.untried.end(), std::move(pop), deadline, executor_);
  ++line.count;
  ++count_;
  ExpireAt(std::max(deadline, executor_.Now() + kFirstAttemptTimeout), line, line.untried, held);
  if (RMQ_BUGGIFY("broker: held pops are woken without a cause")) line.is_woken = true;
  StartFiber(line);
}

void PopHold::WakeTopic(std::string_view topic) {
  const auto lines = topics_.find(topic);
  if (lines == topics_.end()) return;
  for (auto& [group, line] : lines->second) Wake(line);
}

void PopHold::Wake(std::string_view topic, std::string_view group) {
  const auto lines = topics_.find(topic);
  if (lines == topics_.end()) return;
  if (const auto line = lines->second.find(group); line != lines->second.end()) Wake(line->second);
}

void PopHold::WakeGroup(std::string_view group) {
  for (const auto& [topic, lines] : topics_) Wake(topic, group);
}

void PopHold::WakeAll() {
  for (const auto& [topic, lines] : topics_) WakeTopic(topic);
}

void PopHold::Wake(Line& line) {
  line.is_woken = true;
  StartFiber(line);
}

void PopHold::StartFiber(Line& line) {
  if (line.has_fiber) return;
  line.has_fiber = executor_.Spawn(gate_, "pop", [this, &line](Context& ctx) { Serve(ctx, line); });
}

void PopHold::Serve(Context& ctx, Line& line) {
  while ((line.is_woken || !line.untried.empty()) && ctx.Check().has_value()) {
    if (std::exchange(line.is_woken, false)) {
      line.retry_at = kNever;
      for (auto& [key, lane] : line.lanes) {
        while (!lane.empty() && TryFirst(ctx, line, lane)) {
        }
      }
    }
    while (!line.untried.empty()) TryFirst(ctx, line, line.untried);
  }
  line.has_fiber = false;
  std::erase_if(line.lanes, [](const auto& lane) { return lane.second.empty(); });
  RMQ_SIM_ASSERT(
      std::transform_reduce(line.lanes.begin(), line.lanes.end(), line.untried.size(), std::plus(),
                            [](const auto& lane) { return lane.second.size(); }) == line.count);
  line.retry.Disarm();
  if (line.retry_at != kNever) line.retry.Arm(line.retry_at, [this, &line] { Wake(line); });
  RemoveIfIdle(line);
}

// False: the first of `from` has found nothing, and waits in its lane.
bool PopHold::TryFirst(Context& ctx, Line& line, Lane& from) {
  RMQ_ASSERT(line.has_fiber);
  RMQ_ASSERT(!from.empty());
  Lane trying;
  trying.splice(trying.end(), from, from.begin());
  const auto held = trying.begin();
  held->timer.Disarm();
  Request& request = held->pop.request;
  const bool has_waited = &from != &line.untried;
  if (has_waited) request.Resumed(ctx.Now());
  RMQ_BUGGIFY_PAUSE(ctx, "broker: a pop is tried late");
  if (!request.connection()->closed() && ctx.Check().has_value()) {
    Context timed = ctx.WithTimeout(kPopAttemptTimeout);
    line.retry_at = std::min(line.retry_at, attempt_(timed, held->pop));
  }
  if (request.answered() || request.connection()->closed() || held->deadline <= ctx.Now() ||
      !ctx.Check().has_value()) {
    Remove(line, trying, held);
    return true;
  }
  const wire::PopMessageRequestHeader& header = held->pop.header;
  Lane& lane = line.lanes[{request.code() == wire::RequestCode::kNotification, header.queue_id,
                           header.order.value_or(false), StableHash(header.exp)}];
  lane.splice(has_waited ? lane.begin() : lane.end(), trying, held);
  ExpireAt(held->deadline, line, lane, held);
  return false;
}

void PopHold::ExpireAt(Tick when, Line& line, Lane& lane, Lane::iterator held) {
  held->timer.Arm(when, [this, &line, &lane, held] {
    held->pop.request.Resumed(executor_.Now());
    Remove(line, lane, held);
    RemoveIfIdle(line);
  });
}

void PopHold::Remove(Line& line, Lane& lane, Lane::iterator held) {
  RMQ_ASSERT(line.count > 0);
  RMQ_ASSERT(count_ >= line.count);
  if (!held->pop.request.answered()) empty_(held->pop);
  lane.erase(held);
  --line.count;
  --count_;
}

void PopHold::RemoveIfIdle(Line& line) {
  if (line.count > 0 || line.has_fiber) return;
  RMQ_ASSERT(line.untried.empty());
  RMQ_ASSERT(std::ranges::all_of(line.lanes, [](const auto& lane) { return lane.second.empty(); }));
  const auto lines = topics_.find(line.topic);
  lines->second.erase(lines->second.find(line.group));
  if (lines->second.empty()) topics_.erase(lines);
  RMQ_ASSERT(!topics_.empty() || count_ == 0);
}

void PopHold::ReleaseAll() {
  std::vector<Line*> all;
  for (auto& [topic, lines] : topics_) {
    for (auto& [group, line] : lines) all.push_back(&line);
  }
  for (Line* line : all) {
    while (!line->untried.empty()) Remove(*line, line->untried, line->untried.begin());
    for (auto& [key, lane] : line->lanes) {
      while (!lane.empty()) Remove(*line, lane, lane.begin());
    }
    RemoveIfIdle(*line);
  }
}

size_t PopHold::CountOf(std::string_view topic, std::string_view group, int32_t queue_id) const {
  const auto lines = topics_.find(topic);
  if (lines == topics_.end()) return 0;
  const auto line = lines->second.find(group);
  if (line == lines->second.end()) return 0;
  size_t count = 0;
  for (const auto& [key, lane] : line->second.lanes) {
    if (std::get<1>(key) == queue_id) count += lane.size();
  }
  return count;
}

}  // namespace rmq::broker
