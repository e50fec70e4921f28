#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "config/settings.h"
#include "queue/store/disk/disk.h"
#include "server/core/alarms/disk_space.h"
#include "server/core/alarms/idle_memory.h"
#include "server/core/alarms/object_memory.h"

namespace leveret::server {

class Loop;

// A node of a cluster whose disk is short of space.
struct LowDisk {
  std::string node;        // as under cluster.nodes
  std::uint64_t free = 0;  // bytes, without the space that is reserved for the replication log
};

// Watches memory and the space on the disk. While either is low, publishers are blocked, with
// RabbitMQ's words for the reason.
//
// Home loop: control.
class Alarms {
 public:
  // `reason`: why publishers are blocked; empty: they are not.
  using OnChange = std::function<void(const std::string& reason, bool memory_low)>;

  // Returns the nodes that cause a disk alarm, given the bytes that `disk` reports as free and the
  // limit. Without a cluster the result is empty.
  using FindLowDisks = std::function<std::vector<LowDisk>(std::uint64_t free, std::uint64_t limit)>;

  // `disk` must outlive it.
  Alarms(Loop& loop, const config::Limits& limits, queue::store::Disk& disk, OnChange on_change,
         FindLowDisks find_low_disks);

  // Returns limits.disk_free_limit in bytes. Any thread.
  static std::uint64_t disk_limit_of(const config::Limits& limits);

  // Before start(). Each check of the disk calls it with the free bytes and the limit.
  void on_disk_check(std::function<void(std::uint64_t, std::uint64_t)> call) {
    on_disk_check_ = std::move(call);
  }
  // Before start(). The accounts must outlive it.
  void watch_objects(ObjectAccounts& accounts) { accounts_ = &accounts; }
  void start();
  void set_limits(const config::Limits& limits);
  // The message store has no space for what publishers send: as if the disk were low on space.
  // False: that was known.
  bool set_store_full(bool full);
  // New limits hold from now on, not from the next look.
  void check_now();

  struct State {
    std::uint64_t memory_limit = 0;  // bytes
    std::uint64_t disk_limit = 0;
    bool memory_low = false;
    bool disk_low = false;
    // The nodes of a cluster that cause the disk alarm. Empty: any alarm concerns this node.
    std::vector<LowDisk> low_disks = {};
    std::uint64_t memory_alarm_at = 0;  // see ObjectMemory::Decision
  };
  State state() const {
    return {memory_limit_, disk_space_.limit(), memory_low_, disk_space_.low() || store_full_,
            low_disks_,    objects_.alarm_at};
  }

 private:
  void watch_memory();
  void watch_disk();
  // Returns the bytes in use.
  std::uint64_t check_memory();
  // Whether the allocator should return its free memory before `used` is judged.
  bool needs_trim(std::uint64_t used, std::uint64_t messages) const;
  // Updates objects_ and the ceilings of the vhosts.
  void check_objects(std::uint64_t used);
  void give_back_memory(std::uint64_t used, std::uint64_t messages);
  // When to look again.
  std::chrono::milliseconds check_disk();
  // Updates low_disks_. True: they are other nodes than before.
  bool name_low_disks(std::uint64_t free);
  // Calls on_change() if the reason to block publishers is another one than before.
  void publish();
  std::chrono::steady_clock::time_point now() const;

  Loop& loop_;
  queue::store::Disk& disk_;
  const OnChange on_change_;
  const FindLowDisks find_low_disks_;
  std::function<void(std::uint64_t, std::uint64_t)> on_disk_check_;
  std::vector<LowDisk> low_disks_;
  std::vector<LowDisk> last_found_;  // by the last check
  std::uint64_t memory_limit_ = 0;
  std::uint64_t available_ = 0;
  ObjectAccounts* accounts_ = nullptr;
  ObjectMemory object_memory_;
  ObjectMemory::Decision objects_;
  std::chrono::steady_clock::time_point trimmed_at_;
  IdleMemory idle_memory_;
  DiskSpaceWatch disk_space_;
  bool disk_unknown_ = false;  // how much is free on it
  bool memory_low_ = false;
  bool store_full_ = false;
  std::string reason_;  // of the alarm that is on; empty: none
};

}  // namespace leveret::server
