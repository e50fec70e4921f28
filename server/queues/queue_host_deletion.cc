#include <utility>

#include "server/durability/running_store.h"
#include "server/loop/loop.h"
#include "server/queues/effects_lease.h"
#include "server/queues/queue_host.h"

// The end of a queue, on its home loop. control_delete.cc says in which steps it comes.
namespace leveret::server {

std::optional<protocol::AmqpError> QueueHost::refuse_delete(bool if_unused, bool if_empty) const {
  if (if_unused && !links_.empty()) return in_use_error("in use");
  const queue::QueueCounts counts = core_.counts();
  if (if_empty && counts.ready + counts.dead > 0) return in_use_error("not empty");
  return std::nullopt;
}

QueueHost::DeleteResult QueueHost::prepare_delete(bool if_unused, bool if_empty) {
  if (auto error = refuse_delete(if_unused, if_empty)) return {std::move(error), 0};
  EffectsLease effects(loop_);
  const std::uint64_t ready = core_.clear_for_deletion(effects.get());
  execute(*effects);
  return {std::nullopt, ready};
}

void QueueHost::begin_deletion(bool if_empty) {
  if (!deletion_) deletion_ = std::make_unique<Deletion>();
  ++deletion_->begun;
  deletion_->if_empty |= if_empty;
}

void QueueHost::hold_confirms() {
  if (deletion_->if_empty && !deletion_->held) deletion_->held = loop_.durable().hold_confirms();
}

void QueueHost::when_decided(std::function<void()> then) {
  deletion_->waiting.push_back(std::move(then));
}

void QueueHost::end_deletion(bool stays) {
  // Another one may have begun before this loop hears that the last one was refused.
  if (!deletion_ || (--deletion_->begun > 0 && stays)) return;
  const auto deletion = std::move(deletion_);
  if (deletion->held) loop_.durable().release_confirms(*deletion->held);
  // By then it is off the loop, if it goes.
  for (auto& then : deletion->waiting) {
    loop_.send(loop_.index(), Task([then = std::move(then)](Loop&) { then(); }));
  }
}

}  // namespace leveret::server
