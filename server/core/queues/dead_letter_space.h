#pragma once

#include <cstdint>

#include "queue/held_deaths.h"

namespace leveret::server {

class Loop;

// Allows dead letters only as long as they leave room in the journal for acknowledgements.
//
// Home loop: the one given.
class JournalSpace final : public queue::DeadLetterSpace {
 public:
  explicit JournalSpace(Loop& loop) : loop_(loop) {}

  bool reserve(std::uint64_t bytes) override;
  bool is_memory_short() const override;

 private:
  Loop& loop_;
  MonotonicMs iteration_at_ = 0;
  std::uint64_t reserved_bytes_ = 0;  // in the loop iterations of that millisecond
};

}  // namespace leveret::server
