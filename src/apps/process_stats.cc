#include "apps/process_stats.h"

#include <sys/resource.h>
#include <sys/types.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

namespace rmq::apps {
namespace {

int64_t CountDescriptors() {
  std::error_code error;
  int64_t count = 0;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error);
       !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    ++count;
  }
  return std::max<int64_t>(count - 1, 0);  // One is that of the listing.
}

// In seconds since 1970.
int64_t BootTime() {
  std::ifstream stat("/proc/stat");
  int64_t time = 0;
  for (std::string word; stat >> word;) {
    if (word == "btime" && stat >> time) break;
  }
  return time;
}

}  // namespace

nanoseconds ProcessorTime(const std::vector<int64_t>& pids) {
  nanoseconds sum{0};
  for (const int64_t pid : pids) {
    clockid_t clock = 0;
    timespec used{};
    if (::clock_getcpuclockid(static_cast<pid_t>(pid), &clock) != 0) continue;
    if (::clock_gettime(clock, &used) == 0) sum += seconds(used.tv_sec) + nanoseconds(used.tv_nsec);
  }
  return sum;
}

std::optional<ProcessUsage> ReadProcessUsage() {
  std::string line;
  std::getline(std::ifstream("/proc/self/stat"), line);
  // The fields are numbered as in proc(5). The second, the program's name, may have blanks.
  std::istringstream fields(line.substr(line.rfind(')') + 1));
  std::string skipped;
  for (int field = 3; field < 20; ++field) fields >> skipped;
  ProcessUsage usage;
  int64_t start_ticks = 0;
  int64_t resident_pages = 0;
  fields >> usage.thread_count >> skipped >> start_ticks >> usage.virtual_bytes >> resident_pages;
  rlimit descriptors{};
  if (fields.fail() || ::getrlimit(RLIMIT_NOFILE, &descriptors) != 0) return std::nullopt;

  usage.processor_time = ProcessorTime({::getpid()});
  usage.started = WallTime{BootTime() * 1000 + start_ticks * 1000 / ::sysconf(_SC_CLK_TCK)};
  usage.resident_bytes = resident_pages * ::sysconf(_SC_PAGESIZE);
  usage.open_descriptor_count = CountDescriptors();
  usage.max_descriptor_count = static_cast<int64_t>(descriptors.rlim_cur);
  return usage;
}

}  // namespace rmq::apps
