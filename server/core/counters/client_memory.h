#pragma once

#include <atomic>
#include <cstdint>

namespace leveret::server {

// Memory that cannot be paged out, and that is freed only when a client acts.
enum class ClientMemory : std::uint8_t {
  kTransactions,
  kOutput,        // of connections whose socket takes no more
  kOutputCopies,  // the part of kOutput that shares no memory with messages
  kReplies,       // the part of kOutput that no queue can hold back: direct replies and returns
  kAlarmInput,    // messages that had credit before the present alarm, and have arrived during it
  kParkedInput,   // more such messages, for which the disk has no room
  kLargeInput,    // see LargeInput
};

// One owner's part of the process-wide total of a kind of ClientMemory, in bytes. The destructor
// gives it back. An object is used by one thread at a time, and total() by any thread.
template <ClientMemory kKind>
class MemoryShare {
 public:
  MemoryShare() = default;
  MemoryShare(const MemoryShare&) = delete;
  MemoryShare& operator=(const MemoryShare&) = delete;
  ~MemoryShare() { set(0); }

  static std::uint64_t total() { return total_.load(std::memory_order_relaxed); }
  std::uint64_t bytes() const { return bytes_; }
  void set(std::uint64_t bytes) {
    if (bytes == bytes_) return;
    // The difference wraps around for a smaller share, which subtracts it.
    total_.fetch_add(bytes - bytes_, std::memory_order_relaxed);
    bytes_ = bytes;
  }

 private:
  // Each total has a cache line of its own, because all loops read it.
  alignas(64) static inline std::atomic<std::uint64_t> total_{0};
  std::uint64_t bytes_ = 0;
};

using TransactionShare = MemoryShare<ClientMemory::kTransactions>;
using OutputShare = MemoryShare<ClientMemory::kOutput>;
using OutputCopyShare = MemoryShare<ClientMemory::kOutputCopies>;
using ReplyShare = MemoryShare<ClientMemory::kReplies>;
using AlarmInputShare = MemoryShare<ClientMemory::kAlarmInput>;
using ParkedInputShare = MemoryShare<ClientMemory::kParkedInput>;

}  // namespace leveret::server
