#pragma once

#include <algorithm>
#include <cstdint>

#include "queue/entry.h"
#include "queue/page.h"

namespace leveret::queue {

// Limits the pages that a queue reads so that its groups can take turns. If the groups' next
// messages lie in more pages than fit in memory, strict turns would read a page for each delivery.
// This token bucket allows a burst, and then as much as is delivered, plus ten pages a second.
class ReadAllowance {
 public:
  explicit ReadAllowance(const PageSizes& sizes)
      : page_bytes_(static_cast<std::int64_t>(sizes.page_bytes)),
        bytes_(kBurstPages * page_bytes_) {}

  bool allows_read() const { return bytes_ > 0; }
  void note_read(const Page& page) { bytes_ -= cost_of(page.count, page.body_bytes); }
  void note_delivery(const Message& message) { add(cost_of(1, message.body_size())); }
  void refill(MonotonicMs now) {
    if (now - refilled_at_ < kMsPerPage) return;
    add(std::min((now - refilled_at_) / kMsPerPage, kBurstPages) * page_bytes_);
    refilled_at_ = now;
  }

 private:
  static constexpr std::int64_t kBurstPages = 256;
  static constexpr MonotonicMs kMsPerPage = 100;

  static std::int64_t cost_of(std::uint64_t messages, std::uint64_t body_bytes) {
    return static_cast<std::int64_t>(messages * kMessageOverhead + body_bytes);
  }
  void add(std::int64_t bytes) { bytes_ = std::min(bytes_ + bytes, kBurstPages * page_bytes_); }

  const std::int64_t page_bytes_;
  std::int64_t bytes_;
  MonotonicMs refilled_at_ = 0;
};

}  // namespace leveret::queue
