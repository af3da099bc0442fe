// TopicHistory keeps what may have made the messages of a topic go, or made a consumer group pass
// them. The RemovalRule writes it, and the table of excuses reads it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"

namespace rmq::simtest {

class TopicHistory {
 public:
  enum class Kind : uint8_t { kPurge, kDeletion, kReset };
  struct Change {
    Kind kind = Kind::kPurge;
    std::string group;    // of a reset
    Tick until = kNever;  // It can't take effect later than this.
  };
  struct Topic {
    std::vector<Change> changes;
    // The shortest ones that it has had.
    nanoseconds reserve_time = nanoseconds::max();
    nanoseconds lite_expiration = nanoseconds::max();
  };

  Topic& Edit(const std::string& broker, const std::string& topic) {
    return topics_[{broker, topic}];
  }
  [[nodiscard]] const Topic& Of(const std::string& broker, const std::string& topic) const {
    static const Topic kUntouched;
    const auto found = topics_.empty() ? topics_.end() : topics_.find({broker, topic});
    return found == topics_.end() ? kUntouched : found->second;
  }
  // Whether such a change may have taken effect at `since` or later.
  [[nodiscard]] bool Had(Kind kind, const std::string& broker, const std::string& topic,
                         Tick since = {}, const std::string& group = {}) const {
    return std::ranges::any_of(Of(broker, topic).changes, [&](const Change& change) {
      return change.kind == kind && change.until >= since && change.group == group;
    });
  }

  // The cluster is healed, and no request from the fault phase is still on its way.
  void Settle(Tick now) {
    settled_at_ = now;
    for (auto& [name, topic] : topics_) {
      for (Change& change : topic.changes) change.until = std::min(change.until, now);
    }
  }
  [[nodiscard]] Tick settled_at() const { return settled_at_; }

 private:
  std::map<std::pair<std::string, std::string>, Topic> topics_;  // by broker and topic
  Tick settled_at_ = kNever;
};

}  // namespace rmq::simtest
