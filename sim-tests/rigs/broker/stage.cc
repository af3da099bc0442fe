#include "rigs/broker/stage.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "wire/admin_headers.h"
#include "wire/header_codec.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/message_properties.h"
#include "wire/offset_headers.h"
#include "wire/stats_bodies.h"

namespace rmq::simtest::rigs {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;

constexpr int kWholeQueue = 1000;

// Reads the queue from its first message to its last, and learns in which order due messages came.
Command AuditOf(Stage& stage, const QueueName& name) {
  int64_t min = stage.reference().QueueOf(name).min;
  // BROKER-53 sends a reader back that begins after the minimum, as it may after an unknown purge.
  for (const Reference& state : stage.judge.candidates()) {
    if (stage.rewound.contains(name.topic)) min = std::min(min, state.QueueOf(name).min);
  }
  Command command = PullOf(stage, Stage::kAuditGroup, name, min, kWholeQueue);
  command.invariant = "I1";
  const auto hint = std::make_shared<std::vector<std::pair<std::string, int>>>();
  command.read = [&stage, name, min, hint, read = command.read](const RemotingCommand& response) {
    std::string facts = read(response);
    for (const wire::StoredMessage& stored : stage.MessagesIn(response)) {
      const std::string id = stage.IdOf(stored);
      const int64_t offset = min + std::ssize(*hint);
      hint->emplace_back(id, stored.reconsume_times);
      if (!stage.contents.contains(id)) continue;
      const Stage::Place place{{stage.contents.at(id), stored.reconsume_times},
                               stored.physical_offset.value,
                               stored.store_time.ms,
                               stored.total_size};
      if (stage.places[name].try_emplace(offset, place).first->second != place) {
        facts += fmt::format(", but {} has another offset id or store time than before", id);
      }
    }
    return facts;
  };
  command.predict = [name, min, hint, predict = command.predict](Reference& state) {
    // After an unknown purge, the queue of this candidate may begin before the pull.
    auto whole = *hint;
    whole.insert(whole.begin(), std::max<int64_t>(min - state.QueueOf(name).min, 0), {});
    state.Deliver(name, whole);
    return predict(state);
  };
  return command;
}

Command QueryOffsetOf(const CursorName& name) {
  const auto hint = std::make_shared<std::optional<int64_t>>();
  return {.text = fmt::format("the offset of {} in {}/{}", name.first, name.second.topic,
                              name.second.id),
          .invariant = "I5",
          .request = wire::MakeRequest(
              RequestCode::kQueryConsumerOffset,
              wire::QueryConsumerOffsetRequestHeader{name.first, name.second.topic, name.second.id,
                                                     /*set_zero_if_not_found=*/false}),
          .predict = [name, hint](Reference& state) { return state.Committed(name, *hint); },
          .read = [hint](const RemotingCommand& response) -> std::string {
            const auto header =
                wire::DecodeHeader<wire::QueryConsumerOffsetResponseHeader>(response);
            if (!header.has_value()) return "";
            *hint = header->offset;
            return fmt::to_string(header->offset);
          }};
}

// BACKLOG-1, POP-14. REQUIRES: the consumer group selects all messages.
Command LagOf(const std::string& group, const std::string& topic) {
  return {.text = fmt::format("the lag of {} in {}", group, topic),
          .invariant = "I5",
          .request = wire::MakeRequest(RequestCode::kGetConsumeStats,
                                       wire::GetConsumeStatsRequestHeader{group, topic}),
          .predict =
              [group, topic](Reference& state) {
                size_t lag = 0;
                for (const QueueName& name : state.QueuesOf(topic)) {
                  lag += state.Backlog({group, name}).size();
                }
                return Reply{.facts = fmt::to_string(lag)};
              },
          .read =
              [](const RemotingCommand& response) {
                int64_t lag = 0;
                const auto stats = wire::FromJson<wire::ConsumeStats>(response.body);
                for (const auto& [queue, row] : stats.value_or({}).offset_table) {
                  lag += row.broker_offset - row.consumer_offset;
                }
                return fmt::to_string(lag);
              }};
}

}  // namespace

std::string Stage::IdOf(const wire::StoredMessage& message) const {
  const wire::PropertiesView properties(message.properties);
  const auto property = [&](std::string_view name) { return properties.Find(name).value_or(""); };
  const std::string id(property(wire::kPropertyUniqKey));
  if (!contents.contains(id)) return id + "(never sent)";
  const Content& sent = *contents.at(id);
  const bool is_intact =
      AsText(message.body) == sent.body && message.flag == sent.number &&
      property("n") == fmt::to_string(sent.number) && property(wire::kPropertyTags) == sent.tag &&
      property(wire::kPropertyKeys) == sent.key &&
      property(wire::kPropertyShardingKey) == sent.message_group &&
      (message.topic != kLiteParent || property(wire::kPropertyLiteTopic) == sent.lite_topic);
  return is_intact ? id : id + "(changed)";
}

std::vector<wire::StoredMessage> Stage::MessagesIn(const RemotingCommand& response) {
  std::vector<wire::StoredMessage> messages;
  for (Slice rest = response.body.view(); !rest.empty();) {
    const auto message = wire::DecodeStoredMessage(rest, {.verify_crc = true});
    if (!message.has_value()) {
      history.Violate("I2", "a response has a corrupt message: " + message.error().message());
      break;
    }
    messages.push_back(*message);
    rest = rest.subspan(message->total_size);
  }
  return messages;
}

QueueName Stage::DrawQueue(const std::string& topic) {
  return {topic, history.Draw("command: queue", setup.topics.at(topic).queue_count)};
}

Command Stage::From(Command command, std::vector<Need> needs) {
  command.client = history.Draw("command: client", kClientCount);
  command.text += fmt::format(", client {}", command.client);
  if (setup.has_access_control && !needs.empty() && history.OneIn("command: Normal user", 2)) {
    command.password = history.OneIn("command: old password", 8) ? password - 1 : password;
    command.needs = std::move(needs);
    command.text += fmt::format(", {} with password {}", kNormalUser, command.password.value_or(0));
  }
  return command;
}

void Stage::Settle(Ms span) {
  while (!history.is_violated()) {
    const Ms now = history.now();
    Ms certain_at = now;
    bool has_arrivals = false;
    for (const Reference& state : judge.candidates()) {
      for (const Span& due : state.Uncertainties(setup.awaits_locks)) {
        if (due.from <= now + span) certain_at = std::max(certain_at, due.until);
      }
      has_arrivals |= std::ranges::any_of(state.waiting,
                                          [&](const Waiting& one) { return one.due.until <= now; });
    }
    if (certain_at > now) {
      history.SleepUntil(certain_at);
    } else if (has_arrivals) {
      Audit();
    } else {
      return;
    }
  }
}

void Stage::Audit() {
  std::set<QueueName> names;
  std::set<CursorName> cursors;
  for (const auto& [topic, settings] : setup.topics) {
    for (int32_t id = 0; id < settings.queue_count; ++id) names.insert({topic, id});
  }
  for (const Reference& state : judge.candidates()) {
    for (const QueueName& name : state.queues | std::views::keys) names.insert(name);
    for (const Waiting& one : state.waiting) names.insert(one.to);
    for (const CursorName& name : state.cursors | std::views::keys) {
      if (std::ranges::contains(kPullGroups, name.first)) cursors.insert(name);
    }
  }
  // META-4: the topic of a first dead letter is stored with it, and is applied a moment later.
  const auto is_new = [&](const QueueName& name) {
    return name.topic.starts_with("%DLQ%") && !places.contains(name);
  };
  if (std::ranges::any_of(names, is_new)) history.Sleep(milliseconds(20));
  // The lite topics come after their parent, whose due messages enter them too.
  for (const QueueName& name : names | std::views::reverse) judge.Run(AuditOf(*this, name));
  for (const CursorName& name : cursors) judge.Run(QueryOffsetOf(name));
  CheckTransactionChecks(*this, /*was_connected=*/true);
  const Ms now = history.now();
  const auto is_open = [&](const Waiting& one) { return one.due.from <= now + kLongestBurst; };
  if (std::ranges::any_of(reference().waiting, is_open)) return;
  for (const std::string& group : kPopGroups) {
    if (setup.groups.at(group).filter != Filter::kAll) continue;
    for (const std::string& topic : kPlainTopics) judge.Run(LagOf(group, topic));
  }
}

void Stage::JoinProducers() {
  RemotingCommand request = wire::MakeRequest(RequestCode::kHeartBeat);
  request.body = Bytes::Copy(wire::ToJson(wire::HeartbeatData{
      .client_id = "producer", .producer_data_set = {{std::string(kProducerGroup)}}}));
  judge.Run({.text = "the producer's heartbeat",
             .invariant = "I20",
             .request = std::move(request),
             .predict = [](Reference&) { return Reply(); }});
  CheckTransactionChecks(*this, /*was_connected=*/false);
  for (Half& half : halves) {
    half.last_asked = history.now();
    half.first_given_up.reset();
  }
}

}  // namespace rmq::simtest::rigs
