#include "real/cgroup.h"

#include <fstream>
#include <string_view>
#include <vector>

#include "base/parse_integer.h"
#include "base/text.h"

namespace rmq::real {
namespace {

std::vector<std::string> LinesOfFile(const std::string& path) {
  std::vector<std::string> lines;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  return lines;
}

// The number that a file begins with. Empty for "max" and -1, which mean no limit.
std::optional<int64_t> LimitInFile(const std::string& path) {
  int64_t limit = 0;
  if (std::ifstream(path) >> limit && limit > 0) return limit;
  return std::nullopt;
}

void KeepLesser(std::optional<int64_t>& least, std::optional<int64_t> limit) {
  if (limit.has_value() && (!least.has_value() || *limit < *least)) least = limit;
}

bool CommaListHas(std::string_view list, std::string_view name) {
  while (!list.empty()) {
    if (TakePart(list, ',') == name) return true;
  }
  return false;
}

// mountinfo writes a space as \040 and a backslash as \134.
std::string UnescapedMountPath(std::string_view field) {
  std::string path;
  while (!field.empty()) {
    const std::string_view digits = field.substr(1, 3);
    const bool may_be_escape = field.front() == '\\' && digits.size() == 3;
    const auto byte = may_be_escape ? ParseInteger<uint8_t>(digits, 8) : std::nullopt;
    path += byte.has_value() ? static_cast<char>(*byte) : field.front();
    field.remove_prefix(byte.has_value() ? 4 : 1);
  }
  return path;
}

// The path of the process's group in the hierarchy of `controller`. A line is
// "4:cpu,cpuacct:/docker/3f2a", or "0::/system.slice" for version 2.
std::optional<std::string> OwnGroup(const std::string& root, std::string_view controller) {
  for (const std::string& line : LinesOfFile(root + "/proc/self/cgroup")) {
    std::string_view rest = line;
    TakePart(rest, ':');
    const std::string_view controllers = TakePart(rest, ':');
    if (controllers == controller || CommaListHas(controllers, controller)) {
      return std::string(rest);
    }
  }
  return std::nullopt;
}

// The directories of the process's group and of the groups above it. An empty `controller` stands
// for version 2. A line of mountinfo is
// "36 32 0:33 /docker/3f2a /sys/fs/cgroup/memory rw shared:9 - cgroup cgroup rw,memory".
std::vector<std::string> GroupDirectories(const std::string& root, std::string_view controller) {
  std::vector<std::string> directories;
  const std::optional<std::string> group = OwnGroup(root, controller);
  if (!group.has_value() || group->starts_with("/.."))
    return directories;  // Outside the namespace.
  for (const std::string& line : LinesOfFile(root + "/proc/self/mountinfo")) {
    const bool fits = controller.empty()
                          ? line.contains(" - cgroup2 ")
                          : line.contains(" - cgroup ") &&
                                CommaListHas(line.substr(line.rfind(' ') + 1), controller);
    if (!fits) continue;
    std::string_view fields = line;
    for (int i = 0; i < 3; ++i) TakePart(fields, ' ');
    std::string top = UnescapedMountPath(TakePart(fields, ' '));
    if (!top.ends_with('/')) top += '/';
    const std::string path = *group + "/";
    if (!path.starts_with(top)) continue;
    std::string directory = root + UnescapedMountPath(TakePart(fields, ' '));
    directories.push_back(directory);
    for (std::string_view below = std::string_view(path).substr(top.size()); !below.empty();) {
      directory.append("/").append(TakePart(below, '/'));
      directories.push_back(directory);
    }
  }
  return directories;
}

}  // namespace

CgroupLimits ReadCgroupLimits(const std::string& root) {
  CgroupLimits limits;
  for (const std::string& group : GroupDirectories(root, "")) {
    KeepLesser(limits.memory_bytes, LimitInFile(group + "/memory.max"));
    // Above memory.high the kernel takes the page cache away.
    KeepLesser(limits.memory_bytes, LimitInFile(group + "/memory.high"));
    int64_t quota = 0;
    int64_t period = 0;
    if (std::ifstream(group + "/cpu.max") >> quota >> period && period > 0) {
      KeepLesser(limits.processor_count, quota / period);
    }
  }
  for (const std::string& group : GroupDirectories(root, "memory")) {
    KeepLesser(limits.memory_bytes, LimitInFile(group + "/memory.limit_in_bytes"));
    // This also covers the groups above a container, which it can't see.
    std::ifstream statistics(group + "/memory.stat");
    std::string name;
    for (int64_t value = 0; statistics >> name >> value;) {
      if (name == "hierarchical_memory_limit") KeepLesser(limits.memory_bytes, value);
    }
  }
  for (const std::string& group : GroupDirectories(root, "cpu")) {
    const std::optional<int64_t> quota = LimitInFile(group + "/cpu.cfs_quota_us");
    const std::optional<int64_t> period = LimitInFile(group + "/cpu.cfs_period_us");
    if (quota.has_value() && period.has_value()) {
      KeepLesser(limits.processor_count, *quota / *period);
    }
  }
  return limits;
}

}  // namespace rmq::real
