// The leases of a push consumer whose connections come and go, as behind a load balancer. In each
// test the consumer works on its messages for two leases, while another member of its group polls.
#include <array>

#include "proxy/holders.h"
#include "scenarios/proxy_scenario.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

class SlowConsumer : public ProxyScenario {
 public:
  using ProxyScenario::ProxyScenario;

  // Java's client waits 3 s longer than its poll.
  Result<proxy::Received> Poll(std::string attempt_id = {}, milliseconds poll = seconds(1)) {
    Context call = ctx().WithTimeout(poll + seconds(3));
    return first->Receive(
        call,
        {.group = kGroup, .topic = kTopic, .poll = poll, .attempt_id = std::move(attempt_id)});
  }
  void Get(const std::string& body, std::string attempt_id = {}) {
    Put(Order(body));
    EXPECT_THAT(BodiesIn(Poll(std::move(attempt_id)).value()), ElementsAre(body));
  }
  void HangUp() {
    first->HangUp();
    SleepFor(milliseconds(500));
  }
  // What the other member gets meanwhile.
  std::vector<std::string> Work(bool hangs_up = false) {
    std::vector<std::string> bodies;
    for (Tick end = ctx().Now() + minutes(2); ctx().Now() < end;) {
      first->Heartbeat(limited).value();
      if (hangs_up) HangUp();
      for (std::string& body : BodiesIn(Take(*second, seconds(10)))) {
        bodies.push_back(std::move(body));
      }
    }
    return bodies;
  }
};

// PROXY-24, as behind nginx.
SIM_TEST(ProxyLeases, LastThoughEachCallHasAConnectionOfItsOwn) {
  SlowConsumer s(ctx, sim);
  s.Get("slow");
  s.HangUp();
  EXPECT_THAT(s.Work(/*hangs_up=*/true), IsEmpty());
}

// PROXY-24, as at a restart of HAProxy.
SIM_TEST(ProxyLeases, LastThoughAHeldPollIsCut) {
  SlowConsumer s(ctx, sim);
  s.MakeOrderlyGroup();
  s.Get("slow");
  runtime::TaskGroup balancer(ctx);
  balancer.Spawn("restart", [&](Context& own) {
    own.SleepFor(seconds(1)).value();
    s.first->Disconnect();
  });
  EXPECT_FALSE(s.Poll({}, seconds(20)).has_value());
  balancer.Wait();
  EXPECT_THAT(s.Work(), IsEmpty());
}

// PROXY-25.
SIM_TEST(ProxyLeases, OfTheLastAnswerAloneEndWithAResetConnection) {
  SlowConsumer s(ctx, sim);
  s.Get("kept");
  s.Get("unconfirmed");
  s.first->Disconnect();
  EXPECT_THAT(s.Work(), ElementsAre("unconfirmed"));
}

// PROXY-25. A client that has given a connection up polls on a new one.
SIM_TEST(ProxyLeases, AreNotConfirmedByAPollOnAnotherConnection) {
  SlowConsumer s(ctx, sim);
  s.Get("kept");
  s.Get("unconfirmed");
  proxy::TestClient reconnected(sim.runtime(), {.address = s.proxies->address(0), .id = "first"});
  EXPECT_THAT(s.Take(reconnected, seconds(1), std::nullopt).messages, IsEmpty());
  s.first->Disconnect();
  EXPECT_THAT(s.Work(), ElementsAre("unconfirmed"));
}

// PROXY-25. A consumer whose cache is full does not poll.
SIM_TEST(ProxyLeases, AreConfirmedByACallAfterTheDeadlineOfTheirPoll) {
  SlowConsumer s(ctx, sim);
  s.Get("slow");
  s.SleepFor(seconds(10));
  s.first->Heartbeat(s.limited).value();
  s.first->Disconnect();
  EXPECT_THAT(s.Work(), IsEmpty());
}

// PROXY-25.
SIM_TEST(ProxyLeases, AreRenewedAgainWhenAnAckShowsThatTheirAnswerHasArrived) {
  SlowConsumer s(ctx, sim);
  s.Put(s.Order("quick"));
  s.Put(s.Order("slow"));
  const proxy::Received both = s.Poll().value();
  ASSERT_THAT(both.messages, SizeIs(2));
  s.first->Disconnect();
  s.SleepFor(seconds(10));
  ASSERT_EQ(s.first->Ack(s.limited, s.kGroup, both.messages[0]), v2::OK);
  EXPECT_THAT(s.Work(), IsEmpty());
}

// PROXY-25.
SIM_TEST(ProxyLeases, OfAnAnswerThatComesAfterItsDeadlineAloneEnd) {
  SlowConsumer s(ctx, sim);
  s.Get("kept");
  s.Put(s.Order("late"));
  sim.Clog(s.proxies->machine(0), sim.test_machine(), seconds(5));
  EXPECT_FALSE(s.Poll().has_value());
  EXPECT_THAT(s.Poll().value().messages, IsEmpty());
  EXPECT_THAT(s.Work(), ElementsAre("late"));
}

// PROXY-25. The answer was lost between a load balancer and the client.
SIM_TEST(ProxyLeases, OfAnAnswerWhoseAttemptIsRepeatedAloneEnd) {
  SlowConsumer s(ctx, sim);
  s.Get("kept", "attempt-1");
  s.HangUp();
  s.Get("lost", "attempt-2");
  s.HangUp();
  EXPECT_THAT(s.Poll("attempt-2").value().messages, IsEmpty());
  EXPECT_THAT(s.Work(/*hangs_up=*/true), ElementsAre("lost"));
}

// PROXY-25.
SIM_TEST(ProxyLeases, OfAPopWhoseAnswerFromTheBrokerIsLostAloneEnd) {
  SlowConsumer s(ctx, sim);
  s.Get("kept");
  runtime::TaskGroup fault(ctx);
  fault.Spawn("cut", [&](Context& own) {
    own.SleepFor(seconds(1)).value();
    sim.network().Cut(s.machine(), s.proxies->machine(0));
    EXPECT_TRUE(s.Send(own, "lost", Scenario::Queue()));
    own.SleepFor(milliseconds(500)).value();
    sim.network().ResetConnections(s.machine(), s.proxies->machine(0));
    sim.network().Heal();
  });
  EXPECT_THAT(s.Poll({}, seconds(3)).value().messages, IsEmpty());
  fault.Wait();
  EXPECT_THAT(s.Work(), ElementsAre(testing::StartsWith("lost")));
}

// --- the table of holders alone ---

class HoldersOfAClient {
 public:
  HoldersOfAClient(sim::Simulation& sim, proxy::HolderLimits limits)
      : holders(sim.runtime().clock(), minutes(1), limits) {}

  // Returns the number of the holder.
  uint64_t Deliver(int32_t message) {
    const proxy::HolderPtr holder = holders.Lend(client, "broker-a");
    holders.Answered(client, holder, {.session = 1, .stream = message},
                     std::array{Handle(message)});
    return holder->number();
  }
  void Ack(int32_t message) { holders.Settled(client, Handle(message)); }
  [[nodiscard]] std::vector<uint64_t> Listed() const {
    std::vector<uint64_t> numbers;
    for (const proxy::HolderPtr& holder : holders.Of(client)) numbers.push_back(holder->number());
    return numbers;
  }

  proxy::Client client;
  proxy::Holders holders;

 private:
  static wire::ReceiptHandle Handle(int32_t message) {
    return {.broker_name = "broker-a", .commit_log_offset = message};
  }
};

// PROXY-26.
SIM_TEST(ProxyHolders, ServeAgainOnceTheirMessagesAreSettled) {
  HoldersOfAClient s(sim, {});
  const uint64_t slow = s.Deliver(1);
  const uint64_t quick = s.Deliver(2);
  s.Ack(2);
  s.Ack(2);
  EXPECT_THAT(s.Listed(), ElementsAre(slow));
  EXPECT_EQ(s.Deliver(3), quick);
}

// PROXY-26. The acks go to another proxy.
SIM_TEST(ProxyHolders, AreSharedAtTheLimitAndRenewedUntilNoLeaseCanBeLeft) {
  HoldersOfAClient s(sim, {.holders_of_a_pool = 2});
  const uint64_t oldest = s.Deliver(1);
  const uint64_t newer = s.Deliver(2);
  EXPECT_EQ(s.Deliver(3), oldest);
  s.Ack(3);
  EXPECT_THAT(s.Listed(), ElementsAre(newer, oldest));
  ctx.SleepFor(hours(3) + seconds(1)).value();
  s.holders.RemoveLapsed();
  EXPECT_THAT(s.Listed(), IsEmpty());
}

// PROXY-26.
SIM_TEST(ProxyHolders, StayRenewedIfTheirMessagesFindNoRoomInTheTable) {
  HoldersOfAClient s(sim, {.deliveries = 1});
  s.Deliver(1);
  const uint64_t unlisted = s.Deliver(2);
  s.Ack(1);
  s.Ack(2);
  EXPECT_THAT(s.Listed(), ElementsAre(unlisted));
}

}  // namespace
}  // namespace rmq::simtest
