#include "broker/recovery/saved_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/parse_integer.h"
#include "broker/catalog/entries.h"
#include "broker/cluster/replication.h"
#include "broker/deferred/later_copy.h"
#include "broker/intake/timed_message.h"
#include "broker/intake/waiting_message.h"
#include "store/timer/timer_record.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

// The messages are views of `page`.
Result<std::vector<wire::StoredMessage>> DecodeSavedPage(const ha::SavedPage& page) {
  std::vector<wire::StoredMessage> records;
  for (Slice rest = page.records.view(); !rest.empty();) {
    RMQ_TRY(const wire::StoredMessage record, wire::DecodeStoredMessage(rest));
    rest = rest.subspan(record.total_size);
    records.push_back(record);
  }
  return records;
}

std::string_view SavedProperty(const wire::StoredMessage& record, std::string_view name) {
  return wire::PropertiesView(record.properties).Find(name).value_or("");
}

std::string_view DestinationOf(const wire::StoredMessage& record) {
  return HoldsWaitingMessages(record.topic) ? RealTopicOf(record) : record.topic;
}

// Empty unless `record` is a mark that recalls a timed message.
std::string_view RecalledBy(const wire::StoredMessage& record) {
  if (record.topic != wire::kTimerTopic) return {};
  return SavedProperty(record, wire::kPropertyTimerDelUniqKey);
}

// It stays the same while a message moves from a waiting topic to its own.
std::string SavedIdentity(const wire::StoredMessage& record) {
  return fmt::format("{} {}", DestinationOf(record), store::ExactName(record));
}

}  // namespace

Result<std::string_view> SavedRecovery::Work(Context& ctx, RecoveryProgress& progress) {
  RMQ_TRY(FindSource(ctx));
  SavedRecords& saved = saved_.has_value() ? *saved_ : saved_.emplace(CommitLogOffset{range_.from});
  while (learnt_until_ < range_.size_bytes) {
    if (!is_running()) return wire::kRecoveryRunning;  // That progress has no effect any more.
    RMQ_TRY(const ha::SavedPage page, ReadPage(ctx, learnt_until_));
    RMQ_TRY(const Messages records, DecodeSavedPage(page));
    for (const wire::StoredMessage& record : records) saved.Learn(record);
    learnt_until_ = page.next;
  }
  if (progress.next >= range_.size_bytes) return wire::kRecoveryDone;
  RMQ_TRY(const ha::SavedPage page, ReadPage(ctx, progress.next));
  if (page.corrupt_bytes > 0) {
    RMQ_TRY(Note(ctx, fmt::format("{} corrupt bytes behind position {} of the file were left out.",
                                  page.corrupt_bytes, progress.next)));
  }
  RMQ_TRY(const Messages records, DecodeSavedPage(page));
  RMQ_TRY(Deliver(ctx, saved, records, progress));
  progress.next = page.next;
  return wire::kRecoveryRunning;
}

Result<void> SavedRecovery::FindSource(Context& ctx) {
  if (source_.has_value()) return {};
  for (ha::SavedInGroup::Copy& copy : replication_.ListSaved(ctx).copies) {
    if (copy.range.id != entry().id) continue;
    range_ = copy.range;
    source_ = std::move(copy);
    return {};
  }
  return Fail(ErrorCode::kUnavailable, "no member that responds has these saved records");
}

Result<ha::SavedPage> SavedRecovery::ReadPage(Context& ctx, int64_t position) {
  if (!source_.has_value()) return Fail(ErrorCode::kUnavailable, "the saved records are not found");
  Result<ha::SavedPage> page = replication_.ReadSaved(ctx, *source_, position);
  if (page.has_value() && page->next <= position) {
    page = Fail(ErrorCode::kCorruption, fmt::format("{} sends no saved records behind position {}",
                                                    source_->member, position));
  }
  if (!page.has_value()) source_.reset();
  return page;
}

Result<void> SavedRecovery::Deliver(Context& ctx, const SavedRecords& saved,
                                    const Messages& records, RecoveryProgress& progress) {
  Messages owed;
  for (const wire::StoredMessage& record : records) {
    if (!saved.IsOwed(record)) continue;
    RMQ_TRY(const bool is_settled, IsSettledByLog(ctx, saved, record));
    if (!is_settled) owed.push_back(record);
  }
  RMQ_TRY(RemoveKnown(ctx, owed));
  std::set<std::string> topics;
  for (const wire::StoredMessage& record : owed) topics.emplace(DestinationOf(record));
  for (const std::string& topic : topics) RMQ_TRY(ProvideTopic(ctx, saved, topic));
  std::vector<Copy> copies;
  for (const wire::StoredMessage& record : owed) {
    Result<store::MessageToStore> copy = CopyOf(record);
    if (!copy.has_value()) {
      RMQ_TRY(Note(ctx, fmt::format("A record was left out: {}.", copy.error().message())));
      continue;
    }
    copies.push_back(
        {.source = {record.physical_offset, record.queue_offset}, .message = *std::move(copy)});
  }
  return is_running() ? Store(ctx, std::move(copies), progress) : Result<void>();
}

// --- what the log has ---

Result<bool> SavedRecovery::IsSettledByLog(Context& ctx, const SavedRecords& saved,
                                           const wire::StoredMessage& record) {
  if (saved.HasEarlierOriginal(record)) {
    RMQ_TRY(const bool has_original, FollowOriginal(ctx, record));
    if (has_original) return true;
  }
  if (RecalledBy(record).empty() || DueTimeOf(record) > parts().self.now()) return false;
  const std::string_view key = SavedProperty(record, wire::kPropertyUniqKey);
  RMQ_TRY(const bool was_delivered, LogHasKey(ctx, RealTopicOf(record), key));
  if (was_delivered) {
    RMQ_TRY(Note(ctx, fmt::format("Message {} of topic {} had been recalled, and was delivered.",
                                  key, RealTopicOf(record))));
  }
  return true;
}

// False: `record` must be delivered, because the log does not have the waiting message from which
// it was made, or has given up its transaction.
Result<bool> SavedRecovery::FollowOriginal(Context& ctx, const wire::StoredMessage& record) {
  const Result<Bytes> found = parts().store.MessageAt(ctx, record.prepared_transaction_offset);
  if (!found.has_value()) {
    const ErrorCode code = found.error().code();
    if (code == ErrorCode::kNotFound || code == ErrorCode::kCorruption) return false;
    return Fail(found.error());
  }
  RMQ_TRY(const wire::StoredMessage original, wire::DecodeStoredMessage(found->view()));
  const std::string_view key = SavedProperty(record, wire::kPropertyUniqKey);
  if (!HoldsWaitingMessages(original.topic) || original.born_time != record.born_time ||
      SavedProperty(original, wire::kPropertyUniqKey) != key) {
    return false;
  }
  if (original.topic != wire::kTransHalfTopic || record.topic == wire::kTransCheckMaxTimeTopic) {
    return true;
  }
  RMQ_TRY(const bool is_committed, transactions_.CommitAgain(ctx, original));
  if (is_committed) return true;
  // No producer has decided otherwise, so the saved commit stands.
  RMQ_TRY(const bool was_given_up, LogHasKey(ctx, wire::kTransCheckMaxTimeTopic, key));
  if (was_given_up) return false;
  RMQ_TRY(Note(ctx, fmt::format("The transaction of message {} of topic {} had been committed, "
                                "and has since been rolled back.",
                                key, RealTopicOf(original))));
  return true;
}

Result<bool> SavedRecovery::LogHasKey(Context& ctx, std::string_view topic, std::string_view key) {
  if (topic.empty() || key.empty()) return false;
  bool found = false;
  RMQ_TRY(
      VisitByUniqueKeys(ctx, parts().store, topic, 0, {std::string(key)}, CommitLogOffset{},
                        [&](const auto& /*message*/, const Bytes& /*record*/) { found = true; }));
  return found;
}

// Another member may have had the same records, and a producer may have recalled a message since.
Result<void> SavedRecovery::RemoveKnown(Context& ctx, Messages& records) {
  std::map<std::pair<std::string, int32_t>, std::set<std::string>> keys;  // by topic and queue id
  for (const wire::StoredMessage& record : records) {
    const std::string key(SavedProperty(record, wire::kPropertyUniqKey));
    if (key.empty()) continue;
    keys[{std::string(record.topic), record.queue_id}].insert(key);
    if (!HoldsWaitingMessages(record.topic)) continue;
    keys[{std::string(wire::kTimerTopic), 0}].insert(key);
    const Result<store::MessageToStore> revealed = Revealed(record, parts().self.store_host);
    if (revealed.has_value()) keys[{revealed->topic, revealed->queue_id}].insert(key);
  }
  std::set<std::string> known;
  std::set<std::pair<std::string, int64_t>> recalled;  // with their times
  const auto learn = [&](const wire::StoredMessage& found, const Bytes& /*record*/) {
    // Store counts the copies that this recovery has made.
    if (SourceOfCopy(found, entry().id).has_value()) return;
    known.insert(SavedIdentity(found));
    if (!RecalledBy(found).empty()) recalled.emplace(RecalledBy(found), DueTimeOf(found).ms);
  };
  for (const auto& [queue, wanted] : keys) {
    RMQ_TRY(VisitByUniqueKeys(ctx, parts().store, queue.first, queue.second, wanted,
                              CommitLogOffset{range_.from}, learn));
  }
  std::erase_if(records, [&](const wire::StoredMessage& record) {
    const std::string key(SavedProperty(record, wire::kPropertyUniqKey));
    return known.contains(SavedIdentity(record)) ||
           (record.topic == wire::kTimerTopic && recalled.contains({key, DueTimeOf(record).ms}));
  });
  return {};
}

// --- the copies ---

Result<void> SavedRecovery::ProvideTopic(Context& ctx, const SavedRecords& saved,
                                         const std::string& topic) {
  Topics& topics = parts().metadata.topics();
  if (topics.IsKnown(topic) || topics.IsSystem(topic) || !wire::ValidateTopic(topic).has_value()) {
    return {};
  }
  // Parked messages come back only with their deletion.
  const RecoveryEntry* deletion = parts().metadata.recoveries().FindLastDeletion(topic);
  if (topics.StateOf(topic) != store::MessageStore::TopicState::kOpen && deletion != nullptr &&
      deletion->is_available()) {
    return Note(ctx, fmt::format("Topic {} is deleted. Its messages come back with {}.", topic,
                                 deletion->id));
  }
  const int32_t queues = saved.QueueCountOf(topic);
  if (wire::IsRetryOrDlqTopic(topic)) {
    topics.CreateForGroup(topic, queues, false);
    return parts().metadata.log().AwaitProposed(ctx);
  }
  const wire::TopicConfig assumed{
      .read_queue_nums = queues, .topic_name = topic, .write_queue_nums = queues};
  const wire::TopicConfig* settings = saved.FindTopic(topic);
  RMQ_TRY(Note(ctx, fmt::format("Topic {} was created for its messages.", topic)));
  return parts().catalog.CommitOwn(ctx, [&]() -> std::vector<CatalogEntry> {
    if (!is_running() || topics.IsKnown(topic)) return {};
    return {EntryOf(parts().self.config.broker_name, settings == nullptr ? assumed : *settings)};
  });
}

Result<store::MessageToStore> SavedRecovery::CopyOf(const wire::StoredMessage& record) const {
  const LocalBroker& self = parts().self;
  if (!RecalledBy(record).empty()) return UnlinkedCopy(record, self.store_host);
  RMQ_TRY(store::MessageToStore copy,
          HoldsWaitingMessages(record.topic)
              ? Revealed(record, self.store_host)
              : Result<store::MessageToStore>(UnlinkedCopy(record, self.store_host)));
  Unlink(copy);  // The original lies in another log.
  RMQ_TRY(wire::ValidateTopic(copy.topic));
  if (const wire::TopicConfig* topic = parts().metadata.topics().Find(copy.topic)) {
    FitIntoQueues(copy, *topic);
  }
  if (!HoldsWaitingMessages(record.topic) || record.topic == kParkedTopic) return copy;
  if (record.topic == wire::kTimerTopic || record.topic == wire::kScheduleTopic) {
    const WallTime due = DueTimeOf(record);
    if (due <= self.now()) return copy;
    if (self.config.timer_wheel_enable) {
      HideAgainUntil(copy, due, self.config);
      return copy;
    }
  }
  HideIn(copy, record.topic, record.queue_id);
  return copy;
}

WallTime SavedRecovery::DueTimeOf(const wire::StoredMessage& waiting) const {
  const BrokerConfig& config = parts().self.config;
  if (waiting.topic == wire::kTimerTopic) {
    const auto timer = store::ParseTimerRecord(waiting.properties);
    return WallTime{timer.has_value() ? timer->out.ms + config.timer_precision_ms : 0};
  }
  const auto promised = ParseLeadingInteger(SavedProperty(waiting, kPropertyDelayLevelMs));
  int64_t ms = promised.value_or(0);
  if (!promised.has_value()) {
    const auto levels = wire::ParseDelayLevels(config.message_delay_level);
    if (levels.has_value() && waiting.queue_id >= 0 && waiting.queue_id < std::ssize(*levels)) {
      ms = (*levels)[static_cast<size_t>(waiting.queue_id)].count();
    }
  }
  return WallTime{waiting.store_time.ms + ms};
}

}  // namespace rmq::broker
