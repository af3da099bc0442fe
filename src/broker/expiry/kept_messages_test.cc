// What a broker keeps beyond fileReservedTime, and what it deletes and refuses on a short disk.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <ranges>

#include "broker/expiry/keep_rule.h"
#include "broker/pop/pop_for_test.h"
#include "wire/disk_usage.h"
#include "wire/inspection.h"

namespace rmq::broker {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using wire::RequestCode;
using wire::ResponseCode;

std::vector<KeepReader> AnyReaders() {
  std::vector<KeepReader> readers(*rc::gen::inRange(0, 4));
  for (KeepReader& reader : readers) {
    reader = {"g", *rc::gen::inRange(0, 10), *rc::gen::arbitrary<bool>(),
              *rc::gen::arbitrary<bool>()};
  }
  return readers;
}

// KEPT-1, KEPT-4: the rule, said for one message.
RC_GTEST_PROP(KeepRule, AMessageGoesOnlyIfNoGroupHoldsItAndItIsOldOrConsumed, ()) {
  const std::vector<KeepReader> readers = AnyReaders();
  const int64_t message = *rc::gen::inRange(0, 10);
  const int64_t first_young = *rc::gen::inRange(0, 11);
  const auto has_read = [&](const KeepReader& one) {
    return one.has_committed && one.first_unread > message;
  };
  const bool is_held = std::ranges::any_of(
      readers, [&](const KeepReader& one) { return one.holds() && !has_read(one); });
  const bool is_consumed = !readers.empty() && std::ranges::all_of(readers, has_read);
  const bool is_kept = message >= DemandOf(KeepKind::kOrdinary, readers).From(first_young);
  RC_ASSERT(is_kept == (is_held || (message >= first_young && !is_consumed)));
  RC_ASSERT(DemandOf(KeepKind::kReserved, readers).From(first_young) == 0);
  RC_ASSERT((message >= DemandOf(KeepKind::kDeadLetters, readers).From(first_young)) ==
            (is_kept || std::ranges::none_of(readers, &KeepReader::holds)));
}

// KEPT-5.
TEST(KeepRule, OnlyTheLargestTopicsAreRefusedAndOnlyWithoutRoom) {
  const std::map<std::string, int64_t> bytes = {{"a", 100}, {"b", 50}, {"c", 49}};
  EXPECT_THAT(TopicsToRefuse(bytes, 199), IsEmpty());
  EXPECT_THAT(TopicsToRefuse(bytes, 198), ElementsAre("a", "b"));
}

constexpr int kCount = 100;

// A log file holds some ten messages, and expires after an hour.
struct KeptDesk : PopDesk {
  KeptDesk(Context& context, sim::Simulation& sim, KeyValues keys = {})
      : PopDesk(context, sim, WithSmallFiles(std::move(keys))) {}

  static KeyValues WithSmallFiles(KeyValues keys) {
    keys.insert(keys.begin(), {{"mappedFileSizeCommitLog", "8192"},
                               {"maxMessageSize", "4096"},
                               {"fileReservedTime", "1"},
                               {"deleteFileBatchMax", "100"},
                               {"scrubBytesPerSecond", "0"},
                               {"deleteWhen", ""}});
    return keys;
  }
  static std::string Body(int64_t number) { return fmt::format("{:<600}", number); }

  void Fill(const std::vector<std::string>& topics = {"T"}, int count = kCount) {
    for (int i = 0; i < count; ++i) {
      for (const std::string& topic : topics) {
        ASSERT_GE(Send(client, broker, {.topic = topic, .body = Body(i)}), 0);
      }
    }
  }
  void Commit(std::string_view group, int64_t offset, std::string_view topic = "T") {
    MakeGroup(client, broker, group);
    ASSERT_EQ(Ask(CommitRequest(group, topic, 0, offset)).code, 0);
  }
  void DeleteExpired() {
    client.Disconnect(broker);
    for (int pass = 0; pass < 2; ++pass) {
      Ask(wire::MakeRequest(RequestCode::kDeleteExpiredCommitLog));
      Wait(seconds(25));
    }
  }
  void Expire() {
    Wait(minutes(61));
    DeleteExpired();
  }
  int64_t Min(const std::string& topic = "T") {
    return Number(Ask(RawRequest(RequestCode::kGetMinOffset, {{"topic", topic}, {"queueId", "0"}})),
                  "offset");
  }
  // The number of messages from `from` on, which have to be the right ones.
  int64_t CountFrom(int64_t from, const std::string& topic = "T") {
    for (int64_t at = from;;) {
      const auto bodies =
          BodiesOf(Ask(PullRequestOf({.group = "TOOLS_CONSUMER", .topic = topic, .offset = at})));
      if (bodies.empty()) return at - from;
      for (const std::string& body : bodies) EXPECT_EQ(body, Body(at++));
    }
  }
  wire::DiskUsage Usage() {
    const auto request =
        RawRequest(RequestCode::kGetBrokerRuntimeInfo,
                   {{std::string(wire::kInspectField), std::string(wire::kInspectDiskUsage)}});
    return wire::FromJson<wire::DiskUsage>(Ask(request).body).value();
  }
  int64_t BytesBelow(std::string_view directory) {
    int64_t bytes = 0;
    for (const std::string& file : broker.disk().ListFiles()) {
      if (file.contains(directory)) bytes += std::ssize(broker.disk().ReadFile(file).value());
    }
    return bytes;
  }
};

// KEPT-1, KEPT-12, KEPT-40.
SIM_TEST(KeptMessages, AConsumerGroupThatWasAwayGetsEveryMessage) {
  KeptDesk desk(ctx, sim);
  desk.Fill({"T", "other"});
  desk.Commit("away", 3);
  desk.Expire();
  EXPECT_GT(desk.Min("other"), 90);
  EXPECT_THAT(Dropped(desk.client, desk.broker), IsEmpty());
  desk.KillAndStart();
  EXPECT_EQ(desk.Min(), 3);
  EXPECT_EQ(desk.CountFrom(3), kCount - 3);
  const wire::DiskUsage usage = desk.Usage();
  ASSERT_EQ(usage.kept.size(), 1);
  EXPECT_EQ(usage.kept[0].group, "away");
  EXPECT_GT(usage.kept[0].bytes, 85 * 600);

  desk.Commit("away", kCount);
  desk.Wait(seconds(25));
  EXPECT_EQ(desk.BytesBelow("/extracts/"), 0);
}

SIM_TEST(KeptMessages, AnUnacknowledgedPopHoldsItsMessage) {
  KeptDesk desk(ctx, sim);
  desk.Fill();
  const std::vector<TestDelivery> popped = desk.Pop({.queue_id = 0, .max_msg_nums = 2});
  ASSERT_EQ(popped.size(), 2);
  ASSERT_EQ(desk.Ack(popped[0]), ResponseCode::kSuccess);
  desk.Expire();
  ASSERT_GT(desk.BytesBelow("/extracts/"), 0);
  EXPECT_THAT(desk.PopBodies({.queue_id = 0, .max_msg_nums = 2}),
              ElementsAre(KeptDesk::Body(1), KeptDesk::Body(2)));
}

// KEPT-1.
SIM_TEST(KeptMessages, DeadLettersStayUntilAConsumerGroupHasReadThem) {
  KeptDesk desk(ctx, sim);
  desk.Ask(CreateTopicRequest("%DLQ%G", 1));
  desk.Fill({"%DLQ%G"}, 5);
  desk.Fill();
  desk.Expire();
  EXPECT_EQ(desk.CountFrom(0, "%DLQ%G"), 5);
  desk.Commit("auditor", 4, "%DLQ%G");
  desk.Wait(seconds(15));
  EXPECT_EQ(desk.Min("%DLQ%G"), 4);
}

// KEPT-2, KEPT-3.
SIM_TEST(KeptMessages, SomeReadersHoldNothing) {
  KeptDesk desk(ctx, sim, {{"keepUnreadExceptGroups", "tmp, pod-*"}});
  desk.Fill();
  desk.Commit("pod-7", 1);
  desk.Ask(CommitRequest("TOOLS_CONSUMER", "T", 0, 1));
  desk.Commit("moved-on", 1);
  desk.Ask(HeartbeatRequest(ConsumerHeartbeat("c1", "own-offsets", "T")));
  ASSERT_EQ(desk.Ask(PullRequestOf({.group = "own-offsets"})).code, 0);
  ASSERT_EQ(Committed(desk.client, desk.broker, "own-offsets", "T", 0), 0);
  desk.Wait(seconds(1));
  desk.KillAndStart();
  for (int minute = 0; minute < 63; ++minute, desk.Wait(minutes(1))) {
    desk.Ask(HeartbeatRequest(ConsumerHeartbeat("c2", "moved-on", "other")));
  }
  desk.Ask(wire::MakeRequest(RequestCode::kDeleteExpiredCommitLog));
  desk.Wait(seconds(30));
  EXPECT_GT(desk.Min(), 85);
  EXPECT_EQ(desk.BytesBelow("/extracts/"), 0);
}

// KEPT-1.
SIM_TEST(KeptMessages, ALongReserveTimeKeepsOneTopicAndThenEndsIt) {
  KeptDesk desk(ctx, sim);
  ASSERT_EQ(desk.Ask(CreateTopicWith("audit", "+reserve.time=3h")).code, 0);
  desk.Fill({"audit", "T", "T", "T"});
  desk.Commit("done", kCount, "audit");
  desk.Expire();
  EXPECT_EQ(desk.CountFrom(0, "audit"), kCount);
  const int64_t kept_bytes = desk.Usage().kept.at(0).bytes;
  EXPECT_LT(desk.BytesBelow("/commitlog/"), (kept_bytes * 12 / 10) + (2 * 8192));
  desk.Wait(hours(2));
  EXPECT_EQ(desk.Min("audit"), kCount);
  EXPECT_EQ(desk.BytesBelow("/extracts/"), 0);
}

// KEPT-11.
SIM_TEST(KeptMessages, ATopicThatIsMadeAgainGetsNoneOfTheOldMessages) {
  KeptDesk desk(ctx, sim);
  desk.Ask(CreateTopicRequest("%DLQ%G", 1));
  for (int i = 0; i < 30; ++i) {
    desk.Put(std::string(600, 'o'));
    desk.Fill({"%DLQ%G"}, 1);
  }
  desk.Commit("G", 0);
  desk.Expire();
  ASSERT_EQ(desk.Ask(RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", "T"}})).code, 0);
  desk.Ask(CreateTopicRequest("T", 2));
  desk.Fill();
  desk.Commit("G", 0);
  desk.Expire();
  desk.KillAndStart();
  EXPECT_EQ(desk.CountFrom(0), kCount);
}

// KEPT-25.
SIM_TEST(KeptMessages, AQueueOfKeptMessagesOutlastsTheLossOfItsFiles) {
  KeptDesk desk(ctx, sim);
  desk.Fill({"T"}, 5);
  desk.Commit("G", 0);
  desk.Fill({"other"});
  desk.Expire();
  ASSERT_TRUE(desk.broker.StopAndWait(ctx));
  for (const std::string& file : desk.broker.disk().ListFiles()) {
    if (file.contains("/consumequeue/T/")) desk.broker.disk().RemoveFile(file).value();
  }
  desk.client.Disconnect(desk.broker);
  ASSERT_TRUE(desk.broker.StartAndWait(ctx));
  EXPECT_EQ(Send(desk.client, desk.broker, {.body = KeptDesk::Body(5)}), 5);
  EXPECT_EQ(desk.CountFrom(0), 6);
}

// KEPT-4.
SIM_TEST(KeptMessages, AShortDiskLosesOnlyWhatHasBeenConsumed) {
  KeptDesk desk(ctx, sim);
  desk.Fill({"T", "T", "T", "nobody-reads"});
  desk.Commit("G", 3 * kCount);
  desk.Wait(seconds(70));
  desk.broker.disk().SetUsedPercent(88);
  desk.Wait(seconds(40));
  EXPECT_GT(desk.Min(), 0);
  EXPECT_EQ(desk.CountFrom(0, "nobody-reads"), kCount);
  EXPECT_THAT(Dropped(desk.client, desk.broker), IsEmpty());
  desk.Expire();
  EXPECT_GT(desk.Min("nobody-reads"), 90);
  EXPECT_EQ(desk.BytesBelow("/extracts/"), 0);
}

// KEPT-5.
SIM_TEST(KeptMessages, AForgottenConsumerGroupStopsOnlyItsTopic) {
  KeptDesk desk(ctx, sim,
                {{"mappedFileSizeCommitLog", "262144"}, {"cleanResourceInterval", "500"}});
  desk.Fill({"T", "other"}, 1);
  desk.Commit("forgotten", 0);
  desk.Commit("busy", 1, "other");
  desk.Wait(seconds(70));
  desk.broker.disk().SetCapacity(desk.broker.disk().used_bytes() + (12 * 262'144));
  int64_t count = 1;
  wire::RemotingCommand sent;
  for (int i = 1; i < 3000; ++i, desk.Wait(milliseconds(20))) {
    sent = desk.Ask(SendRequest({.body = KeptDesk::Body(count)}));
    count += sent.code == 0 ? 1 : 0;
    if (sent.code == 0) sent = desk.Ask(SendRequest({.body = KeptDesk::Body(count)}));
    count += sent.code == 0 ? 1 : 0;
    ASSERT_EQ(Send(desk.client, desk.broker, {.topic = "other", .body = std::string(2000, 'x')}),
              i);
    desk.Ask(CommitRequest("busy", "other", 0, i + 1));
  }
  EXPECT_EQ(sent.response_code(), ResponseCode::kServiceNotAvailable);
  EXPECT_THAT(sent.remark, AllOf(HasSubstr("topic T"), HasSubstr("-g forgotten -t T -s now")));
  EXPECT_GT(count, 1000);
  EXPECT_EQ(desk.CountFrom(0), count);

  desk.Commit("forgotten", count);
  desk.Wait(seconds(2));
  EXPECT_EQ(Send(desk.client, desk.broker, {.body = "again"}), count);
}

// KEPT-5. The disk is not full enough for the expired files to be deleted.
SIM_TEST(KeptMessages, ExpiredMessagesDoNotCountForARefusal) {
  KeptDesk desk(ctx, sim,
                {{"mappedFileSizeCommitLog", "262144"}, {"cleanResourceInterval", "500"}});
  desk.Fill({"T"}, 1);
  desk.Wait(seconds(70));
  desk.broker.disk().SetCapacity(desk.broker.disk().used_bytes() + (6 * 262'144));
  const auto send = [&] { return desk.Ask(SendRequest({.body = KeptDesk::Body(0)})); };
  for (int i = 0; i < 3000 && send().code == 0; ++i) desk.Wait(milliseconds(20));
  ASSERT_THAT(send().remark, HasSubstr("topic T must keep"));
  desk.Ask(ConfigRequest("fileReservedTime=0\ndiskMaxUsedSpaceRatio=100\n"));
  desk.Wait(seconds(3));
  EXPECT_EQ(send().response_code(), ResponseCode::kSuccess);
}

SIM_TEST(KeptMessages, ForceTakesTheOldestExtractFirstAndReportsIt) {
  KeptDesk desk(ctx, sim, {{"cleanFileForciblyEnable", "true"}});
  desk.Fill();
  desk.Commit("away", 0);
  desk.Expire();
  desk.Fill({"young"});
  desk.Wait(seconds(70));
  desk.broker.disk().SetUsedPercent(86);
  desk.Wait(seconds(30));
  const int64_t min = desk.Min();
  EXPECT_GT(min, 0);
  EXPECT_EQ(desk.Min("young"), 0);
  EXPECT_EQ(Dropped(desk.client, desk.broker), (DropCounts{{"deleted_unread", min}}));
}

}  // namespace
}  // namespace rmq::broker
