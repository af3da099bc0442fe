// The Oracle knows what the cluster owes its users: which messages were acknowledged where, and
// which consumer groups have handled them. Clients tell it what their applications see, the rules
// of the Model what the servers answer, and the fault plan what it does to the disks. It never
// reads a broker's memory, so it can also judge the history of real processes. spec/sim/oracle.md.
//
// An event is checked when it happens, in constant time; the sums are drawn at quiet points. All
// other checkers report their violations here, and ask here for excuses.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "harness/checkers/excuses.h"
#include "harness/checkers/message_contents.h"
#include "harness/checkers/message_names.h"
#include "harness/checkers/record_names.h"
#include "harness/checkers/topic_history.h"

namespace rmq::simtest {

// A message is known by the text of its body: "p1/2#17", producer, its how-manieth life, number.
using MessageId = std::string;

struct Violation {
  std::string checker;  // "I2"
  std::string text;
};

class Cluster;

class Oracle {
 public:
  // The simulated cluster that is judged. Null: there is none, so no time passes.
  void Watch(Cluster* cluster) { cluster_ = cluster; }
  [[nodiscard]] Cluster* cluster() const { return cluster_; }
  [[nodiscard]] Moment Now() const;

  // Whether an excuse of the table covers this broken promise. It is counted once for a subject.
  bool Excuses(Promise promise, const Subject& subject) {
    return UseExcuse(promise, subject) != nullptr;
  }
  // SWARM-101. While the Oracle is strict, nothing is excused.
  void SetStrict(bool is_strict) { is_strict_ = is_strict; }
  [[nodiscard]] bool is_strict() const { return is_strict_; }
  // How many acknowledged messages have needed an excuse other than a reported removal.
  [[nodiscard]] size_t CountExcusedMessages() const;
  [[nodiscard]] const ExcuseCounts& excuse_counts() const { return excuse_counts_; }

  // Senders make their messages here, and CheckSameMessage compares what is received.
  MessageContents& messages() { return messages_; }

  // --- what clients tell ---
  // No listener may get it before `not_before`.
  void SendBegan(const MessageId& id, Tick not_before = Tick{}, const std::string& topic = {});
  // Answered SEND_OK. `commit_log_offset` from the offset message id. `queue` is where it lies: of
  // a delayed message one of SCHEDULE_TOPIC_XXXX.
  void SendOk(const MessageId& id, const MessageQueue& queue, int64_t queue_offset,
              int64_t commit_log_offset);
  // Answered with a code that says: not stored. Whatever ends otherwise (time-out, reset, death of
  // the client) stays unknown: the message may be there, once or more often.
  void SendFailed(const MessageId& id);
  // A timer or a half message is acknowledged. It has no offset in its queue yet.
  void SendWaits(const MessageId& id) { sends_[NumberOf(id)].acked_at = Now().at; }
  // Such a message has to come: it will not be recalled, or its transaction has committed.
  void WillCome(const MessageId& id) { sends_[NumberOf(id)].will_come = true; }

  // A listener has got it and goes to work. Wrong clocks may have shortened its delay by `doubt`.
  void HandlingBegan(const MessageId& id, Tick now, nanoseconds doubt = {});
  // `group` has subscribed to something else, and must not get it.
  void NotFor(const std::string& group, const MessageId& id);
  // Only some of the filters that `group` has in the course of the run select it.
  void MayMiss(const std::string& group, const MessageId& id);
  // A consumer of `group` got a message. `orderly`: the listener is promised the queue's order.
  void Delivered(const std::string& group, bool orderly, const MessageId& id,
                 const MessageQueue& queue, int64_t queue_offset);
  // A listener of `group` has failed with it: until the group gets it again, from a topic of its
  // own, it counts as handled for I5, though not for I6.
  // It had failed `times` times before.
  void HandedBack(const std::string& group, const MessageId& id, int32_t times = 0);
  // As HandedBack, but for the last time: it is owed to the group's dead letters.
  void GivenUp(const std::string& group, const MessageId& id);
  // Somebody read a message at its place, outside of any group.
  void Read(const MessageId& id, const MessageQueue& queue, int64_t queue_offset);
  // A broker said at any time that `group` has committed `offset`: what is known to lie before it
  // must have been handled by then.
  void Committed(const std::string& group, const MessageQueue& queue, int64_t offset);

  // A broker has shown the smallest offset of a queue. ORACLE-97.
  void QueueShowsMinimum(const MessageQueue& queue, int64_t min);
  // The largest of those.
  [[nodiscard]] int64_t ShownMinimumOf(const MessageQueue& queue) const;

  // --- what makes messages go ---
  TopicHistory& topics() { return topics_; }
  [[nodiscard]] const TopicHistory& topics() const { return topics_; }
  // A deletion of the topic is on its way, after which its queues begin at offset 0.
  void MayBeginAnew(const std::string& broker_name, const std::string& topic);
  [[nodiscard]] bool WasDeleted(const std::string& broker_name, const std::string& topic) const {
    return topics_.Had(TopicHistory::Kind::kDeletion, broker_name, topic);
  }
  [[nodiscard]] bool WasPurged(const std::string& broker_name, const std::string& topic) const {
    return topics_.Had(TopicHistory::Kind::kPurge, broker_name, topic);
  }
  // Also true if its lite topics expire.
  [[nodiscard]] bool HasReserveTime(const std::string& broker_name,
                                    const std::string& topic) const {
    const TopicHistory::Topic& known = topics_.Of(broker_name, topic);
    return std::min(known.reserve_time, known.lite_expiration) < nanoseconds::max();
  }
  // A client has asked for something that makes the broker drop a message for this reason.
  void NoteDropRequested(const std::string& broker_name, const std::string& reason) {
    requested_drops_.emplace(broker_name, reason);
  }
  [[nodiscard]] bool WasDropRequested(const std::string& broker_name,
                                      const std::string& reason) const {
    return requested_drops_.contains({broker_name, reason});
  }

  // --- what the scenario tells ---
  // Before anything is seen of the queue.
  void QueueBeginsAt(const MessageQueue& queue, int64_t first) {
    QueueOf(queue).second.first = first;
  }
  // Until the next quiet point log files expire. `keeps_unread` is keepUnreadMessages.
  void LetMessagesExpire(bool keeps_unread = false) {
    messages_expire_ = messages_have_expired_ = true;
    keeps_unread_ = keeps_unread;
  }
  bool keeps_unread() const { return keeps_unread_; }
  // KEPT-1: from now on, the broker must keep what the consumer group of "topic@group" has not
  // read.
  void NoteHold(const std::string& broker_name, const std::string& key) {
    holds_.try_emplace({broker_name, key}, expired_topics_.size());
  }
  // Whether the consumer group that is owed the message held its topic when its log file expired.
  bool WasHeld(const Subject& subject) const {
    const auto hold = holds_.find({subject.broker, subject.topic + "@" + subject.group});
    const auto expiry = expired_topics_.find({subject.record, subject.topic});
    return hold != holds_.end() && expiry != expired_topics_.end() &&
           hold->second <= expiry->second;
  }
  bool messages_expire() const { return messages_expire_; }
  bool messages_have_expired() const { return messages_have_expired_; }  // at any time of the run
  // MEMBERS-16: a replica group has logged the drop of the message with this unique key.
  void NoteUnselected(int broker, std::string key) {
    unselected_[broker].push_back(std::move(key));
  }
  [[nodiscard]] bool MayBeUnselected(int broker, std::string_view key) const;
  // A member has removed this queue for CLEAN_EXPIRED_CONSUMEQUEUE (BROKER-ADMIN-14).
  void NoteCleanedQueue(MessageQueue queue) { cleaned_queues_.insert(std::move(queue)); }
  [[nodiscard]] bool WasCleaned(const MessageQueue& queue) const {
    return cleaned_queues_.contains(queue);
  }
  // A power cut of a broker whose mode does not promise to survive it.
  // `kept` may also name the retries that lie at other brokers.
  void MayLoseSuffix(const std::string& broker_name, const KeptLog& kept = {});
  // The broker is a SYNC_MASTER: a power cut or a failover takes only messages without an ack.
  void KeepsAcknowledged(const std::string& broker_name) { keeps_acked_.insert(broker_name); }
  // ORACLE-45: a master and its slaves go on with the log of one slave. That slave has `kept`, and
  // all changes that were answered before `copied_until`. The former master may go on answering
  // until EndFailover, whose `kept` is the log of the new one.
  void BeginFailover(const std::string& broker_name, const KeptLog& kept, Tick copied_until);
  void EndFailover(const std::string& broker_name, const KeptLog& kept, Tick now);
  // Whether a failover may have undone the change of a topic, a group, an offset or a lock.
  bool MayBeUndone(const std::string& broker_name, Interval request) const;
  // How many of those there have been, and whether a later one has met this broker.
  int cuts() const { return cuts_; }
  bool WasCutSince(const std::string& broker_name, int cuts) const;
  // Whether a later one, or damage, may have taken the acknowledged record `name`.
  bool MayHaveLostSince(const std::string& broker_name, int cuts, const std::string& name) const;
  // Whether a cut may have taken the record at the subject's log offset.
  bool MayHaveCut(const Subject& subject) const;
  // The same for a message of SendOk, since its ack.
  bool MayBeLost(const MessageId& id) const;
  // The bytes [from, to) of a broker's log went bad. The records that touch them have these
  // `names`. Their messages may vanish at any time, or come twice.
  void LogDamaged(const std::string& broker_name, int64_t from, int64_t to,
                  const RecordNames& names);
  bool IsDamaged(const std::string& name) const { return damaged_.contains(name); }
  // ORACLE-70: a record without a record checksum is damaged.
  void MayChangeUnnoticed(const MessageId& id) { unverified_.insert(id); }
  bool MayHaveChanged(const MessageId& id) const { return unverified_.contains(id); }
  bool IsLogDamaged(const std::string& broker_name) const { return damage_.contains(broker_name); }
  bool IsLogDamaged(const std::string& broker_name, int64_t from, int64_t to) const;
  struct DamagedMetadata {
    std::string changes;        // the record's body
    std::string later_changes;  // the bodies of the durable metadata records behind it
    Tick at;
    bool may_be_only_copy = true;  // The files of the tables may lack it.
  };
  void MetadataDamaged(const std::string& broker_name, DamagedMetadata record);
  // Whether a damaged metadata record names this topic or group.
  bool IsMetadataDamaged(const std::string& broker_name, std::string_view name) const;
  // ORACLE-16: whether the only copy of its last change was damaged after `since`.
  bool IsChangeDamaged(const std::string& broker_name, std::string_view name, Tick since) const;
  [[nodiscard]] bool HasDeadLetters() const;
  // Whether a group waits for a message that it has handed back.
  bool HasOpenRetries() const;
  // Of what groups have handed back, only the copies with these names are sure to be there.
  void OnlyTheseRetriesAreKept(const RecordNames& names);
  // Retention may have removed what lies before `min`, and nobody is owed it any more (ORACLE-22).
  void MayHaveExpired(const MessageQueue& queue, int64_t min);
  // ORACLE-52: retention has taken the log in front of `begin` from one member of a group.
  void LogOfMemberBeginsAt(const std::string& broker_name, int64_t begin);
  // It has taken this record of the message from one member. Another member may still have it.
  void ExpiredAtMember(const MessageId& id, const std::string& topic, int64_t commit_log_offset) {
    Expires(id, topic);
    expired_offsets_.emplace(id, commit_log_offset);
  }
  bool HasExpiredAtMember(const std::string& broker_name, int64_t commit_log_offset) const;
  // A node hides this record from readers. A crash may come before its file is removed.
  void Expires(const MessageId& id, const std::string& topic) {
    expired_topics_.try_emplace({id, topic}, expired_topics_.size());
  }
  bool HasExpired(const MessageId& id, std::string_view topic) const {
    return expired_topics_.contains({id, std::string(topic)});
  }

  // --- an operator's mistakes ---
  // ORACLE-118. A restore gives offsets again, and a recovery brings messages back at new ones. So
  // from now on the Oracle follows each message by its id, and judges no offset and no order.
  void FollowOnlyIds() { follows_offsets_ = false; }
  [[nodiscard]] bool follows_offsets() const { return follows_offsets_; }
  struct Owed {
    MessageId id;
    std::string topic;
    Interval send;
    bool waits = false;  // It is delayed, timed or in a transaction.
  };
  // The messages that have to be in a queue, and that no call of Read has shown since `since`.
  [[nodiscard]] std::vector<Owed> UnreadSince(Tick since) const;
  [[nodiscard]] bool IsAcknowledged(std::string_view id) const;

  // --- quiet points ---
  using WaitingMessage = std::pair<MessageId, MessageQueue>;  // and the queue where it belongs
  // `contents` is what a queue holds now, from its first to its last offset.
  struct QueueContents {
    int64_t min = 0;
    int64_t max = 0;
    std::map<int64_t, MessageId> messages;
    std::vector<WaitingMessage> waited;  // of these: those that wait, or waited before they came
  };
  void CheckDurable(const std::map<MessageQueue, QueueContents>& contents);
  // CheckDurable begins with it after LetMessagesExpire. Retention takes the begin of a log and
  // nothing else, and what it took is owed to nobody any more.
  void CheckExpired(const std::map<MessageQueue, QueueContents>& contents);
  // When all delays are over: each message that waited has come once, as often as it was stored.
  void CheckCameOnce(const std::map<MessageQueue, QueueContents>& contents);
  // Every acked message that is still there reached `group`.
  void CheckDeliveredToAll(const std::string& group);
  // What is wrong with the dead letters among `names`, the records of all logs. Empty: nothing.
  std::string DeadLetterFault(const RecordNames& names);
  // The queue holds up to `max`; all of it has been looked at since the last commit.
  void CheckCommitted(const std::string& group, const MessageQueue& queue, int64_t committed,
                      int64_t max);
  // What groups had committed when nobody consumed any more, and after a stop that loses nothing.
  using CommittedOffsets = std::map<std::pair<std::string, MessageQueue>, int64_t>;
  // `at_slaves` is what each slave had then: a master takes a higher offset from it (HA-43).
  void CheckCommitsKept(const CommittedOffsets& before, const CommittedOffsets& after,
                        const std::vector<CommittedOffsets>& at_slaves = {});
  // For checkers that live outside.
  void Report(std::string checker, std::string text);
  // `watcher` hears of each violation at once.
  void WatchViolations(std::function<void(const Violation&)> watcher) {
    watcher_ = std::move(watcher);
  }

  // The topics and brokers that hold acked messages, or may hold them.
  std::set<std::pair<std::string, std::string>> AckedPlaces(bool doubtful_too) const;

  const std::vector<Violation>& violations() const { return violations_; }
  // When and to which topic it was sent. Empty for a message that no program has announced.
  [[nodiscard]] std::pair<Tick, std::string> OriginOf(const MessageId& id) const {
    const std::optional<Number> number = names_.Find(id);
    if (!number.has_value()) return {};
    return {sends_[*number].began.at, sends_[*number].topic};
  }
  size_t sent() const { return sends_.size(); }
  size_t acked() const {
    return std::ranges::count_if(sends_, [](const Send& send) { return send.acked_at != kNever; });
  }
  size_t delivered() const { return delivered_; }
  // Acked messages that were not in their places when last looked for, with or without an excuse.
  // Those that a user has asked to remove are counted apart.
  size_t lost() const;
  size_t lost_within_promise() const;
  size_t removed() const;
  // Called once for each log line "fault: …", so that a summary and a timeline count alike.
  void CountFault(const std::string& kind) { ++faults_[kind]; }
  const std::map<std::string, int>& faults() const { return faults_; }
  // How many acked messages `group` has not got yet.
  size_t MissingOf(const std::string& group);

 private:
  // The number of a message among all, in the order in which their sends began.
  using Number = MessageNames::Number;
  static constexpr Number kNobody = ~Number{0};
  static constexpr int32_t kGivenUp = INT32_MAX;

  static bool IsSet(const std::vector<bool>& bits, Number at) {
    return at < bits.size() && bits[at];
  }

  // True if it is the first time.
  static bool Set(std::vector<bool>& bits, size_t at) {
    if (bits.size() <= at) bits.resize(at + 1);
    const bool before = bits[at];
    bits[at] = true;
    return !before;
  }

  struct Slot {
    Number message = kNobody;
    bool promised = true;
  };
  // What was seen of a queue, by offset.
  struct Queue {
    size_t number = 0;  // among all
    std::vector<Slot> slots;
    int64_t begin = 0;        // what lay in front has expired
    int64_t first = 0;        // the offset of slots[0]
    int64_t checked_min = 0;  // by QueueShowsMinimum
    int64_t shown_min = 0;

    Slot* Find(int64_t offset) {
      const auto at = static_cast<size_t>(offset - first);
      return at < slots.size() ? &slots[at] : nullptr;
    }
  };
  using QueueEntry = std::pair<const MessageQueue, Queue>;

  enum class Outcome { kUnknown, kOk, kFailed };
  struct Send {
    std::string topic;
    Outcome outcome = Outcome::kUnknown;
    const QueueEntry* queue = nullptr;  // of kOk
    int64_t queue_offset = -1;
    int64_t commit_log_offset = -1;
    bool promised = true;  // false after a power cut that its mode does not cover
    int first_cut = 0;     // the number of that cut among all; 0: none, or it can't be told
    Moment began;
    Tick last_read;  // in its own topic, at a quiet point
    bool was_read = false;
    bool damaged = false;     // its place in the log went bad
    Tick not_before;          // of a delayed one
    bool missing = false;     // it was not in its place when last looked for
    bool lost = false;        // gone with an excuse, and no longer owed
    bool removed = false;     // That excuse is a removal.
    bool is_excused = false;  // for anything but a reported removal
    Tick acked_at = kNever;
    bool will_come = false;
    // Where it was last seen in its own topic.
    const QueueEntry* home = nullptr;
    int64_t home_offset = -1;
  };

  struct Group {
    std::vector<bool> got;            // by message
    std::vector<bool> not_for;        // by message
    std::vector<bool> handed_back;    // by message
    std::vector<bool> may_be_gone;    // by message: the group may get it or not
    std::vector<bool> retry_is_gone;  // by message
    // What it has handed back and not got since: the name of the last copy, and its number.
    struct Retry {
      std::string name;
      int32_t times = 0;  // kGivenUp: the copy is a dead letter
    };
    std::map<Number, Retry> open_retries;
    std::vector<bool> given_up;  // by message
    // Of orderly groups: the largest offset that was delivered for the first time.
    std::map<MessageQueue, int64_t> last_first_time;
    std::map<MessageQueue, int64_t> handled_to;  // checked by Committed up to here

    // False: it must get it yet.
    bool IsDoneWith(Number message) const {
      return IsSet(not_for, message) || IsSet(got, message) || IsSet(may_be_gone, message) ||
             IsSet(given_up, message);
    }
  };

  // Null: none covers it.
  const Excuse* UseExcuse(Promise promise, const Subject& subject);
  // Whether an excuse lets an acknowledged message be missing from its place. It is then lost.
  bool ExcuseLoss(Number message);
  Number NumberOf(const MessageId& id);  // a new one, if it has none
  QueueEntry& QueueOf(const MessageQueue& queue);
  // nullopt: it was never sent, which is reported.
  std::optional<Number> Find(const MessageId& id, const MessageQueue& queue, int64_t queue_offset,
                             const char* how);
  // False: the place is doubtful, a power cut may have emptied it.
  bool Observe(Number message, const MessageQueue& queue, int64_t queue_offset, const char* how);
  void Cut(const std::string& broker_name, const KeptLog& kept);
  bool IsInFailover(const std::string& broker_name) const;
  void CheckLossIsASuffix();
  void PromiseAgain(const std::map<MessageQueue, QueueContents>& contents);
  void CheckHandled(const std::string& group, const MessageQueue& queue, int64_t from, int64_t to);
  // The promise about a message in that queue, as it stands now. -1: its offset is not known.
  [[nodiscard]] Subject SubjectOf(Number message, const MessageQueue& queue,
                                  int64_t offset = -1) const;
  // Whether the group has not got the message yet, and has to.
  bool IsOwed(const std::string& group, Number message);
  bool IsExcused(Promise promise, const std::string& group, Number message,
                 const MessageQueue& queue, int64_t offset = -1);
  [[nodiscard]] bool IsOfThisLife(const Send& send, const MessageQueue& queue) const;
  // Whether its messages may go in other ways than with their log file.
  [[nodiscard]] bool HidesMessages(const MessageQueue& queue) const;
  void ForgetOffsets(QueueEntry& queue);

  MessageContents messages_;
  MessageNames names_;
  TopicHistory topics_;
  std::vector<Send> sends_;  // by number
  std::map<MessageQueue, Queue> queues_;
  QueueEntry* last_queue_ = nullptr;  // that was asked for: mostly the next one too
  std::map<std::string, Group> groups_;
  bool is_strict_ = false;
  bool follows_offsets_ = true;
  bool messages_expire_ = false;
  bool messages_have_expired_ = false;
  bool keeps_unread_ = false;
  std::map<std::string, int64_t> latest_log_begin_;  // by broker, among its members
  std::set<std::string> keeps_acked_;
  // By broker. The last one ends with kNever while it lasts.
  std::map<std::string, std::vector<Interval>> failovers_;
  int cuts_ = 0;
  // By broker, and by the number of the cut among all: the records that it has left.
  std::map<std::string, std::map<int, KeptLog>> kept_by_cuts_;
  RecordNames damaged_;
  RecordNames unverified_;
  std::multimap<std::string, DamagedMetadata> damaged_metadata_;  // by broker
  std::set<MessageQueue> cleaned_queues_;
  std::map<int, std::vector<std::string>> unselected_;  // by replica group
  std::set<std::pair<std::string, std::string>> requested_drops_;
  // Of the records that have expired at a member.
  std::map<std::pair<MessageId, std::string>, size_t> expired_topics_;  // with their order
  // By broker and "topic@group": how many of those there were when the hold began.
  std::map<std::pair<std::string, std::string>, size_t> holds_;
  std::set<std::pair<MessageId, int64_t>> expired_offsets_;
  Cluster* cluster_ = nullptr;
  ExcuseCounts excuse_counts_{};
  std::set<uint64_t> excused_subjects_;                             // hashes
  std::multimap<std::string, std::pair<int64_t, int64_t>> damage_;  // of logs, by broker
  std::vector<Violation> violations_;
  std::function<void(const Violation&)> watcher_;
  size_t delivered_ = 0;
  std::map<std::string, int> faults_;  // by kind
};

}  // namespace rmq::simtest
