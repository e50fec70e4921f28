#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "queue/memory/counted_allocator.h"

namespace leveret::queue {

// How far the consumers with one rule have looked through a queue.
//
// Each priority level has a cursor. The ready messages up to the cursor were of no use: they did
// not match, or they had to wait. One that becomes available later is noted for a second look. So a
// rule is evaluated once for a message that stays in the queue.
class Scan {
 public:
  // A scan that restarts here looks at nothing but its notes.
  static constexpr std::uint64_t kOnlyNotes = UINT64_MAX - 1;

  // The lowest seq of the level that is worth a look.
  std::uint64_t next(std::size_t level) const {
    if (level < levels_.size() && !levels_[level].again.empty())
      return levels_[level].again.front();
    return cursor(level) + 1;
  }
  std::uint64_t cursor(std::size_t level) const {
    return level < levels_.size() ? std::max(levels_[level].cursor, seen_all_) : seen_all_;
  }
  bool has_seen_all(std::uint64_t last_seq) const { return seen_all_ >= last_seq && again_ == 0; }
  std::uint64_t notes() const { return again_; }

  // Skips everything before `seq`, and returns whether `seq` is the next to look at.
  // REQUIRES: no message from next() up to before `seq` is ready.
  bool advance_to(std::size_t level, std::uint64_t seq) {
    if (next(level) < seq) pass(level, seq - 1);
    return next(level) == seq;
  }
  // Nothing up to and including `seq` needs another look.
  void pass(std::size_t level, std::uint64_t seq) {
    Level& state = level_state(level);
    state.cursor = std::max(state.cursor, seq);
    while (!state.again.empty() && state.again.front() <= seq) {
      std::pop_heap(state.again.begin(), state.again.end(), std::greater<>());
      state.again.pop_back();
      --again_;
    }
  }
  // As pass(), for all levels.
  void pass_all(std::uint64_t last_seq) {
    seen_all_ = std::max(seen_all_, last_seq);
    if (again_ > 0) restart_at(seen_all_);
  }
  // A message has become available. `ready` is the number of ready messages in the queue.
  void look_again(std::size_t level, std::uint64_t seq, std::uint64_t ready) {
    if (seq > cursor(level)) return;
    // The notes of consumers without credit pile up while other consumers take those messages. By
    // this point a new scan costs less than the notes have.
    constexpr std::uint64_t kSlack = 1024;
    if (again_ > kSlack + 2 * ready) return restart_at(0);
    note(level, seq);
  }
  // REQUIRES: the cursor has passed `seq`.
  void note(std::size_t level, std::uint64_t seq) {
    Level& state = level_state(level);
    state.again.push_back(seq);
    std::push_heap(state.again.begin(), state.again.end(), std::greater<>());
    ++again_;
  }
  // Takes over the cursors and the notes of another scan, and keeps its own notes.
  void continue_from(const Scan& other) {
    const Scan own = std::exchange(*this, other);
    for (std::size_t level = 0; level < own.levels_.size(); ++level) {
      for (const std::uint64_t seq : own.levels_[level].again) {
        if (seq <= cursor(level)) note(level, seq);
      }
    }
  }
  // Forgets everything. Messages after `seq` have not been looked at.
  void restart_at(std::uint64_t seq) {
    levels_.clear();
    seen_all_ = seq;
    again_ = 0;
  }

 private:
  struct Level {
    std::uint64_t cursor = 0;
    std::vector<std::uint64_t, CountedAllocator<std::uint64_t>> again;  // A heap, lowest first.
  };

  Level& level_state(std::size_t level) {
    if (level >= levels_.size()) levels_.resize(level + 1);
    return levels_[level];
  }

  std::vector<Level> levels_;
  std::uint64_t seen_all_ = 0;  // No cursor is below this.
  std::uint64_t again_ = 0;     // The notes of all levels.
};

}  // namespace leveret::queue
