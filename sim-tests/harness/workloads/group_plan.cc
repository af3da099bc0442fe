#include "harness/workloads/group_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "harness/occasions.h"

namespace rmq::simtest {

namespace {

// SWARM-95.
void DrawFilters(sim::Draws& draws, uint64_t number, bool may_differ, GroupPlan& group) {
  const bool may_filter = group.kind != GroupKind::kAssigned && group.kind != GroupKind::kLite;
  const size_t sql_filters =
      Pick(draws, "group: conditions", number, {0, 0, 0, 1, may_differ ? 2 : 1});
  group.uses_sql = may_filter && sql_filters > 0;
  group.filters.resize(group.uses_sql ? sql_filters : 0);
  for (Condition& filter : group.filters) {
    filter = kSqlFilters.at(draws.Draw("group: condition", number, kSqlFilters.size()));
  }
  const bool wants_tag = draws.Chance("group: wants a tag", number, 1, 3) && may_filter;
  if (!group.uses_sql) group.filters = {kTagFilters.at(wants_tag ? 1 : 0)};
  if (!group.has_known_filters() || !may_differ) return;

  const uint64_t change = draws.Draw("group: second release", number, 8);
  if (change >= 6 && !group.uses_sql) {
    const uint64_t old = draws.Draw("group: old tags", number, kTagFilters.size());
    const uint64_t step = 1 + draws.Draw("group: new tags", number, kTagFilters.size() - 1);
    group.filters = {kTagFilters.at(old), kTagFilters.at((old + step) % kTagFilters.size())};
  }
  group.adds_topic = draws.Chance("group: adds a topic", number, 1, 10) && group.topics.size() > 1;
  if (group.adds_topic && !group.has_releases()) group.filters.push_back(group.filters.front());
  if (!group.has_releases()) return;
  using enum Rollout;
  group.rollout =
      Pick(draws, "group: rollout", number, {kBackAndForth, kInPlace, kByRestart, kStalled});
  if (group.rollout != kBackAndForth) group.members = 2;
  // POP-19: a message that was popped before waits for a filter that selects it.
  group.ends_narrow = draws.Chance("group: ends narrow", number, 1, 3) && !group.pops();
}

std::string ReleasesOf(const GroupPlan& group) {
  if (!group.has_releases()) return {};
  constexpr auto kRolloutNames =
      std::to_array({"back and forth", "in place", "by restarts", "only one of them"});
  return fmt::format(", from \"{}\" to \"{}\"{}, {}{}", group.filters.front().text,
                     group.filters.back().text, group.adds_topic ? " and the last topic" : "",
                     kRolloutNames.at(std::to_underlying(group.rollout)),
                     group.ends_narrow ? "" : ", then to both filters");
}

}  // namespace

bool Selects(const Condition& filter, std::string_view tag, const wire::Properties& properties) {
  std::optional<int> price;
  if (const auto text = properties.Find("price")) price = std::stoi(std::string(*text));
  return filter.holds(price, tag);
}

// ORACLE-28, ORACLE-37.
GroupPlan::Wish GroupPlan::WishFor(const client::Message& message) const {
  if (std::ranges::count(topics, message.topic) == 0) return Wish::kUnwanted;
  if (reads_light_queues && !message.properties.Find(wire::kPropertyInnerMultiDispatch)) {
    return Wish::kUnwanted;
  }
  const auto selects = [&](const Condition& filter) {
    return Selects(filter, message.tags, message.properties);
  };
  if (std::ranges::all_of(filters, selects)) return Wish::kWanted;
  return std::ranges::any_of(filters, selects) ? Wish::kDependsOnTime : Wish::kUnwanted;
}

std::string GroupPlan::AudienceOf(int member) const {
  return kind == GroupKind::kBroadcasting ? fmt::format("{}-{}", name, member) : name;
}

wire::SubscriptionGroupConfig GroupPlan::Config() const {
  constexpr int32_t kNeverReached = 1000;
  wire::SubscriptionGroupConfig config{
      .consume_message_orderly = is_ordered, .group_name = name, .retry_queue_nums = retry_queues};
  if (!pops()) return config;
  config.retry_max_times = max_reconsume < 0 ? kNeverReached : max_reconsume;
  config.group_retry_policy.customized_retry_policy.emplace().next = {retry_delay.count()};
  if (kind == GroupKind::kLite) config.attributes["+lite.bind.topic"] = topics.front();
  if (has_wildcard) config.attributes["+lite.sub.wildcard"] = "true";
  return config;
}

std::string GroupPlan::ToString() const {
  constexpr auto kKindNames = std::to_array(
      {"push", "broadcasting", "polling", "assigned", "pull", "simple", "POP", "lite"});
  return fmt::format("group {} reads {}{} with {} {} members{}{}{}{}", name,
                     reads_light_queues ? "the light queues of " : "", fmt::join(topics, " "),
                     members, kKindNames.at(std::to_underlying(kind)), uses_grpc ? ", by gRPC" : "",
                     is_ordered ? ", in order" : "",
                     max_reconsume < 0 ? "" : fmt::format(", {} attempts", max_reconsume + 1),
                     ReleasesOf(*this));
}

GroupPlan DrawGroup(sim::Draws& draws, uint64_t number, const GroupChoices& choices) {
  using enum GroupKind;
  GroupPlan group{.name = fmt::format("g{}", number)};
  group.kind =
      Pick(draws, "group: kind", number,
           {kPush, kPush,   kPush,   kPush, kPush, kPush, kPush, kBroadcasting, kPolling, kAssigned,
            kPull, kSimple, kSimple, kPop,  kPop,  kPop,  kPop,  kPop,          kPop,     kPop});
  if (group.pops() ? choices.is_plain : group.kind == kBroadcasting && !choices.may_broadcast) {
    group.kind = kPush;
  }
  const uint64_t left_out = draws.Draw("group: topics", number, 3 * choices.topics.size());
  std::vector<std::string> lite;
  std::vector<std::string> light;
  bool reads_fifo_topic = false;
  for (size_t i = 0; i < choices.topics.size(); ++i) {
    const TopicPlan& topic = choices.topics[i];
    if (i + 1 == left_out && choices.topics.size() > 1) continue;
    group.topics.push_back(topic.name);
    reads_fifo_topic |= topic.type == TopicType::kFifo;
    if (topic.type == TopicType::kLite) lite = {topic.name};
    if (topic.has_light_queues) light = {topic.name};
  }
  if (draws.Chance("group: light queues", number, 1, 2) && choices.may_broadcast) {
    if (group.kind == kPop && !lite.empty()) {
      group.kind = kLite;
      group.topics = lite;
    } else if ((group.kind == kPop || group.kind == kPull) && !light.empty()) {
      group.reads_light_queues = true;
      group.topics = light;
    }
  }
  group.has_wildcard = draws.Chance("group: wildcard", number, 1, 4) && group.kind == kLite;
  const uint64_t protocols = draws.Draw("group: protocols", number, 6);
  group.uses_grpc =
      protocols > 0 && choices.has_proxies && group.kind >= kPop && !group.reads_light_queues;
  group.uses_remoting = !group.uses_grpc || protocols > 2;
  group.is_ordered = (draws.Chance("group: ordered", number, 1, 3) || group.kind == kLite) &&
                     group.kind != kBroadcasting;
  // POP-9: the broker pops a FIFO topic in order, and the members have to handle it so.
  group.is_ordered |= reads_fifo_topic && group.kind == kPop && !group.reads_light_queues;
  group.members = Pick(draws, "group: members", number, {1, 2});
  DrawFilters(draws, number, choices.may_differ, group);
  group.handling = milliseconds(Pick(draws, "group: handling", number, {0, 2, 20, 300}));
  group.failing_one_in = Pick(draws, "group: failing listeners", number, {0, 50, 5});
  group.max_reconsume = Pick(draws, "group: tries", number, {-1, -1, 1, 2});
  if (group.kind != kPush && !group.pops()) group.max_reconsume = -1;
  group.retry_delay = milliseconds(Pick(draws, "group: retry delay", number, {300, 0, 1500}));
  group.retry_queues = Pick(draws, "group: retry queues", number, {1, 1, 2});
  group.persist_interval = seconds(Pick(draws, "group: persist interval", number, {5, 1}));
  if (const int limit = Pick(draws, "group: limits", number, {0, 0, 1, 2}); limit > 0) {
    group.max_cached_count = static_cast<size_t>(limit);
    group.concurrency = limit;
  }
  return group;
}

}  // namespace rmq::simtest
