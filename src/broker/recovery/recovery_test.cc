#include "wire/recovery.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "broker/pop/pop_for_test.h"
#include "broker/recovery/saved_records.h"
#include "broker/tables/saved_changes.h"
#include "wire/name_rules.h"
#include "wire/operator_field.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using testing::StartsWith;
using wire::Recoverable;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

RemotingCommand OrderRequest(RequestCode code, const wire::RecoveryOrder& order) {
  return RawRequest(code, {}, wire::ToJson(order));
}

std::string UndoIdIn(const RemotingCommand& response) {
  return std::string(response.ext_fields.Find(wire::kUndoIdField).value_or(""));
}

// A broker with the topic T of two queues and the consumer group G, and its operator.
struct RecoveryDesk : PopDesk {
  RecoveryDesk(Context& context, sim::Simulation& sim, KeyValues keys = {})
      : PopDesk(context, sim, std::move(keys)) {
    MakeGroup(client, broker, "G");
  }

  void PutAll(const std::vector<std::string>& bodies, int32_t queue_id = 0) {
    for (const std::string& body : bodies) Put(body, Property("UNIQ_KEY", body), queue_id);
  }
  void Commit(int64_t offset, int32_t queue_id = 0, const std::string& group = "G") {
    EXPECT_EQ(Ask(CommitRequest(group, "T", queue_id, offset)).code, 0);
  }
  int64_t Offset(int32_t queue_id = 0, const std::string& group = "G") {
    return Committed(client, broker, group, "T", queue_id);
  }
  // What a group that has no offset yet reads from `offset` on.
  std::vector<std::string> Read(int64_t offset = 0, int32_t queue_id = 0) {
    std::vector<std::string> all;
    for (;;) {
      const std::vector<std::string> more = BodiesOf(Ask(PullRequestOf(
          {.group = "reader", .queue_id = queue_id, .offset = offset + std::ssize(all)})));
      if (more.empty()) return all;
      all.insert(all.end(), more.begin(), more.end());
    }
  }
  // What G gets from its offset on. The broker may first tell it of a reset.
  std::vector<std::string> Consume() {
    const RemotingCommand first = Ask(PullRequestOf({.offset = Offset()}));
    if (first.code == 0) return BodiesOf(first);
    return BodiesOf(Ask(PullRequestOf({.offset = Number(first, "nextBeginOffset")})));
  }
  // These two return the id of the newest entry.
  std::string Delete() { return Remove(RequestCode::kDeleteTopicInBroker); }
  std::string Purge() { return Remove(RequestCode::kPurgeTopic); }
  std::string Remove(RequestCode code) {
    EXPECT_EQ(Ask(RawRequest(code, {{"topic", "T"}})).code, 0);
    return List().at(List().size() - 1).id;
  }
  std::string ResetToEnd() {
    return UndoIdIn(Ask(
        RawRequest(RequestCode::kInvokeBrokerToResetOffset,
                   {{"topic", "T"}, {"group", "G"}, {"timestamp", "-1"}, {"isForce", "true"}})));
  }

  std::vector<Recoverable> List() {
    const RemotingCommand listed = Ask(RawRequest(RequestCode::kListRecoverable, {}));
    return wire::FromJson<wire::RecoverableList>(listed.body).value().items;
  }
  Recoverable Find(const std::string& id) {
    const std::vector<Recoverable> items = List();
    const auto item = std::ranges::find(items, id, &Recoverable::id);
    return item == items.end() ? Recoverable() : *item;
  }
  RemotingCommand Start(const wire::RecoveryOrder& order) {
    return Ask(OrderRequest(RequestCode::kRecover, order));
  }
  Recoverable AwaitEnd(const std::string& id) {
    for (int i = 0; i < 600 && Find(id).state == wire::kRecoveryRunning; ++i)
      Wait(milliseconds(100));
    EXPECT_EQ(Find(id).problem, "");
    return Find(id);
  }
  Recoverable Recover(const wire::RecoveryOrder& order) {
    EXPECT_EQ(Start(order).remark, "");
    const Recoverable item = AwaitEnd(order.id);
    EXPECT_EQ(item.state, wire::kRecoveryDone);
    return item;
  }
};

// RECOVER-1, RECOVER-6.
SIM_TEST(Recovery, BringsBackADeletedTopicWithItsSettingsAndOffsets) {
  RecoveryDesk desk(ctx, sim);
  ASSERT_EQ(desk.Ask(CreateTopicWith("T", "+reserve.time=5h")).code, 0);
  const RemotingCommand settings = RawRequest(RequestCode::kGetTopicConfig, {{"topic", "T"}});
  const std::string before = desk.client.TextOf(desk.broker, settings);
  desk.PutAll({"a", "b", "c"});
  desk.PutAll({"x", "y"}, 1);
  desk.Commit(1);
  desk.Commit(2, 1);
  const std::string id = desk.Delete();
  desk.KillAndStart();

  const Recoverable listed = desk.Find(id);
  EXPECT_EQ(listed.kind, wire::kDeletedTopicKind);
  EXPECT_EQ(listed.message_counts.at("T"), 5);
  EXPECT_EQ(desk.Recover({id}).delivered_count, 5);
  EXPECT_EQ(desk.client.TextOf(desk.broker, settings), before);
  EXPECT_THAT(desk.Read(), ElementsAre("a", "b", "c"));
  EXPECT_THAT(desk.Read(0, 1), ElementsAre("x", "y"));
  EXPECT_EQ(desk.Offset(), 1);
  EXPECT_EQ(desk.Offset(1), 2);
  EXPECT_THAT(PulledProperties(desk.client, desk.broker, {.group = "reader"}),
              HasSubstr(Property("UNIQ_KEY", "a")));
}

// RECOVER-6. The purged messages stay away, so the copies get other queue offsets.
SIM_TEST(Recovery, MapsOffsetsToThePlacesOfTheCopies) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"purged-1", "purged-2"});
  desk.Purge();
  desk.PutAll({"a", "b", "c"});
  desk.Commit(4);
  desk.Recover({desk.Delete()});
  EXPECT_THAT(desk.Read(), ElementsAre("a", "b", "c"));
  EXPECT_THAT(desk.Consume(), ElementsAre("c"));
}

// RECOVER-1.
SIM_TEST(Recovery, KeepsTheLivesOfATopicApart) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"first"});
  const std::string first = desk.Delete();
  desk.Ask(CreateTopicRequest("T", 2));
  desk.PutAll({"second"});
  const std::string second = desk.Delete();
  EXPECT_EQ(desk.Delete(), second);  // A repeated deletion adds nothing.
  desk.Recover({second});
  EXPECT_THAT(desk.Read(), ElementsAre("second"));
  desk.Recover({first});
  EXPECT_THAT(desk.Read(), ElementsAre("second", "first"));
}

// RECOVER-1.
SIM_TEST(Recovery, GivesAPopGroupWhatItHasNotAcknowledged) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"a", "b", "c"});
  const std::vector<TestDelivery> popped = desk.Pop();
  ASSERT_THAT(popped, SizeIs(3));
  desk.Ack(popped[0]);
  desk.Recover({desk.Delete()});
  EXPECT_THAT(desk.PopBodies(), ElementsAre("b", "c"));
}

// RECOVER-2, RECOVER-7.
SIM_TEST(Recovery, AppendsThePurgedMessagesThatAGroupHadNotConsumed) {
  RecoveryDesk desk(ctx, sim);
  MakeGroup(desk.client, desk.broker, "fast");
  desk.PutAll({"a", "b", "c"});
  desk.Commit(1);
  desk.Commit(3, 0, "fast");
  const std::string id = desk.Purge();
  desk.PutAll({"new"});
  desk.Commit(4);
  EXPECT_EQ(desk.Recover({id}).kind, wire::kPurgedTopicKind);
  EXPECT_THAT(desk.Read(3), ElementsAre("new", "b", "c"));
  EXPECT_EQ(desk.Offset(), 4);
}

// RECOVER-2.
SIM_TEST(Recovery, BringsBackTheOnlyMessageOfAPurgeIfThatWasStillBeingStored) {
  RecoveryDesk desk(ctx, sim);
  desk.Wait(seconds(5));
  desk.broker.disk().StallFor(milliseconds(100));
  std::optional<RemotingCommand> sent;
  desk.client.AskAsync(desk.broker, SendRequest({.topic = "T", .body = "late"}), sent);
  desk.Wait(milliseconds(10));
  const std::string id = desk.Purge();
  ASSERT_EQ(sent.value().code, 0);
  desk.Recover({.id = id, .includes_consumed = true});
  EXPECT_THAT(desk.Read(1), ElementsAre("late"));
}

// RECOVER-7.
SIM_TEST(Recovery, FitsConsumedMessagesIntoATopicThatWasMadeAgainWithFewerQueues) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"a", "b"}, 1);
  desk.Commit(2, 1);
  const std::string id = desk.Delete();
  desk.Ask(CreateTopicRequest("T", 1));
  desk.PutAll({"new"});
  desk.Recover({.id = id, .includes_consumed = true});
  EXPECT_THAT(desk.Read(), ElementsAre("new", "a", "b"));
  EXPECT_EQ(Number(desk.Ask(CommittedRequest("G", "T", 0, /*zero_if_not_found=*/false)), "offset"),
            0);
}

// RECOVER-7.
SIM_TEST(Recovery, AppendsToAnOrderedTopicOnlyWithConsent) {
  RecoveryDesk desk(ctx, sim);
  ASSERT_EQ(desk.Ask(CreateTopicWith("T", "+message.type=FIFO")).code, 0);
  desk.Put("a", Property("__SHARDINGKEY", "k"));
  const std::string id = desk.Purge();
  EXPECT_THAT(desk.Start({id}).remark, HasSubstr("topic T is ordered"));
  EXPECT_THAT(desk.Read(1), IsEmpty());
  desk.Recover({.id = id, .allows_late = true});
  EXPECT_THAT(desk.Read(1), ElementsAre("a"));
}

// RECOVER-8.
SIM_TEST(Recovery, DeliversWhatBecameDueWhileTheTopicWasDeleted) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"consumed"});
  desk.Commit(1);
  desk.Put("delayed", Property("DELAY", "2"));
  desk.Put("timed", Property("TIMER_DELAY_SEC", "8"));
  desk.Put("later", Property("TIMER_DELAY_SEC", "100"));
  const std::string id = desk.Delete();
  desk.Wait(seconds(20));
  desk.Recover({id});
  EXPECT_THAT(desk.Consume(), ElementsAre("delayed", "timed"));
  desk.Wait(seconds(100));
  EXPECT_THAT(desk.Consume(), ElementsAre("delayed", "timed", "later"));
  EXPECT_EQ(desk.Ask(SendRequest({.topic = "rmq_sys_parked"})).response_code(),
            ResponseCode::kNoPermission);
}

// RECOVER-8, BROKER-72.
SIM_TEST(Recovery, DeliversAParkedMessageOnceAfterACrash) {
  RecoveryDesk desk(ctx, sim, {{"flushDelayOffsetInterval", "3600000"}});
  desk.PutAll({"consumed"});
  desk.Commit(1);
  desk.Put("delayed", Property("DELAY", "1"));
  const std::string id = desk.Delete();
  desk.Wait(seconds(2));
  desk.broker.Kill();
  ASSERT_TRUE(desk.broker.StartAndWait(ctx));
  desk.Wait(seconds(2));

  desk.Recover({id});

  EXPECT_THAT(desk.Consume(), ElementsAre("delayed"));
}

// More messages than one step of a job copies.
std::vector<std::string> TwoBatches() {
  std::vector<std::string> bodies(1100);
  for (size_t i = 0; i < bodies.size(); ++i) bodies[i] = fmt::format("m{}", i);
  return bodies;
}

// Returns the id of a recovery that has stored its first copies and is still running.
std::string DeleteAndBeginRecovery(RecoveryDesk& desk) {
  desk.PutAll(TwoBatches());
  desk.Commit(1050);
  const std::string id = desk.Delete();
  EXPECT_EQ(desk.Start({id}).code, 0);
  const RemotingCommand end =
      RawRequest(RequestCode::kGetMaxOffset, {{"topic", "T"}, {"queueId", "0"}});
  for (int i = 0; i < 10'000 && Number(desk.Ask(end), "offset") <= 0;) ++i;
  EXPECT_EQ(desk.Find(id).state, wire::kRecoveryRunning);
  return id;
}

// RECOVER-9.
SIM_TEST(Recovery, EndsWhenItsTopicIsDeletedAgainAndCanBeginAnew) {
  RecoveryDesk desk(ctx, sim);
  const std::string id = DeleteAndBeginRecovery(desk);
  desk.Delete();
  desk.Wait(seconds(15));
  EXPECT_EQ(desk.Find(id).state, wire::kRecoveryAvailable);
  EXPECT_NE(desk.Ask(RawRequest(RequestCode::kGetTopicConfig, {{"topic", "T"}})).code, 0);
  desk.Recover({id});
  EXPECT_EQ(desk.Read(), TwoBatches());
  EXPECT_EQ(desk.Offset(), 1050);
}

// RECOVER-9.
SIM_TEST(Recovery, EndsWhenItIsDiscarded) {
  RecoveryDesk desk(ctx, sim);
  const std::string id = DeleteAndBeginRecovery(desk);
  desk.Ask(OrderRequest(RequestCode::kDiscardRecoverable, {id}));
  desk.Wait(seconds(15));
  EXPECT_EQ(desk.Find(id).state, wire::kRecoveryDiscarded);
  EXPECT_THAT(desk.Find(id).notes, ElementsAre(HasSubstr("permission 0")));
  EXPECT_EQ(desk.Ask(PullRequestOf({})).response_code(), ResponseCode::kNoPermission);
}

// RECOVER-5. The seeds kill the broker at different moments of the job.
SIM_TEST_SEEDS(Recovery, StoresNoSecondCopyAfterAKill, /*seeds=*/6) {
  RecoveryDesk desk(ctx, sim);
  const std::vector<std::string> bodies = TwoBatches();
  const std::string id = DeleteAndBeginRecovery(desk);
  desk.KillAndStart();
  EXPECT_EQ(desk.AwaitEnd(id).delivered_count, 1100);
  EXPECT_EQ(desk.Read(), bodies);
  EXPECT_EQ(desk.Offset(), 1050);
}

// RECOVER-9.
SIM_TEST(Recovery, RepeatedRequestsChangeNothing) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"a"});
  const std::string id = desk.Delete();
  EXPECT_EQ(desk.Start({id}).code, 0);
  desk.Recover({id});
  desk.Recover({id});
  EXPECT_THAT(desk.Read(), ElementsAre("a"));
  EXPECT_THAT(desk.Ask(OrderRequest(RequestCode::kDiscardRecoverable, {id})).remark,
              HasSubstr("has been recovered"));
  EXPECT_EQ(desk.Find(id).state, wire::kRecoveryDone);

  const std::string purged = desk.Purge();
  EXPECT_EQ(desk.Ask(OrderRequest(RequestCode::kDiscardRecoverable, {purged})).code, 0);
  EXPECT_EQ(desk.Ask(OrderRequest(RequestCode::kDiscardRecoverable, {purged})).code, 0);
  EXPECT_THAT(desk.Start({purged}).remark, HasSubstr("has been discarded"));
  EXPECT_THAT(desk.Start({"deleted-0"}).remark, HasSubstr("nothing to recover with the id"));
}

// RECOVER-3, RECOVER-10.
SIM_TEST(Recovery, UndoesAResetAndThenTheUndoing) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"a", "b", "c"});
  desk.Commit(1);
  const std::string id = desk.ResetToEnd();
  ASSERT_EQ(desk.Offset(), 3);
  const std::string redo = UndoIdIn(desk.Start({id}));
  EXPECT_EQ(desk.Offset(), 1);
  EXPECT_EQ(desk.Find(id).state, wire::kRecoveryDone);
  desk.Recover({redo});
  EXPECT_EQ(desk.Offset(), 3);
}

// RECOVER-10.
SIM_TEST(Recovery, RefusesOffsetsOfATopicThatWasDeletedSince) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"a", "b"});
  desk.Commit(1);
  const std::string id = desk.ResetToEnd();
  desk.Delete();
  desk.Ask(CreateTopicRequest("T", 2));
  EXPECT_THAT(desk.Start({id}).remark, HasSubstr("have been deleted since"));
}

// RECOVER-3.
SIM_TEST(Recovery, JoinsTheCommitsOfOneCommandAndKeepsNoneOfConsumers) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"a", "b"});
  desk.PutAll({"x", "y"}, 1);
  desk.Commit(1);
  EXPECT_THAT(desk.List(), IsEmpty());
  const auto commit = [&](int32_t queue_id) {
    RemotingCommand request = CommitRequest("G", "T", queue_id, 2);
    request.ext_fields.Set(wire::kByOperatorField, true);
    return UndoIdIn(desk.Ask(request));
  };
  const std::string id = commit(0);
  EXPECT_EQ(commit(1), id);
  EXPECT_NE(commit(0), id);
  desk.Recover({id});
  EXPECT_EQ(desk.Offset(), 1);
  EXPECT_EQ(desk.Offset(1), 0);
}

// RECOVER-3.
SIM_TEST(Recovery, UndoesACloneAndTheDeletionOfOffsets) {
  RecoveryDesk desk(ctx, sim);
  MakeGroup(desk.client, desk.broker, "fast");
  desk.PutAll({"a", "b", "c"});
  desk.Commit(1);
  desk.Commit(3, 0, "fast");
  const RemotingCommand cloned = desk.Ask(
      RawRequest(RequestCode::kCloneGroupOffset,
                 {{"srcGroup", "fast"}, {"destGroup", "G"}, {"topic", "T"}, {"offline", "true"}}));
  ASSERT_EQ(desk.Offset(), 3);
  desk.Recover({UndoIdIn(cloned)});
  EXPECT_EQ(desk.Offset(), 1);

  const RemotingCommand deleted = desk.Ask(RawRequest(
      RequestCode::kDeleteSubscriptionGroup, {{"groupName", "G"}, {"cleanOffset", "true"}}));
  ASSERT_NE(desk.Offset(), 1);
  desk.Recover({UndoIdIn(deleted)});
  EXPECT_EQ(desk.Offset(), 1);
}

// RECOVER-1: the offsets of all groups are larger than a file of the log.
SIM_TEST(Recovery, KeepsMoreOffsetsThanOneRecordHolds) {
  RecoveryDesk desk(ctx, sim, {{"mappedFileSizeCommitLog", "4096"}});
  desk.PutAll({"a", "b"});
  const auto name = [](int i) { return fmt::format("{:g>100}", i); };
  for (int i = 0; i < 50; ++i) {
    MakeGroup(desk.client, desk.broker, name(i));
    desk.Commit(1 + (i % 2), 0, name(i));
  }
  desk.Recover({desk.Delete()});
  for (int i = 0; i < 50; ++i) EXPECT_EQ(desk.Offset(0, name(i)), 1 + (i % 2));
}

// RECOVER-4.
SIM_TEST(Recovery, ForgetsADeletionWhoseMessagesHaveExpired) {
  RecoveryDesk desk(ctx, sim, {{"mappedFileSizeCommitLog", "4096"}, {"fileReservedTime", "0"}});
  desk.PutAll({"a"});
  const std::string id = desk.Delete();
  for (int i = 0; i < 10; ++i)
    Send(desk.client, desk.broker, {.topic = "U", .body = std::string(2000, 'x')});
  desk.Wait(seconds(30));
  desk.Ask(RawRequest(RequestCode::kDeleteExpiredCommitLog, {}));
  desk.Wait(seconds(30));
  EXPECT_THAT(desk.List(), IsEmpty());
  EXPECT_THAT(desk.Start({id}).remark, HasSubstr("may have expired"));
}

// RECOVER-4.
SIM_TEST(Recovery, KeepsTheLastThousandChangesOfOffsetsBesideTheDeletions) {
  RecoveryDesk desk(ctx, sim);
  desk.PutAll({"a"});
  const std::string purged = desk.Purge();
  RemotingCommand commit = CommitRequest("G", "T", 0, 1);
  commit.ext_fields.Set(wire::kByOperatorField, true);
  const std::string oldest = UndoIdIn(desk.Ask(commit));
  for (int i = 0; i < 1000; ++i) desk.Ask(commit);
  desk.Wait(seconds(1));
  EXPECT_THAT(desk.List(), SizeIs(1001));
  EXPECT_EQ(desk.Find(oldest).id, "");
  EXPECT_EQ(desk.Find(purged).id, purged);
}

// RECOVER-13.
TEST(SavedChanges, NameUsersTopicsAndGroupsWithoutSecrets) {
  EXPECT_THAT(DescribeSavedChanges(R"(users {"name":"bob","deleted":true}
users {"name":"eve","sealedPassword":"secret","super":true}
topics {"remove":["T"]}
subscriptionGroup {"remove":["G"]}
consumerOffset {"removeTopic":"T"}
topics {
)"),
              ElementsAre("User bob was deleted.",
                          testing::AllOf(StartsWith("User eve"), testing::Not(HasSubstr("secret"))),
                          "Topic T was deleted.", "Consumer group G was deleted."));
}

// RECOVER-11.
TEST(SavedRecords, OweAWaitingMessageOnlyIfItsWaitHasNotEnded) {
  const auto half = [](int64_t number) {
    return wire::StoredMessage{.queue_offset = QueueOffset{number},
                               .physical_offset = CommitLogOffset{1000 + number},
                               .topic = wire::kTransHalfTopic};
  };
  const wire::StoredMessage commit{.prepared_transaction_offset = CommitLogOffset{1001},
                                   .topic = "T"};
  const wire::StoredMessage mark{.body = AsBytes(std::string_view("2,")),
                                 .topic = wire::kTransOpHalfTopic};
  SavedRecords saved(CommitLogOffset{1000});
  saved.Learn(commit);
  saved.Learn(mark);
  EXPECT_TRUE(saved.IsOwed(half(0)));
  EXPECT_FALSE(saved.IsOwed(half(1)));
  EXPECT_FALSE(saved.IsOwed(half(2)));
  EXPECT_TRUE(saved.IsOwed(commit));
  EXPECT_FALSE(saved.HasEarlierOriginal(commit));
  EXPECT_FALSE(saved.IsOwed(mark));
  EXPECT_FALSE(saved.IsOwed({.topic = "rmq_sys_metadata"}));
}

}  // namespace
}  // namespace rmq::broker
