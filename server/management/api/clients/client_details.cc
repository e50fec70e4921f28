#include "server/management/api/clients/client_details.h"

#include <cstddef>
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

void write_amqp10_link(JsonWriter& out, const Amqp10Details::Link& link) {
  out.field("handle", link.handle).field("link_name", link.name);
  out.field("delivery_count", link.delivery_count).field("credit", link.credit);
  if (link.max_message_size == 0) {
    out.field("max_message_size", "unlimited");
  } else {
    out.field("max_message_size", link.max_message_size);
  }
}

std::size_t described_rows(const ClientDetails& details) {
  std::size_t rows = details.stomp ? details.stomp->subscriptions.size() : 0;
  if (!details.amqp10) return rows;
  for (const Amqp10Details::Session& it : details.amqp10->sessions)
    rows += 1 + it.incoming.size() + it.outgoing.size();
  return rows;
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
      return 1 + described_rows(details);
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

void write_amqp10_session(JsonWriter& out, const Amqp10Details::Session& session) {
  out.field("channel_number", session.channel).field("handle_max", session.handle_max);
  out.field("next_incoming_id", session.next_incoming_id)
      .field("incoming_window", session.incoming_window)
      .field("next_outgoing_id", session.next_outgoing_id)
      .field("remote_incoming_window", session.remote_incoming_window)
      .field("remote_outgoing_window", session.remote_outgoing_window)
      .field("outgoing_unsettled_deliveries", session.outgoing_unsettled);
  out.objects("incoming_links", session.incoming, [&](const Amqp10Details::IncomingLink& link) {
    write_amqp10_link(out, link);
    out.field("target_address", link.address).field("snd_settle_mode", link.settle_mode);
    out.field("unconfirmed_messages", link.unconfirmed);
  });
  out.objects("outgoing_links", session.outgoing, [&](const Amqp10Details::OutgoingLink& link) {
    write_amqp10_link(out, link);
    out.field("source_address", link.address).field("queue_name", link.queue);
    out.field("send_settled", link.sends_settled);
    out.objects("filter", link.filters, [&](const Amqp10Details::Filter& it) {
      out.field("name", it.name).field("descriptor", it.descriptor).field("value", it.value);
    });
  });
}

}  // namespace leveret::server
