#include "server/core/queues/memory/page_reads.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"

namespace leveret::server {

void PageReads::request(QueueHost& host, queue::PageNumber page) {
  loop_.assert_home();
  const queue::Page* wanted = host.core().pages().find_page(page);
  if (wanted == nullptr || !wanted->stored) return;
  // A fast consumer must not take the memory that others have been waiting for.
  if (waiting_.empty()) {
    paging_of(loop_).measure();
    if (!is_too_early(host, *wanted) && try_start(host, *wanted, 0)) return;
  }
  enqueue(host.id(), page);
}

void PageReads::enqueue(const QueueId& queue, queue::PageNumber page) {
  loop_.assert_home();
  waiting_.push_back({queue, page, loop_.now()});
  timer_.run_by(loop_.now() + 1);
}

bool PageReads::is_too_early(const QueueHost& host, const queue::Page& page) const {
  constexpr MonotonicMs kGapMaxMs = 250;
  if (host.is_awaited() || paging_of(loop_).may_read_ahead(page.memory_to_read())) return false;
  return !background_.expired() || (queues_of(loop_).budget().has_waiting_queues() &&
                                    loop_.now() < background_at_ + kGapMaxMs);
}

bool PageReads::try_start(QueueHost& host, const queue::Page& page, MonotonicMs waited_ms) {
  constexpr MonotonicMs kOtherReadsMs = 250;
  constexpr MonotonicMs kStarvingMs = 2000;
  // One client that does not read must not take the reserves with many queues. The reads that are
  // under way may yet show that it is congested.
  const bool is_flowing = host.is_awaited() && !host.has_only_congested_readers();
  const bool is_certain = queue::MemoryClaim::used(queue::MemoryPool::kBudget) == 0 ||
                          waited_ms >= kOtherReadsMs ||
                          loop_.now() >= paging_of(loop_).awaited_read_at() + kOtherReadsMs;
  using enum Paging::Reserves;
  // Dead letters may have to wait until their target queue has been read, which needs memory too.
  const Paging::Reserves reserves = host.core().held_deaths().reads_dead_letters() ? kHalf : kAll;
  const auto claim = paging_of(loop_).claim_read(
      page.memory_to_read(), is_flowing,
      !host.is_awaited() || (is_flowing && is_certain) ? reserves : kNone);
  if (!claim && is_flowing && waited_ms >= kStarvingMs) paging_of(loop_).note_starving_client();
  const auto note = std::bind_front(&ReadErrors::note, &queues_of(loop_).read_errors(),
                                    ReadErrors::Place{host.id(), page.number});
  if (claim) store_of(loop_).page_in(host.store_key(), page.number, note, claim);
  if (claim && !host.is_awaited()) {
    background_ = claim;
    background_at_ = loop_.now();
  }
  return claim != nullptr;
}

void PageReads::retry() {
  constexpr MonotonicMs kPauseMaxMs = 32;
  constexpr MonotonicMs kRequestsPerMs = 1000;
  Paging& paging = paging_of(loop_);
  paging.measure();
  pause_ms_ = std::min(2 * pause_ms_, kPauseMaxMs);
  bool lacks_memory = false;
  for (const Request& request : std::exchange(waiting_, {})) {
    QueueHost* host = queues_of(loop_).find(request.queue);
    if (host == nullptr) continue;
    const queue::Page* page = host->core().pages().find_page(request.page);
    if (page == nullptr) {
      // The page is gone, but the queue still waits for an answer.
      EffectsLease effects(loop_);
      host->core().page_loaded(request.page, {}, loop_.now(), effects.get());
      host->store_answered(*effects);
    } else if (is_too_early(*host, *page)) {
      waiting_.push_back(request);
    } else if (try_start(*host, *page, loop_.now() - request.since)) {
      pause_ms_ = 1;
    } else {
      waiting_.push_back(request);
      lacks_memory = true;
    }
  }
  if (!lacks_memory) pause_ms_ = 1;
  if (waiting_.empty()) return;
  // Reads that only wait for those under way need no help.
  if (pause_ms_ == kPauseMaxMs) paging.note_starving();
  timer_.run_by(loop_.now() + pause_ms_ + std::ssize(waiting_) / kRequestsPerMs);
}

}  // namespace leveret::server
