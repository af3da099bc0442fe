#include "harness/workloads/newsroom.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/admin/admin.h"
#include "harness/checkers/same_message.h"
#include "harness/cluster/proxies.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "harness/workloads/admin_reads.h"
#include "harness/workloads/news_readers.h"

namespace rmq::simtest {
namespace {

struct NewsGroup {
  const char* name;
  void (*read)(Context&, const NewsReader&);
};
constexpr auto kNewsGroups = std::to_array<NewsGroup>({{"news-push", ReadByPush},
                                                       {"news-subscription", ReadBySubscription},
                                                       {"news-assignment", ReadByAssignment},
                                                       {"news-pull", ReadByPull},
                                                       {"news-receipt", ReadByReceipt}});
constexpr const char* kGrpcNewsGroup = "news-grpc";

// As many as a send gives to a topic that a failover has undone.
constexpr int32_t kNewsQueues = 4;
// No message becomes a dead letter by its attempts.
constexpr int kNewsAttempts = 1000;
constexpr milliseconds kMeanTimeToNews{200};
constexpr seconds kMeanNewsroomLife{10};
constexpr uint64_t kStepsPerReset = 64;
constexpr microseconds kLatestReset{2000};

}  // namespace

Newsroom::Newsroom(Cluster& cluster, Oracle& oracle, const Fleet* proxies)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      proxies_(proxies),
      program_(sim_, "newsroom") {
  for (const NewsGroup& group : kNewsGroups) handled_[group.name];
  if (proxies_ != nullptr) handled_[kGrpcNewsGroup];
}

void Newsroom::Run(Context& ctx) {
  Start();
  while (ctx.SleepFor(DrawPause(sim_.draws(), "newsroom: life", sim::kNoObject, kMeanNewsroomLife))
             .has_value()) {
    program_.Kill();
    Start();
  }
  is_storm_ = false;
}

void Newsroom::Start() {
  program_.Start([this](Context& ctx, runtime::Runtime& runtime) { Work(ctx, runtime); });
}

void Newsroom::Work(Context& ctx, runtime::Runtime& runtime) {
  const auto client = MakeAdminClient(cluster_, runtime, "newsroom");
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    while (!set_up_.contains(broker) && !SetUp(ctx, *client, broker).has_value() &&
           ctx.SleepFor(kPauseAfterFailedRead).has_value()) {
    }
  }
  const auto reader_of = [&](const std::string& group) {
    return NewsReader{.client = *client,
                      .group = group,
                      .handle =
                          [this, group](const client::MessageExt& message, ClientProtocol by) {
                            handled_[group].insert(CheckSameMessage(message, "news", oracle_, by));
                          },
                      .before_step = [this] { PerhapsResetConnections(); },
                      .variant = [this, object = StableHash(group)](uint64_t count) -> uint64_t {
                        return is_storm_ ? sim_.draws().Draw("news: variant", object, count) : 0;
                      }};
  };
  runtime::TaskGroup all(ctx);
  for (const NewsGroup& group : kNewsGroups) {
    all.Spawn("read", [&, group](Context& own) { group.read(own, reader_of(group.name)); });
  }
  if constexpr (kBuildHasProxies) {
    if (proxies_ != nullptr) {
      all.Spawn("read", [&](Context& own) {
        ReadByGrpc(own, reader_of(kGrpcNewsGroup), *proxies_, cluster_.credentials());
      });
    }
  }
  all.Spawn("look", [&](Context& own) {
    MakeAdminReads(own, cluster_, *client, kNewsTopic, kNewsGroups.front().name);
  });
  Publish(ctx, *client);
  all.Wait();
  client->Close(ctx);
}

Result<void> Newsroom::MakeTopicAndGroups(Context& ctx, client::ClientInstance& client,
                                          int broker) {
  const BrokerAt master = cluster_.broker_at(broker);
  for (const auto& [group, handled] : handled_) {
    RMQ_TRY(SetGroupVersion(ctx, client, master, group, kNewsAttempts));
  }
  wire::TopicConfig topic;
  topic.topic_name = kNewsTopic;
  topic.read_queue_nums = topic.write_queue_nums = kNewsQueues;
  return client::CreateTopic(ctx, client, master.address, topic);
}

// Through a proxy a group without offsets may begin at the last message (POP-4).
Result<void> Newsroom::SetUp(Context& ctx, client::ClientInstance& client, int broker) {
  const Tick began = sim_.Now();
  RMQ_TRY(MakeTopicAndGroups(ctx, client, broker));
  const BrokerAt master = cluster_.broker_at(broker);
  for (int32_t queue_id = 0; proxies_ != nullptr && queue_id < kNewsQueues; ++queue_id) {
    RMQ_TRY(client::ResetQueueOffset(ctx, client, master.address, kGrpcNewsGroup,
                                     {kNewsTopic, master.name, queue_id}, QueueOffset{0}));
  }
  set_up_[broker] = {began, sim_.Now()};
  return {};
}

void Newsroom::Publish(Context& ctx, client::ClientInstance& client) {
  const auto producer = client::Producer::Create(client, {.group = "editors"}).value();
  runtime::TaskGroup sends(ctx);
  while (ctx.SleepFor(DrawPause(sim_.draws(), "news: pause", sim::kNoObject, kMeanTimeToNews))
             .has_value() &&
         is_storm_) {
    sends.Spawn("send", [&](Context& own) { SendOne(own, client, *producer); });
  }
  sends.Wait();
  producer->Close(ctx);
}

void Newsroom::SendOne(Context& ctx, client::ClientInstance& client, client::Producer& producer) {
  sim::Draws& draws = sim_.draws();
  const bool has_selector = draws.Draw("news: selector", sim::kNoObject, 2) == 1;
  const bool by_grpc = draws.Draw("news: by gRPC", sim::kNoObject, 2) == 1 && proxies_ != nullptr;
  const uint64_t place = draws.Draw("news: place", sim::kNoObject, 16);
  if (!DrawHappens(draws, "news: happens")) return;
  PerhapsResetConnections();
  const std::string key = has_selector ? "" : fmt::format("key-{}", place);
  if (by_grpc) return (void)SendThroughProxy(ctx, client.runtime(), place % proxies_->size(), key);
  const MessageId id = fmt::format("news#{}", sends_++);
  const client::Message message = oracle_.messages().Make(id, kNewsTopic, {.message_group = key});
  const int cuts_before = oracle_.cuts();
  std::optional<MessageQueue> selected;
  const client::QueueSelector select = [&](const std::vector<MessageQueue>& queues,
                                           const client::Message&) -> Result<size_t> {
    selected = queues[place % queues.size()];
    return place % queues.size();
  };
  const auto sent = producer.Send(ctx, message, {.selector = has_selector ? select : nullptr});
  if (!sent.has_value() || sent->status != client::SendStatus::kSendOk) return;
  acked_[id] = {.broker = Cluster::BrokerNamed(sent->queue.broker_name),
                .cuts_before = cuts_before};
  if (has_selector && sent->queue != selected) {
    oracle_.Report("I8", fmt::format("'{}' is in {}, which its selector has not chosen", id,
                                     ToString(sent->queue)));
  }
}

Result<void> Newsroom::SendThroughProxy(Context& ctx, runtime::Runtime& runtime, size_t proxy,
                                        const std::string& key) {
  if constexpr (kBuildHasProxies) {
    const MessageId id = fmt::format("news#{}", sends_++);
    const client::Message message = oracle_.messages().Make(
        id, kNewsTopic, {.message_group = key, .sent_by = ClientProtocol::kGrpc});
    const int cuts_before = oracle_.cuts();
    RMQ_TRY(
        SendNewsByGrpc(ctx, runtime, proxies_->address(proxy), cluster_.credentials(), message));
    acked_[id] = {.cuts_before = cuts_before};
  }
  return {};
}

// SWARM-62.
void Newsroom::PerhapsResetConnections() {
  sim::Draws& draws = sim_.draws();
  if (!is_storm_ || draws.Draw("news: reset", sim::kNoObject, kStepsPerReset) != 1) return;
  const microseconds delay(draws.Draw("news: reset after", sim::kNoObject, kLatestReset.count()));
  sim_.scheduler().After(delay, [this] {
    for (int node = 0; node < cluster_.node_count(); ++node) {
      sim_.ResetConnections(program_.machine(), cluster_.broker_machine(node));
    }
    for (size_t i = 0; proxies_ != nullptr && i < proxies_->size(); ++i) {
      sim_.ResetConnections(program_.machine(), proxies_->machine(i));
    }
  });
}

bool Newsroom::IsOwed(const std::string& group, const MessageId& id, const Article& article) const {
  if (oracle_.HasExpired(id, kNewsTopic)) return false;
  return std::ranges::none_of(set_up_, [&](const auto& entry) {
    const auto& [broker, set_up] = entry;
    if (article.broker.value_or(broker) != broker) return false;
    const std::string name = Cluster::BrokerName(broker);
    const bool may_lack_offsets =
        oracle_.MayBeUndone(name, set_up) || oracle_.IsMetadataDamaged(name, group);
    return oracle_.MayHaveLostSince(name, article.cuts_before, id) ||
           (group == kGrpcNewsGroup && may_lack_offsets);
  });
}

std::string Newsroom::DeliveryFault() const {
  for (const auto& [group, handled] : handled_) {
    for (const auto& [id, article] : acked_) {
      if (handled.contains(id) || !IsOwed(group, id, article)) continue;
      return fmt::format("group {} has not got '{}'", group, id);
    }
  }
  return {};
}

Result<void> Newsroom::CheckCommits(Context& ctx, client::ClientInstance& client, int broker) {
  const BrokerAt master = cluster_.broker_at(broker);
  RMQ_TRY(const auto queues, client::FetchTopicStats(ctx, client, master.address, kNewsTopic));
  RMQ_TRY(Oracle::CommittedOffsets committed, FetchCommitted(ctx, client, master));
  for (const auto& [queue, bounds] : queues.offset_table) {
    for (const auto& [group, handled] : handled_) {
      const int64_t offset = committed[{group, queue}];
      if (offset == bounds.max_offset || bounds.min_offset == bounds.max_offset) continue;
      return Fail(ErrorCode::kUnavailable,
                  fmt::format("the offset of group {} stays at {} in {}, which ends at {}", group,
                              offset, ToString(queue), bounds.max_offset));
    }
  }
  return {};
}

// The test process has no TLS, which a proxy may demand. So another process sends.
void Newsroom::CheckProxiesTakeNews(Context& ctx, nanoseconds at_most) {
  Bystander reporter(sim_, "reporter");
  std::string fault = "no proxy answers the reporter";
  reporter.Start([&](Context& own, runtime::Runtime& runtime) {
    for (size_t i = 0; i < proxies_->size(); ++i) {
      fault = fmt::format("proxy-{} takes no news", i);
      const Result<void> sent =
          WithRetries(own, [&] { return SendThroughProxy(own, runtime, i, {}); });
      if (sent.has_value()) continue;
      fault += ": " + sent.error().ToString();
      return;
    }
    fault.clear();
  });
  if (!WaitUntilFine(ctx, at_most, [&] { return fault; }).empty()) oracle_.Report("I15", fault);
  reporter.Kill();
}

void Newsroom::CheckAndKill(Context& ctx, nanoseconds at_most) {
  // A failover may have undone them.
  AskEachBroker(ctx, cluster_, oracle_, "editor", [&](client::ClientInstance& client, int broker) {
    return MakeTopicAndGroups(ctx, client, broker);
  });
  if (proxies_ != nullptr) CheckProxiesTakeNews(ctx, at_most);
  const std::string missing = WaitUntilFine(ctx, at_most, [&] { return DeliveryFault(); });
  if (!missing.empty()) oracle_.Report("I6", missing);
  const auto client = MakeAdminClient(cluster_, sim_.runtime(), "editor");
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    const std::string open = WaitUntilFine(ctx, at_most, [&] {
      const Result<void> checked = CheckCommits(ctx, *client, broker);
      return checked.has_value() ? std::string() : std::string(checked.error().message());
    });
    if (!open.empty()) oracle_.Report("I15", open);
  }
  client->Close(ctx);
  program_.Kill();
}

}  // namespace rmq::simtest
