#pragma once

#include <atomic>
#include <cstdint>

#include "protocol/base/clock.h"
#include "server/core/counters/client_memory.h"

namespace leveret::server {

// One connection's turn to send a large message. Incomplete messages cannot be paged out, so only
// as many come in at once as fit a budget, plus one. A turn is short, so that a slow client does
// not stop the others; the memory alarm then limits what is left of its message.
//
// It exists while the message is incomplete. Used by one thread at a time.
class LargeInput {
 public:
  static constexpr std::uint64_t kBytesMin = std::uint64_t{256} * 1024;

  LargeInput() = default;
  LargeInput(const LargeInput&) = delete;
  LargeInput& operator=(const LargeInput&) = delete;
  ~LargeInput() { end_turn(); }

  // `bytes`: the size of the message, or what has arrived of it if that is unknown.
  void review(std::uint64_t bytes, std::uint64_t budget, MonotonicMs now);
  // The connection must not be read, and review() must be called again soon.
  bool waits() const { return waits_; }

 private:
  void set_waits(bool waits);
  void end_turn();

  static inline std::atomic<int> waiting_{0};
  static inline std::atomic<bool> is_extra_taken_{false};
  MemoryShare<ClientMemory::kLargeInput> share_;
  MonotonicMs ends_at_ = INT64_MAX;
  bool is_extra_ = false;  // This is the one message beyond the budget.
  bool waits_ = false;
};

}  // namespace leveret::server
