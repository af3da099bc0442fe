#include "harness/faults/failover_drill.h"

#include <fmt/format.h>

#include "client/admin/admin.h"
#include "harness/cluster/primary_on_disk.h"
#include "harness/faults/group_faults.h"
#include "harness/retry.h"
#include "harness/workloads/administrator.h"
#include "wire/message.h"

namespace rmq::simtest {
namespace {

constexpr const char* kDrillName = "drill";  // of its topic and of its group
constexpr seconds kDrillStep{3};             // for an election, a start or a registration
constexpr seconds kDrillTimeout{120};

class FailoverDrill {
 public:
  FailoverDrill(Context& ctx, Cluster& cluster, Oracle& oracle, client::ClientInstance& client,
                int broker)
      : ctx_(ctx),
        cluster_(cluster),
        oracle_(oracle),
        client_(client),
        broker_(broker),
        group_(*cluster.group(broker)),
        master_(group_.master()),
        // The last members are the learners: the others keep a majority without it.
        replica_(group_.size() - (master_ == group_.size() - 1 ? 2 : 1)),
        queue_{.topic = kDrillName, .broker_name = Cluster::BrokerName(broker), .queue_id = 0} {}

  // An error is a request that has failed in a healed cluster.
  Result<void> Run(uint64_t kind) {
    RMQ_TRY(SetTopicVersion(ctx_, client_, At(master_), kDrillName, 1));
    RMQ_TRY(SetGroupVersion(ctx_, client_, At(master_), kDrillName, 1));
    for (int i = 0; i < 2; ++i)
      RMQ_TRY(SendToQueue(ctx_, client_, At(master_), kDrillName, 0, "m"));
    RMQ_TRY(Commit(master_, 1));
    RMQ_TRY(ctx_.SleepFor(kDrillStep));
    const GroupShape& shape = group_.shape();
    const bool hands_over = shape.has_controllers() || (shape.is_dledger() && shape.voters() >= 3);
    if (kind == 1) RMQ_TRY(StopMaster());
    if (kind == 2) RMQ_TRY(StartStaleMemberFirst());
    if (kind == 3)
      RMQ_TRY(group_.shape().elects() ? KillLeaderWhileMemberIsAway() : CommitAtSlave());
    if (kind == 4) RMQ_TRY(hands_over ? HandOver() : StopMaster());
    if (kind == 5) RMQ_TRY(group_.backup().image.has_value() ? RestoreBackup() : CopyStore());
    if (kind == 6) RMQ_TRY(CopyStore());
    if (kind == 7) RMQ_TRY(CorruptNewestRecord());
    RMQ_TRY(ctx_.SleepFor(kDrillStep));
    cluster_.HealAndWait(ctx_, kDrillTimeout);
    RMQ_TRY(const int64_t offset, Committed(group_.master()));
    if (offset >= committed_) return {};
    oracle_.Report("I5", fmt::format("{} had shown offset {}, and shows {} after {}",
                                     queue_.broker_name, committed_, offset, what_));
    return {};
  }

 private:
  BrokerAt At(int member) const { return cluster_.node_at(group_.node(member)); }

  void Begin(const char* what) {
    what_ = what;
    oracle_.CountFault(what);
    RMQ_LOG(cluster_.sim().runtime().log(), kInfo, "swarm", "fault: {}, {}", what,
            group_.machine(master_).name());
  }

  Result<int64_t> Committed(int member) {
    RMQ_TRY(const auto table, FetchCommitted(ctx_, client_, At(member)));
    const auto found = table.find({kDrillName, queue_});
    return found == table.end() ? -1 : found->second;
  }

  // What counts is the offset that the member shows, because it may ignore a commit (BROKER-54).
  Result<void> Commit(int member, int64_t offset) {
    RMQ_TRY(client::UpdateConsumerOffset(ctx_, client_, At(member).address, kDrillName, queue_,
                                         {offset}));
    RMQ_TRY(committed_, Committed(member));
    return {};
  }

  Result<void> Stop(int member) {
    cluster_.StopBroker(group_.node(member));
    Context patient = ctx_.WithTimeout(kDrillTimeout);
    while (cluster_.BrokerRuns(group_.node(member))) RMQ_TRY(patient.SleepFor(milliseconds(100)));
    return {};
  }

  Result<void> StopMaster() {
    Begin("a clean stop of the master");
    RMQ_TRY(Commit(master_, 2));
    return Stop(master_);
  }

  Result<void> HandOver() {
    Begin("a planned handover");
    std::set<int> voters;
    std::set<int> learners;
    for (int member = 0; member < group_.size(); ++member) {
      (member < group_.shape().voters() && member != master_ ? voters : learners).insert(member);
    }
    RMQ_TRY(Commit(master_, 2));
    if (group_.shape().has_controllers()) {
      const int last = group_.shape().voters() - 1;
      return ElectMember(ctx_, cluster_, group_, master_ == last ? last - 1 : last, 0);
    }
    group_.ChangeMembers(ctx_, voters, learners);
    return {};
  }

  Result<void> KillLeaderWhileMemberIsAway() {
    Begin("a kill of the leader while a member was away");
    Isolation isolation(cluster_, group_, {replica_});
    RMQ_TRY(Commit(master_, 2));
    // CONTROLLER-7: the record of the offset waits until the member has left the in-sync set.
    RMQ_TRY(ctx_.SleepFor(seconds(group_.shape().has_controllers() ? 4 : 1)));
    cluster_.KillBroker(group_.node(master_));
    isolation.End();
    return {};
  }

  Result<void> CommitAtSlave() {
    Begin("a restart of the slave that took the commit");
    RMQ_TRY(Stop(master_));
    RMQ_TRY(Commit(replica_, 2));
    RMQ_TRY(Stop(replica_));
    cluster_.StartBroker(group_.node(replica_));
    return {};
  }

  // The other members have all that the backup lacks.
  Result<void> RestoreBackup() {
    Begin("a restore of an old backup");
    const BrokerGroup::Backup& backup = group_.backup();
    RMQ_TRY(Stop(backup.member));
    group_.UpdateConfigFile(backup.member);
    cluster_.ReplaceDisk(group_.node(backup.member), backup.image.value_or(sim::DiskImage()));
    cluster_.StartBroker(group_.node(backup.member));
    return {};
  }

  Result<void> CopyStore() {
    Begin("a start of a replica with a copy of the master's store");
    RMQ_TRY(Stop(replica_));
    group_.UpdateConfigFile(replica_);
    cluster_.ReplaceDisk(group_.node(replica_), group_.machine(master_).disk().Image());
    if (!group_.shape().has_controllers()) return {};
    // The manual's step: the copy must not have the master's store id.
    ResetReplicaOn(group_.machine(replica_));
    return {};
  }

  // HA-18.
  Result<void> CorruptNewestRecord() {
    Begin("a corrupt newest record");
    const int member = static_cast<int>(
        cluster_.sim().draws().Draw("phase: corrupt member", broker_, group_.size()));
    RMQ_TRY(Stop(member));
    const std::vector<LogOnDisk::Record> records = cluster_.LogOf(group_.node(member)).Records();
    if (records.empty()) return {};
    cluster_.CorruptByte(group_.node(member), records.back().offset + int64_t{wire::kBodyCrcAt});
    return {};
  }

  // Administration::CheckAll checks later that the topic has no route.
  Result<void> StartStaleMemberFirst() {
    Begin("a restart that began with a member that was away");
    const std::string topic = fmt::format("{}drill-{}", kAdminPrefix, broker_);
    RMQ_TRY(SetTopicVersion(ctx_, client_, At(master_), topic, 2));
    RMQ_TRY(ctx_.SleepFor(kDrillStep));
    RMQ_TRY(Stop(replica_));
    // A replica group that needs this member can't commit the deletion, which may then come later.
    (void)DeleteTopic(ctx_, client_, At(master_), topic);
    for (int member = 0; member < group_.size(); ++member) RMQ_TRY(Stop(member));
    cluster_.StartBroker(group_.node(replica_));
    return {};
  }

  Context& ctx_;
  Cluster& cluster_;
  Oracle& oracle_;
  client::ClientInstance& client_;
  const int broker_;
  BrokerGroup& group_;
  const int master_;  // when the drill begins
  const int replica_;
  const MessageQueue queue_;
  int64_t committed_ = -1;
  const char* what_ = "";
};

}  // namespace

void RunFailoverDrills(Context& ctx, Cluster& cluster, Oracle& oracle) {
  for (int broker = 0; broker < cluster.broker_count(); ++broker) {
    if (cluster.group(broker) == nullptr) continue;
    const uint64_t kind = cluster.sim().draws().Draw("phase: drill", broker, 8);
    if (kind == 0) continue;
    WithClient(ctx, cluster.sim(), cluster.name_server_list(), kDrillName,
               [&](client::ClientInstance& client) {
                 const Result<void> ran =
                     FailoverDrill(ctx, cluster, oracle, client, broker).Run(kind);
                 if (ran.has_value()) return;
                 oracle.Report("I15", "a failover drill failed: " + ran.error().ToString());
               });
  }
}

}  // namespace rmq::simtest
