#include <fmt/format.h>

#include "client/admin/admin.h"
#include "console/handlers.h"
#include "console/reset_plan.h"

namespace rmq::console {
namespace {

constexpr size_t kMostMoves = 4096;

Result<std::vector<QueueReset>> ReadMoves(Input& input) {
  std::vector<QueueReset> moves;
  for (const wire::JsonValue& item : input.Items("queues", kMostMoves)) {
    Input row(item);
    QueueReset& move = moves.emplace_back();
    move.queue.topic = row.RequiredText("topic");
    move.queue.broker_name = row.RequiredText("broker");
    row.RequiredText("queue");
    row.RequiredText("to");
    move.queue.queue_id = row.Int32("queue", 0, INT32_MAX).value_or(0);
    move.to = row.Int("to", 0, INT64_MAX).value_or(0);
    move.from = row.Int("from", 0, INT64_MAX);
    row.Text("change");  // Rows of a preview have it.
    RMQ_TRY(row.Check());
  }
  return moves;
}

}  // namespace

Reply PostResetPreview(Call& call) {
  const auto only = call.input.Text("topic");
  const std::string to = call.input.RequiredText("to");
  const auto time = to == "earliest" ? 0 : to == "latest" ? client::kEndOfQueue.ms : ParseTime(to);
  if (!time.has_value()) call.input.Refuse("to", "must be earliest, latest or a time");
  RMQ_TRY(call.input.Check());
  call.Renew();
  const std::string& name = call.names[0];
  RMQ_TRY(const GroupState* group, call.Group(name));
  std::vector<std::string> topics(group->topics.begin(), group->topics.end());
  if (only.has_value()) topics = {*only};
  if (topics.empty()) {
    return Refuse(409, fmt::format("consumer group {} has not consumed any topic", name),
                  "Name the topic.");
  }
  Missing missing = Missing::Unseen(*call.state);
  std::vector<std::pair<TopicState::Part, std::string>> parts;
  for (const std::string& topic : topics) {
    const TopicState* found = call.state->FindTopic(topic);
    if (found == nullptr)
      return Refuse(404, fmt::format("there is no topic {}", topic), "Check the name.");
    for (const TopicState::Part& part : found->parts) {
      if (!missing.Answers(*part.broker)) continue;
      if (HasGroupAt(*group, *part.broker)) {
        parts.emplace_back(part, topic);
      } else {
        missing.Add(part.broker->name, part.broker->address, "it lacks this consumer group");
      }
    }
  }
  const auto previews = client::AskEach(call.ctx, parts, [&](Context& ctx, const auto& part) {
    return client::PreviewReset(ctx, *call.client, part.first.broker->address, name, part.second,
                                {*time});
  });
  Json queues = Json::Array();
  int64_t before = 0;
  int64_t after = 0;
  for (size_t i = 0; i < parts.size(); ++i) {
    const TopicState::Part& part = parts[i].first;
    if (!previews[i].has_value()) {
      missing.Add(*part.broker, previews[i].error());
      continue;
    }
    for (const client::OffsetMove& move : *previews[i]) {
      if (move.queue.queue_id >= part.row->read_queues) continue;  // A broker refuses its reset.
      before += std::max<int64_t>(move.max - move.from - move.acked_count, 0);
      after += std::max<int64_t>(move.max - move.to, 0);
      queues.Push(OffsetRow(move.queue, move.to.value)
                      .Set("from", Json::Offset(move.from.value))
                      .Set("change", move.to - move.from));
    }
  }
  return Json::Object({{"missing", missing.ToJson()},
                       {"lagBefore", before},
                       {"lagAfter", after},
                       {"queues", queues}});
}

// CONSOLE-12.
Reply PutOffsets(Call& call) {
  RMQ_TRY(const std::vector<QueueReset> moves, ReadMoves(call.input));
  const bool strict = call.input.Bool("strict").value_or(false);
  RMQ_TRY(call.input.Check());
  const std::string& name = call.names[0];
  call.Renew();
  RMQ_TRY(const GroupState* group, call.Group(name));
  RMQ_TRY(const std::vector<TopicReset> plan, PlanReset(call, *group, moves));
  std::vector<const BrokerState*> masters;
  for (const TopicReset& reset : plan) {
    if (!std::ranges::contains(masters, reset.master)) masters.push_back(reset.master);
  }
  const auto present = client::AskEach(call.ctx, moves, [&](Context& ctx, const QueueReset& move) {
    const std::string& address = call.state->FindSource(move.queue.broker_name)->address;
    return client::FetchConsumerOffset(ctx, *call.client, address, name, move.queue);
  });
  Json before = Json::Array();
  for (size_t i = 0; i < moves.size(); ++i) {
    if (strict && !present[i].has_value()) return Fail(present[i].error());
    if (!present[i].has_value()) continue;
    const int64_t offset = present[i]->value_or(QueueOffset{}).value;
    before.Push(OffsetRow(moves[i].queue, offset));
    if (!strict || moves[i].from.value_or(offset) == offset) continue;
    return Refuse(409,
                  fmt::format("the consumer group has moved from {} to {} in {}", *moves[i].from,
                              offset, ToString(moves[i].queue)),
                  "Nothing is changed. Make a new preview.");
  }
  call.change.subject = name;
  call.change.before = Json::Object({{"queues", before}});
  return call.Results(call.OnMasters(masters, [&](Context& ctx, const BrokerState& master) {
    return ApplyReset(ctx, *call.client, name, plan, master);
  }));
}

}  // namespace rmq::console
