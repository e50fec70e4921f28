#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "protocol/base/mutex.h"
#include "queue/memory/memory_claim.h"
#include "server/runtime/process/memory_plan.h"

namespace leveret::server {

// What memory is wanted for. As memory fills up, these stop in this order.
enum class MemoryUse : std::uint8_t {
  kReadAhead,  // a page that nobody waits for yet
  // More for a client that already holds memory which paging cannot free: the entries of its
  // unacked messages, or output that it has not read. The bytes are what it holds.
  kHolding,
  kCongestedRead,   // a page for clients whose sockets take nothing
  kBackgroundRead,  // a page for expiry, a length limit or a dead letter
  kAwaitedRead,     // a page that a client waits for
};

// The one meter of the memory that messages take. It decides who may have more, and wakes those who
// have to wait. server/core/README.md explains the rules.
//
// Any thread. It must be owned by a std::shared_ptr.
class MemoryMeter : public std::enable_shared_from_this<MemoryMeter> {
 public:
  // All in bytes.
  struct Reading {
    std::uint64_t messages = 0;  // and what queues note of them; paging frees most of this
    std::uint64_t entries = 0;   // see queue::EntryCount
    std::uint64_t output = 0;    // copies of messages in the buffers of sockets
  };
  using Claim = std::shared_ptr<const queue::MemoryClaim>;

  // Reads the counters of this process.
  static Reading read_process();
  explicit MemoryMeter(std::function<Reading()> read = read_process) : read_(std::move(read)) {}

  void set_plan(const MemoryPlan& plan);
  // Messages then make room for whatever else takes the memory.
  void set_alarm(bool memory_low) { memory_low_ = memory_low; }
  // Takes a new reading, and wakes the waiters for which there is room. It takes locks.
  void measure();

  // With the pages that are being read.
  std::uint64_t message_bytes() const;
  // Beyond this, queues move messages to the disk.
  std::uint64_t paging_budget() const;
  // Returned messages then give up their entries, which takes a read and a write.
  bool has_many_entries() const { return entries_ > entries_max_ / 8; }
  // False: has_room() is true for every holder.
  bool is_tight() const { return is_tight_.load(std::memory_order_relaxed); }
  bool has_room(MemoryUse use, std::uint64_t bytes) const {
    return grant(use, bytes) != Grant::kNo;
  }
  // For a read. Null: there is no room.
  Claim claim(MemoryUse use, std::uint64_t bytes);

  // Calls wake() once, when has_room() is true. That may happen on any thread, under a lock of the
  // meter. An owner has one wait for each use, and a second one keeps the smaller size.
  void when_room(const void* owner, MemoryUse use, std::uint64_t bytes, std::function<void()> wake);
  void cancel_waits(const void* owner);
  bool has_waiters() const { return has_waiters_.load(std::memory_order_relaxed); }

 private:
  enum class Grant : std::uint8_t { kNo, kShared, kAlone, kOverdraft };
  struct Waiter {
    std::uint64_t bytes = 0;
    std::function<void()> wake;
  };

  Grant grant(MemoryUse use, std::uint64_t bytes) const;
  std::uint64_t used() const;
  std::uint64_t ceiling(MemoryUse use) const;
  void wake_waiters();

  const std::function<Reading()> read_;
  std::atomic<std::uint64_t> paging_budget_{MemoryPlan().paging_budget};
  std::atomic<std::uint64_t> base_{MemoryPlan().delivery_budget};
  std::atomic<std::uint64_t> step_{0};
  std::atomic<std::uint64_t> entries_max_{MemoryPlan().entries};
  std::atomic<bool> memory_low_{false};
  std::atomic<std::uint64_t> messages_{0};
  std::atomic<std::uint64_t> entries_{0};
  std::atomic<std::uint64_t> output_{0};
  std::atomic<bool> is_reading_alone_{false};
  // Each delivery reads the first of these, so they do not share a cache line with the reading.
  alignas(64) std::atomic<bool> is_tight_{false};
  std::atomic<bool> has_waiters_{false};
  alignas(64) Mutex mutex_;
  std::map<std::pair<const void*, MemoryUse>, Waiter> waiters_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
