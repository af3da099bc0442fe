#include "harness/faults/disk_damage.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace rmq::simtest {
namespace {

constexpr std::string_view kLog = "store/commitlog/";
constexpr std::string_view kQueues = "store/consumequeue/";
constexpr std::string_view kIndex = "store/index/";
// STORE-52: up to where the log is durable.
constexpr size_t kLogDurableAt = 56;
constexpr int64_t kPage = 4096;
constexpr int64_t kLargestMessage = 6000;

uint64_t Take(uint64_t& number, uint64_t n) {
  const uint64_t taken = number % n;
  number /= n;
  return taken;
}

std::vector<std::string> FilesBelow(const sim::Disk& disk, std::string_view directory) {
  std::vector<std::string> files = disk.ListDurableFiles();
  std::erase_if(files, [&](const std::string& path) { return !path.starts_with(directory); });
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
  const auto checkpoint = disk.ReadDurableFile("store/checkpoint");
  if (files.empty() || !checkpoint.has_value() || checkpoint->size() < kLogDurableAt + 8) {
    return std::nullopt;
  }
  const auto promised = LoadBigEndian<int64_t>(AsBytes(*checkpoint).data() + kLogDurableAt);
  const int64_t end = promised - kPage - kLargestMessage;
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
  const uint64_t size = disk.ReadDurableFile(file)->size();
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

}  // namespace

std::optional<DiskDamage> DamageDisk(sim::Disk& disk, uint64_t place) {
  const uint64_t kind = Take(place, 5);
  const bool in_log = kind < 2;
  const bool in_index = kind == 4;  // It has no checksums: a changed bit would never be found.
  const bool is_rot = Take(place, 2) == 0 && !in_index;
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
                    .is_index = in_index};
  if (in_log) {
    const int64_t page = found->at / kPage * kPage;  // The disk reads no less.
    damage.log_from = found->file_begin + (is_rot ? found->at : page);
    damage.log_to = found->file_begin + (is_rot ? found->at + 1 : page + kPage);
  }
  return damage;
}

}  // namespace rmq::simtest
