// CursorStarts is the one rule for where a consumer group begins in a queue. It records a
// provisional start when the group subscribes, after it has asked the other replica groups whether
// the group is new. Belongs to BrokerService. One executor. Rules: CURSOR-2 to CURSOR-6.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/cluster/other_groups.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"

namespace rmq::broker {

// The inspections (wire/inspection.h) of QUERY_CONSUMER_OFFSET that brokers send each other. The
// first asks whether a consumer group has begun, and the second records its provisional start.
inline constexpr std::string_view kInspectStart = "start";
inline constexpr std::string_view kInspectBegin = "begin";

class CursorStarts {
 public:
  struct Start {
    QueueOffset at;        // if it is open, for a consumer that asks for the last offset
    bool is_open = false;  // The consumer may still choose another offset.
  };

  // All outlive it.
  CursorStarts(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
               Peers& peers)
      : self_(self),
        store_(store),
        metadata_(metadata),
        cursors_(metadata.cursors()),
        others_(self.config, peers) {}

  [[nodiscard]] Start StartOf(std::string_view group, std::string_view topic,
                              int32_t queue_id) const;
  // Whether the consumer group is new to the topic, and Begin has something to do.
  [[nodiscard]] bool LacksStart(std::string_view group, std::string_view topic) const;
  // Gives the group a cursor in each queue of the topic. It takes some seconds at most.
  // kUnavailable: another broker is silent, and the consumer has to ask again.
  Result<void> Begin(Context& ctx, const std::string& group, const std::string& topic);

  // A heartbeat has named the topic. Run then begins where its queues end now.
  void NoteSubscription(const std::string& group, const std::string& topic);
  // At the master, until `ctx` ends.
  void Run(Context& ctx);

  Answer AnswerHasBegun(const Request& request, std::string_view group,
                        std::string_view topic) const;
  // Begins as a new consumer group, without asking.
  Result<void> BeginProvisionally(Context& ctx, const std::string& group, const std::string& topic);

  // The waits for silent brokers go on through a change of master (META-30).
  void ResumeGracePeriods();
  void ListGracePeriods(GracePeriods::List& list) const;

 private:
  // The moment of a subscription.
  struct Noted {
    QueueOffsets ends;       // A queue that is missing had no message.
    int64_t deleted_at = 0;  // of the topic's last incarnation
  };

  [[nodiscard]] Noted NoteNow(const std::string& key) const;
  [[nodiscard]] int64_t DeletionTimeOf(std::string_view topic) const;
  [[nodiscard]] int32_t QueueCountOf(std::string_view topic) const;
  Result<void> Record(Context& ctx, const std::string& key, Noted noted);
  Result<bool> Ask(Context& ctx, const std::string& address, const std::string& key,
                   std::string_view inspection);
  Result<void> WaitForSilent(Context& ctx, const std::string& key,
                             const std::vector<std::string>& silent);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  Cursors& cursors_;
  OtherGroups others_;
  // All by "topic@group".
  std::map<std::string, Noted, std::less<>> noted_;
  std::set<std::string> awaiting_topic_;  // The topic was missing at a heartbeat.
  std::map<std::string, Tick> in_doubt_since_;
  runtime::Condition noted_more_;
};

}  // namespace rmq::broker
