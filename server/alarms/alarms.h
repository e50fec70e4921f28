#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "config/settings.h"
#include "queue/store/disk.h"
#include "server/alarms/disk_space.h"
#include "server/alarms/idle_memory.h"

namespace leveret::server {

class Loop;

// Watches memory and the space on the disk. While either is low, publishers are blocked, with
// RabbitMQ's words for the reason.
//
// Home loop: control.
class Alarms {
 public:
  // `reason`: why publishers are blocked; empty: they are not.
  using OnChange = std::function<void(const std::string& reason, bool memory_low)>;

  // `disk` must outlive it.
  Alarms(Loop& loop, const config::Limits& limits, queue::store::Disk& disk, OnChange on_change);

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
  };
  State state() const {
    return {memory_limit_, disk_space_.limit(), memory_low_, disk_space_.low() || store_full_};
  }

 private:
  void watch_memory();
  void watch_disk();
  void check_memory();
  void give_back_memory(std::uint64_t used, std::uint64_t messages);
  // When to look again.
  std::chrono::milliseconds check_disk();
  // Calls on_change() if the reason to block publishers is another one than before.
  void publish();
  std::chrono::steady_clock::time_point now() const;

  Loop& loop_;
  queue::store::Disk& disk_;
  const OnChange on_change_;
  std::uint64_t memory_limit_ = 0;
  IdleMemory idle_memory_;
  DiskSpaceWatch disk_space_;
  bool disk_unknown_ = false;  // how much is free on it
  bool memory_low_ = false;
  bool store_full_ = false;
  std::string reason_;  // of the alarm that is on; empty: none
};

}  // namespace leveret::server
