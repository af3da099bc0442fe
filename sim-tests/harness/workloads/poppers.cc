#include "harness/workloads/poppers.h"

#include <fmt/format.h>

#include <array>

#include "client/admin.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "runtime/gate.h"
#include "wire/message_properties.h"

namespace rmq::simtest {
namespace {

constexpr const char* kPoppedTopic = "popped";
constexpr int32_t kPoppedQueues = 2;
const std::array<LeaseLedger::Group, 2> kPopGroups = {{
    {.name = "poppers", .in_order = false, .attempt_limit = 3},
    {.name = "poppers-in-order", .in_order = true, .attempt_limit = 1000},
}};
constexpr milliseconds kMeanTimeToPopSend{250};
constexpr milliseconds kPauseAfterFailedPop{500};
constexpr milliseconds kPopPoll{2000};
constexpr milliseconds kHolderPeriod{2000};
// A new master gives each holder 60 s (POP-12), and a member may then need all its attempts.
constexpr seconds kPoppersAreDone{150};

}  // namespace

Poppers::Poppers(Cluster& cluster, Oracle& oracle, int broker)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      broker_(broker),
      ledger_(cluster, oracle, broker),
      person_(sim_, "poppers") {}

void Poppers::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) {
    const auto client =
        client::ClientInstance::Create(runtime, {.name_servers = cluster_.name_server_list()})
            .value();
    while (!SetUp(ctx, *client).has_value() && ctx.SleepFor(kPauseAfterFailedPop).has_value()) {
    }
    runtime::TaskGroup all(ctx);
    all.Spawn("send", [&](Context& own) { Send(own, *client); });
    all.Spawn("reset", [&](Context& own) { Reset(own, *client); });
    for (uint64_t number = 0; number < 2 * kPopGroups.size(); ++number) {
      all.Spawn("pop", [&, number](Context& own) {
        Consume(own, {.client = *client, .group = kPopGroups[number % 2], .number = number});
      });
    }
    all.Wait();
    client->Close(ctx);
  });
}

Result<void> Poppers::SetUp(Context& ctx, client::ClientInstance& client) {
  const BrokerAt master = cluster_.broker_at(broker_);
  for (const Group& group : kPopGroups) {
    RMQ_TRY(SetGroupVersion(ctx, client, master, group.name, group.attempt_limit - 1));
  }
  wire::TopicConfig topic;
  topic.topic_name = kPoppedTopic;
  topic.read_queue_nums = topic.write_queue_nums = kPoppedQueues;
  RMQ_TRY(client::CreateTopic(ctx, client, master.address, topic));
  is_set_up_ = true;
  return {};
}

void Poppers::Send(Context& ctx, client::ClientInstance& client) {
  sim::Draws& draws = sim_.draws();
  for (int number = 0; !finishing_; ++number) {
    const nanoseconds pause = DrawPause(draws, "pop: pause", sim::kNoObject, kMeanTimeToPopSend);
    const auto key = static_cast<int32_t>(draws.Draw("pop: message group", sim::kNoObject, 4));
    const bool for_all = draws.Draw("pop: tag", sim::kNoObject, 5) != 4;
    const bool happens = DrawHappens(draws, "pop: sends");
    if (!ctx.SleepFor(pause).has_value()) return;
    // A failover may have undone topic and groups.
    if (!happens || finishing_ || (!is_set_up_ && !SetUp(ctx, client).has_value())) continue;
    const MessageId id = fmt::format("pop#{}", number);
    const std::string message_group = key == 0 ? "" : fmt::format("g{}", key);
    wire::Properties properties;
    properties.Set(wire::kPropertyTags, for_all ? "A" : "B");
    properties.Set(wire::kPropertyShardingKey, message_group);
    const LeaseLedger::Moment began = ledger_.Now();
    ledger_.SendBegan(id, message_group, for_all);
    is_set_up_ = SendToQueue(ctx, client, cluster_.broker_at(broker_), kPoppedTopic,
                             key % kPoppedQueues, id, properties.ToString())
                     .has_value();
    if (is_set_up_) ledger_.SendAcked(id, began);
  }
}

void Poppers::Reset(Context& ctx, client::ClientInstance& client) {
  const uint64_t when = sim_.draws().Draw("pop: reset", sim::kNoObject, 80);
  if (when == 0 || when > 20 || !ctx.SleepFor(seconds(when)).has_value() || finishing_) return;
  const LeaseLedger::Moment began = ledger_.Now();
  const Group& group = kPopGroups[0];
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "resets {}", group.name);
  ledger_.ResetBegan(group);
  if (ResetToBegin(ctx, client, cluster_.broker_at(broker_), kPoppedTopic, group.name)
          .has_value()) {
    ledger_.ResetAcked(group, began);
  }
}

// Mostly the master; a replica forwards.
BrokerAt Poppers::AnyNode(const Member& member) {
  const std::vector<int> nodes = cluster_.NodesOf(broker_);
  const uint64_t drawn = sim_.draws().Draw("pop: node", member.number, 4 * nodes.size());
  if (finishing_ || drawn < 3 * nodes.size()) return cluster_.broker_at(broker_);
  return cluster_.node_at(nodes[drawn % nodes.size()]);
}

Result<std::vector<Poppers::Popped>> Poppers::Pop(Context& ctx, Member& member, const BrokerAt& at,
                                                  wire::PopMessageRequestHeader header) {
  header.consumer_group = member.group.name;
  header.topic = kPoppedTopic;
  header.init_mode = wire::kInitAtFirst;
  header.order = member.group.in_order;
  header.exp = member.group.in_order ? "*" : "A";
  ++member.pop_count;
  if (member.attempt_id.empty()) {
    member.attempt_id = fmt::format("{}-{}", member.number, member.pop_count);
  }
  header.attempt_id = member.attempt_id;
  const LeaseLedger::Moment began = ledger_.Now();
  RMQ_TRY(
      const auto answer,
      member.client.Call(ctx, at.address, wire::MakeRequest(wire::RequestCode::kPopMessage, header),
                         milliseconds(header.poll_time) + seconds(3)));
  RMQ_TRY(const auto messages, client::ReadPopAnswer(header, at.name, answer));
  member.attempt_id.clear();
  std::vector<Popped> batch;
  std::vector<LeaseLedger::Delivery> deliveries;
  for (const auto& [message, handle] : messages) {
    deliveries.push_back({.id = std::string(message->body.text()),
                          .offset = handle.offset,
                          .pop_time = handle.pop_time,
                          .earlier_attempts = message->reconsume_times});
    batch.push_back({deliveries.back(), handle});
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} {} pops {} as attempt {}: {}",
            member.group.name, member.number, deliveries.back().id, message->reconsume_times + 1,
            handle.ToString());
  }
  ledger_.Popped(member.group, deliveries, began, milliseconds(header.invisible_time));
  return batch;
}

void Poppers::Consume(Context& ctx, Member member) {
  sim::Draws& draws = sim_.draws();
  while (ctx.Check().has_value()) {
    constexpr std::array<int32_t, 3> kCounts = {32, 1, 3};
    wire::PopMessageRequestHeader header{.poll_time = kPopPoll.count()};
    header.max_msg_nums = kCounts[draws.Draw("pop: count", member.number, kCounts.size())];
    constexpr std::array<int64_t, 3> kLeasesMs = {5000, 2500, 1000};
    header.invisible_time = kLeasesMs[draws.Draw("pop: lease", member.number, kLeasesMs.size())];
    if (draws.Draw("pop: holder", member.number, 5) == 4) {
      header.holder = fmt::format("{}-{}", member.number, member.pop_count);
      header.invisible_time = kHolderPeriod.count();
    }
    const auto batch = Pop(ctx, member, AnyNode(member), header);
    if (!batch.has_value()) {
      static_cast<void>(ctx.SleepFor(kPauseAfterFailedPop));
      continue;
    }
    if (!header.holder.empty() && !batch->empty()) Renew(ctx, member, header.holder, *batch);
    for (const Popped& popped : *batch) {
      const bool is_acked = Handle(ctx, member, popped, milliseconds(header.invisible_time));
      if (!is_acked && member.group.in_order) break;
    }
  }
}

// The member works for longer than one period.
void Poppers::Renew(Context& ctx, Member& member, const std::string& holder,
                    const std::vector<Popped>& batch) {
  for (int i = 0; i < 3 && !finishing_ && ctx.SleepFor(kHolderPeriod / 2).has_value(); ++i) {
    const LeaseLedger::Moment began = ledger_.Now();
    const wire::RenewLeasesRequestHeader renewal{holder, kHolderPeriod.count()};
    if (!Tell(ctx, member.client, AnyNode(member),
              wire::MakeRequest(wire::RequestCode::kChangeMessageInvisibleTime, renewal))
             .has_value()) {
      continue;
    }
    for (const Popped& popped : batch) {
      ledger_.Renewed(member.group, popped.delivery, began, kHolderPeriod);
    }
  }
}

// True: it is acknowledged.
bool Poppers::Handle(Context& ctx, Member& member, const Popped& popped, nanoseconds invisible) {
  const uint64_t drawn = sim_.draws().Draw("pop: handling", member.number, 40);
  // Some messages fail each time, and become dead letters.
  const bool is_poison = !member.group.in_order && popped.delivery.id.ends_with('7');
  if (is_poison || (!finishing_ && drawn >= 38)) {
    if (drawn % 2 == 0) Change(ctx, member, popped, milliseconds(300), /*suspend=*/false);
    return false;
  }
  switch (finishing_ ? 0 : drawn) {
    case 37:
      Change(ctx, member, popped, milliseconds(0), /*suspend=*/true);
      return false;
    case 36:
      Change(ctx, member, popped, seconds(9), /*suspend=*/false);
      return false;
    case 35:
      static_cast<void>(ctx.SleepFor(invisible + milliseconds(500)));
      break;
    case 34:
      Change(ctx, member, popped, seconds(3), /*suspend=*/false);
      break;
    case 33:
      Ack(ctx, member, popped);
      break;
    default:
      break;
  }
  // A second try follows the first at once, as that of a push consumer does.
  return Ack(ctx, member, popped) || Ack(ctx, member, popped);
}

bool Poppers::Ack(Context& ctx, Member& member, const Popped& popped) {
  const LeaseLedger::Moment began = ledger_.Now();
  ledger_.AckBegan(member.group, popped.delivery);
  const Result<void> acked = Tell(ctx, member.client, AnyNode(member),
                                  client::MakeAck(member.group.name, kPoppedTopic, popped.handle));
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} {} acknowledges {}: {}", member.group.name,
          member.number, popped.delivery.id, acked.has_value() ? "done" : acked.error().ToString());
  if (acked.has_value()) ledger_.Acked(member.group, popped.delivery, began);
  return acked.has_value();
}

void Poppers::Change(Context& ctx, Member& member, const Popped& popped, milliseconds to,
                     bool suspend) {
  const LeaseLedger::Moment began = ledger_.Now();
  ledger_.ChangeBegan(member.group, popped.delivery, to, suspend);
  const Result<void> changed = Tell(
      ctx, member.client, AnyNode(member),
      client::MakeChangeInvisibleTime(member.group.name, kPoppedTopic, popped.handle, to, suspend));
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} {} hides {} for {} ms: {}", member.group.name,
          member.number, popped.delivery.id, to.count(),
          changed.has_value() ? "done" : changed.error().ToString());
  if (changed.has_value()) ledger_.Changed(member.group, popped.delivery, began, to);
}

// --- checks in a healed cluster ---

// ORACLE-64.
std::string Poppers::PendingFault(Context& ctx, client::ClientInstance& client) {
  const BrokerAt master = cluster_.broker_at(broker_);
  for (const Group& group : kPopGroups) {
    const auto stats =
        client::FetchConsumeStats(ctx, client, master.address, group.name, kPoppedTopic);
    if (!stats.has_value()) return stats.error().ToString();
    for (const auto& [queue, offsets] : stats->offset_table) {
      if (offsets.consumer_offset == offsets.broker_offset) continue;
      return fmt::format("{} stays at {} of {} in {}", group.name, offsets.consumer_offset,
                         offsets.broker_offset, ToString(queue));
    }
  }
  return {};
}

// ORACLE-65. Each round has a group of its own.
Result<void> Poppers::ProbePromptness(Context& ctx, client::ClientInstance& client, int round) {
  constexpr milliseconds kLease{1000};
  constexpr milliseconds kSendAfter{500};
  constexpr milliseconds kLate{1500};
  const BrokerAt master = cluster_.broker_at(broker_);
  const std::string name = fmt::format("prompt-pop-{}", round);
  RMQ_TRY(SetTopicVersion(ctx, client, master, name, 1));
  const wire::PopMessageRequestHeader header{
      .consumer_group = name, .topic = name, .invisible_time = kLease.count(), .poll_time = 10'000};
  const auto pop_within = [&](nanoseconds time) -> Result<wire::ReceiptHandle> {
    RMQ_TRY(const auto answer,
            client.Call(ctx, master.address,
                        wire::MakeRequest(wire::RequestCode::kPopMessage, header), time));
    RMQ_TRY(const auto messages, client::ReadPopAnswer(header, master.name, answer));
    if (messages.empty()) return Fail(ErrorCode::kNotFound, "a pop has ended empty");
    return messages.front().handle;
  };
  runtime::TaskGroup sender(ctx);
  sender.Spawn("send", [&](Context& own) {
    if (own.SleepFor(kSendAfter).has_value()) {
      static_cast<void>(SendToQueue(own, client, master, name, 0, "probe"));
    }
  });
  Result<wire::ReceiptHandle> handle = pop_within(kSendAfter + kLate);
  sender.Wait();
  if (handle.has_value()) handle = pop_within(kLease + kLate);
  // This ends the lease, too.
  const Result<void> deleted =
      WithRetries(ctx, [&] { return DeleteTopic(ctx, client, cluster_.broker_at(broker_), name); });
  return handle.has_value() ? deleted : Fail(handle.error());
}

void Poppers::CheckAll(Context& ctx) {
  WithClient(ctx, sim_, cluster_.name_server_list(), "pop-checker", [&](auto& client) {
    static_cast<void>(WithRetries(ctx, [&] { return SetUp(ctx, client); }));
    const auto unfinished = [&] {
      std::string fault = PendingFault(ctx, client);
      if (!fault.empty()) return fault;
      const RecordNames names = cluster_.NamesInLogs();
      for (const Group& group : kPopGroups) fault += ledger_.Unfinished(group, names);
      return fault;
    };
    const std::string fault = WaitUntilFine(ctx, kPoppersAreDone, unfinished, seconds(3));
    if (!fault.empty()) oracle_.Report("I6", fault);
    person_.Kill();
    if (!cluster_.disks_are_whole()) return;
    int round = 0;
    const Result<void> prompt =
        WithRetries(ctx, [&] { return ProbePromptness(ctx, client, round++); });
    if (prompt.has_value()) return;
    oracle_.Report("I7", "a waiting pop gets no message in time: " + prompt.error().ToString());
  });
}

void Poppers::CheckStaysDone(Context& ctx) {
  if (!cluster_.disks_are_whole()) return;
  WithClient(ctx, sim_, cluster_.name_server_list(), "pop-checker", [&](auto& client) {
    for (const Group& group : kPopGroups) {
      Member member{.client = client, .group = group, .number = 2 * kPopGroups.size()};
      // The ledger judges what comes.
      static_cast<void>(Pop(ctx, member, cluster_.broker_at(broker_), {.invisible_time = 1}));
    }
  });
}

}  // namespace rmq::simtest
