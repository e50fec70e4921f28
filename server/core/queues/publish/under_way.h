#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <utility>

namespace leveret::server {

// Things that begin one after another and end in any order, and what waits for some of them.
class UnderWay {
 public:
  // Returns its number, for end().
  std::uint64_t begin();
  // Runs what has waited for it last, in the order it came.
  void end(std::uint64_t number);
  bool any() const { return !numbers_.empty(); }
  // Runs when all that are under way now have ended, whatever begins meanwhile.
  void when_ended(std::function<void()> then);

 private:
  std::uint64_t last_ = 0;
  std::set<std::uint64_t> numbers_;
  std::deque<std::pair<std::uint64_t, std::function<void()>>> waiting_;  // for all up to a number
};

}  // namespace leveret::server
