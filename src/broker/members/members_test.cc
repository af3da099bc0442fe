// Consumer groups whose members differ: the rules of spec/wire/members.md.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/broker_for_test.h"
#include "broker/pop/pop_for_test.h"
#include "broker/tables/owed_messages.h"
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

  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     RemotingCommand request) override {
    if (request.request_code() != RequestCode::kConsumeMessageDirectly) return;
    sent.push_back(BodiesOf(request).at(0));
    RemotingCommand response =
        wire::MakeResponse(request, listener.empty() ? ResponseCode::kRequestCodeNotSupported
                                                     : ResponseCode::kSuccess);
    response.body = Bytes::Copy(R"({"consumeResult":)" + listener + "}");
    connection->Reply(request, std::move(response));
  }

  wire::ConsumeType type = wire::ConsumeType::kActively;
  wire::MessageModel model = wire::MessageModel::kClustering;
  bool uses_filter_servers = false;
  std::string listener = R"("CR_SUCCESS")";  // Empty: it does not know the request.
  Bodies sent;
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
  void MakePushConsumer() {
    fresh.type = wire::ConsumeType::kPassively;
    fresh.Subscribe("A || B");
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
  int64_t Lag() {
    const wire::OffsetWrapper offsets = Stats().offset_table.at({"T", "broker-a", 0});
    return offsets.broker_offset - offsets.consumer_offset;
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

// MEMBERS-4, MEMBERS-6, MEMBERS-7, MEMBERS-17.
SIM_TEST(DifferingMembers, TheNextOwnerOfAQueueGetsWhatWasPassedAndNothingElse) {
  Rollout desk(ctx, sim);
  desk.PutAll({"A0", "B1", "C2", "A3", "B4", "A5"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0", "A3", "A5"));
  desk.old.Commit();
  EXPECT_EQ(desk.Offset(), 1);
  EXPECT_EQ(desk.Lag(), 2);
  EXPECT_THAT(desk.Differences(),
              ElementsAre(wire::TopicDifference{
                  .topic = "T",
                  .filters = {{.expression = "A", .member_count = 1, .client_ids = {"old"}},
                              {.expression = "A || B", .member_count = 1, .client_ids = {"new"}}},
                  .owed_count = 2}));

  desk.old.Unregister();
  desk.PutAll({"A6"});
  desk.fresh.TakeQueue();
  desk.fresh.Commit();
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B1", "B4", "A6"));
  EXPECT_EQ(desk.Offset(), 1);  // It may yet fail with them.
  desk.fresh.Commit();
  EXPECT_EQ(desk.Offset(), 7);
  desk.Wait(seconds(62));
  EXPECT_THAT(desk.Differences(), IsEmpty());
  EXPECT_THAT(Dropped(desk.client, desk.broker), IsEmpty());
}

// MEMBERS-7.
SIM_TEST(DifferingMembers, AnotherOldMemberDoesNotConsumeTheQueueAgain) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1", "A2"});
  desk.old.Pull();
  desk.old.Commit();
  TestMember other(desk, sim, "other");
  other.Subscribe("A");
  other.TakeQueue();
  EXPECT_THAT(other.Pull(), IsEmpty());
  other.Commit();
  EXPECT_EQ(other.next, 3);
  EXPECT_EQ(desk.Offset(), 0);
}

// MEMBERS-7: the commit of one member says nothing of what another one has pulled.
SIM_TEST(DifferingMembers, APulledMessageStaysOwedUntilItsMemberCommits) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1"});
  desk.old.Pull();
  desk.old.Commit();
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B0"));
  desk.old.Commit();
  EXPECT_EQ(desk.Offset(), 0);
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
  desk.old.Commit();
  EXPECT_EQ(desk.Offset(), 1);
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

// MEMBERS-3, MEMBERS-4, MEMBERS-6.
SIM_TEST(DifferingMembers, AreKnownAfterARestartBeforeTheirHeartbeats) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1"});
  desk.old.Pull();
  desk.Restart();
  desk.PutAll({"B2", "A3"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A3"));
  desk.old.Commit();
  EXPECT_EQ(desk.Offset(), 0);
  desk.fresh.Subscribe("A || B");
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B0", "B2"));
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

// MEMBERS-2, MEMBERS-16.
SIM_TEST(DifferingMembers, AFilterOutlastsItsMemberForTheGraceTime) {
  Rollout desk(ctx, sim);
  desk.fresh.Disconnect(desk.broker);
  desk.PutAll({"B0", "A1"});
  desk.Wait(seconds(55));
  desk.old.Pull();
  desk.old.Commit();
  desk.Wait(seconds(2));
  EXPECT_EQ(desk.Offset(), 0);
  EXPECT_THAT(Dropped(desk.client, desk.broker), IsEmpty());
  desk.Wait(seconds(6));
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

// MEMBERS-6.
SIM_TEST(DifferingMembers, AreOwedNothingBeforeAReset) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1"});
  desk.old.Pull();
  desk.old.Commit();
  RemotingCommand skip = CommitRequest("G", "T", 0, 2);
  skip.ext_fields.Set(wire::kByOperatorField, "true");
  desk.Ask(std::move(skip));
  desk.MakePushConsumer();
  desk.old.Commit();
  desk.Wait(seconds(5));
  EXPECT_EQ(desk.Offset(), 2);
  EXPECT_THAT(desk.fresh.sent, IsEmpty());
}

// MEMBERS-6, HA-43.
SIM_TEST(OwedMessages, HoldBackTheOffsetsThatASlaveHasTaken) {
  ConsumerOffsets at_master(sim.runtime().clock());
  ConsumerOffsets at_slave(sim.runtime().clock());
  OwedMessages owed(at_master, sim.runtime().clock());
  const OwedChange change{.add = {{.queue = {"G", "T", 0}, .offsets = {4}}}};
  owed.Apply(owed.Encode(change).json, {}).value();
  at_slave.Commit("G", "T", 0, QueueOffset{9});
  at_slave.Commit("G", "T", 1, QueueOffset{9});
  owed.RaiseOffsetsToThoseOfSlave(at_slave.UnloggedToJson()).value();
  EXPECT_EQ(at_master.Find("G", "T", 0), QueueOffset{4});
  EXPECT_EQ(at_master.Find("G", "T", 1), QueueOffset{9});
}

// MEMBERS-6, MEMBERS-12: a full table empties again.
SIM_TEST(OwedMessages, OfADeletedGroupAreForgotten) {
  Rollout desk(ctx, sim, {{"maxOwedMessages", "10"}});
  desk.PutAll({"B0"});
  desk.old.Pull();
  desk.Ask(RawRequest(RequestCode::kDeleteSubscriptionGroup, {{"groupName", "G"}}));
  desk.Wait(seconds(2));
  desk.old.Subscribe("A");
  desk.PutAll({"B1"});
  desk.old.Pull();
  EXPECT_THAT(Dropped(desk.client, desk.broker), IsEmpty());
  EXPECT_EQ(desk.Differences().at(0).owed_count, 1);
}

// MEMBERS-6, META-4: the group's record waits for a NameServer that does not respond (POP-25).
SIM_TEST(OwedMessages, OfAGroupWithoutARecordOutlastARestart) {
  PopDesk desk(ctx, sim, {{"namesrvAddr", "10.9.9.9:9876"}});
  desk.Ask(CreateTopicRequest(kRetries, 1));
  desk.Put("B0", Property("TAGS", "B"));
  TestMember old(desk, sim, "old");
  TestMember fresh(desk, sim, "new");
  old.Subscribe("A");
  fresh.Subscribe("B");
  EXPECT_THAT(old.Pull(), IsEmpty());
  desk.KillAndStart();
  desk.Wait(seconds(2));
  const RemotingCommand groups =
      desk.Ask(wire::MakeRequest(RequestCode::kGetAllSubscriptionGroupConfig));
  ASSERT_FALSE(groups.body.text().contains(R"("G")"));

  fresh.Disconnect(desk.broker);
  fresh.type = wire::ConsumeType::kPassively;
  fresh.Subscribe("B");
  desk.Wait(seconds(5));
  EXPECT_THAT(fresh.sent, ElementsAre("B0"));
}

// BROKER-51: after a power cut the table's file may be ahead of the log.
SIM_TEST(OwedMessages, BeyondTheEndOfTheQueueAreForgottenBeforeTheBrokerServes) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "B1"});
  ASSERT_TRUE(desk.broker.StopAndWait(ctx));
  EditSavedTable(desk.broker, "owedMessages",
                 R"({"owed":[{"group":"G","offsets":[1,2,3],"queueId":0,"topic":"T"}]})");
  ASSERT_TRUE(desk.broker.StartAndWait(ctx));
  desk.broker.Kill();
  desk.broker.disk().CutPowerLosingEverythingPending();
  const std::string durable = SavedTable(desk.broker, "owedMessages");
  EXPECT_THAT(wire::FromJsonFile<OwedChange>(durable).value().add.at(0).offsets, ElementsAre(1));
}

// MEMBERS-8.
SIM_TEST(OwedDelivery, SendsToAPushConsumerThatOwnsNoQueue) {
  Rollout desk(ctx, sim);
  desk.MakePushConsumer();
  desk.fresh.listener = "0";  // as Go's client writes CR_SUCCESS
  desk.PutAll({"B0", "A1", "B2"});
  desk.old.Pull();
  desk.old.Commit();
  desk.Wait(seconds(1));
  EXPECT_THAT(desk.fresh.sent, ElementsAre("B0", "B2"));
  EXPECT_EQ(desk.Offset(), 3);
  desk.Restart();
  desk.MakePushConsumer();
  desk.Wait(seconds(40));
  EXPECT_THAT(desk.fresh.sent, SizeIs(2));
}

// MEMBERS-8, MEMBERS-11.
SIM_TEST(OwedDelivery, RetriesAFailedMessageOnlyAtAMemberThatSelectsIt) {
  Rollout desk(ctx, sim);
  desk.MakePushConsumer();
  desk.fresh.listener = R"("CR_LATER")";
  desk.PutAll({"B0"});
  desk.old.Pull();
  desk.old.Commit();
  desk.Wait(seconds(12));
  EXPECT_EQ(desk.Offset(), 1);
  desk.fresh.listener = R"("CR_SUCCESS")";
  desk.old.next = 0;
  EXPECT_THAT(desk.old.Pull(kRetries), IsEmpty());
  desk.old.Commit(kRetries);
  desk.Wait(seconds(1));
  EXPECT_THAT(desk.fresh.sent, ElementsAre("B0", "B0"));
  EXPECT_EQ(desk.Offset(kRetries), 1);
}

// MEMBERS-8.
SIM_TEST(OwedDelivery, KeepsWhatAMemberRefusesAndPauses) {
  Rollout desk(ctx, sim);
  desk.MakePushConsumer();
  desk.fresh.listener.clear();
  desk.PutAll({"B0", "B1"});
  desk.old.Pull();
  desk.old.Commit();
  desk.Wait(seconds(50));
  EXPECT_THAT(desk.fresh.sent, ElementsAre("B0"));
  EXPECT_EQ(desk.Offset(), 0);
  desk.fresh.listener = R"("CR_SUCCESS")";
  desk.Wait(seconds(45));
  EXPECT_THAT(desk.fresh.sent, ElementsAre("B0", "B0", "B1"));
}

// MEMBERS-8.
SIM_TEST(OwedDelivery, SendsNothingFromATopicThatCannotBeRead) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0"});
  desk.old.Pull();
  desk.Ask(CreateTopicRequest("T", 2, /*perm=*/2));
  desk.MakePushConsumer();
  desk.Wait(seconds(40));
  EXPECT_THAT(desk.fresh.sent, IsEmpty());
}

// MEMBERS-9.
SIM_TEST(OwedDelivery, SendsAMemberBackThatHasChangedItsFilter) {
  Rollout desk(ctx, sim);
  desk.PutAll({"A0", "B1", "A2"});
  desk.old.Pull();
  desk.old.Commit();
  desk.old.Subscribe("A || B");
  EXPECT_THAT(desk.old.Pull(), IsEmpty());
  desk.old.Commit();
  desk.Wait(seconds(1));
  desk.old.Pull();
  EXPECT_EQ(desk.old.last.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_THAT(desk.old.Pull(), ElementsAre("B1"));
  desk.old.Commit();
  EXPECT_EQ(desk.Offset(), 3);
}

// MEMBERS-10.
SIM_TEST(OrderedMembers, WaitBeforeAMessageForAnother) {
  Rollout desk(ctx, sim);
  desk.MakePushConsumer();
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
  EXPECT_THAT(desk.fresh.sent, IsEmpty());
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
  desk.MakePushConsumer();
  desk.old.LockQueue();
  desk.old.UnlockQueue();
  desk.Wait(seconds(1));
  desk.PutAll({"A0", "B1", "A2"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A0"));
  desk.Wait(seconds(2));
  EXPECT_THAT(desk.fresh.sent, IsEmpty());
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

// MEMBERS-12.
SIM_TEST(DifferingMembers, MakeDeadLettersOfWhatTheTableHasNoRoomFor) {
  Rollout desk(ctx, sim, {{"maxOwedMessages", "20"}});
  desk.PutAll({"B0", "B1", "B2", "A3"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A3"));
  EXPECT_EQ(desk.Differences().at(0).owed_count, 2);
  EXPECT_THAT(desk.DeadLetters(), ElementsAre("B2"));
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

// MEMBERS-14: the messages of U are too old to be in memory, so a new group begins at its end.
SIM_TEST(DifferingMembers, BeginInTheQueuesOfANewTopicThatNoMemberReadsYet) {
  Rollout desk(ctx, sim, {{"accessMessageInMemoryMaxRatio", "0"}});
  Send(desk.client, desk.broker, {.topic = "U"});
  desk.fresh.type = wire::ConsumeType::kPassively;
  desk.fresh.Subscribe("*", "U");
  desk.Wait(seconds(1));
  Send(desk.client, desk.broker, {.topic = "U"});
  EXPECT_EQ(desk.Offset("U"), 1);
  EXPECT_THAT(desk.Differences().at(1).unsubscribed_client_ids, ElementsAre("old"));
  EXPECT_EQ(desk.old.Pull(), Bodies());
  EXPECT_EQ(desk.old.last.response_code(), ResponseCode::kPullNotFound);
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
SIM_TEST(DifferingMembers, APullWhoseFilterNoHeartbeatHasNamedLeavesMessagesOwed) {
  Rollout desk(ctx, sim);
  desk.old.Subscribe("A || B");
  desk.PutAll({"A0", "B1", "A2"});
  RemotingCommand pull = PullRequestOf({.topic = "T"});
  pull.ext_fields.Set("subscription", "A");
  EXPECT_THAT(BodiesOf(desk.Ask(std::move(pull))), ElementsAre("A0", "A2"));
  EXPECT_EQ(desk.client.CodeOf(desk.broker, CommitRequest("G", "T", 0, 3)), ResponseCode::kSuccess);
  EXPECT_EQ(desk.Offset(), 1);
}

// MEMBERS-7. A member discards a response when its filter has changed during the pull.
SIM_TEST(DifferingMembers, AMessageStaysOwedIfItsReaderPullsAgainAndPassesIt) {
  Rollout desk(ctx, sim);
  desk.PutAll({"B0", "A1"});
  EXPECT_THAT(desk.old.Pull(), ElementsAre("A1"));
  EXPECT_THAT(desk.fresh.Pull(), ElementsAre("B0", "A1"));
  RemotingCommand again = PullRequestOf({.topic = "T"});
  again.ext_fields.Set("subscription", "A");
  EXPECT_THAT(BodiesOf(desk.fresh.Ask(desk.broker, std::move(again))), ElementsAre("A1"));
  desk.fresh.Commit();
  EXPECT_EQ(desk.Offset(), 0);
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
