#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/field_table.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// Something in the broker has been created, changed or removed. The change is committed: an event
// is never emitted for a change that is rolled back, or for what is loaded at start.
struct LifecycleEvent {
  enum class Kind : std::uint8_t {
    kConnectionCreated,
    kConnectionClosed,
    kChannelCreated,
    kChannelClosed,
    kConsumerCreated,
    kConsumerDeleted,
    kQueueCreated,
    kQueueDeleted,
    kExchangeCreated,
    kExchangeDeleted,
    kBindingCreated,
    kBindingDeleted,
    kVhostCreated,
    kVhostDeleted,
    kUserCreated,
    kUserChanged,
    kUserDeleted,
    kPermissionSet,
    kPermissionCleared,
    kPolicySet,
    kPolicyCleared,
    kQueuePaused,
    kQueueResumed,
    kParameterSet,
    kParameterCleared,
    kVhostLimitsSet,
    kVhostLimitsCleared,
    kLoginSucceeded,
    kLoginFailed,
    kVhostUpdated,
    kUserLimitsSet,
    kUserLimitsCleared,
    kShovelStatus,
    kShovelRemoved,
    kFederationLinkStatus,
    kFederationLinkRemoved,
    kAlarmSet,
    kAlarmCleared,
  };

  // For example "queue.created".
  std::string_view name() const;

  Kind kind;
  std::string fields;      // the entries of a field table. They hold no secret.
  std::string actor = {};  // the user who has changed a definition; empty: the broker itself
};

class LifecycleSubscriber {
 public:
  virtual ~LifecycleSubscriber() = default;
  // Any thread. While no subscriber wants events, none is made.
  virtual bool wants_events() const = 0;
  // On the control loop. The events of one object arrive in order.
  virtual void on_event(const LifecycleEvent& event) = 0;
};

// The part of the control loop that passes every event to the subscribers.
class LifecycleEvents {
 public:
  // Before the loops run.
  void subscribe(std::unique_ptr<LifecycleSubscriber> subscriber) {
    subscribers_.push_back(std::move(subscriber));
  }
  // Any thread.
  bool are_wanted() const {
    return std::any_of(subscribers_.begin(), subscribers_.end(),
                       [](const auto& subscriber) { return subscriber->wants_events(); });
  }
  // On the control loop.
  void publish(const LifecycleEvent& event) const;

 private:
  std::vector<std::unique_ptr<LifecycleSubscriber>> subscribers_;
};

inline LifecycleEvents& lifecycle_events(const Loop& any_loop) {
  return any_loop.loops().control().part<LifecycleEvents>();
}

// `before` and `after` are the reasons for which publishers are blocked, such as "low on disk".
void emit_alarm_events(Loop& from, std::string_view before, std::string_view after);

// Emits an event from a thread that is none of `loops`.
void post_event(Loops& loops, LifecycleEvent event);

// For a change that is never stored, and so cannot be rolled back. Changes of definitions use
// Turn::emit(). add_fields(FieldTableBuilder&) runs only if the event is wanted.
template <typename AddFields>
void emit_event(Loop& from, LifecycleEvent::Kind kind, AddFields add_fields) {
  if (!lifecycle_events(from).are_wanted()) return;
  protocol::FieldTableBuilder fields;
  add_fields(fields);
  from.send(from.loops().control_index(),
            Task([event = LifecycleEvent{kind, fields.take()}](Loop& control) {
              lifecycle_events(control).publish(event);
            }));
}

}  // namespace leveret::server
