#include "harness/workloads/poppers.h"

#include <fmt/format.h>

#include <array>

#include "client/admin/admin.h"
#include "client/consumer/pop_call.h"
#include "harness/checkers/queue_reader.h"
#include "harness/cluster/loot.h"
#include "harness/cluster/proxies.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

const std::array<LeaseLedger::Group, 2> kPopGroups = {{
    {.name = "poppers", .in_order = false, .attempt_limit = 3},
    {.name = "poppers-in-order", .in_order = true, .attempt_limit = 1000},
}};
constexpr milliseconds kMeanTimeToPopSend{250};
constexpr milliseconds kPauseAfterFailedPop{500};
constexpr milliseconds kPopPoll{2000};
constexpr int kMostGatheringPops = 3;
constexpr microseconds kMeanPopWork{300};
// With the queues that a proxy gives them (PROXY-9). The first is no group.
constexpr std::array<std::pair<const char*, int32_t>, 4> kMessageGroups = {
    {{"", 0}, {"g1", 0}, {"g5", 1}, {"g4", 1}}};
constexpr uint64_t kPopSender = 100;  // the object of its draws
constexpr const char* kPopSenderGroup = "pop-senders";
// A proxy waits 5 s for its calls.
constexpr seconds kProxiesEnd{10};
// A proxy drops a silent connection after 120 s, and so does a broker.
constexpr seconds kGrpcClientsAreGone{270};
// A new master gives each holder 60 s (POP-12), and a member may then need all its attempts.
constexpr seconds kPoppersAreDone{150};

}  // namespace

Poppers::Poppers(Cluster& cluster, Oracle& oracle, int broker, bool with_proxies)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      broker_(broker),
      ledger_(cluster, oracle, broker, kPoppedTopic),
      person_(sim_, "poppers") {
  RMQ_ASSERT(kBuildHasProxies || !with_proxies);
  if constexpr (kBuildHasProxies) {
    if (!with_proxies) return;
    proxy::ProxyConfig config = SimulatedProxyConfig(cluster.name_server_list());
    config.default_invisible_ms = kProxyLease.count();
    config.worker_count =
        1 + static_cast<int64_t>(sim_.draws().Draw("knob: proxy threads", sim::kNoObject, 3));
    config.check_message_type = false;
    config.inner_user = cluster.credentials();
    proxies_.emplace(sim_, oracle, Proxies(config));
  }
}

void Poppers::Disturb(Context& ctx) {
  if (proxies_.has_value()) proxies_->Disturb(ctx);
}

void Poppers::Finish() {
  finishing_ = true;
  for (size_t i = 0; proxies_.has_value() && i < proxies_->size(); ++i) {
    if (!proxies_->Runs(i)) proxies_->Start(i);
  }
}

Poppers::Channels Poppers::MakeChannels(runtime::Runtime& runtime, const GroupClient& client,
                                        const std::string& group, uint64_t number) {
  Channels channels;
  channels.push_back(
      MakeRemotingChannel(*client, client.admin(), [this, number] { return AnyNode(number); }));
  if constexpr (kBuildHasProxies) {
    for (size_t i = 0; proxies_.has_value() && i < proxies_->size(); ++i) {
      channels.push_back(MakeGrpcChannel(runtime, proxies_->address(i),
                                         fmt::format("grpc-{}-{}", number, i),
                                         cluster_.CredentialsOf(group)));
    }
  }
  return channels;
}

void Poppers::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) {
    const auto client = MakeAdminClient(cluster_, runtime);
    while (!SetUp(ctx, *client).has_value() && ctx.SleepFor(kPauseAfterFailedPop).has_value()) {
    }
    runtime::TaskGroup all(ctx);
    all.Spawn("send", [&](Context& own) {
      const GroupClient sender(cluster_, runtime, *client, kPopSenderGroup);
      Send(own, *client, MakeChannels(runtime, sender, kPopSenderGroup, kPopSender));
      sender.Close(own);
    });
    all.Spawn("reset", [&](Context& own) { Reset(own, *client); });
    for (uint64_t number = 0; number < 2 * kPopGroups.size(); ++number) {
      all.Spawn("pop", [&, number](Context& own) {
        const Group& group = kPopGroups[number % 2];
        const GroupClient member(cluster_, runtime, *client, group.name);
        Consume(own, {group, number, MakeChannels(runtime, member, group.name, number)});
        member.Close(own);
      });
    }
    all.Wait();
    client->Close(ctx);
  });
}

Result<void> Poppers::SetUp(Context& ctx, client::ClientInstance& client) {
  const BrokerAt master = cluster_.broker_at(broker_);
  for (const Group& group : kPopGroups) {
    wire::SubscriptionGroupConfig config;
    config.group_name = group.name;
    config.retry_max_times = group.attempt_limit - 1;
    config.consume_message_orderly = group.in_order;
    const LeaseLedger::Moment began = ledger_.Now();
    RMQ_TRY(client::CreateGroup(ctx, client, master.address, config));
    ledger_.Configured(group, began);
  }
  wire::TopicConfig topic;
  topic.topic_name = kPoppedTopic;
  topic.read_queue_nums = topic.write_queue_nums = kPoppedQueues;
  RMQ_TRY(client::CreateTopic(ctx, client, master.address, topic));
  is_set_up_ = true;
  return {};
}

void Poppers::Send(Context& ctx, client::ClientInstance& client, Channels channels) {
  sim::Draws& draws = sim_.draws();
  for (int number = 0; !finishing_; ++number) {
    const nanoseconds pause = DrawPause(draws, "pop: pause", sim::kNoObject, kMeanTimeToPopSend);
    const auto [message_group, queue_id] =
        kMessageGroups[draws.Draw("pop: message group", sim::kNoObject, kMessageGroups.size())];
    const uint64_t drawn = draws.Draw("pop: channel", kPopSender, channels.size());
    const bool for_all = draws.Draw("pop: tag", sim::kNoObject, 5) != 4;
    const bool happens = DrawHappens(draws, "pop: sends");
    if (!ctx.SleepFor(pause).has_value()) return;
    // A failover may have undone topic and groups.
    if (!happens || finishing_ || (!is_set_up_ && !SetUp(ctx, client).has_value())) continue;
    const MessageId id = fmt::format("pop#{}", number);
    // A proxy would spread the messages without a group over the queues.
    PopChannel& channel = *channels[std::string_view(message_group).empty() ? 0 : drawn];
    const client::Message message = oracle_.messages().Make(id, kPoppedTopic,
                                                            {.tag = for_all ? "A" : "B",
                                                             .message_group = message_group,
                                                             .sent_by = channel.protocol()});
    const LeaseLedger::Moment began = ledger_.Now();
    ledger_.SendBegan(id, message_group, for_all);
    is_set_up_ = channel.Send(ctx, message, queue_id).has_value();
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
BrokerAt Poppers::AnyNode(uint64_t number) {
  const std::vector<int> nodes = cluster_.NodesOf(broker_);
  const uint64_t drawn = sim_.draws().Draw("pop: node", number, 4 * nodes.size());
  if (finishing_ || number == kPopSender || drawn < 3 * nodes.size()) {
    return cluster_.broker_at(broker_);
  }
  return cluster_.node_at(nodes[drawn % nodes.size()]);
}

// Mostly that of its pop; any takes any handle.
PopChannel& Poppers::AnyChannel(Member& member) {
  const size_t count = member.channels.size();
  const uint64_t drawn = sim_.draws().Draw("pop: other channel", member.number, 4 * count);
  return *member.channels[drawn < 3 * count ? member.channel : drawn % count];
}

Result<std::vector<Poppers::Popped>> Poppers::Pop(Context& ctx, Member& member,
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
  header.born_time = sim_.runtime().clock().WallNow().ms;
  PopChannel& channel = *member.channels[member.channel];
  const LeaseLedger::Moment began = ledger_.Now();
  RMQ_TRY(const auto messages, channel.Pop(ctx, header));
  member.attempt_id.clear();
  std::vector<Popped> batch;
  std::vector<LeaseLedger::Delivery> deliveries;
  for (const auto& [message, handle] : messages) {
    const MessageId id = CheckSameMessage(message, channel.is_grpc() ? "popped by gRPC" : "popped",
                                          oracle_, channel.protocol());
    const int32_t earlier_attempts = message.reconsume_times;
    deliveries.push_back({.id = id,
                          .offset = handle.offset,
                          .pop_time = handle.pop_time,
                          .earlier_attempts = earlier_attempts,
                          .through_proxy = channel.is_grpc()});
    batch.push_back({deliveries.back(), handle});
    popped_groups_.insert(member.group.name);
    if (Loot* loot = cluster_.LootAt(broker_)) {
      loot->popped = Loot::Popped{member.group.name, kPoppedTopic, handle};
    }
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} {} pops {} on channel {} as attempt {}: {}",
            member.group.name, member.number, id, member.channel, earlier_attempts + 1,
            handle.ToString());
  }
  ledger_.Popped(member.group, deliveries, began, milliseconds(header.invisible_time));
  return batch;
}

void Poppers::Consume(Context& ctx, Member member) {
  sim::Draws& draws = sim_.draws();
  for (bool has_failed = false; ctx.Check().has_value();) {
    const bool changes = draws.Draw("pop: changes its channel", member.number, 8) == 7;
    const uint64_t next = draws.Draw("pop: channel", member.number, member.channels.size());
    // A proxy would let a new group begin at the last message if the first has expired (POP-4).
    if (((changes && !finishing_) || has_failed) && popped_groups_.contains(member.group.name)) {
      member.channel = next;
    }
    const PopChannel& channel = *member.channels[member.channel];
    constexpr std::array<int32_t, 3> kCounts = {32, 1, 3};
    wire::PopMessageRequestHeader header{.poll_time = kPopPoll.count()};
    header.max_msg_nums = kCounts[draws.Draw("pop: count", member.number, kCounts.size())];
    constexpr std::array<int64_t, 3> kLeasesMs = {5000, 2500, 1000};
    header.invisible_time = kLeasesMs[draws.Draw("pop: lease", member.number, kLeasesMs.size())];
    if (draws.Draw("pop: holder", member.number, 5) >= (channel.is_grpc() ? 2 : 4)) {
      header.holder = fmt::format("{}-{}", member.number, member.pop_count);
      header.invisible_time = channel.holder_period().count();
    }
    const bool has_threads = draws.Draw("pop: threads", member.number, 3) == 2 &&
                             !member.group.in_order && header.holder.empty();
    const auto batch = Pop(ctx, member, header);
    has_failed = !batch.has_value();
    if (has_failed) {
      static_cast<void>(ctx.SleepFor(kPauseAfterFailedPop));
    } else if (has_threads && !finishing_) {
      HandleConcurrently(ctx, member, header, *batch);
    } else if (!batch->empty()) {
      HandleBatch(ctx, member, header, *batch);
    }
  }
}

// The member gathers more messages, so that acks arrive while the record of another is written.
void Poppers::HandleConcurrently(Context& ctx, Member& member,
                                 const wire::PopMessageRequestHeader& header,
                                 std::vector<Popped> batch) {
  for (int i = 0; i < kMostGatheringPops && !finishing_; ++i) {
    const auto more = Pop(ctx, member, header);
    if (!more.has_value() || more->empty()) break;
    batch.insert(batch.end(), more->begin(), more->end());
  }
  runtime::TaskGroup threads(ctx);
  for (const Popped& popped : batch) {
    const nanoseconds work = DrawPause(sim_.draws(), "pop: work", member.number, kMeanPopWork);
    threads.Spawn("handle", [&, work](Context& own) {
      if (!own.SleepFor(work).has_value()) return;
      Handle(own, member, popped, milliseconds(header.invisible_time));
    });
  }
  threads.Wait();
}

void Poppers::HandleBatch(Context& ctx, Member& member, const wire::PopMessageRequestHeader& header,
                          const std::vector<Popped>& batch) {
  const uint64_t drawn = sim_.draws().Draw("pop: holds", member.number, 6);
  if (!header.holder.empty() && drawn >= 4) Renew(ctx, member, header.holder, batch);
  std::vector<LeaseLedger::Delivery> open;
  bool goes_on = true;
  for (const Popped& popped : batch) {
    const Outcome outcome =
        goes_on ? Handle(ctx, member, popped, milliseconds(header.invisible_time)) : Outcome::kOpen;
    if (outcome == Outcome::kOpen) open.push_back(popped.delivery);
    goes_on = outcome == Outcome::kAcked || !member.group.in_order;
  }
  if (header.holder.empty() || open.empty()) return;
  const bool in_order = drawn % 2 == 1;
  for (const LeaseLedger::Delivery& delivery : open) {
    if (in_order) ledger_.ChangeBegan(member.group, delivery, nanoseconds(0), /*suspend=*/false);
  }
  member.channels[member.channel]->Release(ctx, header.holder, in_order);
}

// The member works for three seconds.
void Poppers::Renew(Context& ctx, Member& member, const std::string& holder,
                    const std::vector<Popped>& batch) {
  PopChannel& channel = *member.channels[member.channel];
  for (int i = 0; i < 3 && !finishing_ && ctx.SleepFor(seconds(1)).has_value(); ++i) {
    const LeaseLedger::Moment began = ledger_.Now();
    if (!channel.Renew(ctx, holder)) continue;
    for (const Popped& popped : batch) {
      ledger_.Renewed(member.group, popped.delivery, began, channel.holder_period());
    }
  }
}

Poppers::Outcome Poppers::Handle(Context& ctx, Member& member, const Popped& popped,
                                 nanoseconds invisible) {
  const uint64_t drawn = sim_.draws().Draw("pop: handling", member.number, 40);
  // Some messages fail each time, and become dead letters.
  const bool is_poison = !member.group.in_order && popped.delivery.id.ends_with('7');
  if (is_poison || (!finishing_ && drawn >= 38)) {
    if (drawn % 2 == 1) return Outcome::kOpen;
    return Change(ctx, member, popped, milliseconds(300), /*suspend=*/false);
  }
  switch (finishing_ ? 0 : drawn) {
    case 37:
      return Change(ctx, member, popped, milliseconds(0), /*suspend=*/true);
    case 36:
      return Change(ctx, member, popped, seconds(9), /*suspend=*/false);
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
  return Ack(ctx, member, popped) == Outcome::kAcked ? Outcome::kAcked : Ack(ctx, member, popped);
}

Poppers::Outcome Poppers::Ack(Context& ctx, Member& member, const Popped& popped) {
  const LeaseLedger::Moment began = ledger_.Now();
  ledger_.AckBegan(member.group, popped.delivery);
  const Result<void> acked = AnyChannel(member).Ack(ctx, member.group.name, popped.handle);
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} {} acknowledges {}: {}", member.group.name,
          member.number, popped.delivery.id, acked.has_value() ? "done" : acked.error().ToString());
  if (!acked.has_value()) return Outcome::kOpen;
  ledger_.Acked(member.group, popped.delivery, began);
  return Outcome::kAcked;
}

Poppers::Outcome Poppers::Change(Context& ctx, Member& member, const Popped& popped,
                                 milliseconds to, bool suspend) {
  const LeaseLedger::Moment began = ledger_.Now();
  ledger_.ChangeBegan(member.group, popped.delivery, to, suspend);
  const Result<void> changed =
      AnyChannel(member).Change(ctx, member.group.name, popped.handle, to, suspend);
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} {} hides {} for {} ms: {}", member.group.name,
          member.number, popped.delivery.id, to.count(),
          changed.has_value() ? "done" : changed.error().ToString());
  if (!changed.has_value()) return Outcome::kOpen;
  ledger_.Changed(member.group, popped.delivery, began, to);
  return Outcome::kChanged;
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

// ORACLE-66.
void Poppers::CheckGrpcMembersLeave(Context& ctx, client::ClientInstance& client) {
  const auto member_left = [&]() -> std::string {
    for (const Group& group : kPopGroups) {
      const auto members = client::FetchConsumerConnections(
          ctx, client, cluster_.broker_at(broker_).address, group.name);
      if (members.has_value() && !members->connection_set.empty()) {
        return fmt::format("{} keeps a member that is gone", group.name);
      }
    }
    return {};
  };
  const std::string fault = WaitUntilFine(ctx, kGrpcClientsAreGone, member_left, seconds(3));
  if (!fault.empty()) oracle_.Report("I16", fault);
}

void Poppers::EndProxies(Context& ctx) {
  for (size_t i = 0; proxies_.has_value() && i < proxies_->size(); ++i) {
    if (proxies_->Runs(i)) proxies_->Stop(i);
    const std::string fault = WaitUntilFine(ctx, kProxiesEnd, [&] {
      return proxies_->Runs(i) ? fmt::format("proxy-{} does not stop", i) : "";
    });
    if (!fault.empty()) oracle_.Report("I15", fault);
  }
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
    CompareDeadLetters(ctx, client, kPopGroups[0].name, oracle_);
    if (proxies_.has_value()) CheckGrpcMembersLeave(ctx, client);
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
      Member member{.group = group, .number = 2 * kPopGroups.size()};
      member.channels.push_back(
          MakeRemotingChannel(client, client, [this] { return cluster_.broker_at(broker_); }));
      // The ledger judges what comes.
      static_cast<void>(Pop(ctx, member, {.invisible_time = 1}));
    }
  });
}

}  // namespace rmq::simtest
