#include "broker/admin/measures.h"

#include <map>

#include "base/text.h"
#include "broker/stats/storage_labels.h"
#include "runtime/steps.h"
#include "wire/mq_version.h"

namespace rmq::broker {
namespace {

using metrics::Family;

using metrics::Labels;
using metrics::TrueOrFalse;

// Adds the members to `counts`, by their labels.
void CountMembers(const Members& members, const std::string& more,
                  std::map<std::string, int64_t>& counts) {
  std::map<std::pair<wire::LanguageCode, int32_t>, int64_t> kinds;
  for (const auto& [id, channel] : members) ++kinds[{channel.language, channel.version}];
  for (const auto& [kind, count] : kinds) {
    counts[more + Labels({{"language", LowerCase(wire::LanguageCodeName(kind.first))},
                          {"protocol_type", "remoting"},
                          {"version", LowerCase(wire::MqVersionName(kind.second))}})] += count;
  }
}

// METRICS-6: a message that comes again, or is given up, has been counted before.
bool HasTraffic(const Topics& topics, std::string_view topic) {
  return !wire::IsRetryOrDlqTopic(topic) && topics.Find(topic) != nullptr;
}

}  // namespace

// Calls `visit(topic, read, labels)` for each topic that a group has read.
template <typename Visit>
Result<void> Measures::ForEachReader(Context& ctx, const Visit& visit) {
  return ForEachInSteps(ctx, traffic_.groups(), [&](const auto& group, auto& topics) {
    if (metadata_.groups().Find(group) == nullptr) return;
    for (const auto& [topic, read] : topics) {
      visit(topic, read,
            Labels({{"consumer_group", group},
                    {"is_system", TrueOrFalse(IsOfSystem(metadata_.topics(), topic, group))},
                    {"topic", topic}}));
    }
  });
}

bool IsOfSystem(const Topics& topics, std::string_view topic, std::string_view group) {
  return topics.IsSystem(topic) || wire::IsSystemGroup(group);
}

void Measures::MeasureTables(metrics::Page& page) {
  page.Gauge("rocketmq_broker_permission", "brokerPermission: 4 is reading, 2 writing, 6 both.")
      .Add(self_.config.broker_permission);
  page.Gauge("rocketmq_topic_number", "Topics.").Add(std::ssize(metadata_.topics().all()));
  page.Gauge("rocketmq_consumer_group_number", "Consumer groups.")
      .Add(std::ssize(metadata_.groups().all()));
}

void Measures::MeasureStore(Context& ctx, metrics::Page& page) {
  const auto add = [&](std::string_view name, std::string_view help, auto value) {
    page.Gauge(name, help).Add(static_cast<int64_t>(value), StorageLabels());
  };
  const store::StoreStats stats = store_.Stats();
  add("rocketmq_storage_flush_behind_bytes", "Log that is written and not synced.",
      stats.written_offset - stats.flushed_offset);
  add("rocketmq_storage_dispatch_behind_bytes", "Log that is written and not readable.",
      stats.dispatch_behind_bytes);
  add("rocketmq_storage_commit_log_bytes", "The size of the log.",
      stats.written_offset - stats.min_offset);
  add("rocketmq_storage_damaged_bytes", "Acknowledged log data that can't be read.",
      stats.damaged_bytes);
  page.Counter("rocketmq_storage_scrubbed_bytes_total", "Log that the scrubber has checked.")
      .Add(static_cast<int64_t>(stats.scrubbed_bytes));
  add("rocketmq_storage_full", "1 while messages are refused for a full disk.", stats.disk_full);
  if (const auto space = store_.Space(ctx); space.has_value()) {
    add("rocketmq_storage_size_bytes", "Space of the log's file system that is not available.",
        space->total_bytes - space->available_bytes);
    add("rocketmq_storage_capacity_bytes", "The size of the log's file system.",
        space->total_bytes);
  }
  if (const auto oldest = store_.EarliestStoreTime(ctx); oldest.has_value()) {
    add("rocketmq_storage_message_reserve_time_milliseconds", "The age of the oldest message.",
        std::max<int64_t>(self_.now().ms - oldest->ms, 0));
  }
}

Result<void> Measures::MeasureClients(Context& ctx, metrics::Page& page) {
  std::map<std::string, int64_t> counts;
  const auto add_counts = [&](Family& family) {
    for (const auto& [labels, count] : std::exchange(counts, {})) family.Add(count, labels);
  };
  RMQ_TRY(ForEachInSteps(
      ctx, metadata_.clients().producers(),
      [&](const auto&, const Members& members) { CountMembers(members, "", counts); }));
  add_counts(page.Gauge("rocketmq_producer_connections", "Members of producer groups."));

  Family& consumers = page.Gauge("rocketmq_consumer_connections", "Members of a consumer group.");
  return ForEachInSteps(
      ctx, metadata_.clients().consumers(), [&](const auto& name, const auto& group) {
        constexpr std::string_view kModes[] = {"pull", "push", "pop"};
        const std::string labels =
            Labels({{"consume_mode", kModes[static_cast<size_t>(group.consume_type)]},
                    {"consumer_group", name},
                    {"is_system", TrueOrFalse(wire::IsSystemGroup(name))}});
        CountMembers(group.members, labels + ",", counts);
        add_counts(consumers);
      });
}

Result<void> Measures::MeasureMessages(Context& ctx, metrics::Page& page) {
  Family& in = page.Counter("rocketmq_messages_in_total", "Messages stored for producers.");
  Family& bytes_in = page.Counter("rocketmq_throughput_in_total", "Their bytes, as stored.");
  Family& sizes = page.Distribution("rocketmq_message_size", "Bytes of a message, as stored.");
  RMQ_TRY(ForEachInSteps(ctx, traffic_.topics(), [&](const auto& topic, auto& stored) {
    if (!HasTraffic(metadata_.topics(), topic)) return;
    for (const auto& [type, histogram] : stored.sizes) {
      const std::string labels =
          Labels({{"is_system", TrueOrFalse(metadata_.topics().IsSystem(topic))},
                  {"message_type", LowerCase(NameOf(type))},
                  {"topic", topic}});
      in.Add(histogram.count(), labels);
      bytes_in.Add(histogram.sum, labels);
      sizes.Add(histogram, labels);
    }
  }));

  Family& out = page.Counter("rocketmq_messages_out_total", "Messages handed to a consumer group.");
  Family& bytes_out = page.Counter("rocketmq_throughput_out_total", "Their bytes, as stored.");
  return ForEachReader(ctx, [&](const auto& topic, auto& read, const std::string& labels) {
    if (!HasTraffic(metadata_.topics(), topic)) return;
    out.Add(read.traffic.messages.total(), labels);
    bytes_out.Add(read.traffic.bytes.total(), labels);
  });
}

// A series begins at 0: else Prometheus would not see the first dead letter as an increase.
Result<void> Measures::MeasureDeadLetters(Context& ctx, metrics::Page& page) {
  Family& dead = page.Counter("rocketmq_send_to_dlq_messages_total",
                              "Messages of a consumer group that were dead-lettered.");
  return ForEachReader(ctx, [&](const auto& topic, auto& read, const std::string& labels) {
    if (read.dead_letters > 0 || HasTraffic(metadata_.topics(), topic))
      dead.Add(read.dead_letters, labels);
  });
}

Result<void> Measures::MeasureLateAcks(Context& ctx, metrics::Page& page) {
  Family& late = page.Counter("rocketmq_pop_late_acks_total",
                              "Acks that came after their message was handed out again.");
  return ForEachReader(ctx, [&](const auto& topic, auto& read, const std::string& labels) {
    if (read.late_acks > 0 || HasTraffic(metadata_.topics(), topic))
      late.Add(read.late_acks, labels);
  });
}

}  // namespace rmq::broker
