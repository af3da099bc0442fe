// What a Cluster does to the disks of its brokers, and what it reads from them for the Oracle.
#include <algorithm>
#include <iterator>

#include "harness/cluster/broker_group.h"
#include "harness/cluster/cluster.h"
#include "harness/faults/disk_damage.h"
#include "harness/faults/file_faults.h"
#include "sim/disk.h"
#include "sim/machine.h"
#include "store/files/file_name.h"

namespace rmq::simtest {

using Layer = LogOnDisk::Layer;

LogOnDisk Cluster::LogOf(int number) const {
  return {brokers_[At(number)].machine->disk(), log_file_size_};
}

// A consumer sends a message back to another broker if its own one does not take it.
KeptLog Cluster::KeptBy(int number, Layer layer) const {
  KeptLog kept = LogOf(number).Kept(layer);
  if (!oracle_.HasOpenRetries()) return kept;
  for (int broker = 0; broker < broker_count(); ++broker) {
    if (broker == BrokerOf(number)) continue;
    const std::vector<int> nodes = NodesOf(broker);
    for (const LogOnDisk::Record& record : LogOf(nodes.front()).Records()) {
      const auto has_it = [&](int node) {
        const auto own = LogOf(node).RecordAt(record.offset, Layer::kCache);
        return own.has_value() && own->role == record.role;
      };
      if (!record.role.empty() && std::ranges::all_of(nodes, has_it))
        kept.names.insert(record.role);
    }
  }
  return kept;
}

RecordNames Cluster::NamesInLogs() const {
  RecordNames names;
  for (int broker = 0; broker < broker_count(); ++broker) {
    int64_t begin = 0;
    for (const int node : NodesOf(broker)) {
      const std::vector<int64_t> files = LogOf(node).Files();
      if (!files.empty()) begin = std::max(begin, files.front());
    }
    for (const LogOnDisk::Record& record : LogOf(MasterOf(broker)).Records()) {
      const bool has_expired =
          record.offset < begin || expired_records_.contains({broker, record.offset, record.id});
      if (!has_expired) AddNames(record, names);
    }
  }
  return names;
}

// ORACLE-52. No disk shows this removal once the member has lost its disk or copied the log anew.
// Retention takes the first file and never the last. A truncation begins with the last.
void Cluster::NoteRemovedLogFile(int number, std::string_view name) {
  if (!oracle_.messages_have_expired()) return;
  const LogOnDisk log = LogOf(number);
  const std::vector<int64_t> files = log.Files();
  if (files.size() < 2 || files.front() != store::ParseOffsetFileName(name)) return;
  for (const LogOnDisk::Record& record : log.RecordsOfFile(files.front())) {
    expired_records_.emplace(BrokerOf(number), record.offset, record.id);
    oracle_.ExpiredAtMember(record.id, record.topic, record.offset);
  }
}

void Cluster::ReportLogBegins() {
  if (oracle_.HasOpenRetries()) oracle_.OnlyTheseRetriesAreKept(NamesInLogs());
  for (int node = 0; node < node_count(); ++node) {
    const std::vector<int64_t> files = LogOf(node).Files();
    if (group(BrokerOf(node)) == nullptr || files.empty()) continue;
    oracle_.LogOfMemberBeginsAt(BrokerName(BrokerOf(node)), files.front());
  }
  for (int node = 0; node < node_count(); ++node) {
    const std::string broker = BrokerName(BrokerOf(node));
    const std::vector<int64_t> files = LogOf(node).Files();
    if (files.empty() || !oracle_.HasExpiredAtMember(broker, files.front())) continue;
    for (const LogOnDisk::Record& record : LogOf(node).Records()) {
      if (!oracle_.HasExpiredAtMember(broker, record.offset)) break;
      oracle_.ExpiredAtMember(record.id, record.topic, record.offset);
    }
  }
}

void Cluster::PowerCutBroker(int number) {
  Node& node = brokers_[At(number)];
  BrokerGroup* own = group(node.broker);
  if (!options_.sync_flush) {
    if (own == nullptr) oracle_.MayLoseSuffix(BrokerName(number), KeptBy(number, Layer::kDurable));
    if (own != nullptr && !own->AllowLossOfCache(node.member)) return KillBroker(number);
    node.lost_data_at = sim_.Now();
  }
  PowerCutIdleBroker(number);
}

void Cluster::PowerCutMember(int number) {
  if (!options_.sync_flush) brokers_[At(number)].lost_data_at = sim_.Now();
  PowerCutIdleBroker(number);
}

void Cluster::PowerCutIdleBroker(int number) {
  may_have_lost_.insert(BrokerOf(number));
  Forget(brokers_[At(number)]);
  sim_.PowerCut(*brokers_[At(number)].machine);
}

void Cluster::LoseDisk(int number) {
  ReplaceDisk(number, {});
}

void Cluster::ReplaceDisk(int number, const sim::DiskImage& image) {
  PowerCutIdleBroker(number);
  Node& node = brokers_[At(number)];
  node.machine->disk().Restore(image);
  node.lost_data_at = node.store_replaced_at = sim_.Now();
}

// A member that copies from this one meets the byte, too.
void Cluster::CorruptByte(int number, int64_t offset) {
  sim::Disk& disk = broker_machine(number).disk();
  const std::string path = LogOf(number).PathOf(offset);
  const auto at = static_cast<uint64_t>(offset % log_file_size_);
  std::string byte = disk.ReadRange(path, at, 1, Layer::kCache);
  byte.at(0) = static_cast<char>(~byte.at(0));
  disk.Corrupt(path, at, AsBytes(byte)).value();
  has_corrupt_byte_ = true;
  brokers_[At(number)].lost_data_at = sim_.Now();
  for (const int node : NodesOf(BrokerOf(number))) brokers_[At(node)].disk_is_damaged = true;
}

void Cluster::BreakDisk(int number) {
  Node& node = brokers_[At(number)];
  node.disk_broken = node.disk_has_failed = node.disk_has_ever_failed = true;
  may_have_lost_.insert(node.broker);
}

bool Cluster::MaySendReadersBack(int broker) const {
  return MayHaveLost(broker) || elected_after_loss_.contains(broker) ||
         oracle_.WasCutSince(BrokerName(broker), 0);
}

void Cluster::RepairDisk(int number, bool kills) {
  Node& node = brokers_[At(number)];
  if (!std::exchange(node.disk_broken, false)) return;
  sim::Disk& disk = node.machine->disk();
  disk.CancelPlannedFailures();
  disk.SetReadOnly(false);
  sim::DiskFaultOptions faults = disk.options().faults;
  faults.write_error_one_in = faults.no_space_one_in = 0;
  disk.SetFaults(faults);
  node.failing.clear();
  disk.SetCapacity(options_.disk.capacity_bytes);
  if (kills) KillBroker(number);
}

std::string Cluster::DamageDisk(int number, uint64_t place) {
  if (options_.large_files || group(BrokerOf(number)) != nullptr) return {};
  const std::vector<LogOnDisk::Record> records = LogOf(number).Records();
  return NoteDamage(number, records, simtest::DamageDisk(broker_machine(number).disk(), place));
}

std::string Cluster::DamageStoppedStore(int number, uint64_t place) {
  const LogOnDisk log = LogOf(number);
  const std::vector<LogOnDisk::Record> records = log.Records();
  sim::Disk& disk = broker_machine(number).disk();
  if (place % 6 == 5 && !HadRot(number, /*in_derived_file=*/true)) {
    rots_files_ = false;  // CHECKSUM-4: Apache's checkpoint names no checksums.
    return NoteDamage(number, records, LeaveStoreAsApache(disk));
  }
  const auto damage = DamageAnyFile(disk, log, records, place / 6);
  return NoteDamage(number, records, damage);
}

// SWARM-52. It excuses nothing.
void Cluster::PerhapsRotListedFile(int number) {
  const auto object = static_cast<uint64_t>(number);
  if (!rots_files_) return;
  if (sim_.draws().Draw("start: damaged file", object, 4) == 0) {
    const Node& node = brokers_[At(number)];
    if (group(node.broker) != nullptr || node.unclean_ends.crash || node.disk_has_ever_failed ||
        node.disk_is_damaged || HasUnreadRot(number)) {
      return;
    }
    const uint64_t kind = sim_.draws().Draw("start: Apache's timers", object, 3);
    // The time in the checkpoint of Apache's broker does not go back with the clock, as ours does.
    if (kind == 0 || ClockDoubt(node.broker, Tick{}) >= seconds(1)) return;
    return NoteRot(number, "leave timers as Apache's broker does",
                   LeaveTimersAsApache(node.machine->disk(), /*loses_counts=*/kind == 2));
  }
  const uint64_t place = sim_.draws().Draw("start: damage at", object, UINT64_MAX);
  NoteRot(number, "damage a listed file",
          RotListedFile(broker_machine(number).disk(), RottenBytesOf(number), place));
}

void Cluster::NoteRot(int number, std::string_view fault, std::optional<RottenByte> rot) {
  if (!rot.has_value()) return;
  Node& node = brokers_[At(number)];
  oracle_.CountFault(std::string(fault));
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: rotten bit in {} at {}, {}", rot->path,
          rot->at, node.machine->name());
  node.rotten_bytes.push_back(std::move(*rot));
}

// A copy of a store has the bytes of its original.
std::vector<RottenByte> Cluster::RottenBytesOf(int number) const {
  std::vector<RottenByte> bytes;
  for (const int member : NodesOf(BrokerOf(number))) {
    if (member != number && !StoreReplacedSince(number, Tick{})) continue;
    std::ranges::copy(brokers_[At(member)].rotten_bytes, std::back_inserter(bytes));
  }
  return bytes;
}

bool Cluster::HadRot(int number, bool in_derived_file) const {
  return std::ranges::any_of(RottenBytesOf(number), [&](const RottenByte& rot) {
    // timermetrics is made from the log and is a state file, too.
    return rot.IsInDerivedFile() == in_derived_file || rot.path.contains("/timermetrics");
  });
}

// A broker repairs only what it reads.
bool Cluster::HasUnreadRot(int number) const {
  return std::ranges::any_of(RottenBytesOf(number), [&](const RottenByte& rot) {
    // CHECKSUM-5: its pages count as corrupt until they are read, also when the file is new again.
    if (rot.path.starts_with("store/checksums/")) return true;
    const bool may_be_unread = rot.IsInDerivedFile() || rot.path.ends_with(".bak");
    return may_be_unread && rot.IsStillOn(brokers_[At(number)].machine->disk());
  });
}

Cluster::PlannedReadFaults Cluster::DrawReadFaults(int number) {
  if (!rots_files_) return {};
  const auto object = static_cast<uint64_t>(number);
  sim::Draws& draws = sim_.draws();
  PlannedReadFaults planned;
  if (draws.Chance("life: a read meets a rotten bit", object, 1, 3)) {
    const uint64_t most = uint64_t{4} << draws.Draw("life: reads until the rot, scale", object, 8);
    planned.pages_until_rot = 1 + draws.Draw("life: reads until the rot", object, most);
    planned.place = draws.Draw("life: rot at", object, UINT64_MAX);
  }
  if (draws.Chance("start: a read fails", object, 1, 6)) {
    planned.reads_until_failure = 1 + draws.Draw("start: reads until the failure", object, 100);
  }
  return planned;
}

// SWARM-53, SWARM-54, SWARM-88.
Result<void> Cluster::BeforeOperation(int number, PlannedReadFaults& planned,
                                      const FileOperation& operation) {
  const auto& [verb, path, at, size] = operation;
  Node& node = brokers_[At(number)];
  const bool reads = verb == "read";
  const std::string_view on_disk = path.substr(1);  // Disk's paths begin with a name.
  if (reads && planned.pages_until_rot > 0 && HasPageChecksums(on_disk) &&
      --planned.pages_until_rot == 0) {
    NoteRot(number, "damage what is read next",
            RotBytesInUse(node.machine->disk(), std::string(on_disk), at, size, planned.place));
  }
  if (reads && planned.reads_until_failure > 0 && --planned.reads_until_failure == 0) {
    planned.failed_path = path;
    oracle_.CountFault("fail a read of a start");
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: a read of {} fails, {}", path,
            node.machine->name());
  } else if (node.failing.empty() || !fmt::format("{} {}", verb, path).starts_with(node.failing) ||
             !sim_.draws().Chance("disk: a chosen operation fails", number, 1, 2)) {
    return {};
  }
  node.read_has_failed |= reads;
  node.machine->NoteFault(sim_.Now());
  return Fail(ErrorCode::kIoError, fmt::format("{}: {} at {}: Input/output error", path, verb, at));
}

// `records` are those from before the damage.
std::string Cluster::NoteDamage(int number, const std::vector<LogOnDisk::Record>& records,
                                const std::optional<DiskDamage>& damage) {
  if (!damage.has_value()) return {};
  Node& node = brokers_[At(number)];
  disks_are_whole_ = false;
  if (damage->log_to > damage->log_from) {
    RecordNames names;
    std::string later_changes;
    const int64_t durable_end = LogOf(number).Kept(Layer::kDurable).end;
    for (const LogOnDisk::Record& record : records) {
      if (record.offset < damage->log_to || record.end > durable_end) continue;
      if (oracle_.IsLogDamaged(BrokerName(number), record.offset, record.end)) continue;
      later_changes += record.changes + '\n';
    }
    for (const LogOnDisk::Record& record : records) {
      if (record.offset >= damage->log_to || damage->log_from >= record.end) continue;
      AddNames(record, names);
      if (!record.has_checksum) oracle_.MayChangeUnnoticed(record.id);
      if (record.changes.empty()) continue;
      // A disk that works has an answered change in its table's file too.
      oracle_.MetadataDamaged(BrokerName(number), {.changes = record.changes,
                                                   .later_changes = later_changes,
                                                   .at = sim_.Now(),
                                                   .may_be_only_copy = node.disk_has_ever_failed});
    }
    oracle_.LogDamaged(BrokerName(number), damage->log_from, damage->log_to, names);
    node.lost_data_at = sim_.Now();
    if (!damage->is_rot) ++bad_log_sectors_;
  }
  node.disk_is_damaged = true;
  node.files_damaged = node.files_damaged || damage->is_rot || damage->is_unreadable_index;
  node.index_damaged = node.index_damaged || damage->is_unreadable_index;
  return damage->text;
}

bool Cluster::IndexIsDamaged(const std::string& broker_name) const {
  return brokers_[At(BrokerNamed(broker_name))].index_damaged;
}

}  // namespace rmq::simtest
