#include "server/core/clients/socket/large_input.h"

#include <algorithm>
#include <utility>

namespace leveret::server {

void LargeInput::review(std::uint64_t bytes, std::uint64_t budget, MonotonicMs now) {
  constexpr MonotonicMs kTurnMs = 5000;
  if (now >= ends_at_) return end_turn();
  if (is_extra_ || bytes <= share_.bytes()) return set_waits(false);
  // A publisher with many such messages lets those who wait go first.
  if (share_.bytes() == 0 && !waits_ && waiting_ > 0) return set_waits(true);
  if (decltype(share_)::total() - share_.bytes() + bytes <= budget) {
    share_.set(bytes);
  } else if (is_extra_taken_.exchange(true)) {
    ends_at_ = INT64_MAX;
    return set_waits(true);
  } else {
    is_extra_ = true;
  }
  ends_at_ = std::min(ends_at_, now + kTurnMs);
  set_waits(false);
}

void LargeInput::set_waits(bool waits) {
  if (std::exchange(waits_, waits) != waits) waiting_ += waits ? 1 : -1;
}

void LargeInput::end_turn() {
  set_waits(false);
  share_.set(0);
  if (std::exchange(is_extra_, false)) is_extra_taken_ = false;
}

}  // namespace leveret::server
