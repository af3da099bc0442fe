// The Producers of a Workload send each kind of message that a topic allows, by the client library
// or by gRPC. SWARM-4, SWARM-17.
//
// producers.cc draws what is sent, producer_sends.cc sends it, and producer_probes.cc has the
// checks of a healed cluster.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/consumer/pull_consumer.h"
#include "client/producer/transaction_producer.h"
#include "harness/model/waiting_rule.h"
#include "harness/workloads/grpc_producer.h"
#include "harness/workloads/scene.h"

namespace rmq::simtest {

class Producers {
 public:
  explicit Producers(Scene& scene);

  // The main function of a producer. It returns when its process is told to stop.
  void Run(Context& ctx, runtime::Runtime& runtime, const Program& self);
  // Producers that start from now on connect, and then send nothing until this time.
  void RestUntil(Tick until) { rest_until_ = until; }
  // In the quiet phase they send timers and transactions only from now on. Those of the first two
  // seconds have deadlines, which are over after five. ORACLE-18.
  void AllowWaitingInCalm() { waiting_from_ = sim_.Now(); }
  // When a producer begins its next request, if that is known already.
  [[nodiscard]] std::optional<Tick> NextSend() const;

  // The functions below are called on fibers of the test process, in a healed cluster.

  // The producers on these machines, and the audiences of Scene::deaf, get a new message of each
  // topic through. ORACLE-39.
  void CheckRevival(Context& ctx, const std::vector<sim::Machine*>& running, nanoseconds at_most);
  // Each broker that has taken messages of a topic takes some again, and each proxy takes one.
  // A message of a wrong type is refused. ORACLE-29.
  void CheckSending(Context& ctx, nanoseconds at_most);
  // Waits until each timed message and transaction that is owed is in its queue. Meanwhile it
  // answers checks, resumes the transactions that were given up, and sets wrong clocks ahead.
  // REQUIRES: no producer runs.
  void CheckWaitingMessages(Context& ctx, nanoseconds at_most);
  // Answers the brokers' checks of transactions until `ctx` ends.
  void AnswerChecks(Context& ctx, client::ClientInstance& client);
  // The last check of a run: sets the brokers' clocks ahead until the far timers come. ORACLE-82.
  void CheckFarTimers(Context& ctx, nanoseconds at_most);
  [[nodiscard]] bool HasFarTimerAt(int broker) const { return waiting_.HasFarTimerAt(broker); }

 private:
  enum class Kind : uint8_t { kPlain, kTimed, kTransaction };
  // kGivenUp is a send whose caller does not wait for the response.
  enum class Way : uint8_t { kAndWait, kBatch, kAsync, kOneway, kGivenUp };

  // What a producer sends at one occasion.
  struct Operation {
    const TopicPlan* topic = nullptr;
    Kind kind = Kind::kPlain;
    Way way = Way::kAndWait;
    bool by_grpc = false;
    bool has_message_group = false;
    bool has_selector = false;
    uint64_t place = 0;  // chooses the message group, the queue, the lite topic and light queues
    int32_t delay_level = 0;
    bool is_repeated = false;    // with the same id
    bool is_undone = false;      // recalled, or rolled back
    bool is_variant = false;     // a moment instead of a delay; an outcome that is unknown at first
    milliseconds wait{0};        // of the timer, or until the outcome is known
    milliseconds work{0};        // until the recall or the repeat, or of the local transaction
    std::vector<MessageId> ids;  // empty: nothing is sent
    std::vector<client::Message> messages;
    nanoseconds pause{0};  // until the next one

    [[nodiscard]] std::string ToString() const;
  };
  // The clients of one process.
  struct Clients {
    client::ClientInstance& instance;
    std::unique_ptr<client::Producer> producer;
    // By topic, after which a proxy names its producer group. Each side answers for the other.
    std::map<std::string, std::unique_ptr<client::TransactionProducer>> transactions;
    std::unique_ptr<GrpcProducer> grpc;  // may be null

    [[nodiscard]] runtime::Log& log() const { return instance.runtime().log(); }
    void Close(Context& ctx);
  };
  // A local transaction. It outlives its producer, as in a database.
  struct Outcome {
    Tick known_from;
    bool is_committed = false;
    bool is_final = false;  // A broker was told.
  };
  using Places = Scene::Places;
  using SendResults = std::vector<Result<client::SendResult>>;
  static constexpr int kPrices = 21;  // 0: none

  // producers.cc
  [[nodiscard]] bool Takes(const TopicPlan& topic, Kind kind) const;
  [[nodiscard]] std::vector<const TopicPlan*> TopicsFor(Kind kind) const;
  [[nodiscard]] bool HasDeadlines() const;
  Operation DrawOperation(const Program& self, int& next);
  void DrawKind(uint64_t object, Operation& operation);
  void DrawTimes(uint64_t object, Operation& operation);
  void DrawWay(uint64_t object, Operation& operation);
  void AddMessage(Operation& operation, const MessageId& id, MessageChoices choices);
  void PerhapsResetConnections(const Program& self);

  // producer_sends.cc
  Clients Open(client::ClientInstance& instance, client::ProducerOptions options,
               std::optional<size_t> first_proxy);
  void Carry(Context& ctx, Clients& clients, const Operation& operation);
  void SendAsync(Clients& clients, const Operation& operation);
  void SendAndFollowUp(Context& ctx, Clients& clients, const Operation& operation);
  SendResults SendByLibrary(Context& ctx, Clients& clients, const Operation& operation,
                            const client::SendRequest* repeatable);
  SendResults SendByGrpc(Context& ctx, Clients& clients, const Operation& operation);
  bool Recall(Context& ctx, Clients& clients, const Operation& operation,
              const std::string& handle);
  void SendInTransaction(Context& ctx, Clients& clients, const Operation& operation);
  client::TransactionState StateOf(const MessageId& id);
  bool Sent(runtime::Log& log, const Operation& operation, size_t number, Tick began,
            const Result<client::SendResult>& sent);

  // producer_probes.cc. A probe is named "<sender>?<number>".
  Operation MakeProbe(const std::string& sender, const TopicPlan& topic, bool by_grpc = false);
  void ProbeWhenAsked(Context& ctx, Clients& clients, const Program& self);
  void ProbeUntilEmpty(Context& ctx, const Places& places, nanoseconds at_most,
                       std::optional<size_t> proxy = {});
  void CheckWrongTypesAreRefused(Context& ctx);
  Result<void> ReadAndResume(Context& ctx, client::ClientInstance& admin,
                             client::PullConsumer& reader);
  std::vector<WaitingRule::Owed> Missing(Tick since);

  Scene& scene_;
  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  WaitingRule& waiting_;
  const ProducerPlan& plan_;
  Tick rest_until_;
  std::optional<Tick> waiting_from_;
  int probe_count_ = 0;
  Places unproved_places_;          // brokers, for CheckSending
  Places mute_;                     // senders that have to get a probe through
  std::map<int, Tick> next_sends_;  // by producer; may lie in the past
  std::map<MessageId, Outcome> outcomes_;
  std::set<MessageId> unwanted_;   // timers and transactions that no consumer group has to read
  std::set<std::string> resumed_;  // offset message ids in TRANS_CHECK_MAX_TIME_TOPIC
  sim::Machine* prober_ = nullptr;
};

}  // namespace rmq::simtest
