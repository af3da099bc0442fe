// What the clients of a simulated cluster do: producers that send numbered messages, consumer
// groups that take them, each on a machine of its own, with the client library that programs use.
// Everything they learn goes to the Oracle and to Promptness.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "client/client_options.h"
#include "client/consumer/push_options.h"
#include "client/message.h"
#include "client/producer/producer_options.h"
#include "harness/checkers/oracle.h"
#include "harness/checkers/promptness.h"
#include "harness/cluster/cluster.h"
#include "harness/workloads/conditions.h"
#include "sim/simulation.h"
#include "wire/remoting_command.h"

namespace rmq::client {
class Producer;
class PushConsumer;
struct SendResult;
}  // namespace rmq::client

namespace rmq::simtest {

struct WorkloadOptions {
  std::vector<std::string> topics = {"orders"};
  int producers = 2;
  bool all_ways_of_sending = false;          // else one message, and wait
  int sends_at_a_time = 1;                   // of a producer
  nanoseconds send_pause{milliseconds(20)};  // mean, between two of them
  bool some_delayed = false;                 // by a delay level of the brokers
  int max_body_bytes = 300;
  bool some_large = false;            // some single messages have more (SWARM-49)
  int concurrent_members = 2;         // of the group "concurrent"
  int orderly_members = 2;            // of the group "orderly"
  int broadcasting_members = 0;       // of the group "broadcasting"
  bool concurrent_wants_tag = false;  // else its group gets everything, as the other one
  // Instead: its members go from one of these to the next. The other groups have one that is always
  // true.
  std::vector<Condition> conditions;
  nanoseconds handling{0};      // mean time a listener takes
  int failing_one_in = 0;       // of a listener's calls; 0: none
  int32_t max_reconsume = -1;   // then a message is a dead letter; -1: as the library has it
  seconds persist_interval{5};  // between two commits of a consumer
  wire::HeaderType header_type = wire::HeaderType::kJson;
  // Limits of the client library.
  size_t max_async_count = client::ProducerOptions().max_async_count;
  // SendAsync joins messages, and waits so long for more. None: it does not.
  std::optional<milliseconds> batch_delay;
  int concurrency = client::PushConsumerOptions().concurrency;
  size_t max_cached_count = client::PushConsumerOptions().max_cached_count;
};

class Workload {
 public:
  Workload(Cluster& cluster, Oracle& oracle, WorkloadOptions options);
  Workload(const Workload&) = delete;
  Workload& operator=(const Workload&) = delete;

  void StartProducers();
  void StartConsumers();
  // Consumers take no time for a message from now on.
  void Heal() { healed_ = true; }
  // Producers finish what they are sending and end. Those that don't in time are I15.
  void StopProducers(Context& ctx, nanoseconds at_most);
  void StopConsumers(Context& ctx, nanoseconds at_most);
  // Ends them all at once.
  void KillClients();

  // --- faults ---
  // From now on two members of an orderly group may handle a queue at the same time: one of them
  // may have lost its lock without knowing.
  void LocksMayBeLost() { locks_are_good_ = false; }
  // When a producer begins its next request, if that is known already.
  std::optional<Tick> NextSend() const;
  int client_count() const { return static_cast<int>(clients_.size()); }
  void KillClient(int number);
  void RestartClient(int number);
  // Stops a client cleanly and starts its successor, `shift` after it has ended; with a negative
  // one, so long before it is told to.
  void ReplaceClient(Context& ctx, int number, nanoseconds shift);
  // Each member of a clustering group gets a successor, all at once. Both work until
  // StopFormerConsumers.
  void StartSuccessorsOfConsumers();
  void StopFormerConsumers();
  // Brokers may not learn that a member has left.
  void ConnectionsMayBeSilent() { connections_may_be_silent_ = true; }
  bool IsConsumer(int number) const {
    return clients_[static_cast<size_t>(number)].kind != Client::Kind::kProducer;
  }
  sim::Process* client(int number) { return clients_[static_cast<size_t>(number)].process; }
  sim::Machine& client_machine(int number) {
    return *clients_[static_cast<size_t>(number)].machine;
  }

  // In a world that has just been healed: the producers and groups that have lived through the
  // faults get a new message of each topic through, ORACLE-39. From now on listeners take no time.
  void CheckRevival(Context& ctx, nanoseconds at_most);
  // Whatever broker has taken messages of a topic takes some again: ORACLE-29. What is sent for
  // that is none of the workload's operations: a record needn't name it.
  void CheckSending(Context& ctx, nanoseconds at_most);
  // Restarts dead consumers and waits until every group has everything that was acked: I6.
  // With `adds_clock_doubt` it waits longer by what the brokers' wall clocks may be wrong.
  void DrainAndCheck(Context& ctx, nanoseconds at_most, bool adds_clock_doubt = false);
  // Starts the producers, which connect and then rest for `rest`. After that they send one request
  // each 200 ms, so that pulls wait for messages, and Promptness is told of each.
  void BeginCalm(nanoseconds rest);
  // Tells the oracle which groups must not get a message, or need not.
  void TellWhoWants(const MessageId& id, const client::Message& message);
  Promptness& promptness() { return promptness_; }
  const WorkloadOptions& options() const { return options_; }

  const std::vector<std::string>& topics() const { return options_.topics; }
  // Those whose offsets the brokers keep.
  std::vector<std::string> groups() const;

 private:
  struct Client {
    enum class Kind { kProducer, kConcurrent, kOrderly, kBroadcasting } kind = Kind::kProducer;
    int number = 0;  // among its kind
    int life = 0;
    sim::Machine* machine = nullptr;
    sim::Process* process = nullptr;
    bool was_killed = false;

    bool orderly() const { return kind == Kind::kOrderly; }
    bool broadcasting() const { return kind == Kind::kBroadcasting; }
    std::string group() const;  // of a consumer
    // Who is owed every message: its group, or itself.
    std::string audience() const;
  };
  void AddClient(Client::Kind kind, int number);
  void Start(Client& client);
  client::ClientOptions ClientOptions(std::string_view group) const;
  void Produce(Context& ctx, runtime::Runtime& runtime, const Client& self);
  // What a producer sends at one occasion.
  struct Operation {
    // Numbers of ways to send; any other is: one message, and wait.
    static constexpr uint64_t kBatch = 5;
    static constexpr uint64_t kAsync = 6;
    static constexpr uint64_t kOneway = 7;

    uint64_t way = 0;
    std::vector<MessageId> ids;  // empty: nothing is sent
    std::vector<client::Message> messages;
    int32_t delay_level = 0;
    nanoseconds pause{0};  // until the next one

    std::string ToString() const;
  };
  using Places = std::set<std::pair<std::string, std::string>>;  // topics, each with a name
  static constexpr const char* kTag = "tag";
  static constexpr int kPrices = 21;  // 0: none

  // workload_probes.cc. A probe is named "<sender>?<number>".
  Operation MakeProbe(const std::string& sender, const std::string& topic);
  void ProbeWhenAsked(Context& ctx, runtime::Log& log, client::Producer& producer,
                      const Client& self);
  void ProbeUntilEmpty(Context& ctx, const Places& places, nanoseconds at_most);

  Operation DrawOperation(const Client& self, int& next);
  void Carry(Context& ctx, runtime::Log& log, client::Producer& producer,
             const Operation& operation);
  void Sent(runtime::Log& log, const std::vector<MessageId>& ids, int32_t delay_level, Tick began,
            const Result<client::SendResult>& sent);
  void Consume(Context& ctx, runtime::Runtime& runtime, const Client& self);
  void Subscribe(client::PushConsumer& consumer, const Client& self, size_t turn) const;
  void AwaitEnd(Context& ctx, sim::Process& process, Tick deadline);
  void StopKind(Context& ctx, bool producers, nanoseconds at_most);
  client::ConsumeResult HandleInTurn(Context& ctx, runtime::Log& log, const Client& self,
                                     std::span<const client::MessagePtr> messages,
                                     const MessageQueue& queue);
  void TellOfFailure(const Client& self, const client::MessageExt& message);
  client::ConsumeResult Handle(Context& ctx, runtime::Log& log, const Client& self,
                               std::span<const client::MessagePtr> messages,
                               const MessageQueue& queue);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const WorkloadOptions options_;
  Promptness promptness_;
  bool healed_ = false;
  bool calm_ = false;
  Tick rest_until_;
  int probe_count_ = 0;
  Places unproved_places_;  // brokers, for CheckSending
  Places mute_;             // producers, for CheckRevival
  Places deaf_;             // audiences, for CheckRevival
  bool locks_are_good_ = true;
  struct InHand {
    int member = 0;
    MessageId message;
    Tick since;
  };
  std::map<MessageQueue, InHand> in_hand_;  // of the orderly group
  std::vector<Client> clients_;
  std::vector<sim::Process*> former_consumers_;
  bool connections_may_be_silent_ = false;
  std::map<int, Tick> next_sends_;  // by producer; may lie in the past
};

}  // namespace rmq::simtest
