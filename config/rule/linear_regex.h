#pragma once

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
  const std::string& error() const;
  // The number of instructions. A search takes at most that many steps for each byte.
  std::uint64_t size() const;
  // Charges the worst case first, and returns false if that exceeds the budget.
  bool occurs_in(std::string_view text, WorkBudget& budget) const;

 private:
  struct Program;
  std::unique_ptr<const Program> program_;
  std::uint64_t steps_per_byte_ = 0;
};

}  // namespace leveret::config::rule
