#include "broker/tables/undo.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/tables/backlog.h"
#include "store/floors.h"
#include "store/kept/extracts.h"
#include "store/replicated_log.h"

namespace rmq::broker {
namespace {

// A group may have offsets in millions of lite topics.
constexpr size_t kMostTopicsOfUndo = 10'000;

// Members that broadcast keep their offsets themselves.
std::set<std::string> GroupsWithPositions(Metadata& metadata, const std::string& topic) {
  std::set<std::string> groups = Consumers(metadata).Of(topic);
  for (const auto& [group, offsets] : metadata.cursors().OfTopic(topic)) groups.emplace(group);
  std::erase_if(groups, [&](const std::string& group) {
    const ConsumerGroup* online = metadata.clients().FindConsumers(group);
    return group == kDrainGroup ||
           (online != nullptr && online->message_model == wire::MessageModel::kBroadcasting);
  });
  return groups;
}

CommitLogOffset BeginOfTopic(store::MessageStore& store, const std::string& topic) {
  // A recovery reads only the log, so it has to say that kept messages are missing.
  const bool has_kept = store.extracts().choice().topics.contains(topic);
  const CommitLogOffset begin =
      std::max(has_kept ? CommitLogOffset{} : store.MinCommitLogOffset(), store.floors().Of(topic));
  const store::ReplicatedLog::LastDeletions deletions = store.log().last_deletions();
  const auto deletion = deletions.find(topic);
  return deletion == deletions.end() ? begin : std::max(begin, CommitLogOffset{deletion->second});
}

}  // namespace

int64_t FirstUnconsumed(Metadata& metadata, std::string_view group, std::string_view topic,
                        int32_t queue_id) {
  const store::MessageStore& store = metadata.store();
  const store::QueueInfo queue{.topic = std::string(topic),
                               .queue_id = queue_id,
                               .min = store.MinOffset(topic, queue_id).value_or(QueueOffset{}),
                               .max = store.MaxOffset(topic, queue_id).value_or(QueueOffset{})};
  return BacklogIn(metadata, group, queue).first.value;
}

RecoveryEntry RemovalOf(Metadata& metadata, std::string_view kind, const std::string& topic) {
  const std::vector<store::QueueInfo> queues = metadata.store().Queues(topic);
  // CLEAN_UNUSED_TOPIC deletes the queues of topics that have no settings.
  const int32_t queue_count =
      queues.empty() ? 1 : std::min(queues.back().queue_id, kMaxQueuesOfTopic - 1) + 1;
  const wire::TopicConfig assumed{
      .read_queue_nums = queue_count, .topic_name = topic, .write_queue_nums = queue_count};
  const wire::TopicConfig* settings = metadata.topics().Find(topic);
  RecoveryEntry entry{
      .id = metadata.recoveries().NewId(kind == wire::kDeletedTopicKind ? "deleted" : "purged"),
      .kind = std::string(kind),
      .topic = topic,
      .settings = settings == nullptr ? assumed : *settings,
      .from = BeginOfTopic(metadata.store(), topic).value};
  for (const store::QueueInfo& queue : queues) entry.message_count += queue.max - queue.min;
  for (const std::string& group : GroupsWithPositions(metadata, topic)) {
    QueueOffsets& offsets = entry.offsets[OffsetKey(topic, group)];
    offsets[0] = 0;  // The entry names the group even if the topic has had no message.
    for (const store::QueueInfo& queue : queues) {
      offsets[queue.queue_id] = BacklogIn(metadata, group, queue).first.value;
    }
  }
  return entry;
}

RecoveryEntry UndoOf(Metadata& metadata, std::string_view group, const OffsetTable& replacing) {
  RecoveryEntry entry{.id = metadata.recoveries().NewId("offsets"),
                      .kind = std::string(wire::kChangedOffsetsKind),
                      .group = std::string(group)};
  if (replacing.size() == 1) entry.topic = TopicOfKey(replacing.begin()->first);
  for (const auto& [key, queues] : replacing) {
    if (entry.offsets.size() == kMostTopicsOfUndo) {
      entry.notes.push_back(fmt::format("Only the offsets in {} of {} topics were kept.",
                                        kMostTopicsOfUndo, replacing.size()));
      break;
    }
    for (const auto& [queue_id, offset] : queues) {
      entry.offsets[key][queue_id] = FirstUnconsumed(metadata, group, TopicOfKey(key), queue_id);
    }
  }
  return entry;
}

// The entry gets records of its own, because one record may delete many groups.
void KeepOffsetsOfGroup(Metadata& metadata, const std::string& group) {
  const OffsetTable offsets =
      metadata.cursors().Clone(group, group, "").replace.value_or(OffsetTable());
  if (offsets.empty()) return;
  metadata.log().Propose({metadata.recoveries().Adding(UndoOf(metadata, group, offsets))},
                         Flush::kAsMessages, nullptr);
}

std::string UndoIdOf(Metadata& metadata, std::string_view group, CommitLogOffset behind) {
  std::string newest;
  for (const auto& [id, entry] : metadata.recoveries().all()) {
    if (entry.group != group || entry.until < behind.value) continue;
    newest = id;
    behind = CommitLogOffset{entry.until};
  }
  return newest;
}

wire::RemotingCommand WithUndoId(wire::RemotingCommand response, std::string_view id) {
  if (!id.empty()) response.ext_fields.Set(wire::kUndoIdField, id);
  return response;
}

}  // namespace rmq::broker
