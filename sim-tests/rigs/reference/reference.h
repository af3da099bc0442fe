// Reference is the plainest RocketMQ that gives the right responses: one broker, in memory, with
// no log, no files and no concurrency. It shares no code with the product.
//
// It is a value. Where the outcome of a request is unknown, a rig keeps a copy for each outcome.
// Where the specification leaves the broker a choice, a function takes the choice that the broker
// has made as a *hint*, and follows it if it is allowed.
//
// Times are spans, because a client knows only when it has asked and when it got the response. A
// rig sends no request while something may be falling due (Uncertainties).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "wire/response_code.h"

namespace rmq::simtest::rigs {

using Ms = int64_t;

struct Span {
  Ms from = 0;
  Ms until = 0;
  auto operator<=>(const Span&) const = default;
};

// The settings that the reference assumes.
inline constexpr Ms kDelayOfLevel[] = {0, 1000, 2000, 3000, 4000, 5000, 3'600'000};
inline constexpr size_t kMaxBodySize = 4096;
inline constexpr Ms kTimerPrecision = 1000;
inline constexpr Ms kLockTime = 60'000;
inline constexpr Ms kShortestMovedWait = 60'000;
// What a broker does by itself, such as delivering a due message, takes at most this long.
inline constexpr Ms kLatency = 300;
inline constexpr Ms kTimeToSave = 100 + kLatency;  // of a consumer's commit (META-10)

// What a producer has put into a message.
struct Content {
  std::string id;
  std::string body;
  std::string tag;
  std::string key;
  std::string message_group;
  std::string lite_topic;
  int32_t number = 0;  // the flag, and the property `n`
};
using ContentPtr = std::shared_ptr<const Content>;

struct Message {
  ContentPtr content;
  int retry_count = 0;
  bool operator==(const Message&) const = default;
};

// A lite topic is queue 0 of the topic `%LMQ%$parent$name`.
struct QueueName {
  std::string topic;
  int32_t id = 0;
  auto operator<=>(const QueueName&) const = default;
};
QueueName LiteQueue(const std::string& parent, const std::string& lite_topic);

struct Queue {
  std::vector<Message> messages;  // by offset
  int64_t min = 0;                // Those before it are purged or have expired.

  [[nodiscard]] int64_t max() const { return std::ssize(messages); }
  bool operator==(const Queue&) const = default;
};

struct Topic {
  int32_t queue_count = 1;
  bool is_fifo = false;
  bool is_lite_parent = false;
  bool deduplicates = false;
  bool expires = false;  // It has a reserve.time.
  bool operator==(const Topic&) const = default;
};

enum class Filter : uint8_t {
  kAll,
  kTags,  // a || b
  kSql,   // n > 1
};

struct Group {
  Filter filter = Filter::kAll;
  bool is_orderly = false;
  bool may_consume = true;
  int max_retries = 16;
  bool operator==(const Group&) const = default;
};

// A message that enters its queue at some time within `due`.
struct Waiting {
  Message message;
  QueueName to;
  Span due;
  int level = 0;  // of its delay; 0: it has none
  bool operator==(const Waiting&) const = default;
};

struct Transaction {
  enum class State : uint8_t { kOpen, kCommitted, kRolledBack };
  Message message;
  QueueName to;
  int level = 0;
  State state = State::kOpen;
  // The broker may ask a producer for the outcome within this span.
  Span may_check;
  bool operator==(const Transaction&) const = default;
};

// A popped message that is not acknowledged.
struct Lease {
  int attempt_count = 0;
  bool is_suspended = false;  // The present delivery does not count as an attempt.
  int64_t pop_time = 0;       // names the present delivery
  Span due;

  [[nodiscard]] int counted_attempts() const { return attempt_count - (is_suspended ? 1 : 0); }
  bool operator==(const Lease&) const = default;
};

// Where a consumer group is in one queue.
struct Cursor {
  // Of one that pulls.
  std::optional<int64_t> offset;
  // Commits are saved a moment after their response, so a crash may bring one of these back.
  std::set<std::optional<int64_t>> unsaved_over;
  Ms saved_at = 0;
  enum class Reset : uint8_t { kNone, kUntold, kTold };
  Reset reset = Reset::kNone;

  // Of one that pops. A message from `floor` on is done, leased or new.
  bool pops = false;
  int64_t floor = 0;
  std::set<int64_t> done;
  std::map<int64_t, Lease> leases;
  bool operator==(const Cursor&) const = default;
};
using CursorName = std::pair<std::string, QueueName>;  // the consumer group first

// What the last deletion or purge of a topic has taken.
struct Removal {
  std::optional<Topic> deleted;
  std::map<QueueName, std::vector<Message>> messages;
  std::vector<Waiting> parked;
  std::map<CursorName, int64_t> consumed_counts;  // of `messages`
  std::set<std::string> popping_groups;
  bool operator==(const Removal&) const = default;
};

// The most that one pull returns, apart from its first message.
struct PullLimit {
  int count = INT32_MAX;
  int64_t bytes = INT64_MAX;
  std::map<int64_t, int64_t> sizes;  // of the records of the pulled queue, by offset
  bool operator==(const PullLimit&) const = default;
};

enum class Action : uint8_t { kPub, kSub, kAdminister };
struct Need {
  std::string resource;  // "Topic:orders", "Group:billing"
  Action action;
};
struct Policy {
  std::set<Action> actions;
  bool allows = true;
  bool operator==(const Policy&) const = default;
};
// The one user who is no Super user.
struct User {
  int password = 0;
  bool is_enabled = true;
  std::map<std::string, Policy> policies;  // by resource, also "Topic:*" and "Group:*"
  bool operator==(const User&) const = default;
};

// A response: its code, and in a few words what else it says.
struct Reply {
  wire::ResponseCode code = wire::ResponseCode::kSuccess;
  std::string facts;
  // A refusal that is as right, because it tells the client the same.
  std::optional<wire::ResponseCode> or_code;

  [[nodiscard]] bool Allows(const Reply& got) const {
    return (got.code == code && got.facts == facts) || got.code == or_code;
  }
};
// How a Reply names a message: "3:m17", and with two retries "3:m17+2".
std::string Describe(int64_t offset, const std::string& id, int retry_count);

struct Send {
  enum class Kind : uint8_t { kPlain, kDelayed, kTimed, kHalf };
  QueueName to;
  std::vector<ContentPtr> contents;  // Several make a batch.
  Kind kind = Kind::kPlain;
  int level = 0;
  Ms delay = 0;  // of a timer
};

struct Pop {
  std::string group;
  std::vector<QueueName> from;
  int max_count = 32;
  Ms invisible_time = 0;
  bool takes_one_per_message_group = false;
};

// A receipt handle.
struct Delivery {
  CursorName cursor;
  int64_t offset = 0;
  int64_t pop_time = 0;
  int incarnation = 0;  // of the cursor
};

struct Reference {
  Span now;  // of the present request
  std::map<std::string, Topic> topics;
  std::map<QueueName, Queue> queues;
  std::vector<Waiting> waiting;
  std::map<std::string, Transaction> transactions;     // by message id
  std::set<ContentPtr> remembered;                     // for deduplication
  std::map<std::string, Removal> removals;             // by topic
  std::vector<std::pair<QueueName, Message>> cut_off;  // by a takeover
  std::set<std::string> full_topics;                   // They have reached their limit in bytes.
  std::map<std::string, Ms> next_request_times;        // by a rate limit of one request a second
  PullLimit pull_limit;
  std::map<QueueName, int64_t> moved_counts;  // of dead letters that are moved or consumed
  std::set<int> adopted;
  std::map<std::string, Group> groups;
  std::map<CursorName, Cursor> cursors;
  std::map<QueueName, int64_t> starts;     // of one new consumer group, which has not pulled yet
  std::map<CursorName, int> incarnations;  // Each reset and each deletion begins a new one.
  std::map<CursorName, std::pair<std::string, Span>> locks;  // the client, and its end
  std::set<std::string> members;                             // of one consumer group
  std::set<std::string> lite_subscriptions;                  // of one client
  User user;
  bool operator==(const Reference&) const = default;

  // --- producers ---
  Reply Store(const Send& send);
  Reply EndTransaction(const std::string& id, bool commits);
  Reply Recall(const std::string& id);

  // --- consumers that pull ---
  // `commit` is the offset that the pull carries.
  Reply Pull(const std::string& group, const QueueName& from, int64_t offset, int max_count,
             std::optional<int64_t> commit);
  Reply Commit(const CursorName& name, int64_t offset);
  Reply Committed(const CursorName& name, std::optional<int64_t> hint);
  void Subscribe(const std::string& topic);
  [[nodiscard]] Reply StartIn(const QueueName& queue) const;
  Reply SendBack(const std::string& group, const Message& message, int level);
  Reply Lock(const CursorName& name, const std::string& client);
  Reply Unlock(const CursorName& name, const std::string& client);
  [[nodiscard]] Reply Members() const;

  // --- consumers that pop ---
  Reply Take(const Pop& pop, const std::vector<Delivery>& hint);
  Reply Ack(const Delivery& delivery);
  Reply ChangeInvisibleTime(const Delivery& delivery, Ms invisible_time, bool suspends);
  // The messages of `name` that are not done.
  [[nodiscard]] std::vector<int64_t> Backlog(const CursorName& name) const;

  // --- operators ---
  Reply DeleteTopic(const std::string& topic);
  Reply Purge(const std::string& topic);
  void Recover(const std::string& topic);
  // A takeover makes `copied` the queues. REQUIRES: only sends have changed them since.
  void CutBackTo(const std::map<QueueName, Queue>& copied);
  void RecoverCutOff();
  Reply ResetOffset(const CursorName& name, int64_t offset);
  // What a drain moves. A dead letter has no `due`.
  [[nodiscard]] std::vector<Waiting> Movable() const;
  void DropMovable();
  // `number` tells a repeated adoption from a new one.
  Reply Adopt(int number, const Waiting& moved);
  [[nodiscard]] Reply Query(const std::string& topic, const std::string& key) const;
  [[nodiscard]] bool Permits(int password, const std::vector<Need>& needs) const;

  // --- time and faults ---
  // The spans within which something falls due.
  [[nodiscard]] std::vector<Span> Uncertainties(bool with_locks) const;
  void AdvanceTo(Span time);
  // Moves the due messages of a queue into it. `hint` has the queue's messages from its minimum on.
  void Deliver(const QueueName& to, const std::vector<std::pair<std::string, int>>& hint);
  // The master was out of service within `outage`.
  void Interrupt(Span outage, bool was_clean, bool is_same_process);
  // The time of all topics with a reserve.time has passed for the messages that they have now.
  void Expire();

  // --- parts of the above ---
  [[nodiscard]] const Queue& QueueOf(const QueueName& name) const;
  [[nodiscard]] std::vector<QueueName> QueuesOf(const std::string& topic) const;
  [[nodiscard]] bool Exists(const QueueName& name) const;
  [[nodiscard]] bool Selects(const std::string& group, const Message& message) const;
  [[nodiscard]] std::optional<Reply> RefusalToConsume(const std::string& group,
                                                      const QueueName& from) const;
  // `limit` is a key and a resource, such as "sendRateLimits=Topic:orders".
  bool ExceedsRate(const std::string& limit);
  bool ExceedsPullRate(const std::string& group, const QueueName& from);
  int64_t Append(const QueueName& to, const Message& message);
  void Schedule(const QueueName& to, const Message& message, int level);
  void DeadLetter(const std::string& group, const Message& message, int retry_count);
  Removal Remove(const std::string& topic);
};

}  // namespace rmq::simtest::rigs
