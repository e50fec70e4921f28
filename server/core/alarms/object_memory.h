#pragma once

#include <cstdint>

#include "server/core/counters/object_account.h"

namespace leveret::server {

// Decides who gets no more objects when objects fill the memory. A holder is one kind of object in
// one vhost, such as its channels.
//
// Objects fill the memory when they take a quarter of the watermark, and the process reaches the
// watermark even without its messages. So nothing is refused that fits below the watermark. The
// largest holder is then at the ceiling. If memory grows further, the ceiling falls, and reaches
// the next holders.
class ObjectMemory {
 public:
  // All in bytes.
  struct Sample {
    std::uint64_t watermark = 0;
    std::uint64_t available = 0;  // see available_memory()
    std::uint64_t resident = 0;
    std::uint64_t messages = 0;
    std::uint64_t objects = 0;  // of all vhosts
    std::uint64_t largest_holder = 0;
  };
  struct Decision {
    std::uint64_t ceiling = kNoCeiling;  // a holder of this size gets no more
    // The resident memory at which publishers are blocked. It is above the watermark if objects
    // leave messages less than an eighth, because a leak must not block other vhosts.
    std::uint64_t alarm_at = 0;
    bool is_full = false;
  };

  Decision review(const Sample& sample);

 private:
  // The largest holder when memory became full. 0: it is not full. Freed objects often leave the
  // resident memory as it is, so a ceiling that followed the holder down would never be lifted.
  std::uint64_t peak_ = 0;
};

}  // namespace leveret::server
