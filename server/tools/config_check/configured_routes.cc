#include "server/tools/config_check/configured_routes.h"

#include <algorithm>
#include <cstdint>
#include <fmt/format.h>
#include <memory>
#include <stdexcept>

#include "exchange/content/subscription.h"
#include "exchange/extra_keys.h"
#include "exchange/types/delayed.h"
#include "exchange/types/slip_headers.h"
#include "server/core/control/loading/rows.h"
#include "server/management/api/routing/route_step.h"
#include "server/tools/ctl/views/views.h"

namespace leveret::server {
namespace {

std::string explain_configured_route(Vhost& vhost, const exchange::RouteRequest& request,
                                     const std::set<std::string>& queues) {
  const exchange::RouteSnapshotRef routes = vhost.routes.snapshot();
  const std::vector<exchange::ExchangeSlot>& visited = *request.visited;
  std::map<std::ptrdiff_t, const ExchangeRecord*> steps;
  std::set<std::string> exchanges;
  for (const auto& [name, record] : vhost.exchanges) {
    const auto at = std::ranges::find(visited, *routes->tables().exchange_slots.find(name));
    if (at == visited.end()) continue;
    steps[at - visited.begin()] = &record;
    exchanges.insert(name);
  }
  const auto is_reached = [&](const std::string& name, bool is_exchange) {
    return (is_exchange ? exchanges : queues).contains(name);
  };
  const JsonFields route = JsonFields::parse(json_object([&](JsonWriter& out) {
    out.objects("steps", steps, [&](const auto& step) {
      const ExchangeRecord& record = *step.second;
      write_route_step(out, record.spec, record.policy,
                       vhost.routes.bindings_from(record.spec.name), request, is_reached);
    });
  }));
  return ctl::describe_route_steps(route) + ctl::describe_route_warnings(route);
}

}  // namespace

ConfiguredRoutes::ConfiguredRoutes(const config::Configuration& configuration)
    : policies_(configuration) {
  const config::Definitions& all = configuration.definitions;
  const config::EventExchangeSettings& events = configuration.settings.event_exchange;
  for (const config::VhostDefinition& vhost : all.vhosts) {
    const auto add_built_in = [&](std::string_view name, std::string_view type) {
      add_exchange({.vhost = vhost.name,
                    .name = std::string(name),
                    .type = std::string(type),
                    .arguments = {}});
    };
    for (const config::PredeclaredExchange& it : config::kPredeclaredExchanges)
      add_built_in(it.name, it.type);
    if (events.enabled && events.vhost == vhost.name) add_built_in(config::kEventExchange, "topic");
  }
  for (const config::ExchangeDefinition& definition : all.exchanges) add_exchange(definition);
  for (const config::QueueDefinition& queue : all.queues) {
    vhosts_[queue.vhost].routes.put_queue(queue.name,
                                          {static_cast<std::uint32_t>(queue_names_.size()), 1, 0});
    queue_names_.push_back(queue.name);
  }
  for (const config::BindingDefinition& definition : all.bindings) add_binding(definition);
}

void ConfiguredRoutes::add_exchange(const config::ExchangeDefinition& definition) {
  Vhost& vhost = vhosts_[definition.vhost];
  vhost.name = definition.vhost;
  ExchangeRecord& record = vhost.exchanges[definition.name];
  record.spec = {.name = definition.name,
                 .type = *exchange::parse_exchange_type(definition.type),
                 .arguments = definition.arguments};
  if (is_router(record.spec)) record.spec.counters = std::make_shared<exchange::RouterCounters>();
  config::parse_exchange_arguments({vhost.name, definition.name},
                                   protocol::FieldTable(definition.arguments),
                                   &record.alternate_argument);
  policies_.apply_to(vhost, &record);
  vhost.routes.put_exchange(record.spec);
}

void ConfiguredRoutes::add_binding(const config::BindingDefinition& definition) {
  Vhost& vhost = vhosts_[definition.vhost];
  const exchange::Binding binding = to_binding(definition);
  const auto refuse = [&](const std::string& reason) {
    refusals_.push_back(
        fmt::format("the broker would leave out the binding from '{}' to '{}' in vhost '{}': {}",
                    binding.source, binding.destination, definition.vhost, reason));
  };
  const ExchangeRecord* source = vhost.find_exchange(binding.source);
  // The loader has checked all other sources.
  if (source == nullptr) return refuse("event_exchange is not turned on there");
  auto error = exchange::RouteBuilder::validate(routing_type(source->spec), binding);
  if (!error) error = exchange::check_conflict(vhost.routes, source->spec, binding);
  if (error) return refuse(error->plain.empty() ? error->text : error->plain);
  vhost.routes.bind(binding);
}

std::set<std::string> ConfiguredRoutes::route(const std::string& vhost_name,
                                              exchange::RouteRequest request,
                                              std::string* explanation) {
  const auto vhost = vhosts_.find(vhost_name);
  if (vhost == vhosts_.end()) throw std::invalid_argument(fmt::format("no vhost '{}'", vhost_name));
  const exchange::RouteSnapshotRef routes = vhost->second.routes.snapshot();
  const auto start = routes->find_exchange(request.exchange);
  if (!start)
    throw std::invalid_argument(
        fmt::format("no exchange '{}' in vhost '{}'", request.exchange, vhost_name));

  auto error = start->follows_slip ? exchange::check_slip(request.headers) : std::nullopt;
  std::vector<std::string> more_keys;
  for (const std::string_view header : {exchange::kCc, exchange::kBcc}) {
    if (!error) error = exchange::read_extra_keys(request.headers, header, &more_keys);
  }
  if (error) throw std::invalid_argument(error->text);
  const std::vector<std::string_view> extra_keys(more_keys.begin(), more_keys.end());
  std::vector<exchange::ExchangeSlot> visited;
  request.extra_keys = extra_keys;
  request.require_all = exchange::requires_all(request.headers);
  request.probe = request.ignore_delay = true;
  request.visited = &visited;

  // With a fixed seed, a random exchange gives the same result in every run.
  exchange::Router router(/*random_seed=*/1);
  std::vector<QueueId> ids;
  if (router.route(*routes, request, &ids).status == exchange::RouteStatus::kTooCostly) {
    throw std::invalid_argument(
        fmt::format("the rules of exchange '{}' exceed the work limit for this message",
                    router.costly_rule().exchange));
  }
  std::set<std::string> queues;
  for (const QueueId& id : ids) queues.insert(queue_names_.at(id.index));
  if (explanation != nullptr)
    *explanation = explain_configured_route(vhost->second, request, queues);
  return queues;
}

}  // namespace leveret::server
