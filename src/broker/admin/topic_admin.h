// What operators do to topics: create, change, delete, list, count. Rules:
// spec/wire/broker-admin.md.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/cluster/table_changes.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"

namespace rmq::broker {

class TopicAdmin {
 public:
  // Is told of the topics that have got fewer read queues, before the response (SCALE-71).
  using QueuesRemoved = std::function<void(Context&, const std::vector<std::string>& topics)>;

  TopicAdmin(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
             TableChanges& changes, Catalog& catalog, QueuesRemoved queues_removed,
             TrafficStats& traffic)
      : self_(self),
        store_(store),
        metadata_(metadata),
        topics_(metadata.topics()),
        changes_(changes),
        catalog_(catalog),
        queues_removed_(std::move(queues_removed)),
        traffic_(traffic) {}

  Answer UpdateTopic(Context& ctx, Request& request);       // 17
  Answer UpdateTopicList(Context& ctx, Request& request);   // 18; 9402 only checks
  Answer DeleteTopic(Context& ctx, Request& request);       // 215
  Answer DeleteTopicList(Context& ctx, Request& request);   // 5002
  Answer ListTopicConfigs(Context& ctx, Request& request);  // 21
  Answer ReadTopicConfig(Request& request);                 // 351
  Answer CountTopic(Context& ctx, Request& request);        // 202, topicStatus
  Answer ListSystemTopics(Context& ctx, Request& request);  // 305

 private:
  Answer PutTopics(Context& ctx, Request& request, std::vector<wire::TopicConfig> topics);
  Answer DeleteTopics(Context& ctx, Request& request, const std::set<std::string>& topics);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  Topics& topics_;
  TableChanges& changes_;
  Catalog& catalog_;
  const QueuesRemoved queues_removed_;
  TrafficStats& traffic_;
};

}  // namespace rmq::broker
