// SourceQueues knows what only the source's ConsumeQueues can say: where the queues end whose
// messages have all expired, and which messages belong to a deleted topic. It also checks the queue
// offsets of the log's messages, which no checksum covers. It holds a few numbers for each queue,
// and writes nothing. One fiber.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "runtime/file_system.h"
#include "store/queue/queue_snapshot.h"
#include "wire/message.h"

namespace rmq::storectl {

class SourceQueues {
 public:
  // `path` is the directory consumequeue, which may be missing. kCorruption: a queue's files are no
  // sequence.
  static Result<SourceQueues> Load(Context& ctx, runtime::FileSystem& files,
                                   const std::string& path, int64_t log_begin);

  // Takes the next message of the log. kCorruption, without a place: its queue can't take it.
  Result<void> Follow(const wire::StoredMessage& message);
  // Whether the message is older than all units of its topic, although later messages have units.
  // After a clean stop that means that the topic was deleted (STORE-90).
  [[nodiscard]] bool HasLostItsTopic(const wire::StoredMessage& message) const;
  // The queues that had messages, and of which Follow has seen none.
  [[nodiscard]] std::vector<store::QueueState> Expired() const;

 private:
  struct Queue {
    int64_t expired_end = 0;      // the queue offset behind the last unit before the log
    std::optional<int64_t> next;  // the queue offset behind the last message of the log
  };
  struct Topic {
    std::map<int32_t, Queue> queues;
    int64_t first_message = INT64_MAX;  // the log offset in the oldest unit
  };

  Result<void> LoadQueue(Context& ctx, runtime::FileSystem& files, const std::string& path,
                         int64_t log_begin, Topic& topic, Queue& queue);

  std::map<std::string, Topic, std::less<>> topics_;
  int64_t last_message_ = -1;  // the log offset in the newest unit
};

}  // namespace rmq::storectl
