#include "server/core/counters/rule_misses.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace leveret::server {

void RuleMisses::add(std::string_view name, Problem problem, MonotonicMs now, std::uint64_t count) {
  constexpr std::ptrdiff_t kNamesMax = 20;
  const auto first = std::ranges::lower_bound(entries_, problem, {}, &Entry::problem);
  const auto end = std::ranges::upper_bound(entries_, problem, {}, &Entry::problem);
  auto at = std::partition_point(first, end, [name](const Entry& it) { return it.name < name; });
  if (at == end || at->name != name) {
    if (end - first >= kNamesMax && !name.empty()) return add("", problem, now, count);
    at = entries_.insert(at, {std::string(name), problem});
  }
  at->count += count;
  at->last_at = std::max(at->last_at, now);
}

void RuleMisses::operator+=(const RuleMisses& later) {
  for (const Entry& it : later.entries_) add(it.name, it.problem, it.last_at, it.count);
}

void RuleMisses::expire(MonotonicMs now) {
  constexpr MonotonicMs kKeptMs = 3'600'000;
  std::erase_if(entries_, [now](const Entry& it) { return now - it.last_at > kKeptMs; });
}

std::vector<RuleMisses::Summary> RuleMisses::summaries() const {
  std::vector<Summary> all;
  for (auto at = entries_.begin(); at != entries_.end();) {
    Summary sum{at->problem, "", 0, 0};
    const bool has_unnamed = at->name.empty();
    for (; at != entries_.end() && at->problem == sum.problem; ++at) {
      sum.count += at->count;
      sum.last_at = std::max(sum.last_at, at->last_at);
      if (at->name.empty()) continue;
      sum.names.append(sum.names.empty() ? "'" : ", '").append(at->name).append("' (");
      sum.names.append(std::to_string(at->count))
          .append(at->count == 1 ? " message)" : " messages)");
    }
    if (has_unnamed && !sum.names.empty()) sum.names += " and possibly others";
    all.push_back(std::move(sum));
  }
  return all;
}

std::vector<RuleMisses::Summary> RuleMisses::take_news() {
  RuleMisses news;
  for (Entry& it : entries_) {
    if (std::exchange(it.is_new, false)) news.entries_.push_back(it);
  }
  return news.summaries();
}

}  // namespace leveret::server
