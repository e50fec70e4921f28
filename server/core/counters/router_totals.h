#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "exchange/content/router_counters.h"

namespace leveret::server {

// The counters of all x-router exchanges since the start, including the deleted ones. For use by
// one thread.
class RouterTotals {
 public:
  struct Sum {
    std::uint64_t bodies_too_large = 0;
    std::uint64_t without_recipient = 0;
    std::uint64_t malformed = 0;
  };

  // Registers the counters of a new router.
  void add(std::shared_ptr<const exchange::RouterCounters> counters);
  Sum sum() const;

 private:
  std::vector<std::shared_ptr<const exchange::RouterCounters>> counters_;
  Sum retired_;  // the final counts of deleted routers
  // Deleted routers are moved into retired_ when counters_ reaches this size.
  std::size_t retire_at_ = 0;
};

}  // namespace leveret::server
