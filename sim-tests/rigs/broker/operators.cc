// The commands of operators.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "rigs/broker/stage.h"
#include "wire/access_bodies.h"
#include "wire/admin_headers.h"
#include "wire/header_codec.h"
#include "wire/json_bean.h"
#include "wire/offset_headers.h"
#include "wire/pull_headers.h"
#include "wire/recovery.h"
#include "wire/subscription_group_config.h"

namespace rmq::simtest::rigs {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;

Command CreateTopic(const std::string& name, const Topic& topic) {
  std::vector<std::string_view> attributes;
  if (topic.is_fifo) attributes.emplace_back("+message.type=FIFO");
  if (topic.is_lite_parent) attributes.emplace_back("+message.type=LITE");
  if (topic.deduplicates) attributes.emplace_back("+dedup.window=30m");
  if (topic.expires) attributes.emplace_back("+reserve.time=1");
  const wire::CreateTopicRequestHeader header{
      .topic = name,
      .default_topic = "TBW102",
      .read_queue_nums = topic.queue_count,
      .write_queue_nums = topic.queue_count,
      .perm = 6,
      .topic_filter_type = "SINGLE_TAG",
      .attributes = fmt::to_string(fmt::join(attributes, ","))};
  return ChangeOf(fmt::format("create {} with {} queues {}", name, topic.queue_count, attributes),
                  wire::MakeRequest(RequestCode::kUpdateAndCreateTopic, header),
                  [=](Reference& state) { state.topics[name] = topic; });
}

Command UpdateGroup(const std::string& name, const Group& group) {
  wire::SubscriptionGroupConfig config{.consume_enable = group.may_consume,
                                       .consume_message_orderly = group.is_orderly,
                                       .group_name = name,
                                       .retry_max_times = group.max_retries};
  if (name == Stage::kLiteGroup) config.attributes["+lite.bind.topic"] = Stage::kLiteParent;
  return ChangeOf(
      fmt::format("update {}: filter '{}', {} retries{}{}", name, ExpressionOf(group.filter).second,
                  group.max_retries, group.is_orderly ? ", orderly" : "",
                  group.may_consume ? "" : ", may not consume"),
      WithBody(wire::MakeRequest(RequestCode::kUpdateAndCreateSubscriptionGroup),
               wire::ToJson(config)),
      [=](Reference& state) { state.groups[name] = group; });
}

Command UpdateUser(RequestCode code, int password, bool is_enabled) {
  const std::string name(kNormalUser);
  const wire::UserInfo user{name, PasswordNumber(password), "Normal",
                            is_enabled ? "enable" : "disable"};
  return ChangeOf(
      fmt::format("give {} password {}{}", name, password, is_enabled ? "" : ", disabled"),
      WithBody(wire::MakeRequest(code, wire::UserRequestHeader{name}), wire::EncodeUserInfo(user)),
      [=](Reference& state) {
        state.user.password = password;
        state.user.is_enabled = is_enabled;
      });
}

Command UpdatePolicy(const std::string& resource, const Policy& policy) {
  const std::string subject = fmt::format("User:{}", kNormalUser);
  wire::PolicyEntryInfo entry{.resource = resource, .decision = policy.allows ? "Allow" : "Deny"};
  for (const Action action : policy.actions) {
    entry.actions.emplace_back(action == Action::kPub ? "Pub" : "Sub");
  }
  return ChangeOf(
      fmt::format("{} {} on {}", entry.decision, entry.actions, resource),
      WithBody(wire::MakeRequest(RequestCode::kAuthCreateAcl, wire::AclRequestHeader{subject}),
               wire::EncodeAclInfo({subject, {{.entries = {entry}}}})),
      [=](Reference& state) { state.user.policies[resource] = policy; });
}

// After a deletion, offsets and recall handles name other messages, and copies keep their ids.
void ForgetMessagesOf(Stage& stage, const std::string& topic) {
  std::erase_if(stage.places, [&](const auto& queue) { return queue.first.topic == topic; });
  std::erase_if(stage.repeatable_sends, [&](const Send& send) { return send.to.topic == topic; });
}

Command SearchByTime(const QueueName& name, const std::map<int64_t, Stage::Place>& places,
                     Ms time) {
  const wire::SearchOffsetRequestHeader header{name.topic, name.id, time};
  return {.text = fmt::format("search {}/{} for the time {}", name.topic, name.id, time),
          .invariant = "I3",
          .request = wire::MakeRequest(RequestCode::kSearchOffsetByTimestamp, header),
          .predict =
              [=](Reference& state) {
                int64_t offset = state.QueueOf(name).min;
                while (places.contains(offset) && places.at(offset).store_time < time) ++offset;
                return Reply{.facts = fmt::to_string(offset)};
              },
          .read =
              [](const RemotingCommand& response) {
                return std::string(response.ext_fields.Find("offset").value_or(""));
              }};
}

std::string IdsIn(Stage& stage, const RemotingCommand& response) {
  std::multiset<std::string> ids;
  for (const auto& message : stage.MessagesIn(response)) ids.insert(stage.IdOf(message));
  return fmt::to_string(fmt::join(ids, " "));
}

constexpr Ms kLongestRecovery = 2000;

void RecoverEntry(Stage& stage, const std::string& id, std::function<void(Reference&)> change) {
  const wire::RecoveryOrder order{id, /*allows_late=*/true, /*includes_consumed=*/true};
  stage.judge.Run(ChangeOf("recover " + id,
                           WithBody(wire::MakeRequest(RequestCode::kRecover), wire::ToJson(order)),
                           std::move(change)));
  const auto is_done = [&](const wire::Recoverable& item) {
    return item.id == id && item.state == wire::kRecoveryDone;
  };
  if (!stage.history.Await(milliseconds(kLongestRecovery),
                           [&] { return std::ranges::any_of(ListRecoverable(stage), is_done); })) {
    stage.history.Violate("I15", fmt::format("the recovery of {} does not end", id));
  }
  stage.judge.Change([now = stage.history.now()](Reference& state) {
    for (Waiting& one : state.waiting) one.due.until = std::max(one.due.until, now);
  });
  stage.Audit();
}

}  // namespace

RemotingCommand WithBody(RemotingCommand request, std::string_view body) {
  request.body = Bytes::Copy(body);
  return request;
}

Command ChangeOf(std::string text, RemotingCommand request,
                 std::function<void(Reference&)> change) {
  return {.text = std::move(text),
          .invariant = "I14",
          .request = std::move(request),
          .predict =
              [change = std::move(change)](Reference& state) {
                change(state);
                return Reply();
              },
          .may_be_cut_off = true};
}

void CreateAll(Stage& stage) {
  for (const auto& [name, topic] : stage.setup.topics) stage.judge.Run(CreateTopic(name, topic));
  for (const auto& [name, group] : stage.setup.groups) stage.judge.Run(UpdateGroup(name, group));
  if (!stage.setup.has_access_control) return;
  stage.judge.Run(UpdateUser(RequestCode::kAuthCreateUser, 0, /*is_enabled=*/true));
  stage.judge.Run(UpdatePolicy("Topic:*", {{Action::kPub, Action::kSub}}));
  stage.judge.Run(UpdatePolicy("Group:*", {{Action::kSub}}));
}

std::optional<Command> DrawTopicChange(Stage& stage) {
  const std::string& topic = stage.history.PickOf("command: topic", Stage::kPlainTopics);
  const std::vector<Need> needs = {{"Topic:" + topic, Action::kAdminister}};
  if (!stage.reference().topics.contains(topic) || stage.history.OneIn("command: update", 2)) {
    return stage.From(CreateTopic(topic, stage.setup.topics.at(topic)), needs);
  }
  stage.rewound.insert(topic);
  ForgetMessagesOf(stage, topic);
  return stage.From({.text = "delete " + topic,
                     .invariant = "I14",
                     .request = wire::MakeRequest(RequestCode::kDeleteTopicInBroker,
                                                  wire::DeleteTopicRequestHeader{topic}),
                     .predict = [topic](Reference& state) { return state.DeleteTopic(topic); },
                     .may_be_cut_off = true},
                    needs);
}

Command PurgeOf(const std::string& topic) {
  return {
      .text = "purge " + topic,
      .invariant = "I17",
      .request = wire::MakeRequest(RequestCode::kPurgeTopic, wire::PurgeTopicRequestHeader{topic}),
      .predict = [topic](Reference& state) { return state.Purge(topic); },
      .read =
          [](const RemotingCommand& response) {
            const auto header = wire::DecodeHeader<wire::PurgeTopicResponseHeader>(response);
            return header ? fmt::format("{} purged", header->purged_count) : "";
          },
      .may_be_cut_off = true};
}

std::optional<Command> DrawPurge(Stage& stage) {
  const std::string& topic = stage.history.PickOf("command: topic", stage.setup.topics).first;
  return stage.From(PurgeOf(topic), {{"Topic:" + topic, Action::kAdminister}});
}

std::optional<Command> DrawGroupChange(Stage& stage) {
  const std::string name = stage.history.Pick("command: group", {"pull0", "pop0"});
  Group group = stage.setup.groups.at(name);
  group.may_consume =
      !stage.reference().groups.at(name).may_consume || !stage.history.OneIn("command: forbid", 2);
  return stage.From(UpdateGroup(name, group), {{"Group:" + name, Action::kAdminister}});
}

std::optional<Command> DrawUserChange(Stage& stage) {
  History& history = stage.history;
  if (!stage.setup.has_access_control) return std::nullopt;
  const std::vector<Need> needs = {{"Cluster:rig", Action::kAdminister}};
  if (history.OneIn("command: password", 3)) {
    const bool is_enabled = !history.OneIn("command: disable", 4);
    return stage.From(UpdateUser(RequestCode::kAuthUpdateUser, ++stage.password, is_enabled), {});
  }
  const std::string resource =
      history.Pick("command: resource", {"Topic:t0", "Topic:*", "Group:pop0", "Group:pull0"});
  Policy policy{.actions = {Action::kSub}, .allows = history.OneIn("command: allow", 2)};
  if (resource.starts_with("Topic:")) {
    policy.actions = history.Pick<std::set<Action>>(
        "command: actions", {{Action::kPub}, {Action::kSub}, {Action::kPub, Action::kSub}});
  }
  return stage.From(UpdatePolicy(resource, policy), needs);
}

// By time, by key and by offset id.
void LookUpMessages(Stage& stage) {
  History& history = stage.history;
  const std::string& topic = history.PickOf("command: topic", Stage::kPlainTopics);
  const QueueName name = stage.DrawQueue(topic);
  if (stage.rewound.contains(topic)) return;
  stage.Audit();
  history.Sleep(milliseconds(kLatency));  // The index follows the log.
  stage.Settle(kLongestBurst);
  const std::string key = history.Pick("command: key", {"k0", "k1"});
  stage.judge.Run(
      {.text = fmt::format("search {} for the key {}", topic, key),
       .invariant = "I3",
       .request = wire::MakeRequest(RequestCode::kQueryMessage,
                                    wire::QueryMessageRequestHeader{topic, key, 64, 0, INT64_MAX}),
       .predict = [=](Reference& state) { return state.Query(topic, key); },
       .read = std::bind_front(IdsIn, std::ref(stage))});
  if (stage.places[name].empty()) return;
  const auto [offset, place] = history.PickOf("command: which", stage.places[name]);
  const Ms time = place.store_time + history.Draw("command: later", 2);
  stage.judge.Run(SearchByTime(name, stage.places[name], time));
  stage.judge.Run(
      {.text = fmt::format("view {}/{} {}", topic, name.id, offset),
       .invariant = "I3",
       .request = wire::MakeRequest(RequestCode::kViewMessageById,
                                    wire::ViewMessageRequestHeader{topic, place.log_offset}),
       .predict =
           [=](Reference& state) {
             if (offset < state.QueueOf(name).min) return Reply{wire::ResponseCode::kSystemError};
             return Reply{.facts = place.message.content->id};
           },
       .read = std::bind_front(IdsIn, std::ref(stage))});
}

Command ResetOf(const CursorName& name, int64_t offset) {
  const auto& [group, queue] = name;
  const wire::ResetOffsetRequestHeader header{
      .group = group, .topic = queue.topic, .queue_id = queue.id, .offset = offset};
  return {.text = fmt::format("reset {} in {}/{} to {}", group, queue.topic, queue.id, offset),
          .invariant = "I5",
          .request = wire::MakeRequest(RequestCode::kInvokeBrokerToResetOffset, header),
          .predict = [name, offset](Reference& state) { return state.ResetOffset(name, offset); }};
}

// A consumer that pulls then commits its old position, and follows the reset.
void ResetOffsets(Stage& stage) {
  History& history = stage.history;
  const bool pops = history.OneIn("command: pops", 2);
  const std::string& group =
      history.PickOf("command: group", pops ? Stage::kPopGroups : Stage::kPullGroups);
  const QueueName name = stage.DrawQueue(history.PickOf("command: topic", Stage::kPlainTopics));
  const CursorName cursor(group, name);
  const Reference& state = stage.reference();
  const bool may_reset = pops ? state.cursors.contains(cursor) && state.cursors.at(cursor).pops
                              : !stage.rewound.contains(name.topic);
  if (!may_reset || !state.Exists(name) || !state.groups.at(group).may_consume) return;
  const Queue queue = state.QueueOf(name);
  const int64_t offset = queue.min + history.Draw("command: offset", queue.max() - queue.min + 1);
  stage.judge.Run(ResetOf(cursor, offset));
  if (pops) return;
  stage.judge.Run(CommitOf(cursor, queue.max()));
  stage.judge.Run(PullOf(stage, group, name, queue.max(), 1, queue.max()));
  stage.judge.Run(PullOf(stage, group, name, offset, 1));
  history.Sleep(milliseconds(kTimeToSave));  // The end of a reset is saved like a commit.
}

std::vector<wire::Recoverable> ListRecoverable(Stage& stage) {
  wire::RecoverableList list;
  Command ask = ChangeOf("list what can be recovered",
                         wire::MakeRequest(RequestCode::kListRecoverable), [](Reference&) {});
  ask.read = [&](const RemotingCommand& response) {
    list = wire::FromJson<wire::RecoverableList>(response.body).value_or({});
    return "";
  };
  stage.judge.Run(std::move(ask));
  return list.items;
}

void RecoverTopic(Stage& stage) {
  History& history = stage.history;
  const std::string& topic = history.PickOf("command: topic", Stage::kPlainTopics);
  stage.Settle(kLongestRecovery + kLongestBurst);
  stage.Audit();
  const auto has_removal = [&](const Reference& state) { return state.removals.contains(topic); };
  if (!std::ranges::all_of(stage.judge.candidates(), has_removal)) return;
  wire::Recoverable newest;
  for (const wire::Recoverable& item : ListRecoverable(stage)) {
    if (item.topic == topic && item.kind != wire::kChangedOffsetsKind) newest = item;
  }
  if (newest.state != wire::kRecoveryAvailable) {
    return history.Violate("I14", fmt::format("the removal of {} can't be recovered", topic));
  }
  std::erase_if(stage.repeatable_sends, [&](const Send& send) { return send.to.topic == topic; });
  RecoverEntry(stage, newest.id, [topic](Reference& state) { state.Recover(topic); });
}

// HA-120 to HA-122. Members whose logs end differently have an entry each, with the same messages.
void RecoverSavedRecords(Stage& stage, const std::vector<wire::Recoverable>& known) {
  std::map<std::string, int64_t> counts;  // by topic
  for (const auto& [to, message] : stage.reference().cut_off) ++counts[to.topic];
  for (const wire::Recoverable& item : ListRecoverable(stage)) {
    if (std::ranges::contains(known, item.id, &wire::Recoverable::id)) continue;
    if (item.message_counts != counts || (!counts.empty() && !item.was_acknowledged)) {
      return stage.history.Violate(
          "I1",
          fmt::format("the saved records are listed wrongly ({} has {}{}, expected {})", item.id,
                      item.message_counts, item.was_acknowledged ? "" : " unacknowledged", counts));
    }
    stage.Settle(kLongestRecovery + kLongestBurst);
    RecoverEntry(stage, item.id, &Reference::RecoverCutOff);
  }
  if (!stage.reference().cut_off.empty()) {
    stage.history.Violate("I1", fmt::format("lost messages are not listed ({})", counts));
  }
}

}  // namespace rmq::simtest::rigs
