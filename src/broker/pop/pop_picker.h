// PopPicker chooses the messages of one pop, and leases them: due ones and new ones, in order if
// the pop asks for that. Only one pop of a group and a topic is picked at a time. Acks,
// operators' changes and pops of the group's other topics may come during its reads. One executor.
// Rules: POP-4 to POP-10, POP-18 to POP-20, POP-28, MEMBERS-15.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <optional>
#include "broker/common/local_broker.h"
#include "broker/consume/cursor_starts.h"
#include "broker/members/member_choice.h"
#include "broker/pop/lease_answers.h"
#include "broker/pop/pop_batch.h"
#include "broker/pop/pop_target.h"
#include "broker/produce/retry_processor.h"
#include "broker/stats/dropped_messages.h"
#include "broker/tables/metadata.h"
#include "filter/message_selector.h"
#include "store/message_store.h"

namespace rmq::broker {

class PopPicker {
 public:
  using Header = wire::PopMessageRequestHeader;
  // What a pop could get.
  struct Outlook {
    bool has_messages = false;
    int64_t retry_at = INT64_MAX;  // by the clock of the leases; an arrival or an ack may be sooner
    int64_t rest_count = 0;
  };

  // All outlive it.
  PopPicker(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
            const LeaseAnswers& answers, RetryProcessor& retries, CursorStarts& starts,
            DroppedMessages& dropped)
      : self_(self),
        store_(store),
        metadata_(metadata),
        cursors_(metadata.cursors()),
        answers_(answers),
        retries_(retries),
        starts_(starts),
        dropped_(dropped) {}

  // The queues of `pop`, in the order in which it reads them. REQUIRES: its topic exists.
  std::vector<PopTarget> Targets(const Header& pop);
  // Gives each of them a state. It waits for a record if one has none.
  Result<void> Begin(Context& ctx, const Header& pop, const std::vector<PopTarget>& targets);
  // Fills `batch`. After an error it may have messages all the same.
  Result<void> Pick(Context& ctx, const Header& pop, const filter::MessageSelector& selector,
                    const std::vector<PopTarget>& targets, PopBatch& batch);
  // Reads no message. It applies a filter only as far as earlier pops have noted its verdict.
  Outlook Look(const Header& pop, const std::vector<PopTarget>& targets);
  // Where the group's next new message is.
  [[nodiscard]] QueueOffset NextOf(const PopTarget& target) const;
  // Messages before this offset have expired or were purged.
  [[nodiscard]] int64_t DoneUntil(const std::string& key, int32_t queue_id) const;

 private:
  struct Picking {
    Context& ctx;
    const Header& pop;
    const filter::MessageSelector& selector;
    PopBatch& batch;
    PopFilter filter;
    int64_t attempt_limit = 0;
    // Set if the group differs in the topic. It is made anew for each read.
    std::optional<MemberChoice> choice = std::nullopt;
    uint64_t filters_version = 0;  // of `choice`

    [[nodiscard]] MemberChoice::Verdict Judge(const wire::StoredMessage& message) const;
  };
  // The pending messages of a queue, as a pop in order sees them.
  struct Order {
    std::set<uint32_t> blocked;  // message groups
    std::vector<Lease> ready;
    int64_t retry_at = INT64_MAX;
  };

  enum class Redelivery : uint8_t {
    kInBatch,
    kDone,
    kRejected,  // It stays pending for a pop with another filter.
    kNotNow,
  };

  Result<QueueOffset> StartOf(Context& ctx, const Header& pop, const PopTarget& target);
  Result<void> BeginLight(Context& ctx, const std::vector<PopTarget>& targets);
  Result<void> WriteStates(Context& ctx, std::vector<QueueChange> states);
  void FollowOffsets(const std::string& key, int32_t queue_id);
  void SweepAtLimit(const std::string& popped_key, Tick now);
  [[nodiscard]] Order OrderOf(const Header& pop, const PopQueue& queue) const;
  [[nodiscard]] int64_t RoomForNew(const Header& pop, const PopTarget& target,
                                   const PopQueue& queue) const;
  void UpdateChoice(Picking& picking);
  Result<void> PickInOrder(Picking& picking, const PopTarget& target);
  Result<void> PickDue(Picking& picking, const PopTarget& target, int32_t count);
  Result<Redelivery> Redeliver(Picking& picking, const PopTarget& target, const Lease& lease);
  Result<Redelivery> DeadLetter(Picking& picking, const PopTarget& target,
                                wire::StoredMessage message, uint32_t attempts);
  Redelivery Finish(const PopTarget& target, int64_t offset);
  [[nodiscard]] bool IsAbandoned(const Header& pop, const wire::StoredMessage& message) const;
  Redelivery Reject(const Picking& picking, const PopTarget& target,
                    const wire::StoredMessage& message);
  [[nodiscard]] const Lease* FindLease(const PopTarget& target, int64_t offset) const;
  void LeaveForOthers(Picking& picking, const PopTarget& target,
                      const std::vector<int64_t>& offsets);
  Result<void> PickNew(Picking& picking, const PopTarget& target, std::set<uint32_t>& blocked);
  [[nodiscard]] Lease Delivery(const Picking& picking, Lease lease) const;

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  Cursors& cursors_;
  const LeaseAnswers& answers_;
  RetryProcessor& retries_;
  CursorStarts& starts_;
  DroppedMessages& dropped_;
  std::set<std::string> unbegun_;  // keys of light queues whose pops wait for their states
  uint64_t turn_ = 0;
  Tick next_sweep_;
  Tick next_warning_;
};

}  // namespace rmq::broker
