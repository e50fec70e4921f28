#include "server/core/queues/discard_keeper.h"

#include <tuple>

#include "server/core/counters/discard_budget.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/delayed_message.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/joint_publish.h"
#include "server/core/queues/loop_routes.h"
#include "server/core/queues/paging.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

DiscardKeeper::DiscardKeeper(Loop& loop, DiscardBudget& budget) : loop_(loop), budget_(budget) {
  if (loop.index() == home_of_discarded(loop.loops())) bound_.emplace(loop, budget);
}

void DiscardKeeper::set_max_bytes(std::uint64_t max_bytes) {
  loop_.assert_home();
  if (std::exchange(max_bytes_, max_bytes) == max_bytes) return;
  queues_of(loop_).for_each([](QueueHost& host) { host.review_keeping(host.settings()); });
  if (bound_) bound_->set_max_bytes(max_bytes);
}

void DiscardKeeper::add(std::string_view vhost, DiscardLabel label, queue::store::QueueKey source,
                        const queue::Effect& effect) {
  loop_.assert_home();
  // The memory that a move takes besides the message, roughly.
  constexpr std::uint64_t kMoveOverhead = 1024;
  Batch* batch = waiting_.empty() ? nullptr : waiting_.back().get();
  if (batch == nullptr || batch->source != source || batch->bytes >= kWindowBytes / 8 ||
      batch->label != label || batch->vhost != vhost) {
    waiting_.push_back(
        std::make_shared<Batch>(Batch{std::string(vhost), std::move(label), source}));
    batch = waiting_.back().get();
    std::tie(batch->moved, batch->durable) = queues_of(loop_).dead_letters().begin_move(source);
    ++batches_by_source_[source];
  }
  store_of(loop_).settle_later(source, effect);
  batch->effects.push_back(effect);
  const std::uint64_t bytes = effect.message->image_size() + kMoveOverhead;
  batch->bytes += bytes;
  waiting_bytes_ += bytes;
  if (batch->label.reason == DiscardReason::kOverflow) overflow_bytes_ += bytes;
  is_due_ = true;
}

void DiscardKeeper::add(std::string_view vhost, DiscardLabel label,
                        const queue::MessageRef& message) {
  loop_.assert_home();
  queue::Effect effect;
  effect.message = message;
  add(vhost, std::move(label), 0, effect);
}

bool DiscardKeeper::defers_read(const QueueHost& host, queue::PageNumber page) {
  loop_.assert_home();
  if (!is_congested() || !batches_by_source_.contains(host.store_key())) return false;
  deferred_reads_.emplace_back(host.id(), page);
  return true;
}

queue::MessageRef DiscardKeeper::copy_for_publisher(const VhostView& vhost,
                                                    const DiscardLabel& label,
                                                    const queue::Message& message) {
  loop_.assert_home();
  has_publisher_ = is_due_ = true;
  return admit(&vhost, label, message);
}

bool DiscardKeeper::has_room(const VhostView* vhost, std::uint64_t bytes) const {
  loop_.assert_home();
  const CommitPoint& commit_point = journal_of(loop_).commit_point();
  return vhost != nullptr && vhost->routes->tables().discarded_queue && bytes < max_bytes_ &&
         !budget_.is_full && paging_of(loop_).has_spare_room(bytes) &&
         std::cmp_less(bytes, budget_.disk_allowance.load()) && !commit_point.full() &&
         commit_point.has_room(bytes);
}

void DiscardKeeper::count_not_kept(std::uint64_t messages) {
  loop_.assert_home();
  constexpr MonotonicMs kWarningGapMs = 60'000;
  budget_.not_kept += messages;
  if (messages == 0 || loop_.now() < next_warning_at_) return;
  next_warning_at_ = loop_.now() + kWarningGapMs;
  log_of(LogArea::kQueue)
      .warn(
          "some discarded messages were not kept: they exceed discarded.max_bytes, memory or disk "
          "space is short, or a user's queue is named 'leveret.discarded'; the metric "
          "leveret_discarded_not_kept_total counts them");
}

queue::MessageRef DiscardKeeper::admit(const VhostView* vhost, const DiscardLabel& label,
                                       const queue::Message& message) {
  queue::MessageRef copy;
  if (has_room(vhost, queue::stored_bytes_of(message)))
    copy =
        as_discarded(label.is_delayed ? *resume(message).message : message, label, loop_.wall_ms());
  const std::uint64_t bytes = copy ? queue::stored_bytes_of(*copy) : UINT64_MAX;
  if (bytes > max_bytes_) {
    count_not_kept(1);
    return nullptr;
  }
  ++budget_.kept;
  budget_.disk_allowance -= static_cast<std::int64_t>(bytes);
  added_bytes_[*vhost->routes->tables().discarded_queue] += bytes;
  return copy;
}

void DiscardKeeper::proceed() {
  loop_.assert_home();
  constexpr MonotonicMs kBehindPollMs = 2;
  drains_.proceed();
  if (is_due_ || !waiting_.empty() || holds_publishers_) {
    is_due_ = false;
    const bool is_behind =
        budget_.is_behind || journal_of(loop_).commit_point().store().journal_overflows();
    send_batches(is_behind);
    report_added();
    if (!is_congested()) resume_reads();
    has_publisher_ &= is_behind;
    const bool holds = has_publisher_ || overflow_bytes_ > 2 * kWindowBytes ||
                       (waiting_bytes_ > 4 * kWindowBytes && *paging_of(loop_).thrifty());
    // Paging reads the new value in the next iteration.
    is_due_ |= std::exchange(holds_publishers_, holds) != holds;
    if (is_behind) poll_.run_by(loop_.now() + kBehindPollMs);
  }
  if (bound_) bound_->proceed();
}

void DiscardKeeper::send_batches(bool is_behind) {
  while (!waiting_.empty()) {
    const std::shared_ptr<Batch> batch = waiting_.front();
    const auto vhost = routes_of(loop_).find(batch->vhost);
    // Messages that cannot be kept must not wait, because their memory may be needed.
    if ((is_behind || moving_bytes_ >= kWindowBytes) && has_room(vhost.get(), 0)) return;
    waiting_.pop_front();
    waiting_bytes_ -= batch->bytes;
    if (batch->label.reason == DiscardReason::kOverflow) overflow_bytes_ -= batch->bytes;
    if (--batches_by_source_[batch->source] == 0) batches_by_source_.erase(batch->source);
    send(batch, vhost.get());
  }
}

void DiscardKeeper::send(const std::shared_ptr<Batch>& batch, const VhostView* vhost) {
  moving_bytes_ += batch->bytes;
  JointLetter letter;
  letter.source = batch->source;
  letter.moved = [batch] {
    if (--batch->unmoved == 0) batch->moved();
  };
  letter.durable = [this, batch] {
    if (--batch->not_durable > 0) return;
    moving_bytes_ -= batch->bytes;
    is_due_ = true;
    batch->durable();
  };
  // The effects are taken out, because another loop may hold the batch for longer than this one.
  for (queue::Effect& effect : std::exchange(batch->effects, {})) {
    letter.message = admit(vhost, batch->label, *effect.message);
    if (!letter.message) {
      if (effect.appended) store_of(loop_).settle(batch->source, effect);
      continue;
    }
    letter.dead = std::move(effect);
    ++batch->unmoved;
    ++batch->not_durable;
    dead_letter_jointly(loop_, letter, {*vhost->routes->tables().discarded_queue});
  }
  letter.moved();
  letter.durable();
}

void DiscardKeeper::resume_reads() {
  for (const auto& [id, page] : std::exchange(deferred_reads_, {})) {
    QueueHost* host = queues_of(loop_).find(id);
    if (host == nullptr) continue;
    if (host->core().find_page(page) != nullptr) {
      store_of(loop_).page_in(host->store_key(), page);
      continue;
    }
    // The page is gone, but the queue still waits for an answer.
    EffectsLease effects(loop_);
    host->core().page_loaded(page, {}, loop_.now(), effects.get());
    host->store_answered(*effects);
  }
}

// This mail follows the messages themselves.
void DiscardKeeper::report_added() {
  if (added_bytes_.empty()) return;
  loop_.tell(home_of_discarded(loop_.loops()),
             Task([added = std::exchange(added_bytes_, {})](Loop& home) {
               DiscardKeeper* keeper = queues_of(home).keeper();
               // That loop may get its settings later, and then counts the messages itself.
               if (keeper == nullptr || !keeper->bound_) return;
               for (const auto& [id, bytes] : added) keeper->bound_->note_added(id, bytes);
             }));
}

}  // namespace leveret::server
