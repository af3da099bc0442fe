// Replica groups and NameServers with large tables.
#include <fmt/format.h>

#include "scenarios/replica_scenario.h"
#include "wire/topic_config.h"

namespace rmq::simtest {
namespace {

void MakeTopics(ReplicaScenario& group, int leader, int first, int count) {
  wire::CreateTopicListRequestBody body;
  for (int i = first; i < first + count; ++i) {
    body.topic_config_list.push_back({.topic_name = fmt::format("t{}", i)});
  }
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kUpdateAndCreateTopicList);
  request.body = Bytes::Copy(wire::ToJson(body));
  const wire::RemotingCommand response = group.Ask(leader, std::move(request));
  ASSERT_EQ(response.response_code(), wire::ResponseCode::kSuccess) << response.remark;
}

void MakeManyTopics(ReplicaScenario& group, int leader) {
  for (int first = 0; first < 1000; first += 20) MakeTopics(group, leader, first, 20);
}

// NS-41.
SIM_TEST(LargeTables, ANewTopicGetsItsRouteAndTheOthersKeepTheirs) {
  ReplicaScenario three(ctx, sim, {});
  MakeManyTopics(three, three.Begin());
  for (const std::string topic : {"orders", "t0", "t999"}) {
    EXPECT_TRUE(three.client().routes().Refresh(ctx, topic).has_value()) << topic;
  }
}

// META-22, META-20. The leader takes seconds to copy its tables, and needs this follower for its
// majority.
SIM_TEST(LargeTables, ASlowSnapshotCostsNoElection) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  MakeManyTopics(three, leader);
  const int restarted = (leader + 1) % 3;
  three.group().Kill(restarted);
  MakeTopics(three, leader, 1000, 1);
  const int64_t term = three.group().NoteOf(leader).term;
  three.group().process(leader).set_step_bound({.rows_of_a_step = 1});
  three.group().process(leader).set_cpu_factor(20'000);

  three.group().Start(restarted);
  three.SleepFor(seconds(1));
  three.group().Kill((leader + 2) % 3);
  three.SleepFor(seconds(2));
  ASSERT_FALSE(three.HasTopic(restarted, "t1000"));
  three.SleepFor(seconds(60));
  EXPECT_TRUE(three.HasTopic(restarted, "t1000"));
  EXPECT_EQ(three.group().NoteOf(leader).term, term);
}

}  // namespace
}  // namespace rmq::simtest
