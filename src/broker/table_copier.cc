#include "broker/table_copier.h"

#include <fmt/format.h>

#include "base/marks.h"
#include "broker/delayed_delivery.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr seconds kTablesInterval{1};
constexpr milliseconds kConsumersInterval{250};
constexpr seconds kMajorityPatience{2};
constexpr seconds kJavaTablesInterval{2};
constexpr seconds kTablesSilence{5};
constexpr milliseconds kWaitForLog{100};

bool IsNewer(const wire::DataVersion& a, const wire::DataVersion& b) {
  return std::pair(a.state_version, a.counter) > std::pair(b.state_version, b.counter);
}

}  // namespace

// What the asker has; tables with these versions are left out.
struct TableCopier::Known {
  std::optional<wire::DataVersion> topics;
  std::optional<wire::DataVersion> groups;
  int64_t offset_changes = -1;
  int64_t consumer_changes = -1;

  template <typename V>
  void Fields(V& v) {
    v.Field("consumerChanges", consumer_changes);
    v.Field("groups", groups);
    v.Field("offsetChanges", offset_changes);
    v.Field("topics", topics);
  }
};

struct TableCopier::Tables {
  std::optional<wire::TopicConfigSerializeWrapper> topics;
  std::optional<wire::SubscriptionGroupWrapper> groups;
  std::optional<ConsumerOffsets::Table> offsets;
  int64_t offset_changes = 0;
  ConsumerOffsets::Table own_offsets;  // committed at a slave
  wire::DelayOffsetSerializeWrapper delays;
  std::optional<int64_t> oldest_timer;
  std::optional<ConsumerCopy> consumers;
  int64_t consumer_changes = 0;
  int64_t log_end = 0;  // offsets, delays and timers speak of the log up to here

  template <typename V>
  void Fields(V& v) {
    v.Field("consumerChanges", consumer_changes);
    v.Field("consumers", consumers);
    v.Field("delays", delays);
    v.Field("groups", groups);
    v.Field("logEnd", log_end);
    v.Field("offsetChanges", offset_changes);
    v.Field("offsets", offsets);
    v.Field("oldestTimer", oldest_timer);
    v.Field("ownOffsets", own_offsets);
    v.Field("topics", topics);
  }
};

Result<wire::DelayOffsetSerializeWrapper> TableCopier::Delays(Context& ctx) {
  if (duties) return duties().delays;
  RMQ_TRY(const auto locked, writing_delays_.Lock(ctx));
  return ReadDelayProgress(ctx, node_.runtime.log(), metadata_.directory());
}

Result<void> TableCopier::AwaitMajority(Context& ctx) {
  if (!node_.options.dledger) return {};
  const wire::DataVersion topics = metadata_.topics().data_version();
  const wire::DataVersion groups = metadata_.groups().data_version();
  metadata_.topics().changed().NotifyAll();  // Replicas wait there for groups, too.
  Context timed = ctx.WithTimeout(kMajorityPatience);
  do {
    raft::Ids holders = {node_.identity.member};
    for (const auto& [member, has] : copied_) {
      if (!IsNewer(topics, has.first) && !IsNewer(groups, has.second)) holders.insert(member);
    }
    if (node_.leads && ha::LastMembers(node_.note.epochs)->IsMajority(holders)) return {};
  } while (node_.leads && more_copied_.Wait(timed).has_value());
  RMQ_REACHED("broker: a change of topics or groups reaches no majority");
  return Fail(ErrorCode::kUnavailable,
              "no majority of dLegerPeers has the change yet; it may be lost. Try again");
}

// HA-45.
void TableCopier::HandOverConsumers(ClientTable& clients, QueueLocks& queue_locks, Tick now) {
  if (now - consumers_seen_ > QueueLocks::kLockLifetime) consumers_ = {};
  consumers_.GiveTo(clients, queue_locks, now);
  copied_.clear();
  clients_ = &clients;
  queue_locks_ = &queue_locks;
}

// Several replicas share one look.
void TableCopier::LookAtConsumers(Tick now) {
  if (now - consumers_seen_ < kConsumersInterval) return;
  consumers_seen_ = now;
  ConsumerCopy present = ConsumerCopy::Of(*clients_, *queue_locks_, now);
  if (present == consumers_) return;
  consumers_ = std::move(present);
  ++consumer_changes_;
}

Result<Bytes> TableCopier::Answer(Context& ctx, const ha::Question& question, Slice body) {
  RMQ_TRY(const Known known, wire::FromJson<Known>(AsText(body)));
  Topics& topics = metadata_.topics();
  if (question.follows && known.topics.has_value() && known.groups.has_value()) {  // HA-41
    copied_[question.member] = {*known.topics, *known.groups};
    more_copied_.NotifyAll();
    announcements_.Heard("replica " + question.member, *known.topics, ctx.Now() + kTablesSilence);
    Context held = ctx.WithTimeout(kTablesInterval);
    if (known.topics == topics.data_version() &&
        known.groups == metadata_.groups().data_version()) {
      static_cast<void>(topics.changed().Wait(held));
    }
  }
  if (question.follows && !duties) return Fail(ErrorCode::kUnavailable, "it does not serve yet");
  Tables tables;
  RMQ_TRY(tables.delays, Delays(ctx));
  const ConsumerOffsets& offsets = metadata_.offsets();
  if (known.topics != topics.data_version()) tables.topics = topics.Snapshot();
  if (known.groups != metadata_.groups().data_version()) {
    tables.groups = metadata_.groups().Snapshot();
  }
  if (known.offset_changes != offsets.changes()) tables.offsets = offsets.Snapshot();
  if (!question.follows) tables.own_offsets = offsets.CommittedHere();
  tables.offset_changes = offsets.changes();
  if (duties) tables.oldest_timer = duties().oldest_timer.value;
  if (question.follows && duties) {
    LookAtConsumers(ctx.Now());
    if (known.consumer_changes != consumer_changes_) tables.consumers = consumers_;
    tables.consumer_changes = consumer_changes_;
  }
  tables.log_end = node_.log.written().value;
  std::string text;
  ctx.executor().Offload(ctx, [&] { text = wire::ToJson(tables); });
  return Bytes::Copy(text);
}

Result<TableCopier::Tables> TableCopier::Ask(Context& ctx, ha::Link& link, const Known& known,
                                             bool follows) {
  ha::Question question = node_.Asking(ha::Ask::kTables);
  question.follows = follows;
  RMQ_TRY(const ha::Reply reply, link.Call(ctx, question, AsBytes(wire::ToJson(known))));
  Result<Tables> tables;
  ctx.executor().Offload(ctx, [&] { tables = wire::FromJson<Tables>(reply.body); });
  RMQ_TRY(ctx.Check());
  return tables;
}

void TableCopier::Follow(Context& ctx, const ha::Member& master) {
  for (int failures = 1;; ++failures) {
    const Result<void> ended = master.java ? FollowJava(ctx, master) : FollowOurs(ctx, master);
    if (!ctx.SleepFor(master.java ? kJavaTablesInterval : kWaitForLog).has_value()) return;
    if (failures % 100 != 10) continue;
    RMQ_LOG(node_.runtime.log(), kWarn, "ha", "the tables of the master at {} are not copied: {}",
            master.ha_address, ended.error().ToString());
  }
}

// Ends with an error.
Result<void> TableCopier::FollowOurs(Context& ctx, const ha::Member& master) {
  RMQ_TRY(timers_.Begin(ctx));
  RMQ_TRY(ha::Link link,
          ha::Link::Connect(ctx, node_.runtime.network(), master.ha_address, kTablesSilence));
  Known known;
  std::optional<Tables> waiting;  // for the log
  for (;;) {
    RMQ_TRY(Tables tables, Ask(ctx, link, known, /*follows=*/true));
    if (tables.topics.has_value()) known.topics = tables.topics->data_version;
    if (tables.groups.has_value()) known.groups = tables.groups->data_version;
    if (tables.consumers.has_value()) {
      consumers_ = *std::exchange(tables.consumers, std::nullopt);
      known.consumer_changes = tables.consumer_changes;
      ++consumer_changes_;
    }
    consumers_seen_ = ctx.Now();
    RMQ_TRY(TakeTopicsAndGroups(ctx, tables));
    if (!waiting.has_value()) {
      known.offset_changes = tables.offset_changes;
      waiting = std::move(tables);
    }
    // HA-42.
    Context timed = ctx.WithTimeout(kWaitForLog);
    if (!node_.log.WaitBeyond(timed, CommitLogOffset{waiting->log_end - 1}).has_value()) continue;
    RMQ_TRY(TakeProgress(ctx, *std::exchange(waiting, std::nullopt)));
    if (node_.source.has_value()) node_.source->gave_tables = true;
  }
}

// Ends with an error.
Result<void> TableCopier::FollowJava(Context& ctx, const ha::Member& master) {
  using wire::RequestCode;
  const auto call = [&](RequestCode code) -> Result<Bytes> {
    Context timed = ctx.WithTimeout(kTablesSilence);
    RMQ_TRY(const auto answer, client_.Call(timed, master.address, wire::MakeRequest(code)));
    if (answer.response_code() != wire::ResponseCode::kSuccess) {
      return Fail(ErrorCode::kRejected, answer.remark);
    }
    return answer.body;
  };
  const auto get = [&]<typename Body>(RequestCode code, Body& body) -> Result<void> {
    RMQ_TRY(const Bytes text, call(code));
    RMQ_TRY(body, wire::FromJson<Body>(text));
    return {};
  };
  for (;;) {
    Tables tables;
    wire::ConsumerOffsetSerializeWrapper offsets;
    RMQ_TRY(get(RequestCode::kGetAllTopicConfig, tables.topics.emplace()));
    RMQ_TRY(get(RequestCode::kGetAllSubscriptionGroupConfig, tables.groups.emplace()));
    RMQ_TRY(get(RequestCode::kGetAllConsumerOffset, offsets));
    RMQ_TRY(get(RequestCode::kGetAllDelayOffset, tables.delays));
    tables.offsets = std::move(offsets.offset_table);
    RMQ_TRY(TakeTopicsAndGroups(ctx, tables));
    RMQ_TRY(TakeProgress(ctx, std::move(tables)));
    // Brokers before 5.0 have no timers.
    if (const auto timers = call(RequestCode::kGetTimerCheckPoint); timers.has_value()) {
      RMQ_TRY(timers_.TakeJavas(ctx, timers->text()));
    }
    RMQ_TRY(ctx.SleepFor(kJavaTablesInterval));
  }
}

Result<void> TableCopier::TakeTopicsAndGroups(Context& ctx, Tables& tables) {
  if (tables.topics.has_value()) metadata_.topics().TakeOver(*std::exchange(tables.topics, {}));
  if (tables.groups.has_value()) metadata_.groups().TakeOver(*std::exchange(tables.groups, {}));
  return metadata_.PersistTopicsAndGroups(ctx);
}

// Progress must not outlast the messages that it speaks of.
Result<void> TableCopier::TakeProgress(Context& ctx, Tables tables) {
  RMQ_TRY(node_.store.Sync(ctx));
  if (tables.offsets.has_value()) metadata_.offsets().TakeOver(*std::move(tables.offsets));
  if (tables.oldest_timer.has_value()) {
    RMQ_TRY(timers_.WaitFrom(ctx, CommitLogOffset{*tables.oldest_timer}));
  }
  return WriteDelays(ctx, tables.delays);
}

Result<void> TableCopier::WriteDelays(Context& ctx,
                                      const wire::DelayOffsetSerializeWrapper& delays) {
  RMQ_TRY(const auto locked, writing_delays_.Lock(ctx));
  RMQ_TRY(const auto present, ReadDelayProgress(ctx, node_.runtime.log(), metadata_.directory()));
  if (present.offset_table == delays.offset_table) return {};
  return WriteDelayProgress(ctx, metadata_.directory(), delays);
}

// HA-43.
Result<void> TableCopier::CatchUp(Context& ctx, const ha::Member& member, bool took_log) {
  RMQ_TRY(ha::Link link,
          ha::Link::Connect(ctx, node_.runtime.network(), member.ha_address, kTablesSilence));
  RMQ_TRY(Tables tables, Ask(ctx, link, Known{}, /*follows=*/false));
  if (!tables.topics.has_value() || !tables.groups.has_value()) {
    return Fail(ErrorCode::kCorruption, fmt::format("{} has sent no tables", member.ha_address));
  }
  // DLEDGER-14. With their version this leader would displace its successor at the NameServers.
  if (node_.options.dledger && tables.topics->data_version.state_version > node_.note.term) {
    return Fail(ErrorCode::kUnavailable,
                fmt::format("{} has the tables of a later leader", member.ha_address));
  }
  const wire::DataVersion& topics = metadata_.topics().data_version();
  const bool later_term = tables.topics->data_version.state_version > topics.state_version;
  if (!IsNewer(tables.topics->data_version, topics)) tables.topics.reset();
  if (!IsNewer(tables.groups->data_version, metadata_.groups().data_version())) {
    tables.groups.reset();
  }
  RMQ_SOMETIMES("broker: a new master takes newer topics", tables.topics.has_value());
  RMQ_TRY(TakeTopicsAndGroups(ctx, tables));
  const ConsumerOffsets::Table committed_there = std::move(tables.own_offsets);
  tables.oldest_timer.reset();
  if (took_log || later_term) RMQ_TRY(TakeProgress(ctx, std::move(tables)));
  metadata_.offsets().Raise(committed_there);
  return metadata_.PersistAll(ctx);
}

// HA-14. Without progress, a start finds in the log what was delivered and committed.
Result<void> TableCopier::LogWillBeCut(Context& ctx) {
  metadata_.offsets().RemoveGroup(wire::kTransGroup);
  RMQ_TRY(metadata_.PersistAll(ctx));
  {
    RMQ_TRY(const auto locked, writing_delays_.Lock(ctx));
    RMQ_TRY(WriteDelayProgress(ctx, metadata_.directory(), {.delivered_behind = 0}));
  }
  // A leader's timers rest on confirmed messages alone, which are never cut.
  return node_.options.dledger ? Result<void>() : timers_.Forget(ctx);
}

}  // namespace rmq::broker
