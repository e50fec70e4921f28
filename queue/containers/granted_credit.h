#pragma once

#include <algorithm>
#include <cstdint>

namespace leveret::queue {

// Credit that a consumer grants, and that no settlement gives back.
//
// A grant names a total and not a difference, so it needs no knowledge of the deliveries that are
// on their way to the consumer.
class GrantedCredit {
 public:
  // Allows `total` deliveries since the consumer began. That may be fewer than were made.
  void grant(std::uint64_t total) {
    left_ = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(total - std::min(total, used_), UINT32_MAX));
  }
  // REQUIRES: left() > 0.
  void use() {
    ++used_;
    --left_;
  }
  std::uint32_t left() const { return left_; }

 private:
  std::uint64_t used_ = 0;
  std::uint32_t left_ = 0;
};

// What a queue can tell a consumer that grants credit.
struct Supply {
  // Ready messages, or those that a stream's consumer has yet to read, before any filter.
  std::uint64_t available = 0;
  // The consumer has credit, and pumping may use it without a further publish, settlement or timer.
  // A drain waits until this is false.
  bool has_more = false;
};

}  // namespace leveret::queue
