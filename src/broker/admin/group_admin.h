// What operators do to consumer groups and ask of clients. Rules: spec/wire/broker-admin.md.
#pragma once

#include "broker/catalog/catalog.h"
#include "broker/cluster/table_changes.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/lite_progress.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"
#include "wire/stats_bodies.h"

namespace rmq::broker {

class GroupAdmin {
 public:
  GroupAdmin(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
             TableChanges& changes, Catalog& catalog, TrafficStats& traffic)
      : self_(self),
        store_(store),
        metadata_(metadata),
        changes_(changes),
        catalog_(catalog),
        traffic_(traffic) {}

  Answer UpdateGroup(Context& ctx, Request& request);          // 200
  Answer UpdateGroupList(Context& ctx, Request& request);      // 225
  Answer DeleteGroup(Context& ctx, Request& request);          // 207
  Answer DeleteGroupList(Context& ctx, Request& request);      // 5003
  Answer UpdateForbidden(Context& ctx, Request& request);      // 353
  Answer CorrectionOffsets(Request& request);                  // 308
  Answer AskForOffsets(Context& ctx, Request& request);        // 223
  Answer ListGroups(Context& ctx, Request& request);           // 201
  Answer ReadGroup(Request& request);                          // 352
  Answer ListConsumerConnections(Request& request);            // 203
  Answer ListProducerConnections(Request& request);            // 204
  Answer ListAllProducers(Context& ctx, Request& request);     // 328
  Answer CountConsumption(Context& ctx, Request& request);     // 208, consumerProgress
  Answer CountAllConsumption(Context& ctx, Request& request);  // 317, brokerConsumeStats
  Answer ViewTraffic(Request& request);                        // 315, statsAll
  Answer ConsumeTimeSpan(Context& ctx, Request& request);      // 303
  Answer GroupsOfTopic(Request& request);                      // 300
  Answer TopicsOfGroup(Request& request);                      // 343
  Answer SubscriptionOfGroup(Request& request);                // 345
  Answer AllConsumerOffsets(Context& ctx, Request& request);   // 43
  Answer CloneOffsets(Context& ctx, Request& request);         // 314
  Answer ResetOffsets(Context& ctx, Request& request);         // 222
  // Passes the request on to one client of the group and its answer back.
  Answer AskClient(Context& ctx, Request& request);  // 307
  // The same, with the message that it names: the client consumes it at once.
  Answer HandMessageToClient(Context& ctx, Request& request);  // 309

 private:
  Answer PutGroups(Context& ctx, Request& request,
                   std::vector<wire::SubscriptionGroupConfig> groups);
  Answer DeleteGroups(Context& ctx, Request& request, const std::set<std::string>& groups,
                      bool removes_offsets);
  Result<void> AddLiteConsumption(Context& ctx, const BoundGroup& group, wire::ConsumeStats& stats);
  Result<void> AddConsumption(Context& ctx, const std::string& group, const std::string& topic,
                              wire::ConsumeStats& stats);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  TableChanges& changes_;
  Catalog& catalog_;
  TrafficStats& traffic_;
};

}  // namespace rmq::broker
