#include "harness/workloads/offset_prober.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/admin.h"
#include "harness/occasions.h"
#include "runtime/gate.h"
#include "wire/offset_headers.h"

namespace rmq::simtest {
namespace {

constexpr const char* kProbedTopic = "probed";
constexpr const char* kCommittingGroup = "committer";
// In each round the master commits a message. So many rounds prove that it could replicate for a
// second.
constexpr milliseconds kRoundPause{334};
constexpr size_t kRoundsOfASecond = 3;
// A drawn number from 1 to the first one is a reset, by so many messages.
constexpr uint64_t kFarthestReset = 4;
constexpr uint64_t kResetOdds = 3 * kFarthestReset;

MessageQueue ProbedQueue(int broker) {
  return {.topic = kProbedTopic, .broker_name = Cluster::BrokerName(broker), .queue_id = 0};
}

std::string ResetGroup(int number) {
  return fmt::format("reset-{}", number);
}

ChangeLedger::Item OffsetItem(int broker, int number) {
  return {.broker = Cluster::BrokerName(broker),
          .name = "the offset of group " + ResetGroup(number),
          .is_offset = true};
}

}  // namespace

OffsetProber::OffsetProber(Cluster& cluster, Oracle& oracle)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      ledger_(oracle),
      person_(sim_, "offset-prober"),
      probed_(cluster.broker_count()) {}

void OffsetProber::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) {
    const auto client = MakeAdminClient(cluster_, runtime);
    runtime::TaskGroup brokers(ctx);
    for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
      brokers.Spawn("probe", [&, broker](Context& own) { Work(own, *client, broker); });
    }
    brokers.Wait();
    client->Close(ctx);
  });
}

void OffsetProber::Work(Context& ctx, client::ClientInstance& client, int broker) {
  while (ctx.SleepFor(kRoundPause).has_value()) {
    const uint64_t reset = sim_.draws().Draw("offsets: reset", broker, kResetOdds);
    const bool happens = DrawHappens(sim_.draws(), "offsets: happens", broker);
    const bool resets = reset >= 1 && reset <= kFarthestReset;
    if (!happens || (!resets && !cluster_.shape(broker).elects())) continue;
    if (!RunRound(ctx, client, broker, resets ? reset : 0).has_value())
      probed_[broker].shown.clear();
  }
}

// Sends a message, and commits the offset behind it. `reset`: 0, or how far back another group is
// reset from there.
Result<void> OffsetProber::RunRound(Context& ctx, client::ClientInstance& client, int broker,
                                    uint64_t reset) {
  Probed& probed = probed_[broker];
  RMQ_TRY(const Tenure tenure, Look(ctx, client, broker));
  const BrokerAt master = cluster_.node_at(tenure.node);
  // After a failed round both are made again: a failover may have lost them.
  if (!std::exchange(probed.is_set_up, false)) {
    RMQ_TRY(SetTopicVersion(ctx, client, master, kProbedTopic, 1));
    RMQ_TRY(SetGroupVersion(ctx, client, master, kCommittingGroup, 1));
  }
  RMQ_TRY(const auto sent, SendToQueue(ctx, client, master, kProbedTopic, 0, "probe"));
  const int64_t offset = sent.queue_offset;
  RMQ_TRY(client::UpdateConsumerOffset(ctx, client, master.address, kCommittingGroup,
                                       ProbedQueue(broker), {offset + 1}));
  probed.is_set_up = true;
  if (reset == 0) return {};
  return Reset(ctx, client, broker, std::max<int64_t>(offset + 1 - static_cast<int64_t>(reset), 0));
}

Result<void> OffsetProber::Reset(Context& ctx, client::ClientInstance& client, int broker,
                                 int64_t offset) {
  const BrokerAt master = cluster_.broker_at(broker);
  const int number = probed_[broker].reset_group_count - 1;
  RMQ_TRY(SetGroupVersion(ctx, client, master, ResetGroup(number), 1));
  const Tick began = sim_.Now();
  ledger_.ChangeBegan(OffsetItem(broker, number), offset);
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "resets {} of {} to {}", ResetGroup(number),
          master.name, offset);
  // The one request of client::ResetQueueOffset that matters, which first reads all settings.
  const Result<void> done =
      Tell(ctx, client, master,
           wire::MakeRequest(wire::RequestCode::kInvokeBrokerToResetOffset,
                             wire::ResetOffsetRequestHeader{.group = ResetGroup(number),
                                                            .topic = kProbedTopic,
                                                            .queue_id = 0,
                                                            .offset = offset}));
  if (done.has_value()) {
    ledger_.ChangeAcked(OffsetItem(broker, number), {began, sim_.Now()});
  } else {
    ++probed_[broker].reset_group_count;
  }
  return done;
}

Result<Tenure> OffsetProber::Look(Context& ctx, client::ClientInstance& client, int broker) {
  const Tick began = sim_.Now();
  RMQ_TRY(const Tenure tenure, ConfirmMaster(ctx, client, cluster_, broker));
  RMQ_TRY(const auto table, FetchCommitted(ctx, client, cluster_.node_at(tenure.node)));
  RMQ_TRY(ConfirmTenure(ctx, client, cluster_, tenure));
  const auto offset_of = [&](const std::string& group) {
    const auto found = table.find({group, ProbedQueue(broker)});
    return found == table.end() ? ChangeLedger::Value() : found->second;
  };
  Probed& probed = probed_[broker];
  for (int i = 0; i < probed.reset_group_count; ++i) {
    ledger_.Seen(OffsetItem(broker, i), offset_of(ResetGroup(i)), {began, sim_.Now()});
  }
  if (!cluster_.shape(broker).elects()) return tenure;

  // ORACLE-49.
  const int64_t committed = offset_of(kCommittingGroup).value_or(-1);
  // ORACLE-88.
  if (oracle_.MayBeUndone(Cluster::BrokerName(broker),
                          {std::exchange(probed.last_look, began), sim_.Now()})) {
    probed.durable = -1;
    probed.shown.clear();
  }
  if (committed < probed.durable) {
    oracle_.Report("I5", fmt::format("{} shows offset {} of group {}, though {} had been committed "
                                     "for a second",
                                     Cluster::BrokerName(broker), committed, kCommittingGroup,
                                     std::exchange(probed.durable, committed)));
  }
  if (std::exchange(probed.tenure, tenure) != tenure) probed.shown.clear();
  probed.shown.push_back(committed);
  if (probed.shown.size() > kRoundsOfASecond + 1) {
    probed.durable = probed.shown.front();
    probed.shown.pop_front();
  }
  return tenure;
}

void OffsetProber::CheckAll(Context& ctx) {
  AskEachBroker(ctx, cluster_, oracle_, "offset-prober",
                [&](client::ClientInstance& client, int broker) -> Result<void> {
                  probed_[broker].shown.clear();  // These are no rounds.
                  RMQ_TRY(Look(ctx, client, broker));
                  return {};
                });
}

}  // namespace rmq::simtest
