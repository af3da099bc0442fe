// The MemberRule is shown the heartbeats of members at a broker that is not there, and the Oracle
// is asked whether it demands a message that only one of them selects.
#include "harness/model/member_rule.h"

#include <gtest/gtest.h>

#include "sim/sim_test.h"
#include "wire/client_headers.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"

namespace rmq::simtest {
namespace {

// Members are known by their connections. The message "b" has the tag B.
class DifferingGroup {
 public:
  DifferingGroup(Context& ctx, sim::Simulation& sim, KeyValues keys = {})
      : ctx_(ctx),
        cluster_(sim, oracle_, {.name_servers = 1, .brokers = 1, .broker_keys = std::move(keys)}),
        rule_(cluster_) {}

  void Subscribe(uint64_t member, const std::string& tags) {
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kHeartBeat);
    const wire::ConsumerData consumer{
        .group_name = "g", .subscription_data_set = {{.sub_string = tags, .topic = "t"}}};
    request.body = Bytes::Copy(wire::ToJson(
        wire::HeartbeatData{.client_id = std::to_string(member), .consumer_data_set = {consumer}}));
    Call(member, std::move(request));
  }
  void Unregister(uint64_t member) {
    Call(member,
         wire::MakeRequest(wire::RequestCode::kUnregisterClient,
                           wire::UnregisterClientRequestHeader{.client_id = std::to_string(member),
                                                               .consumer_group = "g"}));
  }
  void Send() {
    oracle_.SendBegan("b", {}, "t");
    oracle_.filters().Follow("g", "b", "TAGS\1B\2");
    oracle_.SendOk("b", {.topic = "t", .broker_name = "broker-a"}, 0, 0);
    ctx_.SleepFor(seconds(1)).value();
  }
  void PullPast() {
    oracle_.filters().Edit("broker-a", "g").passes["b"] = {.answered = oracle_.Now().at};
  }
  bool IsOwed() { return oracle_.MissingOf("g") == 1; }
  Oracle& oracle() { return oracle_; }

 private:
  void Call(uint64_t member, wire::RemotingCommand request) {
    const Exchange call{.node = 0,
                        .broker = 0,
                        .connection = member,
                        .request = std::move(request),
                        .began = oracle_.Now()};
    rule_.Requested(call);
    ctx_.SleepFor(milliseconds(10)).value();
    rule_.Answered(call, wire::MakeResponse(call.request, wire::ResponseCode::kSuccess));
  }

  Context& ctx_;
  Oracle oracle_;
  Cluster cluster_;
  MemberRule rule_;
};

// ORACLE-122, SWARM-95.
SIM_TEST(MemberRule, DemandsAMessageWhileAMemberGoesFromOneFilterThatSelectsItToAnother) {
  DifferingGroup group(ctx, sim);
  group.Subscribe(1, "A");
  group.Subscribe(2, "B");
  group.Send();
  EXPECT_TRUE(group.IsOwed());
  group.Subscribe(2, "A || B");
  EXPECT_TRUE(group.IsOwed());
  EXPECT_FALSE(group.oracle().DroppedAsUnselected("broker-a", "g", "b"));
  EXPECT_TRUE(group.IsOwed());
}

// ORACLE-123.
SIM_TEST(MemberRule, ExcusesAMessageThatWasSentBeforeTheHeartbeat) {
  DifferingGroup group(ctx, sim);
  group.Subscribe(1, "A");
  group.Send();
  group.Subscribe(2, "A || B");
  EXPECT_FALSE(group.IsOwed());
}

// ORACLE-124.
SIM_TEST(MemberRule, DemandsAReportWhenTheFilterOfAnOwedMessageGoes) {
  DifferingGroup group(ctx, sim);
  group.Subscribe(1, "A");
  group.Subscribe(2, "A || B");
  group.Send();
  group.PullPast();
  group.Subscribe(2, "A");
  EXPECT_TRUE(group.IsOwed());
  EXPECT_TRUE(group.oracle().DroppedAsUnselected("broker-a", "g", "b"));
  EXPECT_FALSE(group.IsOwed());
}

// ORACLE-122, SWARM-96.
SIM_TEST(MemberRule, KeepsTheFilterOfAMemberThatHasLeftForItsGraceTime) {
  DifferingGroup group(ctx, sim, {{"subscriptionGraceMillis", "3000"}});
  group.Subscribe(1, "A");
  group.Subscribe(2, "A || B");
  group.Send();
  group.Unregister(2);
  group.Subscribe(1, "A");
  ctx.SleepFor(seconds(1)).value();
  EXPECT_TRUE(group.IsOwed());
  ctx.SleepFor(seconds(3)).value();
  EXPECT_FALSE(group.IsOwed());
}

SIM_TEST(MemberRule, ForgetsTheFilterOfTheLastMemberWhenItUnregisters) {
  DifferingGroup group(ctx, sim);
  group.Subscribe(1, "B");
  group.Send();
  group.Unregister(1);
  EXPECT_FALSE(group.IsOwed());
}

}  // namespace
}  // namespace rmq::simtest
