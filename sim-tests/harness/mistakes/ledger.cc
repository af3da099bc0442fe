#include "harness/mistakes/ledger.h"

#include <fmt/format.h>

#include "client/admin/admin.h"
#include "client/consumer/push_consumer.h"
#include "client/producer/send_request.h"
#include "client/producer/transaction_producer.h"
#include "harness/checkers/queue_reader.h"
#include "harness/cluster/broker_view.h"
#include "harness/occasions.h"
#include "wire/client_headers.h"
#include "wire/message_sys_flag.h"

namespace rmq::simtest {
namespace {

constexpr std::string_view kLedgerIdPrefix = "ledger#";
constexpr int32_t kLedgerQueues = 2;
constexpr milliseconds kLedgerPause{200};
constexpr seconds kLedgerTimeout{2};
// Members save the mark of what was acknowledged every 100 ms, and disks take some time.
constexpr milliseconds kMarkIsSaved{500};
// If clocks differ by more, a failover may hold a message that waits for longer than the phase.
constexpr seconds kTolerableSkew{5};

// A body is its id, a blank, and padding.
void AddIdsInText(std::string_view text, Ledger::Ids& ids) {
  for (size_t at = text.find(kLedgerIdPrefix); at != std::string_view::npos;
       at = text.find(kLedgerIdPrefix, at + 1)) {
    ids.emplace(text.substr(at, text.find(' ', at) - at));
  }
}

}  // namespace

Result<void> Ledger::CreateTopic(Context& ctx, int node) {
  wire::TopicConfig config;
  config.topic_name = kLedgerName;
  config.read_queue_nums = config.write_queue_nums = kLedgerQueues;
  return client::CreateTopic(ctx, client_, cluster_.broker_address(node), config);
}

Ledger::Kind Ledger::DrawKind(int broker) {
  using enum Kind;
  const Kind kind = Pick(cluster_.sim().draws(), "ledger: kind", broker,
                         {kPlain, kPlain, kPlain, kPlain, kDelayed, kTimed, kCommitted, kLeftOpen});
  return cluster_.ClockDoubt(std::nullopt, cluster_.sim().Now()) < kTolerableSkew ? kind : kPlain;
}

void Ledger::Send(Context& ctx, int broker, size_t member) {
  const std::vector<int> nodes = cluster_.NodesOf(broker);
  while (ctx.SleepFor(DrawPause(cluster_.sim().draws(), "ledger: pause", broker, kLedgerPause))
             .has_value()) {
    const MessageId id = fmt::format("{}{}", kLedgerIdPrefix, ++sent_count_);
    const Kind kind = DrawKind(broker);
    if (kind != Kind::kPlain) ++waiting_count_;
    const Tick began = cluster_.sim().Now();
    Context timed = ctx.WithTimeout(kLedgerTimeout);
    if (!SendOne(timed, nodes[member], id, kind).has_value()) {
      member = (member + 1) % nodes.size();
    } else if (!written_off_.contains(id)) {
      RMQ_LOG(cluster_.sim().runtime().log(), kInfo, "swarm", "{} acknowledges {}, of kind {}",
              cluster_.broker_machine(nodes[member]).name(), id, std::to_underlying(kind));
      owed_[id] = {.broker = broker,
                   .acknowledged_at = cluster_.sim().Now(),
                   .waits = kind != Kind::kPlain,
                   .may_be_unmarked = interrupted_at_[broker] >= began};
    }
  }
}

Result<void> Ledger::SendOne(Context& ctx, int node, const MessageId& id, Kind kind) {
  const uint64_t hash = StableHash(id);
  client::Message message{.topic = kLedgerName,
                          .body = Bytes::Copy(id + ' ' + std::string(hash % 1000, '.'))};
  if (kind == Kind::kCommitted || kind == Kind::kLeftOpen) {
    return SendHalf(ctx, node, message, kind == Kind::kCommitted);
  }
  if (kind == Kind::kDelayed) message.delay_level = 2;
  if (kind == Kind::kTimed) message.delay = seconds(1 + (hash % 10));
  const auto queue_id = static_cast<int32_t>(hash % kLedgerQueues);
  RMQ_TRY(SendToQueue(ctx, client_, cluster_.node_at(node), queue_id, message));
  return {};
}

// A half message is owed from its acknowledgement on, because each check commits it.
Result<void> Ledger::SendHalf(Context& ctx, int node, const client::Message& message,
                              bool commits) {
  const BrokerAt broker = cluster_.node_at(node);
  RMQ_TRY(client::SendRequest half,
          client::MakeHalfRequest(ctx, client_.runtime(), client_.uniq_ids(),
                                  {.group = kLedgerName}, message));
  half.header.default_topic = "none";
  RMQ_TRY(const auto response, Call(ctx, client_, broker, half.For({kLedgerName, broker.name, 0})));
  if (!commits) return {};
  RMQ_TRY(const auto stored, wire::DecodeHeader<wire::SendMessageResponseHeader>(response));
  constexpr size_t kDigitsOfOffset = 16;  // They end an offset message id.
  const std::string offset = stored.msg_id.substr(stored.msg_id.size() - kDigitsOfOffset);
  const wire::EndTransactionRequestHeader commit{
      .topic = kLedgerName,
      .producer_group = kLedgerName,
      .tran_state_table_offset = stored.queue_offset,
      .commit_log_offset = std::stoll(offset, nullptr, 16),
      .commit_or_rollback = std::to_underlying(wire::TransactionType::kCommit),
      .msg_id = half.msg_id};
  (void)Tell(ctx, client_, broker, wire::MakeRequest(wire::RequestCode::kEndTransaction, commit));
  return {};
}

void Ledger::AnswerChecks(Context& ctx) {
  const auto commit = [](Context&, const client::MessageExt&) {
    return client::TransactionState::kCommit;
  };
  const auto producer = client::TransactionProducer::Create(client_, {.group = kLedgerName},
                                                            {.topics = {kLedgerName}}, commit)
                            .value();
  while (ctx.SleepFor(hours(1)).has_value()) {
  }
  producer->Close(ctx);
}

void Ledger::Consume(Context& ctx) {
  const auto client = MakeAdminClient(cluster_, cluster_.sim().runtime(), "ledger-reader");
  const auto listener = [this](Context&, std::span<const client::MessagePtr> messages,
                               client::ConsumeContext&) {
    for (const client::MessagePtr& message : messages)
      AddIdsInText(message->body.text(), consumed_);
    return client::ConsumeResult::kSuccess;
  };
  client::PushConsumerOptions options;
  options.group = "ledger-readers";
  options.from = wire::ConsumeFromWhere::kFirstOffset;
  const auto consumer = client::PushConsumer::Create(*client, options, listener).value();
  consumer->Subscribe(kLedgerName, "*").value();
  (void)consumer->Start(ctx);
  (void)ctx.SleepUntil(kNever);
  consumer->Close(ctx);
  client->Close(ctx);
}

Ledger::Ids Ledger::FindUnconsumed() const {
  Ids ids;
  for (const auto& [id, entry] : owed_) {
    if (!consumed_.contains(id) && !cluster_.HadMistake(entry.broker)) ids.insert(id);
  }
  for (int node = 0; node < cluster_.node_count() && !ids.empty(); ++node) {
    for (const MessageId& id : HeldByClock(node)) ids.erase(id);
  }
  return ids;
}

Result<Ledger::Ids> Ledger::Read(Context& ctx, int node) {
  const BrokerAt master = cluster_.node_at(node);
  RMQ_TRY(const auto topics, FetchTopicVersions(ctx, client_, master));
  Result<Ids> ids;
  if (!topics.contains(kLedgerName)) return ids;
  const auto reader = client::PullConsumer::Create(client_, {.group = "inspector"}).value();
  for (int32_t queue_id = 0; queue_id < kLedgerQueues; ++queue_id) {
    const auto messages = ReadMessages(ctx, *reader, {kLedgerName, master.name, queue_id});
    if (!messages.has_value()) {
      ids = Fail(messages.error());
      break;
    }
    for (const client::MessagePtr& message : *messages) AddIdsInText(message->body.text(), *ids);
  }
  reader->Close(ctx);
  return ids;
}

Ledger::Ids Ledger::IdsOn(sim::Machine& machine) const {
  const sim::Disk& disk = machine.disk();
  Ids ids;
  for (const LogOnDisk::Record& record : LogOnDisk(disk, cluster_.LogOf(0).file_size()).Records()) {
    if (record.id.starts_with(kLedgerIdPrefix)) ids.insert(record.id);
  }
  for (const std::string& path : disk.ListFiles()) {
    if (path.starts_with("store/saved/")) AddIdsInText(disk.ReadFile(path).value_or(""), ids);
  }
  return ids;
}

Ledger::Ids Ledger::IdsOnlyOn(sim::Machine& machine) const {
  Ids ids = IdsOn(machine);
  for (int node = 0; node < cluster_.node_count() && !ids.empty(); ++node) {
    sim::Machine& other = cluster_.broker_machine(node);
    if (&other == &machine) continue;
    for (const MessageId& id : IdsOn(other)) ids.erase(id);
  }
  return ids;
}

Ledger::Ids Ledger::HeldByClock(int node) const {
  Ids ids;
  for (const auto& [id, entry] : owed_) {
    if (entry.waits && entry.broker == cluster_.BrokerOf(node) &&
        cluster_.ClockDoubt(entry.broker, entry.acknowledged_at) >= kTolerableSkew) {
      ids.insert(id);
    }
  }
  if (ids.empty()) return ids;
  const Ids stored = IdsOn(cluster_.broker_machine(node));
  std::erase_if(ids, [&](const MessageId& id) { return !stored.contains(id); });
  return ids;
}

void Ledger::WriteOff(const Ids& ids) {
  for (const MessageId& id : ids) {
    owed_.erase(id);
    written_off_.insert(id);
  }
}

void Ledger::NoteInterruption(int broker) {
  const Tick now = interrupted_at_[broker] = cluster_.sim().Now();
  for (auto& [id, entry] : owed_) {
    entry.may_be_unmarked |= entry.broker == broker && entry.acknowledged_at + kMarkIsSaved >= now;
  }
}

}  // namespace rmq::simtest
