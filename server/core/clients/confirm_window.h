#pragma once

#include <algorithm>
#include <cstdint>

#include "protocol/base/clock.h"

namespace leveret::server {

// Observes how a connection waits for its confirms. A client does not announce how many publishes
// it keeps in flight, but that decides whether a later confirm would slow it down.
class ConfirmWindow {
 public:
  // A publisher that has had so many publishes in flight does not wait for each confirm.
  static constexpr std::uint32_t kPipelined = 32;
  // After so many publishes in a row that were alone in flight, the width is measured again.
  static constexpr int kAloneMax = 64;
  // A publisher that pauses this long after its last confirm was not waiting to send more.
  static constexpr MonotonicMs kPauseMs = 12;

  void note_publish(std::uint32_t outcomes) {
    if (pending_ > 0) {
      alone_ = 0;
    } else if (++alone_ == kAloneMax) {
      alone_ = 0;
      width_ = 0;
    }
    pending_ += outcomes;
    width_ = std::max(width_, pending_);
  }
  void note_outcome(MonotonicMs now) {
    // The settlements of a transaction have outcomes too.
    if (pending_ > 0) --pending_;
    answered_at_ = now;
  }

  // The most publishes that were in flight at once.
  std::uint32_t width() const { return width_; }
  bool is_pipelined() const { return width_ >= kPipelined; }
  bool is_half_free() const { return is_pipelined() && pending_ < width_ / 2; }
  bool has_pending() const { return pending_ > 0; }
  bool has_paused(MonotonicMs now) const { return pending_ == 0 && now - answered_at_ >= kPauseMs; }

 private:
  std::uint32_t pending_ = 0;
  std::uint32_t width_ = 0;
  int alone_ = 0;
  MonotonicMs answered_at_ = 0;
};

}  // namespace leveret::server
