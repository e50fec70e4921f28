#include "server/runtime/process/cgroup.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <sched.h>
#include <string>

#include "server/runtime/process/memory.h"
#include "server/runtime/process/processors.h"

namespace leveret::server::cgroup_test {
namespace {

namespace fs = std::filesystem;

// A folder that stands for /, with the files a test puts there.
class Cgroups : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(root_.data()), nullptr); }
  void TearDown() override { fs::remove_all(root_); }

  void write(const std::string& path, const std::string& text) const {
    fs::create_directories(fs::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text << '\n';
  }
  void version_2(const std::string& group, const std::string& mounted_root = "/") const {
    write("/proc/self/cgroup", "0::" + group);
    write("/proc/self/mountinfo",
          "22 28 0:21 / /sys rw,nosuid shared:7 - sysfs sysfs rw\n"
          "30 22 0:26 " +
              mounted_root + " /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate");
  }
  void version_1(const std::string& group, const std::string& mounted_root = "/") const {
    write("/proc/self/cgroup", "5:memory:" + group + "\n4:cpu,cpuacct:" + group + "\n0::/");
    write("/proc/self/mountinfo",
          "40 36 0:36 " + mounted_root +
              " /sys/fs/cgroup/memory rw master:9 - cgroup cgroup rw,memory\n"
              "37 36 0:33 " +
              mounted_root +
              " /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct\n"
              "46 36 0:42 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw");
  }
  CgroupLimits limits() const { return read_cgroup_limits(root_); }

 private:
  std::string root_ = fs::temp_directory_path() / "leveret-cgroup-XXXXXX";
};

TEST_F(Cgroups, WithoutAnyThereIsNoLimit) {
  EXPECT_FALSE(limits().memory_bytes);
  EXPECT_FALSE(limits().processors);
}

TEST_F(Cgroups, OfVersion2LimitFromEveryLevel) {
  version_2("/system.slice/leveret.service");
  const std::string slice = "/sys/fs/cgroup/system.slice";
  write(slice + "/leveret.service/memory.max", "max");
  write(slice + "/leveret.service/cpu.max", "max 100000");
  EXPECT_FALSE(limits().memory_bytes);
  EXPECT_FALSE(limits().processors);
  write(slice + "/memory.max", "536870912");
  write(slice + "/cpu.max", "250000 100000");
  EXPECT_EQ(limits().memory_bytes, 536870912u);
  EXPECT_EQ(limits().processors, 2.5);
  write(slice + "/leveret.service/memory.max", "268435456");
  write(slice + "/leveret.service/cpu.max", "50000 100000");
  EXPECT_EQ(limits().memory_bytes, 268435456u);
  EXPECT_EQ(limits().processors, 0.5);
}

TEST_F(Cgroups, OfVersion2ThrottleFromMemoryHighOn) {
  version_2("/leveret");
  write("/sys/fs/cgroup/leveret/memory.max", "536870912");
  write("/sys/fs/cgroup/leveret/memory.high", "402653184");
  EXPECT_EQ(limits().memory_bytes, 402653184u);
}

TEST_F(Cgroups, OfVersion2InAContainerAreItsRoot) {
  version_2("/");
  write("/sys/fs/cgroup/memory.max", "1073741824");
  write("/sys/fs/cgroup/cpu.max", "100000 100000");
  EXPECT_EQ(limits().memory_bytes, 1073741824u);
  EXPECT_EQ(limits().processors, 1);
}

TEST_F(Cgroups, OfVersion1LimitFromEveryLevel) {
  version_1("/system.slice/leveret.service");
  const std::string none = "9223372036854771712";
  const std::string memory = "/sys/fs/cgroup/memory";
  const std::string cpu = "/sys/fs/cgroup/cpu,cpuacct/system.slice";
  write(memory + "/memory.limit_in_bytes", none);
  write(memory + "/system.slice/memory.limit_in_bytes", none);
  write(cpu + "/cpu.cfs_quota_us", "-1");
  write(cpu + "/cpu.cfs_period_us", "100000");
  EXPECT_FALSE(limits().memory_bytes);
  EXPECT_FALSE(limits().processors);
  write(memory + "/system.slice/leveret.service/memory.limit_in_bytes", "536870912");
  write(cpu + "/leveret.service/cpu.cfs_quota_us", "150000");
  write(cpu + "/leveret.service/cpu.cfs_period_us", "50000");
  EXPECT_EQ(limits().memory_bytes, 536870912u);
  EXPECT_EQ(limits().processors, 3);
}

// Its group has the machine's name in /proc, and is the root of what is mounted.
TEST_F(Cgroups, OfVersion1InAContainerAreTheMountsRoot) {
  version_1("/docker/4f1d", "/docker/4f1d");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456");
  EXPECT_EQ(limits().memory_bytes, 268435456u);
  version_1("/docker/4f1d/inner", "/docker/4f1d");
  write("/sys/fs/cgroup/memory/inner/memory.limit_in_bytes", "134217728");
  EXPECT_EQ(limits().memory_bytes, 134217728u);
}

TEST_F(Cgroups, WithBlanksInTheirNamesAreFound) {
  write("/proc/self/cgroup", "0::/my group");
  write("/proc/self/mountinfo", "30 22 0:26 / /sys/fs/my\\040cgroup rw - cgroup2 cgroup2 rw");
  write("/sys/fs/my cgroup/my group/memory.max", "1000");
  EXPECT_EQ(limits().memory_bytes, 1000u);
}

TEST(Processors, AreThoseThatThisProcessMayRunOn) {
  cpu_set_t before;
  ASSERT_EQ(sched_getaffinity(0, sizeof before, &before), 0);
  int first = 0;
  while (!CPU_ISSET(first, &before)) ++first;
  cpu_set_t one;
  CPU_ZERO(&one);
  CPU_SET(first, &one);
  ASSERT_EQ(sched_setaffinity(0, sizeof one, &one), 0);
  EXPECT_EQ(available_processors(), 1u);
  ASSERT_EQ(sched_setaffinity(0, sizeof before, &before), 0);
  EXPECT_GE(available_processors(), 1u);
  EXPECT_LE(available_processors(), static_cast<unsigned>(CPU_COUNT(&before)));
}

TEST(Memory, IsWhatTheMachineHasAtMost) {
  EXPECT_GT(available_memory(), resident_memory());
}

}  // namespace
}  // namespace leveret::server::cgroup_test
