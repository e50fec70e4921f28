#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "config/rule/read_problem.h"
#include "protocol/base/clock.h"

namespace leveret::server {

// Who has missed messages at one exchange or queue, because a rule could not read them. Its size is
// limited. The class is not thread-safe.
class RuleMisses {
 public:
  using Problem = config::rule::ReadProblem;
  struct Summary {
    Problem problem;
    std::string names;  // Such as "'review' (3 messages), 'audit' (1 message)". May be empty.
    std::uint64_t count;
    MonotonicMs last_at;
  };

  // `name` is a destination or a consumer tag, or empty if it is not known. Allocates only for a
  // new name.
  void add(std::string_view name, Problem problem, MonotonicMs now, std::uint64_t count = 1);
  void operator+=(const RuleMisses& later);
  bool empty() const { return entries_.empty(); }
  // Forgets the names that have missed nothing for an hour.
  void expire(MonotonicMs now);
  // One for each problem.
  std::vector<Summary> summaries() const;
  // For the log: the same, with only the names that are new since the last call.
  std::vector<Summary> take_news();

 private:
  struct Entry {
    std::string name;
    Problem problem;
    bool is_new = true;
    std::uint64_t count = 0;
    MonotonicMs last_at = 0;
  };

  std::vector<Entry> entries_;  // Sorted by problem and name.
};

}  // namespace leveret::server
