// MixedPulls reads for the pulls that need more than their own filter: those of a consumer group
// whose members differ, and those of a retry queue. With shares, the caller gets the messages that
// its set owns. Without, it gets what its filter selects, and stops before a message for another
// member. One executor. Rules: MEMBERS-6 to MEMBERS-11 in spec/wire/members.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/common/local_broker.h"
#include "broker/consume/pull_hold.h"
#include "broker/members/handover.h"
#include "broker/members/member_choice.h"
#include "broker/members/shared_queues.h"
#include "broker/produce/retry_processor.h"
#include "broker/stats/dropped_messages.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"

namespace rmq::broker {

class MixedPulls {
 public:
  struct Read {
    enum class Outcome : uint8_t {
      kRead,
      kBlocked,  // The message at `got.next_begin` is for another member.
      kMoved,    // The reader has to go to `got.next_begin`.
      kAgain,    // It has to ask for the same offset again.
      kUnknownMember,
    };
    Outcome outcome = Outcome::kRead;
    store::GetResult got = {};
  };

  // All outlive it.
  MixedPulls(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
             SharedQueues& shared, Handover& handover, RetryProcessor& retries,
             DroppedMessages& dropped)
      : self_(self),
        store_(store),
        metadata_(metadata),
        shared_(shared),
        handover_(handover),
        retries_(retries),
        dropped_(dropped) {}
  MixedPulls(const MixedPulls&) = delete;
  MixedPulls& operator=(const MixedPulls&) = delete;
  ~MixedPulls() { metadata_.clients().filters().blocked_queues().clear(); }

  // Whether the pull has to be read here. `differing` is the result of FindDiffering.
  [[nodiscard]] bool IsMixed(const wire::PullMessageRequestHeader& pull,
                             const GroupFilters* differing) const;
  // It returns when the owners by which it has passed messages are committed.
  Result<Read> ReadFor(Context& ctx, const PullRequest& pull);

  // A change of the known filters begins the waits of ordered groups anew.
  void FiltersChanged(std::string_view group, std::string_view topic);
  // Call it periodically.
  void ForgetUnusedWaits();
  void ListGracePeriods(GracePeriods::List& list) const;

 private:
  using Queue = SharedQueues::Queue;
  // MEMBERS-10: the queue is stopped before a message.
  struct OrderedWait {
    std::optional<Tick> since;  // Empty: the next stop begins a wait.
    bool is_over = false;       // Owed messages are dead letters now.
    // If the members that it waits for do not come, their messages before `end` are dropped.
    std::vector<SelectorPtr> filters;
    int64_t end = 0;
    uint64_t connection = 0;  // of the last pull
    Tick pulled_at;
  };
  // One pull, while it is read.
  struct Sorting {
    Queue queue;
    uint64_t connection = 0;
    MemberChoice choice;
    bool is_of_member = false;
    std::optional<SharedQueues::Reader> reader = std::nullopt;  // if the cursor has shares

    [[nodiscard]] std::string_view group() const { return GroupOfKey(queue.first); }
    [[nodiscard]] std::string_view topic() const { return TopicOfKey(queue.first); }
  };
  enum class Step : uint8_t { kDeliver, kPass, kStop };

  [[nodiscard]] Sorting BeginSorting(const PullRequest& pull) const;
  bool Identify(const PullRequest& pull, Sorting& sorting);
  Result<void> Sort(Context& ctx, const Sorting& sorting, Read& read);
  Result<Step> StepFor(Context& ctx, const Sorting& sorting, const wire::StoredMessage& message);
  Step StepInSet(const Sorting& sorting, const wire::StoredMessage& message);
  Step StepForUnwanted(const Sorting& sorting, const wire::StoredMessage& message);
  bool KeepsWaiting(const Queue& queue, std::string_view properties);
  void NoteWait(const Sorting& sorting, int64_t from, bool is_blocked);
  void NoteBlocked(const Queue& queue, bool is_blocked);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  SharedQueues& shared_;
  Handover& handover_;
  RetryProcessor& retries_;
  DroppedMessages& dropped_;
  std::map<Queue, OrderedWait> waits_;
};

}  // namespace rmq::broker
