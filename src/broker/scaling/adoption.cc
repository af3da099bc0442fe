#include "broker/scaling/adoption.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "base/parse_integer.h"
#include "broker/consume/offset_values.h"
#include "broker/deferred/later_copy.h"
#include "broker/intake/timed_message.h"
#include "store/timer/timer_record.h"
#include "wire/base64.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr size_t kSeedJsonSize = 32;  // of one queue

// What tells the copy of a moved message from all other records of its topic. `record` has the
// copy's properties.
std::string AdoptedIdentity(const wire::StoredMessage& record) {
  const wire::PropertiesView properties(record.properties);
  return fmt::format("{} {} {}", properties.Find(wire::kPropertyRealTopic).value_or(""),
                     properties.Find(wire::kPropertyTimerOutMs).value_or(""),
                     store::ExactName(record));
}

// The copies for one topic of the store, by their identities.
struct Arrivals {
  std::map<std::string, size_t> places;  // in the request
  std::set<std::string> keys;
};

}  // namespace

Answer Adoption::SeedOffsets(Context& ctx, Request& request) {
  RMQ_TRY(const auto body, request.DecodeJson<wire::OffsetSeeds>());
  for (const wire::OffsetSeeds::Seed& seed : body.seeds) {
    RMQ_TRY(wire::ValidateTopic(seed.topic));
    RMQ_TRY(wire::ValidateGroup(seed.group));
    if (seed.queue_count < 0 || seed.queue_count > kMaxQueuesOfTopic) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("topic {} can't have {} queues", seed.topic, seed.queue_count));
    }
  }
  for (auto seed = body.seeds.begin(); seed != body.seeds.end();) {
    RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
    RMQ_TRY(change.PurgeDeletedTopics(ctx));
    OffsetTable table;
    for (size_t size = 0; seed != body.seeds.end() && size < metadata_.log().max_change_size() / 2;
         ++seed) {
      QueueOffsets offsets;
      for (int32_t id = 0; id < seed->queue_count; ++id) {
        if (metadata_.cursors().Find(seed->group, seed->topic, id) != nullptr) continue;
        offsets[id] = store_.MinOffset(seed->topic, id).value_or(QueueOffset{}).value;
      }
      if (offsets.empty()) continue;
      size += seed->topic.size() + seed->group.size() + ((offsets.size() + 1) * kSeedJsonSize);
      table[OffsetKey(seed->topic, seed->group)] = std::move(offsets);
    }
    if (table.empty()) break;
    NoteOffsetValues(request, metadata_.cursors(), table);
    RMQ_TRY(change.Commit(ctx, {metadata_.cursors().Encode({.set = std::move(table)})}));
  }
  return request.Ok();
}

Result<store::MessageToStore> Adoption::CopyOf(const wire::StoredMessage& original,
                                               int64_t due_ms) {
  const bool waits = original.topic == wire::kTimerTopic || original.topic == wire::kScheduleTopic;
  if (waits ? due_ms <= 0 : !wire::IsDlqTopic(original.topic)) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("a message of topic {} can't be moved", original.topic));
  }
  if (waits && !self_.config.timer_wheel_enable) {
    return Fail(ErrorCode::kInvalidArgument, "timerWheelEnable is false");
  }
  // It names no original: that would count as the delivery of a record of this log (TIMER-31).
  store::MessageToStore copy = UnlinkedCopy(original, self_.store_host);
  if (waits) {
    RMQ_TRY(const store::MessageToStore revealed, Revealed(original, self_.store_host));
    copy.topic = revealed.topic;
    copy.queue_id = revealed.queue_id;
  }
  RMQ_TRY(wire::ValidateTopic(copy.topic));
  const wire::TopicConfig* topic = wire::IsRetryOrDlqTopic(copy.topic)
                                       ? &metadata_.topics().CreateForGroup(copy.topic, 1, false)
                                       : metadata_.topics().Find(copy.topic);
  if (topic == nullptr || topic->read_queue_nums == 0 || wire::IsSendForbidden(copy.topic)) {
    return Fail(ErrorCode::kNotFound, fmt::format("topic {} has no queue here", copy.topic));
  }
  copy.queue_id = waits ? copy.queue_id % topic->read_queue_nums : 0;

  wire::Properties properties = wire::Properties::Parse(copy.properties);
  const std::string_view moved = properties.Find(store::kPropertyMovedTimes).value_or("0");
  const int32_t times = ParseLeadingInteger<int32_t>(moved).value_or(0);
  properties.Set(store::kPropertyMovedTimes, fmt::to_string(int64_t{times} + 1));
  copy.properties = properties.ToString();
  if (waits) HideAgainUntil(copy, WallTime{due_ms}, self_.config);
  return copy;
}

Answer Adoption::AdoptMessages(Context& ctx, Request& request) {
  RMQ_TRY(const auto body, request.DecodeJson<wire::MovableMessages>());
  RMQ_TRY(const auto turn, batches_.Settle(ctx));
  if (metadata_.topics().drain().draining) {
    return Fail(ErrorCode::kUnavailable, self_.config.broker_name + " is being drained itself");
  }
  std::vector<store::MessageToStore> copies;
  std::map<std::string, Arrivals> topics;
  for (const wire::MovableMessage& message : body.messages) {
    const std::string record = wire::FromBase64(message.record).value_or("");
    RMQ_TRY(wire::StoredMessage original,
            wire::DecodeStoredMessage(AsBytes(record), {.verify_crc = true}));
    RMQ_TRY(store::MessageToStore copy, CopyOf(original, message.due_ms));
    Arrivals& arrivals = topics[copy.topic];
    original.properties = copy.properties;
    arrivals.places.try_emplace(AdoptedIdentity(original), copies.size());
    arrivals.keys.emplace(
        wire::PropertiesView(copy.properties).Find(wire::kPropertyUniqKey).value_or(""));
    copies.push_back(std::move(copy));
  }
  std::set<size_t> lacking;
  for (auto& [topic, arrivals] : topics) {
    RMQ_TRY(VisitByUniqueKeys(ctx, store_, topic, 0, arrivals.keys, CommitLogOffset{},
                              [&](const wire::StoredMessage& found, const Bytes& /*record*/) {
                                arrivals.places.erase(AdoptedIdentity(found));
                              }));
    for (const auto& [identity, place] : arrivals.places) lacking.insert(place);
  }
  std::vector<store::MessageToStore> batch;
  batch.reserve(lacking.size());
  for (const size_t place : lacking) batch.push_back(std::move(copies[place]));
  RMQ_TRY(batches_.Store(ctx, std::move(batch)));
  // An earlier attempt may have stored copies without syncing them.
  if (lacking.size() < copies.size()) RMQ_TRY(store_.Sync(ctx));
  RMQ_TRY(metadata_.log().AwaitProposed(ctx));
  return request.Ok();
}

}  // namespace rmq::broker
