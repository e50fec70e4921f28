#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "config/settings.h"
#include "server/core/queues/queue_identity.h"

namespace leveret::server {

class Loop;
class QueueHost;
struct Control;
struct Vhost;

// What the name of a queue says about it.
struct QueueTraits {
  // A front end chooses the messages that the consumer gets. So a rejection is not a client's
  // decision, and any other reader bypasses the front end's checks.
  bool is_subscription = false;
  // The client's next connection takes the queue over, and its deletion is no loss.
  bool is_session = false;
  // Queues with the same affinity share an event loop; see loop_of_affinity().
  std::optional<std::string_view> affinity = {};
};

// The result is not stored, and may differ after a restart.
inline std::uint16_t loop_of_affinity(std::string_view affinity, std::uint16_t loops) {
  return static_cast<std::uint16_t>(std::hash<std::string_view>()(affinity) % loops);
}

// The rules of a front end that declares queues for its clients. They follow from the names, so
// they also apply if another client declares the queue. This stateless base class has no rules.
class ManagedQueues {
 public:
  // In messages and bytes; 0: no limit.
  using Limits = std::pair<std::uint64_t, std::uint64_t>;

  virtual ~ManagedQueues() = default;
  virtual QueueTraits traits_of(std::string_view /*queue*/) const { return {}; }
  // For a subscription whose arguments and policies set none.
  virtual Limits default_limits(const config::Settings& /*settings*/) const { return {}; }
  // Runs on the loop of a new queue, before it has messages.
  virtual void prepare(Loop& /*loop*/, QueueHost& /*queue*/) const {}

  // The rest runs on the control loop. load() returns false to leave a stored queue to the core.
  virtual bool load(Control&, Vhost&, const std::string& /*queue*/,
                    std::uint64_t /*store_id*/) const {
    return false;
  }
  virtual void after_load(Control& /*control*/) const {}
  // A session's queue, or any exchange, has been deleted.
  virtual void note_gone(Control&, const Vhost&, const std::string& /*name*/) const {}
};

inline const ManagedQueues kNoManagedQueues;
// The program sets this before it starts a thread.
inline const ManagedQueues* managed_queues = &kNoManagedQueues;

}  // namespace leveret::server
