// Consumer groups whose members differ: the rules of spec/wire/members.md.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <list>
#include <string>
#include <vector>

#include "broker/broker_for_test.h"
#include "broker/pop/pop_for_test.h"
#include "wire/client_bodies.h"
#include "wire/json_bean.h"
#include "wire/operator_field.h"
#include "wire/stats_bodies.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;
using Bodies = std::vector<std::string>;

constexpr const char* kRetries = "%RETRY%G";

// A member of the group G, with a connection of its own.
class TestMember : public TestClient {
 public:
  TestMember(PopDesk& desk, sim::Simulation& sim, std::string id)
      : TestClient(desk.ctx, sim), broker_(desk.broker), id_(std::move(id)) {}

  void Subscribe(std::string_view filter, std::string_view topic = "T") {
    wire::HeartbeatData heartbeat = ConsumerHeartbeat(id_, "G", topic, filter, ++version_);
    wire::ConsumerData& consumer = heartbeat.consumer_data_set[0];
    consumer.consume_type = type;
    consumer.message_model = model;
    consumer.subscription_data_set[0].expression_type = filter.contains('=') ? "SQL92" : "TAG";
    consumer.subscription_data_set[0].class_filter_mode = uses_filter_servers;
    if (reads_retries)
      consumer.subscription_data_set.push_back({.sub_string = "*", .topic = kRetries});
    EXPECT_EQ(CodeOf(broker_, HeartbeatRequest(heartbeat)), ResponseCode::kSuccess);
  }
  void Unregister() {
    Ask(broker_,
        RawRequest(RequestCode::kUnregisterClient, {{"clientID", id_}, {"consumerGroup", "G"}}));
  }
  void LockQueue(RequestCode code = RequestCode::kLockBatchMq) {
    RemotingCommand lock = wire::MakeRequest(code);
    lock.body = Bytes::Copy(wire::ToJson(wire::LockBatchRequestBody{
        .client_id = id_, .consumer_group = "G", .mq_set = {{"T", "broker-a", 0}}}));
    Ask(broker_, std::move(lock));
  }
  void UnlockQueue() { LockQueue(RequestCode::kUnlockBatchMq); }
  // Pulls queue 0 from `next` on, as a push consumer does: without its filter.
  Bodies Pull(const std::string& topic = "T") {
    last =
        Ask(broker_, PullRequestOf({.topic = topic, .offset = next, .with_subscription = false}));
    if (last.ext_fields.Find("nextBeginOffset").has_value()) next = Number(last, "nextBeginOffset");
    return BodiesOf(last);
  }
  void Commit(const std::string& topic = "T") {
    EXPECT_EQ(CodeOf(broker_, CommitRequest("G", topic, 0, next)), ResponseCode::kSuccess);
  }
  void TakeQueue(const std::string& topic = "T") {
    next = Committed(*this, broker_, "G", topic, 0);
  }

  std::vector<std::string> ListMembers() {
    const RemotingCommand list =
        Ask(broker_, RawRequest(RequestCode::kGetConsumerListByGroup, {{"consumerGroup", "G"}}));
    return wire::FromJson<wire::GetConsumerListByGroupResponseBody>(list.body)
        .value()
        .consumer_id_list;
  }
  // All that it has not had of the retry queue.
  Bodies PullRetries() {
    const int64_t in_topic = next;
    TakeQueue(kRetries);
    Bodies bodies = Pull(kRetries);
    Commit(kRetries);
    next = in_topic;
    return bodies;
  }

  wire::ConsumeType type = wire::ConsumeType::kActively;
  wire::MessageModel model = wire::MessageModel::kClustering;
  bool uses_filter_servers = false;
  bool reads_retries = true;
  int64_t next = 0;
  RemotingCommand last;

 private:
  TestBroker& broker_;
  std::string id_;
  int64_t version_ = 0;
};

// An old member that selects the tag A, and a new one that selects A and B.
struct Rollout : PopDesk {
  Rollout(Context& context, sim::Simulation& sim, KeyValues keys = {})
      : PopDesk(context, sim, std::move(keys)), old(*this, sim, "old"), fresh(*this, sim, "new") {
    old.Subscribe("A");
    fresh.Subscribe("A || B");
  }

  // Each body begins with its tag, up to a digit.
  void PutAll(const Bodies& bodies, const std::string& more = {}) {
    for (const std::string& body : bodies) {
      Put(body, Property("TAGS", body.substr(0, body.find_first_of("0123456789"))) + more);
    }
  }
  int64_t Offset(const std::string& topic = "T") {
    return Committed(client, broker, "G", topic, 0);
  }
  wire::ConsumeStats Stats() {
    return wire::FromJson<wire::ConsumeStats>(
               Ask(RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "G"}})).body)
        .value();
  }
  std::vector<wire::TopicDifference> Differences() {
    return Stats().differences.value_or(std::vector<wire::TopicDifference>());
  }
  Bodies DeadLetters() { return VisibleBodies(client, broker, "%DLQ%G"); }
  void Restart() {
    Wait(seconds(1));
    KillAndStart();
    old.Disconnect(broker);
    fresh.Disconnect(broker);
  }

  TestMember old;
  TestMember fresh;
};

// CURSOR-9, MEMBERS-9. The old member has passed B1 at a broker of store format 5.
SIM_TEST(DifferingMembers, AMemberThatIsAheadGoesBackForAFilterWithoutAShare) {
  Rollout desk(ctx, sim);
  desk.PutAll({"A0", "B1", "A2"});
  desk.old.Commit();
  desk.Wait(seconds(1));
  ASSERT_TRUE(desk.broker.StopAndWait(ctx));
  EditSavedTable(desk.broker, "owedMessages",
                 R"({"owed":[{"group":"G","offsets":[1],"queueId":0,"topic":"T"}]})");
  ASSERT_TRUE(desk.broker.StartAndWait(ctx));
  desk.Restart();
  desk.old.Subscribe("A");
  desk.old.next = 3;
  for (int i = 0; i < 2; ++i) desk.old.Pull();
  desk.old.Commit();
  desk.fresh.Subscribe("A || B");
  desk.fresh.TakeQueue();
  EXPECT_THAT(desk.fresh.Pull(), testing::Contains("B1"));
}

// MEMBERS-8.
SIM_TEST(DifferingMembers, NewMessagesDoNotWaitForASetThatANewMasterHasNotHeardOf) {
  Rollout desk(ctx, sim);
  desk.old.Pull();
  desk.fresh.Pull();
  desk.PutAll({"A0"});
  const bool is_old_first = !desk.old.Pull().empty();
  desk.Restart();
  TestMember& second = is_old_first ? desk.fresh : desk.old;
  second.Subscribe(is_old_first ? "A || B" : "A");
  second.TakeQueue();
  second.Pull();
  desk.PutAll({"A1"});
  EXPECT_THAT(second.Pull(), ElementsAre("A1"));
}

// MEMBERS-6.
SIM_TEST(DifferingMembers, DivideTheQueuesAmongThoseWithTheSameFilters) {
  Rollout desk(ctx, sim);
  TestMember other(desk, sim, "other");
  other.Subscribe("A");
  EXPECT_THAT(desk.old.ListMembers(), ElementsAre("old", "other"));
  EXPECT_THAT(desk.fresh.ListMembers(), ElementsAre("new"));
  desk.old.LockQueue();
  EXPECT_THAT(desk.fresh.ListMembers(), ElementsAre("new", "old", "other"));
}

// MEMBERS-7.
SIM_TEST(DifferingMembers, EachPullTheirOwnMessagesAndNoneTwice) {
  Rollout desk(ctx, sim);
  desk.PutAll({"A0", "B1", "C2", "A3", "B4", "A5"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0", "A3", "A5"));
  desk.old.Commit();
  EXPECT_EQ(desk.Offset(), 0);
  desk.old.TakeQueue();
  EXPECT_EQ(desk.old.next, 6);
  desk.fresh.TakeQueue();
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B1", "B4"));
  desk.fresh.Commit();
  EXPECT_EQ(desk.Offset(), 6);
  EXPECT_EQ(desk.old.asked(RequestCode::kConsumeMessageDirectly), 0U);
  EXPECT_THAT(Dropped(desk.client, desk.broker), IsEmpty());
}

// MEMBERS-7.
SIM_TEST(DifferingMembers, ACanaryGetsItsPartOfTheLoadAndNoMore) {
  constexpr int32_t kQueueCount = 16;
  Rollout desk(ctx, sim);
  desk.Ask(CreateTopicRequest("T", kQueueCount));
  std::list<TestMember> others;
  for (const char* id : {"o1", "o2"}) others.emplace_back(desk, sim, id).Subscribe("A");
  const auto pull_all = [&](TestMember& member) {
    size_t count = 0;
    for (int32_t id = 0; id < kQueueCount; ++id) {
      count += BodiesOf(member.Ask(desk.broker,
                                   PullRequestOf({.queue_id = id, .with_subscription = false})))
                   .size();
    }
    return count;
  };
  pull_all(desk.old);
  pull_all(desk.fresh);
  for (int32_t id = 0; id < kQueueCount; ++id) desk.Put("A", Property("TAGS", "A"), id);
  const size_t of_canary = pull_all(desk.fresh);
  EXPECT_THAT(of_canary, testing::AllOf(testing::Ge(3U), testing::Le(5U)));
  EXPECT_EQ(of_canary + pull_all(desk.old), kQueueCount);
}

// MEMBERS-8, MEMBERS-17.
SIM_TEST(DifferingMembers, GetWhatASetHasLeftAsRetriesThatUseNoAttempt) {
  Rollout desk(ctx, sim);
  desk.PutAll({"A0", "A1", "B2"});
  desk.old.Pull();
  desk.old.next = 1;
  desk.old.Commit();
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B2"));
  desk.fresh.Commit();
  desk.old.Unregister();
  desk.Wait(seconds(2));
  EXPECT_EQ(desk.Offset(), 3);
  EXPECT_THAT(desk.fresh.PullRetries(), ElementsAre("A1"));
  EXPECT_EQ(FirstPulled(desk.fresh.last).reconsume_times, 0);
  desk.PutAll({"A3"});
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("A3"));
  desk.fresh.Commit();
  desk.Wait(seconds(62));
  EXPECT_THAT(desk.Differences(), IsEmpty());
  EXPECT_THAT(Dropped(desk.client, desk.broker), IsEmpty());
}

// MEMBERS-8: Java's lite pull consumer reads no retries.
SIM_TEST(DifferingMembers, ThatReadNoRetriesGoBackForWhatASetHasLeft) {
  Rollout desk(ctx, sim);
  desk.fresh.reads_retries = false;
  desk.fresh.Subscribe("A || B");
  desk.PutAll({"A0", "A1"});
  desk.old.Pull();
  desk.old.next = 1;
  desk.old.Commit();
  EXPECT_THAT(desk.fresh.Pull(), IsEmpty());
  desk.old.Unregister();
  desk.Wait(seconds(2));
  desk.fresh.Commit();
  EXPECT_THAT(desk.fresh.Pull(), IsEmpty());
  EXPECT_EQ(desk.fresh.last.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("A1"));
}

// MEMBERS-8: its members divide the queues by hand, or hang.
SIM_TEST(DifferingMembers, GetTheMessagesOfASetThatDoesNotReadTheQueue) {
  Rollout desk(ctx, sim);
  desk.PutAll({"A0"});
  Bodies retries;
  for (int round = 0; round < 6; ++round) {
    EXPECT_THAT(desk.fresh.Pull(), IsEmpty());
    retries.append_range(desk.fresh.PullRetries());
    desk.Wait(seconds(10));
  }
  EXPECT_THAT(retries, ElementsAre("A0"));
}

// MEMBERS-9.
SIM_TEST(DifferingMembers, OneThatChangesItsSetGetsWhatItHasPassed) {
  Rollout desk(ctx, sim);
  TestMember other(desk, sim, "other");
  other.Subscribe("A");
  desk.PutAll({"A0", "B1", "A2"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0", "A2"));
  desk.old.Subscribe("A || B");
  desk.old.Commit();
  desk.fresh.TakeQueue();
  EXPECT_EQ(desk.fresh.next, 0);
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  EXPECT_THAT(desk.old.PullRetries(), ElementsAre("B1"));
}

// MEMBERS-9, seed 9130000007. The member has the offset of the set that it has left.
SIM_TEST(DifferingMembers, OneThatFoundsASetBeforeItsFirstPullGetsWhatThatSetTakesOver) {
  Rollout desk(ctx, sim);
  desk.fresh.Subscribe("B");
  desk.PutAll({"A0", "B1"});
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B1"));
  desk.fresh.Commit();
  desk.old.Unregister();
  TestMember late(desk, sim, "late");
  late.Subscribe("B");
  late.TakeQueue();
  late.Subscribe("A || B");
  EXPECT_THAT(late.Pull(), IsEmpty());
  EXPECT_THAT(late.PullRetries(), testing::Contains("A0"));
}

// MEMBERS-9. It comes back to its first set with the offset of the other one.
SIM_TEST(DifferingMembers, OneThatTakesAQueueInAnotherSetAndReturnsGetsWhatItHasPassed) {
  Rollout desk(ctx, sim);
  TestMember other(desk, sim, "other");
  other.Subscribe("A");
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  desk.PutAll({"A0", "B1"});
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B1"));
  desk.fresh.Commit();
  desk.old.Subscribe("A || B");
  desk.old.TakeQueue();
  desk.old.Subscribe("A");
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  EXPECT_THAT(desk.old.PullRetries(), ElementsAre("A0"));
}

// MEMBERS-7, BROKER-ADMIN-15.
SIM_TEST(DifferingMembers, AllFollowAReset) {
  Rollout desk(ctx, sim);
  desk.PutAll({"A0", "B1"});
  for (TestMember* member : {&desk.old, &desk.fresh}) {
    EXPECT_THAT(member->Pull(), SizeIs(1));
    member->Commit();
  }
  desk.Ask(RawRequest(RequestCode::kInvokeBrokerToResetOffset,
                      {{"topic", "T"}, {"group", "G"}, {"timestamp", "0"}, {"isForce", "true"}}));
  Bodies again;
  for (TestMember* member : {&desk.old, &desk.fresh}) {
    member->Commit();
    EXPECT_THAT(member->Pull(), IsEmpty());
    again.append_range(member->Pull());
  }
  EXPECT_THAT(again, testing::UnorderedElementsAre("A0", "B1"));
}

// MEMBERS-11.
SIM_TEST(DifferingMembers, GetNoRetryOfAFilterThatWasRolledBack) {
  Rollout desk(ctx, sim);
  desk.fresh.Unregister();
  desk.Ask(CreateTopicRequest("U", 1));
  for (const auto& [topic, tag] : {std::pair("T", "B"), {"U", "A"}, {"T", "A"}}) {
    Send(desk.client, desk.broker,
         {.topic = kRetries,
          .body = std::string(topic) + tag,
          .properties = Property("RETRY_TOPIC", topic) + Property("TAGS", tag)});
  }
  desk.Wait(seconds(62));
  EXPECT_THAT(desk.old.PullRetries(), ElementsAre("TA"));
  EXPECT_EQ(Dropped(desk.client, desk.broker), (DropCounts{{"no_member_selects", 2}}));
}

// MEMBERS-1.
SIM_TEST(DifferingMembers, TheOrderOfTagsIsNoDifference) {
  Rollout desk(ctx, sim);
  EXPECT_THAT(desk.Differences(), SizeIs(1));
  desk.old.Subscribe("B||A");
  EXPECT_THAT(desk.Differences(), IsEmpty());
}

// MEMBERS-1: containers may give two members one client id.
SIM_TEST(DifferingMembers, MayHaveOneClientId) {
  Rollout desk(ctx, sim);
  desk.fresh.Unregister();
  TestMember twin(desk, sim, "old");
  twin.Subscribe("C");
  desk.PutAll({"A0", "C1"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0"));
  EXPECT_THAT(twin.Pull(), ElementsAre("C1"));
}

// MEMBERS-5: "Aa" and "BB" have the same hash, and clients drop the tag that they did not ask for.
SIM_TEST(DifferingMembers, AreToldApartByTheirTagsAndNotByTheHashes) {
  Rollout desk(ctx, sim);
  desk.old.Subscribe("Aa");
  desk.fresh.Subscribe("BB");
  desk.PutAll({"Aa0", "BB1"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("Aa0"));
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("BB1"));
}

// MEMBERS-5.
SIM_TEST(DifferingMembers, MayHaveSqlFilters) {
  Rollout desk(ctx, sim);
  desk.old.Subscribe("region = 'eu'");
  desk.fresh.Subscribe("region = 'us'");
  desk.PutAll({"A0"}, Property("region", "asia"));
  desk.PutAll({"A1"}, Property("region", "us"));
  desk.PutAll({"A2"}, Property("region", "eu"));
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A2"));
  desk.old.Commit();
  desk.fresh.TakeQueue();
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("A1"));
}

// MEMBERS-7, MEMBERS-9.
SIM_TEST(DifferingMembers, KeepTheirSharesThroughARestart) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1"});
  desk.old.Pull();
  desk.old.Commit();
  desk.Restart();
  desk.PutAll({"B2", "A3"});
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  EXPECT_EQ(desk.old.last.response_code(), ResponseCode::kSubscriptionNotLatest);
  desk.old.Commit();
  desk.old.Subscribe("A");
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A3"));
  desk.old.Commit();
  desk.fresh.Subscribe("A || B");
  desk.fresh.TakeQueue();
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B0", "B2"));
}

// BROKER-53, seed 9120000063. After a loss the member was sent back to the other set's position,
// and then asked for its own again and again.
SIM_TEST(DifferingMembers, GoOnAtTheirOwnPositionsAfterALoss) {
  Rollout desk(ctx, sim, {{"acceptDataLoss", "true"}});
  desk.PutAll({"B0", "A1"});
  desk.old.Pull();
  desk.old.Commit();
  desk.old.Disconnect(desk.broker);
  desk.old.Subscribe("A");
  desk.PutAll({"A2"});
  desk.old.TakeQueue();
  desk.old.Pull();
  EXPECT_NE(desk.old.last.response_code(), ResponseCode::kPullOffsetMoved);
}

// MEMBERS-3, MEMBERS-4.
SIM_TEST(DifferingMembers, AreKnownAfterARestartBeforeTheirHeartbeats) {
  Rollout desk(ctx, sim);
  desk.Restart();
  desk.PutAll({"A0", "B1", "A2"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0"));
  desk.old.Subscribe("A");
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  desk.fresh.Subscribe("A || B");
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A2"));
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B1"));
}

// MEMBERS-4.
SIM_TEST(DifferingMembers, OfABroadcastingGroupEachGetTheirOwnAndAreOwedNothing) {
  Rollout desk(ctx, sim);
  desk.old.model = desk.fresh.model = wire::MessageModel::kBroadcasting;
  desk.fresh.Subscribe("B");
  desk.old.Subscribe("A");
  desk.PutAll({"A0", "B1"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0"));
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B1"));
  EXPECT_THAT(desk.Differences(), IsEmpty());
}

// BROKER-33: the member that has named the newest subscription is rolled back.
SIM_TEST(DifferingMembers, LeaveNoSubscriptionBehind) {
  Rollout desk(ctx, sim, {{"subscriptionGraceMillis", "0"}});
  desk.fresh.Subscribe("B");
  desk.fresh.Unregister();
  desk.Wait(seconds(2));
  desk.PutAll({"A0", "B1"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0"));
}

// MEMBERS-2, MEMBERS-16, MEMBERS-17.
SIM_TEST(DifferingMembers, AFilterOutlastsItsMemberForTheGraceTime) {
  Rollout desk(ctx, sim);
  desk.fresh.Disconnect(desk.broker);
  desk.PutAll({"B0", "A1"});
  const auto consume_for = [&](int count) {
    for (int second = 0; second < count; ++second) {
      desk.old.Pull();
      desk.old.Commit();
      desk.Wait(seconds(1));
    }
  };
  consume_for(55);
  EXPECT_EQ(desk.Offset(), 0);
  EXPECT_THAT(desk.Differences(),
              ElementsAre(wire::TopicDifference{
                  .topic = "T",
                  .filters = {{.expression = "A", .member_count = 1, .client_ids = {"old"}},
                              {.expression = "A || B"}},
                  .owed_count = 1}));
  EXPECT_THAT(Dropped(desk.client, desk.broker), IsEmpty());
  consume_for(10);
  EXPECT_EQ(desk.Offset(), 2);
  EXPECT_EQ(Dropped(desk.client, desk.broker), (DropCounts{{"no_member_selects", 1}}));
}

// MEMBERS-2.
SIM_TEST(DifferingMembers, AGroupThatHasStoppedStartsWithoutItsFormerFilter) {
  Rollout desk(ctx, sim);
  desk.old.Subscribe("A || B");
  desk.old.Unregister();
  desk.fresh.Unregister();
  desk.old.Subscribe("A");
  EXPECT_THAT(desk.Differences(), IsEmpty());
}

// MEMBERS-7.
SIM_TEST(DifferingMembers, AllFollowAnOperatorsCommit) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1"});
  desk.old.Pull();
  RemotingCommand skip = CommitRequest("G", "T", 0, 2);
  skip.ext_fields.Set(wire::kByOperatorField, "true");
  desk.Ask(std::move(skip));
  EXPECT_EQ(desk.Offset(), 2);
  EXPECT_THAT(desk.fresh.Pull(), IsEmpty());
  EXPECT_EQ(desk.fresh.next, 2);
}

// MEMBERS-10: the new members are the first that lock.
SIM_TEST(OrderedMembers, BeginBeforeWhatTheirSetsHaveLeft) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A1"));
  desk.old.LockQueue();
  desk.old.Commit();
  desk.old.Pull();
  EXPECT_EQ(desk.old.next, 0);
  EXPECT_EQ(desk.Offset(), 0);
}

// MEMBERS-10.
SIM_TEST(OrderedMembers, WaitBeforeAMessageForAnother) {
  Rollout desk(ctx, sim);
  desk.old.LockQueue();
  desk.PutAll({"A0", "B1", "A2"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0"));
  desk.old.Commit();
  const Tick began = ctx.Now();
  const RemotingCommand held = desk.old.Ask(
      desk.broker, PullRequestOf({.offset = 1, .suspend_ms = 15'000, .with_subscription = false}));
  EXPECT_EQ((ctx.Now() - began) / seconds(1), 3);
  EXPECT_EQ(held.response_code(), ResponseCode::kPullRetryImmediately);
  EXPECT_EQ(Number(held, "nextBeginOffset"), 1);
  EXPECT_THAT(desk.Differences().at(0).blocked_queue_ids, ElementsAre(0));
  desk.fresh.TakeQueue();
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B1", "A2"));
  EXPECT_THAT(desk.Differences().at(0).blocked_queue_ids, IsEmpty());
}

// MEMBERS-10.
SIM_TEST(OrderedMembers, WaitOnceAndThenMakeDeadLetters) {
  Rollout desk(ctx, sim, {{"maxWaitForMemberMillis", "20000"}});
  desk.old.LockQueue();
  desk.PutAll({"B0", "A1"});
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  desk.Wait(seconds(19));
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  desk.Wait(seconds(2));
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A1"));
  desk.PutAll({"B2", "A3"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A3"));
  EXPECT_THAT(desk.DeadLetters(), ElementsAre("B0", "B2"));
}

// MEMBERS-10, seed 37390640075.
SIM_TEST(OrderedMembers, StayOrderedBetweenTwoHoldersOfTheirLocks) {
  Rollout desk(ctx, sim);
  desk.old.LockQueue();
  desk.old.UnlockQueue();
  desk.Wait(seconds(1));
  desk.PutAll({"A0", "B1", "A2"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0"));
}

// MEMBERS-10, MEMBERS-16: a tag is removed.
SIM_TEST(OrderedMembers, ReportWhatTheyHaveWaitedForInVain) {
  Rollout desk(ctx, sim, {{"subscriptionGraceMillis", "5000"}});
  desk.old.LockQueue();
  desk.PutAll({"B0", "A1", "B2"});
  desk.fresh.Unregister();
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  desk.Wait(seconds(7));
  desk.PutAll({"B3"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A1"));
  EXPECT_EQ(Dropped(desk.client, desk.broker), (DropCounts{{"no_member_selects", 2}}));
}

// MEMBERS-13.
SIM_TEST(DifferingMembers, AreNotServedByFilterServers) {
  Rollout desk(ctx, sim);
  const auto pull_of_filter_server = [&] {
    RemotingCommand pull = PullRequestOf({.group = "FILTERSRV_CONSUMER"});
    pull.ext_fields.Set("sysFlag", wire::kPullHasSubscriptionFlag | wire::kPullAtFilterServerFlag);
    pull.ext_fields.Set("proxyFrowardClientId", "filtersrv");
    return desk.Ask(std::move(pull)).response_code();
  };
  EXPECT_EQ(pull_of_filter_server(), ResponseCode::kPullNotFound);
  desk.old.uses_filter_servers = true;
  desk.old.Subscribe("region = 'eu'");
  EXPECT_EQ(pull_of_filter_server(), ResponseCode::kServiceNotAvailable);
  desk.fresh.Subscribe("region = 'eu'");
  EXPECT_EQ(pull_of_filter_server(), ResponseCode::kPullNotFound);
}

// MEMBERS-13. The commit of a member could not end the owed messages that a Filter Server pulled.
SIM_TEST(DifferingMembers, PullAtTheBrokerUntilNothingIsOwed) {
  Rollout desk(ctx, sim);
  const auto pull_of_filter_server = [&](const std::string& group) {
    RemotingCommand pull = PullRequestOf({.group = group});
    pull.ext_fields.Set("sysFlag", wire::kPullHasSubscriptionFlag | wire::kPullAtFilterServerFlag);
    pull.ext_fields.Set("proxyFrowardClientId", "filtersrv");
    return desk.Ask(std::move(pull)).response_code();
  };
  desk.PutAll({"B0"});
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  EXPECT_EQ(pull_of_filter_server("G"), ResponseCode::kServiceNotAvailable);
  desk.old.Subscribe("A || B");
  EXPECT_EQ(pull_of_filter_server("G"), ResponseCode::kServiceNotAvailable);
  EXPECT_EQ(pull_of_filter_server("FILTERSRV_CONSUMER"), ResponseCode::kSuccess);
  desk.old.uses_filter_servers = desk.fresh.uses_filter_servers = true;
  desk.old.Subscribe("TAGS = 'B'");
  desk.fresh.Subscribe("TAGS = 'B'");
  EXPECT_EQ(pull_of_filter_server("FILTERSRV_CONSUMER"), ResponseCode::kServiceNotAvailable);
}

// POP-19: the new member has left B0 unacknowledged, and is rolled back.
SIM_TEST(PoppingMembers, GoOnBehindAMessageWhoseFilterIsGone) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0"}, Property("__SHARDINGKEY", "x"));
  EXPECT_THAT(desk.PopBodies({.exp = "A || B", .order = true}), ElementsAre("B0"));
  desk.PutAll({"A1"}, Property("__SHARDINGKEY", "x"));
  desk.fresh.Unregister();
  desk.Wait(seconds(11));
  EXPECT_THAT(desk.PopBodies({.exp = "A", .order = true}), IsEmpty());
  desk.Wait(seconds(52));
  EXPECT_THAT(desk.PopBodies({.exp = "A", .order = true}), ElementsAre("A1"));
  EXPECT_EQ(Dropped(desk.client, desk.broker), (DropCounts{{"no_member_selects", 1}}));
}

// POP-19.
SIM_TEST(PoppingMembers, GoOnInALightQueueBehindAMessageWhoseFilterIsGone) {
  Rollout desk(ctx, sim, {{"enableLmq", "true"}, {"enableMultiDispatch", "true"}});
  const std::string light = "%LMQ%a";
  desk.PutAll({"B0", "A1"},
              Property("__SHARDINGKEY", "x") + Property("INNER_MULTI_DISPATCH", light));
  const auto pop = [&](const std::string& filter) {
    desk.old.Subscribe(filter, light);
    return desk.PopBodies({.topic = light, .max_msg_nums = 1, .exp = filter, .order = true});
  };
  EXPECT_THAT(pop("A || B"), ElementsAre("B0"));
  desk.Wait(seconds(11));
  EXPECT_THAT(pop("A"), IsEmpty());
  desk.Wait(seconds(62));
  EXPECT_THAT(pop("A"), ElementsAre("A1"));
  EXPECT_EQ(Dropped(desk.client, desk.broker), (DropCounts{{"no_member_selects", 1}}));
}

// MEMBERS-15.
SIM_TEST(PoppingMembers, LeaveAMessageForTheOneThatSelectsIt) {
  Rollout desk(ctx, sim);
  desk.PutAll({"A0", "B1", "C2", "A3"});
  EXPECT_THAT(desk.PopBodies({.exp = "A"}), ElementsAre("A0", "A3"));
  EXPECT_EQ(desk.Differences().at(0).owed_count, 1);
  const auto is_told = [&](const std::string& filter) {
    const wire::NotificationRequestHeader asked{.consumer_group = "G", .topic = "T", .exp = filter};
    return desk.Ask(wire::MakeRequest(RequestCode::kNotification, asked))
               .ext_fields.Find("hasMsg") == "true";
  };
  EXPECT_FALSE(is_told("A"));
  EXPECT_TRUE(is_told("A || B"));
  desk.Restart();
  EXPECT_THAT(desk.PopBodies({.exp = "A"}), IsEmpty());
  const std::vector<TestDelivery> got = desk.Pop({.exp = "A || B"});
  ASSERT_THAT(got, SizeIs(1));
  EXPECT_EQ(got[0].body, "B1");
  EXPECT_EQ(got[0].reconsume_times, 0);
}

// MEMBERS-15, seed 762463143139.
SIM_TEST(PoppingMembers, GetAMessageAgainThatLiesInFrontOfAnOwedOne) {
  Rollout desk(ctx, sim);
  desk.PutAll({"A0", "B1"}, Property("__SHARDINGKEY", "x"));
  EXPECT_THAT(desk.PopBodies({.exp = "A", .order = true}), ElementsAre("A0"));
  desk.Wait(seconds(11));
  EXPECT_THAT(desk.PopBodies({.exp = "A", .order = true}), ElementsAre("A0"));
}

// MEMBERS-15.
SIM_TEST(PoppingMembers, HoldBackOnlyTheMessageGroupOfAnOwedMessage) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1"}, Property("__SHARDINGKEY", "x"));
  desk.PutAll({"A2"}, Property("__SHARDINGKEY", "y"));
  EXPECT_THAT(desk.PopBodies({.exp = "A", .order = true}), ElementsAre("A2"));
  EXPECT_THAT(desk.PopBodies({.exp = "A", .order = true}), IsEmpty());
  EXPECT_THAT(desk.PopBodies({.exp = "A || B", .order = true}), ElementsAre("B0", "A1"));
}

// MEMBERS-16, seed 9120097. The tags Aa and BB have the same hash.
SIM_TEST(PoppingMembers, ReportNoDropOfAMessageWhoseTagHasOnlyCollided) {
  Rollout desk(ctx, sim);
  desk.old.Subscribe("BB");
  desk.fresh.Subscribe("BB");
  desk.PutAll({"BB0"}, Property("__SHARDINGKEY", "x"));
  const std::vector<TestDelivery> first = desk.Pop({.exp = "BB", .order = true});
  ASSERT_THAT(first, SizeIs(1));
  desk.PutAll({"Aa1"}, Property("__SHARDINGKEY", "x"));
  EXPECT_THAT(desk.PopBodies({.exp = "BB", .order = true}), IsEmpty());
  desk.fresh.Subscribe("C");
  desk.Ack(first[0]);
  EXPECT_THAT(desk.PopBodies({.exp = "BB", .order = true}), IsEmpty());
  EXPECT_EQ(Dropped(desk.client, desk.broker), DropCounts());
}

// MEMBERS-5. A new member may read before its first heartbeat has reached this broker.
SIM_TEST(PoppingMembers, LeaveAMessageThoughNoHeartbeatHasNamedTheirFilter) {
  Rollout desk(ctx, sim);
  desk.old.Subscribe("A || B");
  desk.PutAll({"A0", "B1", "C2"});
  EXPECT_THAT(desk.PopBodies({.exp = "A"}), ElementsAre("A0"));
  EXPECT_THAT(desk.PopBodies({.exp = "B||A"}), ElementsAre("B1"));
}

// MEMBERS-5.
SIM_TEST(DifferingMembers, APullWhoseFilterNoHeartbeatHasNamedPassesNothingOfTheOthers) {
  Rollout desk(ctx, sim);
  desk.old.Subscribe("A || B");
  desk.PutAll({"A0", "B1", "A2"});
  const RemotingCommand pulled = desk.Ask(PullRequestOf({.subscription = "A"}));
  EXPECT_THAT(BodiesOf(pulled), ElementsAre("A0"));
  EXPECT_EQ(Number(pulled, "nextBeginOffset"), 1);
}

// MEMBERS-7. A member's pull may overtake its heartbeat.
SIM_TEST(DifferingMembers, APullWithAnotherFilterThanItsSetWaitsForTheHeartbeat) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1"});
  desk.old.Pull();
  EXPECT_EQ(desk.fresh.CodeOf(desk.broker, PullRequestOf({.subscription = "A"})),
            ResponseCode::kSubscriptionNotLatest);
}

// MEMBERS-15, MEMBERS-16.
SIM_TEST(PoppingMembers, DoNotWaitForeverForAMemberThatNeverPops) {
  Rollout desk(ctx, sim, {{"maxWaitForMemberMillis", "20000"}});
  desk.PutAll({"B0", "A1"}, Property("__SHARDINGKEY", "x"));
  const Tick began = ctx.Now();
  EXPECT_THAT(desk.PopBodies({.poll_time = 30'000, .exp = "A", .order = true}), ElementsAre("A1"));
  EXPECT_GE(ctx.Now() - began, seconds(19));
  EXPECT_EQ(Dropped(desk.client, desk.broker), (DropCounts{{"no_member_selects", 1}}));
}

}  // namespace
}  // namespace rmq::broker
