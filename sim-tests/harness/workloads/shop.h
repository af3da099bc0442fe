// Shop is a program that sends timed messages, recalls some, and sends others in transactions. It
// is killed every few seconds, and may stay away; its OrderBook outlives it, as a database would.
// SWARM-17, SWARM-45.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "client/consumer/pull_consumer.h"
#include "harness/checkers/order_book.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/cluster.h"
#include "harness/workloads/bystander.h"
#include "harness/workloads/sale_channel.h"

namespace rmq::simtest {

// Longer than any timer of the Shop waits.
inline constexpr hours kBeyondFarTimers{52 * 24};

class Shop {
 public:
  Shop(Cluster& cluster, Oracle& oracle);
  Shop(const Shop&) = delete;
  Shop& operator=(const Shop&) = delete;

  // Starts the program, and kills and starts it again until `ctx` ends. Its timers and its doubts
  // about transactions last up to `longest_wait`.
  void Run(Context& ctx, milliseconds longest_wait);
  // Starts the program anew, if it has ever run.
  void Restart();
  // Sells for two seconds, each with a deadline, and returns when that is over: ORACLE-18.
  void SellInCalm(Context& ctx);
  // Most starts of the program use gRPC. Only `broker` gets the topic, as a proxy would choose
  // among several. REQUIRES: before Run.
  void UseProxies(const Fleet& proxies, int broker);
  // From now on the program uses remoting.
  void LeaveProxies();
  // Some timers wait for hours or weeks (SWARM-60).
  void AddFarTimers() { has_far_timers_ = true; }
  bool HasFarTimerAt(int broker) const { return brokers_with_far_timer_.contains(broker); }
  // From now on the program only answers the brokers' questions.
  void StopSelling() { sells_ = false; }
  void Kill() { program_.Kill(); }
  // Waits for what is owed, in a healed world, and checks what has come. Meanwhile it resumes the
  // transactions that brokers have given up, and sets clocks forward that were set back.
  void CheckAll(Context& ctx, nanoseconds at_most);
  // Sets the brokers' clocks ahead in steps, until all far timers are due, and checks them:
  // ORACLE-82. The clocks stay ahead. REQUIRES: after CheckAll.
  void CheckFarTimers(Context& ctx, nanoseconds at_most);

 private:
  struct Sale;
  void Work(Context& ctx, runtime::Runtime& runtime);
  std::unique_ptr<SaleChannel> MakeChannel(runtime::Runtime& runtime,
                                           client::ClientInstance& seller);
  void SendTimed(Context& ctx, SaleChannel& channel, Sale& sale);
  void SendInTransaction(Context& ctx, SaleChannel& channel, const Sale& sale);
  OrderBook::Order& AddOrder(const Sale& sale, OrderBook::Order order);
  void Acknowledged(const Sale& sale, Tick began, const client::SendResult& sent);
  void CheckRightToGiveUp(int broker, const client::MessageExt& given_up);
  client::TransactionState StateOf(const MessageId& id);
  WallTime TimeAt(int broker, milliseconds from_now);
  void SetClocksAhead(nanoseconds step);
  Result<OrderBook::Shown> Look(Context& ctx, client::ClientInstance& client,
                                client::PullConsumer& reader);
  Result<void> ResumeGivenUp(Context& ctx, client::ClientInstance& client,
                             client::PullConsumer& reader, int broker);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  OrderBook book_;
  Bystander program_;
  const Fleet* proxies_ = nullptr;
  std::optional<int> only_broker_;
  milliseconds longest_wait_{0};
  bool sells_ = true;
  bool calm_ = false;
  bool has_far_timers_ = false;
  int sales_ = 0;
  std::vector<Interval> absences_;  // of the program
  std::set<int> brokers_with_topic_;
  std::set<int> brokers_with_far_timer_;
  std::set<std::string> resumed_;  // offset ids in TRANS_CHECK_MAX_TIME_TOPIC
};

}  // namespace rmq::simtest
