// The commands of consumers that pull.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "rigs/broker/stage.h"
#include "wire/client_bodies.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/offset_headers.h"
#include "wire/pull_headers.h"
#include "wire/send_headers.h"

namespace rmq::simtest::rigs {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;

std::optional<CursorName> DrawCursor(Stage& stage) {
  const std::string& group = stage.history.PickOf("command: group", Stage::kPullGroups);
  const std::string& topic = stage.history.PickOf("command: topic", Stage::kPlainTopics);
  if (stage.rewound.contains(topic)) return std::nullopt;
  return CursorName(group, stage.DrawQueue(topic));
}

// Also one beyond the end.
int64_t DrawOffset(Stage& stage, const QueueName& name) {
  return stage.history.Draw("command: offset", stage.reference().QueueOf(name).max() + 2);
}

std::vector<Need> NeedsOf(const CursorName& name) {
  return {{"Topic:" + name.second.topic, Action::kSub}, {"Group:" + name.first, Action::kSub}};
}

template <typename Body>
RemotingCommand RequestWith(RequestCode code, const Body& body) {
  RemotingCommand request = wire::MakeRequest(code);
  request.body = Bytes::Copy(wire::ToJson(body));
  return request;
}

const CursorName kLocked = {Stage::kMemberGroup, {Stage::kLiteParent, 0}};

// A release has the same body.
RemotingCommand LockRequest(RequestCode code, const std::string& client) {
  const MessageQueue queue{kLocked.second.topic, std::string(kBrokerName), kLocked.second.id};
  return RequestWith(code, wire::LockBatchRequestBody{client, kLocked.first, {queue}});
}

}  // namespace

std::pair<std::string, std::string> ExpressionOf(Filter filter) {
  if (filter == Filter::kSql) return {"SQL92", "n > 1"};
  return {"TAG", filter == Filter::kTags ? "a || b" : "*"};
}

Command PullOf(Stage& stage, const std::string& group, const QueueName& from, int64_t offset,
               int max_count, std::optional<int64_t> commit, Ms poll_time) {
  const auto [type, expression] = ExpressionOf(stage.setup.groups.at(group).filter);
  const wire::PullMessageRequestHeader header{
      .consumer_group = group,
      .topic = from.topic,
      .queue_id = from.id,
      .queue_offset = offset,
      .max_msg_nums = max_count,
      .sys_flag = wire::kPullHasSubscriptionFlag | (commit ? wire::kPullCommitsFlag : 0) |
                  (poll_time > 0 ? wire::kPullSuspendsFlag : 0),
      .commit_offset = commit.value_or(0),
      .suspend_timeout_millis = poll_time,
      .subscription = expression,
      .expression_type = type};
  const auto read = [&stage, from, offset](const RemotingCommand& response) -> std::string {
    const auto bounds = wire::DecodeHeader<wire::PullMessageResponseHeader>(response);
    if (!bounds.has_value()) return "";
    std::string facts = fmt::format("{} to {}, next {}", bounds->min_offset, bounds->max_offset,
                                    bounds->next_begin_offset);
    int64_t in_turn = offset;
    for (const wire::StoredMessage& message : stage.MessagesIn(response)) {
      // LITE-2: a record has the topic and the offset of the lite topic's parent.
      const bool is_own = message.topic == from.topic && message.queue_id == from.id;
      facts += Describe(is_own ? message.queue_offset.value : in_turn++, stage.IdOf(message),
                        message.reconsume_times);
      if (!is_own && !from.topic.starts_with("%LMQ%")) facts += "(of another queue)";
    }
    return facts;
  };
  return {.text = fmt::format("pull {} from {}/{} at {} for {}{}", max_count, from.topic, from.id,
                              offset, group, commit ? fmt::format(", commit {}", *commit) : ""),
          .invariant = "I6",
          .request = wire::MakeRequest(RequestCode::kPullMessage, header),
          .predict =
              [=](Reference& state) { return state.Pull(group, from, offset, max_count, commit); },
          .read = read,
          .poll_time = poll_time};
}

Command CommitOf(const CursorName& name, int64_t offset) {
  const auto& [group, queue] = name;
  return {.text = fmt::format("commit {} in {}/{} for {}", offset, queue.topic, queue.id, group),
          .invariant = "I5",
          .request = wire::MakeRequest(
              RequestCode::kUpdateConsumerOffset,
              wire::UpdateConsumerOffsetRequestHeader{group, queue.topic, queue.id, offset}),
          .predict = [name, offset](Reference& state) { return state.Commit(name, offset); },
          .may_be_cut_off = true};
}

std::optional<Command> DrawPull(Stage& stage) {
  History& history = stage.history;
  const std::optional<CursorName> cursor = DrawCursor(stage);
  if (!cursor.has_value()) return std::nullopt;
  const auto& [group, from] = *cursor;
  const int count = history.Pick("command: count", {32, 1, 2});
  int64_t offset = DrawOffset(stage, from);
  const int kind = history.Draw("command: kind of pull", 3);
  // A pull commits before it reads, so no send of the burst may make its offset valid in between.
  if (kind == 1 && offset > stage.reference().QueueOf(from).max()) offset += 100;
  if (kind == 2) {
    const int64_t end = stage.reference().QueueOf(from).max();
    return stage.From(PullOf(stage, group, from, end, count, std::nullopt, kPollTime), {});
  }
  return stage.From(
      PullOf(stage, group, from, offset, count, kind == 1 ? std::optional(offset) : std::nullopt),
      NeedsOf(*cursor));
}

std::optional<Command> DrawCommit(Stage& stage) {
  return DrawCursor(stage).transform([&](const CursorName& name) {
    return stage.From(CommitOf(name, DrawOffset(stage, name.second)), NeedsOf(name));
  });
}

std::optional<Command> DrawSendBack(Stage& stage) {
  History& history = stage.history;
  const std::string& group = history.PickOf("command: group", Stage::kPullGroups);
  const std::string& topic = history.PickOf("command: topic", Stage::kPlainTopics);
  const QueueName from =
      history.OneIn("command: retry", 2) ? QueueName{"%RETRY%" + group, 0} : stage.DrawQueue(topic);
  if (stage.places[from].empty() || stage.rewound.contains(from.topic)) return std::nullopt;
  const auto [offset, place] = history.PickOf("command: which", stage.places[from]);
  const int level = history.Pick("command: level", {0, 1, 1, -1});
  const wire::ConsumerSendMsgBackRequestHeader header{
      .offset = place.log_offset, .group = group, .delay_level = level, .origin_topic = from.topic};
  return stage.From({.text = fmt::format("send back {} for {}, level {}", place.message.content->id,
                                         group, level),
                     .invariant = "I6",
                     .request = wire::MakeRequest(RequestCode::kConsumerSendMsgBack, header),
                     .predict =
                         [=](Reference& state) {
                           const Queue& queue = state.QueueOf(from);
                           if (offset < queue.min || offset >= queue.max()) {
                             return Reply{wire::ResponseCode::kSystemError};
                           }
                           return state.SendBack(group, place.message, level);
                         },
                     .may_be_cut_off = true},
                    {});
}

std::optional<Command> DrawLock(Stage& stage) {
  const Ms now = stage.history.now();
  for (const Reference& state : stage.judge.candidates()) {
    for (const auto& [holder, end] : state.locks | std::views::values) {
      if (end.from <= now + kLongestBurst && end.until > now) return std::nullopt;
    }
  }
  const std::string client = stage.history.Pick("command: member", {"c0", "c1"});
  return stage.From({.text = "take the lock for " + client,
                     .invariant = "I8",
                     .request = LockRequest(RequestCode::kLockBatchMq, client),
                     .predict = [client](Reference& state) { return state.Lock(kLocked, client); },
                     .read =
                         [](const RemotingCommand& response) {
                           const auto body =
                               wire::FromJson<wire::LockBatchResponseBody>(response.body);
                           return body.value_or({}).lock_ok_mq_set.empty() ? "refused" : "granted";
                         }},
                    {});
}

std::optional<Command> DrawUnlock(Stage& stage) {
  const std::string client = stage.history.Pick("command: member", {"c0", "c1"});
  return stage.From(
      {.text = "release the lock for " + client,
       .invariant = "I8",
       .request = LockRequest(RequestCode::kUnlockBatchMq, client),
       .predict = [client](Reference& state) { return state.Unlock(kLocked, client); },
       .may_be_cut_off = true},
      {});
}

// BROKER-30 to BROKER-34. Each client is the member of its own name.
std::optional<Command> DrawMembership(Stage& stage) {
  const int client = stage.history.Draw("command: client", kClientCount);
  const std::string member = fmt::format("c{}", client);
  const std::string& group = Stage::kMemberGroup;
  Command command{.invariant = "I16", .client = client};
  switch (stage.history.Draw("command: membership", 3)) {
    case 0:
      command.text = member + " joins";
      command.request = RequestWith(
          RequestCode::kHeartBeat,
          wire::HeartbeatData{.client_id = member,
                              .consumer_data_set = {{.group_name = group,
                                                     .subscription_data_set = {
                                                         {.sub_string = "*", .topic = "other"}}}}});
      command.predict = [member](Reference& state) {
        state.members.insert(member);
        return Reply();
      };
      break;
    case 1:
      command.text = member + " leaves";
      command.request = wire::MakeRequest(RequestCode::kUnregisterClient,
                                          wire::UnregisterClientRequestHeader{member, "", group});
      command.predict = [member](Reference& state) {
        state.members.erase(member);
        return Reply();
      };
      break;
    default:
      command.text = "list the members";
      command.request = wire::MakeRequest(RequestCode::kGetConsumerListByGroup,
                                          wire::GetConsumerListByGroupRequestHeader{group});
      command.predict = &Reference::Members;
      command.read = [](const RemotingCommand& response) {
        auto body = wire::FromJson<wire::GetConsumerListByGroupResponseBody>(response.body);
        std::vector<std::string> ids = body.value_or({}).consumer_id_list;
        std::ranges::sort(ids);
        return fmt::to_string(fmt::join(ids, " "));
      };
  }
  return command;
}

}  // namespace rmq::simtest::rigs
