#include "real/cgroup.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>

namespace rmq::real {
namespace {

// The limits on a machine that has these files.
CgroupLimits LimitsWith(const std::map<std::string, std::string>& files) {
  const std::string root = testing::TempDir() + "rmq-cgroup-" + std::to_string(::getpid());
  for (const auto& [path, text] : files) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text << "\n";
  }
  const CgroupLimits limits = ReadCgroupLimits(root);
  std::filesystem::remove_all(root);
  return limits;
}

constexpr const char* kVersion2Mount = "30 24 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 none rw";

TEST(Cgroup, AContainerOfVersion2HasItsLimitsAtTheTop) {
  const CgroupLimits limits = LimitsWith({{"/proc/self/cgroup", "0::/"},
                                          {"/proc/self/mountinfo", kVersion2Mount},
                                          {"/sys/fs/cgroup/memory.max", "2147483648"},
                                          {"/sys/fs/cgroup/memory.high", "max"},
                                          {"/sys/fs/cgroup/cpu.max", "250000 100000"}});
  EXPECT_EQ(limits.memory_bytes, 2147483648);
  EXPECT_EQ(limits.processor_count, 2);
}

TEST(Cgroup, TheLeastLimitOfNestedGroupsCounts) {
  const CgroupLimits limits =
      LimitsWith({{"/proc/self/cgroup", "0::/mq.slice/broker.service"},
                  {"/proc/self/mountinfo", kVersion2Mount},
                  {"/sys/fs/cgroup/mq.slice/memory.high", "1000"},
                  {"/sys/fs/cgroup/mq.slice/cpu.max", "800000 100000"},
                  {"/sys/fs/cgroup/mq.slice/broker.service/memory.max", "2000"},
                  {"/sys/fs/cgroup/mq.slice/broker.service/cpu.max", "300000 100000"},
                  {"/sys/fs/cgroup/mq.slice/other.service/memory.max", "5"}});
  EXPECT_EQ(limits.memory_bytes, 1000);
  EXPECT_EQ(limits.processor_count, 3);
}

// Docker mounts the container's own group, while /proc names the whole path.
TEST(Cgroup, AContainerOfVersion1HasALimitFromAGroupThatItCannotSee) {
  const CgroupLimits limits = LimitsWith(
      {{"/proc/self/cgroup", "5:cpuset:/\n4:memory:/pod/a\\x2db\n3:cpu,cpuacct:/pod/a\\x2db\n0::/"},
       {"/proc/self/mountinfo",
        "35 32 0:32 / /cg/cpuset ro - cgroup cgroup rw,cpuset\n"
        "36 32 0:33 /pod/a\\134x2db /cg/memory ro master:9 - cgroup cgroup rw,memory\n"
        "37 32 0:34 /pod/a\\134x2db /cg/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct"},
       {"/cg/memory/memory.limit_in_bytes", "9223372036854771712"},
       {"/cg/memory/memory.stat", "cache 12\nhierarchical_memory_limit 4096\ntotal_cache 12"},
       {"/cg/cpu,cpuacct/cpu.cfs_quota_us", "400000"},
       {"/cg/cpu,cpuacct/cpu.cfs_period_us", "100000"}});
  EXPECT_EQ(limits.memory_bytes, 4096);
  EXPECT_EQ(limits.processor_count, 4);
}

TEST(Cgroup, MaxAndMinusOneAndMissingFilesAreNoLimits) {
  for (const CgroupLimits& limits :
       {LimitsWith({}),
        LimitsWith({{"/proc/self/cgroup", "1:cpu:/\n0::/"},
                    {"/proc/self/mountinfo",
                     std::string(kVersion2Mount) + "\n33 32 0:30 / /cpu rw - cgroup cgroup rw,cpu"},
                    {"/sys/fs/cgroup/memory.max", "max"},
                    {"/sys/fs/cgroup/cpu.max", "max 100000"},
                    {"/cpu/cpu.cfs_quota_us", "-1"},
                    {"/cpu/cpu.cfs_period_us", "100000"}})}) {
    EXPECT_EQ(limits.memory_bytes, std::nullopt);
    EXPECT_EQ(limits.processor_count, std::nullopt);
  }
}

}  // namespace
}  // namespace rmq::real
