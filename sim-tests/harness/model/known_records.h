// KnownRecords holds what the responses to sends and reads have shown of the brokers' logs and
// queues. It reports a record that no client has sent, and a place that has meant two messages.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "harness/cluster/cluster.h"
#include "harness/model/rule.h"
#include "harness/model/sent_messages.h"

namespace rmq::simtest {

struct KnownRecord {
  // `topic` is the record's own, and `began` is the request that has shown it.
  Subject subject;
  std::string label;
  std::string properties;
  uint64_t message = 0;  // Fingerprint::OfMessage
  Tick shown_at;
};

class KnownRecords {
 public:
  using Places = std::map<int64_t, KnownRecord>;  // by offset

  explicit KnownRecords(Cluster& cluster)
      : cluster_(cluster), logs_(static_cast<size_t>(cluster.broker_count())) {}

  SentMessages& sent() { return sent_; }

  // Reports I2 and returns false unless the record stems from a send that was not refused, or is a
  // broker's own. `how` says how it came to be seen.
  bool CheckWasSent(int broker, const wire::StoredMessage& record, const Fingerprint& print,
                    std::string_view how);
  // The response to `call` has shown `record` as it is stored.
  void Add(const Exchange& call, const wire::StoredMessage& record, const Fingerprint& print,
           bool is_acknowledged);
  // The response to `call` has shown the minimum offset of a queue.
  void AddStart(const Exchange& call, const MessageQueue& queue, int64_t offset);

  [[nodiscard]] const Places& InLog(int broker) const { return logs_[static_cast<size_t>(broker)]; }
  const Places& InQueue(const MessageQueue& queue) { return queues_[queue]; }
  // A client has asked to commit this offset.
  void AddCommit(const std::string& group, const MessageQueue& queue, int64_t offset) {
    commits_[{group, queue}].insert(offset);
  }
  const std::set<int64_t>& Commits(const std::string& group, const MessageQueue& queue) {
    return commits_[{group, queue}];
  }
  // The moment since which the log that answers `call` has been the master's.
  [[nodiscard]] Moment AsOf(const Exchange& call) const;

  // Calls `take` with each whole record of the master's log.
  void ReadLog(int broker, const std::function<void(const wire::StoredMessage&)>& take) const;

 private:
  struct Start {
    int64_t offset = 0;
    std::pair<int, int> node_and_life;
    Moment began;
    Tick shown_at;
  };

  void CheckIsBehindStart(const Exchange& call, const MessageQueue& queue, int64_t offset,
                          const KnownRecord& record);
  void Put(Places& places, int64_t offset, const KnownRecord& record, std::string_view topic);

  Cluster& cluster_;
  SentMessages sent_;
  std::vector<Places> logs_;  // by broker
  std::map<MessageQueue, Places> queues_;
  std::map<MessageQueue, Start> starts_;
  std::map<std::pair<std::string, MessageQueue>, std::set<int64_t>> commits_;
};

}  // namespace rmq::simtest
