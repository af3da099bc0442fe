// SendOutcomes answers sends and counts them: those that the SendProcessor refuses, and those that
// the store has decided. One executor. Rules: spec/wire/broker.md.
#pragma once

#include <forward_list>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/cluster/table_changes.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/guard/guard.h"
#include "broker/intake/message_intake.h"
#include "broker/stats/stats.h"
#include "broker/tables/stored_bytes.h"
#include "remoting/dispatcher.h"
#include "remoting/memory_share.h"
#include "runtime/mutex.h"
#include "wire/request_run.h"
#include "wire/send_answers.h"

namespace rmq::broker {

class Deduplicator;
class SendOutcomes;

struct TakenSend {
  wire::Send* send = nullptr;
  MessageType type = MessageType::kNormal;
  bool makes_topic = false;
  bool has_usual_answer = false;  // once it is decided
  std::string_view recall_handle;
  // For the Deduplicator.
  struct {
    uint64_t key = 0;
    uint64_t number = 0;  // in RecentSends; 0: it has no entry
    milliseconds window{};
    bool is_suspect = false;  // An earlier send has its key.
    bool is_repeat = false;   // It has that send's answer, and is not stored.
  } dedup;
};

// A run of sends between its arrival and its last answer. It owns all that its views point to.
struct TakenSends final : store::PutRun {
  TakenSends(SendOutcomes& own_outcomes, ConnectionPtr from, wire::SendRun run, Tick now);
  void Decided(std::span<store::PutView> decided) override;
  std::string& NewText() { return texts.emplace_front(); }
  // The user of one of `sends`, or empty.
  [[nodiscard]] std::string_view SenderOf(const wire::Send& send) const {
    const auto index = static_cast<size_t>(&send - sends.requests().data());
    return index < senders.size() ? senders[index] : std::string_view();
  }

  SendOutcomes& outcomes;
  const ConnectionPtr connection;
  wire::SendRun sends;
  Guard::Senders senders;
  const Tick arrived;
  std::optional<remoting::MemoryShare::Charge> charge;  // for its small sends
  bool is_in_flight = false;             // Its undecided sends count against storedByteLimits.
  Deduplicator* deduplicator = nullptr;  // set if a send is to a topic with a dedup.window
  // These two have the same length.
  std::vector<TakenSend> taken;
  std::vector<store::PutView> puts;
  std::string properties;                             // of the messages that are stored as sent
  std::forward_list<store::MessageToStore> messages;  // the others
  std::forward_list<std::string> texts;
};

SendRefusal RefusalOfMissingTopic(std::string_view topic);

class SendOutcomes {
 public:
  // As for the SendProcessor.
  SendOutcomes(const LocalBroker& self, const MessageIntake& intake, TableChanges& changes,
               Stats& stats, StoredBytes& stored_bytes, remoting::Dispatcher& dispatcher)
      : self_(self),
        intake_(intake),
        changes_(changes),
        stats_(stats),
        stored_bytes_(stored_bytes),
        dispatcher_(dispatcher) {}

  void Refuse(const TakenSends& run, const wire::Send& send, SendRefusal refusal);
  // The answer to a request whose header has a fault.
  wire::RemotingCommand RefusalOfUnreadable(const wire::RemotingCommand& request,
                                            const Error& fault);

  // The puts of `run` go to the store now.
  void Expect(TakenSends& run);
  void Decided(TakenSends& run, std::span<store::PutView> puts);
  [[nodiscard]] size_t expected_count() const { return expected_count_; }
  // Until none is expected, at most until the deadline of `ctx`.
  void WaitForAll(Context& ctx);

 private:
  const wire::SendAnswers& answers();
  void AddInFlight(const TakenSends& run, std::span<const TakenSend> sends, int64_t sign);
  [[nodiscard]] std::optional<SendRefusal> RefusalOf(const TakenSends& run, const wire::Send& send,
                                                     const store::PutView& put) const;
  void ReplyOnItsOwn(const TakenSends& run, const TakenSend& taken,
                     const wire::SendAnswers::Place& place);

  const LocalBroker& self_;
  const MessageIntake& intake_;
  TableChanges& changes_;
  Stats& stats_;
  StoredBytes& stored_bytes_;
  remoting::Dispatcher& dispatcher_;
  std::optional<wire::SendAnswers> answers_;
  size_t expected_count_ = 0;
  runtime::Condition answered_;
};

}  // namespace rmq::broker
