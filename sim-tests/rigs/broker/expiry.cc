// Log files expire after all consumer groups have consumed their messages (RETAIN-1, RETAIN-2,
// RETAIN-9, RETAIN-12). The reference has no log, so the broker says where its log begins
// afterwards. That one position must explain the minimum offsets of all queues.

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/parse_integer.h"
#include "rigs/broker/stage.h"
#include "wire/json_bean.h"
#include "wire/route_data.h"

namespace rmq::simtest::rigs {
namespace {

// Moves each consumer group that has begun in the queue's topic to the end of the queue.
void CatchUpIn(Stage& stage, const QueueName& name, int64_t end) {
  std::set<std::string> groups;
  for (const Reference& state : stage.judge.candidates()) {
    for (const auto& [group, queue] : state.cursors | std::views::keys) {
      if (queue.topic == name.topic) groups.insert(group);
    }
  }
  if (name.topic.starts_with("%RETRY%"))
    groups.insert(name.topic.substr(name.topic.rfind('%') + 1));
  if (name.topic.starts_with("%DLQ%")) {
    groups.insert(Stage::kAuditGroup);
    stage.judge.Change([&](Reference& state) { state.moved_counts[name] = end; });  // SCALE-20
  }
  for (const std::string& group : groups) {
    const CursorName cursor(group, name);
    const bool pops = std::ranges::contains(Stage::kPopGroups, group);
    if (pops) stage.judge.Change([&](Reference& state) { state.cursors[cursor].pops = true; });
    const bool resets = pops || stage.rewound.contains(name.topic);
    stage.judge.Run(resets ? ResetOf(cursor, end) : CommitOf(cursor, end));
  }
}

int64_t AskForLogStart(Stage& stage) {
  int64_t start = 0;
  Command ask =
      ChangeOf("ask where the log begins",
               wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo), [](Reference&) {});
  ask.read = [&](const wire::RemotingCommand& response) {
    wire::KVTable facts = wire::FromJson<wire::KVTable>(response.body).value_or({});
    start = ParseLeadingInteger(facts.table["commitLogMinOffset"]).value_or(0);
    return "";
  };
  stage.judge.Run(std::move(ask));
  return start;
}

}  // namespace

int64_t CatchUpAllConsumers(Stage& stage) {
  stage.Audit();
  const Reference state = stage.reference();
  int64_t end = 0;
  bool has_lite_backlog = false;
  for (const auto& [name, queue] : state.queues) {
    if (queue.min == queue.max()) continue;
    end = std::max(end, stage.places[name][queue.max() - 1].log_offset);
    if (name.topic.starts_with("%LMQ%")) {
      has_lite_backlog |= !state.Backlog({Stage::kLiteGroup, name}).empty();
    } else {
      CatchUpIn(stage, name, queue.max());
    }
  }
  if (has_lite_backlog) stage.judge.Run(PurgeOf(Stage::kLiteParent));
  // The tables keep the log from their last record on, until they are saved again (RETAIN-12).
  const QueueName parent{Stage::kLiteParent, 0};
  stage.judge.Run(ResetOf({Stage::kPullGroups.back(), parent}, state.QueueOf(parent).max()));
  for (const Reference& any : stage.judge.candidates()) {
    for (const Transaction& transaction : any.transactions | std::views::values) {
      if (transaction.may_check.until == INT64_MAX) return 0;
    }
  }
  return stage.has_far_timer ? 0 : end;
}

void ExpireLogFiles(Stage& stage, Ms caught_up_at, int64_t end) {
  constexpr Ms kLongestExpiry = 4000;
  History& history = stage.history;
  // RECOVER-4: the deletion of a topic that is still absent may have to stay recoverable.
  const auto has_all_topics = [&](const Reference& state) {
    return state.topics.size() == stage.setup.topics.size();
  };
  if (!std::ranges::all_of(stage.judge.candidates(), has_all_topics)) return;
  SendSome(stage, 3);
  stage.Settle(kLongestExpiry + kLongestBurst);
  stage.Audit();
  const auto no_change = [](Reference&) {};
  Set(stage, "fileReservedTime=1", no_change);
  stage.judge.Run(ChangeOf("delete expired files",
                           wire::MakeRequest(wire::RequestCode::kDeleteExpiredCommitLog),
                           no_change));
  history.Sleep(milliseconds(kLongestExpiry / 2));
  Set(stage, "fileReservedTime=72", no_change);
  history.Sleep(milliseconds(kLongestExpiry / 2));  // The files of the queues follow the log.
  const int64_t start = AskForLogStart(stage);
  if (start < end - end % stage.setup.log_file_size) {
    history.Violate("I15", fmt::format("the log file at {} does not expire", start));
  }
  if (start == 0) return;
  history.NoteFault("expiry of log files");
  for (const auto& [name, places] : stage.places) {
    for (const auto& [offset, place] : places) {
      if (place.log_offset >= start) break;
      if (place.store_time > caught_up_at) {
        history.Violate("I1", fmt::format("{} has expired early", place.message.content->id));
      }
      stage.judge.Change([&](Reference& state) {
        state.queues[name].min = std::max(state.queues[name].min, offset + 1);
      });
    }
  }
  stage.judge.Change([](Reference& state) { state.removals.clear(); });
  CheckTransactionChecks(stage, /*was_connected=*/true);
  std::erase_if(stage.halves, [&](const Stage::Half& half) {
    return half.log_offset < start &&
           stage.reference().transactions.at(half.id).state != Transaction::State::kOpen;
  });
  // BROKER-87: a transaction that was given up keeps only its copy in the log.
  for (Stage::Half& half : stage.halves) {
    half.has_expired |= half.log_offset < start && half.given_up.has_value();
  }
  stage.Audit();
}

}  // namespace rmq::simtest::rigs
