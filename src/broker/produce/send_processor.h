// SendProcessor stores messages: SEND_MESSAGE (10, 310) and SEND_BATCH_MESSAGE (320). A run of
// sends becomes one run of puts, without a fiber; SendOutcomes answers them. Rules:
// spec/wire/broker.md.
#pragma once

#include <string>

#include "broker/guard/guard.h"
#include "broker/produce/deduplicator.h"
#include "broker/produce/send_outcomes.h"
#include "broker/tables/metadata.h"
#include "remoting/uniq_id_source.h"

namespace rmq::broker {

class SendProcessor {
 public:
  // All outlive it. `dispatcher` has the statistics of requests, and may be constructed later.
  SendProcessor(const LocalBroker& self, MessageIntake& intake, Deduplicator& deduplicator,
                Metadata& metadata, TableChanges& changes, Stats& stats, Guard& guard,
                remoting::Dispatcher& dispatcher)
      : self_(self),
        intake_(intake),
        deduplicator_(deduplicator),
        metadata_(metadata),
        stats_(stats),
        guard_(guard),
        outcomes_(self, intake, changes, stats, metadata.stored_bytes(), dispatcher),
        uniq_ids_(self.runtime) {}

  // The Guard has admitted them.
  void HandleSends(const ConnectionPtr& connection, wire::SendRun sends, Guard::Senders senders);
  // A send that has come as a command is a run of one.
  Answer HandleSend(Request& request);

  // Waits until every send is answered, at most until the deadline of `ctx`.
  void WaitForAnswers(Context& ctx) { outcomes_.WaitForAll(ctx); }
  size_t unanswered_count() const { return outcomes_.expected_count(); }
  // SCALE-11: the last send that was taken during a drain.
  struct LateSend {
    Tick at;
    std::string topic;
  };
  const LateSend& last_late_send() const { return last_late_send_; }

 private:
  using Verdict = MessageIntake::Verdict;
  struct Taking;
  // Those that the broker adds to each message.
  struct OwnProperties {
    std::string region_id;
    bool trace_on = false;
    std::string text;
  };

  void FollowSettings();
  // Adds a put to the run, unless it refuses.
  Verdict Take(wire::Send& send, Taking& taking);
  // Sets `topic`, unless it refuses.
  Verdict FindTopic(TakenSend& taken, TakenSends& run, const wire::TopicConfig*& topic);
  Verdict RedirectToDlq(wire::SendHeaderView& header, TakenSends& run);
  void PutAsSent(const wire::Send& send, Taking& taking) const;
  store::MessageToStore& NewMessage(const wire::Send& send, Taking& taking) const;
  Verdict PutChanged(TakenSend& taken, Taking& taking);
  Verdict PutBatch(const wire::Send& send, const wire::TopicConfig& topic, Taking& taking) const;
  int32_t AnyQueue(int32_t queue_count);

  const LocalBroker& self_;
  MessageIntake& intake_;
  Deduplicator& deduplicator_;
  Metadata& metadata_;
  Stats& stats_;
  Guard& guard_;
  SendOutcomes outcomes_;
  remoting::UniqIdSource uniq_ids_;  // for messages that come without an id
  OwnProperties own_properties_;
  int64_t next_queue_ = 0;
  LateSend last_late_send_;
};

}  // namespace rmq::broker
