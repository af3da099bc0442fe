#include "serve/consumer_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/consumer/pop_call.h"
#include "harness/model/rule.h"
#include "harness/model/sent_messages.h"
#include "wire/base64.h"
#include "wire/client_bodies.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/light_queues.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"
#include "wire/pop_headers.h"
#include "wire/pull_headers.h"

namespace rmq::simtest {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;

// mqadmin and dashboards read messages in this group.
constexpr std::string_view kToolsGroup = "TOOLS_CONSUMER";
// A consumer that gets so many messages at once is behind, and is not held up further.
constexpr size_t kBatchOfBacklog = 8;
// SERVE-28: for so long after a delivery, pulls end early, and earlier still if a kill waits.
constexpr seconds kTimeToHurryPulls{2};
constexpr milliseconds kHurriedPull{100};
constexpr milliseconds kPullBeforeKill{10};

bool IsPull(RequestCode code) {
  return code == RequestCode::kPullMessage || code == RequestCode::kLitePullMessage;
}

bool IsPop(RequestCode code) {
  return code == RequestCode::kPopMessage || code == RequestCode::kPopLiteMessage;
}

bool IsAck(RequestCode code) {
  return code == RequestCode::kAckMessage || code == RequestCode::kBatchAckMessage;
}

}  // namespace

FrameWatch::Fate ConsumerWatch::Requested(RemotingCommand& request) {
  const RequestCode code = request.request_code();
  const milliseconds may_wait(std::clamp<int64_t>(
      std::max(NumberField(request, "suspendTimeoutMillis"), NumberField(request, "pollTime")), 0,
      INT32_MAX));
  if ((IsPull(code) || IsPop(code)) && !traffic_.absent_group.empty() &&
      traffic_.absent_group == TextField(request, "consumerGroup") &&
      traffic_.Now() > traffic_.application_killed_at + kApplicationRestartPause) {
    traffic_.absent_group.clear();
    traffic_.application_returned_at = traffic_.Now();
  }
  Fate fate = Fate::kPasses;
  if (IsPull(code)) {
    fate = PullRequested(request);
  } else if (IsPop(code)) {
    fate = PopRequested(request);
  } else if (IsAck(code)) {
    if (!AckPasses(request)) return Fate::kDropped;
  } else if (code == RequestCode::kUpdateConsumerOffset) {
    const bool passes = CommitPasses(QueueOf(request), NumberField(request, "commitOffset"));
    return passes ? Fate::kPasses : Fate::kDropped;
  } else if (code == RequestCode::kQueryConsumerOffset) {
    traffic_.lost_commits.erase(QueueOf(request));
  } else if (code == RequestCode::kConsumerSendMsgBack) {
    traffic_.ledger.SentBack(TextField(request, "group"), path_.broker,
                             NumberField(request, "offset"));
  } else if (code == RequestCode::kChangeMessageInvisibleTime) {
    for (const auto& [queue, offset] : LeasesOf(request)) {
      if (Delivery* popped = traffic_.ledger.Popped(queue, offset)) {
        popped->consumption->wants_retry = true;
        popped->handle.reset();
      }
    }
  } else if (code == RequestCode::kHeartBeat) {
    HeartbeatRequested(request);
  } else if (code == RequestCode::kUnregisterClient) {
    traffic_.readers.erase(TextField(request, "consumerGroup"));
  } else if (code == RequestCode::kLockBatchMq) {
    LocksRequested(request);
  }
  const bool needs_answer =
      IsPull(code) || IsPop(code) || IsAck(code) || code == RequestCode::kQueryConsumerOffset;
  if (needs_answer && !request.IsOneway()) {
    pending_.insert_or_assign(request.opaque, Pending{request, traffic_.Now(), may_wait});
  }
  return fate;
}

void ConsumerWatch::HeartbeatRequested(const RemotingCommand& request) {
  const auto heartbeat = wire::FromJson<wire::HeartbeatData>(request.body);
  if (!heartbeat.has_value()) return;
  client_id_ = heartbeat->client_id;
  for (const wire::ConsumerData& consumer : heartbeat->consumer_data_set) {
    const std::string& group = consumer.group_name;
    if (consumer.message_model == wire::MessageModel::kBroadcasting) {
      traffic_.broadcasting_groups.insert(group);
      traffic_.readers.erase(group);
    } else if (consumer.consume_type == wire::ConsumeType::kPassively) {
      traffic_.pushed_groups.insert(group);
    }
    for (const wire::SubscriptionData& subscription : consumer.subscription_data_set) {
      NoteReader({.group = group, .topic = subscription.topic});
    }
  }
}

void ConsumerWatch::NoteReader(const GroupQueue& queue) {
  if (queue.group == kToolsGroup || traffic_.broadcasting_groups.contains(queue.group)) return;
  traffic_.readers[queue.group].insert(queue.topic);
}

void ConsumerWatch::LocksRequested(const RemotingCommand& request) {
  const auto body = wire::FromJson<wire::LockBatchRequestBody>(request.body);
  if (!body.has_value()) return;
  Traffic::Locks& locks = traffic_.locks[body->consumer_group][{path_.broker, body->client_id}];
  locks.queues.insert(body->mq_set.begin(), body->mq_set.end());
  locks.connection = lives_;
}

FrameWatch::Fate ConsumerWatch::PullRequested(RemotingCommand& request) {
  const GroupQueue queue = QueueOf(request);
  NoteReader(queue);
  Fate fate = Fate::kPasses;
  const auto change = [&](std::string_view field, int64_t value) {
    request.ext_fields.Set(field, value);
    fate = Fate::kChanged;
  };
  const int64_t flags = NumberField(request, "sysFlag");
  if ((flags & wire::kPullCommitsFlag) != 0 &&
      !CommitPasses(queue, NumberField(request, "commitOffset"))) {
    change("sysFlag", flags & ~int64_t{wire::kPullCommitsFlag});
  }
  // SERVE-27. Told that its offset has moved, a client would drop the queue for a while.
  if (const int64_t start = traffic_.StartOf(queue);
      start > 0 && NumberField(request, "queueOffset") < start) {
    change("queueOffset", start);
  }
  // SERVE-28. A client commits with its next pull, which it makes when this one has ended.
  int64_t wait_ms = NumberField(request, "suspendTimeoutMillis");
  for (const Delivery& one : traffic_.ledger.PulledBefore(queue, INT64_MAX)) {
    if (traffic_.Now() >= one.at + kTimeToHurryPulls) continue;
    const bool kills = traffic_.message_faults.AwaitsAck(*one.message, queue.group);
    wait_ms = std::min(wait_ms, (kills ? kPullBeforeKill : kHurriedPull).count());
  }
  if (wait_ms != NumberField(request, "suspendTimeoutMillis"))
    change("suspendTimeoutMillis", wait_ms);
  return fate;
}

// SERVE-27. A new consumer group begins at the first message, as it does in a new topic.
FrameWatch::Fate ConsumerWatch::PopRequested(RemotingCommand& request) {
  GroupQueue queue = QueueOf(request);
  NoteReader(queue);
  if (std::string holder = TextField(request, "holder"); !holder.empty()) {
    traffic_.held_pops[{path_.broker, std::move(holder)}] = {.began = traffic_.Now()};
  }
  queue.queue_id = 0;
  queue.group.clear();
  if (!traffic_.queue_starts.contains(queue)) return Fate::kPasses;
  request.ext_fields.Set("initMode", wire::kInitAtFirst);
  return Fate::kChanged;
}

// --- acks ---

bool ConsumerWatch::CommitPasses(const GroupQueue& queue, int64_t offset) {
  const Tick now = traffic_.Now();
  auto& lost = traffic_.lost_commits;
  std::erase_if(lost, [now](const auto& one) { return one.second.until <= now; });
  const std::vector<Delivery> covered = traffic_.ledger.PulledBefore(queue, offset);
  if (!lost.contains(queue) && !covered.empty()) {
    if (const auto trap = traffic_.message_faults.Spring(FaultKind::kLoseAck, queue.topic)) {
      const std::string on =
          fmt::format("commits of {} in {}/{}/{}", queue.group, Cluster::BrokerName(path_.broker),
                      queue.topic, queue.queue_id);
      lost[queue] = {traffic_.faults.Add(FaultKind::kLoseAck, on, trap->lasts), now + trap->lasts};
    }
  }
  // A commit that a kill waits for is not lost, because the next may come after the work is done.
  if (std::ranges::any_of(covered, [&](const Delivery& one) {
        return traffic_.message_faults.AwaitsAck(*one.message, queue.group);
      })) {
    lost.erase(queue);
  }
  const int fault = lost.contains(queue) ? lost.at(queue).fault : 0;
  traffic_.ledger.Committed(queue, offset, fault);
  if (fault == 0) PerhapsKill(covered, queue.group);
  return fault == 0;
}

bool ConsumerWatch::AckPasses(const RemotingCommand& request) {
  const std::vector<Leased> leases = LeasesOf(request);
  if (leases.empty()) return true;
  std::vector<Delivery> covered;
  for (const Leased& lease : leases) {
    if (Delivery* popped = traffic_.ledger.Popped(lease.queue, lease.offset)) {
      covered.push_back(*popped);
    }
  }
  const GroupQueue& queue = leases.front().queue;
  PerhapsKill(covered, queue.group);
  const std::string_view topic =
      wire::IsLiteQueue(queue.topic) ? wire::ParentOfLiteQueue(queue.topic) : queue.topic;
  if (traffic_.application_killed_at == traffic_.Now() ||
      !traffic_.message_faults.Spring(FaultKind::kLoseAck, topic).has_value()) {
    return true;
  }
  const int fault = traffic_.faults.Add(
      FaultKind::kLoseAck, fmt::format("ack of {} in {}/{}/{} at offset {}", queue.group,
                                       Cluster::BrokerName(path_.broker), queue.topic,
                                       queue.queue_id, leases.front().offset));
  for (const Delivery& one : covered) one.consumption->lost_ack = fault;
  return false;
}

// SERVE-24. An ack that was on its way at a kill sets off no second one.
void ConsumerWatch::PerhapsKill(const std::vector<Delivery>& deliveries, const std::string& group) {
  const Tick now = traffic_.Now();
  const Tick last_kill = traffic_.application_killed_at;
  const bool is_dead = last_kill != kNever && now < last_kill + kApplicationRestartPause;
  for (const Delivery& one : deliveries) {
    if (one.consumption->wants_retry) continue;
    if (!traffic_.message_faults.KillsAtAck(*one.message, group)) continue;
    one.consumption->acknowledged_at = now;  // The response may find no connection.
    if (is_dead || traffic_.application_killed_at == now) continue;
    traffic_.faults.Add(FaultKind::kKillApplication,
                        fmt::format("at the ack of message {:?} of {} by {}", one.message->id,
                                    one.message->topic, group),
                        kApplicationRestartPause);
    traffic_.application_killed_at = now;
    traffic_.absent_group = group;
    traffic_.kill_application();
  }
}

// --- responses ---

FrameWatch::Fate ConsumerWatch::Answered(RemotingCommand& response, bool may_hold) {
  const auto found = pending_.extract(response.opaque);
  if (found.empty()) return Fate::kPasses;
  const Pending& pending = found.mapped();
  const RequestCode code = pending.request.request_code();
  if (code == RequestCode::kQueryConsumerOffset) return OffsetAnswered(pending.request, response);
  const auto held = traffic_.held_pops.find({path_.broker, TextField(pending.request, "holder")});
  if (held != traffic_.held_pops.end()) held->second.answered = traffic_.Now();
  if (response.response_code() != wire::ResponseCode::kSuccess) return Fate::kPasses;
  if (!IsAck(code)) return MessagesAnswered(pending, response, may_hold);
  for (const auto& [queue, offset] : LeasesOf(pending.request)) {
    traffic_.ledger.Acknowledged(queue, offset, pending.began);
  }
  return Fate::kPasses;
}

// SERVE-27. After a reset a consumer group begins at the first message, as it does in a new topic.
FrameWatch::Fate ConsumerWatch::OffsetAnswered(const RemotingCommand& request,
                                               RemotingCommand& response) {
  const int64_t start = traffic_.StartOf(QueueOf(request));
  const bool has_none = response.response_code() == wire::ResponseCode::kQueryNotFound &&
                        TextField(request, "setZeroIfNotFound") != "false";
  const bool is_behind = response.response_code() == wire::ResponseCode::kSuccess &&
                         NumberField(response, "offset") < start;
  if (start == 0 || (!has_none && !is_behind)) return Fate::kPasses;
  response = wire::MakeResponse(request, wire::ResponseCode::kSuccess);
  response.ext_fields.Set("offset", start);
  return Fate::kChanged;
}

FrameWatch::Fate ConsumerWatch::MessagesAnswered(const Pending& pending, RemotingCommand& response,
                                                 bool may_hold) {
  const RemotingCommand& request = pending.request;
  const GroupQueue asked = QueueOf(request);
  if (asked.group == kToolsGroup || link_.is_broken()) return Fate::kPasses;
  std::vector<DeliveredRecord> records =
      DeliveredRecordsOf(request, response, Cluster::BrokerName(path_.broker));
  bool has_changed = HideForgotten(request, records);
  const int fault = records.empty() || wire::IsSystemTopic(asked.topic)
                        ? 0
                        : traffic_.message_faults.Reorder(asked.topic);
  if (fault != 0 && records.size() > 1 && MayReverse(request, response)) {
    std::ranges::reverse(records);
    has_changed = true;
  }
  if (has_changed) response.body = BodyWith(records);
  if (has_changed && records.empty()) {
    response.code = std::to_underlying(IsPull(request.request_code())
                                           ? wire::ResponseCode::kPullRetryImmediately
                                           : wire::ResponseCode::kPollingTimeout);
  }

  // SERVE-23. The client must still be waiting when the response is passed on.
  sim::Draws& draws = traffic_.cluster.sim().draws();
  if (fault == 0 || !may_hold || records.size() >= kBatchOfBacklog ||
      traffic_.Now() + kLongestHold > pending.began + pending.may_wait ||
      !draws.Chance("serve: a delivery is held back", sim::kNoObject, 1, 3)) {
    Deliver(request, response, fault);
    return has_changed ? Fate::kChanged : Fate::kPasses;
  }
  const milliseconds hold(draws.Between("serve: a delivery is held back for", sim::kNoObject,
                                        kLongestHold.count() / 2, kLongestHold.count()));
  link_.Later(hold, [this, request, response, fault] {
    if (link_.is_broken()) return;
    Deliver(request, response, fault);
    link_.ToClient(response);
  });
  return Fate::kDropped;
}

// An orderly consumer that pulls has locked its queues. A pull consumer sees each queue in order.
bool ConsumerWatch::MayReverse(const RemotingCommand& request,
                               const RemotingCommand& response) const {
  if (request.request_code() == RequestCode::kPopMessage) {
    return TextField(request, "order") != "true" &&
           NumberField(response, "reviveQid") != wire::kOrderlyReviveQid;
  }
  const std::string group = TextField(request, "consumerGroup");
  return request.request_code() == RequestCode::kPullMessage &&
         traffic_.pushed_groups.contains(group) && !traffic_.locks.contains(group);
}

// SERVE-27: timers and retries from before a reset still enter their queues.
bool ConsumerWatch::HideForgotten(const RemotingCommand& request,
                                  std::vector<DeliveredRecord>& records) {
  return std::erase_if(records, [&](const DeliveredRecord& record) {
           if (!traffic_.ledger.IsForgotten(record.message)) return false;
           if (record.handle.has_value()) {
             link_.Ask(client::MakeAck(TextField(request, "consumerGroup"),
                                       TextField(request, "topic"), *record.handle),
                       nullptr);
           }
           return true;
         }) > 0;
}

void ConsumerWatch::Deliver(const RemotingCommand& request, const RemotingCommand& response,
                            int reordered_by) {
  const bool is_pull = IsPull(request.request_code());
  for (const DeliveredRecord& record :
       DeliveredRecordsOf(request, response, Cluster::BrokerName(path_.broker))) {
    GroupQueue queue = QueueOf(request, record.message);
    auto way = is_pull ? MessageLedger::Way::kPull : MessageLedger::Way::kPop;
    if (is_pull && traffic_.broadcasting_groups.contains(queue.group)) {
      way = MessageLedger::Way::kBroadcast;
      queue.group += fmt::format(" at {:?}", client_id_);
    }
    traffic_.ledger.Delivered(path_, queue, way, record, reordered_by);
  }
}

GroupQueue ConsumerWatch::QueueOf(const RemotingCommand& request,
                                  const wire::StoredMessage& record) const {
  GroupQueue queue = QueueOf(request);
  if (IsPop(request.request_code())) queue.queue_id = record.queue_id;
  if (request.request_code() == RequestCode::kPopLiteMessage) {
    queue.topic =
        wire::LiteQueueName(queue.topic, PropertyOf(record.properties, wire::kPropertyLiteTopic));
  }
  return queue;
}

GroupQueue ConsumerWatch::QueueOf(const RemotingCommand& request) const {
  const std::string topic = TextField(request, "topic");
  const std::string lite_topic = TextField(request, "liteTopic");
  return {.broker = path_.broker,
          .group = TextField(request, "consumerGroup"),
          .topic = lite_topic.empty() ? topic : wire::LiteQueueName(topic, lite_topic),
          .queue_id = static_cast<int32_t>(NumberField(request, "queueId"))};
}

std::vector<ConsumerWatch::Leased> ConsumerWatch::LeasesOf(const RemotingCommand& request) const {
  if (request.request_code() != RequestCode::kBatchAckMessage) {
    return {{QueueOf(request), NumberField(request, "offset")}};
  }
  std::vector<Leased> leases;
  const auto batch = wire::FromJson<wire::BatchAckMessageRequestBody>(request.body);
  if (!batch.has_value()) return leases;
  for (const wire::BatchAck& ack : batch->acks) {
    const std::string bits = wire::FromBase64(ack.bits).value_or("");
    for (size_t bit = 0; bit < 8 * bits.size(); ++bit) {
      if ((static_cast<uint8_t>(bits[bit / 8]) >> (bit % 8) & 1U) == 0) continue;
      leases.push_back({{path_.broker, ack.consumer_group, ack.topic, ack.queue_id},
                        static_cast<int64_t>(static_cast<uint64_t>(ack.start_offset) + bit)});
    }
  }
  return leases;
}

}  // namespace rmq::simtest
