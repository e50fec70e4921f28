#pragma once

#include "server/core/events/lifecycle_events.h"

namespace leveret::server {

// Writes one line to the audit log for each event, while the log area `audit` is at level debug.
class AuditLog final : public LifecycleSubscriber {
 public:
  bool wants_events() const override;
  void on_event(const LifecycleEvent& event) override;
};

}  // namespace leveret::server
