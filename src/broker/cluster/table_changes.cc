#include "broker/cluster/table_changes.h"

#include <utility>

#include "base/marks.h"
#include "broker/cluster/replication.h"
#include "broker/tables/metadata.h"

namespace rmq::broker {
namespace {

// Producers wait 3 s for an answer.
constexpr seconds kPatienceWithOthers{1};
constexpr seconds kPauseAfterFailedPurge{1};

void AwaitSlavesAndNameServers(Context& ctx, BrokerParts& parts) {
  const wire::DataVersion version = parts.topics.data_version();
  Context timed = ctx.WithTimeout(kPatienceWithOthers);
  parts.replication.AwaitSlaves(timed, parts.metadata.log().applied_offset());
  parts.announcements.Wait(ctx, version);
}

}  // namespace

Result<OperatorChange> OperatorChange::Begin(Context& ctx, BrokerParts& parts) {
  Result<runtime::Mutex::Guard> guard = parts.metadata.LockChanges(ctx);
  if (guard.has_value()) return OperatorChange(parts, *std::move(guard));
  return Fail(ErrorCode::kUnavailable, "an earlier change is not committed yet; try again");
}

Result<void> OperatorChange::Commit(Context& ctx, std::vector<TableChange> changes) {
  RMQ_TRY(MetadataLog::Await(ctx, parts_.metadata.log().Begin(std::move(changes), Flush::kSync)));
  Publish(ctx);
  return {};
}

Result<void> OperatorChange::DeleteTopic(Context& ctx, const std::string& topic) {
  Topics& topics = parts_.topics;
  const auto outcome = std::make_shared<runtime::Future<Result<void>>>();
  topics.BeginDeletion(topic);
  parts_.metadata.log().Propose(
      {topics.Encode({.remove = {topic}}), parts_.offsets.Encode({.remove_topic = topic})},
      Flush::kSync, [&topics, topic, outcome](const Result<void>& done) {
        topics.EndDeletion(topic);
        outcome->Set(done);
      });
  RMQ_TRY(MetadataLog::Await(ctx, outcome));
  RMQ_TRY(PurgeDeletedTopics(ctx, parts_));
  // A registration that is on its way would bring it back to a NameServer that forgets it next.
  Publish(ctx);
  return {};
}

void OperatorChange::Publish(Context& ctx) {
  guard_.reset();
  parts_.metadata.TrySave(ctx);
  AwaitSlavesAndNameServers(ctx, parts_);
}

Result<void> PurgeDeletedTopics(Context& ctx, BrokerParts& parts) {
  while (!parts.topics.unpurged().empty()) {
    const std::string topic = *parts.topics.unpurged().begin();
    parts.recovered_ends.TopicDeleted(topic, ctx.Now(), parts.now());
    RMQ_TRY(parts.recovered_ends.Save(ctx));
    RMQ_TRY(parts.store.DeleteTopic(ctx, topic));
    parts.topics.MarkPurged(topic);
  }
  return {};
}

void PurgeLeftovers(Context& ctx, BrokerParts& parts) {
  for (;;) {
    while (parts.topics.unpurged().empty()) {
      if (!parts.topics.changed().Wait(ctx).has_value()) return;
    }
    const auto purge = [&]() -> Result<void> {
      RMQ_TRY(const OperatorChange change, OperatorChange::Begin(ctx, parts));
      RMQ_SOMETIMES("broker: a deletion is finished later", !parts.topics.unpurged().empty());
      return PurgeDeletedTopics(ctx, parts);
    };
    if (!purge().has_value() && !ctx.SleepFor(kPauseAfterFailedPurge).has_value()) return;
  }
}

void AwaitNewTopics(Context& ctx, BrokerParts& parts) {
  {
    Context timed = ctx.WithTimeout(kPatienceWithOthers);
    if (!parts.metadata.log().AwaitProposed(timed).has_value()) return;
  }
  AwaitSlavesAndNameServers(ctx, parts);
}

}  // namespace rmq::broker
