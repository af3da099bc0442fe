#include "client/topic_route.h"

#include <algorithm>
#include <string_view>

#include "base/parse_integer.h"
#include "base/text.h"
#include "wire/assignment.h"

namespace rmq::client {
namespace {

void AddQueues(const std::string& topic, const std::string& broker, int32_t count,
               std::vector<MessageQueue>& to) {
  for (int32_t id = 0; id < std::min(count, wire::kMaxRouteQueues); ++id) {
    to.push_back({.topic = topic, .broker_name = broker, .queue_id = id});
  }
}

// "broker-a:4;broker-b:4": the queues of a topic in global order, whatever else the route says.
void AddOrderedQueues(const std::string& topic, std::string_view conf,
                      std::vector<MessageQueue>& to) {
  while (!conf.empty()) {
    const std::string_view part = TakePart(conf, ';');
    const size_t colon = part.find(':');
    if (colon == std::string_view::npos) continue;
    const int32_t count = ParseLeadingInteger<int32_t>(part.substr(colon + 1)).value_or(0);
    AddQueues(topic, std::string(part.substr(0, colon)), count, to);
  }
}

std::vector<const wire::QueueData*> ByBrokerName(const wire::TopicRouteData& data) {
  std::vector<const wire::QueueData*> sorted;
  for (const wire::QueueData& queues : data.queue_datas) sorted.push_back(&queues);
  std::stable_sort(sorted.begin(), sorted.end(),
                   [](const auto* a, const auto* b) { return a->broker_name < b->broker_name; });
  return sorted;
}

}  // namespace

TopicRoute::TopicRoute(std::string topic, wire::TopicRouteData data)
    : topic_(std::move(topic)), data_(std::move(data)) {
  for (const wire::BrokerData& broker : data_.broker_datas) {
    brokers_[broker.broker_name] = broker.broker_addrs;
  }
  AddWriteQueues();
  read_queues_ = wire::ReadableQueues(data_, topic_);
}

bool TopicRoute::Deduplicates(std::string_view broker_name) const {
  return std::ranges::any_of(data_.queue_datas, [&](const wire::QueueData& queues) {
    return queues.broker_name == broker_name &&
           (queues.topic_sys_flag & wire::kTopicFlagDedup) != 0;
  });
}

void TopicRoute::AddWriteQueues() {
  if (data_.order_topic_conf.has_value() && !data_.order_topic_conf->empty()) {
    return AddOrderedQueues(topic_, *data_.order_topic_conf, write_queues_);
  }
  for (const wire::QueueData* queues : ByBrokerName(data_)) {
    if ((queues->perm & wire::kPermWrite) == 0) continue;
    const auto broker = brokers_.find(queues->broker_name);
    if (broker == brokers_.end() || !broker->second.contains(wire::kMasterId)) continue;
    AddQueues(topic_, queues->broker_name, queues->write_queue_nums, write_queues_);
  }
}

RoutePtr TopicRoute::ForNewTopic(const TopicRoute& default_topic, std::string topic,
                                 int32_t max_queues) {
  wire::TopicRouteData data = default_topic.data();
  data.order_topic_conf.reset();
  for (wire::QueueData& queues : data.queue_datas) {
    const int32_t count = std::min({max_queues, queues.read_queue_nums, queues.write_queue_nums});
    queues.read_queue_nums = queues.write_queue_nums = count;
  }
  return std::make_shared<const TopicRoute>(std::move(topic), std::move(data));
}

}  // namespace rmq::client
