#include <algorithm>
#include <utility>

#include "queue/memory_count.h"
#include "server/amqp/session.h"
#include "server/broker.h"
#include "server/durability/running_store.h"
#include "server/loop/loop.h"
#include "server/queues/queue_host.h"

// A loop and the durable store.
namespace leveret::server {
namespace {

// How often memory is looked at, and how far below the budget it is brought.
constexpr MonotonicMs kPageOutInterval = 2;
constexpr std::uint64_t kBudgetPart = 8;
// With more at a time everybody else who waits for the disk would wait for it, too.
constexpr std::uint64_t kPageOutMost = 32 * 1024 * 1024;
// Disk space of what was consumed comes back this often.
constexpr MonotonicMs kFreeInterval = 1000;
// A queue with less in memory than so many times what it keeps there is left alone.
constexpr std::uint64_t kKeptTimes = 2;
// Queues that would keep less than this keep nothing: their first message may be large.
constexpr std::uint64_t kKeepLeast = 4 * 1024;
// After a look that did not find enough the next one waits for so many times what it took; if it
// found nothing for longer, within these bounds.
constexpr MonotonicMs kLookFactor = 2;
constexpr MonotonicMs kInVainFactor = 20;
constexpr MonotonicMs kInVainLeast = 20;
constexpr MonotonicMs kInVainMost = 200;

// With more the time of a sync is better spent on reading what the next one is for.
constexpr std::size_t kConfirmsOfSoloSync = 256;

}  // namespace

void Loop::set_store(DurableStore& durable, std::unique_ptr<queue::store::QueueStore> store) {
  durable_ = &durable;
  store_ = std::move(store);
}

bool Loop::write_journal() {
  if (!store_) return true;
  // A client would get from one queue what a crash takes from the others.
  if (store_->has_open_record()) return false;
  if (!store_->needs_turn() && confirms_of_turn_.empty()) return !store_->failed();
  const bool waited_for = !confirms_of_turn_.empty() || store_->turn_waits();
  const auto position = store_->write_turn();
  const bool was_full = std::exchange(journal_full_, !position);
  if (was_full != journal_full_) durable_->note_full(journal_full_);
  if (!position) {
    durable_->not_written();
    return false;
  }
  for (PublishedMail& mail : confirms_of_turn_) confirms_.emplace_back(*position, std::move(mail));
  confirms_of_turn_.clear();
  if (waited_for && durable_->syncs_for_confirms()) {
    sync_wanted_ = true;
  } else {
    durable_->written(false);
  }
  for (const std::shared_ptr<Session>& session : std::exchange(held_sessions_, {})) {
    mark_dirty(*session);
  }
  return true;
}

bool Loop::has_room(std::uint64_t bytes) const {
  return durable_->has_room(bytes);
}

bool Loop::store_is_full() const {
  return durable_->full();
}

bool Loop::request_sync(bool quiet) {
  if (!sync_wanted_) return true;
  solo_sync_.note_turn(quiet);
  // Another thread's sync may have been for all of it.
  const bool waits = !confirms_.empty() || store_->waits();
  if (waits) {
    if (!solo_sync_.wanted(SoloSync::Clock::now()) || confirms_.size() >= kConfirmsOfSoloSync) {
      durable_->written(true);
    } else if (events_->more() || !sync_here()) {
      return false;
    }
  }
  sync_wanted_ = false;
  return true;
}

bool Loop::sync_here() {
  flush_sessions();
  const auto begin = SoloSync::Clock::now();
  if (!durable_->sync_here()) {
    // Whoever syncs looks at this afterwards.
    waits_for_journal_.store(true, std::memory_order_seq_cst);
    if (!durable_->sync_here()) return false;
  }
  solo_sync_.synced(begin, SoloSync::Clock::now());
  return true;
}

void Loop::send_when_durable(PublishedMail mail) {
  if (store_->failed()) {
    mail.accepted = false;
    return answer_published(mail);
  }
  confirms_of_turn_.push_back(std::move(mail));
}

void Loop::answer_published(const PublishedMail& mail) {
  if (mail.to.loop != index_) {
    send(mail.to.loop, mail);
  } else if (Session* session = find_session(mail.to.connection)) {
    session->on_published(mail);
  }
}

void Loop::run_durable() {
  const queue::store::JournalPosition durable = durable_->confirmed();
  durable_seen_ = durable;
  while (!confirms_.empty() && confirms_.front().first <= durable) {
    const PublishedMail mail = std::move(confirms_.front().second);
    confirms_.pop_front();
    answer_published(mail);
  }
  store_->run_durable(durable);
}

void Loop::fail_store() {
  store_->fail();
  for (PublishedMail& mail : confirms_of_turn_) confirms_.emplace_back(0, std::move(mail));
  confirms_of_turn_.clear();
  for (auto& [position, mail] : std::exchange(confirms_, {})) {
    mail.accepted = false;
    answer_published(mail);
  }
}

void Loop::wake_if_waiting() {
  if (waits_for_journal_.load(std::memory_order_seq_cst)) wake();
}

void Loop::free_space() {
  if ((store_->gone_pages() == 0 && alarm_.empty()) || now_ - freed_at_ < kFreeInterval) return;
  freed_at_ = now_;
  if (!alarm_.empty()) durable_->store().shrink_journal();
  if (store_->gone_pages() > 0) durable_->store().save_state(true);
}

void Loop::hold_publishers(bool hold) {
  if (std::exchange(holds_publishers_, hold) == hold || hold) return;
  for (const std::shared_ptr<Session>& session : sessions()) session->resume_reading();
}

void Loop::hold_deliveries(bool hold) {
  if (std::exchange(holds_deliveries_, hold) == hold || hold) return;
  for (const auto& host : queues_) {
    if (host) host->feed_starved();
  }
}

void Loop::page_out() {
  if (now_ - paged_at_ < kPageOutInterval && !holds_publishers_) return;
  paged_at_ = now_;
  const auto held =
      static_cast<std::uint64_t>(std::max<std::int64_t>(queue::MemoryCount::total(), 0));
  const MemoryPlan& plan = settings_->memory;
  // What else takes memory is not known, but messages can make room for it.
  const std::uint64_t budget = memory_low_ ? plan.paging_budget / 2 : plan.paging_budget;
  const bool far_over = held > budget + budget / 4;
  thrifty_ = far_over;
  hold_deliveries(held > plan.delivery_budget || (memory_low_ && held > plan.delivery_budget / 2) ||
                  (holds_deliveries_ && held > plan.delivery_budget / kBudgetPart * 7));
  const bool overflows = durable_->store().journal_overflows();
  if (store_->pages_being_written() > 0) return hold_publishers(overflows || far_over);
  hold_publishers(overflows);
  if (held <= budget / 2) smaller_pages_ = 0;
  if (held <= budget || now_ < look_again_at_) return;
  page_out_largest(std::min(held - budget + budget / kBudgetPart, kPageOutMost));
}

void Loop::page_out_largest(std::uint64_t wanted) {
  const MonotonicMs begin = clock_.now_ms();
  queue::PageSizes sizes = settings_->memory.pages;
  sizes.page_bytes >>= smaller_pages_;
  sizes.keep_bytes >>= smaller_pages_;
  std::uint64_t left = wanted;
  std::vector<std::pair<std::uint64_t, QueueHost*>> largest;
  for (const auto& host : queues_) {
    if (!host) continue;
    const std::uint64_t bytes = host->bytes_in_memory();
    if (bytes >= kKeptTimes * sizes.keep_bytes) largest.emplace_back(bytes, host.get());
  }
  std::sort(largest.begin(), largest.end(), std::greater<>{});
  const bool may_be_smaller = sizes.keep_bytes > kKeepLeast;
  for (const auto& [bytes, host] : largest) {
    queue::PageSizes own = sizes;
    own.page_bytes = std::clamp(bytes, sizes.page_bytes, settings_->memory.pages.page_bytes);
    if (!may_be_smaller) own.keep_bytes = 0;
    left -= host->page_out(std::min(bytes, left), own);
    if (left == 0) return;
  }
  // The rest is in smaller queues, whose turn it is next, or unacknowledged, and looking for it
  // takes time.
  if (may_be_smaller) ++smaller_pages_;
  const MonotonicMs end = clock_.now_ms();
  const MonotonicMs took = end - begin;
  look_again_at_ = end + (left < wanted || may_be_smaller
                              ? kLookFactor * took
                              : std::clamp(kInVainFactor * took, kInVainLeast, kInVainMost));
}

}  // namespace leveret::server
