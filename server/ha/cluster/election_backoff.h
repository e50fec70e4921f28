#pragma once

#include <algorithm>
#include <cstdint>

namespace leveret::cluster {

// Pauses the election timer of a node that knows no leader. A candidate and then its voters sync
// their votes, and on slow disks the next election would always begin before that is done.
// All times are ticks. On fast disks, the first election after a leader's failure is not paused.
class ElectionBackoff {
 public:
  explicit ElectionBackoff(std::uint64_t election_ticks) : election_ticks_(election_ticks) {}

  void note_new_term() { terms_ = std::min(terms_ + 1, kDoublingsMax); }
  // This node has stored its term or its vote. The others get as much time as that has taken, and
  // twice the time in each further term.
  void note_stored(std::uint64_t took, std::uint64_t random) {
    const std::uint64_t timeouts = ((std::uint64_t{1} << terms_) - 1) / 2;
    const std::uint64_t least = std::min(took + timeouts * election_ticks_, kLeastPauseMax);
    // Candidates that wait equally long would split the votes again.
    pause_ = least + random % (least + 1);
  }
  void note_leader() { terms_ = pause_ = 0; }
  // Counts one tick, and returns true if the timer must ignore it.
  bool skips_tick() {
    if (pause_ == 0) return false;
    --pause_;
    return true;
  }

 private:
  static constexpr std::uint64_t kDoublingsMax = 16;
  static constexpr std::uint64_t kLeastPauseMax = 1000;

  const std::uint64_t election_ticks_;
  std::uint64_t terms_ = 0;  // since this node has known a leader
  std::uint64_t pause_ = 0;
};

}  // namespace leveret::cluster
