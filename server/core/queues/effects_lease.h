#pragma once

#include <memory>
#include <utility>

#include "queue/effects.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// An effect list for the length of one command. Carrying out effects may give commands to other
// queues, so one list a loop is not enough; lists go back to the loop with their memory.
class EffectsLease {
 public:
  explicit EffectsLease(Loop& loop) : idle_(queues_of(loop).idle_effects()) {
    if (idle_.empty()) {
      effects_ = std::make_unique<queue::Effects>();
    } else {
      effects_ = std::move(idle_.back());
      idle_.pop_back();
    }
  }
  EffectsLease(const EffectsLease&) = delete;
  EffectsLease& operator=(const EffectsLease&) = delete;
  ~EffectsLease() {
    effects_->clear();
    idle_.push_back(std::move(effects_));
  }

  queue::Effects* get() { return effects_.get(); }
  queue::Effects& operator*() { return *effects_; }

 private:
  std::vector<std::unique_ptr<queue::Effects>>& idle_;
  std::unique_ptr<queue::Effects> effects_;
};

}  // namespace leveret::server
