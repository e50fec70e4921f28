#pragma once

#include <cstddef>
#include <utility>

namespace leveret {

// Working memory is kept from message to message, but each loop has its own. So a buffer that a
// large message has grown says so here, and the thread's loop soon runs its Step::kShrink.
class LargeScratch {
 public:
  // A buffer of up to this size stays.
  static constexpr std::size_t kKeptBytes = std::size_t{64} * 1024;

  static void note(std::size_t bytes) { is_noted_ |= bytes > kKeptBytes; }
  static bool take_note() { return std::exchange(is_noted_, false); }

 private:
  static inline thread_local constinit bool is_noted_ = false;
};

}  // namespace leveret
