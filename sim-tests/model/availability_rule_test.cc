#include "harness/model/availability_rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "harness/checkers/log_auditor.h"
#include "sim/sim_test.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using wire::RequestCode;
using wire::ResponseCode;

// Two replica groups of two machines each. Their processes only sleep, and have done so for long.
class IdleCluster {
 public:
  IdleCluster(Context& ctx, sim::Simulation& sim, KeyValues keys = {})
      : ctx_(ctx),
        cluster_(sim, oracle_,
                 {.broker_keys = std::move(keys), .shapes = {{.size = 2}, {.size = 2}}}),
        rule_(cluster_) {
    const auto idle = [](Context& own, runtime::Runtime&) { (void)own.SleepUntil(kNever); };
    for (int i = 0; i < cluster_.node_count(); ++i) sim.Start(machine(i), "broker", idle);
    for (int i = 0; i < 2; ++i) sim.Start(cluster_.name_server_machine(i), "namesrv", idle);
    Wait(minutes(1));
  }

  Exchange Request(int node, RequestCode code,
                   std::initializer_list<std::pair<const char*, const char*>> fields = {}) {
    Exchange call{.node = node,
                  .broker = cluster_.BrokerOf(node),
                  .caller = "client",
                  .request = wire::MakeRequest(code),
                  .began = oracle_.Now()};
    call.request.opaque = ++opaque_;
    for (const auto& [name, value] : fields) call.request.ext_fields.Set(name, value);
    rule_.Requested(call);
    return call;
  }
  // Returns what the rule reports.
  std::string Respond(const Exchange& call, ResponseCode code, std::string remark = {}) {
    wire::RemotingCommand response;
    response.remark = std::move(remark);
    response.code = std::to_underlying(code);
    rule_.Answered(call, response);
    return News();
  }
  std::string Send(int node, ResponseCode code, const char* topic = "t") {
    return Respond(Request(node, RequestCode::kSendMessage, {{"topic", topic}}), code);
  }
  std::string News() {
    const auto& all = oracle_.violations();
    return std::exchange(seen_, all.size()) == all.size() ? "" : all.back().text;
  }
  void Wait(nanoseconds duration) { ctx_.SleepFor(duration).value(); }
  sim::Machine& machine(int node) { return cluster_.broker_machine(node); }
  Cluster& cluster() { return cluster_; }

 private:
  Context& ctx_;
  Oracle oracle_;
  Cluster cluster_;
  AvailabilityRule rule_;
  int32_t opaque_ = 0;
  size_t seen_ = 0;
};

constexpr int kSlaveOfFirst = 2;

// ORACLE-110.
SIM_TEST(AvailabilityRule, AnElectionNeedsARecentFault) {
  IdleCluster idle(ctx, sim);
  const auto elect_after = [&](nanoseconds delay) {
    sim.Start(idle.machine(0), "member", [&](Context& own, runtime::Runtime&) {
      (void)own.SleepFor(delay);
      const auto mark =
          std::ranges::find(AllMarks(), std::string_view("ha: a leader is elected"), &Mark::name);
      mark_watcher.load()->Reached(*mark, 1);
    });
    idle.Wait(delay + seconds(1));
    return idle.News();
  };
  EXPECT_EQ(elect_after(seconds(1)), "");
  EXPECT_THAT(elect_after(minutes(1)), HasSubstr("changes its role without a cause"));
}

// ORACLE-121.
SIM_TEST(AvailabilityRule, ARefusalForBytesReachesOnlyASenderWithThatLimit) {
  IdleCluster idle(ctx, sim, {{"storedByteLimits", "Topic:t=1,User:shop=1"}});
  const auto refuse = [&](const char* topic, const char* user, const std::string& limit) {
    return idle.Respond(
        idle.Request(0, RequestCode::kSendMessage, {{"topic", topic}, {"AccessKey", user}}),
        ResponseCode::kSystemBusy, "[LIMIT]" + limit);
  };
  EXPECT_EQ(refuse("t", "other", "Topic:t may (storedByteLimits)"), "");
  EXPECT_EQ(refuse("t1", "shop", "User:shop may (storedByteLimits)"), "");
  EXPECT_THAT(refuse("t1", "other", "Topic:t1 may (storedByteLimits)"), HasSubstr("does not have"));
  EXPECT_THAT(refuse("t1", "other", "Topic:t may (storedByteLimits)"), HasSubstr("does not have"));
  EXPECT_THAT(refuse("t1", "other", "User:shop may (storedByteLimits)"),
              HasSubstr("does not have"));
  EXPECT_THAT(refuse("t", "other", "Topic:t may (sendByteRateLimits)"), HasSubstr("does not have"));
}

// ORACLE-111.
SIM_TEST(AvailabilityRule, ASlaveMayRefuseAnOperatorButNoSend) {
  IdleCluster idle(ctx, sim);
  EXPECT_EQ(idle.Respond(idle.Request(kSlaveOfFirst, RequestCode::kUpdateAndCreateTopic),
                         ResponseCode::kServiceNotAvailable),
            "");
  EXPECT_THAT(idle.Send(kSlaveOfFirst, ResponseCode::kServiceNotAvailable),
              HasSubstr("refuses SEND_MESSAGE without a cause"));
}

SIM_TEST(AvailabilityRule, AFaultExcusesOnlyItsReplicaGroupAndOnlyForAWhile) {
  IdleCluster idle(ctx, sim);
  const sim::Simulation::Machines master = {&idle.machine(0)};
  const sim::Simulation::Machines slave = {&idle.machine(kSlaveOfFirst)};
  sim.Partition(master, slave);
  idle.Wait(minutes(1));
  EXPECT_EQ(idle.Send(0, ResponseCode::kSlaveNotAvailable), "");
  EXPECT_NE(idle.Send(1, ResponseCode::kSlaveNotAvailable), "");
  sim.EndPartition(master, slave);
  idle.machine(1).disk().StallFor(minutes(1));
  idle.Wait(seconds(1));
  EXPECT_EQ(idle.Send(0, ResponseCode::kSlaveNotAvailable), "");
  idle.Wait(minutes(1));
  EXPECT_NE(idle.Send(0, ResponseCode::kSlaveNotAvailable), "");
  EXPECT_EQ(idle.Send(1, ResponseCode::kSystemBusy), "");
  idle.Wait(minutes(1));
  EXPECT_NE(idle.Send(1, ResponseCode::kSystemBusy), "");
}

SIM_TEST(AvailabilityRule, AShortSendQueueExcusesOnlyABusyBroker) {
  IdleCluster idle(ctx, sim, {{"sendThreadPoolQueueCapacity", "2"}});
  EXPECT_EQ(idle.Send(0, ResponseCode::kSystemBusy), "");
  EXPECT_NE(idle.Send(0, ResponseCode::kServiceNotAvailable), "");
}

// ORACLE-112.
SIM_TEST(AvailabilityRule, WhatWasAcceptedIsRejectedOnlyAfterAChange) {
  IdleCluster idle(ctx, sim);
  idle.Send(0, ResponseCode::kSuccess);
  EXPECT_EQ(idle.Send(0, ResponseCode::kTopicNotExist, "other"), "");
  EXPECT_THAT(idle.Send(0, ResponseCode::kTopicNotExist), HasSubstr("rejects SEND_MESSAGE"));
  idle.Request(0, RequestCode::kDeleteTopicInBroker, {{"topic", "t"}});
  EXPECT_EQ(idle.Send(0, ResponseCode::kTopicNotExist), "");
}

// ORACLE-113.
SIM_TEST(AvailabilityRule, ARequestWaitsLittleLongerThanItAsksFor) {
  IdleCluster idle(ctx, sim);
  idle.Request(0, RequestCode::kPopMessage, {{"pollTime", "20000"}});
  const Exchange send = idle.Request(0, RequestCode::kSendMessage);
  idle.Wait(seconds(20));
  EXPECT_THAT(idle.Respond(send, ResponseCode::kSuccess), HasSubstr("lets SEND_MESSAGE wait"));
  EXPECT_EQ(idle.Send(0, ResponseCode::kSuccess), "");
  idle.Wait(seconds(10));
  EXPECT_THAT(idle.Send(0, ResponseCode::kSuccess), HasSubstr("lets POP_MESSAGE wait"));
}

// SERVE-12.
SIM_TEST(AvailabilityRule, ADroppedCommitNeedsARollbackOfTheSameTransaction) {
  IdleCluster idle(ctx, sim);
  LogAuditor auditor(idle.cluster().oracle(), nullptr);
  auditor.Watch(&idle.cluster());
  const auto drop_after = [&](const char* id, const char* end) {
    idle.Request(0, RequestCode::kEndTransaction, {{"msgId", id}, {"commitOrRollback", end}});
    auditor.Write({}, idle.machine(0).name() + "/broker", runtime::LogLevel::kError, "broker",
                  "dropped: reason=commit_after_rollback count=1");
    return idle.News();
  };
  EXPECT_NE(drop_after("A", "12"), "");
  EXPECT_NE(drop_after("B", "8"), "");
  EXPECT_EQ(drop_after("A", "8"), "");
}

}  // namespace
}  // namespace rmq::simtest
