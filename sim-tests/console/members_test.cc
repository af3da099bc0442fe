// What the Console says of a consumer group whose members subscribe differently. CONSOLE-112.
#include "console/desk.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// To each queue, so that some reach the member that does not select them.
void SendTagged(Scenario& s, const std::string& tag) {
  for (const int queue_id : {0, 1}) {
    const client::Message message{.topic = Scenario::kTopic, .body = Bytes::Copy(tag), .tags = tag};
    s.producer().Send(s.ctx(), message, {.queue = Scenario::Queue(queue_id)}).value();
  }
}

SIM_TEST(DifferentMembers, AreANoteWhileNothingWaits) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader one(s, {.group = "billing"}, nullptr, "paid");
  const Reader two(s, {.group = "billing"}, nullptr, "refunded||paid");
  desk.Watch(seconds(3));

  const Answer group = desk.Get("groups/billing");
  EXPECT_THAT(group.Each("findings", "code"), ElementsAre("subscriptions_differ"));
  EXPECT_EQ(group["level"], "info");
  EXPECT_EQ(group["consistent"], "false");
  EXPECT_EQ(group["why"],
            fmt::format("Members disagree about orders: {} subscribes to \"paid\", but "
                        "{} subscribes to \"paid || refunded\". Each message goes to "
                        "a member that selects it.",
                        one.id(), two.id()));
  EXPECT_THAT(group.Each("differences", "waiting"), ElementsAre("0"));
  EXPECT_THAT(group.Each("differences.0.filters.1.clientIds"), ElementsAre(two.id()));
}

SIM_TEST(DifferentMembers, TagsInAnotherOrderAreTheSame) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader one(s, {.group = "billing"}, nullptr, "paid || refunded");
  const Reader two(s, {.group = "billing"}, nullptr, "refunded||paid");
  desk.Watch(seconds(3));

  EXPECT_THAT(desk.Get("groups/billing").Each("findings", "code"), IsEmpty());
  EXPECT_THAT(desk.Get("groups/billing").Each("differences", "topic"), IsEmpty());
}

SIM_TEST(DifferentMembers, MessagesForAMemberThatHasLeftAreCounted) {
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"subscriptionGraceMillis", "600000"}}});
  s.Begin();
  Desk desk(s);
  const Reader one(s, {.group = "billing"}, nullptr, "paid");
  {
    const Reader two(s, {.group = "billing"}, nullptr, "refunded");
    s.SleepFor(seconds(3));
  }
  SendTagged(s, "refunded");
  desk.Watch(seconds(120));

  const Answer group = desk.Get("groups/billing");
  EXPECT_THAT(group.Each("findings", "code"), ElementsAre("subscriptions_differ"));
  EXPECT_EQ(group["level"], "warning");
  EXPECT_THAT(group["why"], HasSubstr("a former member subscribed to \"refunded\". The consumer "
                                      "group has 2 messages waiting"));
}

SIM_TEST(DifferentMembers, AnOrderedGroupThatWaitsIsNotCalledStuck) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader one(s, {.group = "billing", .orderly = true}, nullptr, "paid");
  const Reader two(s, {.group = "billing", .orderly = true}, nullptr, "paid || refunded");
  s.SleepFor(seconds(45));
  SendTagged(s, "refunded");
  desk.Watch(seconds(120));

  const Answer group = desk.Get("groups/billing");
  EXPECT_THAT(group.Each("findings", "code"), ElementsAre("subscriptions_differ"));
  EXPECT_EQ(group["level"], "warning");
  EXPECT_THAT(group["why"], HasSubstr("waits for another member in 1 queue."));
  EXPECT_THAT(group.Each("differences.0.blockedQueues"), testing::SizeIs(1));
}

SIM_TEST(DifferentMembers, AMessageIsFilteredOnlyIfNoMemberSelectsIt) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader one(s, {.group = "billing"}, nullptr, "paid");
  const Reader two(s, {.group = "billing"}, nullptr, "refunded");
  s.SleepFor(seconds(3));
  for (const char* tag : {"paid", "refunded", "shipped"}) SendTagged(s, tag);
  desk.Watch(seconds(60));

  const auto state_at = [&](int offset) {
    return desk.Get(fmt::format("messages/broker-a/orders/0/{}/life", offset))["groups.0.state"];
  };
  EXPECT_EQ(state_at(0), "consumed");
  EXPECT_EQ(state_at(1), "consumed");
  EXPECT_EQ(state_at(2), "filtered");
}

SIM_TEST(DifferentMembers, AreAnErrorAtApachesBroker) {
  sim::Machine& front = sim.AddMachine("front");
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"brokerIP1", front.ip().ToString()}}});
  sim::Process& relay = StartApacheFront(s, front);
  s.Begin();
  {
    Desk desk(s);
    const Reader one(s, {.group = "billing"}, nullptr, "paid");
    const Reader two(s, {.group = "billing"}, nullptr, "refunded");
    desk.Watch(seconds(40));

    const Answer group = desk.Get("groups/billing");
    EXPECT_EQ(group["level"], "error");
    EXPECT_THAT(group["why"],
                HasSubstr(two.id() + " subscribes to \"refunded\". Messages are skipped"));
  }
  sim.Kill(relay);
}

}  // namespace
}  // namespace rmq::simtest
