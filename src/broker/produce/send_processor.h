// SendProcessor stores messages: SEND_MESSAGE (10, 310) and SEND_BATCH_MESSAGE (320). Requests
// become store appends without a fiber; the answer leaves when the store's promise holds. Rules:
// spec/wire/broker.md.
#pragma once

#include "broker/cluster/table_changes.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/intake/message_intake.h"
#include "broker/stats/stats.h"
#include "broker/tables/metadata.h"
#include "remoting/uniq_id_source.h"
#include "runtime/mutex.h"
#include "wire/message.h"
#include "wire/send_headers.h"

namespace rmq::broker {

class SendProcessor {
 public:
  SendProcessor(const LocalBroker& self, MessageIntake& intake, Metadata& metadata,
                TableChanges& changes, Stats& stats)
      : self_(self),
        intake_(intake),
        metadata_(metadata),
        changes_(changes),
        stats_(stats),
        uniq_ids_(self.runtime) {}

  Answer HandleSend(Request& request);
  // Waits until every send is answered, at most until the deadline of `ctx`.
  void WaitForAnswers(Context& ctx);
  size_t unanswered_count() const { return unanswered_; }
  // SCALE-11: the last send that was taken during a drain.
  struct LateSend {
    Tick at;
    std::string topic;
  };
  const LateSend& last_late_send() const { return last_late_send_; }

 private:
  struct Work;
  void Take(Request& request);
  // Null: refused, and answered.
  const wire::TopicConfig* CheckedTopic(wire::SendMessageRequestHeader& header, Work& work);
  bool RedirectToDlq(wire::SendMessageRequestHeader& header, Work& work);
  store::MessageToStore MessageOf(const wire::SendMessageRequestHeader& header, Endpoint peer,
                                  Bytes body) const;
  void StoreOne(std::unique_ptr<Work> work, Bytes body);
  void StoreBatch(std::unique_ptr<Work> work, Bytes body);
  void Store(std::unique_ptr<Work> work, store::MessageToStore&& message);
  void Finish(Work& work, Result<store::PutResult>&& result);
  int32_t AnyQueue(int32_t queue_count);

  const LocalBroker& self_;
  MessageIntake& intake_;
  Metadata& metadata_;
  TableChanges& changes_;
  Stats& stats_;
  remoting::UniqIdSource uniq_ids_;  // for messages that come without an id
  int64_t next_queue_ = 0;
  size_t unanswered_ = 0;  // sends that are with the store
  runtime::Condition answered_;
  LateSend last_late_send_;
};

}  // namespace rmq::broker
