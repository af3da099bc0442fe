#include "harness/workloads/chats.h"

#include <fmt/format.h>

#include <set>

#include "client/admin/admin.h"
#include "client/consumer/pop_call.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "runtime/gate.h"
#include "wire/lite_headers.h"
#include "wire/message_id.h"

namespace rmq::simtest {
namespace {

constexpr const char* kChatsTopic = "chats";
constexpr uint64_t kChatCount = 6;
constexpr uint64_t kChatMembers = 2;
constexpr milliseconds kMeanTimeToChat{250};
constexpr milliseconds kChatPause{500};
constexpr milliseconds kChatLease{2500};
constexpr milliseconds kChatPoll{2000};
constexpr int kChatAttempts = 5;
constexpr hours kChatWindow{24};
constexpr seconds kChatsAreDone{150};

LeaseLedger::Group ChatGroup() {
  return {.name = "chatters", .in_order = true, .attempt_limit = INT32_MAX};
}

std::string ChatName(uint64_t chat) {
  return fmt::format("c{}", chat);
}

std::string ChatMemberId(uint64_t member) {
  return fmt::format("chatter-{}", member);
}

}  // namespace

std::string LiteProperties(const std::string& id, const std::string& lite_topic) {
  std::string properties;
  wire::AppendProperty(properties, wire::kPropertyUniqKey, id);
  wire::AppendProperty(properties, wire::kPropertyLiteTopic, lite_topic);
  return properties;
}

Chats::Chats(Cluster& cluster, Oracle& oracle, int broker)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      broker_(broker),
      broker_name_(Cluster::BrokerName(broker)),
      ledger_(cluster, oracle, broker, kChatsTopic),
      person_(sim_, "chats") {}

void Chats::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) {
    const auto client = MakeAdminClient(cluster_, runtime);
    while (!SetUp(ctx, *client).has_value() && ctx.SleepFor(kChatPause).has_value()) {
    }
    runtime::TaskGroup all(ctx);
    all.Spawn("send", [&](Context& own) { Send(own, *client); });
    for (uint64_t member = 0; member < kChatMembers; ++member) {
      all.Spawn("pop", [&, member](Context& own) { Consume(own, *client, member); });
    }
    all.Wait();
    client->Close(ctx);
  });
}

Result<void> Chats::SetUp(Context& ctx, client::ClientInstance& client) {
  const BrokerAt master = cluster_.broker_at(broker_);
  RMQ_TRY(client::CreateTopic(
      ctx, client, master.address,
      {.attributes = {{"+message.type", "LITE"},
                      {"+dedup.window", fmt::format("{}h", kChatWindow.count())}},
       .read_queue_nums = 1,
       .topic_name = kChatsTopic,
       .write_queue_nums = 1}));
  const LeaseLedger::Moment began = ledger_.Now();
  RMQ_TRY(client::CreateGroup(
      ctx, client, master.address,
      {.attributes = {{"+lite.bind.topic", kChatsTopic}}, .group_name = ChatGroup().name}));
  ledger_.Configured(ChatGroup(), began);
  return {};
}

// --- the sender ---

void Chats::Send(Context& ctx, client::ClientInstance& client) {
  sim::Draws& draws = sim_.draws();
  while (!finishing_) {
    const nanoseconds pause = DrawPause(draws, "chats: pause", sim::kNoObject, kMeanTimeToChat);
    const uint64_t chat = draws.Draw("chats: chat", sim::kNoObject, kChatCount);
    const uint64_t back = draws.Draw("chats: repeats", sim::kNoObject, 100);
    const bool happens = DrawHappens(draws, "chats: sends");
    if (!ctx.SleepFor(pause).has_value()) return;
    if (!happens || finishing_) continue;
    if (back > 0 && back <= std::min<uint64_t>(lines_.size(), 25)) {
      Line& earlier = lines_[lines_.size() - back];
      if (earlier.acked.has_value()) static_cast<void>(SendLine(ctx, client, earlier));
      continue;
    }
    lines_.push_back({.id = fmt::format("chat#{}", lines_.size()), .lite_topic = ChatName(chat)});
    Line& line = lines_.back();
    ledger_.SendBegan(line.id, line.lite_topic, /*for_all=*/true);
    for (int i = 0; i < kChatAttempts && !SendLine(ctx, client, line).has_value(); ++i) {
      // A failover may have undone topic and group.
      if (ctx.SleepFor(kChatPause).has_value()) static_cast<void>(SetUp(ctx, client));
    }
  }
}

// ORACLE-96.
Result<void> Chats::SendLine(Context& ctx, client::ClientInstance& client, Line& line) {
  const LeaseLedger::Moment began = ledger_.Now();
  RMQ_TRY(const auto answer, SendToQueue(ctx, client, cluster_.broker_at(broker_), kChatsTopic, 0,
                                         line.id, LiteProperties(line.id, line.lite_topic)));
  const std::string place =
      fmt::format("{}, {} of the log", answer.queue_offset,
                  wire::OffsetMessageId::Parse(answer.msg_id).value().physical_offset.value);
  if (!line.acked.has_value()) {
    line.acked = began;
    line.place = place;
    ledger_.SendAcked(line.id, began);
  } else if (place != line.place && !MayBeStoredTwice(line.id) &&
             !oracle_.MayHaveLostSince(broker_name_, line.acked->cuts, line.id)) {
    oracle_.Report(
        "I2", fmt::format("a repeat of {} is answered with {}, and its first send with {}", line.id,
                          place, line.place));
  }
  return {};
}

// DEDUP-4: a new master learns the recent sends from what it can read, by its wall clock.
bool Chats::MayBeStoredTwice(const MessageId& id) const {
  const auto could_not_read = [&](int node) {
    return cluster_.ReadHasFailed(node) || cluster_.DiskIsDamaged(node);
  };
  return oracle_.IsDamaged(id) || oracle_.HasExpired(id, kChatsTopic) ||
         oracle_.IsMetadataDamaged(broker_name_, kChatsTopic) ||
         std::ranges::any_of(cluster_.NodesOf(broker_), could_not_read) ||
         cluster_.ClockDoubt(broker_, Tick{}) > kChatWindow / 2;
}

// --- the members ---

void Chats::Consume(Context& ctx, client::ClientInstance& client, uint64_t member) {
  // As Apache's clients, it repeats its set now and then.
  for (int round = 0; ctx.Check().has_value(); ++round) {
    Result<void> done = round % 10 == 0 ? Subscribe(ctx, client, member) : Result<void>();
    if (done.has_value()) done = PopAndAck(ctx, client, member);
    if (!done.has_value()) static_cast<void>(ctx.SleepFor(kChatPause));
  }
}

// Each has some lite topics of its own. The others go to either, to both or to nobody for a while.
Result<void> Chats::Subscribe(Context& ctx, client::ClientInstance& client, uint64_t member) {
  const uint64_t bits = sim_.draws().Draw("chats: subscribes", member, 1 << kChatCount);
  wire::LiteSubscriptionRequest change{.action = wire::LiteAction::kCompleteAdd,
                                       .client_id = ChatMemberId(member),
                                       .group = ChatGroup().name,
                                       .topic = kChatsTopic};
  for (uint64_t chat = 0; chat < kChatCount; ++chat) {
    if (finishing_ || chat == member || (bits >> chat & 1) == 1) {
      change.lite_topic_set.insert(ChatName(chat));
    }
  }
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kLiteSubscriptionCtl);
  request.body = Bytes::Copy(wire::ToJson(wire::LiteSubscriptionCtlRequestBody{{change}}));
  return Tell(ctx, client, cluster_.broker_at(broker_), std::move(request));
}

Result<void> Chats::PopAndAck(Context& ctx, client::ClientInstance& client, uint64_t member) {
  const LeaseLedger::Group group = ChatGroup();
  const BrokerAt master = cluster_.broker_at(broker_);
  const wire::PopLiteMessageRequestHeader pop{.client_id = ChatMemberId(member),
                                              .consumer_group = group.name,
                                              .topic = kChatsTopic,
                                              .invisible_time = kChatLease.count(),
                                              .poll_time = kChatPoll.count()};
  const LeaseLedger::Moment began = ledger_.Now();
  RMQ_TRY(const auto answer, client.Call(ctx, master.address,
                                         wire::MakeRequest(wire::RequestCode::kPopLiteMessage, pop),
                                         kChatPoll + seconds(3)));
  RMQ_TRY(auto messages, client::ReadPopAnswer({.topic = kChatsTopic}, master.name, answer));
  std::vector<LeaseLedger::Delivery> deliveries;
  for (auto& [message, handle] : messages) {
    handle.lite_topic = message->properties.Find(wire::kPropertyLiteTopic).value_or("");
    deliveries.push_back({.id = std::string(message->body.text()),
                          .offset = handle.offset,
                          .pop_time = handle.pop_time,
                          .earlier_attempts = message->reconsume_times});
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} pops {}: {}", pop.client_id,
            deliveries.back().id, handle.ToString());
  }
  ledger_.Popped(group, deliveries, began, kChatLease);
  for (size_t i = 0; i < messages.size(); ++i) {
    if (sim_.draws().Draw("chats: handling", member, 20) == 19 && !finishing_) break;
    const LeaseLedger::Moment ack_began = ledger_.Now();
    ledger_.AckBegan(group, deliveries[i]);
    RMQ_TRY(Tell(ctx, client, cluster_.broker_at(broker_),
                 client::MakeAck(group.name, kChatsTopic, messages[i].handle)));
    ledger_.Acked(group, deliveries[i], ack_began);
  }
  return {};
}

// --- checks in a healed cluster ---

// ORACLE-96.
Result<void> Chats::CheckStoredOnce(Context& ctx, client::ClientInstance& client) {
  RMQ_TRY(const auto ids, FetchBodies(ctx, client, cluster_.broker_at(broker_), kChatsTopic));
  std::set<MessageId> seen;
  for (const MessageId& id : ids) {
    if (seen.insert(id).second || MayBeStoredTwice(id)) continue;
    oracle_.Report("I2", fmt::format("{} is stored twice at {}", id, broker_name_));
  }
  return {};
}

void Chats::CheckAll(Context& ctx) {
  WithClient(ctx, sim_, cluster_.name_server_list(), "chat-checker", [&](auto& client) {
    static_cast<void>(WithRetries(ctx, [&] { return SetUp(ctx, client); }));
    const auto unfinished = [&]() -> std::string {
      const auto info = Ask<wire::LiteGroupInfo>(
          ctx, client, cluster_.broker_at(broker_), wire::RequestCode::kGetLiteGroupInfo,
          wire::GetLiteGroupInfoRequestHeader{.group = ChatGroup().name, .top_k = 1});
      if (!info.has_value()) return info.error().ToString();
      if (info->total_lag_count > 0) return "chatters stay behind: " + wire::ToJson(*info);
      if (const auto read = CheckStoredOnce(ctx, client); !read.has_value()) {
        return read.error().ToString();
      }
      return ledger_.Unfinished(ChatGroup(), cluster_.NamesInLogs());
    };
    // Both members have subscribed to all by then.
    static_cast<void>(ctx.SleepFor(11 * (kChatPoll + kChatPause)));
    const std::string fault = WaitUntilFine(ctx, kChatsAreDone, unfinished, seconds(3));
    if (!fault.empty()) oracle_.Report("I6", fault);
    person_.Kill();
  });
}

void Chats::CheckStaysDone(Context& ctx) {
  if (!cluster_.disks_are_whole() || lines_.empty()) return;
  WithClient(ctx, sim_, cluster_.name_server_list(), "chat-checker", [&](auto& client) {
    // The ledger and SendLine judge the answers.
    const auto ask = [&]() -> Result<void> {
      RMQ_TRY(Subscribe(ctx, client, 0));
      RMQ_TRY(PopAndAck(ctx, client, 0));
      return lines_.back().acked.has_value() ? SendLine(ctx, client, lines_.back())
                                             : Result<void>();
    };
    static_cast<void>(WithRetries(ctx, ask));
  });
}

}  // namespace rmq::simtest
