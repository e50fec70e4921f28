#include "tests/sim/plan.h"

namespace leveret::sim {
namespace {

using queue::store::below;
using queue::store::chance;

std::int64_t between(Random& random, std::int64_t low, std::int64_t high) {
  return low + static_cast<std::int64_t>(below(random, static_cast<std::uint64_t>(high - low + 1)));
}

config::QueueSettings draw_settings(Random& random) {
  config::QueueSettings settings;
  if (chance(random, 20)) {
    settings.message_ttl_ms = chance(random, 10) ? 0 : between(random, 20, 5000);
  }
  if (chance(random, 15)) {
    settings.max_length = between(random, 0, 30);
    settings.overflow = static_cast<config::Overflow>(below(random, 3));
  }
  if (chance(random, 10)) settings.max_length_bytes = between(random, 500, 20000);
  if (chance(random, 20)) settings.max_priority = static_cast<std::uint8_t>(between(random, 1, 4));
  if (chance(random, 25)) settings.delivery_limit = between(random, 0, 4);
  return settings;
}

}  // namespace

Plan draw_plan(Random& random) {
  Plan plan;
  plan.loops = 1 + below(random, 3);
  plan.journal_file_bytes = std::uint64_t{4096} << below(random, 4);
  plan.journal_bytes = plan.journal_file_bytes * static_cast<std::uint64_t>(between(random, 2, 5));
  // What is written again must not fill the journal at once.
  plan.rewrite_bytes = chance(random, 30) ? 0 : below(random, plan.journal_bytes / 4);
  plan.page_sizes.page_bytes = 512 + below(random, 4096);
  plan.page_sizes.keep_bytes = chance(random, 20) ? 0 : below(random, 2048);
  plan.body_max = chance(random, 5) ? 40000 : chance(random, 30) ? 3000 : 300;
  const auto queues = static_cast<std::size_t>(between(random, 2, 5));
  for (std::size_t i = 0; i < queues; ++i) {
    QueuePlan queue;
    queue.durable = !chance(random, 10);
    queue.loop = below(random, plan.loops);
    queue.settings = draw_settings(random);
    queue.name = plan.new_name(queue.durable);
    plan.queues.push_back(queue);
  }
  for (std::size_t i = 0; i + 1 < queues; ++i) {
    if (!chance(random, 45)) continue;
    QueuePlan& queue = plan.queues[i];
    queue.settings.dead_letter_exchange = "dead-" + std::to_string(i);
    if (chance(random, 30)) {
      queue.settings.dead_letter_strategy = config::DeadLetterStrategy::kAtLeastOnce;
      queue.settings.overflow = config::Overflow::kRejectPublish;
    }
    for (std::size_t to = i + 1; to < queues; ++to) {
      // Such a queue passes a kept letter on at each try, and the ledger cannot tell those apart.
      const bool repeats = queue.settings.keeps_dead_letters() &&
                           plan.queues[to].settings.overflow == config::Overflow::kRejectPublishDlx;
      if (chance(random, 50) && !repeats) queue.dead_letters_to.push_back(to);
    }
  }
  return plan;
}

void add_selection(Plan& plan, Random& random) {
  plan.selects = true;
  for (QueuePlan& queue : plan.queues) {
    if (chance(random, 60)) queue.settings.group_by = "exchange";
    if (chance(random, 40)) continue;
    queue.settings.retry_type = config::RetryType::kAll;
    queue.settings.retry_min_ms = between(random, 1, 5000);
    queue.settings.retry_max_ms = 10'000;
  }
}

}  // namespace leveret::sim
