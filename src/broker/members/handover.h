// Handover gets a set the messages that it has passed and is to consume after all: those of a set
// that is away, and those that a member has passed while it belonged to another set. They come as
// retries that use no attempt. A set that reads no retries is sent back in the queue instead.
// Only a master uses it. One executor. Rules: MEMBERS-8, MEMBERS-9 and MEMBERS-16.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "broker/members/shared_queues.h"
#include "broker/produce/retry_processor.h"
#include "broker/stats/dropped_messages.h"
#include "store/message_store.h"

namespace rmq::broker {

class Handover {
 public:
  using Queue = SharedQueues::Queue;

  // All outlive it.
  Handover(store::MessageStore& store, Cursors& cursors, MemberFilters& filters,
           SharedQueues& shared, RetryProcessor& retries, DroppedMessages& dropped)
      : store_(store),
        cursors_(cursors),
        filters_(filters),
        shared_(shared),
        retries_(retries),
        dropped_(dropped) {}

  // Moves the sets on that are away, until `ctx` ends.
  void Run(Context& ctx);
  // For a reader that does not follow (SharedQueues::Follows). Returns where it has to go instead
  // of `from`. Empty: it may ask there again.
  Result<std::optional<QueueOffset>> CloseGap(Context& ctx, const Queue& queue,
                                              const SharedQueues::Reader& reader, int64_t from);

 private:
  struct Message {
    Bytes record;
    wire::StoredMessage fields;  // They point into `record`.
  };
  // Messages of one set, and the offset behind the last one that was examined.
  struct Batch {
    std::vector<Message> messages;
    int64_t next = 0;
    // The first message that only a filter without a share selects (MEMBERS-7).
    int64_t first_unshared = INT64_MAX;
  };
  // The messages of a set from its position `from` up to `until`.
  struct Tally {
    int64_t from = 0;
    int64_t until = 0;
    int64_t count = 0;
  };
  using Tallies = std::map<std::pair<Queue, int64_t>, Tally>;  // by queue and set

  Result<Batch> ReadOwned(Context& ctx, const Queue& queue, int64_t set, int64_t from);
  Result<void> Examine(Context& ctx, const Queue& queue, Tallies& tallies);
  Result<bool> MoveOn(Context& ctx, const Queue& queue, int64_t set);
  std::optional<int64_t> HeirOf(const Queue& queue, int64_t set, const Message& message);
  bool IsAbandoned(const Queue& queue, const Message& message);
  Result<void> Count(Context& ctx, const Queue& queue, int64_t set, Tally& tally);
  Result<void> StoreRetries(Context& ctx, const Queue& queue, const std::vector<Message>& messages);

  store::MessageStore& store_;
  Cursors& cursors_;
  MemberFilters& filters_;
  SharedQueues& shared_;
  RetryProcessor& retries_;
  DroppedMessages& dropped_;
  Tallies tallies_;  // of the last round
};

}  // namespace rmq::broker
