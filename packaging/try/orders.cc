// orders NAME_SERVER TOPIC [BODY]: sends BODY, if there is one, and prints all bodies of the topic.
#include <rocketmq/lite_pull_consumer.h>
#include <rocketmq/producer.h>

#include <cstdlib>
#include <iostream>

namespace {

template <typename T>
rocketmq::Result<T> Checked(rocketmq::Result<T> result) {
  if (result) return result;
  std::cerr << result.error().ToString() << '\n';
  std::quick_exit(1);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  auto client = Checked(rocketmq::Client::Create({.name_servers = argv[1]}));
  if (argc > 3) {
    auto producer = Checked(rocketmq::Producer::Create(*client, {.group = "shop"}));
    (void)Checked(producer->Send({.topic = argv[2], .body = argv[3]}));
  }
  auto consumer = Checked(rocketmq::LitePullConsumer::Start(*client, {.group = "billing"}));
  const auto queues = Checked(consumer->FetchQueues(argv[2]));
  (void)Checked(consumer->Assign(*queues));
  for (const auto& queue : *queues) (void)Checked(consumer->Seek(queue, 0));
  for (auto patience = std::chrono::seconds(10);; patience = std::chrono::seconds(1)) {
    const auto messages = Checked(consumer->Poll(patience));
    if (messages->empty()) return 0;
    for (const auto& message : *messages) std::cout << message.body << '\n';
  }
}
