// AckProcessor answers the requests that end or change leases: ACK_MESSAGE, BATCH_ACK_MESSAGE and
// CHANGE_MESSAGE_INVISIBLETIME. Only a master uses it. One executor. Rules: POP-11, POP-12,
// POP-23.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <tuple>

#include "broker/pop/pop_processor.h"
#include "broker/pop/pop_target.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/pop_leases.h"
#include "wire/receipt_handle.h"

namespace rmq::broker {

class AckProcessor {
 public:
  // All outlive it.
  AckProcessor(PopLeases& leases, PopProcessor& pops, TrafficStats& traffic)
      : leases_(leases), pops_(pops), traffic_(traffic) {}

  Answer Ack(Request& request);
  Answer AckBatch(Request& request);
  Answer ChangeInvisibleTime(Request& request);

 private:
  // A delivery, as a handle names it.
  struct Receipt {
    LeasedQueue queue;
    int64_t offset = 0;
    int64_t pop_time = 0;
    bool in_order = false;
  };

  using DeliveryKey = std::tuple<int64_t, std::string, int32_t, int64_t>;  // The pop time is first.
  static DeliveryKey KeyOf(const Receipt& receipt, int64_t pop_time) {
    return {pop_time, receipt.queue.key, receipt.queue.queue_id, receipt.offset};
  }

  // These fail with kNotFound for a handle that will never be good. Find returns null if the
  // message is done.
  Result<const Lease*> Find(const Receipt& receipt);
  Result<void> Acknowledge(const Receipt& receipt);
  // False: a late ack has ended the lease.
  Result<bool> Change(const Receipt& receipt, const wire::ChangeInvisibleTimeRequestHeader& change);
  Answer Renew(Request& request);
  Answer AnswerAtCommit(Request& request, wire::RemotingCommand response);

  PopLeases& leases_;
  PopProcessor& pops_;
  TrafficStats& traffic_;
  // Deliveries that a late ack has ended, until their holders acknowledge them.
  std::set<DeliveryKey> ended_by_late_ack_;
};

}  // namespace rmq::broker
