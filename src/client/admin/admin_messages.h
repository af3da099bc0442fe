// An administrator's calls that find and read messages. No group's offset moves by them. Errors:
// admin.h.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/admin/admin_cluster.h"
#include "client/message.h"
#include "client/trace_record.h"
#include "wire/client_bodies.h"

namespace rmq::client {

// The message with this offset message id, from the address that is part of the id, whatever that
// is: for an id that a user has typed take FindMessagesById. kInvalidArgument: not an id.
Result<MessagePtr> ViewMessage(Context& ctx, ClientInstance& client, const std::string& topic,
                               std::string_view offset_msg_id);

struct MessageQuery {
  std::string topic;
  std::string key;         // one of KEYS, or a uniq id
  bool uniq_key = false;   // `key` is a uniq id
  int32_t max_count = 32;  // of each broker, which has a bound of its own: 64
  WallTime begin;
  WallTime end{INT64_MAX};
};
// The messages with that key on `brokers`, oldest first. A broker finds by a hash, so what does not
// have the key is left out here.
Gathered<std::vector<MessagePtr>> GatherMessages(Context& ctx, ClientInstance& client,
                                                 const std::vector<BrokerNode>& brokers,
                                                 const MessageQuery& query);
// The same on the brokers of the topic; those that can't be asked are logged.
Result<std::vector<MessagePtr>> QueryMessages(Context& ctx, ClientInstance& client,
                                              const MessageQuery& query);

// The messages with an id of either kind, oldest first: one for an offset message id, and for a
// uniq id each that was stored in `topic` with it. Without a topic only offset message ids are
// found. Asks none but `brokers`. Finding nothing is no failure.
Gathered<std::vector<MessagePtr>> FindMessagesById(Context& ctx, ClientInstance& client,
                                                   const std::vector<BrokerNode>& brokers,
                                                   const std::string& topic, const std::string& id);

struct QueueSlice {
  std::vector<MessagePtr> messages;  // as they are stored: a retry has the retry topic
  // Where to read on; if the offset was outside the queue, the nearest one inside.
  QueueOffset next;
  QueueOffset min;
  QueueOffset max;
  Bytes records;  // as they came, for what a MessageExt leaves out
};
// At most `max_count` messages from `offset` on that have one of `tags`, "a || b". A broker may
// send fewer, even none: the queue's end is reached when next >= max. Never waits for new ones.
Result<QueueSlice> ReadQueueSlice(Context& ctx, ClientInstance& client, const std::string& broker,
                                  const MessageQueue& queue, QueueOffset offset, int32_t max_count,
                                  const std::string& tags = "*");

// Has one member of `group` consume `message`, which `broker` holds, now and beside its queues.
Result<wire::ConsumeMessageDirectlyResult> ConsumeDirectly(Context& ctx, ClientInstance& client,
                                                           const std::string& broker,
                                                           const std::string& group,
                                                           const std::string& client_id,
                                                           const MessageExt& message);

// What clients have written to `trace_topic` about the message with this uniq id, by time.
// kNotFound: there is no such topic.
Result<Gathered<std::vector<TraceRecord>>> GatherTraces(
    Context& ctx, ClientInstance& client, const std::string& trace_topic, const std::string& msg_id,
    WallTime begin = {}, WallTime end = {INT64_MAX}, int32_t max_messages = 64);

}  // namespace rmq::client
