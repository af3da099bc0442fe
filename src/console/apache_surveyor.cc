#include "console/apache_surveyor.h"

#include <algorithm>
#include <ranges>

#include "client/admin/admin_call.h"
#include "wire/admin_headers.h"
#include "wire/name_rules.h"
#include "wire/offset_headers.h"

namespace rmq::console {
namespace {

constexpr int kRequestsOfSurvey = 40;
constexpr milliseconds kTimeOfSurvey{700};
constexpr seconds kAgainIfBusy{1};
constexpr seconds kAgainIfQuiet{7};
constexpr seconds kAgainIfUnused{60};  // the system's topics and groups
constexpr seconds kAgainForConfig{30};
constexpr milliseconds kAgainForEachTableRow{20};
constexpr seconds kAgainForMembers{20};
constexpr milliseconds kPatienceWithMember{500};
constexpr size_t kMostMembersAsked = 16;

// A refusal of one question leaves the others worth asking.
Result<void> UnlessRefused(const Error& error) {
  const ErrorCode code = error.code();
  if (code == ErrorCode::kNotFound || code == ErrorCode::kRejected) return {};
  return Fail(error);
}

template <typename Table, typename Present>
void DropAbsent(Table& table, const Present& present, std::vector<std::string>& gone) {
  std::erase_if(table, [&](const auto& entry) {
    if (!present.contains(entry.first)) gone.push_back(entry.first);
    return !present.contains(entry.first);
  });
}

std::vector<wire::SimpleSubscriptionData> Simplified(const auto& subscriptions) {
  std::vector<wire::SimpleSubscriptionData> simple;
  for (const wire::SubscriptionData& one : subscriptions) {
    simple.push_back({one.sub_string, one.expression_type, one.topic});
  }
  std::ranges::sort(simple, {}, &wire::SimpleSubscriptionData::topic);
  return simple;
}

wire::SurveyedProgress* FindProgress(wire::SurveyedGroup& group, const MessageQueue& queue) {
  const auto topic = group.progress.find(queue.topic);
  if (topic == group.progress.end()) return nullptr;
  const auto found =
      std::ranges::find(topic->second, queue.queue_id, &wire::SurveyedProgress::queue);
  return found == topic->second.end() ? nullptr : &*found;
}

}  // namespace

Result<wire::BrokerSurvey> ApacheSurveyor::Survey(Context& ctx, bool with_tables, bool hurry) {
  if (hurry || ctx.Now() >= config_due_) {
    RMQ_TRY(config_, client::FetchBrokerConfig(ctx, client_, address_));
    config_due_ = ctx.Now() + kAgainForConfig;
  }
  if (with_tables) {
    if (hurry || ctx.Now() >= tables_due_) RMQ_TRY(AskForTables(ctx));
    if (hurry) {
      for (auto& [name, group] : groups_) group.due = std::min(group.due, ctx.Now());
    }
    RMQ_TRY(AskForOverdue(ctx));
  }
  const bool has_controllers = config_["enableControllerMode"] == "true";
  const bool dledger = config_["enableDLegerCommitLog"] == "true";
  wire::BrokerSurvey survey{
      .whole = std::exchange(whole_, false),
      .now = client_.runtime().clock().WallNow().ms,
      .mode = dledger           ? "DLEDGER"
              : has_controllers ? "CONTROLLER"
                                : config_["brokerRole"],
      .permission = wire::FromJson<int32_t>(config_["brokerPermission"]).value_or(6),
      .status = {{"fileReservedTime", config_["fileReservedTime"]}},
      .gone_topics = std::exchange(gone_topics_, {}),
      .gone_groups = std::exchange(gone_groups_, {})};
  for (auto& [name, topic] : topics_) {
    if (std::exchange(topic.fresh, false)) survey.topics.push_back(topic.row);
  }
  for (auto& [name, group] : groups_) {
    if (std::exchange(group.fresh, false)) survey.groups.push_back(group.row);
  }
  return survey;
}

Result<void> ApacheSurveyor::AskForTables(Context& ctx) {
  RMQ_TRY(const auto topics, client::FetchAllTopicConfigs(ctx, client_, address_));
  RMQ_TRY(const auto groups, client::FetchAllGroups(ctx, client_, address_));
  DropAbsent(topics_, topics.topic_config_table, gone_topics_);
  DropAbsent(groups_, groups.subscription_group_table, gone_groups_);
  for (const auto& [name, config] : topics.topic_config_table) {
    const auto [entry, is_new] = topics_.try_emplace(name);
    wire::SurveyedTopic& row = entry->second.row;
    if (is_new) row = {.name = name, .counted = false};
    const auto type = config.attributes.find("message.type");
    auto own = std::tie(row.read_queues, row.write_queues, row.perm, row.order, row.type);
    const std::tuple now(config.read_queue_nums, config.write_queue_nums, config.perm, config.order,
                         type == config.attributes.end() ? std::string() : type->second);
    entry->second.fresh |= own != now;
    own = now;
    entry->second.fresh |= std::exchange(row.attributes, config.attributes) != config.attributes;
  }
  for (const auto& [name, config] : groups.subscription_group_table) {
    const auto [entry, is_new] = groups_.try_emplace(name);
    wire::SurveyedGroup& row = entry->second.row;
    if (is_new) row = {.name = name, .counted = false};
    auto own = std::tie(row.settings, row.retry_policy, row.attributes);
    const std::tuple now(wire::GroupSettings::Of(config), config.group_retry_policy,
                         config.attributes);
    entry->second.fresh |= own != now;
    own = now;
  }
  tables_due_ = ctx.Now() + kAgainIfQuiet +
                kAgainForEachTableRow * static_cast<int64_t>(topics_.size() + groups_.size());
  return {};
}

// Topics may take half of the requests while groups are due, however many topics there are.
Result<void> ApacheSurveyor::AskForOverdue(Context& ctx) {
  const Tick begin = ctx.Now();
  const auto overdue = [begin](auto& table) {
    std::vector<decltype(&table.begin()->second)> entries;
    for (auto& [name, entry] : table) {
      if (entry.due <= begin) entries.push_back(&entry);
    }
    std::ranges::stable_sort(entries, {}, [](const auto* entry) { return entry->due; });
    return entries;
  };
  const auto topics = overdue(topics_);
  const auto groups = overdue(groups_);
  asked_ = 0;
  size_t topic = 0;
  size_t group = 0;
  while (asked_ < kRequestsOfSurvey && ctx.Now() - begin < kTimeOfSurvey) {
    const bool topics_turn = group == groups.size() || asked_ < kRequestsOfSurvey / 2;
    if (topic < topics.size() && topics_turn) {
      RMQ_TRY(AskForTopic(ctx, *topics[topic++]));
    } else if (group < groups.size()) {
      RMQ_TRY(AskForGroup(ctx, *groups[group++]));
    } else {
      break;
    }
  }
  return {};
}

Result<void> ApacheSurveyor::AskForTopic(Context& ctx, Entry<wire::SurveyedTopic>& topic) {
  ++asked_;
  const bool unused = wire::IsSystemTopic(topic.row.name) && topic.row.name != wire::kScheduleTopic;
  topic.due = ctx.Now() + (unused ? kAgainIfUnused : kAgainIfQuiet);
  const auto stats = client::FetchTopicStats(ctx, client_, address_, topic.row.name);
  if (!stats.has_value()) return UnlessRefused(stats.error());
  std::vector<wire::SurveyedQueue> queues;
  for (const auto& [queue, offsets] : stats->offset_table) {
    if (offsets.max_offset <= 0) continue;
    queues.push_back(
        {queue.queue_id, offsets.min_offset, offsets.max_offset, offsets.last_update_timestamp});
  }
  if (queues != topic.row.queues) topic.due = ctx.Now() + kAgainIfBusy;
  topic.row.queues = std::move(queues);
  topic.row.counted = topic.fresh = true;
  return {};
}

Result<void> ApacheSurveyor::AskForGroup(Context& ctx, Group& group) {
  wire::SurveyedGroup row{.name = group.row.name,
                          .settings = group.row.settings,
                          .retry_policy = group.row.retry_policy,
                          .attributes = group.row.attributes};
  ++asked_;
  const auto online = client::FetchConsumerConnections(ctx, client_, address_, row.name);
  if (online.has_value()) {
    row.consume_type = static_cast<int32_t>(online->consume_type);
    row.broadcasting = online->message_model == wire::MessageModel::kBroadcasting;
    const auto common = Simplified(online->subscription_table | std::views::values);
    for (const wire::Connection& member : online->connection_set) {
      row.members.push_back({member.client_id, member.client_addr,
                             std::string(wire::LanguageCodeName(member.language)), member.version,
                             common});
    }
  } else {
    RMQ_TRY(UnlessRefused(online.error()));
  }
  RMQ_TRY(AskForProgress(ctx, row));
  if (!std::ranges::equal(row.members, group.row.members, {}, &wire::SurveyedMember::address,
                          &wire::SurveyedMember::address)) {
    group.members_due = {};
  }
  group.row = std::move(row);
  AskMembers(ctx, group);
  const bool unused = wire::IsSystemGroup(group.row.name) || group.row.name.starts_with("CID_ONS");
  group.due = ctx.Now() + (online.has_value() ? kAgainIfBusy
                           : unused           ? kAgainIfUnused
                                              : kAgainIfQuiet);
  group.fresh = true;
  return {};
}

Result<void> ApacheSurveyor::AskForProgress(Context& ctx, wire::SurveyedGroup& row) {
  ++asked_;
  const auto stats = client::FetchConsumeStats(ctx, client_, address_, row.name);
  if (!stats.has_value()) return UnlessRefused(stats.error());
  std::set<std::string> lagging;
  std::set<std::string> outdated;
  for (const auto& [queue, offsets] : stats->offset_table) {
    row.progress[queue.topic].push_back({queue.queue_id, offsets.consumer_offset});
    if (offsets.broker_offset > offsets.consumer_offset) lagging.insert(queue.topic);
    const auto topic = topics_.find(queue.topic);
    if (topic == topics_.end()) continue;
    const wire::SurveyedTopic& known = topic->second.row;
    const auto bounds = std::ranges::find(known.queues, queue.queue_id, &wire::SurveyedQueue::id);
    const int64_t max = bounds == known.queues.end() ? 0 : bounds->max;
    if (!known.counted || (!topic->second.fresh && max != offsets.broker_offset)) {
      outdated.insert(queue.topic);
    }
  }
  for (const std::string& topic : outdated) RMQ_TRY(AskForTopic(ctx, topics_.at(topic)));
  for (const std::string& topic : lagging) {
    ++asked_;
    const wire::QueryConsumeTimeSpanRequestHeader header{.topic = topic, .group = row.name};
    const auto spans = client::AskForBody<wire::QueryConsumeTimeSpanBody>(
        ctx, client_, address_, wire::MakeRequest(wire::RequestCode::kQueryConsumeTimeSpan, header),
        "times of group " + row.name);
    if (!spans.has_value()) return UnlessRefused(spans.error());
    const int64_t now = client_.runtime().clock().WallNow().ms;
    for (const wire::QueueTimeSpan& span : spans->consume_time_span_set) {
      wire::SurveyedProgress* progress = FindProgress(row, span.message_queue);
      if (progress == nullptr) continue;
      // It tells no delay of a queue in which the group has no offset.
      if (progress->committed == 0) progress->oldest = span.min_time_stamp;
      if (span.delay_time > 0) progress->oldest = now - span.delay_time;
    }
  }
  return {};
}

// The broker knows neither who reads which queue nor what each member subscribes to.
void ApacheSurveyor::AskMembers(Context& ctx, Group& group) {
  wire::SurveyedGroup& row = group.row;
  if (ctx.Now() >= group.members_due) {
    // New members have yet to share the queues.
    group.members_due =
        ctx.Now() + (group.members_due == Tick{} ? kAgainIfQuiet : kAgainForMembers);
    group.told.clear();
    if (row.members.size() <= kMostMembersAsked) {
      asked_ += static_cast<int>(row.members.size());
      Context brief = ctx.WithTimeout(kPatienceWithMember);
      auto infos = client::AskEach(brief, row.members, [&](Context& own, const auto& member) {
        return client::FetchConsumerRunningInfo(own, client_, address_, row.name, member.client_id);
      });
      for (size_t i = 0; i < infos.size(); ++i) {
        if (infos[i].has_value()) group.told[row.members[i].client_id] = *std::move(infos[i]);
      }
    }
  }
  row.owners_known = row.consume_type != static_cast<int32_t>(wire::ConsumeType::kPop);
  for (wire::SurveyedMember& member : row.members) {
    const auto told = group.told.find(member.client_id);
    if (told == group.told.end()) {
      row.owners_known = false;
      continue;
    }
    const wire::ConsumerRunningInfo& info = told->second;
    if (!info.subscription_set.empty()) member.subscriptions = Simplified(info.subscription_set);
    for (const auto& [queue, state] : info.mq_table) {
      if (queue.broker_name != config_["brokerName"] || state.droped) continue;
      if (auto* progress = FindProgress(row, queue)) progress->owner = member.client_id;
    }
  }
}

}  // namespace rmq::console
