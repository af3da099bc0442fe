// AckProcessor answers the requests that end or change leases: ACK_MESSAGE, BATCH_ACK_MESSAGE and
// CHANGE_MESSAGE_INVISIBLETIME. Only a master uses it. One executor. Rules: POP-11, POP-12,
// POP-23, POP-27.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "broker/pop/pop_processor.h"
#include "broker/pop/pop_target.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/cursors.h"
#include "remoting/dispatcher.h"
#include "store/replicated_log.h"
#include "wire/receipt_handle.h"
#include "wire/request_run.h"

namespace rmq::broker {

class AckProcessor {
 public:
  // All outlive it.
  AckProcessor(runtime::Clock& clock, Cursors& cursors, PopProcessor& pops, TrafficStats& traffic,
               remoting::Dispatcher& dispatcher, const store::ReplicatedLog& log)
      : clock_(clock),
        cursors_(cursors),
        pops_(pops),
        traffic_(traffic),
        dispatcher_(dispatcher),
        log_(log) {}

  void HandleAcks(const ConnectionPtr& connection, wire::AckRun run);
  // An ack that has come as a command.
  Answer HandleAck(Request& request);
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
  // The ack takes effect with the next SubmitAcks, which may be one of its own.
  Result<void> Acknowledge(const Receipt& receipt);
  void SubmitAcks();
  void RefuseAck(remoting::Connection& connection, const wire::Ack& ack, Tick arrived,
                 const Error& error);
  void AnswerAcks(remoting::Connection& connection, const wire::AckRun& run, Tick arrived);
  // False: a late ack has ended the lease.
  Result<bool> Change(const Receipt& receipt, const wire::ChangeInvisibleTimeRequestHeader& change);
  Answer Renew(Request& request);
  Answer AnswerAtCommit(Request& request, wire::RemotingCommand response);

  runtime::Clock& clock_;
  Cursors& cursors_;
  PopProcessor& pops_;
  TrafficStats& traffic_;
  remoting::Dispatcher& dispatcher_;
  const store::ReplicatedLog& log_;
  // The acks of one queue that are not submitted yet. There are none between two requests or runs.
  LeasedQueue acked_queue_;
  std::vector<int64_t> acked_offsets_;
  bool acked_in_order_ = false;
  // Deliveries that a late ack has ended, until their holders acknowledge them.
  std::set<DeliveryKey> ended_by_late_ack_;
};

}  // namespace rmq::broker
