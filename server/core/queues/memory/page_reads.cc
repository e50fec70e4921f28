#include "server/core/queues/memory/page_reads.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"

namespace leveret::server {

PageReads::~PageReads() {
  if (waits_at_) waits_at_->cancel_waits(this);
}

void PageReads::request(QueueHost& host, queue::PageNumber page) {
  loop_.assert_home();
  const queue::Page* wanted = host.core().pages().find_page(page);
  if (wanted == nullptr || !wanted->stored) return;
  // A fast consumer must not take the memory that others have been waiting for.
  if (waiting_.empty()) {
    paging_of(loop_).meter().measure();
    if (!is_too_early(host, *wanted) && try_start(host, *wanted)) return;
  }
  enqueue(host.id(), page);
}

void PageReads::enqueue(const QueueId& queue, queue::PageNumber page) {
  loop_.assert_home();
  waiting_.push_back({queue, page, loop_.now()});
  retry_soon();
}

void PageReads::retry_soon() {
  constexpr MonotonicMs kRequestsPerMs = 1000;
  timer_.run_by(loop_.now() + 1 + std::ssize(waiting_) / kRequestsPerMs);
}

bool PageReads::is_too_early(const QueueHost& host, const queue::Page& page) const {
  constexpr MonotonicMs kGapMaxMs = 250;
  if (host.is_awaited() || paging_of(loop_).may_read_ahead(page.memory_to_read())) return false;
  return !background_.expired() || (queues_of(loop_).budget().has_waiting_queues() &&
                                    loop_.now() < background_at_ + kGapMaxMs);
}

bool PageReads::try_start(QueueHost& host, const queue::Page& page) {
  const MemoryUse use = !host.is_awaited()                  ? MemoryUse::kBackgroundRead
                        : host.has_only_congested_readers() ? MemoryUse::kCongestedRead
                                                            : MemoryUse::kAwaitedRead;
  MemoryMeter& meter = paging_of(loop_).meter();
  const MemoryMeter::Claim claim = meter.claim(use, page.memory_to_read());
  if (!claim) {
    waits_at_ = meter.shared_from_this();
    meter.when_room(this, use, page.memory_to_read(),
                    [this] { loop_.post([this](Loop&) { retry(); }); });
    return false;
  }
  started_at_ = loop_.now();
  const auto note = std::bind_front(&ReadErrors::note, &queues_of(loop_).read_errors(),
                                    ReadErrors::Place{host.id(), page.number});
  store_of(loop_).page_in(host.store_key(), page.number, note, claim);
  if (!host.is_awaited()) {
    background_ = claim;
    background_at_ = loop_.now();
  }
  return true;
}

void PageReads::retry() {
  // Another loop may end the congestion of a client.
  constexpr MonotonicMs kReviewMs = 50;
  Paging& paging = paging_of(loop_);
  paging.meter().cancel_waits(this);
  paging.meter().measure();
  bool is_starving = false;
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
    } else if (!try_start(*host, *page)) {
      waiting_.push_back(request);
      is_starving |= loop_.now() >= std::max(request.since, started_at_) + kReviewMs;
    }
  }
  if (is_starving) paging.note_starving();
  if (!waiting_.empty()) timer_.run_by(loop_.now() + kReviewMs);
}

}  // namespace leveret::server
