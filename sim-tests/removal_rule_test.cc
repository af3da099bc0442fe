// The RemovalRule meets forged responses. ORACLE-24, ORACLE-97.
#include "harness/model/removal_rule.h"

#include <gtest/gtest.h>

#include "sim/sim_test.h"
#include "wire/message.h"

namespace rmq::simtest {
namespace {

using wire::RequestCode;

class RemovalDesk {
 public:
  explicit RemovalDesk(sim::Simulation& sim) : cluster_(sim, oracle_, {}), rule_(cluster_) {}

  // A request about the topic "t" at the first broker, and its successful response.
  void Pass(RequestCode code, const KeyValues& fields = {}, wire::RemotingCommand response = {}) {
    Exchange call{.node = 0,
                  .broker = 0,
                  .request = {.code = static_cast<int32_t>(code)},
                  .began = oracle_.Now()};
    call.request.ext_fields.Set("topic", "t");
    for (const auto& [name, value] : fields) call.request.ext_fields.Set(name, value);
    response.opaque = call.request.opaque;
    rule_.Requested(call);
    rule_.Answered(call, response);
  }
  void Send(const MessageId& id, int64_t queue_offset) {
    oracle_.SendBegan(id);
    oracle_.SendOk(id, {.topic = "t", .broker_name = "broker-a"}, queue_offset, 100 * queue_offset);
    wire::RemotingCommand response;
    response.ext_fields.Set("msgId", fmt::format("0A00000100002A9F{:016X}", 100 * queue_offset));
    Pass(RequestCode::kSendMessage, {}, response);
  }
  // Its response has the record at this queue offset, and shows that minimum.
  void Pull(int64_t queue_offset, int64_t min) {
    wire::MessageToStore message{.topic = "t", .body = AsBytes("body")};
    message.physical_offset = CommitLogOffset{100 * queue_offset};
    std::vector<std::byte> record(wire::StoredMessageSize(message));
    wire::EncodeStoredMessage(message, record);
    wire::RemotingCommand response;
    response.body = Bytes::Copy(AsText(record));
    response.ext_fields.Set("minOffset", min);
    Pass(RequestCode::kPullMessage, {}, response);
  }
  [[nodiscard]] bool MayDropACommit() const {
    return oracle_.WasDropRequested("broker-a", "commit_after_rollback");
  }
  [[nodiscard]] std::string Verdict() const {
    return oracle_.violations().empty() ? "" : oracle_.violations().front().checker;
  }

 private:
  Oracle oracle_;
  Cluster cluster_;
  RemovalRule rule_;
};

SIM_TEST(RemovalRule, RejectsAMessageThatIsReadAfterItsPurge) {
  RemovalDesk desk(sim);
  desk.Send("a", 0);
  desk.Pass(RequestCode::kPurgeTopic);
  desk.Pull(/*queue_offset=*/1, /*min=*/1);
  EXPECT_EQ(desk.Verdict(), "");
  desk.Pull(/*queue_offset=*/0, /*min=*/0);
  EXPECT_EQ(desk.Verdict(), "I17");
}

// SERVE-12.
SIM_TEST(RemovalRule, ADroppedCommitNeedsARollbackOfTheSameTransaction) {
  RemovalDesk desk(sim);
  desk.Pass(RequestCode::kEndTransaction, {{"msgId", "A"}, {"commitOrRollback", "12"}});
  desk.Pass(RequestCode::kEndTransaction, {{"msgId", "B"}, {"commitOrRollback", "8"}});
  EXPECT_FALSE(desk.MayDropACommit());
  desk.Pass(RequestCode::kEndTransaction, {{"msgId", "A"}, {"commitOrRollback", "8"}});
  EXPECT_TRUE(desk.MayDropACommit());
}

SIM_TEST(RemovalRule, RejectsThatAPurgeTakesALaterMessage) {
  RemovalDesk desk(sim);
  desk.Pass(RequestCode::kPurgeTopic);
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  desk.Send("a", 0);
  desk.Pull(/*queue_offset=*/1, /*min=*/1);
  EXPECT_EQ(desk.Verdict(), "I1");
}

SIM_TEST(RemovalRule, RejectsThatAMessageGoesBeforeItsReserveTime) {
  RemovalDesk desk(sim);
  desk.Pass(RequestCode::kUpdateAndCreateTopic, {{"attributes", "+reserve.time=12s"}});
  desk.Send("a", 0);
  ASSERT_TRUE(ctx.SleepFor(seconds(13)).has_value());
  desk.Send("b", 1);
  desk.Pull(/*queue_offset=*/1, /*min=*/1);
  EXPECT_EQ(desk.Verdict(), "");
  desk.Pull(/*queue_offset=*/2, /*min=*/2);
  EXPECT_EQ(desk.Verdict(), "I1");
}

}  // namespace
}  // namespace rmq::simtest
