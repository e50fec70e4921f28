#pragma once

#include <functional>
#include <map>
#include <string>

#include "server/reload/planned_routes.h"

namespace leveret::server {

// The way of a queue's dead letters, or of an exchange's delayed messages, before or after a plan.
struct DeadLetterWay {
  PlannedRoutes& routes;
  const config::QueueSettings& settings;
  const RoutePath& reachable;                              // a result of PlannedRoutes::load()
  std::function<bool(const std::string& queue)> has_room;  // for the whole backlog
};

// What would become of a queue's waiting messages as dead letters.
struct DeadLetterFate {
  // Messages that can expire, that reach a queue today, and that would reach none: with the new
  // settings, and with the old ones. So do those that would leave a queue with room for a full one.
  std::uint64_t lost = 0, lost_with_old_settings = 0;
  RoutePath needed;  // where the latter go today
  // Every message would reach a queue for which can_keep() holds.
  bool is_kept = true;
  // By queue: what would arrive at expiry, and if all messages became dead letters.
  std::map<std::string, MessageAmount> arrivals, moves;
};

// Routes each message. If they cannot be read, only a route that takes every message counts as
// safe. `old_settings` is `before` with the routes of `after`. It may block.
DeadLetterFate try_dead_letters(const std::string& queue, const Backlog& backlog,
                                const DeadLetterWay& before, const DeadLetterWay& after,
                                const DeadLetterWay& old_settings,
                                const std::function<bool(const std::string&)>& can_keep);

}  // namespace leveret::server
