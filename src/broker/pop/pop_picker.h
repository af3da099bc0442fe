// PopPicker chooses the messages of one pop, and leases them: due ones and new ones, in order if
// the pop asks for that. Only one pop of a group and a topic is picked at a time. Acks and
// operators' changes may come during its reads. One executor. Rules: POP-4 to POP-10.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "broker/common/local_broker.h"
#include "broker/pop/lease_answers.h"
#include "broker/pop/pop_batch.h"
#include "broker/produce/retry_processor.h"
#include "broker/tables/metadata.h"
#include "filter/message_selector.h"
#include "store/message_store.h"

namespace rmq::broker {

// One queue that a pop reads.
struct PopTarget {
  wire::PopSource source = wire::PopSource::kTopic;
  std::string topic;
  std::string key;  // "topic@group"
  int32_t queue_id = 0;
};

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
            const LeaseAnswers& answers, RetryProcessor& retries)
      : self_(self),
        store_(store),
        metadata_(metadata),
        leases_(metadata.leases()),
        answers_(answers),
        retries_(retries) {}

  // The queues of `pop`, in the order in which it reads them. REQUIRES: its topic exists.
  std::vector<PopTarget> Targets(const Header& pop);
  // Gives each of them a state. It waits for a record if one has none.
  Result<void> Begin(Context& ctx, const Header& pop, const std::vector<PopTarget>& targets);
  // Fills `batch`. After an error it may have messages all the same.
  Result<void> Pick(Context& ctx, const Header& pop, const filter::MessageSelector& selector,
                    const std::vector<PopTarget>& targets, PopBatch& batch);
  // Reads no message, and so applies no filter.
  Outlook Look(const Header& pop, const std::vector<PopTarget>& targets);
  // Where the group's next new message is.
  [[nodiscard]] QueueOffset NextOf(const Header& pop, const PopTarget& target) const;

 private:
  struct Picking {
    Context& ctx;
    const Header& pop;
    const filter::MessageSelector& selector;
    PopBatch& batch;
    int64_t attempt_limit = 0;
  };
  // The pending messages of a queue, as a pop in order sees them.
  struct Order {
    std::set<uint32_t> blocked;  // message groups
    std::vector<Lease> ready;
    int64_t retry_at = INT64_MAX;
  };

  Result<QueueOffset> StartOf(Context& ctx, const Header& pop, const PopTarget& target);
  void FollowOffsets(const std::string& key, int32_t queue_id);
  void SweepAtLimit(const std::string& popped_key, Tick now);
  [[nodiscard]] Order OrderOf(const Header& pop, const PopQueue& queue) const;
  [[nodiscard]] int64_t RoomForNew(const Header& pop, const PopTarget& target,
                                   const PopQueue& queue) const;
  Result<void> PickInOrder(Picking& picking, const PopTarget& target);
  Result<void> PickDue(Picking& picking, const PopTarget& target, int32_t count);
  Result<bool> Redeliver(Picking& picking, const PopTarget& target, const Lease& lease);
  Result<void> PickNew(Picking& picking, const PopTarget& target,
                       const std::set<uint32_t>& blocked);
  [[nodiscard]] Lease Delivery(const Picking& picking, Lease lease) const;

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  PopLeases& leases_;
  const LeaseAnswers& answers_;
  RetryProcessor& retries_;
  uint64_t turn_ = 0;
  Tick next_sweep_;
};

}  // namespace rmq::broker
