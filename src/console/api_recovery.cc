// What can be recovered, and the orders to recover or discard it (CONSOLE-110).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/admin/admin_recovery.h"
#include "client/answer_error.h"
#include "console/handlers.h"
#include "console/reset_plan.h"

namespace rmq::console {
namespace {

size_t QueueCountOf(const wire::Recoverable& item) {
  size_t count = 0;
  for (const auto& [key, queues] : item.offsets) count += queues.size();
  return count;
}

// What the undo of a change of offsets would do now.
std::vector<QueueReset> MovesOfUndo(Call& call, const BrokerState& master,
                                    const wire::Recoverable& item) {
  constexpr size_t kMostUndoneQueues = 4096;
  std::vector<QueueReset> moves;
  for (const auto& [key, queues] : item.offsets) {
    const std::string topic = key.substr(0, key.find('@'));
    for (const auto& [id, offset] : queues | std::views::take(kMostUndoneQueues - moves.size())) {
      moves.push_back({.queue = {topic, master.name, id}, .to = offset});
    }
  }
  const auto present = client::AskEach(call.ctx, moves, [&](Context& ctx, const QueueReset& move) {
    return client::FetchConsumerOffset(ctx, *call.client, master.address, item.group, move.queue);
  });
  for (size_t i = 0; i < moves.size(); ++i) {
    if (present[i].has_value()) moves[i].from = present[i]->value_or(QueueOffset{}).value;
  }
  return moves;
}

Json RecoverableToJson(const std::string& broker_name, const wire::Recoverable& item) {
  Json topics = Json::Array();
  for (const auto& [topic, count] : item.message_counts) {
    topics.Push(Json::Object({{"name", topic}, {"messages", count}}));
  }
  Json notes = Json::Array();
  for (const std::string& note : item.notes) notes.Push(note);
  return Json::Object({{"broker", broker_name},
                       {"id", item.id},
                       {"kind", item.kind},
                       {"state", item.state},
                       {"at", item.time_ms},
                       {"topic", Json::TextOrNull(item.topic)},
                       {"group", Json::TextOrNull(item.group)},
                       {"member", Json::TextOrNull(item.member)},
                       {"acknowledged", item.was_acknowledged},
                       {"messages", client::MessageCountOf(item)},
                       {"topics", topics},
                       {"queues", QueueCountOf(item)},
                       {"delivered", item.delivered_count},
                       {"problem", Json::TextOrNull(item.problem)},
                       {"notes", notes}});
}

// The entry that the path names, if it can still be recovered. A broker takes a repeated order
// as a success.
Checked<wire::Recoverable> FetchAvailable(Call& call, const BrokerState& master) {
  if (!master.up() || !master.master()) {
    return Refuse(504, fmt::format("{}: it has no master that responds", master.name),
                  "Try again in some seconds.");
  }
  RMQ_TRY(const auto list, client::ListRecoverable(call.ctx, *call.client, master.address));
  const auto item = std::ranges::find(list.items, call.names[1], &wire::Recoverable::id);
  if (item == list.items.end()) {
    return Refuse(404, fmt::format("{} has nothing with the id {}", master.name, call.names[1]),
                  "It may have been deleted, or have expired.");
  }
  if (item->state == wire::kRecoveryAvailable) return *item;
  return Refuse(409,
                item->state == wire::kRecoveryDiscarded ? "it has been given up already"
                : item->state == wire::kRecoveryRunning ? "its recovery has begun already"
                                                        : "it has been recovered already",
                "Nothing is changed.");
}

// CONSOLE-18. The subject is the name of what is recovered, and saved records have their broker's.
Change ChangeOf(Call& call, const BrokerState& master, const wire::Recoverable& item) {
  Change change{
      .subject = item.topic.empty() ? master.name : item.topic,
      .after = Json::Object({{"kind", item.kind}, {"broker", master.name}, {"id", item.id}})};
  if (item.kind != wire::kChangedOffsetsKind) {
    change.after.Set("messages", client::MessageCountOf(item));
    return change;
  }
  Json before = Json::Array();
  Json after = Json::Array();
  for (const QueueReset& move : MovesOfUndo(call, master, item)) {
    if (move.from.has_value()) before.Push(OffsetRow(move.queue, *move.from));
    after.Push(OffsetRow(move.queue, move.to));
  }
  change.subject = item.group;
  change.before = Json::Object({{"queues", before}});
  change.after.Set("queues", after);
  return change;
}

// Gives `order` to the master of the replica group that the path names.
template <typename Order>
Reply OrderAtMaster(Call& call, Order order) {
  RMQ_TRY(call.input.Check());
  call.Renew();
  RMQ_TRY(const BrokerState* broker, call.Source(call.names[0]));
  RMQ_TRY(const wire::Recoverable item, FetchAvailable(call, *broker));
  call.change = ChangeOf(call, *broker, item);
  return call.Results(
      call.OnMasters({broker}, [&](Context& ctx, const BrokerState& master) -> Result<void> {
        RMQ_TRY(order(ctx, master.address));
        return {};
      }));
}

// The text in which the filter of the list searches.
std::string NamesIn(const std::string& broker_name, const wire::Recoverable& item) {
  return fmt::format("{} {} {} {} {} {}", broker_name, item.id, item.topic, item.group, item.member,
                     fmt::join(item.message_counts | std::views::keys, " "));
}

}  // namespace

Reply GetRecoverable(Call& call) {
  Missing missing;
  std::vector<const BrokerState*> asked;
  for (const BrokerState* broker : call.state->Sources()) {
    if (missing.Answers(*broker) && broker->native) asked.push_back(broker);
  }
  const auto lists = client::AskEach(call.ctx, asked, [&](Context& ctx, const BrokerState* broker) {
    return client::ListRecoverable(ctx, *call.client, broker->address);
  });
  std::vector<std::pair<const BrokerState*, const wire::Recoverable*>> found;
  for (size_t i = 0; i < asked.size(); ++i) {
    if (!lists[i].has_value()) {
      // A broker of an earlier release keeps nothing.
      if (!client::IsAnswer(lists[i].error(), wire::ResponseCode::kRequestCodeNotSupported)) {
        missing.Add(*asked[i], lists[i].error());
      }
      continue;
    }
    for (const wire::Recoverable& item : lists[i]->items) found.emplace_back(asked[i], &item);
    for (const std::string& member : lists[i]->silent_members) {
      missing.Add(asked[i]->name, member, "it could not be asked for its saved records");
    }
  }
  std::ranges::stable_sort(found, std::greater(),
                           [](const auto& entry) { return entry.second->time_ms; });
  const Listing listing{
      .count = found.size(),
      .searched = [&](size_t i) { return NamesIn(found[i].first->name, *found[i].second); },
      .row = [&](size_t i) { return RecoverableToJson(found[i].first->name, *found[i].second); },
      .sorts = {{"at", [&](size_t i) { return Listing::Key(found[i].second->time_ms); }}}};
  return listing.Page(call, missing);
}

Reply GetUndoPreview(Call& call) {
  RMQ_TRY(const BrokerState* master, call.Source(call.names[0]));
  RMQ_TRY(const wire::Recoverable item, FetchAvailable(call, *master));
  Json queues = Json::Array();
  if (item.kind != wire::kChangedOffsetsKind) return Json::Object({{"queues", queues}});
  for (const QueueReset& move : MovesOfUndo(call, *master, item)) {
    Json row = OffsetRow(move.queue, move.to);
    queues.Push(move.from.has_value() ? row.Set("from", Json::Offset(*move.from)) : row);
  }
  return Json::Object({{"queues", queues}});
}

Reply PostRecoverable(Call& call) {
  const wire::RecoveryOrder order{
      .id = call.names[1],
      .allows_late = call.input.Bool("allowLate").value_or(false),
      .includes_consumed = call.input.Bool("includeConsumed").value_or(false)};
  RMQ_TRY(const Json results, OrderAtMaster(call, [&](Context& ctx, const std::string& address) {
            return client::StartRecovery(ctx, *call.client, address, order);
          }));
  if (order.allows_late) call.change.after.Set("allowLate", true);
  if (order.includes_consumed) call.change.after.Set("includeConsumed", true);
  return results;
}

Reply DeleteRecoverable(Call& call) {
  return OrderAtMaster(call, [&](Context& ctx, const std::string& address) {
    return client::DiscardRecoverable(ctx, *call.client, address, call.names[1]);
  });
}

}  // namespace rmq::console
