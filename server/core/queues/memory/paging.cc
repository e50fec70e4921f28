#include "server/core/queues/memory/paging.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "queue/memory/memory_count.h"
#include "server/core/counters/client_memory.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/message_history.h"
#include "server/core/queues/stream_host.h"

namespace leveret::server {
namespace {

// How often memory is looked at, and how far below the budget it is brought.
constexpr MonotonicMs kPageOutInterval = 2;
constexpr std::uint64_t kBudgetPart = 8;
// With more at a time everybody else who waits for the disk would wait for it, too.
constexpr std::uint64_t kPageOutMost = std::uint64_t{32} * 1024 * 1024;
// Disk space of what was consumed comes back this often.
constexpr MonotonicMs kFreeInterval = 1000;
// A queue with less in memory than so many times what it keeps there is left alone.
constexpr std::uint64_t kKeptTimes = 2;
// Queues that would keep less than this keep nothing: their first message may be large.
constexpr std::uint64_t kKeepLeast = 4096;
// A queue with less has no backlog, and smaller pages are not worth their reads.
constexpr std::uint64_t kSmallPageBytes = 16 * 1024;
// After a look that did not find enough the next one waits for so many times what it took; if it
// found nothing for longer, within these bounds.
constexpr MonotonicMs kLookFactor = 2;
constexpr MonotonicMs kInVainFactor = 20;
constexpr MonotonicMs kInVainLeast = 20;
constexpr MonotonicMs kInVainMost = 200;

}  // namespace

Paging::Paging(Loop& loop)
    : loop_(loop),
      signals_(loop.index() == 0 ? std::make_shared<Signals>()
                                 : paging_of(loop.loops().at(0)).signals_) {
  loop.at(Step::kPageOut, [this] {
    page_out();
    page_out_unconsumed();
    free_space();
  });
}

void Paging::set_plan(const MemoryPlan& plan) {
  loop_.assert_home();
  plan_ = plan;
  MessageHistory::set_memory_limit(plan.histories);
  streams_of(loop_).budget =
      std::clamp<std::uint64_t>(plan.paging_budget / 16, 512U << 10, 8U << 20);
  streams_of(loop_).has_memory = [this](const void* cookie) {
    measure();
    if (static_cast<const ConsumerLink*>(cookie)->is_congested())
      return used() < std::midpoint(plan_.paging_budget, plan_.delivery_budget);
    if (measured_ >= plan_.read_budget) note_starving_client();
    return used() < plan_.read_budget;
  };
}

void Paging::set_alarm(bool any, bool memory_low) {
  loop_.assert_home();
  alarm_ = any;
  memory_low_ = memory_low;
}

void Paging::measure() {
  loop_.assert_home();
  measured_ = static_cast<std::uint64_t>(std::max<std::int64_t>(queue::MemoryCount::total(), 0));
}

std::uint64_t Paging::used() const {
  return measured_ + queue::MemoryClaim::used(queue::MemoryPool::kBudget);
}

std::uint64_t Paging::output_copies() const {
  return std::min(OutputCopyShare::total(), plan_.unread_output);
}

std::uint64_t Paging::budget() const {
  // What else takes memory is not known, but messages can make room for it.
  return memory_low_ ? plan_.paging_budget / 2 : plan_.paging_budget;
}

bool Paging::may_read_ahead(std::uint64_t bytes) const {
  loop_.assert_home();
  // If no pages can be written, the page would be the first thing to leave memory again.
  return used() + bytes <= budget() + (alarm_ ? 0 : budget() / kBudgetPart);
}

std::shared_ptr<const queue::MemoryClaim> Paging::claim_read(std::uint64_t bytes, bool is_awaited,
                                                             Reserves reserves) const {
  loop_.assert_home();
  using queue::MemoryClaim;
  using enum queue::MemoryPool;
  const auto claim = [bytes](queue::MemoryPool pool, std::uint64_t room) {
    if (MemoryClaim::used(pool) + bytes > room) return std::shared_ptr<const MemoryClaim>();
    auto claimed = std::make_shared<const MemoryClaim>(pool, bytes);
    // Another loop may have been faster.
    if (MemoryClaim::used(pool) > room) claimed.reset();
    return claimed;
  };
  const std::uint64_t background = std::midpoint(plan_.delivery_budget, plan_.read_budget);
  const std::uint64_t limit = is_awaited ? plan_.read_budget : background;
  if (auto claimed = claim(kBudget, limit - std::min(limit, measured_ + output_copies()))) {
    if (is_awaited) signals_->awaited_read_at = loop_.now();
    return claimed;
  }
  if (reserves == Reserves::kNone) return nullptr;
  if (bytes > plan_.read_reserve / 4) {
    if (is_awaited && reserves == Reserves::kAll) return claim(kLargeReserve, bytes);
    // A dead letter may keep its memory for long, so it overdraws the budget instead.
    return used() < background ? claim(kBudget, background - measured_ + bytes) : nullptr;
  }
  return claim(kReserve, plan_.read_reserve / (!is_awaited                   ? 4
                                               : reserves == Reserves::kHalf ? 2
                                                                             : 1));
}

void Paging::note_starving() {
  loop_.assert_home();
  signals_->starving_until = loop_.now() + kInVainMost;
}

void Paging::note_starving_client() {
  loop_.assert_home();
  // A stream tries again once a second.
  constexpr MonotonicMs kValidMs = 1500;
  signals_->client_starves_until = loop_.now() + kValidMs;
}

void Paging::wake_other_loops() {
  if (loop_.now() < signals_->next_wake_up) return;
  signals_->next_wake_up = loop_.now() + kInVainLeast;
  for (std::uint16_t i = 0; i < loop_.loops().count(); ++i) {
    if (i != loop_.index()) loop_.loops().at(i).wake();
  }
}

void Paging::page_out() {
  if (loop_.now() - paged_at_ < kPageOutInterval && !holds_publishers_) return;
  paged_at_ = loop_.now();
  measure();
  const std::uint64_t held = used();
  const std::uint64_t allowed = budget();
  is_far_over_ = held > allowed + allowed / 4;
  const std::uint64_t with_output = held + output_copies();
  hold_deliveries(with_output > plan_.delivery_budget ||
                  (memory_low_ && held > plan_.delivery_budget / 2) ||
                  (holds_deliveries_ && with_output > plan_.delivery_budget / kBudgetPart * 7));
  is_store_behind_ = journal_of(loop_).commit_point().store().journal_overflows() ||
                     (is_far_over_ && disk_budget_of(loop_).writes_pages());
  HomeQueues& queues = queues_of(loop_);
  if (queues.budget().holds_publishers())
    signals_->crowded_until = loop_.now() + 2 * kPageOutInterval;
  hold_publishers(is_store_behind_ || streams_of(loop_).is_behind() ||
                  loop_.now() < signals_->crowded_until ||
                  (queues.keeper() != nullptr && queues.keeper()->holds_publishers()));
  // Other loops may end these.
  if (holds_publishers_ || holds_deliveries_)
    poll_.run_by(loop_.now() + (holds_publishers_ ? kPageOutInterval : kInVainMost));
  if (is_far_over_) wake_other_loops();
  if (store_of(loop_).pages_being_written() > 0) return;
  if (held <= allowed / 2) smaller_pages_ = 0;
  if (held <= allowed || loop_.now() < look_again_at_) return;
  page_out_largest(std::min(held - allowed + allowed / kBudgetPart, kPageOutMost));
}

void Paging::page_out_largest(std::uint64_t wanted) {
  const MonotonicMs begin = loop_.clock().now_ms();
  queue::PageSizes sizes = plan_.pages;
  sizes.page_bytes >>= smaller_pages_;
  sizes.keep_bytes >>= smaller_pages_;
  if (is_far_over_) sizes.pressure = queue::Pressure::kHigh;
  if (loop_.now() < signals_->starving_until) sizes.pressure = queue::Pressure::kStarving;
  const std::uint64_t room = disk_budget_of(loop_).room_for_pages();
  sizes.may_write = room > 0;
  if (sizes.may_write) wanted = std::min(wanted, room);
  std::uint64_t left = wanted;
  std::vector<std::pair<std::uint64_t, QueueHost*>> largest;
  std::uint64_t backlogs = 0;
  queues_of(loop_).for_each([&](QueueHost& host) {
    backlogs += host.core().storage().backlog_bytes() >= kSmallPageBytes ? 1 : 0;
    const std::uint64_t bytes = host.bytes_in_memory();
    if (bytes >= kKeptTimes * sizes.keep_bytes) largest.emplace_back(bytes, &host);
  });
  std::sort(largest.begin(), largest.end(), std::greater<>{});
  const bool may_be_smaller = sizes.keep_bytes > kKeepLeast;
  for (const auto& [bytes, host] : largest) {
    queue::PageSizes own = sizes;
    own.page_bytes = page_bytes_for(*host, sizes.page_bytes, backlogs);
    if (!may_be_smaller) own.keep_bytes = 0;
    left -= host->page_out(std::min(bytes, left), own);
    if (left == 0) return;
  }
  // The rest is in smaller queues, whose turn it is next, or unacknowledged, and looking for it
  // takes time.
  if (may_be_smaller) ++smaller_pages_;
  const MonotonicMs end = loop_.clock().now_ms();
  const MonotonicMs took = end - begin;
  look_again_at_ = end + (left < wanted || may_be_smaller
                              ? kLookFactor * took
                              : std::clamp(kInVainFactor * took, kInVainLeast, kInVainMost));
}

std::uint64_t Paging::page_bytes_for(QueueHost& host, std::uint64_t least,
                                     std::uint64_t backlogs) const {
  // A page holds messages of one level, and an average level must have enough for one.
  const std::uint64_t available = host.bytes_in_memory() / (1 + host.core().levels() / 4);
  // When all backlogs are consumed at once, each has a page in memory. But the list of its pages
  // takes memory too, so a long queue keeps large ones.
  constexpr std::uint64_t kPagesPerBacklog = 16;
  const std::uint64_t share = plan_.paging_budget / 4 / (1 + backlogs * loop_.loops().count());
  const std::uint64_t most =
      std::max({share, host.core().storage().backlog_bytes() / kPagesPerBacklog, kSmallPageBytes});
  return std::min(std::clamp(available, least, plan_.pages.page_bytes), most);
}

bool Paging::note_unconsumed(QueueHost& host) {
  loop_.assert_home();
  if (host.bytes_in_memory() < plan_.unconsumed_backlog || host.stream() != nullptr) return false;
  // A queue with many levels keeps a little of each. Searching that again would be in vain.
  if (host.bytes_in_memory() - plan_.unconsumed_backlog < host.core().storage().unpageable_bytes())
    return false;
  // The paging budget keeps this list short.
  if (std::find(unconsumed_.begin(), unconsumed_.end(), host.id()) == unconsumed_.end())
    unconsumed_.push_back(host.id());
  return true;
}

void Paging::page_out_unconsumed() {
  if (!writes_backlog_ && unconsumed_.empty()) return;
  if (store_of(loop_).pages_being_written() > 0) return;
  if (std::exchange(writes_backlog_, false) && on_release_) on_release_();
  if (alarm_ || loop_.now() < unconsumed_again_at_) unconsumed_.clear();
  if (unconsumed_.empty()) return;
  const std::uint64_t most = std::min(kPageOutMost, disk_budget_of(loop_).room_for_pages());
  std::uint64_t left = most;
  for (const QueueId& id : std::exchange(unconsumed_, {})) {
    QueueHost* host = queues_of(loop_).find(id);
    if (host != nullptr && !host->lags()) left -= host->page_out(left, plan_.pages);
  }
  writes_backlog_ = left < most;
  if (!writes_backlog_) unconsumed_again_at_ = loop_.now() + kInVainLeast;
}

void Paging::hold_publishers(bool hold) {
  if (std::exchange(holds_publishers_, hold) == hold || hold) return;
  if (on_release_) on_release_();
}

void Paging::hold_deliveries(bool hold) {
  if (std::exchange(holds_deliveries_, hold) == hold || hold) return;
  queues_of(loop_).for_each([](QueueHost& host) { host.feed_starved(); });
}

void Paging::free_space() {
  if (free_timer_runs_) return;
  queue::store::QueueStore& pages = store_of(loop_);
  queue::store::PageCompaction& compaction = pages.compaction();
  if (pages.gone_pages() == 0 && !alarm_ && !compaction.is_relevant()) return;
  queue::store::Store& store = journal_of(loop_).commit_point().store();
  if (alarm_) store.shrink_journal();
  compaction.proceed();
  if (pages.gone_pages() > 0 || compaction.needs_new_plan()) store.save_state(true);
  // The timer also causes a turn, so that an idle broker frees its space too.
  free_timer_runs_ = true;
  loop_.call_at(loop_.now() + kFreeInterval, [this](Loop&) { free_timer_runs_ = false; });
}

}  // namespace leveret::server
