// Transactions keeps the messages of open transactions out of sight, until their producers say what
// becomes of them.
//
// A half message lies in RMQ_SYS_TRANS_HALF_TOPIC. END_TRANSACTION brings it to its own queue or
// drops it, and a mark in RMQ_SYS_TRANS_OP_HALF_TOPIC says that it is done with. Producers that say
// nothing are asked. The offsets of the group CID_RMQ_SYS_TRANS in both topics say what the next
// start need not look at any more: all of that is as in Apache's stores. Rules: BROKER-80 to
// BROKER-88.
//
//   send ─► half topic ─► END_TRANSACTION or a check's answer ─► its own queue, if committed
//                                                           └─► mark in the op topic
//
// One executor.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/rows.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/deferred/background_service.h"
#include "broker/deferred/earlier_copies.h"
#include "broker/deferred/given_up_schedule.h"
#include "broker/guard/guard.h"
#include "broker/intake/message_intake.h"
#include "broker/stats/stats.h"
#include "broker/tables/client_table.h"
#include "broker/tables/cursors.h"
#include "broker/tables/grace_periods.h"
#include "metrics/page.h"
#include "runtime/mutex.h"
#include "store/message_store.h"
#include "wire/client_headers.h"
#include "wire/message.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::broker {

class Transactions final : public BackgroundService {
 public:
  Transactions(const LocalBroker& self, store::MessageStore& store, MessageIntake& intake,
               Cursors& offsets, const GracePeriods& grace_periods, ClientTable& clients,
               Stats& stats, Guard& guard)
      : self_(self),
        store_(store),
        intake_(intake),
        offsets_(offsets),
        grace_periods_(grace_periods),
        clients_(clients),
        stats_(stats),
        guard_(guard),
        started_(self.runtime.clock().Now()),
        started_wall_(self.now()),
        next_round_(started_ + milliseconds(self.config.transaction_check_interval_ms)) {}

  // Makes a half message of what a producer has sent in a transaction.
  static void Prepare(store::MessageToStore& message, std::string_view producer_group);

  std::string_view topic() const override { return wire::kTransHalfTopic; }
  Result<void> Load(Context& ctx) override;
  void Start(runtime::Gate& gate) override;
  void Arrived(const store::MessageArrival& arrival) override;
  void Finish(Context& ctx) override;
  CommitLogOffset OldestNeeded() const override;
  store::Pin::Holder holder() const override { return store::Pin::Holder::kTransaction; }
  void Describe(std::map<std::string, std::string>& table) const override;
  // Open ones whose topic can't be read before `reading` ends count for the topic "".
  Result<void> Measure(Context& ctx, Context& reading, metrics::Page& page) override;

  // The count and the time of the checks go on through a change of master, for the oldest
  // transactions (META-30). Call the first between Load and Start.
  void ResumeGracePeriods();
  void ListGracePeriods(GracePeriods::List& list) const;

  Answer End(Context& ctx, Request& request);     // END_TRANSACTION, 37
  Answer Resume(Context& ctx, Request& request);  // RESUME_CHECK_HALF_MESSAGE, 323
  Answer Inspect(Request& request) const;         // CONSOLE-31
  // RECOVER-12: commits the transaction of `half` if it is open. False: it has been rolled back or
  // given up. It fails if the sync of the commit fails.
  Result<bool> CommitAgain(Context& ctx, const wire::StoredMessage& half);
  int64_t open_count() const { return std::ssize(open_); }
  // `half` is an offset of the half topic.
  bool IsOpen(QueueOffset half) const {
    const auto found = open_.find(half.value);
    return found != open_.end() && !found->second.ending;
  }

 private:
  struct Half {
    CommitLogOffset at;
    Tick since;                // it came, or this run began; see AgeOf
    Tick due;                  // for its next check
    int32_t asked = 0;         // how often its producers were
    uint16_t turn = 0;         // chooses the producer for the next question
    bool is_old = false;       // of an earlier run
    bool ending = false;       // its message is on its way to its queue
    bool is_too_old = false;   // BROKER-84: it waits only for producers to connect
    std::string absent_group;  // the producer group, if the last check has found no member of it
    int64_t* count_of_topic = nullptr;  // in `open_counts_`; null until a scrape has read its topic
  };
  // A message of the op topic: the half messages that it names are done with.
  struct Mark {
    QueueOffset offset;
    int64_t last_half = 0;
  };
  // Offsets of the group that count once the log is durable up to `log_end`.
  struct Progress {
    QueueOffset half;
    QueueOffset op;
    CommitLogOffset log_end;
  };
  // What has become of a transaction since one of its records. Neither is set: it was rolled back.
  struct Sequel {
    bool committed = false;
    std::optional<Bytes> half;  // a newer half message, which may have ended, too
  };

  struct UnmarkedHalves;
  Result<void> LoadHalves(Context& ctx, UnmarkedHalves& halves);
  Result<void> LoadMarks(Context& ctx, UnmarkedHalves& unmarked);
  void Done(int64_t half);
  void Ended(int64_t half, std::string_view topic, WallTime stored, bool committed);
  void StopEnding(int64_t half);
  nanoseconds AgeOf(const Half& half, WallTime stored) const;
  Result<void> CountByTopic(Context& ctx, Context& reading);

  Result<store::MessageToStore> FinalMessage(const wire::StoredMessage& half) const;
  Result<bool> EndedEarlier(Context& ctx, const wire::StoredMessage& half);
  Answer EndAs(Context& ctx, const Request& request, Bytes record, wire::TransactionType outcome);
  Answer Commit(Context& ctx, const Request& request, const wire::StoredMessage& half);
  Result<IntakeResult> PutFinalMessage(Context& ctx, const wire::StoredMessage& half);
  // Puts `message` and waits for the answer. `answered` is told whether the message is in the log,
  // also if `ctx` has ended by then.
  Result<IntakeResult> PutThen(Context& ctx, store::MessageToStore message,
                               UniqueFunction<void(bool stored)> answered);

  void CheckPeriodically(Context& ctx);
  [[nodiscard]] bool IsDue(const Half& half, Tick now) const;
  Result<void> Check(Context& ctx, int64_t offset);
  Answer CheckNow(const Request& request, const wire::StoredMessage& half);
  bool AskProducer(const wire::StoredMessage& half, int32_t number, int64_t turn);
  [[nodiscard]] std::string AbsentGroupOf(const wire::StoredMessage& half) const;

  // In transactions_given_up.cc.
  [[nodiscard]] bool checks_given_up() const { return self_.config.transaction_check_max < 0; }
  [[nodiscard]] int32_t ChecksBeforeGivingUp() const;
  Result<store::MessageToStore> GivenUpMessage(const wire::StoredMessage& half) const;
  Result<void> GiveUp(Context& ctx, const wire::StoredMessage& half);
  Result<bool> HasCommittedCopy(Context& ctx, const wire::StoredMessage& record);
  // Follows a transaction from a half message that is not open, or from a given-up copy. If its
  // newest record is a given-up copy, the transaction is opened again.
  Result<Sequel> Continue(Context& ctx, const Bytes& record);
  Result<Bytes> Reopen(Context& ctx, const wire::StoredMessage& given_up);
  [[nodiscard]] std::optional<QueueOffset> DismissedUntil() const;
  [[nodiscard]] std::pair<int64_t, int64_t> GivenUpToCheck() const;
  void LoadGivenUp(Context& ctx);
  void CheckGivenUpPeriodically(Context& ctx);
  Result<GivenUpSchedule::Finding> CheckGivenUp(Context& ctx, GivenUpSchedule::Turn turn);
  void PinGivenUp(Context& ctx);
  void PassEndedGivenUp(Context& ctx, int64_t begin);

  void WriteMarksPeriodically(Context& ctx);
  Result<void> WriteMark(Context& ctx);
  void NoteProgress();

  const LocalBroker& self_;
  store::MessageStore& store_;
  MessageIntake& intake_;
  Cursors& offsets_;
  const GracePeriods& grace_periods_;
  ClientTable& clients_;
  Stats& stats_;
  Guard& guard_;
  const Tick started_;
  const WallTime started_wall_;
  Tick next_round_;                             // New transactions are checked together.
  std::optional<EarlierCopies> earlier_;        // from Load on
  Rows<int64_t, Half> open_;                    // by offset in the half topic
  std::map<std::string, int64_t> open_counts_;  // by topic
  int64_t counted_until_ = -1;                  // the last offset that `open_counts_` covers
  std::set<int64_t> unmarked_;                  // done with, and not in the op topic yet
  std::deque<Mark> marks_;                      // that the next start would have to read
  int64_t next_half_ = 0;                       // offset of the next half message
  std::optional<Progress> progress_;
  GivenUpSchedule given_up_;
  CommitLogOffset given_up_pin_{INT64_MAX};  // No copy that is still checked lies before it.
  runtime::Condition many_unmarked_;
  runtime::Condition settled_;  // a half is no longer `ending`, or `reopening_` is over
  runtime::Mutex continuing_;   // one call of Continue or CheckGivenUp at a time
  bool reopening_ = false;      // a new half message is on its way into the log
};

}  // namespace rmq::broker
