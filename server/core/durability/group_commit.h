#pragma once

#include "protocol/base/clock.h"

namespace leveret::server {

// Decides when a loop requests a sync for its pending confirms.
//
// A sync costs about the same for one message as for fifty. A confirm is patient if its publisher
// can continue without it. While all pending confirms are patient, syncs are kSpacingMs apart. Any
// other confirm is synced at once, and takes the patient ones along.
class GroupCommit {
 public:
  // The rounding of timers may add one millisecond.
  static constexpr MonotonicMs kSpacingMs = 4;

  // Records were written whose sync somebody waits for.
  void add(bool patient) {
    pending_ = true;
    urgent_ |= !patient;
  }
  // A publisher that seemed patient has stopped sending.
  void hurry() { urgent_ = pending_; }
  void note_requested(MonotonicMs now) {
    pending_ = urgent_ = false;
    due_at_ = now + kSpacingMs;
  }

  bool has_pending() const { return pending_; }
  bool is_due(MonotonicMs now) const { return pending_ && (urgent_ || now >= due_at_); }
  // When patient confirms become due.
  MonotonicMs due_at() const { return due_at_; }

 private:
  bool pending_ = false;
  bool urgent_ = false;
  MonotonicMs due_at_ = 0;
};

}  // namespace leveret::server
