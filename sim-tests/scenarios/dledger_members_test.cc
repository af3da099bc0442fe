// The members of a DLedger group change while it serves, and nothing acknowledged is lost.
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/primary_on_disk.h"
#include "runtime/gate.h"
#include "scenarios/replica_scenario.h"
#include "sim/disk.h"
#include "wire/route_data.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using wire::ResponseCode;

const KeyValues kFirstLeads = {{"preferredLeaderId", "n0"}};

wire::RemotingCommand Update(ReplicaScenario& scenario, int member, const std::string& line) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kUpdateBrokerConfig);
  request.body = Bytes::Copy(line);
  return scenario.Ask(member, std::move(request));
}

wire::RemotingCommand Want(ReplicaScenario& scenario, int member, const std::set<int>& voters,
                           const std::set<int>& learners = {}) {
  return Update(scenario, member, "dLegerPeers=" + scenario.group().Peers(voters, learners));
}

// As `mqadmin brokerStatus` shows them, as soon as they are `expected`.
std::string AwaitMembers(Context& ctx, ReplicaScenario& scenario, int member,
                         std::string_view expected) {
  std::string members;
  WaitUntil(ctx, seconds(30), [&] {
    const auto answer =
        scenario.Ask(member, wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo));
    members =
        wire::FromJson<wire::KVTable>(answer.body).value_or(wire::KVTable()).table["dLegerMembers"];
    return members == expected;
  });
  return members == expected ? "" : members;
}

// DLEDGER-10, DLEDGER-11, DLEDGER-13: votes change between an append and its answer.
SIM_TEST_SEEDS(DLedgerMembers, ADeadMemberIsReplacedWhileEachSendIsAcknowledged, 5) {
  ReplicaScenario four(ctx, sim, {.size = 4, .founders = 3, .keys = kFirstLeads});
  ASSERT_EQ(four.Begin(), 0);
  four.SleepFor(seconds(1));
  four.group().Kill(2);
  four.group().machine(0).disk().SetThrottle(/*operations_per_second=*/200, 100 << 20);
  std::vector<std::string> acked;
  bool sends = true;
  runtime::TaskGroup senders(ctx);
  for (int i = 0; i < 8; ++i) {
    senders.Spawn("send", [&, i](Context& own) {
      while (sends && own.SleepFor(milliseconds(10 + 3 * i)).has_value()) {
        const std::string body = acked.emplace_back(fmt::to_string(acked.size()));
        EXPECT_EQ(four.Send(own, 0, body), ResponseCode::kSuccess);
      }
    });
  }
  four.group().Start(3);
  EXPECT_EQ(Want(four, 0, {0, 1, 3}).response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(AwaitMembers(ctx, four, 3, "n0 votes, n1 votes, n3 votes"), "");
  sends = false;
  senders.Wait();

  four.group().Kill(0);
  const int leader = four.AwaitMaster(1);
  ASSERT_GT(leader, 0);
  EXPECT_THAT(four.Read(leader), testing::UnorderedElementsAreArray(acked));
}

// DLEDGER-11, M18.
SIM_TEST(DLedgerMembers, ANewVoterIsWaitedForAsSoonAsItsEpochBegins) {
  ReplicaScenario two(ctx, sim, {.size = 2, .founders = 1});
  two.Begin();
  two.group().Start(1);
  EXPECT_EQ(Want(two, 0, {0, 1}).response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(AwaitMembers(ctx, two, 0, "n0 votes, n1 votes"), "");
  two.Isolate(1);
  EXPECT_NE(two.Send(0, "n0 alone has it"), ResponseCode::kSuccess);
}

// DLEDGER-11.
SIM_TEST(DLedgerMembers, AMemberThatNeverStartsGetsNoVoteAndTakesNone) {
  ReplicaScenario four(ctx, sim, {.size = 4, .founders = 3, .keys = kFirstLeads});
  four.Begin();
  EXPECT_EQ(Want(four, 0, {0, 1, 3}).response_code(), ResponseCode::kSuccess);
  four.SleepFor(seconds(10));
  four.group().Kill(1);
  EXPECT_EQ(four.Send(0, "n0 and n2 have it"), ResponseCode::kSuccess);
  EXPECT_EQ(AwaitMembers(ctx, four, 0, "n0 votes, n1 votes, n2 leaves, n3 joins"), "");

  EXPECT_EQ(Want(four, 0, {0, 1, 2}).response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(AwaitMembers(ctx, four, 0, "n0 votes, n1 votes, n2 votes"), "");
}

// DLEDGER-10.
SIM_TEST(DLedgerMembers, ALearnerCopiesAllAndConfirmsNothing) {
  ReplicaScenario four(ctx, sim, {.size = 4, .founders = 3, .keys = kFirstLeads});
  four.SendMany(four.Begin(), "m", 20);
  four.group().Start(3);
  EXPECT_EQ(Want(four, 0, {0, 1, 2}, {3}).response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(AwaitMembers(ctx, four, 3, "n0 votes, n1 votes, n2 votes, n3 learns"), "");
  EXPECT_TRUE(four.AwaitEqualLogs(0, 3));

  four.group().Kill(1);
  four.group().Kill(2);
  EXPECT_NE(four.Send(0, "n0 and the learner have it"), ResponseCode::kSuccess);
  four.SleepFor(seconds(1));  // The sender gives up as early as the leader does.
  EXPECT_EQ(four.AwaitMaster(), -1);
}

// DLEDGER-3. With n0's disk gone, n1 needs the consent of n2, whose log is longer.
SIM_TEST(DLedgerMembers, AMemberWithoutAVoteDoesNotHoldItsLastBytesAgainstACandidate) {
  ReplicaScenario three(ctx, sim, {.keys = kFirstLeads});
  three.Begin();
  EXPECT_EQ(Want(three, 0, {0, 1}, {2}).response_code(), ResponseCode::kSuccess);
  const auto has_a_vote = [&] {
    return ha::LastConfiguration(three.group().NoteOf(2).epochs)->IsVoter("n2");
  };
  for (int i = 0; i < 5000 && has_a_vote(); ++i) three.SleepFor(milliseconds(1));
  three.group().Kill(1);
  EXPECT_NE(three.Send(0, "n2 has it, too"), ResponseCode::kSuccess);
  ASSERT_GT(three.group().LogOf(2).size(), three.group().LogOf(1).size());
  three.group().LoseDisk(0);
  three.group().StartAll();
  EXPECT_GE(three.AwaitMaster(2), 0);
}

// DLEDGER-8, DLEDGER-10. Each starts again with the list of the founders.
SIM_TEST_SEEDS(DLedgerMembers, OneBrokerGrowsToThreeAndLeavesThem, 12) {
  ReplicaScenario three(ctx, sim, {.founders = 1});
  const auto acked = three.SendMany(three.Begin(), "m", 20);
  three.group().StartAll();
  EXPECT_EQ(Want(three, 0, {0, 1, 2}).response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(AwaitMembers(ctx, three, 2, "n0 votes, n1 votes, n2 votes"), "");
  EXPECT_EQ(Want(three, 0, {1, 2}).response_code(), ResponseCode::kInvalidParameter);
  EXPECT_EQ(Update(three, 0, "preferredLeaderId=n1").response_code(), ResponseCode::kSuccess);
  three.SleepFor(seconds(15));
  const int second = three.AwaitMaster(2);
  ASSERT_GT(second, 0);
  EXPECT_EQ(Want(three, second, {1, 2}).response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(AwaitMembers(ctx, three, second, "n1 votes, n2 votes"), "");

  for (int i = 0; i < 3; ++i) three.group().Kill(i);
  three.group().StartAll();
  const int third = three.AwaitMaster(1);
  ASSERT_GT(third, 0);
  EXPECT_EQ(three.Read(third), acked);
  EXPECT_EQ(three.Send(0, "removed"), ResponseCode::kServiceNotAvailable);
}

// DLEDGER-10.
SIM_TEST(DLedgerMembers, AListThatCannotWorkIsRefusedWithTheReason) {
  ReplicaScenario three(ctx, sim, {.keys = kFirstLeads});
  three.Begin();
  EXPECT_THAT(Want(three, 1, {0, 1}).remark, HasSubstr("at the leader, and n0 leads"));
  EXPECT_THAT(Want(three, 0, {1, 2}).remark, HasSubstr("it lacks n0, this member"));
  EXPECT_THAT(Want(three, 0, {1, 2}, {0}).remark, HasSubstr("change preferredLeaderId first"));
  EXPECT_THAT(Want(three, 0, {}, {0}).remark, HasSubstr("no member would vote"));
  EXPECT_THAT(Update(three, 0, "dLegerPeers=n0").remark, HasSubstr("'n0' is not id-host:port"));
  EXPECT_THAT(Update(three, 0, "preferredLeaderId=n7").remark, HasSubstr("no such member"));
  EXPECT_EQ(AwaitMembers(ctx, three, 0, "n0 votes, n1 votes, n2 votes"), "");

  three.Isolate(0);
  EXPECT_THAT(Want(three, 0, {0, 1}).remark, HasSubstr("no majority has committed"));
}

// DLEDGER-9: n0 and n2 would each lead a group with n1 in it.
SIM_TEST(DLedgerMembers, FoundersWithDifferentListsElectNoLeader) {
  ReplicaScenario three(ctx, sim, {});
  three.group().Start(0, {{"dLegerPeers", three.group().Peers({0, 1})}});
  three.group().Start(1);
  three.group().Start(2, {{"dLegerPeers", three.group().Peers({1, 2})}});
  EXPECT_EQ(three.AwaitMaster(), -1);
}

// DLEDGER-9.
SIM_TEST(DLedgerMembers, OneMemberAtTwoAddressesIsOneVote) {
  ReplicaScenario two(ctx, sim, {.size = 2});
  const std::string second = two.group().machine(1).name() + ":10912";
  const KeyValues keys = {{"dLegerPeers", two.group().Peers({0, 1}) + "n2-" + second}};
  two.group().Start(0, keys);
  two.group().Start(1, keys);
  two.SleepFor(seconds(10));
  EXPECT_EQ(two.group().NoteOf(0).term, 0);
}

// The way out that docs/replication.md names.
SIM_TEST(DLedgerMembers, TheLastOfThreeFoundsANewGroupWithoutItsNote) {
  ReplicaScenario three(ctx, sim, {});
  three.group().Kill(three.Begin());
  const int last = three.AwaitMaster(1);
  const auto acked = three.SendMany(last, "m", 5);
  three.group().Stop(last);
  ASSERT_TRUE(WaitUntil(ctx, seconds(30), [&] { return !three.group().Runs(last); }));
  const int64_t term = three.group().NoteOf(last).term;
  for (int i = 0; i < 3; ++i) {
    if (i != last) three.group().LoseDisk(i);
  }
  ResetReplicaOn(three.group().machine(last));
  three.group().StartAll();
  ASSERT_EQ(three.AwaitMaster(2), last);
  EXPECT_EQ(three.Read(last), acked);
  EXPECT_GT(three.group().NoteOf(last).term, term);  // NameServers go by it.
  EXPECT_TRUE(three.AwaitEqualLogs(last, (last + 1) % 3));
}

}  // namespace
}  // namespace rmq::simtest
