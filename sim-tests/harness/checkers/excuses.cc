#include "harness/checkers/excuses.h"

#include <algorithm>
#include <utility>

#include "harness/checkers/oracle.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {
namespace {

using enum Promise;
using enum Excuse::Kind;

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

bool MayBePurgedOrTooOld(const Oracle& oracle, const Subject& subject) {
  return WasRemoved<TopicHistory::Kind::kPurge>(oracle, subject) ||
         IsOlderThan<&TopicHistory::Topic::reserve_time>(oracle, subject);
}

constexpr auto kExcuses = std::to_array<Excuse>({
    {"the record is damaged", kMessageIsGone | Of(kSamePlace, kOnTime, kWithdrawn, kLeaseKept),
     [](const Oracle& oracle, const Subject& subject) { return oracle.IsDamaged(subject.record); }},
    {"a record without a checksum is damaged", Of(kUnchanged),
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.MayHaveChanged(subject.record);
     }},
    {"the log file has expired", kMessageIsGone,
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.HasExpired(subject.record, subject.topic) && !oracle.WasHeld(subject);
     },
     kReportedRemoval},
    {"a purge or the reserve.time has raised its queue's minimum past it", kMessageIsGone,
     [](const Oracle& oracle, const Subject& subject) {
       return subject.queue_offset >= 0 && MayBePurgedOrTooOld(oracle, subject) &&
              subject.queue_offset <
                  oracle.ShownMinimumOf({subject.topic, subject.broker, subject.queue_id});
     },
     kReportedRemoval},
    {"a purge or the reserve.time may have taken it from an unknown offset", kMessageIsGone,
     [](const Oracle& oracle, const Subject& subject) {
       return subject.queue_offset < 0 && MayBePurgedOrTooOld(oracle, subject);
     },
     kRemoval},
    {"the topic was deleted", kMessageIsGone | Of(kSamePlace, kLeaseKept),
     WasRemoved<TopicHistory::Kind::kDeletion>, kRemoval},
    {"the lite topic has expired", Of(kDelivered, kInOrder, kOnce, kSamePlace, kLeaseKept),
     IsOlderThan<&TopicHistory::Topic::lite_expiration>, kRemoval},
    {"an operator has moved the group past it", Of(kDelivered, kInOrder),
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.topics().Had(TopicHistory::Kind::kReset, subject.broker, subject.topic,
                                  subject.began.at, subject.group);
     }},
    // No response tells a consumer that the queue which it reads has begun anew.
    {"a consumer kept its offset in a deleted topic", Of(kDelivered, kInOrder),
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.WasDeleted(subject.broker, subject.topic) &&
              subject.began.at <= oracle.topics().settled_at();
     }},
    {"a power cut or a failover took the end of the log",
     kMessageIsGone | Of(kSamePlace, kWithdrawn),
     [](const Oracle& oracle, const Subject& subject) {
       if (subject.log_offset >= 0) return oracle.MayHaveCut(subject);
       return subject.is_behind_cut ||
              (!subject.record.empty() &&
               oracle.MayHaveLostSince(subject.broker, subject.began.cuts, subject.record));
     }},
    {"the retry went with a part of the log", Of(kDelivered),
     [](const Oracle&, const Subject& subject) { return subject.retry_is_gone; }},
    {"a power cut may have taken the record of a lease", Of(kLeaseKept),
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.WasCutSince(subject.broker, subject.began.cuts);
     }},
    {"a failover undid the change", Of(kChangeKept, kLeaseKept, kWithdrawn),
     [](const Oracle& oracle, const Subject& subject) {
       return !subject.item.empty() &&
              oracle.MayBeUndone(subject.broker, {subject.began.at, subject.answered});
     }},
    {"the only record of the change is damaged", Of(kChangeKept),
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.IsChangeDamaged(subject.broker, subject.item, subject.began.at);
     }},
    {"a metadata record is damaged", Of(kLeaseKept, kOnce, kWithdrawn),
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.IsMetadataDamaged(subject.broker, subject.item);
     }},
    {"an operator has cleaned the expired queue", Of(kSamePlace),
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.WasCleaned({subject.topic, subject.broker, subject.queue_id});
     }},
    {"a master could not read its recent sends", Of(kRemembered),
     [](const Oracle& oracle, const Subject& subject) {
       const Cluster& cluster = *oracle.cluster();
       return std::ranges::any_of(
           cluster.NodesOf(Cluster::BrokerNamed(subject.broker)),
           [&](int node) { return cluster.ReadHasFailed(node) || cluster.DiskIsDamaged(node); });
     }},
    {"a broker has sent its readers back after a loss", Of(kAsCommitted),
     [](const Oracle& oracle, const Subject& subject) {
       return oracle.cluster()->MaySendReadersBack(Cluster::BrokerNamed(subject.broker));
     }},
    // SCALE-24.
    {"a fault may have interrupted a drain's move", Of(kOnce),
     [](const Oracle& oracle, const Subject& subject) {
       return subject.was_moved && !oracle.faults().empty();
     }},
    {"a wall clock is wrong", Of(kOnTime, kRemembered),
     [](const Oracle& oracle, const Subject& subject) {
       return subject.time_error > nanoseconds(0) &&
              subject.time_error <= subject.clock_doubt.value_or(
                                        ClockDoubtOf(oracle, subject.broker, subject.began.at));
     }},
});
static_assert(kExcuses.size() <= ExcuseCounts().size());

}  // namespace

std::span<const Excuse> AllExcuses() {
  return kExcuses;
}

}  // namespace rmq::simtest
