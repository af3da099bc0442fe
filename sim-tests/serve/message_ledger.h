// MessageLedger follows the messages of clients that the run does not know, by what passes between
// them and the brokers. It counts copies and deliveries for the report, and judges
// nothing. SERVE-9.
//
// Called from any process; nothing here suspends, draws or changes the run.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "harness/cluster/cluster.h"
#include "serve/delivered_records.h"
#include "serve/fault_log.h"
#include "wire/message.h"

namespace rmq::simtest {

// Why something has happened to a message.
struct Reason {
  int fault = 0;          // its number in the FaultLog; 0: none
  std::string_view text;  // with static storage
};

// What one consumer group has done with a message.
struct Consumption {
  int deliveries = 0;
  Tick delivered_at;       // the last time
  Path path;               // of the last delivery
  int64_t log_offset = 0;  // of its copy
  bool is_acknowledged = false;
  Tick acknowledged_at = kNever;  // when the last ack or commit went to the broker
  bool wants_retry = false;
  bool has_set_off_kill = false;
  int reordered_by = 0;  // the fault by which a later message came first
  int lost_ack = 0;      // the fault that took an ack since the last delivery
  Reason repeated_because;
};

struct TrackedMessage;

// A half message that a broker has stored.
struct Half {
  TrackedMessage* message = nullptr;
  int broker = 0;
  std::string offset_id;
  int64_t queue_offset = 0;
  wire::RemotingCommand send;  // It has its body while the transaction is open.
  // What its producer has said without being asked, and what the broker has heard first.
  wire::TransactionType decided = wire::TransactionType::kNone;
  wire::TransactionType heard = wire::TransactionType::kNone;
  Tick heard_at = kNever;
  int outcome_lost_by = 0;

  [[nodiscard]] bool is_open() const { return heard == wire::TransactionType::kNone; }
  [[nodiscard]] wire::RemotingCommand RequestToEnd(wire::TransactionType outcome) const;
};

// A send with its repeats (SERVE-9).
struct TrackedMessage {
  std::string id;  // of its first send
  std::string topic;
  std::string keys;
  size_t number = 0;  // counts the messages of the run
  Tick first_sent_at;
  Tick sent_at;              // the last time
  Path path;                 // of its last send
  Tick refused_at = kNever;  // when a send last got another answer than SEND_OK
  int sends = 0;
  bool is_acknowledged = false;
  Tick acknowledged_at;
  bool is_oneway = false;
  bool is_recalled = false;
  bool sets_off_kill = false;  // Its ack does.
  Reason resent_because;
  // The faults that took the answer to a send, refused a send, and stored it once more.
  int lost_answer = 0;
  int refused_by = 0;
  int duplicated_by = 0;
  std::vector<const Half*> halves;
  std::map<std::string, Consumption> consumption;  // by group
};

// One delivery of a message to a consumer group.
struct Delivery {
  TrackedMessage* message = nullptr;
  Consumption* consumption = nullptr;
  Tick at;
  // Of a popped message, until its consumer has acknowledged it or changed its invisible time.
  std::optional<wire::ReceiptHandle> handle;
};

// A queue as one group reads it.
struct GroupQueue {
  int broker = 0;
  std::string group;
  std::string topic;  // or the light queue of a lite topic
  int32_t queue_id = 0;
  auto operator<=>(const GroupQueue&) const = default;
};

class MessageLedger {
 public:
  MessageLedger(Cluster& cluster, const FaultLog& faults) : cluster_(cluster), faults_(faults) {}

  // --- producers ---
  // Null: the message has no id, is for a topic of the system, or is a consumer's retry.
  TrackedMessage* Sent(const Path& path, std::string_view topic, std::string_view properties,
                       Slice body);
  void SendAcknowledged(TrackedMessage& message, int broker, int64_t log_offset);
  // Null: no such message is tracked.
  TrackedMessage* FindById(const std::string& id);
  void HalfStored(TrackedMessage& message, Half half);
  // Null: no response has named a half message at that offset.
  Half* FindHalf(int broker, int64_t log_offset);
  [[nodiscard]] const std::deque<Half>& halves() const { return halves_; }

  // --- consumers ---
  enum class Way : uint8_t { kPull, kPop, kBroadcast };
  // `reordering` is the number of a fault that reorders these deliveries, or 0.
  void Delivered(const Path& path, const GroupQueue& queue, Way way,
                 const DeliveredRecord& delivered, int reordering);
  // A consumer that pulls has committed this offset, or tried to (`lost_by` is a fault's number).
  void Committed(const GroupQueue& queue, int64_t offset, int lost_by = 0);
  // The deliveries that a commit of this offset would acknowledge.
  [[nodiscard]] std::vector<Delivery> PulledBefore(const GroupQueue& queue, int64_t offset) const;
  // Null: no pop has delivered a tracked message from there, or it is acknowledged.
  Delivery* Popped(const GroupQueue& queue, int64_t offset);
  // The ack of a popped message has succeeded, which went to the broker at `requested`.
  void Acknowledged(const GroupQueue& queue, int64_t offset, Tick requested);
  using Deliveries = std::map<GroupQueue, std::map<int64_t, Delivery>>;  // by queue offset
  [[nodiscard]] const Deliveries& popped() const { return popped_; }
  void SentBack(const std::string& group, int broker, int64_t log_offset);

  // --- the logs ---
  struct Copies {
    int count = 0;                       // in its own topic
    std::set<std::string> dead_letters;  // of these groups
    // The log has a record of it that waits or has waited.
    bool has_timer = false;
    bool has_half = false;
    bool is_given_up = false;
  };
  struct Stored {
    std::unordered_map<const TrackedMessage*, Copies> copies;
    // Acknowledged, and no longer in the log.
    std::set<const TrackedMessage*> lost;
  };
  // Reads the log of each broker's master. Only a cluster at rest shows what is lost.
  Stored ReadLogs(bool is_at_rest);

  // Those since the last call of Forget, in the order of their first sends.
  [[nodiscard]] auto messages() const { return messages_ | std::views::drop(forgotten_); }
  void Forget();
  [[nodiscard]] bool IsForgotten(const TrackedMessage& message) const {
    return message.number < forgotten_;
  }
  bool IsForgotten(const wire::StoredMessage& record);

 private:
  // What clients were told of a place in a log.
  struct Place {
    TrackedMessage* message = nullptr;
    bool is_acknowledged = false;
  };

  TrackedMessage* Find(const wire::StoredMessage& record);
  [[nodiscard]] bool MayBeSentAgain(const TrackedMessage& message) const;
  void NotePlace(int broker, int64_t log_offset, TrackedMessage& message, bool is_acknowledged);
  [[nodiscard]] Reason WhyRepeated(const TrackedMessage& message, const Consumption& consumption,
                                   int broker, const wire::StoredMessage& record) const;
  void FindLost(int broker, const LogOnDisk& log, Stored& stored);

  Cluster& cluster_;
  const FaultLog& faults_;
  std::deque<TrackedMessage> messages_;
  size_t forgotten_ = 0;  // so many of the first
  // By id, then the hash of the body. One id may be sent to several topics.
  std::multimap<std::pair<std::string, uint64_t>, TrackedMessage*> by_id_;
  // The newest message with a topic, keys and the hash of a body.
  std::map<std::tuple<std::string, std::string, uint64_t>, TrackedMessage*> by_keys_;
  std::vector<const TrackedMessage*> overwritten_;   // acknowledged, and lost
  std::map<std::pair<int, int64_t>, Place> places_;  // by broker and log offset
  std::deque<Half> halves_;
  std::map<std::pair<int, int64_t>, Half*> half_at_;  // by broker and log offset
  Deliveries pulled_;                                 // and not committed
  Deliveries popped_;                                 // and not acknowledged
  // By consumer group and topic, the highest number of a delivered message.
  std::map<std::pair<std::string, std::string>, size_t> newest_delivered_;
};

}  // namespace rmq::simtest
