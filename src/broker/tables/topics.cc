#include "broker/tables/topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "broker/config/attributes.h"
#include "broker/config/broker_config.h"
#include "wire/light_queues.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostDeletedTopics = 10'000;
constexpr size_t kMostRecentChanges = 1000;
constexpr int32_t kReadWrite = wire::kPermRead | wire::kPermWrite;

}  // namespace

Result<void> Topics::FinishLoading(Context& /*ctx*/, runtime::Log& /*log*/,
                                   runtime::Directory& /*config*/) {
  if (origin() == Origin::kNoFile) Changed();
  AddSystemTopics();
  return {};
}

Result<TopicsState> Topics::CopyState(Context& ctx) const {
  TopicsState state;
  RMQ_TRY(CopyInSteps(ctx, topics_, state.topics.topic_config_table));
  state.topics.data_version = data_version_;
  if (!deleted_.empty()) state.deleted.emplace(deleted_.begin(), deleted_.end());
  if (drain_ != DrainState()) state.drain = drain_;
  if (!with_kept_queues_.empty()) state.readable_queues.emplace();
  for (const auto& [name, topic] : with_kept_queues_) {
    state.readable_queues->emplace(name, topic.read_queue_nums);
  }
  return state;
}

void Topics::ReplaceState(TopicsState state) {
  topics_ = {std::make_move_iterator(state.topics.topic_config_table.begin()),
             std::make_move_iterator(state.topics.topic_config_table.end())};
  topics_.erase(std::string(store::kMetadataTopic));
  deleted_.clear();
  if (state.deleted.has_value()) deleted_.insert(state.deleted->begin(), state.deleted->end());
  for (auto& [name, config] : topics_) {
    if (config.topic_name.empty()) config.topic_name = name;  // written by hand
    deleted_.erase(name);
  }
  data_version_ = state.topics.data_version;
  recent_.clear();
  drain_ = std::move(state.drain).value_or(DrainState());
  with_kept_queues_.clear();
  for (const auto& [name, count] : state.readable_queues.value_or(ReadableQueueCounts())) {
    SetReadableQueueCount(name, count);
  }
  changed_.NotifyAll();
}

// Apache's broker writes a later data version, and no applied offset.
std::vector<std::string> Topics::RowsOnlyIn(const TopicsState& former) {
  if (origin() == Origin::kFileWithoutOffset &&
      data_version_.counter > former.topics.data_version.counter) {
    return {};
  }
  std::vector<std::string> names;
  for (const auto& [name, topic] : former.topics.topic_config_table) {
    if (topics_.contains(name) || IsSystem(name)) continue;
    names.push_back(name);
    if (!keeps_removed_rows()) continue;
    topics_[name] = topic;
    deleted_.erase(name);
  }
  return names;
}

void Topics::ApplyChange(TopicsChange change, const RecordInfo& record) {
  bool changed = !change.remove.empty();
  for (const std::string& name : change.remove) Remove(name, record);
  for (wire::TopicConfig& topic : change.create) {
    if (!topics_.contains(topic.topic_name)) change.put.push_back(std::move(topic));
  }
  for (const wire::TopicConfig& topic : change.put) {
    const wire::TopicConfig* before = Find(topic.topic_name);
    changed |= before == nullptr || *before != topic;
    deleted_.erase(topic.topic_name);
    // No queue becomes unreadable before the master has found it consumed.
    const int32_t readable = before == nullptr ? 0 : ReadableQueueCount(*before);
    topics_.insert_or_assign(topic.topic_name, topic);
    SetReadableQueueCount(topic.topic_name, readable);
  }
  for (const auto& [name, count] : change.readable_queues.value_or(ReadableQueueCounts())) {
    changed |= SetReadableQueueCount(name, count);
  }
  for (const std::string& name : change.in_order) {
    const auto topic = topics_.find(name);
    if (topic == topics_.end()) continue;
    changed |= !std::exchange(topic->second.order, true);
    SetReadableQueueCount(name, ReadableQueueCount(topic->second));
  }
  if (change.drain.has_value()) {
    changed |= drain_.draining != change.drain->draining ||
               drain_.open_topics != change.drain->open_topics;
    drain_ = *std::move(change.drain);
    MarkChanged();
  }
  if (!changed) return;
  if (!change.remove.empty() || change.readable_queues.has_value() || !change.in_order.empty() ||
      change.drain.has_value()) {
    return Changed();
  }
  Changed(change.put | std::views::transform(&wire::TopicConfig::topic_name) |
          std::ranges::to<std::vector>());
}

// It also renews the copy of the topic's settings. True: the count has changed.
bool Topics::SetReadableQueueCount(const std::string& name, int32_t count) {
  const wire::TopicConfig* topic = Find(name);
  if (topic == nullptr) return false;
  const int32_t before = ReadableQueueCount(*topic);
  if (count <= topic->read_queue_nums) {
    with_kept_queues_.erase(name);
  } else {
    (with_kept_queues_[name] = *topic).read_queue_nums = std::min(count, kMaxQueuesOfTopic);
  }
  return ReadableQueueCount(*topic) != before;
}

int32_t Topics::ReadableQueueCount(const wire::TopicConfig& topic) const {
  const auto kept = with_kept_queues_.find(topic.topic_name);
  return kept == with_kept_queues_.end() ? topic.read_queue_nums : kept->second.read_queue_nums;
}

void Topics::Remove(const std::string& topic, const RecordInfo& record) {
  topics_.erase(topic);
  with_kept_queues_.erase(topic);
  deleted_[topic] = record.offset.value;
  if (record.own) MarkUnpurged(topic);
  if (deleted_.size() <= kMostDeletedTopics) return;
  deleted_.erase(
      std::ranges::min_element(deleted_, {}, [](const auto& one) { return one.second; }));
}

std::vector<std::string> Topics::deleted() const {
  std::vector<std::string> names;
  for (const auto& [name, offset] : deleted_) names.push_back(name);
  return names;
}

store::MessageStore::TopicState Topics::StateOf(std::string_view topic) const {
  using enum store::MessageStore::TopicState;
  if (deleting_.contains(topic) || unpurged_.contains(topic)) return kBeingDeleted;
  return deleted_.contains(topic) && !creating_.contains(topic) ? kDeleted : kOpen;
}

void Topics::BecomeMaster(int64_t term) {
  if (term > data_version_.state_version) {
    data_version_.state_version = term;
    Changed();
  }
  AddSystemTopics();
}

// The topics that Apache's broker makes at start, with its numbers of queues and permissions.
void Topics::AddSystemTopics() {
  const size_t before = topics_.size();
  AddSystem(wire::kSelfTestTopic, 1, kReadWrite);
  if (config_.auto_create_topic_enable) {
    AddSystem(wire::kAutoCreateTopicKeyTopic, config_.default_topic_queue_nums,
              wire::kPermInherit | kReadWrite);
  }
  AddSystem(wire::kBenchmarkTopic, 1024, kReadWrite);
  const int32_t inherit_cluster = config_.cluster_topic_enable ? kReadWrite : 0;
  AddSystem(config_.cluster_name, kQueuesOfClusterTopic, wire::kPermInherit | inherit_cluster);
  const int32_t inherit_broker = config_.broker_topic_enable ? kReadWrite : 0;
  AddSystem(config_.broker_name, kQueuesOfBrokerTopic, wire::kPermInherit | inherit_broker);
  AddSystem(wire::kOffsetMovedEventTopic, 1, kReadWrite);
  AddSystem(wire::kScheduleTopic, 18, kReadWrite);
  if (config_.timer_wheel_enable) AddSystem(wire::kTimerTopic, 1, kReadWrite);
  AddSystem(wire::kTraceTopic, 1, kReadWrite);
  if (config_.trace_topic_enable) AddSystem(config_.msg_trace_topic_name, 1, kReadWrite);
  AddSystem(fmt::format("{}_{}", config_.cluster_name, wire::kReplyTopicPostfix), 1, kReadWrite);
  AddSystem(wire::kTransHalfTopic, 1, kReadWrite);
  AddSystem(wire::kTransOpHalfTopic, 1, kReadWrite);
  AddSystem(wire::kTransCheckMaxTimeTopic, 1, kReadWrite);
  if (topics_.size() != before) Changed();
}

void Topics::AddSystem(std::string_view topic, int32_t queues, int32_t perm) {
  deleted_.erase(std::string(topic));
  topics_.try_emplace(std::string(topic), wire::TopicConfig{.perm = perm,
                                                            .read_queue_nums = queues,
                                                            .topic_name = std::string(topic),
                                                            .write_queue_nums = queues});
}

bool Topics::IsSystem(std::string_view topic) const {
  return wire::IsSystemTopic(topic) || topic == config_.cluster_name ||
         topic == config_.broker_name ||
         (config_.trace_topic_enable && topic == config_.msg_trace_topic_name) ||
         topic == fmt::format("{}_{}", config_.cluster_name, wire::kReplyTopicPostfix);
}

const wire::TopicConfig* Topics::Find(std::string_view topic) const {
  const auto found = topics_.find(topic);
  return found == topics_.end() ? nullptr : &found->second;
}

bool Topics::IsLightQueue(std::string_view topic) const {
  return wire::IsLiteQueue(topic) || (config_.has_light_queues() && wire::IsLmq(topic));
}

const wire::TopicConfig* Topics::FindLiteParent(std::string_view topic) const {
  const wire::TopicConfig* found = Find(topic);
  return found != nullptr && wire::IsLiteParent(found->attributes) ? found : nullptr;
}

const wire::TopicConfig* Topics::FindReadable(std::string_view topic) {
  if (const auto kept = with_kept_queues_.find(topic); kept != with_kept_queues_.end()) {
    return &kept->second;
  }
  const wire::TopicConfig* found = Find(topic);
  if (found != nullptr || !IsLightQueue(topic)) return found;
  if (!wire::ValidateLightQueue(topic).has_value()) return nullptr;
  int32_t perm = kReadWrite;
  if (wire::IsLiteQueue(topic)) {
    const wire::TopicConfig* parent = FindLiteParent(wire::ParentOfLiteQueue(topic));
    if (parent == nullptr) return nullptr;
    perm = parent->perm;
  }
  light_queue_ = {
      .perm = perm, .read_queue_nums = 1, .topic_name = std::string(topic), .write_queue_nums = 1};
  return &light_queue_;
}

void Topics::Changed(std::optional<std::vector<std::string>> only) {
  if (only.has_value()) {
    recent_.emplace_back(data_version_, *std::move(only));
  } else {
    recent_.clear();
  }
  if (recent_.size() > kMostRecentChanges) recent_.pop_front();
  data_version_ = data_version_.Next(clock_.WallNow());
  MarkChanged();
  changed_.NotifyAll();
}

// The store refuses messages for a topic that is being deleted, and a replica stores none.
const wire::TopicConfig& Topics::Create(wire::TopicConfig topic) {
  const std::string name = topic.topic_name;
  if (!proposer_.is_master() || StateOf(name) == store::MessageStore::TopicState::kBeingDeleted) {
    return provisional_ = std::move(topic);
  }
  const auto [creating, is_new] = creating_.try_emplace(name, topic);
  if (!is_new) return creating->second;
  proposer_.Propose({Encode({.create = {topic}})}, Flush::kAsMessages,
                    [this, name](const Result<void>&) { creating_.erase(name); });
  return provisional_ = std::move(topic);
}

const wire::TopicConfig* Topics::CreateForSend(std::string_view topic,
                                               std::string_view default_topic, int32_t queue_nums,
                                               bool unit_mode) {
  if (!config_.auto_create_topic_enable || topic == store::kMetadataTopic) return nullptr;
  const wire::TopicConfig* origin = Find(default_topic);
  if (origin == nullptr || (origin->perm & wire::kPermInherit) == 0) return nullptr;
  wire::TopicConfig made;
  made.topic_name = topic;
  made.perm = origin->perm & ~wire::kPermInherit;
  made.read_queue_nums = made.write_queue_nums =
      std::max(0, std::min(queue_nums, origin->write_queue_nums));
  made.topic_filter_type = origin->topic_filter_type;
  if (unit_mode) made.topic_sys_flag = wire::kTopicFlagUnit;
  if (made.write_queue_nums == 0) return nullptr;
  return &Create(std::move(made));
}

const wire::TopicConfig& Topics::CreateForGroup(std::string_view topic, int32_t queue_nums,
                                                bool unit_mode) {
  if (const wire::TopicConfig* existing = Find(topic)) return *existing;
  return Create({.perm = kReadWrite,
                 .read_queue_nums = queue_nums,
                 .topic_name = std::string(topic),
                 .topic_sys_flag = unit_mode ? wire::kTopicFlagUnitSub : 0,
                 .write_queue_nums = queue_nums});
}

void Topics::MarkInOrder(const std::map<std::string, std::string>& topics) {
  TopicsChange change;
  for (const auto& [name, queues] : topics) {
    const wire::TopicConfig* topic = Find(name);
    if (topic != nullptr && !topic->order) change.in_order.push_back(name);
  }
  if (change.in_order.empty() || !proposer_.is_master()) return;
  proposer_.Propose({Encode(change)}, Flush::kAsMessages, nullptr);
}

bool Topics::Adopt(const std::string& topic, int32_t queue_nums) {
  if (topics_.contains(topic) || deleted_.contains(topic)) return false;
  topics_[topic] = {
      .read_queue_nums = queue_nums, .topic_name = topic, .write_queue_nums = queue_nums};
  Changed();
  return true;
}

wire::TopicConfig Topics::AsRegistered(wire::TopicConfig topic) const {
  topic.read_queue_nums = ReadableQueueCount(topic);
  if (drain_.draining && !drain_.open_topics.contains(topic.topic_name))
    topic.perm &= ~wire::kPermWrite;
  if (!config_.readable() || !config_.writable()) topic.perm &= config_.broker_permission;
  topic.topic_sys_flag &= ~wire::kTopicFlagDedup;
  if (wire::DedupWindowOf(topic.attributes).count() > 0) {
    topic.topic_sys_flag |= wire::kTopicFlagDedup;
  }
  return topic;
}

Result<wire::TopicConfigSerializeWrapper> Topics::ForRegistration(Context& ctx) const {
  wire::TopicConfigSerializeWrapper wrapper{.data_version = data_version_};
  auto& table = wrapper.topic_config_table;
  RMQ_TRY(
      ForEachInSteps(ctx, topics_, [&](const std::string& name, const wire::TopicConfig& topic) {
        table.emplace_hint(table.end(), name, AsRegistered(topic));
      }));
  return wrapper;
}

std::optional<wire::TopicConfigSerializeWrapper> Topics::ChangesForRegistration(
    const wire::DataVersion& version) const {
  wire::TopicConfigSerializeWrapper wrapper{.data_version = data_version_};
  for (const auto& [before, names] : std::views::reverse(recent_)) {
    if (wrapper.topic_config_table.size() + names.size() > kMostRecentChanges) break;
    for (const std::string& name : names) {
      wrapper.topic_config_table.try_emplace(name, AsRegistered(topics_.at(name)));
    }
    if (before == version) return wrapper;
  }
  return std::nullopt;
}

}  // namespace rmq::broker
