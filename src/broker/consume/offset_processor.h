// OffsetProcessor: consumer offsets (14, 15), and the offsets of queues: max (30), min (31), by
// time (29), earliest store time (32). Rules: spec/wire/broker.md.
#pragma once

#include "broker/common/answers.h"
#include "broker/consume/consumer_positions.h"
#include "broker/consume/cursor_starts.h"
#include "broker/consume/operator_commits.h"
#include "broker/tables/metadata.h"
#include "remoting/dispatcher.h"
#include "store/message_store.h"
#include "wire/offset_headers.h"

namespace rmq::broker {

class OffsetProcessor {
 public:
  OffsetProcessor(store::MessageStore& store, Metadata& metadata, ConsumerPositions& positions,
                  FirstPulls& first_pulls, CursorStarts& starts, remoting::Dispatcher& dispatcher)
      : store_(store),
        metadata_(metadata),
        positions_(positions),
        first_pulls_(first_pulls),
        starts_(starts),
        dispatcher_(dispatcher),
        operator_commits_(metadata) {}

  Answer QueryConsumerOffset(Request& request);
  Answer UpdateConsumerOffset(Request& request);
  Answer GetMaxOffset(Request& request);
  Answer GetMinOffset(Request& request);
  // These two read the disk.
  Answer SearchOffset(Context& ctx, Request& request);
  Answer GetEarliestStoreTime(Context& ctx, Request& request);

 private:
  Answer AnswerOffset(const Request& request, const wire::QueryConsumerOffsetRequestHeader& header);

  store::MessageStore& store_;
  Metadata& metadata_;
  ConsumerPositions& positions_;
  FirstPulls& first_pulls_;
  CursorStarts& starts_;
  remoting::Dispatcher& dispatcher_;
  OperatorCommits operator_commits_;
};

}  // namespace rmq::broker
