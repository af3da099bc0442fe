// The WaitingRule judges the messages that wait at a broker before they enter their queue: timed
// messages (I9) and the half messages of transactions (I10). ORACLE-34 to ORACLE-36, ORACLE-60.
//
// It knows a message by its UNIQ_KEY. A *send* is one request that brings the message to a broker,
// and a *copy* is a record in the message's own topic that a response has shown to any reader.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "harness/cluster/cluster.h"
#include "harness/model/rule.h"
#include "wire/message.h"

namespace rmq::simtest {

// A timer that waits longer is far (SWARM-60).
inline constexpr hours kLongestNearTimer{4};

class WaitingRule final : public Rule {
 public:
  explicit WaitingRule(Cluster& cluster) : cluster_(cluster), oracle_(cluster.oracle()) {}

  void Requested(const Exchange& call) override;
  void Answered(const Exchange& call, const wire::RemotingCommand& response) override;
  void Pushed(const Exchange& call) override;

  // The program says whether the local transaction of this message has committed so far.
  void Decided(const MessageId& id, bool is_committed) { decisions_[id] = is_committed; }
  // Sets the brokers' clocks ahead. These steps excuse no timer that comes early.
  void SetClocksAhead(nanoseconds step);
  void FarTimersAreDue() { far_timers_are_due_ = true; }

  struct Owed {
    MessageId id;
    bool is_timed = false;
  };
  // The messages that must be in the queues of `topics`, and of which no copy was shown since
  // `since`.
  std::vector<Owed> Missing(std::span<const std::string> topics, Tick since);
  // How long the last timer that is not far still waits, by the clock of its broker's master.
  [[nodiscard]] milliseconds LongestWait() const;
  [[nodiscard]] bool HasFarTimerAt(int broker) const { return far_timers_.contains(broker); }
  [[nodiscard]] bool HasMessagesOf(const std::string& topic) const {
    return topics_.contains(topic);
  }

 private:
  struct Send {
    int broker = 0;
    std::pair<uint64_t, int32_t> call;  // connection and opaque
    Moment began;
    WallTime began_by_clock;  // of the node that was called
    milliseconds wait{0};     // of a timer
    bool is_acked = false;
    std::string place;            // its offset message id, if it is stored
    std::optional<int64_t> slot;  // the time in its recall handle
  };
  struct Recall {
    int broker = 0;
    int64_t slot = 0;
    Moment began;
    Tick succeeded = kNever;
  };
  struct Copy {
    Moment shown;        // when the last request for it began
    int64_t origin = 0;  // the offset of the record that has waited; 0: unknown
    bool was_moved = false;
    int32_t queue_id = -1;
    int64_t queue_offset = -1;  // -1: a pop has shown it, which may name another queue
  };
  struct Message {
    MessageId id;
    std::string topic;
    bool is_timed = false;
    seconds immunity{0};
    bool has_commit = false;   // A client has asked for it.
    bool was_retried = false;  // A consumer was shown a later attempt, so it has come.
    std::vector<Send> sends;   // without those that were refused
    std::vector<Recall> recalls;
    std::map<std::pair<int, int64_t>, Copy> copies;  // by broker and log offset
  };

  Message* Find(std::string_view unique_key);
  void SendRequested(const Exchange& call);
  void SendAnswered(const Exchange& call, const wire::RemotingCommand& response);
  void EndRequested(const Exchange& call);
  void RecallSeen(const Exchange& call, const wire::RemotingCommand* response);
  void Shown(const Exchange& call, const wire::StoredMessage& record);
  void CheckNotEarly(const Message& message, int broker, const wire::StoredMessage& record);
  void CheckNotRecalled(const Message& message, int broker, const wire::StoredMessage& record);
  void CheckCameOnce(const Message& message, int broker);
  [[nodiscard]] bool IsOwed(const Message& message, const Send& send) const;
  [[nodiscard]] WallTime ClockOf(int node) const;
  [[nodiscard]] nanoseconds DoubtFromFaults(std::optional<int> broker, Tick since) const;
  static Subject SubjectOf(const Message& message, int broker, Moment began,
                           nanoseconds time_error = {});
  void Report(const Message& message, int broker, std::string_view what);

  Cluster& cluster_;
  Oracle& oracle_;
  std::map<std::string, Message, std::less<>> messages_;  // by UNIQ_KEY
  std::unordered_map<MessageId, bool> decisions_;
  std::set<std::string> topics_;
  std::set<int> far_timers_;       // the brokers that may have one
  std::set<std::string> resumed_;  // offset message ids that an operator has asked to check
  std::vector<std::pair<Tick, nanoseconds>> steps_;  // of SetClocksAhead
  bool far_timers_are_due_ = false;
};

}  // namespace rmq::simtest
