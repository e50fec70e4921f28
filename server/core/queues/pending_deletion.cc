#include "server/core/queues/pending_deletion.h"

#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

void PendingDeletion::begin_attempt(bool if_empty) {
  loop_.assert_home();
  ++open_attempts_;
  if_empty_ |= if_empty;
}

bool PendingDeletion::end_attempt() {
  loop_.assert_home();
  return --open_attempts_ <= 0;
}

void PendingDeletion::before_publish() {
  loop_.assert_home();
  if (if_empty_ && !confirms_held_from_)
    confirms_held_from_ = journal_of(loop_).commit_point().hold_confirms();
}

void PendingDeletion::when_decided(std::function<void()> then) {
  loop_.assert_home();
  waiting_.push_back(std::move(then));
}

void PendingDeletion::finish() {
  loop_.assert_home();
  if (confirms_held_from_) journal_of(loop_).commit_point().release_confirms(*confirms_held_from_);
  for (auto& then : waiting_) {
    loop_.send(loop_.index(), Task([then = std::move(then)](Loop&) { then(); }));
  }
}

}  // namespace leveret::server
