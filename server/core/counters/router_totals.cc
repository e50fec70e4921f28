#include "server/core/counters/router_totals.h"

#include <utility>

namespace leveret::server {
namespace {

void add_counters(const exchange::RouterCounters& counters, RouterTotals::Sum* sum) {
  sum->bodies_too_large += counters.bodies_too_large.load();
  sum->without_recipient += counters.without_recipient.load();
  sum->malformed += counters.malformed.load();
}

}  // namespace

void RouterTotals::add(std::shared_ptr<const exchange::RouterCounters> counters) {
  if (counters_.size() >= retire_at_) {
    std::erase_if(counters_, [this](const auto& it) {
      if (it.use_count() > 1) return false;
      add_counters(*it, &retired_);
      return true;
    });
    retire_at_ = 2 * counters_.size() + 1;
  }
  counters_.push_back(std::move(counters));
}

RouterTotals::Sum RouterTotals::sum() const {
  Sum total = retired_;
  for (const auto& counters : counters_) add_counters(*counters, &total);
  return total;
}

}  // namespace leveret::server
