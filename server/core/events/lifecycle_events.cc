#include "server/core/events/lifecycle_events.h"

#include <array>
#include <cstddef>

namespace leveret::server {

std::string_view LifecycleEvent::name() const {
  static constexpr std::array kNames{
      "connection.created", "connection.closed", "channel.created",    "channel.closed",
      "consumer.created",   "consumer.deleted",  "queue.created",      "queue.deleted",
      "exchange.created",   "exchange.deleted",  "binding.created",    "binding.deleted",
      "vhost.created",      "vhost.deleted",     "user.created",       "user.changed",
      "user.deleted",       "permission.set",    "permission.cleared", "policy.set",
      "policy.cleared",     "queue.paused",      "queue.resumed"};
  static_assert(kNames.size() == static_cast<std::size_t>(Kind::kQueueResumed) + 1);
  return kNames[static_cast<std::size_t>(kind)];
}

void LifecycleEvents::publish(const LifecycleEvent& event) const {
  for (const auto& subscriber : subscribers_) {
    if (subscriber->wants_events()) subscriber->on_event(event);
  }
}

}  // namespace leveret::server
