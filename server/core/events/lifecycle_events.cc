#include "server/core/events/lifecycle_events.h"

#include <array>
#include <cstddef>

namespace leveret::server {

std::string_view LifecycleEvent::name() const {
  static constexpr std::array kNames{"connection.created",
                                     "connection.closed",
                                     "channel.created",
                                     "channel.closed",
                                     "consumer.created",
                                     "consumer.deleted",
                                     "queue.created",
                                     "queue.deleted",
                                     "exchange.created",
                                     "exchange.deleted",
                                     "binding.created",
                                     "binding.deleted",
                                     "vhost.created",
                                     "vhost.deleted",
                                     "user.created",
                                     "user.changed",
                                     "user.deleted",
                                     "permission.set",
                                     "permission.cleared",
                                     "policy.set",
                                     "policy.cleared",
                                     "queue.paused",
                                     "queue.resumed",
                                     "parameter.set",
                                     "parameter.cleared",
                                     "vhost.limits.set",
                                     "vhost.limits.cleared",
                                     "user.authentication.success",
                                     "user.authentication.failure",
                                     "vhost.updated",
                                     "user.limits.set",
                                     "user.limits.cleared",
                                     "shovel.worker.status",
                                     "shovel.worker.removed",
                                     "federation.link.status",
                                     "federation.link.removed",
                                     "alarm.set",
                                     "alarm.cleared"};
  static_assert(kNames.size() == static_cast<std::size_t>(Kind::kAlarmCleared) + 1);
  return kNames[static_cast<std::size_t>(kind)];
}

void LifecycleEvents::publish(const LifecycleEvent& event) const {
  for (const auto& subscriber : subscribers_) {
    if (subscriber->wants_events()) subscriber->on_event(event);
  }
}

void post_event(Loops& loops, LifecycleEvent event) {
  if (!lifecycle_events(loops.control()).are_wanted()) return;
  loops.control().post(
      [event = std::move(event)](Loop& control) { lifecycle_events(control).publish(event); });
}

void emit_alarm_events(Loop& from, std::string_view before, std::string_view after) {
  using enum LifecycleEvent::Kind;
  for (const std::string_view source : {"memory", "disk"}) {
    const bool is_on = after.find(source) != std::string_view::npos;
    if (is_on == (before.find(source) != std::string_view::npos)) continue;
    emit_event(from, is_on ? kAlarmSet : kAlarmCleared,
               [source](protocol::FieldTableBuilder& fields) { fields.string("source", source); });
  }
}

}  // namespace leveret::server
