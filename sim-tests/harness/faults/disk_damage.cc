#include "harness/faults/disk_damage.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "harness/checkers/message_contents.h"
#include "store/files/state_file.h"
#include "store/timer/timer_checkpoint.h"

namespace rmq::simtest {
namespace {

constexpr std::string_view kLog = "store/commitlog/";
constexpr std::string_view kQueues = "store/consumequeue/";
constexpr std::string_view kCheckpoint = "store/checkpoint";
constexpr std::string_view kIndex = "store/index/";
constexpr std::string_view kTimerCheckpoint = "store/config/timercheck";
// STORE-52: up to where the log is durable.
constexpr size_t kLogDurableAt = 56;
constexpr int64_t kPage = 4096;
constexpr size_t kLargestDamagedFile = 40 << 20;

uint64_t Take(uint64_t& number, uint64_t n) {
  const uint64_t taken = number % n;
  number /= n;
  return taken;
}

std::vector<std::string> FilesBelow(const sim::Disk& disk, std::string_view directory) {
  std::vector<std::string> files = disk.ListDurableFiles();
  std::erase_if(files, [&](const std::string& path) {
    return !path.starts_with(directory) || path.contains("/extracts/");
  });
  return files;
}

int64_t NumberIn(const std::string& path) {
  return std::stoll(path.substr(path.rfind('/') + 1));
}

struct Place {
  std::string path;
  int64_t at = 0;
  int64_t file_begin = 0;
};

// Behind the promised end a bad byte looks like what a crash leaves: nobody can tell them apart.
// Without good messages behind it, it may be a disk that doesn't work at all.
std::optional<Place> PlaceInLog(const sim::Disk& disk, uint64_t place) {
  const std::vector<std::string> files = FilesBelow(disk, kLog);
  const auto checkpoint = disk.ReadDurableFile(kCheckpoint);
  if (files.empty() || !checkpoint.has_value() || checkpoint->size() < kLogDurableAt + 8) {
    return std::nullopt;
  }
  const auto promised = LoadBigEndian<int64_t>(AsBytes(*checkpoint).data() + kLogDurableAt);
  const int64_t end = promised - kPage - kLargestRecordBytes;
  const int64_t begin = NumberIn(files.front());
  if (end <= begin) return std::nullopt;
  const int64_t at = begin + static_cast<int64_t>(place % static_cast<uint64_t>(end - begin));
  const auto behind =
      std::ranges::find_if(files, [&](const std::string& path) { return NumberIn(path) > at; });
  const std::string& file = *std::prev(behind);
  return Place{.path = file, .at = at - NumberIn(file), .file_begin = NumberIn(file)};
}

std::optional<Place> PlaceBelow(const sim::Disk& disk, std::string_view directory, uint64_t place) {
  const std::vector<std::string> files = FilesBelow(disk, directory);
  if (files.empty()) return std::nullopt;
  const std::string& file = files[Take(place, files.size())];
  // Mostly the part that is in use.
  const std::string bytes =
      disk.ReadRange(file, 0, kLargestDamagedFile, sim::Disk::Layer::kDurable);
  const uint64_t size = Take(place, 8) == 0 ? bytes.size() : bytes.find_last_not_of('\0') + 1;
  if (size == 0) return std::nullopt;
  return Place{.path = file, .at = static_cast<int64_t>(place % size)};
}

// The last file of a queue stays: once its messages have expired, nothing else says where it ends.
std::optional<DiskDamage> LoseQueueFile(sim::Disk& disk, uint64_t place) {
  const std::vector<std::string> files = FilesBelow(disk, kQueues);
  std::vector<std::string> older;
  for (size_t i = 0; i + 1 < files.size(); ++i) {
    const std::string directory = files[i].substr(0, files[i].rfind('/') + 1);
    if (files[i + 1].starts_with(directory)) older.push_back(files[i]);
  }
  if (older.empty()) return std::nullopt;
  const std::string& file = older[place % older.size()];
  if (!disk.RemoveFile(file).has_value()) return std::nullopt;
  return DiskDamage{.text = fmt::format("lost file {}", file), .is_rot = true};
}

std::optional<store::TimerCheckpoint> TimerCheckpointOn(const sim::Disk& disk) {
  return store::DecodeTimerCheckpoint(AsBytes(disk.ReadFile(kTimerCheckpoint).value_or("")));
}

// What editors, backups and file systems leave in the directories of a store.
void AddStrayFiles(sim::Disk& disk) {
  std::vector<std::string> directories = {"store/commitlog", "store/index", "store/timerlog"};
  const std::vector<std::string> queues = FilesBelow(disk, kQueues);
  for (std::string path = queues.empty() ? "" : queues.back(); path.starts_with(kQueues);) {
    path.resize(path.rfind('/'));
    directories.push_back(path);
  }
  for (const std::string& directory : directories) {
    for (const char* name : {".DS_Store", "lost+found/#12", "0000000000000000.bak"}) {
      disk.WriteFile(fmt::format("{}/{}", directory, name), "stray");
    }
  }
}

// A bit in or behind a record, the newest one in half of the cases; or a file.
std::optional<DiskDamage> DamageLogAtRest(sim::Disk& disk, const LogOnDisk& log,
                                          const std::vector<LogOnDisk::Record>& records,
                                          uint64_t place) {
  if (records.empty()) return std::nullopt;
  uint64_t kind = Take(place, 9) % 8;
  auto choices = std::span(records).last(kind > 0 && Take(place, 2) == 0 ? 1 : records.size());
  // STORE-76: nothing protects the queue offset of a record of an earlier release.
  const auto first_new = std::ranges::find(records, true, &LogOnDisk::Record::has_checksum);
  if (first_new != records.begin() && Take(place, 3) > 0) {
    kind = 4;
    choices = {records.begin(), first_new};
  }
  const LogOnDisk::Record& record = choices[Take(place, choices.size())];
  const std::string path = log.PathOf(record.offset);
  const int64_t file_begin = NumberIn(path);
  DiskDamage damage{
      .is_rot = true, .log_from = record.offset, .log_to = file_begin + log.file_size()};
  if (kind == 0 && file_begin != log.Files().front()) {
    disk.RemoveFile(path).value();
    damage.text = fmt::format("lost file {}", path);
    damage.log_from = file_begin;
  } else if (kind == 1) {
    const auto size = static_cast<size_t>(record.offset - file_begin);
    disk.WriteFile(path, disk.ReadRange(path, 0, size, sim::Disk::Layer::kCache));
    damage.text = fmt::format("{} ends after {} bytes", path, size);
  } else {
    const auto within = [&](int64_t size) { return static_cast<int64_t>(Take(place, size)); };
    // Size, magic and checksum; what follows, which may be a blank; the queue offset; any byte.
    const int64_t at = kind == 2   ? record.offset + within(12)
                       : kind == 3 ? record.end + within(4)
                       : kind == 4 ? record.offset + 27 - (within(3) * 3)
                                   : record.offset + within(record.end - record.offset);
    // STORE-76: a rebuild cannot tell whether such a record has a wrong queue offset.
    const auto first = std::ranges::find_if(records, [&](const LogOnDisk::Record& one) {
      return one.topic == record.topic && one.queue_id == record.queue_id;
    });
    const bool is_in_offset = at >= record.offset + 20 && at < record.offset + 28;
    if (is_in_offset && !record.has_checksum && &*first == &record) return std::nullopt;
    const auto in_file = static_cast<uint64_t>(at - file_begin);
    if (!disk.RotBit(path, in_file, static_cast<unsigned>(Take(place, 8))).has_value())
      return std::nullopt;
    damage = {.text = fmt::format("rotten bit in {} at {}", path, in_file),
              .is_rot = true,
              .log_from = at,
              .log_to = at + 1};
  }
  return damage;
}

// Returns what it has done, if anything.
std::string DamageFileBelow(sim::Disk& disk, std::string_view files, uint64_t place) {
  constexpr size_t kSector = 512;
  const uint64_t kind = Take(place, 8);
  const auto bit = static_cast<unsigned>(Take(place, 8));
  if (kind == 0 && files == kQueues) return LoseQueueFile(disk, place).value_or(DiskDamage()).text;
  const std::optional<Place> found = PlaceBelow(disk, files, place);
  if (!found.has_value()) return {};
  const std::string& path = found->path;
  // Kinds 2 and 3 meet the header, if the file has one.
  const auto at = static_cast<uint64_t>(kind / 2 == 1 ? found->at % 40 : found->at);
  const auto told = [&](std::string_view what, const Result<void>& done) {
    return done.has_value() ? fmt::format("{} {} at {}", what, path, at) : "";
  };
  if (kind == 0) return told("lost file", disk.RemoveFile(path));
  if (kind == 1) return told("bad sector in", disk.BreakSector(path, at));
  if (kind == 4) {
    disk.WriteFile(path, disk.ReadRange(path, 0, at, sim::Disk::Layer::kCache));
    return told("end of", {});
  }
  if (kind == 5) {
    const uint64_t begin = at / kSector * kSector;
    const std::string zeros(disk.ReadRange(path, begin, kSector, sim::Disk::Layer::kCache).size(),
                            0);
    return told("empty sector in", disk.Corrupt(path, begin, AsBytes(zeros)));
  }
  return told("rotten bit in", disk.RotBit(path, at, bit));
}

// A name of `directory`, and so on below it. Empty: a directory on the way is.
std::string DrawListedFile(const sim::Disk& disk, std::string path, uint64_t& place) {
  while (!disk.HasFile(path)) {
    const std::vector<std::string> names = disk.ListNames(path);
    if (names.empty()) return {};
    path += '/' + names[Take(place, names.size())];
  }
  return path;
}

// The first of the files that are copies of one another.
std::string OriginalOf(std::string path) {
  for (const std::string_view suffix : {".tmp", ".damaged", ".bak", ".twin"}) {
    if (path.ends_with(suffix)) path.resize(path.size() - suffix.size());
  }
  return path;
}

// Whether `file` is a state file that differs from its twin, or has none (STATE-7).
bool LacksSecondCopy(const sim::Disk& disk, const std::string& file) {
  const std::string twin = file + ".twin";
  if (!disk.HasFile(twin)) {
    return file.ends_with(".json") || file.ends_with("/timermetrics") ||
           file.ends_with("/damage") || file.ends_with("/deletions") ||
           file.ends_with("/unwrittenqueues");
  }
  const std::string contents = disk.ReadDurableFile(file).value_or("");
  const std::string good_twin = store::TwinOf(contents);
  return disk.ReadFile(file) != contents || disk.ReadFile(twin) != good_twin ||
         disk.ReadDurableFile(twin) != good_twin || disk.HasFile(twin + ".tmp");
}

}  // namespace

bool RottenByte::IsStillOn(const sim::Disk& disk) const {
  return disk.ReadRange(path, at, 1, sim::Disk::Layer::kCache) == std::string_view(&value, 1);
}

bool RottenByte::IsInDerivedFile() const {
  return HasPageChecksums(path) || path.contains("/checksums/") ||
         path.contains("/queuesnapshot") || path.contains("/timer");
}

bool HasPageChecksums(std::string_view path) {
  return path.starts_with(kQueues) || path.starts_with(kIndex);
}

std::optional<RottenByte> RotBytesInUse(sim::Disk& disk, const std::string& path, uint64_t at,
                                        size_t size, uint64_t place) {
  const std::string bytes = disk.ReadRange(path, at, size, sim::Disk::Layer::kDurable);
  const size_t used = bytes.find_last_not_of('\0') + 1;
  if (used == 0) return std::nullopt;
  const auto bit = static_cast<unsigned>(Take(place, 8));
  const bool avoids_zeros = Take(place, 2) == 0;  // Most bytes of a sparse file are unused.
  const size_t drawn = Take(place, used);
  const size_t index = avoids_zeros ? bytes.find_first_not_of('\0', drawn) : drawn;
  if (!disk.RotBit(path, at + index, bit).has_value()) return std::nullopt;
  static_cast<void>(disk.DropPage(path, at + index));
  return RottenByte{
      .path = path, .at = at + index, .value = static_cast<char>(bytes[index] ^ (1 << bit))};
}

std::optional<RottenByte> RotListedFile(sim::Disk& disk, const std::vector<RottenByte>& earlier,
                                        uint64_t place) {
  // Most files that a start reads are in config/.
  const std::string path =
      DrawListedFile(disk, Take(place, 2) == 0 ? "store/config" : "store", place);
  // SWARM-16, SWARM-36 and SWARM-43 damage these.
  if (path.empty() || path.starts_with(kLog) || path == kCheckpoint) return std::nullopt;
  // TIMER-5: Apache's checkpoint has no checksum of the wheel.
  if (const auto timers = TimerCheckpointOn(disk);
      path.contains("/timer") && timers && !timers->own)
    return std::nullopt;
  const std::string original = OriginalOf(path);
  const auto is_in_a_copy = [&](const RottenByte& rot) {
    const std::string durable = disk.ReadRange(rot.path, rot.at, 1, sim::Disk::Layer::kDurable);
    return OriginalOf(rot.path) == original &&
           (rot.IsStillOn(disk) || durable == std::string_view(&rot.value, 1));
  };
  if (std::ranges::any_of(earlier, is_in_a_copy) || LacksSecondCopy(disk, original))
    return std::nullopt;
  return RotBytesInUse(disk, path, 0, kLargestDamagedFile, place);
}

std::optional<RottenByte> LeaveTimersAsApache(sim::Disk& disk, bool loses_counts) {
  std::optional<store::TimerCheckpoint> timers = TimerCheckpointOn(disk);
  if (!timers.has_value() || !timers->own.has_value() || timers->own->done.next.value > 0 ||
      timers->own->delivered_from != timers->own->log_durable) {
    return std::nullopt;
  }
  timers->own.reset();
  disk.WriteFile(kTimerCheckpoint, store::EncodeTimerCheckpoint(*timers));
  for (const std::string& path : FilesBelow(disk, "store/config/timermetrics")) {
    if (loses_counts) static_cast<void>(disk.RemoveFile(path));
  }
  return RottenByte{.path = std::string(kTimerCheckpoint),
                    .at = store::EncodeTimerProgress(*timers).size()};
}

DiskDamage LeaveStoreAsApache(sim::Disk& disk) {
  constexpr size_t kJavasNumbers = 48;
  disk.WriteFile(kCheckpoint,
                 AsBytes(disk.ReadRange(kCheckpoint, 0, kJavasNumbers, sim::Disk::Layer::kCache)),
                 kPage);
  disk.WriteFile("store/config/users/000004.log", "RocksDB");
  disk.WriteFile("store/rocksdbstore/000004.log", "RocksDB");
  disk.WriteFile("store/batchconsumequeue/unused/0/00000000000000000000", "");
  return {.text = "a checkpoint of Apache's broker"};
}

std::optional<DiskDamage> DamageAnyFile(sim::Disk& disk, const LogOnDisk& log,
                                        const std::vector<LogOnDisk::Record>& records,
                                        uint64_t place) {
  // The rows are repaired independently of each other. An empty name damages nothing.
  constexpr std::string_view kDerived[][6] = {
      {"", kQueues, kQueues, kQueues, kQueues, kQueues},
      {"", "", "", kCheckpoint, kCheckpoint, "store/queuesnapshot"},
      {"", "", kIndex, kIndex, kIndex, kIndex},
      {"", "", "store/timerlog/", "store/timerlog/", "store/timerwheel", "store/config/timer"}};
  DiskDamage damage{.is_rot = true};
  // 0: the log alone. 1 and 2: the log, too.
  const uint64_t extent = Take(place, 5);
  if (extent <= 2) damage = DamageLogAtRest(disk, log, records, place).value_or(damage);
  for (const auto& row : std::span(kDerived).first(extent == 0 ? 0 : std::size(kDerived))) {
    place = MixBits(place);
    const std::string_view files = row[Take(place, std::size(row))];
    const std::string text = files.empty() ? "" : DamageFileBelow(disk, files, place);
    damage.is_unreadable_index |= files == kIndex && text.starts_with("bad sector");
    damage.text += damage.text.empty() || text.empty() ? text : " and " + text;
  }
  if (!damage.text.empty() && MixBits(place) % 3 == 1) AddStrayFiles(disk);
  return damage.text.empty() ? std::nullopt : std::optional(damage);
}

std::optional<DiskDamage> DamageDisk(sim::Disk& disk, uint64_t place) {
  const uint64_t kind = Take(place, 5);
  const bool in_log = kind < 2;
  const bool in_index = kind == 4;
  const bool is_rot = Take(place, 2) == 0;
  const auto bit = static_cast<unsigned>(Take(place, 8));
  if (kind == 3) {
    if (auto lost = LoseQueueFile(disk, place)) return lost;
  }
  const std::optional<Place> found =
      in_log ? PlaceInLog(disk, place) : PlaceBelow(disk, in_index ? kIndex : kQueues, place);
  if (!found.has_value()) return std::nullopt;
  const auto at = static_cast<uint64_t>(found->at);
  const Result<void> damaged =
      is_rot ? disk.RotBit(found->path, at, bit) : disk.BreakSector(found->path, at);
  if (!damaged.has_value() || !disk.DropPage(found->path, at).has_value()) return std::nullopt;
  DiskDamage damage{.text = fmt::format("{} in {} at {}", is_rot ? "rotten bit" : "bad sector",
                                        found->path, found->at),
                    .is_rot = is_rot,
                    .is_unreadable_index = in_index && !is_rot};
  if (in_log) {
    const int64_t page = found->at / kPage * kPage;  // The disk reads no less.
    damage.log_from = found->file_begin + (is_rot ? found->at : page);
    damage.log_to = found->file_begin + (is_rot ? found->at + 1 : page + kPage);
  }
  return damage;
}

}  // namespace rmq::simtest
