#include "harness/checkers/excuses.h"

#include <algorithm>
#include <utility>

#include "harness/checkers/causes.h"
#include "harness/checkers/oracle.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {
namespace {

using enum Promise;

template <typename... Kinds>
constexpr uint32_t Of(Kinds... kinds) {
  return ((1U << std::to_underlying(kinds)) | ...);
}

// An excuse for a missing message also excuses what follows from that.
constexpr uint32_t kMessageIsGone = Of(kKept, kDelivered, kInOrder, kOnce);

nanoseconds ClockDoubtOf(const Oracle& oracle, const std::string& broker_name, Tick since) {
  if (oracle.cluster() == nullptr) return {};
  std::optional<int> broker;
  if (!broker_name.empty()) broker = Cluster::BrokerNamed(broker_name);
  return oracle.cluster()->ClockDoubt(broker, since);
}

template <TopicHistory::Kind kKind>
bool WasRemoved(const Oracle& oracle, const Subject& subject) {
  return oracle.topics().Had(kKind, subject.broker, subject.topic,
                             std::max(subject.began.at, subject.last_read));
}

// A low watermark that a wrong clock has raised stays, so the doubt is that of the whole run.
template <nanoseconds TopicHistory::Topic::* kTime>
bool IsOlderThan(const Oracle& oracle, const Subject& subject) {
  constexpr milliseconds kRounding{100};
  const nanoseconds time = oracle.topics().Of(subject.broker, subject.topic).*kTime;
  return time < nanoseconds::max() &&
         oracle.Now().at - subject.began.at + ClockDoubtOf(oracle, subject.broker, Tick{}) >=
             time - kRounding;
}

constexpr uint32_t kAvailability = Of(kMasterStays, kServed, kPrompt);

template <bool (*HadFault)(Cluster&, const Subject&)>
bool InCluster(const Oracle& oracle, const Subject& subject) {
  return HadFault(*oracle.cluster(), subject);
}

// A budget is a quarter more than the share of seeds that a sound product needs, and 1 at least.
constexpr auto kExcuses = std::to_array<Excuse>({
    {"the record is damaged", kMessageIsGone | Of(kSamePlace, kOnTime, kWithdrawn, kLeaseKept), 11,
     [](const Oracle& oracle, const Subject& subject) { return oracle.IsDamaged(subject.record); }},
    {"a record without a checksum is damaged", Of(kUnchanged), 1,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.MayHaveChanged(subject.record);
     }},
    {"the log file has expired", kMessageIsGone, 17,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.HasExpired(subject.record, subject.topic);
     }},
    {"the topic was purged", kMessageIsGone, 35, WasRemoved<TopicHistory::Kind::kPurge>},
    {"the topic was deleted", kMessageIsGone | Of(kSamePlace, kLeaseKept), 24,
     WasRemoved<TopicHistory::Kind::kDeletion>},
    {"the topic's reserve.time is over", kMessageIsGone, 32,
     IsOlderThan<&TopicHistory::Topic::reserve_time>},
    {"the lite topic has expired", Of(kDelivered, kInOrder, kOnce, kSamePlace, kLeaseKept), 8,
     IsOlderThan<&TopicHistory::Topic::lite_expiration>},
    {"an operator has moved the group past it", Of(kDelivered, kInOrder), 4,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.topics().Had(TopicHistory::Kind::kReset, subject.broker, subject.topic,
                                  subject.began.at, subject.group);
     }},
    // No response tells a consumer that the queue which it reads has begun anew.
    {"a consumer kept its offset in a deleted topic", Of(kDelivered, kInOrder), 5,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.WasDeleted(subject.broker, subject.topic) &&
              subject.began.at <= oracle.topics().settled_at();
     }},
    {"a power cut or a failover took the end of the log",
     kMessageIsGone | Of(kSamePlace, kWithdrawn), 9,
     [](const Oracle& oracle, const Subject& subject) {
       if (subject.log_offset >= 0) return oracle.MayHaveCut(subject);
       return subject.is_behind_cut ||
              (!subject.record.empty() &&
               oracle.MayHaveLostSince(subject.broker, subject.began.cuts, subject.record));
     }},
    {"the retry went with a part of the log", Of(kDelivered), 1,
     [](const Oracle&, const Subject& subject) { return subject.retry_is_gone; }},
    // ORACLE-123. These five cover only messages that the members of the group differ about.
    {"it was dropped when no member selected it", Of(kDelivered), 15,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.filters().MayBeReportedAsDropped(subject) &&
              oracle.filters().MayHaveBeenUnselected(subject, oracle.Now().at);
     }},
    {"it was read while no member selected it", Of(kDelivered, kInOrder), 44,
     [](const Oracle& oracle, const Subject& subject) {
       const auto* const pass = oracle.filters().PassOf(subject);
       return oracle.filters().MayHaveBeenUnselected(
           subject, pass == nullptr ? oracle.Now().at : pass->answered);
     }},
    {"a Filter Server still served the former filter", Of(kDelivered, kInOrder), 10,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.filters().MayBeSkippedByFilterServer(subject);
     }},
    {"the record of an owed message may be lost", Of(kDelivered), 2,
     [](const Oracle& oracle, const Subject& subject) {
       const auto* const pass = oracle.filters().PassOf(subject);
       return (pass != nullptr && oracle.WasCutSince(subject.broker, pass->cuts_before)) ||
              (oracle.filters().Follows(subject.group, subject.record) &&
               oracle.IsMetadataDamaged(subject.broker, subject.group));
     }},
    {"there were too many dead letters to log each", Of(kDelivered, kInOrder, kAllAttempts), 2,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.filters().MayBeUnnamed(subject, "dead_lettered") &&
              oracle.filters().MayBecomeDeadLetter(subject);
     }},
    {"a power cut may have taken the record of a lease", Of(kLeaseKept), 3,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.WasCutSince(subject.broker, subject.began.cuts);
     }},
    // STORE-62: a store time may have no checksum.
    {"a power cut left zeros in a store time", Of(kOnTime), 1,
     [](const Oracle& oracle, const Subject& subject) {
       return subject.store_time_ms % 256 == 0 &&
              oracle.WasCutSince(subject.broker, subject.began.cuts);
     }},
    {"a failover undid the change", Of(kChangeKept, kLeaseKept, kWithdrawn), 3,
     [](const Oracle& oracle, const Subject& subject) {
       return !subject.item.empty() &&
              oracle.MayBeUndone(subject.broker, {subject.began.at, subject.answered});
     }},
    {"the only record of the change is damaged", Of(kChangeKept), 1,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.IsChangeDamaged(subject.broker, subject.item, subject.began.at);
     }},
    {"a metadata record is damaged", Of(kLeaseKept, kOnce, kWithdrawn), 1,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.IsMetadataDamaged(subject.broker, subject.item);
     }},
    {"an operator has cleaned the expired queue", Of(kSamePlace), 1,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.WasCleaned({subject.topic, subject.broker, subject.queue_id});
     }},
    {"a master could not read its recent sends", Of(kRemembered), 2,
     [](const Oracle& oracle, const Subject& subject) {
       const Cluster& cluster = *oracle.cluster();
       return std::ranges::any_of(
           cluster.NodesOf(Cluster::BrokerNamed(subject.broker)),
           [&](int node) { return cluster.ReadHasFailed(node) || cluster.DiskIsDamaged(node); });
     }},
    {"a broker has sent its readers back after a loss", Of(kAsCommitted), 4,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.cluster()->MaySendReadersBack(Cluster::BrokerNamed(subject.broker));
     }},
    // SCALE-24. Only a message that a drain has moved involves all servers.
    {"a fault may have interrupted a drain's move", Of(kOnce), 1,
     [](const Oracle& oracle, const Subject& subject) {
       return subject.involves_all_servers && (HadProcessFault(*oracle.cluster(), subject) ||
                                               HadNetworkFault(*oracle.cluster(), subject));
     }},
    {"a wall clock is wrong", Of(kOnTime, kRemembered), 29,
     [](const Oracle& oracle, const Subject& subject) {
       return subject.time_error > nanoseconds(0) &&
              subject.time_error <= subject.clock_doubt.value_or(
                                        ClockDoubtOf(oracle, subject.broker, subject.began.at));
     }},
    {"a server was down, paused or slow", kAvailability, 90, InCluster<HadProcessFault>},
    {"a disk was slow, full or failing", kAvailability, 36, InCluster<HadDiskFault>},
    {"the network was stormy", kAvailability, 20,
     [](const Oracle& oracle,
        const Subject&
            subject) { return oracle.cluster()->sim().network().WasStormySince(subject.began.at); }},
    {"a link was cut or a connection broken", kAvailability, 10, InCluster<HadNetworkFault>},
    {"the master or the members were changing", kAvailability, 6,
     [](const Oracle&, const Subject& subject) { return subject.role_change >= subject.began.at; }},
    {"a limit was set low", Of(kServed, kPrompt), 16,
     [](const Oracle&, const Subject& subject) { return subject.meets_small_limit; }},
    // FILTERSRV-3. Only the pull of a Filter Server names its topic.
    {"readers may have to go back", Of(kServed), 6,
     [](const Oracle& oracle, const Subject& subject) {
       return !subject.topic.empty() &&
              (oracle.WasDeleted(subject.broker, subject.topic) ||
               oracle.cluster()->MaySendReadersBack(Cluster::BrokerNamed(subject.broker)));
     }},
    // MEMBERS-13. Only the pull of a Filter Server names its group.
    {"the members of a Filter Server's consumer group differ", Of(kServed), 12,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.filters().HasDiffered(subject.group, subject.topic);
     }},
    {"a store is damaged", Of(kServed, kPrompt), 1, InCluster<HasDamagedStore>},
});
static_assert(kExcuses.size() <= ExcuseCounts().size());

}  // namespace

std::span<const Excuse> AllExcuses() {
  return kExcuses;
}

}  // namespace rmq::simtest
