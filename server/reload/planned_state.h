#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "server/core/control/control.h"
#include "server/reload/backlogs.h"

namespace leveret::server {

// The queues and routes that the broker would have after it has applied some definitions. For the
// control loop. The arguments must outlive it.
class PlannedState {
 public:
  PlannedState(const Control& control, const config::Definitions& file, const Policies& policies,
               const Policies& before);

  // Null: the file does not have that queue.
  const config::QueueDefinition* declared(const PlanName& queue) const;
  // Empty: the queue would not exist.
  std::optional<config::QueueSettings> settings_of(const PlanName& queue) const;
  // True only if every dead letter, whatever its own routing key, reaches a durable queue without
  // limits.
  bool keeps_dead_letters(const std::string& vhost, const config::QueueSettings& settings) const;
  // Whether the dead letters of `after` may go nowhere, while those of `before` had an exchange.
  bool loses_dead_letter_route(const std::string& vhost, const config::QueueSettings& before,
                               const config::QueueSettings& after) const;

  // The bindings that have left the file, and that would be removed, by their sources.
  const std::map<PlanName, std::vector<exchange::Binding>>& removed_bindings() const {
    return removed_;
  }
  // Where the delayed messages or dead letters of a queue may go.
  struct Onward {
    std::vector<exchange::Binding> removed;  // that no other binding replaces
    std::vector<config::AlternateHold> removed_alternates;
    std::set<std::string> queues;
  };
  const Onward& onward_from(const PlanName& queue, const Backlog& backlog) const;
  // For each queue, the messages that may reach it when their TTL or delay ends.
  Backlogs expected_arrivals(const Backlogs& backlogs) const;

 private:
  std::string_view type_of(const PlanName& exchange) const;
  const std::vector<exchange::Binding>& bindings_from(const PlanName& exchange) const;
  // Whether every message with that key takes the binding. Without a key: every message.
  bool is_certain(const std::string& vhost, const exchange::Binding& binding,
                  const std::optional<std::string>& key) const;
  // The queues that each dead letter is certain to reach.
  std::vector<PlanName> dead_letter_targets(const std::string& vhost,
                                            const config::QueueSettings& settings) const;
  bool is_needed(const PlanName& source, const exchange::Binding& removed,
                 const std::optional<std::string>& key) const;

  std::optional<std::string> alternate_of(const PlanName& exchange, const Policies& policies) const;
  Onward follow_routes(const PlanName& start, const std::optional<std::string>& key) const;

  const Control& control_;
  const Policies& policies_;
  const Policies& before_;
  std::map<PlanName, const config::QueueDefinition*> queues_;
  std::map<PlanName, const config::ExchangeDefinition*> exchanges_;
  std::map<PlanName, BindingSet> file_bindings_;  // by source
  std::map<PlanName, std::vector<exchange::Binding>> removed_;
  mutable std::map<PlanName, std::vector<exchange::Binding>> known_bindings_;  // a cache
  mutable std::map<std::tuple<PlanName, std::optional<std::string>>, Onward> known_routes_;
};

// Whether the messages of the queue may leave it as dead letters without a consumer's doing.
inline bool may_expire(const config::QueueSettings& settings, const Backlog& backlog) {
  // Without a consumer, they may be waiting for their own expiration.
  return backlog.messages > 0 && (settings.message_ttl_ms || backlog.consumers == 0);
}

}  // namespace leveret::server
