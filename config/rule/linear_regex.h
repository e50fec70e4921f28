#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "config/rule/work_budget.h"

namespace leveret::config::rule {

// A pattern of REGEXP_LIKE, in the syntax of RE2. Unlike config::Pattern it never backtracks, so
// it is safe for bodies. Any thread.
class LinearRegex {
 public:
  explicit LinearRegex(const std::string& pattern);
  ~LinearRegex();

  // Empty if the pattern is valid. The other functions require that.
  const std::string& error() const { return error_; }
  // The number of instructions. A search takes at most that many steps for each byte.
  std::uint64_t size() const { return size_; }
  // Charges the time that the search takes. If that exceeds the budget, the search stops when its
  // cache of states is next full, and the result is false.
  bool occurs_in(std::string_view text, WorkBudget& budget) const;

 private:
  struct Program;

  bool search_with_meter(std::string_view text, WorkBudget& budget) const;

  std::unique_ptr<Program> program_;
  std::string error_;
  std::uint64_t size_ = 0;
  std::uint64_t steps_per_byte_ = 0;
  mutable std::atomic<bool> has_filled_cache_ = false;
};

}  // namespace leveret::config::rule
