// An administrator's calls about topics and their queues. Errors: admin.h.
#pragma once

#include <map>
#include <set>
#include <string>

#include "client/admin/admin_cluster.h"
#include "wire/header_codec.h"
#include "wire/topic_config.h"

namespace rmq::client {

// The topics that a NameServer has routes of, those of the system too.
Result<std::set<std::string>> FetchTopicList(Context& ctx, ClientInstance& client);
// The route, which the client then keeps fresh as one that it sends by. kNotFound: no such topic.
Result<wire::TopicRouteData> FetchTopicRoute(Context& ctx, ClientInstance& client,
                                             const std::string& topic);
// The same without a trace in the client: for a program that looks at many topics.
Result<wire::TopicRouteData> LookUpTopicRoute(Context& ctx, ClientInstance& client,
                                              const std::string& topic);

Result<wire::TopicConfigSerializeWrapper> FetchAllTopicConfigs(Context& ctx, ClientInstance& client,
                                                               const std::string& broker);
Result<wire::TopicConfig> FetchTopicConfig(Context& ctx, ClientInstance& client,
                                           const std::string& broker, const std::string& topic);

// Makes or changes a topic on one broker, or on all masters of a cluster (kNotFound: there are
// none; on failure some may have done it). An attribute "name" or "+name" is set, "-name" is
// removed, and the topic's other attributes stay.
Result<void> CreateTopic(Context& ctx, ClientInstance& client, const std::string& broker,
                         const wire::TopicConfig& config);
Result<void> CreateTopicInCluster(Context& ctx, ClientInstance& client, const std::string& cluster,
                                  const wire::TopicConfig& config);

// Deletes a topic with its messages and the groups' offsets in it.
Result<void> DeleteTopicInBroker(Context& ctx, ClientInstance& client, const std::string& broker,
                                 const std::string& topic);
// Drops the messages that a topic has at a master, and returns their number (RETAIN-17).
Result<int64_t> PurgeTopic(Context& ctx, ClientInstance& client, const std::string& broker,
                           const std::string& topic);
// Deletes the route, or the part of it that leads to `cluster` unless that is empty.
Result<void> DeleteTopicInNameServer(Context& ctx, ClientInstance& client,
                                     const std::string& name_server, const std::string& topic,
                                     const std::string& cluster);

// First and next offset and the time of the last message of each queue.
Result<wire::TopicStatsTable> FetchTopicStats(Context& ctx, ClientInstance& client,
                                              const std::string& broker, const std::string& topic);

// The groups that subscribe to a topic or have offsets in it.
Result<std::set<std::string>> FetchGroupsOfTopic(Context& ctx, ClientInstance& client,
                                                 const std::string& broker,
                                                 const std::string& topic);

// As in offset_calls.h, at a broker of the caller's choice.
Result<QueueOffset> FetchMinOffset(Context& ctx, ClientInstance& client, const std::string& broker,
                                   const MessageQueue& queue);
Result<QueueOffset> FetchMaxOffset(Context& ctx, ClientInstance& client, const std::string& broker,
                                   const MessageQueue& queue);
Result<QueueOffset> FetchOffsetByTime(Context& ctx, ClientInstance& client,
                                      const std::string& broker, const MessageQueue& queue,
                                      WallTime time,
                                      wire::BoundaryType boundary = wire::BoundaryType::kLower);

// `attributes` as the changes that brokers take: "+name" for each name without a sign.
TextMap AttributeChanges(const TextMap& attributes);

}  // namespace rmq::client
