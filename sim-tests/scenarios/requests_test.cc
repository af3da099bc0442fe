// What needs more than one broker or client: replies, assignments of queues, traces.
#include "client/admin/admin.h"
#include "harness/cluster/broker_view.h"
#include "scenarios/member.h"
#include "scenarios/scenario.h"
#include "wire/assignment.h"
#include "wire/json_bean.h"

namespace rmq::simtest {
namespace {

using testing::ContainsRegex;
using testing::HasSubstr;
using wire::RemotingCommand;
using wire::RequestCode;

// CLIENT-90, CLIENT-91, BROKER-101, ORACLE-38: the requester has never heard of broker-b.
SIM_TEST(RequestScenario, AReplyFindsItsRequesterThroughAnyBroker) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 2});
  town.Begin();
  SetTopicVersion(ctx, town.client(), {"broker-a", town.cluster().broker_address(0)}, "calls", 1)
      .value();
  const auto echo = [&](Context& own, std::span<const client::MessagePtr> requests, auto&) {
    client::MessageExt request = *requests.front();
    request.queue.broker_name = request.body.text();
    (void)town.producer().Reply(own, request, {.body = request.body});
    return client::ConsumeResult::kSuccess;
  };
  const auto service =
      client::PushConsumer::Create(town.client(), {.group = "service"}, echo).value();
  service->Subscribe("calls", "*").value();
  service->Start(ctx).value();
  town.SleepFor(seconds(5));
  const auto client = client::ClientInstance::Create(
                          sim.runtime(), {.name_servers = town.cluster().name_server_list()})
                          .value();
  const auto requester = client::Producer::Create(*client, {}).value();
  const auto call_through = [&](std::string_view broker) {
    const auto reply = requester->Request(ctx, {.topic = "calls", .body = Bytes::Copy(broker)});
    return reply.has_value() ? std::string((*reply)->body.text()) : reply.error().ToString();
  };
  EXPECT_EQ(call_through("broker-a"), "broker-a");
  EXPECT_EQ(call_through("broker-b"), "broker-b");
  const Tick began = ctx.Now();
  EXPECT_THAT(call_through("none"), HasSubstr("was stored and has no reply"));
  EXPECT_EQ((ctx.Now() - began) / seconds(1), 3);
  EXPECT_EQ(requester->Reply(ctx, {}, {}).error().code(), ErrorCode::kInvalidArgument);
  // The broker knows the requester by a dead connection, too.
  while (sim.network().SilenceConnection(sim.test_machine(), 0) != nullptr) {
  }
  town.SleepFor(seconds(45));
  EXPECT_EQ(call_through("broker-a"), "broker-a");
  requester->Close(ctx);
  client->Close(ctx);
  service->Close(ctx);
}

template <typename Body>
RemotingCommand AskWithBody(Scenario& town, RequestCode code, const Body& body) {
  RemotingCommand request = wire::MakeRequest(code);
  request.body = Bytes::Copy(wire::ToJson(body));
  return town.client().Call(town.ctx(), town.cluster().broker_address(0), request).value();
}

// BROKER-98.
SIM_TEST(AssignmentScenario, ABrokerDividesTheQueuesOfAllBrokers) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 2});
  town.Begin();
  const auto share = [&](const std::string& member, const std::string& strategy) -> std::string {
    const RemotingCommand answer =
        AskWithBody(town, RequestCode::kQueryAssignment,
                    wire::QueryAssignmentRequestBody{.client_id = member,
                                                     .consumer_group = "g",
                                                     .strategy_name = strategy,
                                                     .topic = Scenario::kTopic});
    if (answer.code != 0) return answer.remark;
    const auto body = wire::FromJson<wire::QueryAssignmentResponseBody>(answer.body).value();
    if (!body.assignments.has_value()) return "as before";
    std::string queues;
    for (const auto& one : *body.assignments) queues += ToString(one.message_queue) + " ";
    return queues;
  };
  EXPECT_EQ(share("x", "AVG"), "as before");
  for (const char* member : {"y", "x"}) {
    AskWithBody(
        town, RequestCode::kHeartBeat,
        wire::HeartbeatData{.client_id = member, .consumer_data_set = {{.group_name = "g"}}});
  }
  EXPECT_EQ(share("y", "AVG"), "broker-b/orders/0 broker-b/orders/1 ");
  EXPECT_EQ(share("x", "AVG_BY_CIRCLE"), "broker-a/orders/0 broker-b/orders/0 ");
  EXPECT_EQ(share("z", "AVG"), "");
  EXPECT_THAT(share("x", "CONFIG"), HasSubstr("setClientRebalance(true)"));

  // POP-16.
  const wire::SetMessageRequestModeRequestBody pop{
      .consumer_group = "g", .mode = "POP", .topic = Scenario::kTopic};
  EXPECT_EQ(AskWithBody(town, RequestCode::kSetMessageRequestMode, pop).remark, "");
  EXPECT_EQ(share("y", "AVG"), "broker-a/orders/-1 broker-b/orders/-1 ");
}

constexpr const char* kTraceTopic = "RMQ_SYS_TRACE_TOPIC";

std::unique_ptr<client::ClientInstance> TracingClient(sim::Simulation& sim, Scenario& town) {
  return client::ClientInstance::Create(
             sim.runtime(),
             {.name_servers = town.cluster().name_server_list(), .trace_topic = kTraceTopic})
      .value();
}

// CLIENT-92. The client closes before it would have sent its records.
SIM_TEST(TraceScenario, TheLifeOfAMessageIsFoundByItsId) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  town.Begin();
  const auto client = TracingClient(sim, town);
  const auto producer = client::Producer::Create(*client, {.group = "shop"}).value();
  const auto consumer = client::PushConsumer::Create(*client, {.group = "billing"}, [](auto&&...) {
                          return client::ConsumeResult::kRetry;
                        }).value();
  consumer->Subscribe(Scenario::kTopic, "*").value();
  consumer->Start(ctx).value();
  town.SleepFor(seconds(5));
  const std::string id =
      producer->Send(ctx, {.topic = Scenario::kTopic, .body = Bytes::Copy("hello"), .keys = {"k"}})
          ->msg_id;
  town.SleepFor(milliseconds(50));
  consumer->Close(ctx);
  producer->Close(ctx);
  client->Close(ctx);
  town.SleepFor(seconds(1));

  const auto found =
      client::QueryMessages(ctx, town.client(), {.topic = kTraceTopic, .key = id}).value();
  std::string text;
  for (const auto& message : found) text += message->body.text();
  std::ranges::replace(text, '\x01', ' ');
  EXPECT_THAT(text, ContainsRegex("Pub [0-9]+ DefaultRegion shop orders " + id +
                                  " null k [0-9.:]+ 5 [0-9]+ 0 [0-9A-F]+ true\x02"));
  EXPECT_THAT(text,
              ContainsRegex("SubBefore [0-9]+ DefaultRegion billing [0-9A-F]+ " + id + " 0 k\x02"));
  EXPECT_THAT(text, ContainsRegex("SubAfter [0-9A-F]+ " + id + " 0 false k 4 [0-9]+ billing\x02"));
}

// CLIENT-82, CLIENT-92.
SIM_TEST(TraceScenario, EachMessageOfABatchHasItsTagsAndKeys) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  town.Begin();
  const auto client = TracingClient(sim, town);
  const auto producer = client::Producer::Create(*client, {.auto_batch = true}).value();
  for (const std::string name : {"one", "other"}) {
    producer
        ->SendAsync({.topic = Scenario::kTopic,
                     .body = Bytes::Copy(name),
                     .tags = "tag-" + name,
                     .keys = {name}},
                    {}, [](const auto&) {})
        .value();
  }
  producer->Close(ctx);
  client->Close(ctx);
  town.SleepFor(seconds(1));

  const auto found =
      client::QueryMessages(ctx, town.client(), {.topic = kTraceTopic, .key = "other"}).value();
  ASSERT_EQ(found.size(), 1U);
  std::string text(found[0]->body.text());
  std::ranges::replace(text, '\x01', ' ');
  EXPECT_THAT(text, ContainsRegex(" tag-one one [0-9.:]+ 3 .* tag-other other [0-9.:]+ 5 "));
}

}  // namespace
}  // namespace rmq::simtest
