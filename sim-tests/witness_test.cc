// The checkers that look at disks, links and logs reject a broken promise, and accept a kept one.
// No broker runs here: the tests write the files and the frames.
#include <gmock/gmock.h>

#include "ha/replica_state.h"
#include "harness/checkers/causes.h"
#include "harness/checkers/link_witness.h"
#include "harness/checkers/log_auditor.h"
#include "harness/cluster/primary_on_disk.h"
#include "sim/sim_test.h"
#include "store/files/file_name.h"
#include "wire/checksum.h"
#include "wire/json_bean.h"
#include "wire/message.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;

constexpr const char* kLogFile = "store/commitlog/00000000000000000000";
constexpr int64_t kSecondFile = 1 << 30;

class ThreeMembers {
 public:
  explicit ThreeMembers(sim::Simulation& sim)
      : cluster_(sim, oracle_,
                 {.brokers = 1, .shapes = {{.mode = GroupMode::kDLedger, .size = 3}}}),
        links_(cluster_, oracle_) {}

  // The member's log becomes one message. Returns its end.
  int64_t WriteMessage(int member, const MessageId& id) {
    wire::MessageToStore message{.topic = "t", .body = AsBytes(id)};
    message.body_crc = wire::MessageBodyCrc(message.body);
    std::vector<std::byte> record(wire::StoredMessageSize(message));
    wire::EncodeStoredMessage(message, record);
    cluster_.broker_machine(member).disk().WriteFile(kLogFile, record, 4096);
    return std::ssize(record);
  }

  void AddSecondLogFile(int member) {
    cluster_.broker_machine(member).disk().WriteFile(cluster_.LogOf(member).PathOf(kSecondFile),
                                                     "");
  }
  // The member's broker removes the log file that begins at `offset`.
  void RemoveLogFile(int member, int64_t offset) {
    sim::Disk& disk = cluster_.broker_machine(member).disk();
    const auto directory = disk.OpenPath(kLogDirectory, /*create=*/false);
    ASSERT_TRUE(directory.has_value());
    ASSERT_TRUE(disk.Remove(*directory, store::OffsetFileName(offset)).has_value());
  }

  // Its log has one epoch, whose id is its term.
  void WriteState(int member, int64_t term, const std::string& voted_for, int64_t epoch_term = 1) {
    const auto members = raft::Configuration::Initial({{.id = "n0"}, {.id = "n1"}, {.id = "n2"}});
    const ha::ReplicaState state{
        .epochs = {{.term = epoch_term, .number = 1, .id = epoch_term, .configuration = members}},
        .term = term,
        .voted_for = voted_for};
    WritePrimaryFile(cluster_.broker_machine(member), {.replica = wire::ToJson(state)});
  }

  // Over a connection of its own, one byte at a time.
  void Call(int from, int to, ha::Request request, const ha::Reply& reply = {}) {
    request.member = MemberId(from);
    request.recipient = MemberId(to);
    const uint64_t pipe = 2 * ++connections_;
    Write(from, to, pipe, std::string(8, '\xff'));
    Write(to, from, pipe + 1, std::string(8, '\xff'));
    Write(from, to, pipe, Frame(wire::ToJson(request), "body"));
    Write(to, from, pipe + 1, Frame(wire::ToJson(reply), reply.body.text()));
  }
  void Fetch(int from, int64_t end, int64_t committed = 0, std::string_view sent = "body") {
    Call(from, 0,
         {.type = ha::RequestType::kFetch,
          .term = 1,
          .from_replica = true,
          .epoch_id = 1,
          .from = end,
          .end = end,
          .in_epoch = true},
         {.committed = committed, .body = Bytes::Copy(sent)});
  }
  void Vote(int voter, int candidate, int64_t end = 0) {
    WriteState(candidate, 2, MemberId(candidate));
    Call(candidate, voter,
         {.type = ha::RequestType::kVote, .term = 2, .end = end, .last_term = 1, .last_number = 1},
         {.granted = true, .log_intact = true});
  }

  // The violations since the last call.
  std::string News() {
    std::string text;
    for (; told_ < oracle_.violations().size(); ++told_) text += oracle_.violations()[told_].text;
    return text;
  }
  Oracle& oracle() { return oracle_; }
  Cluster& cluster() { return cluster_; }

 private:
  static std::string Frame(const std::string& header, std::string_view body) {
    std::string frame;
    AppendBigEndian(frame, static_cast<uint32_t>(header.size()));
    AppendBigEndian(frame, static_cast<uint32_t>(body.size()));
    return frame + header + std::string(body);
  }
  void Write(int from, int to, uint64_t pipe, std::string_view bytes) {
    for (size_t i = 0; i < bytes.size(); ++i) {
      links_.BytesWritten({}, cluster_.broker_machine(from).name() + "/broker",
                          cluster_.broker_machine(to).name(), pipe, AsBytes(bytes.substr(i, 1)));
    }
  }

  Oracle oracle_;
  Cluster cluster_;
  LinkWitness links_;
  uint64_t connections_ = 0;
  size_t told_ = 0;
};

// ORACLE-53.
SIM_TEST(DiskWitness, DemandsAMajorityAtAnAckAndAtADelivery) {
  ThreeMembers group(sim);
  const DiskWitness::Stored message{.name = "a", .is_it = [](const wire::StoredMessage& record) {
                                      return AsText(record.body) == "a";
                                    }};
  group.WriteMessage(0, "a");
  group.WriteMessage(1, "other");
  group.cluster().witness().Acknowledged(message, sim.Now());
  EXPECT_THAT(group.News(), HasSubstr("was acked while too few disks held it"));
  group.cluster().witness().Delivered(message);
  EXPECT_THAT(group.News(), HasSubstr("was delivered while too few disks held it"));
  group.WriteMessage(2, "a");
  group.cluster().witness().Acknowledged(message, sim.Now());
  EXPECT_EQ(group.News(), "");
}

// ORACLE-56.
SIM_TEST(DiskWitness, RejectsTheExpiryOfAMessageThatStillWaits) {
  ThreeMembers group(sim);
  group.oracle().LetMessagesExpire();
  group.oracle().SendOk("a", {.topic = "t", .broker_name = "broker-a"}, 0, 0);
  group.cluster().witness().Waits({.id = "a", .time = {sim.Now(), sim.Now() + seconds(1)}});
  group.AddSecondLogFile(1);
  group.cluster().witness().CheckWaitingMessages();
  EXPECT_THAT(group.News(), HasSubstr("while it still waits"));
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  group.cluster().witness().CheckWaitingMessages();
  EXPECT_EQ(group.News(), "");
}

// ORACLE-52.
SIM_TEST(Cluster, RemembersWhatHasExpiredOnADiskThatIsLost) {
  ThreeMembers group(sim);
  Cluster& cluster = group.cluster();
  group.oracle().LetMessagesExpire();
  group.WriteMessage(0, "a");
  cluster.LoseDisk(2);
  EXPECT_THAT(cluster.NamesInLogs(), testing::Contains("a"));
  group.WriteMessage(1, "a");
  group.AddSecondLogFile(1);
  group.RemoveLogFile(1, 0);
  cluster.LoseDisk(1);
  EXPECT_THAT(cluster.NamesInLogs(), testing::IsEmpty());
}

// ORACLE-40.
SIM_TEST(Cluster, LetsOnlyTheBrokerThatLostPowerSendReadersBack) {
  Oracle oracle;
  Cluster cluster(sim, oracle, {.brokers = 2});
  cluster.PowerCutBroker(1);
  EXPECT_FALSE(cluster.MaySendReadersBack(0));
  EXPECT_TRUE(cluster.MaySendReadersBack(1));
}

SIM_TEST(Cluster, ExcusesNoRemovedLogFileInARunWithoutRetention) {
  ThreeMembers group(sim);
  group.WriteMessage(0, "a");
  group.WriteMessage(1, "a");
  group.AddSecondLogFile(1);
  group.RemoveLogFile(1, 0);
  group.cluster().LoseDisk(1);
  EXPECT_THAT(group.cluster().NamesInLogs(), testing::Contains("a"));
}

// ORACLE-52, seed 52003372.
SIM_TEST(Cluster, RemembersWhatHasExpiredAtAMemberThatCopiesTheLogAnew) {
  ThreeMembers group(sim);
  Oracle& oracle = group.oracle();
  const MessageQueue queue{.topic = "t", .broker_name = "broker-a"};
  const auto missing_messages = [&] {
    oracle.LetMessagesExpire();
    group.cluster().ReportLogBegins();
    oracle.CheckDurable({{queue, {.max = 1, .messages = {{0, "a"}}}}});
    return oracle.MissingOf("group");
  };
  const auto remove_files = [&](const MessageId& id, int64_t first, int64_t then) {
    group.WriteMessage(1, id);
    group.AddSecondLogFile(1);
    group.RemoveLogFile(1, first);
    group.RemoveLogFile(1, then);
    group.WriteMessage(1, "a");
  };
  oracle.SendBegan("a");
  oracle.SendOk("a", queue, 0, 0);
  oracle.Committed("group", queue, 0);
  oracle.LetMessagesExpire();
  group.WriteMessage(0, "a");

  remove_files("a", kSecondFile, 0);  // A truncation is no retention.
  EXPECT_EQ(missing_messages(), 1U);
  remove_files("diverged", 0, kSecondFile);
  EXPECT_EQ(missing_messages(), 1U);
  remove_files("a", 0, kSecondFile);
  EXPECT_EQ(missing_messages(), 0U);
  EXPECT_EQ(group.News(), "");
}

// ORACLE-54.
SIM_TEST(LinkWitness, DemandsWhatAFetchAcknowledgesAndAReplyCommits) {
  ThreeMembers group(sim);
  const int64_t end = group.WriteMessage(0, "a");
  group.Fetch(1, 0);
  EXPECT_THAT(group.News(), HasSubstr("an epoch that is not durable"));
  group.WriteState(1, 1, "n0");
  group.Fetch(1, end);
  EXPECT_THAT(group.News(), HasSubstr("bytes that its disk does not hold"));
  group.Fetch(1, 0, /*committed=*/end - 1);
  EXPECT_THAT(group.News(), HasSubstr("has committed what no majority holds"));
  group.WriteMessage(1, "a");
  group.Fetch(1, end, /*committed=*/end);
  EXPECT_EQ(group.News(), "");
}

// ORACLE-54, HA-37.
SIM_TEST(LinkWitness, AcceptsAFetchOfWhatTheLeaderHasSentAndNotWritten) {
  ThreeMembers group(sim);
  group.WriteMessage(0, "torn");
  const int64_t end = group.WriteMessage(1, "sent");
  group.WriteState(1, 1, "n0");
  group.Fetch(1, end);
  EXPECT_THAT(group.News(), HasSubstr("bytes that its disk does not hold"));
  const std::string tail = group.cluster().LogOf(1).BytesBefore(end, LogOnDisk::Layer::kCache);
  const std::string head(end - tail.size(), 'x');
  group.Fetch(1, 0, 0, tail + head);  // The same bytes at another offset.
  group.Fetch(1, end);
  EXPECT_THAT(group.News(), HasSubstr("bytes that its disk does not hold"));
  group.Fetch(1, 0, 0, head + tail);
  group.Fetch(1, end);
  EXPECT_EQ(group.News(), "");
}

// ORACLE-55.
SIM_TEST(LinkWitness, DemandsOneDurableVoteATermForALogWithAllThatWasAcknowledged) {
  ThreeMembers group(sim);
  group.WriteMessage(0, "a");
  const int64_t end = group.WriteMessage(1, "a");
  group.WriteState(1, 1, "n0");
  group.Fetch(1, end);
  group.Vote(/*voter=*/1, /*candidate=*/2, end);
  EXPECT_THAT(group.News(), HasSubstr("a vote that is not durable"));
  group.WriteState(1, 2, "n2");
  group.Vote(1, 2, end);
  EXPECT_EQ(group.News(), "");
  group.Vote(1, 2, end - 1);
  EXPECT_THAT(group.News(), HasSubstr("lacks what it has acknowledged"));
  group.WriteState(1, 2, "n0");
  group.Vote(1, 0, end);
  EXPECT_THAT(group.News(), HasSubstr("has voted twice"));
}

SIM_TEST(LinkWitness, DemandsAMajorityAndTheCommittedLogOfALeader) {
  ThreeMembers group(sim);
  group.WriteMessage(0, "a");
  const int64_t end = group.WriteMessage(1, "a");
  group.WriteState(1, 1, "n0");
  group.Fetch(1, end, /*committed=*/end);
  group.WriteState(2, 2, "n2", /*epoch_term=*/2);
  group.Call(2, 1, {.type = ha::RequestType::kVote, .term = 2});
  group.Call(2, 1, {.type = ha::RequestType::kLead, .term = 2});
  const std::string news = group.News();
  EXPECT_THAT(news, HasSubstr("leads without the votes of a majority"));
  EXPECT_THAT(news, HasSubstr("leads without what was committed"));
}

// ORACLE-57.
SIM_TEST(LogAuditor, DemandsACauseForEachErrorAndEachDrop) {
  ThreeMembers group(sim);
  LogAuditor auditor(group.oracle(), nullptr);
  auditor.Watch(&group.cluster());
  const auto verdict_on = [&](runtime::LogLevel level, std::string_view line) {
    auditor.Write({}, "broker-a-1/broker", level, "store", line);
    return group.News();
  };
  using enum runtime::LogLevel;
  EXPECT_EQ(verdict_on(kWarn, "a peer is slow"), "");
  EXPECT_NE(verdict_on(kError, "a peer is slow"), "");
  EXPECT_NE(verdict_on(kWarn, "dropped: reason=expired_unread count=1"), "");
  EXPECT_NE(verdict_on(kError, "not stored [event=store.append-failed]"), "");
  group.oracle().LetMessagesExpire();
  group.cluster().BreakDisk(1);
  EXPECT_EQ(verdict_on(kWarn, "dropped: reason=expired_unread count=1"), "");
  EXPECT_EQ(verdict_on(kError, "not stored [event=store.append-failed]"), "");
}

// SWARM-54. The member starts again and again, until one of its starts meets a failed read.
SIM_TEST(LogAuditor, TheFailedReadOfAStartIsACauseForAFailedStore) {
  ThreeMembers group(sim);
  Cluster& cluster = group.cluster();
  LogAuditor auditor(group.oracle(), nullptr);
  auditor.Watch(&cluster);
  const auto verdict_on = [&](std::string_view line) {
    auditor.Write({}, "broker-a-1/broker", runtime::LogLevel::kError, "store", line);
    return group.News();
  };
  const std::string_view of_read = "the store has failed: read: EIO [event=store.failed]";
  EXPECT_NE(verdict_on(of_read), "");

  cluster.RotFiles();
  for (int starts = 0; !WasGiven(Cause::kFailedRead, cluster, 1); ++starts) {
    ASSERT_LT(starts, 500);
    cluster.StartBroker(1);
    ctx.SleepFor(seconds(1)).value();
    cluster.KillBroker(1);
  }
  EXPECT_EQ(verdict_on(of_read), "");
}

// ORACLE-80.
SIM_TEST(LogAuditor, APowerCutAloneIsNoCauseToRebuildAllQueues) {
  ThreeMembers group(sim);
  LogAuditor auditor(group.oracle(), nullptr);
  auditor.Watch(&group.cluster());
  const auto verdict_on = [&](std::string_view line) {
    auditor.Write({}, "broker-a-1/broker", runtime::LogLevel::kWarn, "store", line);
    return group.News();
  };
  const std::string_view deletion = "rebuilding [event=store.topic-deletion-interrupted]";
  const std::string_view sums = "rebuilding [event=store.queues-rebuilt]";
  EXPECT_NE(verdict_on(deletion), "");
  group.cluster().PowerCutIdleBroker(1);
  EXPECT_EQ(verdict_on(deletion), "");
  EXPECT_NE(verdict_on(sums), "");
  group.cluster().BreakDisk(1);
  EXPECT_EQ(verdict_on(sums), "");
}

// ORACLE-80.
SIM_TEST(LogAuditor, DemandsACauseAtTheNodeThatRepairs) {
  ThreeMembers group(sim);
  LogAuditor auditor(group.oracle(), nullptr);
  auditor.Watch(&group.cluster());
  const auto repair_at = [&](int node) {
    sim::Process& process =
        sim.Start(group.cluster().broker_machine(node), "broker", [](Context&, runtime::Runtime&) {
          const auto mark = std::ranges::find(
              AllMarks(), std::string_view("store: damaged index files are made again"),
              &Mark::name);
          mark_watcher.load()->Reached(*mark, 1);
        });
    EXPECT_TRUE(sim.WaitForEnd(ctx, process).has_value());
    return group.News();
  };
  group.cluster().BreakDisk(1);
  EXPECT_EQ(repair_at(1), "");
  EXPECT_THAT(repair_at(2), HasSubstr("broker-a-2 repairs without a cause"));
}

}  // namespace
}  // namespace rmq::simtest
