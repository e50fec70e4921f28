#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "config/rule/index/paths.h"
#include "config/rule/index/shared_lists.h"
#include "protocol/base/persistent/number_map.h"

namespace leveret::config::rule {

// Plans the paths of an index's rules. If an AND has too many terms or lists, it keeps those that
// the fewest such rules share. Copies are free and independent.
class TermUsage {
 public:
  std::vector<IndexPath> add(std::uint64_t id, const Expression& rule);
  // Returns the paths that add() has returned. REQUIRES: the same arguments.
  std::vector<IndexPath> remove(std::uint64_t id, const Expression& rule);

 private:
  using Terms = std::vector<std::vector<IndexPath>>;
  // The choices for one AND, as positions of its terms.
  struct Ranking {
    std::vector<std::size_t> shared_lists;
    std::vector<std::size_t> order;
  };
  using Rankings = std::vector<Ranking>;

  // Estimates how many other rules the messages of this term would reach.
  std::int64_t sharing_of(const std::vector<IndexPath>& term) const;
  void count(const Terms& terms, int change);

  SharedLists lists_;
  NumberMap<std::int64_t> counts_;                       // By the hash of a condition.
  NumberMap<std::shared_ptr<const Rankings>> rankings_;  // By the id of a rule.
};

}  // namespace leveret::config::rule
