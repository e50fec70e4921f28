#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/reload/planned_routes.h"

namespace leveret::server {

// A change that would drop waiting messages, now or later, and what must stay to prevent that.
struct Danger {
  // Its kind says what must stay: for "queue" the `keys`, for "node" discarded.max_bytes, and for
  // "exchange" the binding, or else the exchange's arguments and its alternate.
  HeldChange change;
  std::vector<std::string_view> keys = {};
  std::optional<exchange::Binding> binding = {};
  bool is_of_policy = false;  // The file has changed a policy, and no argument.
};

// A queue whose settings would change.
struct QueueForecast {
  config::EffectiveQueue before, after;
  bool keeps_dead_letters = false;  // Messages that a limit removes reach a queue that keeps them.
  std::int64_t age_ms = 0;          // of the oldest ready message, if the TTL gets shorter
};

struct Forecast {
  std::map<PlanName, QueueForecast> queues;
  std::vector<Danger> dangers;
  std::uint64_t evicted_discards = 0;  // about so many messages exceed discarded.max_bytes
};

// The one place that decides whether a plan would drop waiting messages.
class LossPredictor {
 public:
  // On the control loop. It copies what it needs from `control`. The others must outlive it.
  LossPredictor(const Control& control, const config::Configuration& last, const FilePlan& plan,
                const Backlogs& backlogs);

  // Any thread that may block. Call it once.
  Forecast predict();

 private:
  struct Routes {
    Routes(const FilePlan& plan, const RouteChanges& changes)
        : before(plan.policies_before, nullptr), after(plan.policies, &changes) {}

    PlannedRoutes before, after;
  };
  struct Queue : QueueForecast {
    bool is_durable = false;
    bool has_tighter_arguments = false;
    MessageAmount arriving;  // when their TTL or delay ends
    MessageAmount moving;    // at most so much comes in because of the plan
    // Null if its dead letters cannot be affected.
    const RoutePath* reachable_before = nullptr;
    const RoutePath* reachable_after = nullptr;
    const RoutePath* reachable_with_old_settings = nullptr;
  };

  const Backlog& backlog_of(const PlanName& queue) const;
  bool can_keep(const PlanName& target, const MessageAmount& more) const;
  bool has_room(const PlanName& target, const config::QueueSettings& settings,
                const MessageAmount& more) const;
  bool changes_exchange(const PlanName& exchange) const;
  bool changes_path(const std::string& vhost, const RoutePath& path);
  bool lowers_limit_on(const std::string& vhost, const RoutePath& path);
  void review_dead_letters(const PlanName& name, Queue& queue);
  void add_lost_routes(const PlanName& queue, std::uint64_t count, const RoutePath& needed);
  void review_limits(const PlanName& name, const Queue& queue);
  void review_length(const PlanName& name, const Queue& queue);
  void review_discards();
  void add_danger(const PlanName& name, const Queue& queue, std::vector<std::string_view> keys,
                  const std::string& from, const std::string& to, const std::string& effect);

  const FilePlan& plan_;
  const Backlogs& backlogs_;
  const std::uint64_t discard_bytes_before_;
  const RouteChanges changes_;
  std::map<std::string, Routes> routes_;  // by vhost
  std::map<PlanName, Queue> queues_;      // with a backlog, or on the way of its dead letters
  // Results of changes_path() and lowers_limit_on(). Many queues may share one path.
  std::map<const RoutePath*, bool> changed_paths_, narrowed_paths_;
  Forecast forecast_;
};

}  // namespace leveret::server
