// What operators see of the store: BROKER-ADMIN-17.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "wire/client_bodies.h"
#include "wire/stats_bodies.h"

namespace rmq::broker {
namespace {

using testing::IsEmpty;
using testing::SizeIs;
using wire::RequestCode;
using wire::ResponseCode;

SIM_TEST(StoreAdmin, ShowsTheUnitsOfAQueue) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  const auto read = [&](std::string index, std::string count, std::string group = "") {
    return wire::FromJson<wire::QueryConsumeQueueResponseBody>(
               client.TextOf(
                   broker, RawRequest(RequestCode::kQueryConsumeQueue, {{"topic", "T"},
                                                                        {"queueId", "0"},
                                                                        {"index", index},
                                                                        {"count", count},
                                                                        {"consumerGroup", group}})))
        .value();
  };
  const auto units = read("1", "3");
  EXPECT_EQ(units.min_queue_index, 0);
  EXPECT_EQ(units.max_queue_index, 5);
  ASSERT_THAT(units.queue_data, SizeIs(3));
  const int64_t first = FirstMessageAt(client, broker);
  EXPECT_EQ(units.queue_data[0].physic_offset, first + units.queue_data[0].physic_size);
  EXPECT_EQ(units.queue_data[1].physic_offset, first + 2 * units.queue_data[0].physic_size);
  EXPECT_THAT(read("4", "10").queue_data, SizeIs(1));
  EXPECT_THAT(read("5", "10").queue_data, IsEmpty());
  EXPECT_THAT(read("0", "-1").queue_data, IsEmpty());

  EXPECT_EQ(read("0", "1", "G").filter_data, "G@T is not online!");
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T", "red")));
  EXPECT_EQ(read("0", "1", "G").subscription_data->sub_string, "red");
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kQueryConsumeQueue,
                                             {{"topic", "T"}, {"queueId", "9"}})),
            ResponseCode::kSystemError);
}

SIM_TEST(StoreAdmin, IsAMasterWithoutSlaves) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  const auto state = wire::FromJson<wire::HaRuntimeInfo>(
      client.TextOf(broker, wire::MakeRequest(RequestCode::kGetBrokerHaStatus)));
  EXPECT_TRUE(state->master);
  EXPECT_THAT(state->ha_connection_info, IsEmpty());
  EXPECT_GT(state->master_commit_log_max_offset, 91);
}

}  // namespace
}  // namespace rmq::broker
