#include "server/reload/dead_letter_trial.h"

#include <algorithm>
#include <optional>

#include "exchange/extra_keys.h"
#include "queue/message/message_editor.h"
#include "server/core/queues/dead_letters/death_history.h"
#include "server/core/queues/publish/ingress.h"

namespace leveret::server {
namespace {

RoutePath route_after_delay(const DeadLetterWay& way, const queue::Message& message) {
  exchange::RouteRequest request = route_request_of(message, *way.settings.dead_letter_exchange);
  std::vector<std::string> keys;
  for (const std::string_view header : {exchange::kCc, exchange::kBcc})
    exchange::read_extra_keys(request.headers, header, &keys);
  const std::vector<std::string_view> extra_keys(keys.begin(), keys.end());
  request.extra_keys = extra_keys;
  request.require_all = exchange::requires_all(request.headers);
  return way.routes.probe(request, /*is_dead_letter=*/false).path;
}

RoutePath route_as_dead_letter(const std::string& queue, const DeadLetterWay& way,
                               const queue::Message& message) {
  if (!way.settings.dead_letter_exchange) return {};
  if (way.settings.delays) return route_after_delay(way, message);
  const auto& key = way.settings.dead_letter_routing_key;
  const DeathHistory history = DeathHistory::after(queue::MessageEditor(message),
                                                   {.queue = queue,
                                                    .reason = queue::DeadLetterReason::kExpired,
                                                    .exchange = message.exchange(),
                                                    .routing_key = message.routing_key(),
                                                    .keep_cc = !key,
                                                    .own_deaths = message.own_deaths()});
  const std::vector<std::string_view> extra_keys = history.cc_keys();
  exchange::RouteRequest request = route_request_of(message, *way.settings.dead_letter_exchange);
  if (key) request.routing_key = *key;
  request.extra_keys = extra_keys;
  request.headers = protocol::FieldTable(history.headers());
  RoutePath path = way.routes.probe(request, /*is_dead_letter=*/true).path;
  std::erase_if(path.queues, [&history](const std::string& it) { return history.is_cycle(it); });
  return path;
}

// The route of every message. Empty: it depends on the message.
std::optional<RoutePath> fixed_route(const std::string& queue, const DeadLetterWay& way) {
  if (way.reachable.queues.empty()) return RoutePath();
  if (!way.settings.dead_letter_routing_key) return std::nullopt;
  PlannedRoutes::Probe probe =
      way.routes.probe({*way.settings.dead_letter_exchange, *way.settings.dead_letter_routing_key},
                       /*is_dead_letter=*/true);
  probe.path.queues.erase(queue);
  return probe.depends_on_content ? std::nullopt : std::optional(probe.path);
}

// Queues that a message reaches even with a key that no binding names. If there is one, every
// message reaches some queue.
RoutePath catch_all_route(const std::string& queue, const DeadLetterWay& way) {
  if (auto fixed = fixed_route(queue, way)) return *fixed;
  std::optional<RoutePath> common;
  for (const char* key : {"", "\x01", "\x01.\x01.\x01.\x01.\x01.\x01.\x01.\x01.\x01"}) {
    const PlannedRoutes::Probe probe =
        way.routes.probe({*way.settings.dead_letter_exchange, key}, /*is_dead_letter=*/true);
    if (probe.depends_on_content) return {};
    if (!common) common = probe.path;
    std::erase_if(common->queues, [&](const std::string& it) {
      return it == queue || !probe.path.queues.contains(it);
    });
  }
  return *common;
}

}  // namespace

DeadLetterFate try_dead_letters(const std::string& queue, const Backlog& backlog,
                                const DeadLetterWay& before, const DeadLetterWay& after,
                                const DeadLetterWay& old_settings,
                                const std::function<bool(const std::string&)>& can_keep) {
  DeadLetterFate fate;
  const auto count = [&](MessageAmount amount, bool can_expire, const RoutePath& today,
                         const RoutePath& planned, const RoutePath& with_old_settings) {
    fate.is_kept = fate.is_kept && std::ranges::any_of(planned.queues, can_keep);
    for (const std::string& it : planned.queues) fate.moves[it] += amount;
    if (!can_expire) return;
    for (const std::string& it : (planned.queues.empty() ? today : planned).queues)
      fate.arrivals[it] += amount;
    if (today.queues.empty()) return;
    const auto is_worse = [&](const RoutePath& path) {
      return path.queues.empty() ||
             (path.queues != today.queues && std::ranges::none_of(path.queues, after.has_room) &&
              std::ranges::any_of(today.queues, before.has_room));
    };
    if (is_worse(planned)) fate.lost += amount.messages;
    if (!is_worse(with_old_settings)) return;
    fate.lost_with_old_settings += amount.messages;
    fate.needed.add(today);
  };
  const bool all_expire = after.settings.delays || after.settings.message_ttl_ms;
  const auto today = fixed_route(queue, before);
  const auto planned = fixed_route(queue, after);
  const auto with_old_settings = fixed_route(queue, old_settings);
  if (all_expire && today && planned && with_old_settings) {
    count(backlog.all, true, *today, *planned, *with_old_settings);
    return fate;
  }
  const auto visit = [&](const queue::Message& message) {
    const auto route = [&](const std::optional<RoutePath>& fixed, const DeadLetterWay& way) {
      return fixed ? *fixed : route_as_dead_letter(queue, way, message);
    };
    count({1, message.body_size()}, all_expire || message.expiration_ms() >= 0,
          route(today, before), route(planned, after), route(with_old_settings, old_settings));
  };
  if (backlog.ready > 0 && backlog.read(visit)) return fate;
  fate = {};
  const RoutePath certain = catch_all_route(queue, after);
  count(backlog.all, true, today.value_or(before.reachable), certain,
        catch_all_route(queue, old_settings));
  if (planned) return fate;
  // The probes may have ended at an alternate exchange, which real messages need not reach.
  if (certain.exchanges.size() > 1)
    fate.is_kept = fate.is_kept && std::ranges::all_of(after.reachable.queues, can_keep);
  for (const std::string& it : after.reachable.queues) fate.arrivals[it] = backlog.all;
  return fate;
}

}  // namespace leveret::server
