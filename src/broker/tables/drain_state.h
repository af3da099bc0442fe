// DrainState says whether this broker group is being drained, and what it has moved to other
// groups. It is a part of the table of topics, so it outlasts restarts and failovers. Pure.
// Rules: SCALE-10, SCALE-23, SCALE-25.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::broker {

// Its offset in a topic of dead letters is that of the first one that was not moved.
inline constexpr std::string_view kDrainGroup = "CID_RMQ_SYS_DRAIN";

// Neighbours in the queue of a delay level.
struct MovedDelays {
  int32_t queue_id = 0;
  int64_t from = 0;
  int64_t until = 0;
  // A store that has lost the end of its log gives these offsets to later messages.
  int64_t last_stored_ms = 0;
  auto operator<=>(const MovedDelays&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("from", from);
    v.Field("lastStoredMs", last_stored_ms);
    v.Field("queueId", queue_id);
    v.Field("until", until);
  }
};

struct DrainState {
  bool draining = false;
  std::set<std::string> open_topics;
  bool moving = false;                    // Messages were listed during this drain.
  bool has_moved = false;                 // During any drain.
  std::vector<MovedDelays> moved_delays;  // sorted and disjoint
  bool operator==(const DrainState&) const = default;

  [[nodiscard]] bool HasMovedDelay(int32_t queue_id, int64_t offset, int64_t stored_ms) const {
    return std::ranges::any_of(moved_delays, [&](const MovedDelays& moved) {
      return moved.queue_id == queue_id && moved.from <= offset && offset < moved.until &&
             stored_ms <= moved.last_stored_ms;
    });
  }

  template <typename V>
  void Fields(V& v) {
    v.Field("draining", draining);
    v.Field("hasMoved", has_moved);
    v.Field("movedDelays", moved_delays);
    v.Field("moving", moving);
    v.Field("openTopics", open_topics);
  }
};

}  // namespace rmq::broker
