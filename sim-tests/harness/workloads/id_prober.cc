#include "harness/workloads/id_prober.h"

#include <fmt/format.h>

#include "client/admin/admin_messages.h"
#include "harness/checkers/same_message.h"
#include "harness/occasions.h"
#include "runtime/gate.h"
#include "wire/message_id.h"

namespace rmq::simtest {
namespace {

constexpr const char* kViewedTopic = "viewed";
constexpr const char* kViewingGroup = "viewer";
constexpr seconds kMeanViewPause{2};
constexpr seconds kSecondViewAfter{1};

}  // namespace

void IdProber::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) {
    const auto client = MakeAdminClient(cluster_, runtime);
    sim::Draws& draws = cluster_.sim().draws();
    while (ctx.SleepFor(DrawPause(draws, "ids: pause", 0, kMeanViewPause)).has_value()) {
      const auto broker = static_cast<int>(draws.Draw("ids: broker", 0, cluster_.broker_count()));
      if (DrawHappens(draws, "ids: happens")) static_cast<void>(RunRound(ctx, *client, broker));
    }
    client->Close(ctx);
  });
}

Result<void> IdProber::RunRound(Context& ctx, client::ClientInstance& client, int broker) {
  ++round_count_;
  RMQ_TRY(const Tenure tenure, ConfirmMaster(ctx, client, cluster_, broker));
  const BrokerAt master = cluster_.node_at(tenure.node);
  RMQ_TRY(SetTopicVersion(ctx, client, master, kViewedTopic, 1));
  // The record of this change waits for a sync. A message behind it may be answered earlier.
  Result<void> viewed;
  runtime::TaskGroup both(ctx);
  both.Spawn("change", [&](Context& own) {
    static_cast<void>(SetGroupVersion(own, client, master, kViewingGroup, round_count_));
  });
  both.Spawn("view", [&](Context& own) { viewed = SendAndView(own, client, tenure); });
  both.Wait();
  return viewed;
}

Result<void> IdProber::SendAndView(Context& ctx, client::ClientInstance& client,
                                   const Tenure& tenure) {
  const BrokerAt master = cluster_.node_at(tenure.node);
  const MessageId id = fmt::format("view#{}", round_count_);
  RMQ_TRY(const auto sent,
          SendToQueue(ctx, client, master, 0, oracle_.messages().Make(id, kViewedTopic)));
  const int64_t offset = wire::OffsetMessageId::Parse(sent.msg_id).value().physical_offset.value;
  const auto first = client::ViewMessage(ctx, client, kViewedTopic, sent.msg_id);
  if (first.has_value()) CheckSameMessage(**first, "found by its offset id", oracle_);
  // If the disk has failed, its error follows the offset (BROKER-25).
  const std::string unknown = fmt::format("can not find message by the offset, {}", offset);
  if (first.has_value() || !first.error().message().ends_with(unknown)) return {};

  // The message may be lost or expired. It is neither if the same master has it later.
  RMQ_TRY(ctx.SleepFor(kSecondViewAfter));
  RMQ_TRY(const auto second, client::ViewMessage(ctx, client, kViewedTopic, sent.msg_id));
  RMQ_TRY(ConfirmTenure(ctx, client, cluster_, tenure));
  if (IdOf(second->body) != id) return {};
  oracle_.Report("I3", fmt::format("{} has acked a message with id {}, and finds it only later",
                                   master.name, sent.msg_id));
  return {};
}

}  // namespace rmq::simtest
