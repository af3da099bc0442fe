// TopicChanges is an operator's work at the brokers: it makes topics in the whole cluster and
// deletes them, resets groups to a time, and gathers the traces of its own messages. SWARM-64,
// ORACLE-86, ORACLE-87.
//
// One fiber calls it at a time. A function fails if a request has no answer. A wrong answer is
// reported to the Oracle.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/producer/producer.h"
#include "client/trace_record.h"
#include "harness/checkers/change_ledger.h"
#include "harness/cluster/broker_view.h"

namespace rmq::simtest {

class TopicChanges {
 public:
  // The traced messages, the group that reads them, and their traces.
  static constexpr const char* kTopic = "traced";
  static constexpr const char* kReaders = "traced-readers";
  static constexpr const char* kTraceTopic = "traces";

  explicit TopicChanges(Cluster& cluster);

  // Makes a new topic in the cluster, and deletes it at each master that has it. Returns how many
  // have had it: a NameServer may not know all.
  Result<int> MakeAndDeleteTopic(Context& ctx, client::ClientInstance& client);
  // Sends a message to `broker`, and resets a group to the time of one of its last messages.
  Result<void> SendAndReset(Context& ctx, client::ClientInstance& client,
                            client::Producer& producer, int broker, int64_t messages_back);
  // Gathers the traces of the last message that was sent. Returns their types.
  Result<std::set<client::TraceType>> GatherLastTraces(Context& ctx,
                                                       client::ClientInstance& client);
  // The listener of kReaders has got the message with this uniq id.
  void NoteHandled(const std::string& msg_id) { handled_.insert(msg_id); }
  // Fails unless the NameServer lists exactly those topics of MakeAndDeleteTopic that a master has.
  // `client` knows that NameServer alone. Also checks that no answered change is undone.
  Result<void> CheckRoutes(Context& ctx, client::ClientInstance& client);

 private:
  struct Resets {
    int group_number = 0;    // of the next reset; one without an answer may still take effect
    std::set<int> answered;  // the groups whose last reset was answered
    bool is_set_up = false;
  };

  // Compares the master's topics and offsets with the answered changes. Returns its topics.
  Result<std::map<std::string, int>> Look(Context& ctx, client::ClientInstance& client, int broker);
  Result<void> Reset(Context& ctx, client::ClientInstance& client, int broker, QueueOffset like);
  [[nodiscard]] bool IsOfLastMessage(const client::TraceRecord& record) const;

  Cluster& cluster_;
  Oracle& oracle_;
  ChangeLedger ledger_;
  int topic_count_ = 0;
  std::vector<Resets> resets_;  // by broker
  int send_count_ = 0;
  client::SendResult last_sent_;
  std::string last_key_;
  std::set<std::string> handled_;
};

}  // namespace rmq::simtest
