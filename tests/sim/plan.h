#pragma once

#include <cstdint>
#include <vector>

#include "config/model/arguments.h"
#include "queue/paging/page.h"
#include "tests/unit/store/fake_inode.h"

namespace leveret::sim {

using queue::store::Random;

struct QueuePlan {
  bool durable = true;
  std::size_t loop = 0;
  config::QueueSettings settings;
  std::vector<std::size_t> dead_letters_to;  // indexes of plans behind this one
  // Changes when it is deleted and declared again.
  std::uint64_t name = 0;
};

// What one simulation is made of.
struct Plan {
  std::size_t loops = 1;
  std::uint64_t journal_file_bytes = 0;
  std::uint64_t journal_bytes = 0;
  std::uint64_t rewrite_bytes = 0;
  queue::PageSizes page_sizes;
  std::size_t body_max = 0;
  bool keeps_books = true;      // of queues, in the Ledger
  bool selects = false;         // Consumers have rules, and queues have groups and retries.
  bool has_stragglers = false;  // Backlogs are paged, and then consumed except for a few messages.
  bool offloads = false;        // Unacked messages and dead letters leave memory all the time.
  std::vector<QueuePlan> queues;
  std::uint64_t last_durable_name = 0;
  std::uint64_t last_transient_name = std::uint64_t{1} << 63;

  std::uint64_t new_name(bool durable) {
    return durable ? ++last_durable_name : ++last_transient_name;
  }
};

Plan draw_plan(Random& random);
// Groups and rules go by the name of a message's exchange.
void add_selection(Plan& plan, Random& random);

}  // namespace leveret::sim
