#include "broker/admin/store_admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "store/first_behind.h"
#include "wire/admin_headers.h"
#include "wire/client_bodies.h"
#include "wire/inspection.h"
#include "wire/stats_bodies.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

// A terabyte of messages has a billion.
constexpr int64_t kMostUnitsShown = 10'000;
constexpr size_t kMostFilesShown = 100;

// One that does not exist yet is empty. A file that expires meanwhile is left out.
Result<wire::InspectedDirectory> InspectDirectory(Context& ctx, runtime::FileSystem& files,
                                                  std::string kind, std::string path) {
  wire::InspectedDirectory seen{.kind = std::move(kind), .path = std::move(path)};
  const auto directory = files.OpenDirectory(ctx, seen.path, false);
  if (!directory.has_value() && directory.error().code() == ErrorCode::kNotFound) return seen;
  if (!directory.has_value()) return Fail(directory.error());
  RMQ_TRY(auto entries, (*directory)->List(ctx));
  std::erase_if(entries, [](const runtime::DirectoryEntry& entry) { return entry.is_directory; });
  seen.file_count = std::ssize(entries);
  for (size_t i = entries.size() - std::min(entries.size(), kMostFilesShown); i < entries.size();
       ++i) {
    const auto file = (*directory)->Open(ctx, entries[i].name, runtime::OpenMode::kRead);
    if (!file.has_value() && file.error().code() == ErrorCode::kNotFound) continue;
    if (!file.has_value()) return Fail(file.error());
    RMQ_TRY(const uint64_t size, (*file)->Size(ctx));
    seen.files.push_back({entries[i].name, static_cast<int64_t>(size)});
  }
  return seen;
}

}  // namespace

Answer StoreAdmin::CleanExpiredQueues(Context& ctx, Request& request) {
  const Topics& topics = metadata_.topics();
  // A queue that is written to keeps its offsets (BROKER-ADMIN-14).
  const auto in_use = [&](std::string_view topic, int32_t queue_id) {
    const wire::TopicConfig* config = topics.Find(topic);
    if (config == nullptr) return topic == store::kMetadataTopic;
    return queue_id < std::max(config->write_queue_nums, topics.ReadableQueueCount(*config)) ||
           topics.IsSystem(topic);
  };
  const Result<int> removed =
      store_.CleanExpiredQueues(ctx, in_use, [&](std::string_view topic, int32_t queue_id) {
        metadata_.cursors().BeginAnew(topic, queue_id);
      });
  RMQ_TRY(metadata_.FlushOffsets(ctx));
  RMQ_TRY(metadata_.Save(ctx));
  RMQ_TRY(removed);
  return request.Ok();
}

Answer StoreAdmin::CleanUnusedTopics(Context& ctx, Request& request) {
  for (const std::string& topic : store_.Topics()) {
    if (metadata_.topics().Find(topic) != nullptr || metadata_.topics().IsSystem(topic)) continue;
    if (metadata_.topics().IsLightQueue(topic)) continue;
    RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
    if (metadata_.topics().IsKnown(topic)) continue;  // A send has made it meanwhile.
    RMQ_TRY(change.DeleteTopic(ctx, topic, {}));
    change.Publish(ctx);
  }
  return request.Ok();
}

Answer StoreAdmin::DeleteExpiredCommitLog(Request& request) {
  store_.DeleteExpired();
  return request.Ok();
}

// BROKER-ADMIN-17.
Answer StoreAdmin::ReadConsumeQueue(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::QueryConsumeQueueRequestHeader>());
  if (!store_.MaxOffset(header.topic, header.queue_id).has_value()) {
    return request.Refuse(ResponseCode::kSystemError,
                          fmt::format("{}@{} is not exist!", header.queue_id, header.topic));
  }
  RMQ_TRY(const QueueOffset max, store::CommittedEnd(ctx, store_, header.topic, header.queue_id));
  const QueueOffset min = store_.MinOffset(header.topic, header.queue_id).value_or(QueueOffset{});
  wire::QueryConsumeQueueResponseBody body;
  body.min_queue_index = min.value;
  body.max_queue_index = max.value;
  if (!header.consumer_group.empty()) {
    const ConsumerGroup* group = metadata_.clients().FindConsumers(header.consumer_group);
    if (group != nullptr && group->subscriptions.contains(header.topic)) {
      body.subscription_data = group->subscriptions.find(header.topic)->second;
    } else {
      body.filter_data = fmt::format("{}@{} is not online!", header.consumer_group, header.topic);
    }
  }
  const QueueOffset begin = std::max(min, std::min(max, QueueOffset{header.index}));
  const QueueOffset end =
      std::min(max, begin + std::clamp<int64_t>(header.count, 0, kMostUnitsShown));
  for (QueueOffset at = begin; at < end; at = at + 1) {
    auto unit = store_.UnitAt(ctx, header.topic, header.queue_id, at);
    if (!unit.has_value()) {
      if (unit.error().code() != ErrorCode::kNotFound) return Fail(std::move(unit).error());
      unit = store::ConsumeQueueUnit::Hole();
    }
    body.queue_data.push_back({.physic_offset = unit->offset.value,
                               .physic_size = unit->size,
                               .tags_code = unit->tags_code});
  }
  return request.OkWithJson(body);
}

Answer StoreAdmin::InspectStore(Context& ctx, Request& request) {
  const store::StoreStats stats = store_.Stats();
  wire::InspectedStore seen{.min = stats.min_offset.value,
                            .written = stats.written_offset.value,
                            .flushed = stats.flushed_offset.value,
                            .readable = stats.readable_offset.value,
                            .indexed = stats.indexed_offset.value};
  const std::string& root = self_.config.store_root;
  const std::string& log = self_.config.store_commit_log_path;
  std::vector<std::pair<std::string, std::string>> paths = {
      {"commitlog", log.empty() ? root + "/commitlog" : log}, {"index", root + "/index"}};
  // The path is made of a queue that the store has, never of the request's text.
  const wire::ExtFields& fields = request.command().ext_fields;
  for (const store::QueueInfo& queue : store_.Queues(fields.Find("topic").value_or(""))) {
    if (fields.Find("queueId") != fmt::to_string(queue.queue_id)) continue;
    paths.emplace_back("consumequeue",
                       fmt::format("{}/consumequeue/{}/{}", root, queue.topic, queue.queue_id));
  }
  for (const auto& [kind, path] : paths) {
    RMQ_TRY(seen.directories.emplace_back(),
            InspectDirectory(ctx, self_.runtime.files(), kind, path));
  }
  wire::RemotingCommand response = request.OkWithJson(seen);
  response.ext_fields.Set(wire::kInspectField, wire::kInspectStore);
  return response;
}

// HA-33.
Answer StoreAdmin::ReplicationAddress(Request& request) {
  return request.OkWith(
      wire::ExchangeHaInfoResponseHeader{.master_ha_address = replication_.ha_address(),
                                         .master_address = self_.address(),
                                         .own_broker_id = self_.role.broker_id});
}

// Nobody is slowed down: tools show that there is no table.
Answer StoreAdmin::ColdReaders(Request& request) {
  return request.Ok();
}

}  // namespace rmq::broker
