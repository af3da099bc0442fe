// Cluster is a RocketMQ cluster in the simulator: NameServers and brokers on machines of their own,
// run by the functions that the real daemons run. A scenario starts, kills and restarts them by
// number, in the words of an operator.
//
// A broker is a name: a single server, or a BrokerGroup. Each server is a node with a number of its
// own. Node i is the first member of broker i, and further members follow behind those.
//
// Whoever ends with an error, does not serve or does not stop is a finding: ORACLE-19, ORACLE-20.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "access/options.h"
#include "harness/checkers/disk_witness.h"
#include "harness/checkers/oracle.h"
#include "harness/cluster/controller_fleet.h"
#include "harness/cluster/group_shape.h"
#include "harness/cluster/log_on_disk.h"
#include "harness/faults/disk_damage.h"
#include "sim/simulation.h"

namespace rmq::simtest {

class BrokerGroup;
struct FileOperation;
struct Loot;

using KeyValues = std::vector<std::pair<std::string, std::string>>;

struct BrokerAt {
  std::string name;
  std::string address;
};

// The inner user of a closed cluster.
inline access::Credentials SimulatedInnerUser() {
  return {"inner", "inner-secret"};
}

// SWARM-51: a broker of a closed cluster that refuses nobody. It has the inner user.
struct OpenBroker {
  int broker = 0;
  bool logs_only = false;  // It has the users and accessLogOnly. Else its switches are off.
};

// Servers listen at these ports, and every machine reaches them at 127.0.0.1 (SIM-NET-9).
struct PublishedPorts {
  std::vector<int32_t> name_servers;
  std::vector<int32_t> nodes;  // A broker also takes the port two below its own.
};

struct ClusterOptions {
  int name_servers = 2;
  int brokers = 2;
  bool sync_flush = false;
  KeyValues broker_keys;  // over the small sizes that make files roll every second
  sim::DiskOptions disk;
  bool large_files = false;  // too large to be read whole: they are neither damaged nor compared
  std::vector<GroupShape> shapes;  // by broker; those behind its end are single
  bool closed = false;             // SWARM-46: access control is on
  std::optional<OpenBroker> open_broker;
  int controllers = 0;        // for the groups in controller mode, at each site
  sim::LinkChange site_link;  // between the sites
  KeyValues name_server_keys;
  std::optional<PublishedPorts> published;
};

class Cluster {
 public:
  Cluster(sim::Simulation& sim, Oracle& oracle, ClusterOptions options);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Polls the members of all groups until `ctx` ends. With replicas it has to run all the time.
  void WatchGroups(Context& ctx);
  // HealAndWait ends with rare polls, which are enough while no fault comes.
  void PollGroupsRarely(bool rarely);

  // From here on `number` is that of a NameServer or of a node.
  void StartAll();
  void StartNameServer(int number);
  void StartBroker(int number);
  // With `keys` in place of those of its replica group. It may refuse to start.
  void StartBrokerWith(int number, const KeyValues& keys);
  // The error with which it has refused its last start. Empty: it has not.
  [[nodiscard]] const std::string& RefusalOf(int number) const {
    return brokers_[At(number)].refusal;
  }
  void StopNameServer(int number) { StopNode(name_servers_[At(number)]); }
  void StopBroker(int number);
  void KillNameServer(int number);
  void KillBroker(int number);
  // Of the broker's machine. Tells the oracle what may be lost. A member of a group that would not
  // survive this is only killed.
  void PowerCutBroker(int number);
  // The same, whatever the group survives. The oracle is not told.
  void PowerCutMember(int number);
  // When nobody has written anything for longer than any flush interval: nothing may be lost.
  void PowerCutIdleBroker(int number);
  void PowerCutNameServer(int number);
  // A power cut after which the disk is empty. The oracle is not told.
  void LoseDisk(int number);
  // A power cut after which the disk holds `image`. The oracle is not told.
  void ReplaceDisk(int number, const sim::DiskImage& image);
  // Inverts a byte of the log of a member of a group.
  void CorruptByte(int number, int64_t offset);
  bool has_corrupt_byte() const { return has_corrupt_byte_; }
  // From now on a broker may end because of its disk, and any that ends is restarted.
  void BreakDisk(int number);
  // SWARM-88. Until the disk is repaired, half of the operations fail that begin as `pattern`, such
  // as "read /store/index". REQUIRES: BreakDisk.
  void FailOperations(int number, std::string_view pattern) {
    brokers_[At(number)].failing = pattern;
  }
  // Its store has failed, so it serves no longer (BROKER-48).
  void ExpectEndOfBroker(int number) {
    brokers_[At(number)].serving = false;
    brokers_[At(number)].stopping = true;
  }
  // A member of this broker has lost power or had a broken disk.
  bool MayHaveLost(int broker) const { return may_have_lost_.contains(broker); }
  // A leader of this broker was elected with too few intact logs, and sends readers back
  // (DLEDGER-15).
  void NoteElectionAfterLoss(int broker) { elected_after_loss_.insert(broker); }
  [[nodiscard]] bool HadElectionAfterLoss(int broker) const {
    return elected_after_loss_.contains(broker);
  }
  // An operator has done something to this broker that the manual warns of.
  void NoteMistake(int broker) { mistaken_.insert(broker); }
  [[nodiscard]] bool HadMistake(int broker) const { return mistaken_.contains(broker); }
  // A member of this broker was asked to change the keys in `lines`, which are "key=value".
  void NoteChangeOfSettings(int broker, std::string_view lines);
  // Whether `text` contains one of those keys.
  [[nodiscard]] bool NamesChangedSetting(int broker, std::string_view text) const;
  // BROKER-52.
  bool MaySendReadersBack(int broker) const;
  // SWARM-16. Empty: there is nothing to damage yet. A broker that refuses its log is told at the
  // next start to go on without what is lost.
  std::string DamageDisk(int number, uint64_t place);
  // The same for a broker that has stopped, and for any of its files (SWARM-43).
  std::string DamageStoppedStore(int number, uint64_t place);
  bool disks_are_whole() const { return disks_are_whole_; }
  int bad_log_sectors() const { return bad_log_sectors_; }
  // Whether its index may have bad sectors.
  bool IndexIsDamaged(const std::string& broker_name) const;
  // Ends what FaultPlan does to a broken disk. The broker that runs on it is killed, or goes on.
  void RepairDisk(int number, bool kills = true);

  // --- what the disks hold, and what has happened to them ---
  LogOnDisk LogOf(int number) const;
  // Where an acknowledged message has to be.
  LogOnDisk::Layer promised_layer() const {
    return options_.sync_flush ? LogOnDisk::Layer::kDurable : LogOnDisk::Layer::kCache;
  }
  // What the node's log has in `layer`, and the retries that other brokers have at all members.
  KeptLog KeptBy(int number, LogOnDisk::Layer layer) const;
  // The names of the records in the masters' logs that no member has removed.
  RecordNames NamesInLogs() const;
  bool LostDataSince(int number, Tick since) const {
    return brokers_[At(number)].lost_data_at >= since;
  }
  bool StoreReplacedSince(int number, Tick since) const {
    return brokers_[At(number)].store_replaced_at >= since;
  }
  bool DiskHasFailed(int number) const { return brokers_[At(number)].disk_has_failed; }
  bool DiskHasEverFailed(int number) const { return brokers_[At(number)].disk_has_ever_failed; }
  // How the node's earlier lives have ended, since the last one that served and stopped cleanly.
  struct UncleanEnds {
    bool crash = false;         // also a power cut, an error, or a stop before it served
    bool during_start = false;  // by a stop or an error
    bool power_cut = false;
    bool disk_failure = false;
  };
  UncleanEnds SinceCleanStop(int number) const { return brokers_[At(number)].unclean_ends; }
  bool DiskIsDamaged(int number) const { return brokers_[At(number)].disk_is_damaged; }
  // SWARM-52 to SWARM-54, from now on.
  void RotFiles() { rots_files_ = true; }
  // Whether a bit has changed in a file that is made from the log, or in another one.
  bool HadRot(int number, bool in_derived_file) const;
  bool ReadHasFailed(int number) const { return brokers_[At(number)].read_has_failed; }
  DiskWitness& witness() { return witness_; }
  // By how much the wall clocks of a broker's members may have misjudged the time since `since`.
  // Without a broker: those of all.
  nanoseconds ClockDoubt(std::optional<int> broker, Tick since) const;

  bool BrokerServes(int number) const { return brokers_[At(number)].serving; }
  bool NameServerServes(int number) const { return name_servers_[At(number)].serving; }
  bool BrokerRuns(int number) const { return Runs(brokers_[At(number)]); }
  bool NameServerRuns(int number) const { return Runs(name_servers_[At(number)]); }
  sim::Process& broker(int number) { return *brokers_[At(number)].process; }
  sim::Machine& broker_machine(int number) { return *brokers_[At(number)].machine; }
  sim::Machine& name_server_machine(int number) { return *name_servers_[At(number)].machine; }

  ControllerFleet& controllers() { return *controllers_; }
  // Only kSecondSite has other controllers than those above.
  ControllerFleet& ControllersAt(std::string_view site) {
    return site == kSecondSite ? *far_controllers_ : *controllers_;
  }
  // Of both sites.
  [[nodiscard]] sim::Simulation::Machines ControllerMachines() const;
  [[nodiscard]] bool has_sites() const {
    return std::ranges::any_of(options_.shapes, &GroupShape::has_sites);
  }
  // Empty if its replica group has no second site.
  [[nodiscard]] std::string_view SiteOf(int number) const {
    return shape(BrokerOf(number)).SiteOf(brokers_[At(number)].member);
  }

  // With which its operators and servers sign. All three are empty unless it is closed.
  access::Credentials credentials() const {
    return options_.closed ? SimulatedInnerUser() : access::Credentials();
  }
  // With which the members of a ProducerGroup or a ConsumerGroup sign (users.h).
  access::Credentials CredentialsOf(std::string_view group) const;
  KeyValues AccessKeys() const;
  // Those of a broker's members and of its Filter Servers.
  KeyValues AccessKeysOf(int broker) const;
  bool IsClosed(int broker) const {
    return options_.closed && (!options_.open_broker || options_.open_broker->broker != broker);
  }
  // Null unless that broker is closed.
  Loot* LootAt(int broker) const { return loot_[At(broker)].get(); }

  // "10.0.0.2:9876;10.0.0.3:9876"
  std::string name_server_list() const;
  std::string name_server_address(int number) const;
  std::string broker_address(int number) const;
  BrokerAt node_at(int number) const {
    return {BrokerName(BrokerOf(number)), broker_address(number)};
  }
  int node_count() const { return static_cast<int>(brokers_.size()); }
  int BrokerOf(int number) const { return brokers_[At(number)].broker; }
  // -1: no node runs on a machine of that name.
  int NodeOn(std::string_view machine) const;
  // Without the keys of its group.
  KeyValues BrokerKeys(int number) const;

  static std::string BrokerName(int broker);
  static int BrokerNamed(std::string_view name) { return name.back() - 'a'; }
  int broker_count() const { return options_.brokers; }
  bool has_catalog() const {
    return std::ranges::count(options_.broker_keys, "catalogBrokerName",
                              &KeyValues::value_type::first) > 0;
  }
  bool has_replicas() const { return node_count() > broker_count(); }
  GroupShape shape(int broker) const;
  // Null: the broker is single.
  BrokerGroup* group(int broker) const { return groups_[At(broker)].get(); }
  std::vector<int> NodesOf(int broker) const;
  // The node that was last seen as the master, and its address.
  int MasterOf(int broker) const;
  BrokerAt broker_at(int broker) const { return node_at(MasterOf(broker)); }
  // A new number for each copy of a store that is started beside the cluster.
  int CountCopy() { return ++copies_; }
  // Changes with each start of the node.
  int LifeOf(int number) const { return brokers_[At(number)].life; }

  int name_server_count() const { return static_cast<int>(name_servers_.size()); }
  const ClusterOptions& options() const { return options_; }
  [[nodiscard]] bool HasKey(const std::string& key, const std::string& value) const {
    return std::ranges::count(options_.broker_keys, std::pair(key, value)) > 0;
  }
  // The value of a broker's key that is a number, or `otherwise`.
  int64_t NumberOfKey(std::string_view key, int64_t otherwise) const;
  // How long a message with this delay level waits; 0: not at all.
  nanoseconds DelayOf(int32_t level) const;
  nanoseconds LongestDelay() const;
  // Where it waits that is sent to `queue`: there, at level 0.
  MessageQueue WaitingQueue(MessageQueue queue, int32_t level) const;
  sim::Simulation& sim() { return sim_; }
  Oracle& oracle() { return oracle_; }

  // Tells the oracle what retention has left of the logs (ORACLE-30, ORACLE-52).
  void ReportLogBegins();
  // How often the node was started after a clean stop, before it had a replica.
  int StopsAlone(int number) const { return brokers_[At(number)].stops_alone; }

  // Starts what is down and waits until everything serves and each group has settled: I13 and I15
  // if that does not happen in time.
  void HealAndWait(Context& ctx, nanoseconds at_most);
  // Gracefully, and waits: I15 if somebody does not end. Whenever a broker has ended gracefully,
  // here or in the storm, its queues and its index are compared with its log: I3. (With the index
  // of a real size, when broker_keys has no maxHashSlotNum, that would take too long.)
  // The members of a group are compared here alone: elsewhere a log may have an uncommitted tail.
  void StopAll(Context& ctx, nanoseconds at_most);
  // The first step of StopAll. It does not wait.
  void StopBrokers();

 private:
  struct Node {
    sim::Machine* machine = nullptr;
    int broker = 0;
    int member = 0;
    sim::Process* process = nullptr;
    bool serving = false;
    bool stopping = false;
    bool disk_broken = false;
    std::string failing;           // FailOperations
    bool disk_has_failed = false;  // in this life of the broker
    bool disk_has_ever_failed = false;
    bool read_has_failed = false;
    bool disk_is_damaged = false;
    UncleanEnds unclean_ends;
    Tick lost_data_at{-1};
    Tick store_replaced_at{-1};
    bool files_damaged = false;  // those made from the log: what nobody has read may be wrong
    bool index_damaged = false;
    std::vector<RottenByte> rotten_bytes;
    bool accepts_loss = false;  // the next start does
    bool may_refuse = false;    // this start
    std::string refusal;
    int stops_alone = 0;
    int life = 0;  // which process the flags above speak of
  };
  // Of one life of a broker. A count of 0 plans nothing.
  struct PlannedReadFaults {
    uint64_t pages_until_rot = 0;
    uint64_t place = 0;
    uint64_t reads_until_failure = 0;
    std::string failed_path;
  };
  int32_t Known(int32_t level) const;
  static size_t At(int number) { return static_cast<size_t>(number); }
  static bool Runs(const Node& node) { return node.process != nullptr && node.process->alive(); }
  int NameServerPort(int number) const;
  int BrokerPort(int number) const;
  std::string AddressOf(const Node& node, int port) const;
  void PublishPorts();
  void Launch(int number, const KeyValues& own_keys, bool may_refuse);
  void StopNode(Node& node);
  void Forget(Node& node);
  void PerhapsRotListedFile(int number);
  void NoteRot(int number, std::string_view fault, std::optional<RottenByte> rot);
  std::vector<RottenByte> RottenBytesOf(int number) const;
  bool HasUnreadRot(int number) const;
  PlannedReadFaults DrawReadFaults(int number);
  Result<void> BeforeOperation(int number, PlannedReadFaults& planned,
                               const FileOperation& operation);
  std::string NoteDamage(int number, const std::vector<LogOnDisk::Record>& records,
                         const std::optional<DiskDamage>& damage);
  void NoteRemovedLogFile(int number, std::string_view name);
  void RunBroker(Context& ctx, runtime::Runtime& runtime, int number, int life, KeyValues keys);

  sim::Simulation& sim_;
  Oracle& oracle_;
  const ClusterOptions options_;
  const std::vector<milliseconds> delays_;  // by level, from 1 on
  std::vector<Node> name_servers_;
  std::vector<Node> brokers_;                         // by node
  std::vector<std::unique_ptr<BrokerGroup>> groups_;  // by broker
  std::vector<std::unique_ptr<Loot>> loot_;           // by broker
  std::unique_ptr<ControllerFleet> controllers_;      // never null
  std::unique_ptr<ControllerFleet> far_controllers_;  // never null
  const int64_t log_file_size_;
  DiskWitness witness_;
  // Broker, offset and id of each record that retention has taken from a member.
  std::set<std::tuple<int, int64_t, MessageId>> expired_records_;
  bool rots_files_ = false;
  bool has_corrupt_byte_ = false;
  bool stops_all_ = false;
  bool disks_are_whole_ = true;
  int bad_log_sectors_ = 0;
  int copies_ = 0;
  std::set<int> may_have_lost_;
  std::set<int> elected_after_loss_;
  std::set<int> mistaken_;
  std::set<std::pair<int, std::string>> changed_settings_;  // brokers and keys
};

}  // namespace rmq::simtest
