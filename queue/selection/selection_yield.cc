#include "queue/selection/selection.h"

namespace leveret::queue {

// A message that gives way is delivered again when its turn has come, or when there is nothing
// else.
Selection::Found Selection::find_for_consumers(MonotonicMs now, Effects* effects) {
  constexpr MonotonicMs kYieldToBusyMs = 1000;
  while (true) {
    const Found found = scan_for_consumers(now, effects);
    if (found.entry != nullptr || found.pending || yielded_.empty() || pace_.is_waiting() ||
        !parts_.consumers.any_ready())
      return found;
    // With rules, the idle consumer may want neither this message nor those that a busy one has yet
    // to see. But a consumer that stays busy must not keep the message from the others.
    if (const MonotonicMs due = yielded_.first_waits_since() + kYieldToBusyMs;
        lags() && now < due) {
      yield_ends_at_ = due;
      return found;
    }
    make_available(yielded_.take_first());
  }
}

Selection::Found Selection::find_for_get(MonotonicMs now, Effects* effects) {
  while (true) {
    const Found found = scan_for_get(now, effects);
    if (found.entry != nullptr || found.pending || yielded_.empty() || pace_.is_waiting())
      return found;
    make_available(yielded_.take_first());
  }
}

void Selection::stop_giving_way() {
  while (!yielded_.empty()) make_available(yielded_.take_first());
}

}  // namespace leveret::queue
