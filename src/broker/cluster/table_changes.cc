#include "broker/cluster/table_changes.h"

#include <fmt/format.h>

#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "broker/tables/undo.h"
#include "runtime/log_event.h"
#include "wire/light_queues.h"

namespace rmq::broker {
namespace {

// Producers wait 3 s for an answer.
constexpr seconds kPublishTimeout{1};
constexpr seconds kPauseAfterFailedPurge{1};

}  // namespace

Result<void> OperatorChange::Commit(Context& ctx, std::vector<TableChange> changes) {
  RMQ_TRY(Write(ctx, std::move(changes)));
  Publish(ctx);
  return {};
}

Result<void> OperatorChange::Write(Context& ctx, std::vector<TableChange> changes) {
  RMQ_BUGGIFY_PAUSE(ctx, "broker: an operator's change is slow");
  RMQ_ASSERT(guard_.has_value());
  RMQ_ASSERT(!changes.empty());
  Metadata& metadata = owner_.metadata_;
  needs_saving_ |= changes.size() > 1 || changes.front().table != &metadata.catalog();
  return MetadataLog::Await(ctx, metadata.log().Begin(std::move(changes), Flush::kSync));
}

Result<void> OperatorChange::DeleteTopic(Context& ctx, const std::string& topic,
                                         std::vector<TableChange> beside) {
  RMQ_ASSERT(guard_.has_value());
  Metadata& metadata = owner_.metadata_;
  Topics& topics = metadata.topics();
  needs_saving_ = true;
  // RECOVER-1. A deletion that is repeated finds nothing to keep.
  std::string way_back;
  if (topics.Find(topic) != nullptr || !owner_.store_.Queues(topic).empty()) {
    RecoveryEntry removal = RemovalOf(metadata, wire::kDeletedTopicKind, topic);
    way_back = fmt::format("Its {} messages can be recovered by the id {} until they expire",
                           removal.message_count, removal.id);
    beside.push_back(metadata.recoveries().Adding(std::move(removal)));
  }
  topics.BeginDeletion(topic);
  beside.push_back(topics.Encode({.remove = {topic}}));
  beside.push_back(metadata.cursors().Encode({.remove_topic = topic}));
  // LITE-9: its lite topics are hidden at once, and expire later.
  if (!owner_.store_.LightQueues(wire::LiteQueueName(topic, ""), "", 1).empty()) {
    beside.push_back(metadata.floors().Encode({.topics = {topic}}));
  }
  const MetadataLog::Outcome outcome = metadata.log().Begin(
      std::move(beside), Flush::kSync,
      [&topics, &log = owner_.self_.runtime.log(), topic, way_back](const Result<void>& deleted) {
        topics.EndDeletion(topic);
        if (!deleted.has_value() || way_back.empty()) return;
        RMQ_LOG_EVENT(log, kInfo, "broker", "broker.topic-deleted", "topic {} was deleted. {}",
                      topic, way_back);
      });
  RMQ_TRY(MetadataLog::Await(ctx, outcome));
  return PurgeDeletedTopics(ctx);
}

Result<void> OperatorChange::PurgeDeletedTopics(Context& ctx) {
  RMQ_ASSERT(guard_.has_value());
  Topics& topics = owner_.metadata_.topics();
  while (!topics.unpurged().empty()) {
    const std::string topic = *topics.unpurged().begin();
    RMQ_SIM_ASSERT(topics.Find(topic) == nullptr);  // META-9: queues go only after their topic.
    RMQ_TRY(owner_.store_.DeleteTopic(ctx, topic));
    topics.MarkPurged(topic);
  }
  return {};
}

void OperatorChange::Publish(Context& ctx) {
  guard_.reset();
  if (needs_saving_) owner_.metadata_.SaveIfDue(ctx);
  // A registration on its way would bring a deleted topic back to a NameServer that forgets it
  // next.
  owner_.AwaitSlavesAndNameServers(ctx);
}

Result<OperatorChange> TableChanges::Begin(Context& ctx) {
  Result<runtime::Mutex::Guard> guard = metadata_.LockChanges(ctx);
  if (guard.has_value()) return OperatorChange(*this, *std::move(guard));
  return Fail(ErrorCode::kUnavailable, "an earlier change is not committed yet; try again");
}

void TableChanges::PurgeLeftovers(Context& ctx) {
  Topics& topics = metadata_.topics();
  for (;;) {
    while (topics.unpurged().empty()) {
      if (!topics.changed().Wait(ctx).has_value()) return;
    }
    const auto purge = [&]() -> Result<void> {
      RMQ_TRY(OperatorChange change, Begin(ctx));
      RMQ_SOMETIMES("broker: a deletion is finished later", !topics.unpurged().empty());
      return change.PurgeDeletedTopics(ctx);
    };
    if (!purge().has_value() && !ctx.SleepFor(kPauseAfterFailedPurge).has_value()) return;
  }
}

void TableChanges::AfterNewTopics(UniqueFunction<void()> answer) {
  if (self_.requests.closed()) {
    answer();
    return;
  }
  self_.runtime.executor().Spawn(self_.requests, "announce topic",
                                 [this, answer = std::move(answer)](Context& ctx) mutable {
                                   const auto committed = [&] {
                                     Context timed = ctx.WithTimeout(kPublishTimeout);
                                     return metadata_.log().AwaitProposed(timed).has_value();
                                   };
                                   if (committed()) AwaitSlavesAndNameServers(ctx);
                                   answer();
                                 });
}

void TableChanges::AwaitSlavesAndNameServers(Context& ctx) {
  const wire::DataVersion version = metadata_.topics().data_version();
  Context timed = ctx.WithTimeout(kPublishTimeout);
  replication_.AwaitSlaves(timed, metadata_.log().applied_offset());
  announcements_.Wait(ctx, version);
}

}  // namespace rmq::broker
