#pragma once

#include <atomic>
#include <string>

#include "server/core/control/control.h"
#include "server/core/events/lifecycle_events.h"

namespace leveret::server {

// Publishes lifecycle events to amq.rabbitmq.event in Control::event_vhost. It wants events only
// while that exchange has a binding, an alternate exchange or a tail.
class EventExchange final : public LifecycleSubscriber {
 public:
  // Before the loops run. The control loop must have the part Tails.
  explicit EventExchange(Control& control);

  bool wants_events() const override { return has_audience_; }
  void on_event(const LifecycleEvent& event) override;

 private:
  bool find_audience() const;

  Control& control_;
  std::atomic<bool> has_audience_{false};
};

}  // namespace leveret::server
