#include "server/runtime/process/cgroup.h"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

namespace leveret::server {
namespace {

// Version 1 writes "no limit" as the largest number of pages, which depends on their size.
constexpr std::uint64_t kNoLimitFrom = std::uint64_t{1} << 62;

// A hierarchy of groups, mounted here.
struct Mount {
  std::string root;   // the group that is seen at `point`
  std::string point;  // a folder
  bool version_2 = false;
  std::string controllers;  // "rw,cpu,cpuacct"; version 1
};

// The group of this process in one hierarchy.
struct Membership {
  std::string controllers;  // "cpu,cpuacct"; empty: version 2
  std::string path;
};

// Blanks and backslashes in /proc/self/mountinfo are written as \040 and the like.
std::string unescaped(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\' || text.size() - i < 4) {
      plain += text[i];
      continue;
    }
    plain += static_cast<char>((text[i + 1] - '0') << 6 | (text[i + 2] - '0') << 3 |
                               (text[i + 3] - '0'));
    i += 3;
  }
  return plain;
}

// "36 27 0:33 ROOT POINT OPTIONS [TAG...] - TYPE SOURCE CONTROLLERS", see proc(5).
std::vector<Mount> read_mounts(const std::string& root) {
  std::vector<Mount> mounts;
  std::ifstream file(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(file, line);) {
    const auto separator = line.find(" - ");
    if (separator == std::string::npos) continue;
    std::istringstream behind(line.substr(separator + 3));
    Mount mount;
    std::string type;
    std::string ignored;
    behind >> type >> ignored >> mount.controllers;
    if (type != "cgroup" && type != "cgroup2") continue;
    mount.version_2 = type == "cgroup2";
    std::istringstream(line) >> ignored >> ignored >> ignored >> mount.root >> mount.point;
    mount.root = unescaped(mount.root);
    mount.point = root + unescaped(mount.point);
    mounts.push_back(std::move(mount));
  }
  return mounts;
}

// "4:cpu,cpuacct:/path" and "0::/path".
std::vector<Membership> read_memberships(const std::string& root) {
  std::vector<Membership> all;
  std::ifstream file(root + "/proc/self/cgroup");
  for (std::string line; std::getline(file, line);) {
    const auto first = line.find(':');
    const auto second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) continue;
    all.push_back({line.substr(first + 1, second - first - 1), line.substr(second + 1)});
  }
  return all;
}

bool is_in_list(const std::string& list, std::string_view word) {
  std::istringstream words(list);
  for (std::string item; std::getline(words, item, ',');) {
    if (item == word) return true;
  }
  return false;
}

// The folder of a group below the point of its mount, "" for the point itself. A container may see
// its own group as the root of the mount, while /proc names it from the machine's root.
std::string folder_below(const Mount& mount, const std::string& path) {
  const std::string above = mount.root == "/" ? "" : mount.root;
  const bool outside = path.starts_with("/..") || !(path + "/").starts_with(above + "/");
  if (outside || path == "/") return "";
  return path.substr(above.size());
}

// The folders of the groups that limit this process, for one controller: of its own group, and of
// all above it.
std::vector<std::string> group_folders(const std::string& root, bool version_2,
                                       std::string_view controller) {
  std::vector<std::string> folders;
  for (const Membership& member : read_memberships(root)) {
    if (version_2 ? !member.controllers.empty() : !is_in_list(member.controllers, controller)) {
      continue;
    }
    for (const Mount& mount : read_mounts(root)) {
      if (mount.version_2 != version_2) continue;
      if (!version_2 && !is_in_list(mount.controllers, controller)) continue;
      std::string below = folder_below(mount, member.path);
      while (!below.empty()) {
        folders.push_back(mount.point + below);
        below.resize(below.rfind('/'));
      }
      folders.push_back(mount.point);
    }
  }
  return folders;
}

// Unset where the file is missing or has a word in place of the number: "max".
template <typename Number>
std::optional<Number> read_number(const std::string& path) {
  std::ifstream file(path);
  Number number{};
  return file >> number ? std::optional(number) : std::nullopt;
}

template <typename Number>
void lower(std::optional<Number>* limit, std::optional<Number> other) {
  if (other) *limit = limit->has_value() ? std::min(**limit, *other) : *other;
}

std::optional<double> share(std::optional<double> quota, std::optional<double> period) {
  if (!quota || !period || *quota <= 0 || *period <= 0) return std::nullopt;
  return *quota / *period;
}

// "QUOTA PERIOD" in microseconds, or "max PERIOD".
std::optional<double> read_cpu_max(const std::string& path) {
  std::ifstream file(path);
  double quota = 0;
  double period = 0;
  return file >> quota >> period ? share(quota, period) : std::nullopt;
}

}  // namespace

CgroupLimits read_cgroup_limits(const std::string& root) {
  CgroupLimits limits;
  for (const std::string& folder : group_folders(root, true, "")) {
    lower(&limits.memory_bytes, read_number<std::uint64_t>(folder + "/memory.max"));
    // Above it the kernel takes memory back as fast as it is used: that is no room to live in.
    lower(&limits.memory_bytes, read_number<std::uint64_t>(folder + "/memory.high"));
    lower(&limits.processors, read_cpu_max(folder + "/cpu.max"));
  }
  for (const std::string& folder : group_folders(root, false, "memory")) {
    const auto bytes = read_number<std::uint64_t>(folder + "/memory.limit_in_bytes");
    if (bytes < kNoLimitFrom) lower(&limits.memory_bytes, bytes);
  }
  for (const std::string& folder : group_folders(root, false, "cpu")) {
    // A quota of -1 is none.
    lower(&limits.processors, share(read_number<double>(folder + "/cpu.cfs_quota_us"),
                                    read_number<double>(folder + "/cpu.cfs_period_us")));
  }
  return limits;
}

}  // namespace leveret::server
