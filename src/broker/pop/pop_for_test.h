// What the tests of POP share: a broker with the topic T, and a consumer in a few words.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/broker_for_test.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/pop_headers.h"
#include "wire/receipt_handle.h"

namespace rmq::broker {

struct TestDelivery {
  std::string body;
  int32_t reconsume_times = 0;
  wire::ReceiptHandle handle;
};

// Fields that are left alone: group G, topic T, a lease of 10 s.
inline wire::RemotingCommand PopRequestOf(wire::PopMessageRequestHeader header = {}) {
  if (header.consumer_group.empty()) header.consumer_group = "G";
  if (header.topic.empty()) header.topic = "T";
  if (header.invisible_time == 0) header.invisible_time = 10'000;
  return wire::MakeRequest(wire::RequestCode::kPopMessage, header);
}

inline std::vector<TestDelivery> DeliveriesOf(const wire::RemotingCommand& answer) {
  std::vector<TestDelivery> deliveries;
  for (Slice rest = answer.body.view(); !rest.empty();) {
    const wire::StoredMessage message = wire::DecodeStoredMessage(rest).value();
    rest = rest.subspan(message.total_size);
    const auto brought = wire::PropertiesView(message.properties).Find(wire::kPropertyPopCk);
    const wire::ReceiptHandle made{.pop_time = Number(answer, "popTime"),
                                   .revive_qid = static_cast<int32_t>(Number(answer, "reviveQid")),
                                   .broker_name = "broker-a",
                                   .queue_id = message.queue_id,
                                   .offset = message.queue_offset.value};
    deliveries.push_back(
        {std::string(AsText(message.body)), message.reconsume_times,
         brought.has_value() ? wire::ReceiptHandle::Parse(*brought).value() : made});
  }
  return deliveries;
}

inline wire::AckMessageRequestHeader AckHeaderOf(const TestDelivery& delivery) {
  return {.consumer_group = "G",
          .topic = delivery.handle.RealTopic("T", "G"),
          .queue_id = delivery.handle.queue_id,
          .extra_info = delivery.handle.ToString(),
          .offset = delivery.handle.offset};
}

struct PopDesk {
  PopDesk(Context& context, sim::Simulation& sim, KeyValues keys = {})
      : ctx(context), broker(sim), client(ctx, sim) {
    EXPECT_TRUE(broker.StartAndWait(ctx, std::move(keys)));
    Ask(CreateTopicRequest("T", 2));
  }

  wire::RemotingCommand Ask(wire::RemotingCommand request) {
    return client.Ask(broker, std::move(request));
  }
  void Put(const std::string& body, const std::string& properties = {}, int32_t queue_id = 0) {
    EXPECT_GE(Send(client, broker, {.body = body, .queue_id = queue_id, .properties = properties}),
              0);
  }
  std::vector<TestDelivery> Pop(wire::PopMessageRequestHeader header = {}) {
    return DeliveriesOf(Ask(PopRequestOf(std::move(header))));
  }
  std::vector<std::string> PopBodies(wire::PopMessageRequestHeader header = {}) {
    return BodiesOf(Ask(PopRequestOf(std::move(header))));
  }
  wire::ResponseCode Ack(const TestDelivery& delivery) {
    return Ask(wire::MakeRequest(wire::RequestCode::kAckMessage, AckHeaderOf(delivery)))
        .response_code();
  }
  wire::ResponseCode Change(const TestDelivery& delivery, milliseconds to, bool suspend = false) {
    const wire::ChangeInvisibleTimeRequestHeader header{AckHeaderOf(delivery), to.count(), suspend};
    return Ask(wire::MakeRequest(wire::RequestCode::kChangeMessageInvisibleTime, header))
        .response_code();
  }
  void Wait(nanoseconds time) { ctx.SleepFor(time).value(); }
  void KillAndStart() {
    broker.Kill();
    client.Disconnect(broker);
    EXPECT_TRUE(broker.StartAndWait(ctx));
  }

  Context& ctx;
  TestBroker broker;
  TestClient client;
};

}  // namespace rmq::broker
