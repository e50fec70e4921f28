#include "server/core/queues/discards/discard_keeper.h"

#include <tuple>

#include "server/core/counters/discard_budget.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"
#include "server/core/queues/publish/delayed_message.h"
#include "server/core/queues/publish/joint_publish.h"
#include "server/core/queues/publish/loop_routes.h"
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

bool DiscardKeeper::expect(const queue::Message& message) {
  loop_.assert_home();
  if (waiting_bytes_ + expected_bytes_ > kWaitingBytesMax) return false;
  expected_bytes_ += message.image_size() + kMoveOverhead;
  return true;
}

void DiscardKeeper::add(std::string_view vhost, DiscardLabel label, queue::store::QueueKey source,
                        const queue::Effect& effect) {
  loop_.assert_home();
  expected_bytes_ = 0;
  Batch* batch = waiting_.empty() ? nullptr : waiting_.back().get();
  if (batch == nullptr || batch->source != source || batch->bytes >= kWaitingBytesMax / 8 ||
      batch->label != label || batch->vhost != vhost) {
    waiting_.push_back(
        std::make_shared<Batch>(Batch{std::string(vhost), std::move(label), source}));
    batch = waiting_.back().get();
    std::tie(batch->moved, batch->durable) = queues_of(loop_).dead_letters().begin_move(source);
  }
  store_of(loop_).settle_later(source, effect);
  batch->effects.push_back(effect);
  const std::uint64_t bytes = effect.message->image_size() + kMoveOverhead;
  batch->bytes += bytes;
  waiting_bytes_ += bytes;
  is_due_ = true;
}

void DiscardKeeper::add(std::string_view vhost, DiscardLabel label,
                        const queue::MessageRef& message) {
  loop_.assert_home();
  queue::Effect effect;
  effect.message = message;
  add(vhost, std::move(label), 0, effect);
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
  if (vhost == nullptr) return false;
  const std::optional<QueueId>& queue = vhost->routes->tables().discarded_queue;
  return queue && bytes < max_bytes_ && !full_queues_.contains(*queue) &&
         paging_of(loop_).has_spare_room(bytes) &&
         disk_budget_of(loop_).has_room(queue::store::DiskUse::kOptional, bytes);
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
  if (bytes > max_bytes_ ||
      !queues_of(loop_).budget().claim(queue::store::DiskUse::kOptional, *copy)) {
    count_not_kept(1);
    return nullptr;
  }
  ++budget_.kept;
  added_bytes_[*vhost->routes->tables().discarded_queue] += bytes;
  return copy;
}

void DiscardKeeper::proceed() {
  loop_.assert_home();
  constexpr MonotonicMs kBehindPollMs = 2;
  expected_bytes_ = 0;
  drains_.proceed();
  if (is_due_ || !waiting_.empty() || holds_publishers_) {
    is_due_ = false;
    const bool is_behind = budget_.is_behind || paging_of(loop_).is_store_behind();
    send_batches();
    report_added();
    has_publisher_ &= is_behind;
    const bool holds = has_publisher_ || (waiting_bytes_ > 4 * kWaitingBytesMax &&
                                          paging_of(loop_).is_far_over_budget());
    // Paging reads the new value in the next iteration.
    is_due_ |= std::exchange(holds_publishers_, holds) != holds;
    if (is_behind || !waiting_.empty()) poll_.run_by(loop_.now() + kBehindPollMs);
  }
  if (bound_) bound_->proceed();
}

void DiscardKeeper::send_batches() {
  while (!waiting_.empty()) {
    const std::shared_ptr<Batch> batch = waiting_.front();
    const auto vhost = routes_of(loop_).find(batch->vhost);
    // Messages that cannot be kept must not wait, because their memory may be needed.
    if ((budget_.is_behind || !queues_of(loop_).budget().has_window(/*is_urgent=*/true)) &&
        has_room(vhost.get(), 0))
      return;
    waiting_.pop_front();
    waiting_bytes_ -= batch->bytes;
    send(batch, vhost.get());
  }
}

void DiscardKeeper::send(const std::shared_ptr<Batch>& batch, const VhostView* vhost) {
  JointLetter letter;
  letter.source = batch->source;
  letter.moved = [batch, recorded = queues_of(loop_).dead_letters().begin_recording()] {
    if (--batch->unmoved > 0) return;
    recorded();
    batch->moved();
  };
  letter.durable = [this, batch] {
    if (--batch->not_durable > 0) return;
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
