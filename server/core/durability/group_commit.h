#pragma once

#include <cstddef>

#include "protocol/base/clock.h"

namespace leveret::server {

// Decides when a loop requests a sync for its pending confirms.
//
// A sync costs about the same for one message as for fifty. A confirm is patient if its publisher
// seems to continue without it. While all pending confirms are patient, syncs are kSpacingMs apart.
// Any other confirm is synced at once, and takes the patient ones along.
//
// A publisher that waits for each confirm seems patient too if it uses many connections in turn.
// Two signs reveal it: its confirms are alone, or it sends nothing while it waits.
class GroupCommit {
 public:
  // The rounding of timers may add one millisecond.
  static constexpr MonotonicMs kSpacingMs = 4;
  // A single confirm waits only if several were pending at once within this time.
  static constexpr MonotonicMs kOverlapMs = 20;
  // A wait is idle if nothing arrives in its second half. So many idle waits in a row turn the
  // spacing off for kSuspendedMs.
  static constexpr int kIdleWaitsMax = 8;
  static constexpr MonotonicMs kSuspendedMs = 1000;

  // Records were written whose sync somebody waits for. `unconfirmed` counts all publishes of the
  // loop that wait for a sync, including the new ones.
  void add(bool patient, std::size_t unconfirmed, MonotonicMs now) {
    if (unconfirmed > 1) overlaps_until_ = now + kOverlapMs;
    const bool alone = unconfirmed == 1 && now >= overlaps_until_;
    pending_ = true;
    urgent_ |= !patient || alone || now < suspended_until_;
    added_at_ = now;
  }
  // A publisher that seemed patient has stopped sending.
  void hurry() { urgent_ = pending_; }
  void note_requested(MonotonicMs now) {
    const bool idle = !urgent_ && now - added_at_ >= kSpacingMs / 2;
    idle_waits_ = idle ? idle_waits_ + 1 : 0;
    if (idle_waits_ >= kIdleWaitsMax) suspended_until_ = now + kSuspendedMs;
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
  int idle_waits_ = 0;
  MonotonicMs due_at_ = 0;
  MonotonicMs added_at_ = 0;
  MonotonicMs overlaps_until_ = 0;
  MonotonicMs suspended_until_ = 0;
};

}  // namespace leveret::server
