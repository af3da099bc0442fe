#include "harness/workloads/admin_changes.h"

#include <fmt/format.h>

#include "client/consumer/push_consumer.h"
#include "harness/occasions.h"
#include "harness/retry.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kMeanTimeToAdminChange{400};
constexpr uint64_t kChangesPerReset = 16;
constexpr microseconds kLatestResetOfChange{4000};
constexpr uint64_t kMostMessagesBack = 4;
// Enough for a delivery, and for the 100 ms in which traces leave (CLIENT-92).
constexpr seconds kTracesHaveLeft{1};

enum class NameServerCall : uint8_t { kPut, kDelete, kSetting, kWipe };
constexpr std::array kNameServerCalls = {NameServerCall::kPut,     NameServerCall::kPut,
                                         NameServerCall::kPut,     NameServerCall::kDelete,
                                         NameServerCall::kDelete,  NameServerCall::kSetting,
                                         NameServerCall::kSetting, NameServerCall::kWipe};

}  // namespace

AdminChanges::AdminChanges(Cluster& cluster)
    : cluster_(cluster), sim_(cluster.sim()), program_(sim_, "admin-changes"), topics_(cluster) {
  for (int server = 0; server < cluster.name_server_count(); ++server) {
    name_servers_.emplace_back(cluster, server);
  }
}

void AdminChanges::Run(Context& ctx) {
  program_.Start([this](Context& main, runtime::Runtime& runtime) {
    runtime::TaskGroup workers(main);
    for (size_t server = 0; server < name_servers_.size(); ++server) {
      workers.Spawn("change",
                    [&, server](Context& own) { WorkAtNameServer(own, runtime, server); });
    }
    WorkAtBrokers(main, runtime);
    workers.Wait();
    has_checked_ = true;
  });
  (void)ctx.SleepUntil(kNever);
  phase_ = Phase::kHealing;
}

bool AdminChanges::AwaitOccasion(Context& ctx, uint64_t worker) {
  return ctx.SleepFor(DrawPause(sim_.draws(), "changes: pause", worker, kMeanTimeToAdminChange))
             .has_value() &&
         phase_ != Phase::kChecking;
}

void AdminChanges::PerhapsResetConnections(uint64_t worker) {
  sim::Draws& draws = sim_.draws();
  const bool resets = draws.Draw("changes: reset", worker, kChangesPerReset) == 1;
  const microseconds delay(
      draws.Draw("changes: reset after", worker, kLatestResetOfChange.count()));
  if (!resets || phase_ != Phase::kStorm) return;
  sim_.scheduler().After(delay, [this] {
    for (int node = 0; node < cluster_.node_count(); ++node) {
      sim_.ResetConnections(program_.machine(), cluster_.broker_machine(node));
    }
    for (int server = 0; server < cluster_.name_server_count(); ++server) {
      sim_.ResetConnections(program_.machine(), cluster_.name_server_machine(server));
    }
  });
}

template <typename Check>
void AdminChanges::Demand(Context& ctx, const char* invariant, Check check) {
  const Result<void> fine = WithRetries(ctx, check);
  if (!fine.has_value()) cluster_.oracle().Report(invariant, std::string(fine.error().message()));
}

void AdminChanges::WorkAtNameServer(Context& ctx, runtime::Runtime& runtime, size_t server) {
  NameServerChanges& changes = name_servers_[server];
  const auto client =
      client::ClientInstance::Create(runtime, {.name_servers = changes.address(),
                                               .instance_name = fmt::format("ns-{}", server),
                                               .credentials = cluster_.credentials()})
          .value();
  sim::Draws& draws = sim_.draws();
  // In the storm any call may fail. The next occasion goes on.
  while (AwaitOccasion(ctx, server)) {
    const NameServerCall call =
        kNameServerCalls[draws.Draw("changes: call", server, kNameServerCalls.size())];
    const bool happens = DrawHappens(draws, "changes: happens", server);
    PerhapsResetConnections(server);
    (void)changes.Restore(ctx, *client);
    if (!happens || phase_ != Phase::kStorm) continue;
    if (call == NameServerCall::kPut) (void)changes.PutKey(ctx, *client);
    if (call == NameServerCall::kDelete) (void)changes.DeleteKey(ctx, *client);
    if (call == NameServerCall::kSetting) (void)changes.ChangeSetting(ctx, *client);
    if (call == NameServerCall::kWipe) (void)changes.Wipe(ctx, *client);
  }
  Demand(ctx, "I15", [&] { return changes.PutKey(ctx, *client); });
  Demand(ctx, "I14", [&] { return changes.ChangeSetting(ctx, *client); });
  Demand(ctx, "I14", [&] { return changes.CheckWipeLasts(ctx, *client); });
  client->Close(ctx);
}

void AdminChanges::WorkAtBrokers(Context& ctx, runtime::Runtime& runtime) {
  const auto client =
      client::ClientInstance::Create(runtime, {.name_servers = cluster_.name_server_list(),
                                               .route_interval = seconds(5),
                                               .trace_topic = TopicChanges::kTraceTopic,
                                               .credentials = cluster_.credentials()})
          .value();
  const auto producer = client::Producer::Create(*client, {.group = "traced-senders"}).value();
  client::PushConsumerOptions options;
  options.group = TopicChanges::kReaders;
  options.from = wire::ConsumeFromWhere::kFirstOffset;
  const auto listener = [this](Context&, std::span<const client::MessagePtr> messages,
                               client::ConsumeContext&) {
    for (const client::MessagePtr& message : messages) topics_.NoteHandled(message->msg_id);
    return client::ConsumeResult::kSuccess;
  };
  const auto consumer = client::PushConsumer::Create(*client, options, listener).value();
  consumer->Subscribe(TopicChanges::kTopic, "*").value();
  (void)consumer->Start(ctx);

  sim::Draws& draws = sim_.draws();
  const uint64_t worker = name_servers_.size();
  while (AwaitOccasion(ctx, worker)) {
    const bool makes_topic = draws.Draw("changes: call", worker, 4) == 1;
    const auto broker =
        static_cast<int>(draws.Draw("changes: broker", worker, cluster_.broker_count()));
    const auto back = static_cast<int64_t>(draws.Draw("changes: back", worker, kMostMessagesBack));
    const bool happens = DrawHappens(draws, "changes: happens", worker);
    PerhapsResetConnections(worker);
    if (!happens || phase_ != Phase::kStorm) continue;
    if (makes_topic) {
      (void)topics_.MakeAndDeleteTopic(ctx, *client);
    } else {
      (void)topics_.GatherLastTraces(ctx, *client);
      (void)topics_.SendAndReset(ctx, *client, *producer, broker, back);
    }
  }
  Demand(ctx, "I14", [&] { return CheckTopicIsMadeEverywhere(ctx, *client); });
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    Demand(ctx, "I15", [&] { return CheckTracesArrive(ctx, *client, *producer, broker); });
  }
  consumer->Close(ctx);
  producer->Close(ctx);
  client->Close(ctx);
}

Result<void> AdminChanges::CheckTopicIsMadeEverywhere(Context& ctx,
                                                      client::ClientInstance& client) {
  RMQ_TRY(const int holders, topics_.MakeAndDeleteTopic(ctx, client));
  if (holders == cluster_.broker_count()) return {};
  return Fail(ErrorCode::kUnavailable,
              fmt::format("only {} masters have a topic that was made in the cluster", holders));
}

Result<void> AdminChanges::CheckTracesArrive(Context& ctx, client::ClientInstance& client,
                                             client::Producer& producer, int broker) {
  using enum client::TraceType;
  RMQ_TRY(topics_.SendAndReset(ctx, client, producer, broker, /*messages_back=*/0));
  RMQ_TRY(ctx.SleepFor(kTracesHaveLeft));
  RMQ_TRY(const auto types, topics_.GatherLastTraces(ctx, client));
  if (types == std::set{kPub, kSubBefore, kSubAfter}) return {};
  // Any broker may hold the traces.
  for (int holder = 0; holder < cluster_.broker_count(); ++holder) {
    if (cluster_.IndexIsDamaged(Cluster::BrokerName(holder))) return {};
  }
  return Fail(ErrorCode::kUnavailable,
              fmt::format("a message of {} has {} of its three kinds of traces",
                          Cluster::BrokerName(broker), types.size()));
}

void AdminChanges::CheckAndKill(Context& ctx, nanoseconds at_most) {
  phase_ = Phase::kChecking;
  const std::string fault = WaitUntilFine(ctx, at_most, [this] {
    return std::string(has_checked_ ? "" : "an operator's changes do not end in a healed world");
  });
  if (!fault.empty()) cluster_.oracle().Report("I15", fault);
  program_.Kill();
}

void AdminChanges::CheckAll(Context& ctx) {
  for (NameServerChanges& changes : name_servers_) {
    WithClient(ctx, sim_, changes.address(), "key-checker", [&](client::ClientInstance& client) {
      Demand(ctx, "I15", [&] { return changes.CheckKeys(ctx, client); });
      Demand(ctx, "I14", [&] { return topics_.CheckRoutes(ctx, client); });
    });
  }
}

}  // namespace rmq::simtest
