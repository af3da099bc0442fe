// MixedPulls reads for the pulls of a consumer group whose members differ, or that is still owed
// messages from such a time. The caller gets what its own filter selects. A message for another
// member becomes owed, or stops the pull if the group consumes in order. One executor.
// Rules: MEMBERS-6, MEMBERS-7 and MEMBERS-9 to MEMBERS-12 in spec/wire/members.md.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/common/local_broker.h"
#include "broker/consume/pull_hold.h"
#include "broker/members/member_choice.h"
#include "broker/produce/retry_processor.h"
#include "broker/stats/dropped_messages.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"

namespace rmq::broker {

class MixedPulls {
 public:
  struct Read {
    store::GetResult got;
    bool is_blocked = false;               // The message at `got.next_begin` is for another member.
    std::optional<QueueOffset> rewind_to;  // Set: nothing was read.
  };

  // All outlive it.
  MixedPulls(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
             RetryProcessor& retries, DroppedMessages& dropped)
      : self_(self),
        store_(store),
        metadata_(metadata),
        owed_(metadata.owed()),
        retries_(retries),
        dropped_(dropped) {}

  // Whether the pull has to be read here. `differing` is the result of FindDiffering.
  [[nodiscard]] bool IsMixed(const wire::PullMessageRequestHeader& pull,
                             const GroupFilters* differing) const {
    return (differing != nullptr || !owed_.is_unused()) && LookUpMixed(pull, differing);
  }
  // It returns when the messages that it has passed are recorded as owed.
  Result<Read> ReadFor(Context& ctx, const PullRequest& pull);

  // A change of the known filters begins the waits of ordered groups anew.
  void FiltersChanged(std::string_view group, std::string_view topic);
  void ListGracePeriods(GracePeriods::List& list) const;

 private:
  // One pull, while it is read.
  struct Sorting {
    GroupQueue queue;
    ReaderIdentity reader;
    SelectorPtr selector;  // the caller's; null if it is not known, or the queue has retries
    MemberChoice choice;
    int64_t from = 0;
    int64_t consumed_until = 0;   // Only owed messages before this offset are left to deliver.
    std::vector<int64_t> pulled;  // owed messages that the caller gets
    std::vector<int64_t> passed;  // messages that become owed
  };
  enum class Step : uint8_t { kDeliver, kPass, kStop };

  [[nodiscard]] bool LookUpMixed(const wire::PullMessageRequestHeader& pull,
                                 const GroupFilters* differing) const;
  [[nodiscard]] Sorting BeginSorting(const PullRequest& pull) const;
  [[nodiscard]] const QueueReading* ContinuedReading(const Sorting& sorting) const;
  [[nodiscard]] int64_t ConsumedUntil(const Sorting& sorting) const;
  Result<void> Sort(Context& ctx, Sorting& sorting, Read& read);
  Result<Step> StepFor(Context& ctx, Sorting& sorting, const wire::StoredMessage& message);
  Result<Step> StepForOwed(Context& ctx, Sorting& sorting, const wire::StoredMessage& message);
  bool KeepsWaiting(const GroupQueue& queue, std::string_view properties);
  Result<void> RecordPassed(Context& ctx, const Sorting& sorting);
  void NoteRead(const Sorting& sorting, const Read& read);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  OwedMessages& owed_;
  RetryProcessor& retries_;
  DroppedMessages& dropped_;
};

}  // namespace rmq::broker
