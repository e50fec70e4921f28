#include "server/management/statistics/mqtt_clients.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <tuple>
#include <utility>

#include "server/core/clients/connection.h"
#include "server/frontends/mqtt/sessions/names.h"
#include "server/management/statistics/batches.h"
#include "server/management/statistics/stats_snapshot.h"

namespace leveret::server {
namespace {

// The loops append to it, and growing a long vector would stall them.
using FoundMqttClients = std::deque<MqttClient>;

void add_session_queues(BrokerContext& node, Selection which, FoundMqttClients* all) {
  if (which.name) which.name = mqtt::session_queue_name(*which.name);
  ListCursor cursor;
  do {
    call_on(node.loops.control(), [&](Loop& loop) {
      const Control& control = loop.part<Control>();
      for (const ObjectName& queue : list_names(control, ObjectKind::kQueue, which, &cursor)) {
        const auto id = mqtt::client_of_session(queue.name);
        if (!id || id->empty()) continue;
        const exchange::RouteBuilder& routes = control.vhosts.find(queue.vhost)->routes;
        all->push_back({.vhost = queue.vhost,
                        .id = std::string(*id),
                        .has_queue = true,
                        .subscriptions = routes.queue_binding_count(queue.name)});
      }
    });
  } while (cursor.has_more());
}

void add_mqtt_connections(Loop& home, const Selection& which, FoundMqttClients* all) {
  std::vector<ConnectionId> ids;
  call_on(home, [&](Loop&) { ids = connections_of(home).ids(); });
  visit_in_batches(home, ids, [&](ConnectionId id) {
    const Connection* connection = connections_of(home).find(id);
    if (connection == nullptr || !connection->is_open()) return 1U;
    const ClientContext& client = connection->client();
    if (!client.client_id().empty() && (!which.vhost || which.vhost == client.vhost_name()) &&
        (!which.name || which.name == client.client_id())) {
      all->push_back({client.vhost_name(), client.client_id(), id, client.user()});
    }
    return 1U;
  });
}

}  // namespace

std::vector<MqttClient> mqtt_clients(BrokerContext& node, const Selection& which) {
  FoundMqttClients parts;
  add_session_queues(node, which, &parts);
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    if (!which.name || i == loop_of_affinity(*which.name, node.loops.count()))
      add_mqtt_connections(node.loops.at(i), which, &parts);
  }
  // A client's queue comes first. During a takeover it has two connections, and the newer counts.
  std::sort(parts.begin(), parts.end(), [](const MqttClient& a, const MqttClient& b) {
    return std::tie(a.vhost, a.id, a.connection) < std::tie(b.vhost, b.id, b.connection);
  });
  std::vector<MqttClient> all;
  for (; !parts.empty(); parts.pop_front()) {
    MqttClient& part = parts.front();
    if (all.empty() || all.back().id != part.id || all.back().vhost != part.vhost) {
      all.push_back(std::move(part));
    } else {
      all.back().connection = part.connection;
      all.back().user = std::move(part.user);
    }
  }
  return all;
}

}  // namespace leveret::server
