#include <gmock/gmock.h>

#include "broker/pop/pop_for_test.h"
#include "wire/admin_headers.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using wire::RequestCode;

wire::RemotingCommand PurgeRequest(const std::string& topic) {
  return wire::MakeRequest(RequestCode::kPurgeTopic, wire::PurgeTopicRequestHeader{topic});
}

// The bodies that the ways to read T bring: a pull, a look-up by key, and one by place.
std::vector<std::string> FoundInT(PopDesk& desk, int64_t place) {
  const auto min =
      desk.Ask(RawRequest(RequestCode::kGetMinOffset, {{"topic", "T"}, {"queueId", "0"}}));
  std::vector<std::string> found;
  for (const wire::RemotingCommand& request :
       {PullRequestOf({.group = "other", .offset = Number(min, "offset")}),
        wire::MakeRequest(RequestCode::kQueryMessage,
                          wire::QueryMessageRequestHeader{
                              .topic = "T", .key = "k", .max_num = 9, .end_timestamp = INT64_MAX}),
        wire::MakeRequest(RequestCode::kViewMessageById,
                          wire::ViewMessageRequestHeader{"T", place})}) {
    std::ranges::copy(BodiesOf(desk.Ask(request)), std::back_inserter(found));
  }
  return found;
}

// RETAIN-15, RETAIN-16.
SIM_TEST(TopicRetention, AShorterTimeHidesMessagesFromReadersAndLookups) {
  PopDesk desk(ctx, sim);
  EXPECT_EQ(desk.Ask(CreateTopicWith("T", "+reserve.time=1m")).code, 0);
  desk.Put("old", Property("KEYS", "k"));
  EXPECT_EQ(Send(desk.client, desk.broker, {.topic = "U"}), 0);
  const int64_t place = FirstMessageAt(desk.client, desk.broker);
  desk.Wait(seconds(50));
  EXPECT_THAT(FoundInT(desk, place), ElementsAre("old", "old", "old"));
  desk.Put("new", Property("KEYS", "k"));
  desk.Wait(seconds(25));
  EXPECT_THAT(FoundInT(desk, place), ElementsAre("new", "new"));
  EXPECT_THAT(VisibleBodies(desk.client, desk.broker, "U"), ElementsAre("hello"));

  EXPECT_EQ(desk.Ask(CreateTopicWith("T", "-reserve.time")).code, 0);
  desk.KillAndStart();
  EXPECT_THAT(FoundInT(desk, place), ElementsAre("new", "new"));
}

// BROKER-72. After the start, the low watermark rises while the broker reads the queue to find out
// which delayed messages it has delivered.
SIM_TEST_SEEDS(TopicRetention, CopiesThatExpireDuringAStartAreNotDeliveredAgain, /*seeds=*/4) {
  PopDesk desk(ctx, sim, {{"flushDelayOffsetInterval", "60000"}});
  EXPECT_EQ(desk.Ask(CreateTopicWith("T", "+reserve.time=1m")).code, 0);
  desk.Put("delayed", Property("DELAY", "2"));
  for (int i = 0; i < 500; ++i) desk.Put(std::string(20'000, 'x'));
  desk.Wait(seconds(6));
  desk.broker.Kill();
  desk.Wait(minutes(2));
  desk.broker.disk().DropCache();
  ASSERT_TRUE(desk.broker.StartAndWait(ctx));
  desk.client.Disconnect(desk.broker);
  desk.Wait(seconds(10));
  const auto max =
      desk.Ask(RawRequest(RequestCode::kGetMaxOffset, {{"topic", "T"}, {"queueId", "0"}}));
  EXPECT_EQ(Number(max, "offset"), 501);
}

// RETAIN-18: a gRPC consumer retries a message by making it invisible for a while.
SIM_TEST(TopicRetention, AMessageThatIsBeingRetriedBecomesADeadLetterBeforeItExpires) {
  PopDesk desk(ctx, sim);
  EXPECT_EQ(desk.Ask(CreateTopicWith("T", "+reserve.time=1m")).code, 0);
  for (const char* body : {"failed", "done", "unread"}) desk.Put(body);
  desk.Wait(seconds(40));
  const auto popped = desk.Pop({.max_msg_nums = 2});
  desk.Change(popped.at(0), minutes(10));
  desk.Ack(popped.at(1));
  desk.Put("young", {}, /*queue_id=*/1);
  ASSERT_THAT(desk.PopBodies({.queue_id = 1}), ElementsAre("young"));
  desk.Wait(seconds(50));
  EXPECT_THAT(VisibleBodies(desk.client, desk.broker, "%DLQ%G"), ElementsAre("failed"));
  EXPECT_EQ(Dropped(desk.client, desk.broker),
            (DropCounts{{"dead_lettered", 1}, {"expired_unread", 1}}));
}

// RETAIN-17
SIM_TEST(TopicRetention, APurgeDropsAllMessagesAndKeepsTheOffsets) {
  PopDesk desk(ctx, sim);
  desk.Put("a", Property("KEYS", "k"));
  desk.Put("b", Property("KEYS", "k"));
  const int64_t place = FirstMessageAt(desk.client, desk.broker);
  desk.Ask(CommitRequest("other", "T", 0, 1));
  ASSERT_THAT(desk.PopBodies({.max_msg_nums = 1}), ElementsAre("a"));
  EXPECT_EQ(Number(desk.Ask(PurgeRequest("T")), "purgedCount"), 2);
  EXPECT_TRUE(Dropped(desk.client, desk.broker).contains("purged_unread"));

  desk.broker.PowerCut();
  desk.KillAndStart();
  EXPECT_THAT(FoundInT(desk, place), IsEmpty());
  EXPECT_EQ(Send(desk.client, desk.broker, {.body = "c"}), 2);
  desk.Wait(seconds(11));
  EXPECT_THAT(desk.PopBodies(), ElementsAre("c"));
  EXPECT_EQ(desk.Ask(PurgeRequest("none")).response_code(), wire::ResponseCode::kTopicNotExist);
  EXPECT_THAT(desk.Ask(PurgeRequest("SCHEDULE_TOPIC_XXXX")).remark, HasSubstr("of the system"));
}

}  // namespace
}  // namespace rmq::broker
