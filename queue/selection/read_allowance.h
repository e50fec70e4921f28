#pragma once

#include <algorithm>
#include <cstdint>

#include "queue/entry.h"
#include "queue/paging/page.h"

namespace leveret::queue {

// Limits the pages that a queue reads so that its groups can take turns. If the groups' next
// messages lie in more pages than fit in memory, strict turns would read a page for each delivery.
// This token bucket allows a burst, and then as much as is delivered, plus ten pages a second.
//
// A busy queue, which delivers 10,000 messages a second among more than 1,000 groups, gets less. It
// finishes a page quickly anyway, and taking single messages from many pages doubles its CPU time.
class ReadAllowance {
 public:
  explicit ReadAllowance(const PageSizes& sizes)
      : page_bytes_(static_cast<std::int64_t>(sizes.page_bytes)),
        bytes_(kBurstPages * page_bytes_) {}

  static std::int64_t cost_of(std::uint64_t messages, std::uint64_t body_bytes) {
    return static_cast<std::int64_t>(messages * kMessageOverhead + body_bytes);
  }

  bool allows_read() const { return bytes_ > 0; }
  void note_read(const Page& page) { bytes_ -= cost_of(page.count, page.body_bytes); }
  // `groups` offer a message, and the queue's ready messages take `memory_bytes`.
  void note_delivery(const Message& message, std::uint64_t groups, std::int64_t memory_bytes,
                     MonotonicMs now) {
    if (++deliveries_ % kBusyDeliveries == 0) {
      if (groups > kBusyGroups && now - counted_from_ <= kBusyMs) busy_until_ = now + kBusyHoldMs;
    } else if (deliveries_ % kBusyDeliveries == 1) {
      counted_from_ = now;
    }
    const std::int64_t earned = cost_of(1, message.body_size());
    if (now >= busy_until_) return add(earned, kBurstPages);
    // Reading less than is delivered shrinks the set of pages in memory.
    add(memory_bytes > kBusyPagesInMemory * page_bytes_ ? earned / 4 : earned, kBusyBurstPages);
  }
  void refill(MonotonicMs now) {
    if (now - refilled_at_ < kMsPerPage) return;
    if (now >= busy_until_)
      add(std::min((now - refilled_at_) / kMsPerPage, kBurstPages) * page_bytes_, kBurstPages);
    refilled_at_ = now;
  }

 private:
  static constexpr std::int64_t kBurstPages = 256;
  static constexpr MonotonicMs kMsPerPage = 100;
  static constexpr std::uint64_t kBusyGroups = 1000;
  static constexpr std::uint64_t kBusyDeliveries = 2000;  // Within kBusyMs.
  static constexpr MonotonicMs kBusyMs = 200;
  static constexpr MonotonicMs kBusyHoldMs = 1000;
  static constexpr std::int64_t kBusyBurstPages = 2;
  static constexpr std::int64_t kBusyPagesInMemory = 16;

  void add(std::int64_t bytes, std::int64_t pages_max) {
    bytes_ = std::min(bytes_ + bytes, pages_max * page_bytes_);
  }

  const std::int64_t page_bytes_;
  std::int64_t bytes_;
  MonotonicMs refilled_at_ = 0;
  std::uint64_t deliveries_ = 0;
  MonotonicMs counted_from_ = 0;
  MonotonicMs busy_until_ = 0;
};

}  // namespace leveret::queue
