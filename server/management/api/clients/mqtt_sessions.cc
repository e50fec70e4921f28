#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "server/frontends/mqtt/sessions/names.h"
#include "server/frontends/mqtt/subscription.h"
#include "server/management/api/clients/client_details.h"
#include "server/management/api/clients/connections.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/lists.h"
#include "server/management/statistics/mqtt_clients.h"

// MQTT sessions, connected or not. A user sees a session and its subscriptions by the rules for
// queues and bindings, and its connection by the rules for connections.

namespace leveret::server {
namespace mqtt_api {
namespace {

std::vector<MqttClient> visible_clients(Call& call) {
  std::vector<MqttClient> all = mqtt_clients(call.node, {call.part("vhost"), call.part("name")});
  std::erase_if(all, [&](const MqttClient& it) {
    return !call.sees_objects_in(it.vhost) || (!it.has_queue && !call.sees_clients_of(it.user));
  });
  return all;
}

QueueRows session_queues(const Call& call, std::span<const MqttClient> clients) {
  std::vector<ObjectName> names;
  for (const MqttClient& it : clients) {
    if (it.has_queue) names.push_back({it.vhost, mqtt::session_queue_name(it.id)});
  }
  return QueueRows::named(call.node, names);
}

std::vector<ConnectionState> visible_connections(const Call& call,
                                                 std::span<const MqttClient> clients) {
  std::vector<ConnectionId> ids;
  for (const MqttClient& it : clients) {
    if (it.is_connected() && call.sees_clients_of(it.user)) ids.push_back(it.connection);
  }
  return connection_states(call.node, std::move(ids));
}

// The queues and connections of some clients.
class SessionRows {
 public:
  SessionRows(const Call& call, std::span<const MqttClient> clients)
      : history_(call.history),
        queues_(session_queues(call, clients)),
        connections_(visible_connections(call, clients)),
        details_(call.node, connections_) {
    for (const QueueRow& it : queues_) queue_by_name_[{it.vhost(), it.name()}] = &it;
    for (const ConnectionState& it : connections_) connection_by_id_[it.id] = &it;
  }

  void write(JsonWriter& out, const MqttClient& client) const {
    out.field("client_id", client.id).field("vhost", client.vhost);
    out.field("connected", client.is_connected()).field("subscriptions", client.subscriptions);
    const auto queue = queue_by_name_.find({client.vhost, mqtt::session_queue_name(client.id)});
    write_queue(out, queue == queue_by_name_.end() ? nullptr : queue->second);
    if (const auto at = connection_by_id_.find(client.connection); at != connection_by_id_.end())
      out.object("connection", [&] { write_connection(out, *at->second); });
  }

 private:
  static void write_queue(JsonWriter& out, const QueueRow* queue) {
    const auto depth = queue == nullptr ? queue::QueueCounts() : queue->state.depth;
    out.field("persistent", queue != nullptr && queue->listed.exclusive_owner == ConnectionId());
    out.field("messages_ready", depth.ready).field("messages_unacknowledged", depth.unacked);
    if (queue != nullptr)
      out.field("queue", queue->name()).field("expiry_ms", queue->listed.settings.expires_ms);
  }

  void write_connection(JsonWriter& out, const ConnectionState& connection) const {
    write_address(out, connection);
    out.field("user", connection.user).field("protocol", protocol_name(connection));
    out.field("connected_at", history_.wall_of(connection.created_at));
    details_.write(out, connection);
  }

  const History& history_;
  const QueueRows queues_;
  const std::vector<ConnectionState> connections_;
  const DescribedClients details_;
  std::map<ObjectName, const QueueRow*> queue_by_name_;
  std::unordered_map<ConnectionId, const ConnectionState*> connection_by_id_;
};

// Filters and orders *clients as the request asks, and returns those on its page.
std::span<const MqttClient> cut_page(const Call& call, std::vector<MqttClient>* clients) {
  const ListPaging paging(call);
  const NameFilter filter(call);
  std::erase_if(*clients, [&](const MqttClient& it) { return !filter.matches(it.id); });
  if (call.asks("sort_reverse")) std::reverse(clients->begin(), clients->end());
  const auto rest = std::span(*clients).subspan(std::min(paging.first(), clients->size()));
  return rest.first(std::min(paging.size, rest.size()));
}

HttpResponse list_sessions(Call& call) {
  std::vector<MqttClient> clients = visible_clients(call);
  if (call.request.query.contains("connected")) {
    const bool wanted = call.strict_flag_or("connected", true);
    std::erase_if(clients, [wanted](const MqttClient& it) { return it.is_connected() != wanted; });
  }
  const std::size_t total = clients.size();
  // In the list's own order, only the sessions on the page have to be read.
  const bool is_cut = asks_page_by_name(call);
  const auto shown = is_cut ? cut_page(call, &clients) : std::span<const MqttClient>(clients);
  const SessionRows rows(call, shown);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const MqttClient& client : shown)
    list.add([&](JsonWriter& out) { rows.write(out, client); }, client.id);
  return is_cut ? list.answer_page({total, clients.size()})
                : list.answer(call.parts.contains("name"));
}

std::vector<mqtt::Subscription> stored_subscriptions(const Call& call) {
  const auto settings = call.node.settings.get();
  const auto exchanges = exchange_rows(call.node, {call["vhost"], settings->mqtt.exchange});
  if (exchanges.empty()) return {};
  const mqtt::TopicStyle style(exchanges.front().spec.type != exchange::ExchangeType::kMqttTopic,
                               settings->mqtt);
  const mqtt::SessionPlace place{settings->mqtt.exchange, style, call["name"]};
  const Selection queue{call["vhost"], mqtt::session_queue_name(call["name"])};
  std::vector<mqtt::Subscription> all;
  for (const ListedBinding& binding : binding_rows(call.node, queue, BindingEnd::kQueue)) {
    if (auto restored = mqtt::Subscription::restore(binding, place))
      all.push_back(std::move(*restored));
  }
  std::ranges::sort(all, {}, &mqtt::Subscription::filter);
  return all;
}

void write_subscription(JsonWriter& out, const mqtt::Subscription& subscription) {
  const protocol::mqtt::SubscriptionOptions& options = subscription.options;
  out.field("filter", subscription.filter).field("qos", options.qos);
  out.field("no_local", options.no_local).field("retain_as_published", options.retain_as_published);
  out.field("retain_handling", static_cast<int>(options.retain_handling));
  out.field("subscription_id", options.id == 0 ? std::nullopt : std::optional(options.id));
}

HttpResponse list_subscriptions(Call& call) {
  require_found(!visible_clients(call).empty());
  const std::vector<mqtt::Subscription> all = stored_subscriptions(call);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const mqtt::Subscription& it : all)
    list.add([&it](JsonWriter& out) { write_subscription(out, it); }, it.filter);
  return list.answer();
}

}  // namespace
}  // namespace mqtt_api

Endpoints mqtt_session_endpoints() {
  using enum Role;
  return {
      {"GET", "mqtt/sessions/:vhost?/:name?", kManagement, mqtt_api::list_sessions},
      {"GET", "mqtt/sessions/:vhost/:name/subscriptions", kManagement,
       mqtt_api::list_subscriptions},
  };
}

}  // namespace leveret::server
