#include "server/management/api/client_details.h"

#include <cstdint>
#include <map>

#include "protocol/base/words.h"
#include "server/core/clients/connection.h"
#include "server/management/statistics/batches.h"

namespace leveret::server {
namespace {

void write_mqtt_details(JsonWriter& out, const MqttDetails& mqtt, const ConnectionState& state) {
  const ChannelState& channel = state.channels.front();
  out.field("client_id", mqtt.client_id).field("exchange", mqtt.exchange);
  out.field("clean_start", mqtt.clean_start).field("session_expiry_s", mqtt.session_expiry_s);
  out.field("keep_alive_s", state.heartbeat_s).field("prefetch", channel.prefetch);
  out.field("messages_unconfirmed", channel.unconfirmed);
  out.field("messages_unacknowledged", channel.counts[Count::kUnacked]);
  if (state.peer.tls) out.field("ssl_login_name", state.peer.tls->login_name);
  if (!mqtt.will) return;
  out.object("will", [&] {
    const WillDetails& will = *mqtt.will;
    out.field("topic", will.topic).field("qos", will.qos).field("retain", will.retain);
    out.field("delay_s", will.delay_s).field("payload_bytes", will.payload_bytes);
  });
}

void write_stomp_details(JsonWriter& out, const StompDetails& stomp, const ConnectionState& state) {
  out.field("session_id", stomp.session_id);
  out.field("version", split_at(state.protocol.name, ' ').second);
  out.field("implicit_connect", stomp.implicit_connect);
  out.field("subscriptions", stomp.subscriptions.size());
}

}  // namespace

DescribedClients::DescribedClients(BrokerContext& node,
                                   const std::vector<ConnectionState>& connections) {
  std::map<std::uint16_t, std::vector<ConnectionId>> by_loop;
  for (const ConnectionState& connection : connections) {
    by_loop[connection.loop].push_back(connection.id);
    details_.try_emplace(connection.id);
  }
  for (const auto& [index, ids] : by_loop) {
    Loop& home = node.loops.at(index);
    visit_in_batches(home, ids, [&](ConnectionId id) {
      ClientDetails& details = details_[id];
      Connection* connection = connections_of(home).find(id);
      if (connection != nullptr && connection->is_open()) connection->describe(&details);
      return 1 + (details.stomp ? details.stomp->subscriptions.size() : 0);
    });
  }
}

const ClientDetails& DescribedClients::of(const ConnectionState& connection) const {
  static const ClientDetails kNone{};
  const auto at = details_.find(connection.id);
  return at == details_.end() ? kNone : at->second;
}

void DescribedClients::write(JsonWriter& out, const ConnectionState& connection) const {
  const ClientDetails& it = of(connection);
  if (it.mqtt) out.object("mqtt", [&] { write_mqtt_details(out, *it.mqtt, connection); });
  if (it.stomp) out.object("stomp", [&] { write_stomp_details(out, *it.stomp, connection); });
}

}  // namespace leveret::server
