#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "config/model/refusals.h"
#include "exchange/extra_keys.h"
#include "exchange/types/routing_slip.h"
#include "exchange/types/slip_headers.h"
#include "protocol/properties.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/management/api/definitions/shapes.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/messages/messages.h"
#include "server/management/api/routing/route_step.h"
#include "server/runtime/loop/call.h"

// Explains where a message would be routed. Nothing is published, and no exchange changes state.

namespace leveret::server {
namespace {

class RouteAnswer {
 public:
  RouteAnswer(Call& call, const std::string& vhost)
      : node_(call.node),
        vhost_(vhost),
        queues_(node_, {vhost}),
        exchanges_(exchange_rows(node_, {vhost})) {
    call_on(node_.loops.at(0), [&](Loop& loop) {
      if (const auto view = routes_of(loop).find(vhost)) routes_ = view->routes;
    });
    require_found(routes_ != nullptr);
  }

  void write(JsonWriter& out, exchange::RouteRequest request) {
    const auto start = routes_->find_exchange(request.exchange);
    if (!start)
      throw ApiError(404, "not_found",
                     fmt::format("no exchange '{}' in vhost '{}'", request.exchange, vhost_));
    if (const auto error =
            start->follows_slip ? exchange::check_slip(request.headers) : std::nullopt)
      throw std::invalid_argument(error->text);
    request.probe = request.ignore_delay = true;
    request.visited = &visited_;
    const std::map<std::string, const QueueRow*> reached = route(request);
    request.visited = nullptr;
    advances_slip_ = outcome_.took_slip_step && !reached.empty();
    out.field("routed", !reached.empty());
    if (advances_slip_) out.field("advances_slip", true);
    out.objects("queues", reached,
                [&](const auto& one) { write_queue(out, *one.second, request); });
    std::map<std::size_t, const ListedExchange*> steps;
    for (const ListedExchange& exchange : exchanges_) {
      if (const auto place = place_of(exchange.definition.name)) steps[*place] = &exchange;
    }
    const auto is_reached = [&](const std::string& name, bool is_exchange) {
      return is_exchange ? place_of(name).has_value() : reached.contains(name);
    };
    out.objects("steps", steps, [&](const auto& entry) {
      const ListedExchange& step = *entry.second;
      const std::vector<ListedBinding> listed = binding_rows(node_, {vhost_, step.spec.name});
      write_route_step(out, step.spec, step.policy, {listed.begin(), listed.end()}, request,
                       is_reached);
    });
  }

 private:
  static constexpr std::size_t kDeathsFollowed = 100;

  std::map<std::string, const QueueRow*> route(const exchange::RouteRequest& request) {
    std::vector<QueueId> ids;
    outcome_ = router_.route(*routes_, request, &ids);
    if (outcome_.status == exchange::RouteStatus::kTooCostly) {
      throw std::invalid_argument(fmt::format(
          "The rules of exchange '{}' exceed the work limit for this message, so the broker would "
          "not route it. Simplify the rules or send a smaller message.",
          router_.costly_rule().exchange));
    }
    std::map<std::string, const QueueRow*> reached;
    for (const QueueId& id : ids) {
      if (const auto at = by_id_.find(id); at != by_id_.end())
        reached.emplace(at->second->name(), at->second);
    }
    return reached;
  }

  std::optional<std::size_t> place_of(const std::string& name) const {
    const auto* slot = routes_->tables().exchange_slots.find(name);
    const auto at =
        slot == nullptr ? visited_.end() : std::find(visited_.begin(), visited_.end(), *slot);
    if (at == visited_.end()) return std::nullopt;
    return at - visited_.begin();
  }

  void write_queue(JsonWriter& out, const QueueRow& queue, exchange::RouteRequest request) {
    const config::QueueSettings& settings = queue.listed.settings;
    out.field("name", queue.name())
        .field("consumers", queue.state.depth.consumers)
        .field("message_ttl_ms", settings.message_ttl_ms);
    out.field("full", std::cmp_greater_equal(queue.state.depth.ready,
                                             settings.max_length.value_or(INT64_MAX)));
    if (!settings.dead_letter_exchange) return;
    request.exchange = *settings.dead_letter_exchange;
    request.require_all = false;
    // A dead letter repeats its step. `request` still has the headers from before that step.
    if (!advances_slip_ && exchange::read_slip(request.headers).next_step)
      request.slip_step = exchange::SlipStep::kLastDone;
    if (settings.dead_letter_routing_key) {
      request.routing_key = *settings.dead_letter_routing_key;
      request.extra_keys = {};
    }
    out.object("dead_letters", [&] {
      out.field("exchange", request.exchange).field("routing_key", request.routing_key);
      write_policy_of_key(out, queue.listed.policy, "dead-letter-exchange");
      if (++deaths_followed_ > kDeathsFollowed) return;
      out.array("queues", [&] {
        for (const auto& [name, row] : route(request)) out.value(name);
      });
    });
  }

  BrokerContext& node_;
  const std::string vhost_;
  const QueueRows queues_;
  const std::unordered_map<QueueId, const QueueRow*> by_id_ = queues_.by_id();
  const std::vector<ListedExchange> exchanges_;
  exchange::RouteSnapshotRef routes_;
  exchange::Router router_;
  exchange::RouteOutcome outcome_;  // of the last route()
  bool advances_slip_ = false;
  std::vector<exchange::ExchangeSlot> visited_;
  std::size_t deaths_followed_ = 0;
};

HttpResponse explain_route(Call& call) {
  const JsonFields& json = call.body();
  const std::string vhost = json.name_or("vhost", "/");
  if (!call.sees_objects_in(vhost))
    throw ApiError::not_authorised("User not authorised to access virtual host");
  const std::string name = json.name("exchange") == "amq.default" ? "" : json.name("exchange");
  const std::string key = json.name_or("routing_key", json.name_or("key"));
  const std::string properties = read_properties(json);
  const std::string body = read_payload(json);
  const protocol::FieldTable headers = protocol::decode_properties(properties).header_table();
  std::vector<std::string> more_keys;
  for (const std::string_view header : {exchange::kCc, exchange::kBcc}) {
    if (const auto error = exchange::read_extra_keys(headers, header, &more_keys))
      throw std::invalid_argument(error->text);
  }
  const std::vector<std::string_view> extra(more_keys.begin(), more_keys.end());
  exchange::RouteRequest request{name, key, extra, headers, properties, body};
  request.require_all = exchange::requires_all(headers);
  return call.object([&](JsonWriter& out) {
    RouteAnswer(call, vhost).write(out, request);
    out.field("may_publish", call.may(vhost, config::Access::kWrite, "exchange", name));
  });
}

}  // namespace

Endpoints route_endpoints() {
  return {read_only({"POST", "route", Role::kManagement, explain_route})};
}

}  // namespace leveret::server
