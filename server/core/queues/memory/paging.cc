#include "server/core/queues/memory/paging.h"

#include <algorithm>
#include <vector>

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
                                 : paging_of(loop.loops().at(0)).signals_),
      meter_(loop.index() == 0 ? std::make_shared<MemoryMeter>()
                               : paging_of(loop.loops().at(0)).meter_) {
  loop.at(Step::kPageOut, [this] {
    page_out();
    page_out_unconsumed();
    free_space();
  });
  // This iteration may have freed what others wait for.
  loop.at(Step::kSend, [this] {
    if (meter_->has_waiters()) [[unlikely]]
      meter_->measure();
  });
}

Paging::~Paging() {
  meter_->cancel_waits(this);
}

void Paging::set_plan(const MemoryPlan& plan) {
  loop_.assert_home();
  plan_ = plan;
  meter_->set_plan(plan);
  MessageHistory::set_memory_limit(plan.histories);
  streams_of(loop_).budget =
      std::clamp<std::uint64_t>(plan.paging_budget / 16, 512U << 10, 8U << 20);
  streams_of(loop_).has_memory = [this](const void* cookie) {
    meter_->measure();
    if (static_cast<const ConsumerLink*>(cookie)->is_congested())
      return meter_->has_room(MemoryUse::kCongestedRead, plan_.step);
    // A stream tries again by itself.
    const bool has_room = meter_->has_room(MemoryUse::kBackgroundRead, 0);
    if (!has_room) meter_->when_room(this, MemoryUse::kBackgroundRead, 0, [] {});
    return has_room;
  };
}

void Paging::set_alarm(bool any, bool memory_low) {
  loop_.assert_home();
  alarm_ = any;
  memory_low_ = memory_low;
  meter_->set_alarm(memory_low);
}

bool Paging::may_read_ahead(std::uint64_t bytes) const {
  loop_.assert_home();
  // If no pages can be written, the page would be the first thing to leave memory again.
  return meter_->has_room(MemoryUse::kReadAhead,
                          bytes + (alarm_ ? meter_->paging_budget() / kBudgetPart : 0));
}

void Paging::wait_as_holder(const QueueId& queue, std::uint64_t bytes) {
  loop_.assert_home();
  holders_.insert(queue);
  // Without a margin, the holder would be woken for each message.
  meter_->when_room(this, MemoryUse::kHolding, bytes + bytes / 16, [this] {
    loop_.post([this](Loop&) {
      for (const QueueId& id : std::exchange(holders_, {})) {
        if (QueueHost* host = queues_of(loop_).find(id)) queues_of(loop_).mark_dirty(*host);
      }
    });
  });
}

void Paging::note_starving() {
  loop_.assert_home();
  signals_->starving_until = loop_.now() + kInVainMost;
}

void Paging::wake_other_loops() {
  if (loop_.now() < signals_->next_wake_up) return;
  signals_->next_wake_up = loop_.now() + kInVainLeast;
  for (std::uint16_t i = 0; i < loop_.loops().count(); ++i) {
    if (i != loop_.index()) loop_.loops().at(i).wake();
  }
}

void Paging::page_out() {
  if (loop_.now() - paged_at_ < kPageOutInterval && !holds_publishers_) {
    // Pages may have been stored, whose messages can leave memory now.
    if (is_over_) poll_.run_by(paged_at_ + kPageOutInterval);
    return;
  }
  paged_at_ = loop_.now();
  meter_->measure();
  const std::uint64_t held = meter_->message_bytes();
  const std::uint64_t allowed = meter_->paging_budget();
  is_over_ = held > allowed;
  is_far_over_ = held > allowed + allowed / 4;
  is_store_behind_ = journal_of(loop_).commit_point().store().journal_overflows() ||
                     (is_far_over_ && disk_budget_of(loop_).writes_pages());
  HomeQueues& queues = queues_of(loop_);
  if (queues.budget().holds_publishers())
    signals_->crowded_until = loop_.now() + 2 * kPageOutInterval;
  hold_publishers(is_store_behind_ || streams_of(loop_).is_behind() ||
                  loop_.now() < signals_->crowded_until ||
                  (queues.keeper() != nullptr && queues.keeper()->holds_publishers()));
  // Other loops may end a hold, and unacked messages get old enough to be written.
  if (holds_publishers_ || is_over_)
    poll_.run_by(loop_.now() + (holds_publishers_ ? kPageOutInterval : kInVainMost));
  if (is_far_over_) wake_other_loops();
  if (store_of(loop_).pages_being_written() > 0) return;
  if (meter_->has_many_entries()) list_returned();
  if (held <= allowed / 2) smaller_pages_ = 0;
  if (held <= allowed || loop_.now() < look_again_at_) return;
  page_out_largest(std::min(held - allowed + allowed / kBudgetPart, kPageOutMost));
}

void Paging::list_returned() {
  if (loop_.now() >= list_again_at_) {
    const MonotonicMs begin = loop_.clock().now_ms();
    std::vector<std::pair<std::uint64_t, QueueHost*>> largest;
    queues_of(loop_).for_each([&largest](QueueHost& host) {
      if (const std::uint64_t count = host.core().storage().returned_count(); count > 0)
        largest.emplace_back(count, &host);
    });
    std::ranges::stable_sort(largest, std::greater<>{}, [](const auto& it) { return it.first; });
    const std::uint64_t room = std::min(disk_budget_of(loop_).room_for_pages(), kPageOutMost);
    const bool has_work = room > 0 && std::ranges::any_of(largest, [room](const auto& it) {
                            return it.second->list_returned(room);
                          });
    const MonotonicMs end = loop_.clock().now_ms();
    list_again_at_ = end + (has_work ? kPageOutInterval + kLookFactor * (end - begin)
                                     : std::max(kInVainMost, kInVainFactor * (end - begin)));
  }
  poll_.run_by(list_again_at_);
}

void Paging::page_out_largest(std::uint64_t wanted) {
  const MonotonicMs begin = loop_.clock().now_ms();
  queue::PageSizes sizes = plan_.pages;
  sizes.page_bytes >>= smaller_pages_;
  sizes.keep_bytes >>= smaller_pages_;
  if (is_far_over_) sizes.pressure = queue::Pressure::kHigh;
  if (loop_.now() < signals_->starving_until) sizes.pressure = queue::Pressure::kStarving;
  constexpr MonotonicMs kGraceMs = 1000;
  sizes.keep_due_before = loop_.now() + kGraceMs;
  if (meter_->message_bytes() < plan_.unacked_grace && !memory_low_)
    sizes.keep_published_from = loop_.now() - kGraceMs;
  const std::uint64_t room = disk_budget_of(loop_).room_for_pages();
  sizes.may_write = room > 0;
  if (sizes.may_write) wanted = std::min(wanted, room);
  std::uint64_t left = wanted;
  struct Candidate {
    std::uint64_t bytes;
    QueueHost* host;
    bool is_unsettled;  // its unacked messages and dead letters, instead of its ready ones
  };
  std::vector<Candidate> largest;
  std::uint64_t backlogs = 0;
  queues_of(loop_).for_each([&](QueueHost& host) {
    backlogs += host.core().storage().backlog_bytes() >= kSmallPageBytes ? 1 : 0;
    const std::uint64_t bytes = host.bytes_in_memory();
    if (bytes >= kKeptTimes * sizes.keep_bytes) largest.push_back({bytes, &host, false});
    // A stream's unacked messages are those that it is writing.
    const std::uint64_t unsettled =
        host.stream() ? 0 : host.core().storage().unsettled_bytes_in_memory();
    if (unsettled > kKeptTimes * sizes.keep_bytes) largest.push_back({unsettled, &host, true});
  });
  std::ranges::stable_sort(largest, std::greater<>{}, &Candidate::bytes);
  const bool may_be_smaller = sizes.keep_bytes > kKeepLeast;
  for (const auto& [bytes, host, is_unsettled] : largest) {
    queue::PageSizes own = sizes;
    own.page_bytes = page_bytes_for(*host, sizes.page_bytes, backlogs);
    if (!may_be_smaller) own.keep_bytes = 0;
    const std::uint64_t part = std::min(bytes, left);
    left -= is_unsettled ? host->offload(part, own) : host->page_out(part, own);
    if (left == 0) return;
  }
  // The rest is in smaller queues, whose turn it is next, or cannot leave memory, and looking for
  // it takes time.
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
