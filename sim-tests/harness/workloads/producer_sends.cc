// How the Producers send what they have drawn, and what they tell the checkers about it.
#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "client/client_instance.h"
#include "harness/checkers/same_message.h"
#include "harness/cluster/loot.h"
#include "harness/cluster/proxies.h"
#include "harness/model/proxied_acks.h"
#include "harness/workloads/producers.h"
#include "wire/message_id.h"

namespace rmq::simtest {
namespace {

constexpr microseconds kTimeOfGivenUpSend{300};

bool IsAcked(const Result<client::SendResult>& sent) {
  // Any other status says: stored, but less safely than the mode promises. As good as unknown.
  return sent.has_value() && sent->status == client::SendStatus::kSendOk;
}

CommitLogOffset LogOffsetOf(const client::SendResult& sent) {
  return wire::OffsetMessageId::Parse(sent.offset_msg_id).value().physical_offset;
}

}  // namespace

Producers::Clients Producers::Open(client::ClientInstance& instance,
                                   client::ProducerOptions options,
                                   std::optional<size_t> first_proxy) {
  const auto check_by = [this](ClientProtocol protocol) {
    return [this, protocol](Context&, const client::MessageExt& half) {
      return StateOf(CheckSameMessage(half, "in a transaction check", oracle_, protocol));
    };
  };
  options.group = "producers";
  Clients clients{.instance = instance,
                  .producer = client::Producer::Create(instance, options).value()};
  std::vector<std::string> topics;
  for (const TopicPlan* topic : TopicsFor(Kind::kTransaction)) {
    options.group = topics.emplace_back(topic->name);
    clients.transactions[topic->name] =
        client::TransactionProducer::Create(instance, options, {.topics = {topic->name}},
                                            check_by(ClientProtocol::kRemoting))
            .value();
  }
  if constexpr (kBuildHasProxies) {
    if (!first_proxy.has_value()) return clients;
    clients.grpc = GrpcProducer::Create(instance.runtime(), *scene_.proxies,
                                        {.id = "grpc-" + instance.client_id(),
                                         .first_proxy = *first_proxy,
                                         .credentials = instance.options().credentials,
                                         .topics = std::move(topics),
                                         .check = check_by(ClientProtocol::kGrpc)});
  }
  return clients;
}

void Producers::Clients::Close(Context& ctx) {
  runtime::TaskGroup all(ctx);
  if (grpc != nullptr) all.Spawn("close", [this](Context& own) { grpc->Close(own); });
  for (const auto& entry : transactions) {
    all.Spawn("close", [&entry](Context& own) { entry.second->Close(own); });
  }
  producer->Close(ctx);
  all.Wait();
}

void Producers::Carry(Context& ctx, Clients& clients, const Operation& operation) {
  const bool is_plain = operation.kind == Kind::kPlain;
  const bool is_prompt =
      operation.kind == Kind::kTimed ? sim_.clocks_are_good() : is_plain || !operation.is_variant;
  const bool goes_anywhere =
      !operation.by_grpc && !operation.has_message_group && !operation.has_selector;
  const bool has_deadline = is_plain && goes_anywhere ? scene_.is_calm : HasDeadlines();
  const int32_t level = operation.delay_level;
  for (size_t i = 0; i < operation.ids.size(); ++i) {
    const MessageId& id = operation.ids[i];
    const client::Message& message = operation.messages[i];
    scene_.Announce(id, message, level == 0 ? Tick{} : sim_.Now() + cluster_.DelayOf(level));
    if (has_deadline && is_prompt) scene_.promptness.Began(id, sim_.Now());
    const auto wants = [&](const GroupPlan& group) {
      return group.WishFor(message) == GroupPlan::Wish::kWanted;
    };
    if (!is_plain && std::ranges::none_of(scene_.plan.groups, wants)) unwanted_.insert(id);
  }
  if (operation.kind == Kind::kTransaction) return SendInTransaction(ctx, clients, operation);
  if (operation.way == Way::kAsync) return SendAsync(clients, operation);
  if (operation.way != Way::kOneway) return SendAndFollowUp(ctx, clients, operation);
  (void)clients.producer->SendOneway(ctx, operation.messages.front());
}

void Producers::SendAsync(Clients& clients, const Operation& operation) {
  const auto kept = std::make_shared<const Operation>(operation);
  for (size_t i = 0; i < operation.ids.size(); ++i) {
    const auto done = [this, &log = clients.log(), kept, i, began = sim_.Now()](const auto& sent) {
      Sent(log, *kept, i, began, sent);
    };
    if (!clients.producer->SendAsync(operation.messages[i], {}, done).has_value()) {
      oracle_.SendFailed(operation.ids[i]);
    }
  }
}

// Sends and waits for the response. Then it may recall the message, and may send it again.
void Producers::SendAndFollowUp(Context& ctx, Clients& clients, const Operation& operation) {
  const Moment began = oracle_.Now();
  std::optional<client::SendRequest> request;  // It keeps the id.
  if (operation.is_repeated && !operation.by_grpc) {
    client::ClientInstance& instance = clients.instance;
    const auto made = operation.way == Way::kBatch
                          ? client::MakeBatchRequest(instance.runtime(), instance.uniq_ids(), {},
                                                     operation.messages)
                          : client::MakeSendRequest(ctx, instance.runtime(), instance.uniq_ids(),
                                                    {}, operation.messages.front());
    request = made.value();
  }
  std::vector<bool> is_acked(operation.ids.size());
  const auto send = [&](nanoseconds at_most) {
    Context limited = ctx.WithTimeout(at_most);
    const SendResults results = operation.by_grpc ? SendByGrpc(limited, clients, operation)
                                                  : SendByLibrary(limited, clients, operation,
                                                                  request ? &*request : nullptr);
    for (size_t i = 0; i < results.size(); ++i) {
      if (!is_acked[i]) is_acked[i] = Sent(clients.log(), operation, i, began.at, results[i]);
    }
    return IsAcked(results.front()) ? *results.front() : client::SendResult();
  };
  const nanoseconds timeout = client::ProducerOptions().send_timeout + milliseconds(1);
  const client::SendResult first =
      send(operation.way == Way::kGivenUp ? kTimeOfGivenUpSend : timeout);
  if (!operation.is_undone && !operation.is_repeated) return;
  // Some repeats come while the first send is being stored.
  if (operation.way != Way::kGivenUp && !ctx.SleepFor(operation.work).has_value()) return;
  // A timer that is due when it arrives has no handle.
  const bool is_recalled = operation.is_undone && !first.recall_handle.empty() &&
                           Recall(ctx, clients, operation, first.recall_handle);
  if (!operation.is_repeated || send(timeout).recall_handle != first.recall_handle) return;
  const TopicPlan& topic = *operation.topic;
  if (!is_recalled || sim_.Now() > began.at + topic.dedup_window || !oracle_.follows_offsets())
    return;
  // A send creates a deleted topic again, without its attributes.
  if (!scene_.is_calm && oracle_.WasDeleted(first.queue.broker_name, topic.name)) return;
  const Subject recall{.broker = first.queue.broker_name,
                       .record = RecallName(first.msg_id),
                       .topic = topic.name,
                       .item = topic.name,
                       .began = began};
  if (oracle_.Excuses(Promise::kWithdrawn, recall) || oracle_.Excuses(Promise::kRemembered, recall))
    return;
  oracle_.Report("I9", fmt::format("'{}' was sent again after its recall, and got the recalled "
                                   "handle (DEDUP-9)",
                                   operation.ids.front()));
}

Producers::SendResults Producers::SendByLibrary(Context& ctx, Clients& clients,
                                                const Operation& operation,
                                                const client::SendRequest* repeatable) {
  std::optional<MessageQueue> selected;
  client::SendOptions options;
  if (operation.has_selector) {
    options.selector = [&](const std::vector<MessageQueue>& queues, const client::Message&) {
      selected = queues[operation.place % queues.size()];
      return Result<size_t>(operation.place % queues.size());
    };
  }
  client::Producer& producer = *clients.producer;
  const client::Message& first = operation.messages.front();
  // SendHalf is the one call that takes a request which is made already.
  const Result<client::SendResult> sent =
      repeatable != nullptr          ? producer.SendHalf(ctx, *repeatable, first, options)
      : operation.way == Way::kBatch ? producer.SendBatch(ctx, operation.messages, options)
                                     : producer.Send(ctx, first, options);
  SendResults results(operation.ids.size(), sent);
  if (!sent.has_value()) return results;
  // The response for a message that waits names the queue in which it does.
  const bool waits = client::IsDelayed(first);
  if (selected.has_value() && (sent->queue.broker_name != selected->broker_name ||
                               (sent->queue.queue_id != selected->queue_id && !waits))) {
    oracle_.Report("I8", fmt::format("'{}' is in {}, which its selector has not chosen",
                                     operation.ids.front(), ToString(sent->queue)));
  }
  std::string_view places = sent->offset_msg_id;
  for (size_t i = 0; i < results.size(); ++i) {
    results[i]->offset_msg_id = TakePart(places, ',');
    results[i]->queue_offset = sent->queue_offset + static_cast<int64_t>(i);
  }
  return results;
}

Producers::SendResults Producers::SendByGrpc(Context& ctx, Clients& clients,
                                             const Operation& operation) {
  SendResults results =
      clients.grpc->Send(ctx, operation.messages, operation.kind == Kind::kTransaction);
  for (size_t i = 0; i < results.size(); ++i) {
    if (!results[i].has_value()) continue;
    if (const auto stored = scene_.model.rule<ProxiedAcks>().Complete(*results[i])) {
      results[i] = *stored;
      continue;
    }
    oracle_.Report("I1", fmt::format("a proxy has acked '{}' at offset {}, and no broker has",
                                     operation.ids[i], results[i]->queue_offset.value));
    results[i] = Fail(ErrorCode::kCorruption);
  }
  return results;
}

bool Producers::Recall(Context& ctx, Clients& clients, const Operation& operation,
                       const std::string& handle) {
  if (!operation.by_grpc) return clients.producer->Recall(ctx, handle).has_value();
  if (!clients.grpc->Recall(ctx, operation.topic->name, handle).has_value()) return false;
  if (scene_.model.rule<ProxiedAcks>().WasRecalled(handle)) return true;
  oracle_.Report(
      "I9", fmt::format("a proxy has recalled '{}', and no broker has", operation.ids.front()));
  return false;
}

void Producers::SendInTransaction(Context& ctx, Clients& clients, const Operation& operation) {
  const MessageId& id = operation.ids.front();
  const std::string& topic = operation.topic->name;
  const Tick began = sim_.Now();
  // The outcome is unknown while the half message is sent: a check may overtake its response.
  Outcome& outcome = outcomes_[id];
  outcome.known_from = began + 2 * client::ProducerOptions().send_timeout + operation.work / 2;
  waiting_.Decided(id, false);
  const auto work = [&](Context& own, const client::Message&, std::string_view) {
    oracle_.SendWaits(id);
    scene_.promptness.Acked(id, sim_.Now(), operation.work);
    (void)own.SleepFor(operation.work / 2);
    if (!outcome.is_final) {
      outcome.is_committed = !operation.is_undone;
      outcome.known_from = sim_.Now() + (operation.is_variant ? operation.wait : milliseconds(0));
      waiting_.Decided(id, outcome.is_committed);
      if (outcome.is_committed) oracle_.WillCome(id);
    }
    (void)own.SleepFor(operation.work / 2);
    return StateOf(id);
  };
  const client::Message& message = operation.messages.front();
  const auto send = [&]() -> Result<client::SendResult> {
    if (operation.by_grpc) return SendByGrpc(ctx, clients, operation).front();
    RMQ_TRY(const auto ended, clients.transactions.at(topic)->Send(ctx, message, work));
    return ended.sent;
  };
  const Result<client::SendResult> half = send();
  if (!Sent(clients.log(), operation, 0, began, half)) return;
  if (Loot* const loot = cluster_.LootAt(Cluster::BrokerNamed(half->queue.broker_name))) {
    loot->half = {.group = topic,
                  .topic = topic,
                  .broker_name = half->queue.broker_name,
                  .queue_offset = half->queue_offset,
                  .commit_log_offset = LogOffsetOf(*half),
                  .msg_id = half->msg_id,
                  .transaction_id = half->msg_id};
  }
  if (operation.by_grpc) clients.grpc->End(ctx, topic, *half, work(ctx, message, half->msg_id));
}

client::TransactionState Producers::StateOf(const MessageId& id) {
  using enum client::TransactionState;
  Outcome& outcome = outcomes_[id];
  if (sim_.Now() < outcome.known_from) return kUnknown;
  outcome.is_final = true;
  return outcome.is_committed ? kCommit : kRollback;
}

// Tells the checkers the result for one message of `operation`. True: it is acknowledged.
bool Producers::Sent(runtime::Log& log, const Operation& operation, size_t number, Tick began,
                     const Result<client::SendResult>& sent) {
  const MessageId& id = operation.ids[number];
  if (!sent.has_value()) {
    RMQ_LOG(log, kDebug, "swarm", "{} not sent: {}", id, sent.error().ToString());
    scene_.promptness.Failed(id, sent.error());
    // A proxy's refusal says nothing of its earlier attempts.
    if (!operation.by_grpc && !operation.is_repeated && !client::MayBeStored(sent.error())) {
      oracle_.SendFailed(id);
    }
  }
  if (!IsAcked(sent)) return false;
  unproved_places_.erase({sent->queue.topic, sent->queue.broker_name});
  mute_.erase({sent->queue.topic, id.substr(0, id.find('?'))});
  const MessageQueue queue = cluster_.WaitingQueue(sent->queue, operation.delay_level);
  RMQ_LOG(log, kDebug, "swarm", "{} acked at {} offset {}", id, ToString(queue),
          sent->queue_offset.value);
  // The library returns only after the local transaction.
  if (operation.kind == Kind::kTransaction) return true;
  const int broker = Cluster::BrokerNamed(queue.broker_name);
  const int64_t log_offset = LogOffsetOf(*sent).value;
  const bool is_timed = operation.kind == Kind::kTimed;
  const nanoseconds delay = is_timed ? operation.wait : cluster_.DelayOf(operation.delay_level);
  is_timed ? oracle_.SendWaits(id)
           : oracle_.SendOk(id, queue, sent->queue_offset.value, log_offset);
  if (is_timed && !operation.is_undone) oracle_.WillCome(id);
  if (operation.delay_level > 0)
    cluster_.witness().Waits({id, broker, log_offset, {began, began + delay}});
  scene_.promptness.Acked(id, sim_.Now(), delay);
  Loot* const loot = cluster_.LootAt(broker);
  if (loot != nullptr && !sent->recall_handle.empty() && !operation.is_undone) {
    loot->timer = wire::RecallHandle::Parse(sent->recall_handle).value();
  }
  return true;
}

}  // namespace rmq::simtest
