#pragma once

#include <chrono>
#include <utility>

namespace leveret::server {

// Whether a loop syncs the journal itself instead of waking the journal's thread, and being woken
// by it: two changes of thread, which take longer than a sync of a fast disk. Only worth it while
// all that the loop serves are publishers that wait for that sync, for it does nothing else
// meanwhile: with other work to do, a sync is better left to a thread that runs beside it.
class SoloSync {
 public:
  using Clock = std::chrono::steady_clock;

  // A turn has ended with something to sync. `quiet`: it has served publishers that wait for this,
  // or two sockets at most, and read little.
  void note_turn(bool quiet) { turns_ = quiet ? turns_ + 1 : 0; }
  bool wanted(Clock::time_point now) const { return turns_ > kTurns && now >= not_before_; }
  // A sync of its own took from `begin` to `end`.
  void synced(Clock::time_point begin, Clock::time_point end) {
    const bool slow = end - begin > kSlow;
    // A fast disk has a slow moment now and then, which says nothing of the next.
    if (std::exchange(slow_, slow) && slow) not_before_ = end + kPauseFactor * (end - begin);
  }

  // So many turns in a row were quiet before this one.
  static constexpr int kTurns = 8;
  // After a second sync in a row slower than this the disk is left to its thread for so many times
  // as long: whoever comes finds the loop waiting for a slow disk a twentieth of the time at most.
  static constexpr std::chrono::milliseconds kSlow{1};
  static constexpr int kPauseFactor = 20;

 private:
  int turns_ = 0;
  bool slow_ = false;
  Clock::time_point not_before_;
};

}  // namespace leveret::server
