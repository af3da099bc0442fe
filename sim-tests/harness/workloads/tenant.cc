#include "harness/workloads/tenant.h"

#include <fmt/format.h>

#include <utility>

#include "harness/checkers/queue_reader.h"
#include "harness/occasions.h"
#include "harness/retry.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kMeanPause{500};  // mean, between two things it does

}  // namespace

std::string Tenant::Room::topic() const {
  return topics == 0 ? "t" : fmt::format("t-{}", topics);
}

MessageQueue Tenant::Room::queue() const {
  return {.topic = topic(), .broker_name = Cluster::BrokerName(broker), .queue_id = 0};
}

Tenant::Tenant(Cluster& cluster, Oracle& oracle)
    : cluster_(cluster), sim_(cluster.sim()), oracle_(oracle), person_(sim_, "tenant") {
  for (int broker = 0; broker < cluster.broker_count(); ++broker) {
    rooms_.push_back({.broker = broker});
  }
}

void Tenant::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) { Work(ctx, runtime); });
}

void Tenant::Work(Context& ctx, runtime::Runtime& runtime) {
  auto client = MakeAdminClient(cluster_, runtime);
  auto producer = client::Producer::Create(*client, {.group = "tenant"});
  sim::Draws& draws = sim_.draws();
  for (;;) {
    const nanoseconds pause = DrawPause(draws, "tenant: pause", sim::kNoObject, kMeanPause);
    const bool comes = DrawHappens(draws, "tenant: comes");
    Room& room = rooms_[draws.Draw("tenant: where", sim::kNoObject, rooms_.size())];
    const bool deletes = draws.Draw("tenant: deletes", sim::kNoObject, 6) == 5;
    if (!ctx.SleepFor(pause).has_value()) break;
    if (!comes) continue;
    if (!room.exists) {
      (void)Make(ctx, *client, room);
    } else if (deletes) {
      Delete(ctx, *client, room);
    } else {
      Send(ctx, **producer, room);
    }
  }
  (*producer)->Close(ctx);
  client->Close(ctx);
}

Result<void> Tenant::Make(Context& ctx, client::ClientInstance& client, Room& room) {
  RMQ_TRY(SetTopicVersion(ctx, client, cluster_.broker_at(room.broker), room.topic(), 1));
  room.exists = true;
  return {};
}

// Bound to its queue, a message is not sent again unless it surely was not stored: no second copy
// can come after the topic has been deleted.
void Tenant::Send(Context& ctx, client::Producer& producer, Room& room) {
  const MessageId id = fmt::format("{}/{}#{}", room.queue().broker_name, room.topic(), room.sent++);
  const Tick began = sim_.Now();
  const int cuts = oracle_.cuts();
  const auto sent = producer.Send(ctx, oracle_.messages().Make(id, room.topic()),
                                  {.queue = room.queue(), .selector = {}, .timeout = {}});
  if (sent.has_value() && sent->status == client::SendStatus::kSendOk) {
    room.acked[id] = {.send = {began, sim_.Now()}, .cuts = cuts};
  }
}

// Until there is an answer, which may never come, nobody can tell what becomes of the topic.
void Tenant::Delete(Context& ctx, client::ClientInstance& client, Room& room) {
  Room next{.broker = room.broker, .topics = room.topics + 1, .sent = room.sent};
  Room emptied = std::exchange(room, std::move(next));
  const Tick began = sim_.Now();
  const BrokerAt master = cluster_.broker_at(emptied.broker);
  if (!DeleteTopic(ctx, client, master, emptied.topic()).has_value()) return;
  for (const auto& [id, send] : std::exchange(emptied.acked, {})) {
    emptied.deleted[id] = {began, sim_.Now()};
  }
  emptied.exists = false;
  room = std::move(emptied);
}

std::unique_ptr<client::ClientInstance> Tenant::MakeClient() {
  return MakeAdminClient(cluster_, sim_.runtime(), "tenant");
}

void Tenant::MoveOut(Context& ctx) {
  const auto client = MakeClient();
  for (Room& room : rooms_) {
    if (room.exists) Delete(ctx, *client, room);
  }
  client->Close(ctx);
}

void Tenant::CheckAll(Context& ctx) {
  const auto client = MakeClient();
  auto reader = client::PullConsumer::Create(*client, {.group = "tenant"});
  for (Room& room : rooms_) {
    if (room.acked.empty() && room.deleted.empty()) continue;
    const auto found = WithRetries(ctx, [&]() -> Result<std::set<MessageId>> {
      const bool may_be_lost = oracle_.MayBeUndone(room.queue().broker_name, {Tick{}, sim_.Now()});
      if (!room.exists || may_be_lost) RMQ_TRY(Make(ctx, *client, room));
      RMQ_TRY(const auto messages, ReadMessages(ctx, **reader, room.queue()));
      std::set<MessageId> ids;
      for (const client::MessagePtr& message : messages) {
        ids.insert(CheckSameMessage(*message, "pulled", oracle_));
      }
      return ids;
    });
    if (found.has_value()) {
      Check(room, *found);
    } else {
      oracle_.Report("I15", fmt::format("{} can't be read: {}", ToString(room.queue()),
                                        found.error().ToString()));
    }
  }
  (*reader)->Close(ctx);
  client->Close(ctx);
}

void Tenant::Check(const Room& room, const std::set<MessageId>& found) {
  const std::string broker = Cluster::BrokerName(room.broker);
  for (const auto& [id, deletion] : room.deleted) {
    if (!found.contains(id) || oracle_.MayBeUndone(broker, deletion)) continue;
    oracle_.Report("I3", fmt::format("{} is there again, whose topic was deleted", id));
  }
  const bool waits_for_replicas = cluster_.shape(room.broker).waits_for_all();
  for (const auto& [id, acked] : room.acked) {
    if (found.contains(id) || oracle_.HasExpired(id, room.topic())) continue;
    if (oracle_.MayHaveLostSince(broker, acked.cuts, id)) continue;
    if (!waits_for_replicas && oracle_.MayBeUndone(broker, acked.send)) continue;
    oracle_.Report("I1", fmt::format("{} was acked since its topic was made and is not there", id));
  }
}

}  // namespace rmq::simtest
