#include "config/rule/index/term_usage.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

namespace leveret::config::rule {

namespace {

std::uint64_t hash_of_condition(const IndexCondition& it) {
  const std::array numbers{it.low, it.high, it.value.real};
  std::uint64_t hash =
      static_cast<std::uint64_t>(it.value.integer) << 3 | static_cast<std::uint64_t>(it.test);
  for (const std::string_view part :
       {it.subject.key.view(), it.text_low.view(), it.text_end.view(),
        std::string_view(reinterpret_cast<const char*>(numbers.data()), sizeof numbers)})
    hash = hash_bytes(part, hash);
  return hash;
}

}  // namespace

std::vector<IndexPath> TermUsage::add(std::uint64_t id, const Expression& rule) {
  Rankings made;
  std::vector<IndexPath> paths = index_paths(rule, [&](Terms& terms) {
    Ranking& ranking = made.emplace_back();
    for (std::size_t i = 0; i < terms.size(); ++i) {
      if (lists_.add(&terms[i])) ranking.shared_lists.push_back(i);
    }
    std::vector<std::int64_t> sharing;
    sharing.reserve(terms.size());
    for (const auto& term : terms) sharing.push_back(sharing_of(term));
    std::vector<std::size_t> order(terms.size());
    std::iota(order.begin(), order.end(), 0);
    std::ranges::sort(order, {}, [&](std::size_t i) { return std::pair(sharing[i], i); });
    count(terms, +1);
    ranking.order = order;
    return order;
  });
  if (!made.empty())
    *rankings_.insert(id, [id] { return id; }).value = std::make_shared<Rankings>(std::move(made));
  return paths;
}

std::vector<IndexPath> TermUsage::remove(std::uint64_t id, const Expression& rule) {
  std::size_t next = 0;
  std::vector<IndexPath> paths = index_paths(rule, [&](Terms& terms) {
    const Ranking& ranking = (**rankings_.find(id))[next++];
    for (const std::size_t i : ranking.shared_lists) lists_.remove(&terms[i]);
    count(terms, -1);
    return ranking.order;
  });
  rankings_.erase(id);
  return paths;
}

std::int64_t TermUsage::sharing_of(const std::vector<IndexPath>& term) const {
  std::int64_t sum = 0;
  for (const IndexPath& path : term) {
    std::int64_t least = INT32_MAX;
    for (const IndexCondition& condition : path.conditions) {
      const std::int64_t* rules = counts_.find(hash_of_condition(condition));
      // A range may overlap others that it does not equal.
      const std::int64_t unseen = condition.is_wide() ? 16 : condition.is_range() ? 1 : 0;
      least = std::min(least, unseen + (rules == nullptr ? 0 : *rules));
    }
    sum += least;
  }
  return sum;
}

void TermUsage::count(const Terms& terms, int change) {
  for (const auto& term : terms) {
    for (const IndexPath& path : term) {
      for (const IndexCondition& condition : path.conditions) {
        const std::uint64_t hash = hash_of_condition(condition);
        std::int64_t& rules = *counts_.insert(hash, [hash] { return hash; }).value;
        rules += change;
        if (rules == 0) counts_.erase(hash);
      }
    }
  }
}

}  // namespace leveret::config::rule
