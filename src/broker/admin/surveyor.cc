#include "broker/admin/surveyor.h"

#include <fmt/format.h>

#include <algorithm>
#include <type_traits>

#include "base/hash.h"
#include "base/parse_integer.h"
#include "broker/admin/store_times.h"
#include "broker/consume/light_backlogs.h"
#include "broker/members/differences.h"
#include "broker/tables/backlog.h"
#include "runtime/steps.h"
#include "wire/light_queues.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostGoneRows = 10'000;
constexpr size_t kSurveyedLiteTopics = 10;
// Summing up the lag in lite topics takes at most one part in so many of the time.
constexpr int kLiteMeasureShare = 50;
constexpr size_t kFewestTimeReads = 16;
constexpr size_t kMostTimeReads = 2000;
constexpr milliseconds kTimeForTimeReads{3};
// A member that waits for messages asks again within 30 s.
constexpr seconds kOwnerPullsWithin{60};
// What a row and a queue that is sent cost, in queues that are looked at.
constexpr int64_t kWorkOfRow = 8;
constexpr int64_t kWorkOfSending = 4;
// A page has some megabytes.
constexpr int64_t kWorkOfAPage = 200'000;
// It ends the version of a page that another one follows.
constexpr char kMorePages = '+';

Result<void> ForEachRow(Context* ctx, auto& rows, const auto& visit) {
  if (ctx != nullptr) return ForEachInSteps(*ctx, rows, visit);
  const UncountedWork of_a_recording;
  for (auto& [name, row] : rows) visit(name, row);
  return {};
}

std::vector<wire::SurveyedMember> SurveyMembers(const ConsumerGroup& group) {
  std::vector<wire::SurveyedMember> members;
  for (const auto& [client_id, channel] : group.members) {
    // After a change of leader a client has a forwarded connection beside its own for a while.
    const auto [first, last] = group.members.equal_range(client_id);
    const auto is_direct = [](const auto& member) {
      return !member.second.connection->forwarded();
    };
    if (channel.connection->forwarded() && std::any_of(first, last, is_direct)) continue;
    members.push_back({.client_id = client_id,
                       .address = channel.connection->peer().ToString(),
                       .language = std::string(wire::LanguageCodeName(channel.language)),
                       .version = channel.version});
    if (channel.subscriptions == nullptr) continue;
    for (const auto& [topic, named] : *channel.subscriptions) {
      members.back().subscriptions.push_back(
          {named.data.sub_string, named.data.expression_type, topic});
    }
  }
  return members;
}

// A store time holds while its offset stays.
void KeepOldestTimes(const wire::SurveyedGroup& before, wire::SurveyedGroup& now) {
  for (auto& [topic, queues] : now.progress) {
    const auto earlier = before.progress.find(topic);
    if (earlier == before.progress.end()) continue;
    for (size_t i = 0; i < queues.size() && i < earlier->second.size(); ++i) {
      const wire::SurveyedProgress& was = earlier->second[i];
      if (was.committed == queues[i].committed) queues[i].oldest = was.oldest;
    }
  }
}

}  // namespace

Result<wire::BrokerSurvey> Surveyor::Survey(Context& ctx, std::string_view since) {
  if (life_.empty()) life_ = fmt::format("{:x}-{:x}:", self_.now().ms, ctx.Now().ns);
  const bool looks = !since.starts_with(life_) || !since.ends_with(kMorePages);
  if (looks && ctx.Now() >= next_lite_measure_) MeasureLightQueues(ctx);
  std::optional<runtime::Mutex::Guard> looking;
  RMQ_TRY(runtime::Mutex::Guard guard, looking_.Lock(ctx));
  looking.emplace(std::move(guard));
  if (looks && !reading_) {
    RMQ_TRY(Look(&ctx));
    // The disk may hang, and other Consoles do not wait for it.
    looking.reset();
    reading_ = true;
    const Tick until = ctx.Now() + kTimeForTimeReads;
    ReadTimes(ctx, wanted_first_, until);
    ReadTimes(ctx, wanted_later_, until);
    reading_ = false;
    RMQ_TRY(runtime::Mutex::Guard again, looking_.Lock(ctx));
    looking.emplace(std::move(again));
  }
  RMQ_TRY(wire::BrokerSurvey survey, Changes(&ctx, since));
  if (looks) survey.work += work_;
  survey.now = self_.now().ms;
  return survey;
}

// It must not read the wall clock: in the simulator that is an event of the run.
wire::BrokerSurvey Surveyor::Glance(std::string_view since) {
  if (life_.empty()) life_ = fmt::format("{:x}:", self_.runtime.clock().Now().ns);
  Look(nullptr).value();
  return Changes(nullptr, since).value();
}

// BACKLOG-4: a group has one row for all its lite topics and light queues.
void Surveyor::MeasureLightQueues(Context& ctx) {
  const Tick begun = ctx.Now();
  next_lite_measure_ = kNever;
  std::map<std::string, wire::SurveyedLite> measured;
  auto sums = SumLightBacklogs(ctx, store_, metadata_, kSurveyedLiteTopics)
                  .value_or(std::map<LightSumName, LightSum>());
  // The reads below are left out, or one slow read of the disk would freeze the lag for minutes.
  const nanoseconds summing = ctx.Now() - begun;
  for (auto& [name, sum] : sums) {
    const bool is_bound = name.topic != wire::kLmqPrefix;
    wire::SurveyedLite& row = measured[name.group];
    if (is_bound || row.parent.empty()) row.parent = name.topic;
    row.topic_count += sum.queue_count;
    row.lag += sum.count;
    row.end_sum += sum.end_sum;
    for (wire::LiteLagInfo& one : sum.deepest) {
      const std::string queue =
          is_bound ? wire::LiteQueueName(name.topic, one.lite_topic) : one.lite_topic;
      one.earliest_unconsumed_timestamp = StoreTimeAt(ctx, store_, queue, 0, {one.consumer_offset});
      row.deepest.push_back(std::move(one));
    }
    const auto subscribers = metadata_.lite_subscriptions().all().find(name.group);
    if (!is_bound || subscribers == metadata_.lite_subscriptions().all().end()) continue;
    for (const auto& [client_id, topics] : subscribers->second.topics) {
      row.subscription_count += std::ssize(topics);
    }
  }
  if (ctx.Check().has_value()) lite_ = std::move(measured);
  next_lite_measure_ = begun + summing * kLiteMeasureShare;
}

Result<void> Surveyor::Look(Context* ctx) {
  now_ = self_.runtime.clock().Now();
  ++look_count_;
  ++last_change_;  // Each look has a version of its own.
  work_ = 0;
  wanted_first_.clear();
  wanted_later_.clear();
  int64_t spent = 0;
  const auto spend = [&] {
    if (ctx != nullptr) ctx->Spend(work_ - std::exchange(spent, work_));
  };
  RMQ_TRY(
      ForEachRow(ctx, metadata_.topics().all(), [&](const std::string& name, const auto& config) {
        auto& [key, known] = *topics_.try_emplace(name).first;
        LookAtTopic(key, config, known);
        spend();
      }));
  RMQ_TRY(MarkGoneRows(ctx, topics_));
  RMQ_TRY(ForEachRow(ctx, metadata_.groups().all(), [&](const std::string& name, const auto&) {
    auto& [key, known] = *groups_.try_emplace(name).first;
    LookAtGroup(key, known);
    spend();
  }));
  return MarkGoneRows(ctx, groups_);
}

template <typename Row>
void Surveyor::NoteChange(const std::string& name, Known<Row>& known) {
  by_change_.erase(known.change);
  known.change = ++last_change_;
  by_change_.emplace_hint(by_change_.end(), known.change,
                          RowName{&name, std::is_same_v<Row, wire::SurveyedGroup>});
}

template <typename Row>
Result<void> Surveyor::MarkGoneRows(Context* ctx, Table<Row>& table) {
  std::vector<std::string> gone;
  RMQ_TRY(ForEachRow(ctx, table, [&](const std::string& name, Known<Row>& known) {
    if (known.seen_in == look_count_) return;
    gone.push_back(name);
    if (std::exchange(known.gone, true)) return;
    known.row = {};
    NoteChange(table.find(name)->first, known);
  }));
  if (gone.size() <= kMostGoneRows) return {};
  life_ = fmt::format("{:x}-{:x}:", StableHash(life_), look_count_);
  for (const std::string& name : gone) {
    by_change_.erase(table.extract(name).mapped().change);
    if (ctx != nullptr) RMQ_TRY(ctx->Pace());
  }
  return {};
}

void Surveyor::LookAtTopic(const std::string& name, const wire::TopicConfig& config,
                           Known<wire::SurveyedTopic>& known) {
  bool has_changed = false;
  const auto assign = [&](auto& field, const auto& value) {
    if (field == value) return false;
    field = value;
    return has_changed = true;
  };
  known.seen_in = look_count_;
  known.gone = false;
  wire::SurveyedTopic& row = known.row;
  assign(row.name, name);
  assign(row.read_queues, metadata_.topics().ReadableQueueCount(config));
  assign(row.write_queues, config.write_queue_nums);
  assign(row.perm, config.perm);
  assign(row.order, config.order);
  const auto type = config.attributes.find("message.type");
  assign(row.type, type == config.attributes.end() ? std::string_view() : type->second);
  if (self_.role.master()) {
    const auto sent = traffic_.topics().find(name);
    assign(row.sent_bytes,
           sent == traffic_.topics().end() ? 0 : sent->second.traffic.bytes.total());
  }
  assign(row.attributes, config.attributes);

  const std::vector<store::QueueInfo> queues = store_.Queues(name);
  if (row.queues.size() != queues.size()) {
    row.queues.resize(queues.size());
    has_changed = true;
  }
  for (size_t i = 0; i < queues.size(); ++i) {
    wire::SurveyedQueue& queue = row.queues[i];
    if (assign(queue.id, queues[i].queue_id)) queue.last_write = 0;
    if (assign(queue.max, queues[i].max.value)) queue.last_write = 0;
    assign(queue.min, queues[i].min.value);
    if (queue.last_write == 0 && queue.max > queue.min) {
      wanted_later_.push_back({.topic = &name, .queue = queue.id, .offset = queue.max - 1});
    }
  }
  if (has_changed) NoteChange(name, known);
  work_ += 1 + std::ssize(queues);
}

void Surveyor::LookAtGroup(const std::string& name, Known<wire::SurveyedGroup>& known) {
  const std::set<std::string> with_offsets = metadata_.cursors().OrdinaryTopicsOf(name);
  const wire::SubscriptionGroupConfig& settings = *metadata_.groups().Find(name);
  wire::SurveyedGroup row{.name = name,
                          .settings = wire::GroupSettings::Of(settings),
                          .retry_policy = settings.group_retry_policy,
                          .attributes = settings.attributes};
  const ConsumerGroup* online = metadata_.clients().FindConsumers(name);
  if (const auto measured = lite_.find(name); measured != lite_.end()) row.lite = measured->second;
  if (const auto bound = wire::LiteGroup::Of(settings.attributes)) {
    if (!row.lite.has_value()) row.lite.emplace();
    row.lite->parent = bound->parent;
  }
  const auto add = [&](const std::string& topic) {
    if (row.lite.has_value() && row.lite->parent == topic) return;
    const wire::TopicConfig* config = metadata_.topics().Find(topic);
    if (config == nullptr || row.progress.contains(topic)) return;
    // The topic was made during this look, and the next one will have it.
    const auto surveyed = topics_.find(topic);
    if (surveyed == topics_.end() || surveyed->second.gone) return;
    row.progress.emplace(topic, ProgressOf(name, *config, online));
    work_ += kWorkOfRow + config->read_queue_nums;
  };
  for (const std::string& topic : with_offsets) add(topic);
  if (online != nullptr) {
    row.consume_type = static_cast<int32_t>(online->consume_type);
    row.broadcasting = online->message_model == wire::MessageModel::kBroadcasting;
    row.members = SurveyMembers(*online);
    for (const wire::SurveyedMember& member : row.members) {
      for (const auto& subscription : member.subscriptions) add(subscription.topic);
    }
  }
  if (auto differences = DifferencesOf(metadata_, name); !differences.empty()) {
    row.differences = std::move(differences);
  }
  // Java's push consumer says CONSUME_PASSIVELY in POP mode, too.
  const auto is_popped = [&](const std::string& topic) {
    if (wire::IsRetryTopic(topic))
      return false;  // Its leases may stay in use after a change to pull.
    return metadata_.cursors().popped().contains(OffsetKey(topic, name)) &&
           (online == nullptr || !online->pulls.contains(topic));
  };
  if (!metadata_.cursors().popped().empty() && std::ranges::any_of(with_offsets, is_popped)) {
    row.consume_type = static_cast<int32_t>(wire::ConsumeType::kPop);
  }
  work_ += kWorkOfRow * (1 + std::ssize(row.members));
  KeepOldestTimes(known.row, row);
  if (row != known.row) {
    known.row = std::move(row);
    NoteChange(name, known);
  }
  known.gone = false;
  known.seen_in = look_count_;
  WantOldest(name, known.row);
}

// CONSOLE-2.
std::vector<wire::SurveyedProgress> Surveyor::ProgressOf(const std::string& group,
                                                         const wire::TopicConfig& config,
                                                         const ConsumerGroup* online) {
  const std::string& topic = config.topic_name;
  const std::vector<Backlog> backlogs = BacklogsIn(store_, metadata_, group, config);
  std::vector<wire::SurveyedProgress> queues;
  for (const Backlog& backlog : backlogs) {
    // The list has no gaps, so a queue that does not count is shown as consumed.
    for (auto id = static_cast<int32_t>(queues.size()); id < backlog.queue_id; ++id) {
      const QueueOffset end = store_.MaxOffset(topic, id).value_or(QueueOffset{});
      queues.push_back({.queue = id, .committed = end.value});
    }
    queues.push_back(
        {.queue = backlog.queue_id, .committed = backlog.consumed.value_or(QueueOffset{-1}).value});
  }
  const int64_t queue_count = std::ssize(queues);
  if (online == nullptr || !online->pulls.contains(topic)) return queues;
  std::map<uint64_t, std::string_view> members;  // by connection
  for (const auto& [client_id, channel] : online->members) {
    members.emplace(channel.connection->id(), client_id);
  }
  for (const auto& [id, pull] : online->pulls.find(topic)->second) {
    const auto member = members.find(pull.connection);
    if (id >= queue_count || member == members.end()) continue;
    // A member stops pulling while it holds many messages that its listener has not finished.
    const bool holds_messages = pull.from.value > std::max<int64_t>(queues[id].committed, 0);
    if (holds_messages || now_ - pull.at <= kOwnerPullsWithin) queues[id].owner = member->second;
  }
  return queues;
}

void Surveyor::WantOldest(const std::string& name, const wire::SurveyedGroup& group) {
  int64_t most = 0;
  std::optional<Wanted> deepest;
  for (const auto& [topic, progress] : group.progress) {
    for (const wire::SurveyedQueue& queue : topics_.find(topic)->second.row.queues) {
      if (queue.id >= std::ssize(progress)) break;
      const int64_t first = std::max(progress[queue.id].committed, queue.min);
      if (first >= queue.max || progress[queue.id].oldest != 0) continue;
      const Backlog backlog =
          BacklogIn(metadata_, name,
                    {.topic = topic, .queue_id = queue.id, .min = {queue.min}, .max = {queue.max}});
      const Wanted wanted{
          .group = &name, .topic = &topic, .queue = queue.id, .offset = backlog.first.value};
      if (queue.max - first > most) {
        most = queue.max - first;
        if (deepest.has_value()) wanted_later_.push_back(*deepest);
        deepest = wanted;
      } else {
        wanted_later_.push_back(wanted);
      }
    }
  }
  if (deepest.has_value()) wanted_first_.push_back(*deepest);
}

// Each survey begins at another place, so that every row has its turn.
void Surveyor::ReadTimes(Context& ctx, const std::vector<Wanted>& wanted, Tick until) {
  for (size_t i = 0; i < std::min(wanted.size(), kMostTimeReads); ++i) {
    if (i >= kFewestTimeReads && ctx.Now() >= until) return;
    const Wanted& next = wanted[read_count_++ % wanted.size()];
    const int64_t time = StoreTimeAt(ctx, store_, *next.topic, next.queue, {next.offset});
    if (!ctx.Pace(kWorkOfRow).has_value()) return;
    NoteTime(next, time > 0 ? time : -1);  // What can't be read is not tried again.
    work_ += kWorkOfRow;
  }
}

void Surveyor::NoteTime(const Wanted& wanted, int64_t time) {
  if (wanted.group != nullptr) {
    Known<wire::SurveyedGroup>& known = groups_.find(*wanted.group)->second;
    known.row.progress.find(*wanted.topic)->second[wanted.queue].oldest = time;
    NoteChange(*wanted.group, known);
  } else {
    Known<wire::SurveyedTopic>& known = topics_.find(*wanted.topic)->second;
    std::ranges::find(known.row.queues, wanted.queue, &wire::SurveyedQueue::id)->last_write = time;
    NoteChange(*wanted.topic, known);
  }
}

// Returns the work of sending it.
int64_t Surveyor::AddRow(const RowName& row, wire::BrokerSurvey& survey) const {
  const auto add = [&](const auto& known, auto& rows, std::vector<std::string>& gone) {
    if (!known.gone) rows.push_back(known.row);
    if (known.gone && !survey.whole) gone.push_back(*row.name);
  };
  if (!row.is_group) {
    const auto& known = topics_.at(*row.name);
    add(known, survey.topics, survey.gone_topics);
    return kWorkOfSending * (2 + std::ssize(known.row.queues));
  }
  const auto& known = groups_.at(*row.name);
  add(known, survey.groups, survey.gone_groups);
  int64_t count = kWorkOfRow;
  for (const auto& [topic, queues] : known.row.progress) count += std::ssize(queues);
  for (const auto& member : known.row.members) count += 1 + std::ssize(member.subscriptions);
  return kWorkOfSending * count;
}

Result<wire::BrokerSurvey> Surveyor::Changes(Context* ctx, std::string_view since) const {
  const int64_t after =
      since.starts_with(life_) ? ParseLeadingInteger(since.substr(life_.size())).value_or(-1) : -1;
  const BrokerConfig& config = self_.config;
  wire::BrokerSurvey survey{.whole = after < 0 || after > last_change_,
                            .name = config.broker_name,
                            .cluster = config.cluster_name,
                            .address = self_.address(),
                            .id = self_.role.broker_id,
                            .mode = std::string(ha::ModeName(config.ha)),
                            .term = self_.role.term,
                            .permission = config.broker_permission};
  // A row whose store time is read meanwhile comes a second time, and the later one counts.
  int64_t sent = survey.whole ? 0 : after;
  for (auto next = by_change_.upper_bound(sent); next != by_change_.end();
       next = by_change_.upper_bound(sent)) {
    survey.more = ctx != nullptr && survey.work >= kWorkOfAPage;
    if (survey.more) break;
    sent = next->first;
    const int64_t work = AddRow(next->second, survey);
    survey.work += work;
    if (ctx != nullptr) RMQ_TRY(ctx->Pace(work / kWorkOfSending));
  }
  survey.version = fmt::format("{}{}", life_, survey.more ? sent : last_change_);
  if (survey.more) survey.version += kMorePages;
  std::ranges::stable_sort(survey.topics, {}, &wire::SurveyedTopic::name);
  std::ranges::stable_sort(survey.groups, {}, &wire::SurveyedGroup::name);
  return survey;
}

}  // namespace rmq::broker
