// Receives messages, prints them and acknowledges them, until none comes for three seconds.
#include "rocketmq/simple_consumer.h"

#include "client/examples/example_flags.h"
#include "client/examples/or_exit.h"

int main(int argc, char** argv) {
  const ExampleFlags flags = ParseExampleFlags(argc, argv);
  auto client = OrExit(rocketmq::Client::Create({.name_servers = flags.namesrv}));
  auto consumer = OrExit(rocketmq::SimpleConsumer::Start(
      client, {.group = flags.group, .subscriptions = {{flags.topic, "*"}}, .from_first = true}));
  for (;;) {
    const auto received = OrExit(consumer.Receive(
        {.invisible_time = std::chrono::seconds(30), .wait = std::chrono::seconds(3)}));
    if (received.empty()) return 0;
    for (const auto& [message, receipt] : received) {
      std::cout << message.msg_id << ' ' << message.body << '\n';
      OrExit(consumer.Ack(receipt));
    }
  }
}
