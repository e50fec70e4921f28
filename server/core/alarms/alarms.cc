#include "server/core/alarms/alarms.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <malloc.h>
#include <spdlog/spdlog.h>
#include <utility>

#include "queue/memory/memory_count.h"
#include "queue/message/message.h"
#include "server/core/counters/client_memory.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/process/memory.h"
#include "server/runtime/process/memory_plan.h"

namespace leveret::server {
namespace {

constexpr std::chrono::milliseconds kInterval{250};

constexpr std::uint64_t kMegabyte = 1'000'000;

bool same_nodes(const std::vector<LowDisk>& a, const std::vector<LowDisk>& b) {
  return std::is_permutation(a.begin(), a.end(), b.begin(), b.end(),
                             [](const LowDisk& x, const LowDisk& y) { return x.node == y.node; });
}

// STOMP's transactions and copied output hold messages that MemoryCount does not see.
std::uint64_t memory_of_all_messages() {
  const auto counted =
      static_cast<std::uint64_t>(std::max<std::int64_t>(queue::MemoryCount::total(), 0));
  const auto entries =
      static_cast<std::uint64_t>(std::max<std::int64_t>(queue::EntryCount::total(), 0));
  return std::max(counted, TransactionShare::total()) + entries + OutputCopyShare::total();
}

}  // namespace

Alarms::Alarms(Loop& loop, const config::Limits& limits, queue::store::Disk& disk,
               OnChange on_change, FindLowDisks find_low_disks)
    : loop_(loop),
      disk_(disk),
      on_change_(std::move(on_change)),
      find_low_disks_(std::move(find_low_disks)) {
  set_limits(limits);
}

std::uint64_t Alarms::disk_limit_of(const config::Limits& limits) {
  if (!limits.disk_free_relative) return limits.disk_free_limit;
  const auto memory = static_cast<double>(available_memory());
  return static_cast<std::uint64_t>(*limits.disk_free_relative * memory);
}

void Alarms::set_limits(const config::Limits& limits) {
  loop_.assert_home();
  available_ = available_memory();
  memory_limit_ = plan_memory(limits, available_).watermark;
  objects_.alarm_at = memory_limit_;
  disk_space_.set_limit(disk_limit_of(limits));
}

void Alarms::start() {
  loop_.assert_home();
  spdlog::info("memory watermark: {} MiB of {} MiB", memory_limit_ >> 20, available_memory() >> 20);
  spdlog::info("disk free limit: {} MB", disk_space_.limit() / kMegabyte);
  watch_memory();
  watch_disk();
}

void Alarms::check_now() {
  loop_.assert_home();
  check_memory();
  check_disk();
}

void Alarms::watch_memory() {
  // Fast publishers add about a megabyte in a millisecond.
  constexpr std::uint64_t kIntervalMinMs = 15;
  const std::uint64_t used = check_memory();
  const auto pause = memory_low_ ? kInterval.count()
                                 : static_cast<MonotonicMs>(std::clamp<std::uint64_t>(
                                       (memory_limit_ - std::min(used, memory_limit_)) / kMegabyte,
                                       kIntervalMinMs, kInterval.count()));
  if (disk_space_.low() || store_full_) disk_.reclaim_space();
  loop_.call_at(loop_.clock().now_ms() + pause, [this](Loop&) { watch_memory(); });
}

void Alarms::watch_disk() {
  loop_.call_at(loop_.clock().now_ms() + check_disk().count(), [this](Loop&) { watch_disk(); });
}

std::uint64_t Alarms::check_memory() {
  std::uint64_t used = resident_memory();
  const auto messages =
      static_cast<std::uint64_t>(std::max<std::int64_t>(queue::Message::bytes_alive(), 0));
  if (needs_trim(used, messages)) {
    malloc_trim(0);
    trimmed_at_ = now();
    used = resident_memory();
  }
  give_back_memory(used, messages);
  check_objects(used);
  if (memory_low_ == (used >= objects_.alarm_at)) return used;
  memory_low_ = !memory_low_;
  if (memory_low_) {
    spdlog::warn("memory alarm: {} MiB in use, watermark {} MiB; publishers are blocked",
                 used >> 20, memory_limit_ >> 20);
  } else {
    spdlog::warn("memory alarm cleared: {} MiB in use", used >> 20);
  }
  publish();
  return used;
}

// Freed memory that the allocator keeps is no reason to block publishers or to refuse objects.
bool Alarms::needs_trim(std::uint64_t used, std::uint64_t messages) const {
  if (used < memory_limit_ || messages >= memory_limit_ / 4 * 3) return false;
  // Publishers are at work below the alarm, and a trim holds them up.
  constexpr std::chrono::seconds kTrimInterval{1};
  return used >= objects_.alarm_at || now() - trimmed_at_ >= kTrimInterval;
}

void Alarms::check_objects(std::uint64_t used) {
  if (accounts_ == nullptr) return;
  ObjectMemory::Sample sample{memory_limit_, available_, used, memory_of_all_messages()};
  const ObjectAccounts::List accounts = accounts_->all();
  const ObjectAccount* largest = nullptr;
  Held largest_kind = Held::kConnections;
  for (const auto& account : accounts) {
    for (const HeldKind& row : kHeldKinds) {
      const std::uint64_t bytes = account->bytes(row.kind);
      sample.objects += bytes;
      if (bytes <= sample.largest_holder) continue;
      sample.largest_holder = bytes;
      largest = account.get();
      largest_kind = row.kind;
    }
  }
  const bool was_full = std::exchange(objects_, object_memory_.review(sample)).is_full;
  for (const auto& account : accounts) account->set_ceiling(objects_.ceiling);
  if (objects_.is_full && !was_full && largest != nullptr)
    spdlog::warn("new objects are refused: {}", largest->ceiling_text(largest_kind));
}

void Alarms::give_back_memory(std::uint64_t used, std::uint64_t messages) {
  timespec cpu{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
  IdleMemory::Look look{now(), used, messages,
                        std::chrono::seconds(cpu.tv_sec) + std::chrono::nanoseconds(cpu.tv_nsec)};
  if (!idle_memory_.should_go(look)) return;
  malloc_trim(0);
  look.resident = resident_memory();
  idle_memory_.released(look);
  spdlog::debug("freed memory was returned to the system: {} MiB in use, {} MiB before",
                look.resident >> 20, used >> 20);
}

std::chrono::milliseconds Alarms::check_disk() {
  const auto space = disk_.space();
  if (!space) {
    if (!std::exchange(disk_unknown_, true)) {
      spdlog::warn("free space unknown: {}", space.error().what);
    }
    return kInterval;
  }
  disk_unknown_ = false;
  if (on_disk_check_) on_disk_check_(space->free, disk_space_.limit());
  const bool was_low = disk_space_.low();
  const auto again = disk_space_.note(space->free, now());
  const bool other_nodes = name_low_disks(space->free);
  if (disk_space_.low() == was_low && !(was_low && other_nodes)) return again;
  if (disk_space_.low() && !low_disks_.empty()) {
    for (const LowDisk& disk : low_disks_) {
      spdlog::warn("disk alarm: {} MB free on node {}, limit {} MB; publishers are blocked",
                   disk.free / kMegabyte, disk.node, disk_space_.limit() / kMegabyte);
    }
  } else if (disk_space_.low()) {
    spdlog::warn("disk alarm: {} MB free, limit {} MB; publishers are blocked",
                 space->free / kMegabyte, disk_space_.limit() / kMegabyte);
  } else {
    spdlog::warn("disk alarm cleared: {} MB free", space->free / kMegabyte);
  }
  publish();
  return again;
}

bool Alarms::name_low_disks(std::uint64_t free) {
  std::vector<LowDisk> found;
  if (disk_space_.low()) found = find_low_disks_(free, disk_space_.limit());
  const std::vector<LowDisk> found_before = std::exchange(last_found_, found);
  // When a node reports new space, `free` follows a moment later. Until then other nodes seem to be
  // the full ones, so a change during an alarm has to be seen twice.
  if (!found.empty() && !low_disks_.empty() && !same_nodes(found, found_before)) return false;
  return !same_nodes(std::exchange(low_disks_, found), found);
}

bool Alarms::set_store_full(bool full) {
  loop_.assert_home();
  if (std::exchange(store_full_, full) == full) return false;
  publish();
  return true;
}

void Alarms::publish() {
  const bool disk_low = disk_space_.low() || store_full_;
  std::string reason;
  if (memory_low_ && disk_low) {
    reason = "low on memory & disk";
  } else if (memory_low_) {
    reason = "low on memory";
  } else if (disk_low) {
    reason = "low on disk";
  }
  if (reason == reason_) return;
  reason_ = reason;
  if (reason.empty()) spdlog::warn("all alarms are cleared, publishers are unblocked");
  on_change_(reason, memory_low_);
}

std::chrono::steady_clock::time_point Alarms::now() const {
  return std::chrono::steady_clock::time_point(std::chrono::milliseconds(loop_.clock().now_ms()));
}

}  // namespace leveret::server
