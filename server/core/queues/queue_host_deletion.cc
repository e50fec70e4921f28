#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/queue_host.h"
#include "server/core/queues/stream_host.h"
#include "server/runtime/loop/loop.h"

// The end of a queue, on its home loop. vhosts/queue_deletion.h says in which steps it comes.
namespace leveret::server {

std::optional<protocol::AmqpError> QueueHost::refuse_delete(bool if_unused, bool if_empty) const {
  loop_.assert_home();
  if (if_unused && !links_.empty()) return in_use_error("in use");
  if (if_empty && counts().ready + counts().dead > 0) return in_use_error("not empty");
  return std::nullopt;
}

QueueHost::DeleteResult QueueHost::prepare_delete(bool if_unused, bool if_empty) {
  loop_.assert_home();
  if (auto error = refuse_delete(if_unused, if_empty)) return {std::move(error), 0};
  EffectsLease effects(loop_);
  const std::uint64_t ready = counts().ready;
  if (stream_) {
    for (const auto& [id, link] : links_) cancel_notice(*link);
    stream_->log().destroy();
  }
  core_.clear_for_deletion(effects.get());
  execute(*effects);
  return {std::nullopt, ready};
}

void QueueHost::begin_deletion(bool if_empty) {
  loop_.assert_home();
  if (!deletion_) deletion_ = std::make_unique<Deletion>();
  ++deletion_->begun;
  deletion_->if_empty |= if_empty;
}

void QueueHost::hold_confirms() {
  if (deletion_->if_empty && !deletion_->held)
    deletion_->held = journal_of(loop_).commit_point().hold_confirms();
}

void QueueHost::when_decided(std::function<void()> then) {
  loop_.assert_home();
  deletion_->waiting.push_back(std::move(then));
}

void QueueHost::end_deletion(bool stays) {
  loop_.assert_home();
  // Another deletion may have begun before this loop hears that the last one was refused.
  if (!deletion_ || (--deletion_->begun > 0 && stays)) return;
  const auto deletion = std::move(deletion_);
  if (deletion->held) journal_of(loop_).commit_point().release_confirms(*deletion->held);
  // By the next turn the queue is off the loop, if it goes.
  for (auto& then : deletion->waiting) {
    loop_.send(loop_.index(), Task([then = std::move(then)](Loop&) { then(); }));
  }
}

}  // namespace leveret::server
