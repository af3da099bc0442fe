// Topics: the broker's topics with their queues and permissions; topics.json. One executor.
//
// Topics are made, changed and deleted by records in the log. Every change bumps the data version,
// by which NameServers see that they are behind. Rules: spec/store/config-files.md, metadata.md.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/drain_state.h"
#include "broker/tables/state_machine.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "store/message_store.h"
#include "wire/table_rules.h"
#include "wire/topic_config.h"

namespace rmq::broker {

struct BrokerConfig;

using wire::kMaxQueuesOfTopic;

// RECOVER-8: it holds the messages that became due while their topic was deleted. It is not in the
// table, so clients can't read it.
inline constexpr std::string_view kParkedTopic = "rmq_sys_parked";

// SCALE-70: by topic, how many queues are readable although it has fewer read queues.
using ReadableQueueCounts = std::map<std::string, int32_t>;

struct TopicsChange {
  std::vector<wire::TopicConfig> put;
  std::vector<wire::TopicConfig> create;  // unless they exist
  std::vector<std::string> remove;
  std::vector<std::string> in_order;  // get TopicConfig::order
  std::optional<DrainState> drain;
  std::optional<ReadableQueueCounts> readable_queues;  // Other topics keep theirs.

  template <typename V>
  void Fields(V& v) {
    v.Field("create", create);
    v.Field("drain", drain);
    v.Field("inOrder", in_order);
    v.Field("put", put);
    v.Field("readableQueues", readable_queues);
    v.Field("remove", remove);
  }
};

struct TopicsState {
  wire::TopicConfigSerializeWrapper topics;
  std::optional<std::map<std::string, int64_t>> deleted;  // with the offsets of their records
  std::optional<DrainState> drain;
  std::optional<ReadableQueueCounts> readable_queues;

  template <typename V>
  void Fields(V& v) {
    topics.Fields(v);
    v.Field("deletedTopics", deleted);
    v.Field("drain", drain);
    v.Field("readableQueues", readable_queues);
  }
};

class Topics final : public Table<TopicsChange, TopicsState> {
 public:
  using TopicTable = Rows<std::string, wire::TopicConfig>;
  // Of the topics that are named after the broker and after its cluster.
  static constexpr int32_t kQueuesOfBrokerTopic = 1;
  static constexpr int32_t kQueuesOfClusterTopic = 16;

  // All outlive it.
  Topics(Proposer& proposer, const BrokerConfig& config, const runtime::Clock& clock)
      : Table("topics"), proposer_(proposer), config_(config), clock_(clock) {}

  // Adds the system's topics, too.
  Result<void> FinishLoading(Context& ctx, runtime::Log& log, runtime::Directory& config) override;
  // NameServers prefer the master of the later term (NS-5).
  void BecomeMaster(int64_t term) override;

  const wire::TopicConfig* Find(std::string_view topic) const;
  // As Find, for readers: its read queues are those of ReadableQueueCount. It also describes a
  // light queue, whether that has had a message or not (LITE-2). That result is valid until the
  // next call.
  const wire::TopicConfig* FindReadable(std::string_view topic);
  // SCALE-70: its read queues, and the removed ones that are kept for their unread messages.
  int32_t ReadableQueueCount(const wire::TopicConfig& topic) const;
  // The topics that keep removed queues, as FindReadable returns them.
  const TopicTable& with_kept_queues() const { return with_kept_queues_; }
  bool IsLightQueue(std::string_view topic) const;
  // Null unless it exists and has the message.type LITE.
  const wire::TopicConfig* FindLiteParent(std::string_view topic) const;
  // Whether it exists, or a request has proposed it.
  bool IsKnown(std::string_view topic) const {
    return topics_.contains(topic) || creating_.contains(topic);
  }
  const TopicTable& all() const { return topics_; }
  const wire::DataVersion& data_version() const { return data_version_; }
  // True for the system's own topics of this broker: its name and its cluster's too.
  bool IsSystem(std::string_view topic) const;

  // --- Topics that a client's request makes. Each call proposes the topic, and returns what it
  // will be, valid until the caller suspends. Find has it once it is committed (META-4).
  // For a message that was sent to an unknown topic: it inherits permission and queues from
  // `default_topic` (TBW102, with autoCreateTopicEnable). Null: not allowed. `unit_mode`: its
  // sender belongs to a unit.
  const wire::TopicConfig* CreateForSend(std::string_view topic, std::string_view default_topic,
                                         int32_t queue_nums, bool unit_mode);
  // The retry or dead-letter topic of a group. `unit_mode`: its members belong to a unit.
  const wire::TopicConfig& CreateForGroup(std::string_view topic, int32_t queue_nums,
                                          bool unit_mode);

  // --- Deleting (META-9): BeginDeletion, the record, EndDeletion, and the purge of its queues.
  store::MessageStore::TopicState StateOf(std::string_view topic) const;
  void BeginDeletion(const std::string& topic) { deleting_.insert(topic); }
  void EndDeletion(const std::string& topic) { deleting_.erase(deleting_.find(topic)); }
  // The last deleted topics that were not made again.
  std::vector<std::string> deleted() const;
  // At the master: deleted topics whose queues may still be in the store.
  const std::set<std::string, std::less<>>& unpurged() const { return unpurged_; }
  void MarkUnpurged(const std::string& topic) { unpurged_.insert(topic); }
  void MarkPurged(const std::string& topic) { unpurged_.erase(topic); }

  // --- Without a record.
  // Those that are missing: TBW102 is there with autoCreateTopicEnable alone.
  void AddSystemTopics();
  // A topic that the store holds messages of (BROKER-50). False: it is known, or was deleted.
  bool Adopt(const std::string& topic, int32_t queue_nums);

  const DrainState& drain() const { return drain_; }
  // What is registered with NameServers: every topic with all its readable queues, its permission
  // narrowed by the broker's and by a drain.
  // It is copied in steps, so topics may be newer than the data version.
  Result<wire::TopicConfigSerializeWrapper> ForRegistration(Context& ctx) const;
  // The same with only the topics that were made or changed after `version`. Empty: those are not
  // known, or more has changed.
  std::optional<wire::TopicConfigSerializeWrapper> ChangesForRegistration(
      const wire::DataVersion& version) const;
  // Their messages are sent in order: `topics` are the keys. Unknown ones are left out.
  void MarkInOrder(const std::map<std::string, std::string>& topics);
  // The broker's permission or its Filter Servers are others: NameServers take topics over only
  // with a new data version.
  void RegistrationChanged() { Changed(); }

  // Notified after every change: who registers with NameServers waits here.
  runtime::Condition& changed() { return changed_; }

 private:
  void AddSystem(std::string_view topic, int32_t queues, int32_t perm);
  // `only`: nothing but these topics has changed, and they exist.
  void Changed(std::optional<std::vector<std::string>> only = std::nullopt);
  wire::TopicConfig AsRegistered(wire::TopicConfig topic) const;
  bool SetReadableQueueCount(const std::string& name, int32_t count);
  const wire::TopicConfig& Create(wire::TopicConfig topic);
  void Remove(const std::string& topic, const RecordInfo& record);
  void ApplyChange(TopicsChange change, const RecordInfo& record) override;
  Result<TopicsState> CopyState(Context& ctx) const override;
  void ReplaceState(TopicsState state) override;
  [[nodiscard]] std::string_view rows_property() const override { return "topicConfigTable"; }
  std::vector<std::string> RowsOnlyIn(const TopicsState& former) override;
  void BecomeReplica() override { unpurged_.clear(); }

  Proposer& proposer_;
  const BrokerConfig& config_;
  const runtime::Clock& clock_;
  TopicTable topics_;
  TopicTable with_kept_queues_;
  std::map<std::string, int64_t, std::less<>> deleted_;
  wire::DataVersion data_version_;
  DrainState drain_;
  TopicTable creating_;            // proposed, and not applied
  wire::TopicConfig provisional_;  // what Create has returned last
  wire::TopicConfig light_queue_;  // what FindReadable has returned last for one
  std::multiset<std::string, std::less<>> deleting_;
  std::set<std::string, std::less<>> unpurged_;
  runtime::Condition changed_;
  // The last changes, each with the data version before it.
  std::deque<std::pair<wire::DataVersion, std::vector<std::string>>> recent_;
};

}  // namespace rmq::broker
