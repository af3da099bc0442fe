#include "harness/workloads/replica_traffic.h"

#include <fmt/format.h>

#include "client/push_consumer.h"
#include "harness/checkers/queue_reader.h"
#include "harness/cluster/broker_view.h"
#include "harness/occasions.h"
#include "harness/retry.h"

namespace rmq::simtest {
namespace {

constexpr uint64_t kSenders = 4;
constexpr milliseconds kMeanSendPause{60};

MessageQueue GroupQueue(std::string topic, int32_t queue_id) {
  return {.topic = std::move(topic), .broker_name = ReplicaGroup::kName, .queue_id = queue_id};
}

}  // namespace

ReplicaTraffic::ReplicaTraffic(Cluster& name_servers, Oracle& oracle, Promises promises)
    : name_servers_(name_servers),
      sim_(name_servers.sim()),
      oracle_(oracle),
      promises_(promises),
      producer_(sim_, "producer"),
      consumer_(sim_, "consumer") {}

void ReplicaTraffic::Start() {
  producer_.Start([this](Context& ctx, runtime::Runtime& runtime) { Produce(ctx, runtime); });
  consumer_.Start([this](Context& ctx, runtime::Runtime& runtime) { Consume(ctx, runtime); });
}

void ReplicaTraffic::Kill() {
  producer_.Kill();
  consumer_.Kill();
}

client::TransactionState ReplicaTraffic::StateOf(const MessageId& id) const {
  if (undecided_.contains(id)) return client::TransactionState::kUnknown;
  return book_.at(id).forbidden ? client::TransactionState::kRollback
                                : client::TransactionState::kCommit;
}

void ReplicaTraffic::Produce(Context& ctx, runtime::Runtime& runtime) {
  const auto client =
      client::ClientInstance::Create(runtime, {.name_servers = name_servers_.name_server_list()})
          .value();
  const auto producer = client::Producer::Create(*client, {.group = "plain"}).value();
  const auto transactions =
      client::TransactionProducer::Create(
          *client, {.group = "shop"}, {.topics = {kTopic}},
          [this](Context&, const client::MessageExt& half) { return StateOf(IdOf(half.body)); })
          .value();
  runtime::TaskGroup senders(ctx);
  for (uint64_t sender = 0; sender < kSenders; ++sender) {
    senders.Spawn("send", [&, sender](Context& own) {
      while (own.SleepFor(DrawPause(sim_.draws(), "replicas: pause", sender, kMeanSendPause))
                 .has_value() &&
             sends_) {
        SendOne(own, *producer, *transactions, sender);
      }
    });
  }
  senders.Wait();
  static_cast<void>(ctx.SleepUntil(kNever));  // Brokers may still ask about transactions.
  transactions->Close(ctx);
  producer->Close(ctx);
  client->Close(ctx);
}

void ReplicaTraffic::SendOne(Context& ctx, client::Producer& producer,
                             client::TransactionProducer& transactions, uint64_t sender) {
  sim::Draws& draws = sim_.draws();
  const bool happens = DrawHappens(draws, "replicas: send happens", sender);
  const uint64_t way = draws.Draw("replicas: kind of message", sender, 16);
  const auto queue_id = static_cast<int32_t>(draws.Draw("replicas: queue", sender, kQueues));
  const uint64_t padding = draws.Draw("replicas: body size", sender, 1500);
  if (!happens) return;
  const Kind kind =
      way > static_cast<uint64_t>(Kind::kScratch) ? Kind::kPlain : static_cast<Kind>(way);
  const MessageId id = fmt::format("m{}", book_.size());
  const bool in_transaction = kind == Kind::kCommitted || kind == Kind::kRolledBack;
  Entry& entry = book_[id] = {.kind = kind, .forbidden = in_transaction};
  client::Message message{.topic = kind == Kind::kScratch ? kScratchTopic : kTopic,
                          .body = Bytes::Copy(BodyOf(id, padding)),
                          .keys = {id}};
  if (kind == Kind::kDelayed) message.delay_level = 1 + queue_id;
  if (kind == Kind::kTimed) message.delay = milliseconds(4 * padding + 1);
  const client::SendOptions bound{.queue = GroupQueue(message.topic, queue_id)};
  if (in_transaction) {
    undecided_.insert(id);
    const auto work = [&](Context&, const client::Message&, std::string_view) {
      entry.owed = kind == Kind::kCommitted;
      entry.forbidden = !entry.owed;
      undecided_.erase(id);
      return StateOf(id);
    };
    static_cast<void>(transactions.Send(ctx, message, work, bound));
    undecided_.erase(id);
    return;
  }
  const auto sent = producer.Send(ctx, message, bound);
  if (!sent.has_value()) entry.forbidden = !client::MayBeStored(sent.error());
  if (!sent.has_value() || sent->status != client::SendStatus::kSendOk) return;
  ++acked_;
  last_ack_ = sim_.Now();
  entry.owed = kind != Kind::kScratch;
  if (kind == Kind::kPlain) entry.place = {queue_id, sent->queue_offset.value};
}

void ReplicaTraffic::Consume(Context& ctx, runtime::Runtime& runtime) {
  const auto client =
      client::ClientInstance::Create(runtime, {.name_servers = name_servers_.name_server_list()})
          .value();
  const auto listener = [this, &runtime](Context&, std::span<const client::MessagePtr> messages,
                                         client::ConsumeContext&) {
    for (const client::MessagePtr& message : messages) {
      seen_.insert({{message->queue.queue_id, message->queue_offset.value}, IdOf(message->body)});
      delivered_.insert(IdOf(message->body));
      RMQ_LOG(runtime.log(), kDebug, "swarm", "{} handled from {} offset {}", IdOf(message->body),
              ToString(message->queue), message->queue_offset.value);
    }
    return client::ConsumeResult::kSuccess;
  };
  const auto consumer =
      client::PushConsumer::Create(
          *client, {.group = "billing", .from = wire::ConsumeFromWhere::kFirstOffset}, listener)
          .value();
  if (consumer->Subscribe(kTopic, "*").has_value() && consumer->Start(ctx).has_value()) {
    static_cast<void>(ctx.SleepUntil(kNever));
  }
  consumer->Close(ctx);
  client->Close(ctx);
}

Result<ReplicaTraffic::Contents> ReplicaTraffic::Read(Context& ctx) {
  Result<Contents> contents;
  WithClient(ctx, sim_, name_servers_.name_server_list(), "judge",
             [&](client::ClientInstance& client) {
               const auto reader = client::PullConsumer::Create(client, {.group = "judge"}).value();
               for (int32_t queue_id = 0; queue_id < kQueues && contents.has_value(); ++queue_id) {
                 const auto messages = ReadMessages(ctx, *reader, GroupQueue(kTopic, queue_id));
                 if (!messages.has_value()) {
                   contents = Fail(messages.error());
                   continue;
                 }
                 for (const client::MessagePtr& message : *messages) {
                   (*contents)[{queue_id, message->queue_offset.value}] = IdOf(message->body);
                 }
               }
               reader->Close(ctx);
             });
  return contents;
}

// The first that is owed and not there, or there and not delivered.
std::string ReplicaTraffic::Missing(const Contents& contents) const {
  std::set<MessageId> held;
  for (const auto& [place, id] : contents) held.insert(id);
  for (const auto& [id, entry] : book_) {
    const bool may_wait = entry.kind == Kind::kTimed && !sim_.clocks_are_good();
    if (entry.owed && promises_.keeps_acked && !may_wait && !held.contains(id)) {
      return fmt::format("I1 {}, of kind {}, was acknowledged and is not there", id,
                         static_cast<int>(entry.kind));
    }
  }
  // A consumer that has read what was cut later may be ahead in the queue (HA-25).
  const bool read_what_is_gone = std::ranges::any_of(seen_, [&](const auto& seen) {
    const auto there = contents.find(seen.first);
    return there == contents.end() || there->second != seen.second;
  });
  for (const MessageId& id : read_what_is_gone ? std::set<MessageId>() : held) {
    if (!delivered_.contains(id)) return fmt::format("I6 {} is there and was not delivered", id);
  }
  return {};
}

void ReplicaTraffic::Check(Context& ctx, nanoseconds at_most) {
  Contents contents;
  const std::string missing = WaitUntilFine(
      ctx, at_most,
      [&]() -> std::string {
        Result<Contents> read = Read(ctx);
        if (!read.has_value()) return "I15 the queues can't be read: " + read.error().ToString();
        contents = *std::move(read);
        return Missing(contents);
      },
      seconds(5));
  if (missing.empty()) return CheckPlaces(contents);
  const size_t space = missing.find(' ');
  oracle_.Report(missing.substr(0, space), missing.substr(space + 1));
}

void ReplicaTraffic::CheckPlaces(const Contents& contents) {
  const auto holds = [&](const Place& place, const MessageId& id) {
    const auto there = contents.find(place);
    return there != contents.end() && there->second == id;
  };
  std::set<MessageId> held;
  for (const auto& [place, id] : contents) {
    if (!held.insert(id).second)
      oracle_.Report("I9", fmt::format("{}, of kind {}, is there twice", id,
                                       static_cast<int>(book_.at(id).kind)));
    if (book_.at(id).forbidden) {
      oracle_.Report("I10", fmt::format("{} is there, though it was refused or rolled back", id));
    }
  }
  for (const auto& [id, entry] : book_) {
    if (!promises_.keeps_acked || !entry.place.has_value() || holds(*entry.place, id)) continue;
    oracle_.Report("I2", fmt::format("{} is not at the offset that its sender was told", id));
  }
  for (const auto& [place, id] : seen_) {
    if (!promises_.shows_only_confirmed || holds(place, id)) continue;
    oracle_.Report("I11", fmt::format("a consumer has read {} at offset {} of queue {}, where it "
                                      "is not",
                                      id, place.second, place.first));
  }
}

}  // namespace rmq::simtest
