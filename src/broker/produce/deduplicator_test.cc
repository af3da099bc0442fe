#include <gmock/gmock.h>

#include "broker/pop/pop_for_test.h"
#include "wire/client_headers.h"
#include "wire/message_batch.h"
#include "wire/message_id.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::SizeIs;
using wire::RemotingCommand;

// T stores a repeated send once within a minute.
struct DedupDesk : PopDesk {
  DedupDesk(Context& context, sim::Simulation& sim, KeyValues keys = {})
      : PopDesk(context, sim, std::move(keys)) {
    EXPECT_EQ(Ask(CreateTopicWith("T", "+dedup.window=60")).code, 0);
  }
  static RemotingCommand SendOf(const std::string& id, SendSpec spec = {}) {
    spec.properties += Property("UNIQ_KEY", id);
    return SendRequest(spec);
  }
  // The place of the message, as the answer names it.
  std::string Place(const std::string& id, SendSpec spec = {}) {
    const RemotingCommand answer = Ask(SendOf(id, std::move(spec)));
    EXPECT_EQ(answer.code, 0) << answer.remark;
    return fmt::format("{} {} {}", answer.ext_fields.Find("msgId").value_or(""),
                       Number(answer, "queueId"), Number(answer, "queueOffset"));
  }
  std::vector<std::string> Stored() { return VisibleBodies(client, broker); }
};

// DEDUP-1, DEDUP-3.
SIM_TEST(Dedup, ARepeatGetsTheFirstAnswerAndOtherContentIsStored) {
  DedupDesk desk(ctx, sim);
  const std::string first = desk.Place("A");
  EXPECT_EQ(desk.Place("A", {.queue_id = 1, .properties = Property("__BORNHOST", "h")}), first);
  const std::string tagged = desk.Place("A", {.properties = Property("TAGS", "t")});
  EXPECT_NE(tagged, first);
  EXPECT_NE(desk.Place("A", {.body = "other"}), first);
  EXPECT_NE(desk.Place("B"), first);
  EXPECT_EQ(desk.Place("A"), first);
  EXPECT_EQ(desk.Place("A", {.properties = Property("TAGS", "t")}), tagged);
  EXPECT_THAT(desk.Stored(), ElementsAre("hello", "hello", "other", "hello"));
  EXPECT_EQ(RuntimeInfo(desk.client, desk.broker)["repeatedSends"], "3");
  EXPECT_NE(desk.Place("A", {.topic = "U"}), desk.Place("A", {.topic = "U"}));
}

// DEDUP-3
SIM_TEST(Dedup, ARepeatWaitsForItsFirstSend) {
  DedupDesk desk(ctx, sim, {{"flushDiskType", "SYNC_FLUSH"}});
  std::array<std::optional<RemotingCommand>, 3> answers;
  for (auto& answer : answers) desk.client.AskAsync(desk.broker, DedupDesk::SendOf("A"), answer);
  desk.Wait(seconds(1));
  for (const auto& answer : answers) EXPECT_EQ(Number(answer.value(), "queueOffset"), 0);
  EXPECT_THAT(desk.Stored(), SizeIs(1));
}

// DEDUP-2
SIM_TEST(Dedup, TheWindowEndsByTimeAndByCount) {
  DedupDesk desk(ctx, sim, {{"maxDedupMessages", "2"}});
  const std::string first = desk.Place("A");
  desk.Wait(seconds(55));
  EXPECT_EQ(desk.Place("A"), first);
  desk.Wait(seconds(6));
  const std::string second = desk.Place("A");
  EXPECT_NE(second, first);
  desk.Place("B");
  desk.Place("C");
  EXPECT_NE(desk.Place("A"), second);
}

// DEDUP-4
SIM_TEST(Dedup, ARestartKeepsTheWindowAlsoOfWaitingMessagesAndBatches) {
  DedupDesk desk(ctx, sim);
  const std::string one = Property("UNIQ_KEY", "B1");
  const std::string two = Property("UNIQ_KEY", "B2");
  const std::vector<wire::BatchRecord> records = {{.body = AsBytes("b1"), .properties = one},
                                                  {.body = AsBytes("b2"), .properties = two}};
  const std::vector<SendSpec> sends = {
      {},
      {.body = std::string(wire::EncodeBatch(records).value().text()), .batch = true},
      {.body = "delayed", .properties = Property("DELAY", "2")},
      {.body = "timed", .properties = Property("TIMER_DELAY_SEC", "7")}};
  const auto send_all = [&] {
    std::vector<std::string> places;
    places.reserve(sends.size());
    for (const SendSpec& spec : sends) places.push_back(desk.Place("A", spec));
    return places;
  };
  const std::vector<std::string> places = send_all();
  desk.KillAndStart();
  EXPECT_EQ(send_all(), places);
  desk.Wait(seconds(10));
  EXPECT_EQ(send_all(), places);
  EXPECT_THAT(desk.Stored(), ElementsAre("hello", "b1", "b2", "delayed", "timed"));
}

// DEDUP-5
SIM_TEST(Dedup, AHalfMessageIsARepeatWhileItsTransactionIsOpen) {
  DedupDesk desk(ctx, sim);
  const SendSpec half{.properties = Property("TRAN_MSG", "true") + Property("PGROUP", "P")};
  const std::string first = desk.Place("A", half);
  EXPECT_EQ(desk.Place("A", half), first);
  const auto id = wire::OffsetMessageId::Parse(first.substr(0, first.find(' '))).value();
  desk.Ask(wire::MakeRequest(
      wire::RequestCode::kEndTransaction,
      wire::EndTransactionRequestHeader{
          .topic = "T",
          .producer_group = "P",
          .commit_log_offset = id.physical_offset.value,
          .commit_or_rollback = static_cast<int32_t>(wire::TransactionType::kRollback),
          .msg_id = "A"}));
  EXPECT_NE(desk.Place("A", half), first);
}

}  // namespace
}  // namespace rmq::broker
