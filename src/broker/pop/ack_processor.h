// AckProcessor answers the requests that end or change leases: ACK_MESSAGE, BATCH_ACK_MESSAGE and
// CHANGE_MESSAGE_INVISIBLETIME. Only a master uses it. One executor. Rules: POP-11, POP-12.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/pop/pop_processor.h"
#include "broker/tables/pop_leases.h"
#include "wire/receipt_handle.h"

namespace rmq::broker {

class AckProcessor {
 public:
  // Both outlive it.
  AckProcessor(PopLeases& leases, PopProcessor& pops) : leases_(leases), pops_(pops) {}

  Answer Ack(Request& request);
  Answer AckBatch(Request& request);
  Answer ChangeInvisibleTime(Request& request);

 private:
  // A delivery, as a handle names it.
  struct Receipt {
    std::string key;  // "topic@group"
    int32_t queue_id = 0;
    int64_t offset = 0;
    int64_t pop_time = 0;
    bool in_order = false;
  };

  // These fail with kNotFound for a handle that will never be good. Find returns null if the
  // message is done.
  Result<const Lease*> Find(const Receipt& receipt);
  Result<void> Acknowledge(const Receipt& receipt);
  Result<void> Change(const Receipt& receipt, const wire::ChangeInvisibleTimeRequestHeader& change);
  Answer Renew(Request& request);
  Answer AnswerAtCommit(Request& request, wire::RemotingCommand response);

  PopLeases& leases_;
  PopProcessor& pops_;
};

}  // namespace rmq::broker
