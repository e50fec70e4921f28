#include "server/management/api/clients/connections.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <fmt/format.h>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/core/clients/connection.h"
#include "server/management/api/clients/client_details.h"
#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/rate_samples.h"
#include "server/management/diagnosis/queue_diagnosis.h"
#include "server/runtime/loop/call.h"

// Connections, channels and consumers.

namespace leveret::server {
namespace {

std::string channel_name(const ConnectionState& connection, const ChannelState& channel) {
  return fmt::format("{} ({})", connection.name, channel.number);
}

// Returns the connections that the path selects. A connection that the user may not see is left out
// of a list, and causes 401 if the path names it.
std::vector<ConnectionState> named_connections(Call& call) {
  if (const auto channel = call.part("channel"))
    call.parts["name"] = channel->substr(0, channel->rfind(" ("));
  if (call.part("user") && !call.sees_clients_of(call["user"]))
    throw ApiError::not_authorised("User not authorised to access object");
  std::vector<ConnectionState> all =
      call.part("name") ? connection_states(call.node, connections_named(call.node, call["name"]))
                        : connection_states(call.node);
  std::erase_if(all, [&](const ConnectionState& it) {
    return !selects(call, "vhost", it.vhost) || !selects(call, "name", it.name) ||
           !selects(call, "user", it.user);
  });
  if (call.part("name")) {
    require_found(!all.empty());
    if (!call.sees(all.front()))
      throw ApiError::not_authorised("User not authorised to access object");
  }
  std::erase_if(all, [&](const ConnectionState& it) { return !call.sees(it); });
  return all;
}

// The connections on one page of the list of all connections. Sets `size`.
std::vector<ConnectionState> page_of_connections(Call& call, ListSize* size) {
  const ListPaging paging(call);
  const bool reverse = call.asks("sort_reverse");
  std::vector<ConnectionId> ids;
  call_on(call.node.loops.control(), [&](Loop& loop) {
    const Connections::ByName& all = loop.part<Control>().connections.by_name();
    *size = {all.size(), all.size()};
    if (paging.first() >= all.size()) return;
    const std::size_t count = std::min(paging.size, all.size() - paging.first());
    auto at = iterator_at(all, reverse ? all.size() - paging.first() - count : paging.first());
    for (; ids.size() < count; ++at) ids.push_back(at->second);
  });
  std::vector<ConnectionState> connections = connection_states(call.node, std::move(ids));
  if (reverse) std::reverse(connections.begin(), connections.end());
  return connections;
}

QueueRows queues_consumed_by(const Call& call, const ConnectionState& connection,
                             const ChannelState& channel) {
  std::vector<ObjectName> names;
  names.reserve(channel.consumers.size());
  for (const ConsumerState& it : channel.consumers)
    names.push_back({connection.vhost, it.queue_name});
  return QueueRows::named(call.node, names);
}

void write_tls(JsonWriter& out, const TlsInfo* tls) {
  const auto fact = [tls](std::string TlsInfo::*member) {
    return tls == nullptr ? std::nullopt : std::optional(tls->*member);
  };
  out.field("ssl", tls != nullptr).field("ssl_protocol", fact(&TlsInfo::protocol));
  out.field("ssl_cipher", fact(&TlsInfo::cipher))
      .field("ssl_hash", nullptr)
      .field("ssl_key_exchange", nullptr);
  out.field("peer_cert_subject", fact(&TlsInfo::subject))
      .field("peer_cert_issuer", fact(&TlsInfo::issuer));
  out.field("peer_cert_validity", fact(&TlsInfo::validity));
}

void write_connection(JsonWriter& out, const Call& call, const ConnectionState& connection) {
  write_address(out, connection);
  if (!connection.client_name().empty()) out.field("user_provided_name", connection.client_name());
  out.field("user", connection.user).field("user_who_performed_action", connection.user);
  out.field("vhost", connection.vhost)
      .field("node", call.node.name)
      .field("state", connection.flow);
  out.field("type", connection.kind == ConnectionKind::kClient ? "network" : "direct");
  out.field("protocol", protocol_name(connection));
  if (std::string_view(connection.protocol.name) == kAmqp10.name)
    out.field("container_id", connection.container_id);
  out.field("auth_mechanism", connection.mechanism);
  out.field("host", connection.peer.own_host).field("port", connection.peer.own_port);
  out.field("channels", connection.channels.size()).field("channel_max", connection.channel_max);
  out.field("frame_max", connection.frame_max).field("timeout", connection.heartbeat_s);
  out.field("connected_at", call.history.wall_of(connection.created_at));
  out.field("client_properties", protocol::FieldTable(connection.client_properties));
  out.field("recv_cnt", connection.reads)
      .field("send_cnt", connection.writes)
      .field("send_pend", connection.output_bytes);
  write_tls(out, connection.peer.tls.get());
}

void write_connection_usage(JsonWriter& out, const ConnectionState& connection) {
  std::set<std::string> queues;
  std::set<std::string> exchanges;
  for (const ChannelState& channel : connection.channels) {
    for (const ConsumerState& consumer : channel.consumers) queues.insert(consumer.queue_name);
    exchanges.insert(channel.exchanges.begin(), channel.exchanges.end());
  }
  constexpr std::size_t kChannelsShown = 10;
  out.objects(
      "first_channels",
      std::span(connection.channels).first(std::min(kChannelsShown, connection.channels.size())),
      [&](const ChannelState& it) {
        out.field("number", it.number)
            .field("consumers", it.consumers.size())
            .field("unacked", it.counts[Count::kUnacked]);
      });
  out.field("consumes", std::vector(queues.begin(), queues.end()))
      .field("publishes_to", std::vector(exchanges.begin(), exchanges.end()));
}

HttpResponse list_connections(Call& call) {
  const std::string protocol = call.query("protocol");
  if (!has_word(std::array{"", "amqp", "amqp10", "mqtt", "stomp"}, protocol))
    throw std::invalid_argument("the parameter protocol must be amqp, amqp10, mqtt or stomp");
  const bool by_name = asks_page_by_name(call) && call.parts.empty() && protocol.empty() &&
                       call.query("name").empty() && call.has(Role::kMonitoring);
  ListSize size;
  std::vector<ConnectionState> connections =
      by_name ? page_of_connections(call, &size) : named_connections(call);
  std::erase_if(connections, [&protocol](const ConnectionState& it) {
    return !std::string_view(it.protocol.metric_label).starts_with(protocol);
  });
  DescribedClients details;
  if (!protocol.empty() || call.part("name")) details = DescribedClients(call.node, connections);
  const Rates rates(call);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const ConnectionState& connection : connections) {
    const auto write = [&](JsonWriter& out) {
      write_connection(out, call, connection);
      details.write(out, connection);
      rates.bytes(out, call.history.of(connection));
      if (call.asks("explain")) write_connection_usage(out, connection);
    };
    list.add(write, call.asks("explain") ? fmt::format("{} {} {}", connection.shown_name(),
                                                       connection.user, connection.name)
                                         : connection.name);
  }
  return by_name ? list.answer_page(size) : list.answer(call.parts.contains("name"));
}

HttpResponse list_stomp_subscriptions(Call& call) {
  const std::vector<ConnectionState> connections = named_connections(call);
  const DescribedClients details(call.node, connections);
  const std::optional<StompDetails>& stomp = details.of(connections.front()).stomp;
  Listing list(call, Listing::Pages::kOnRequest);
  if (!stomp) return list.answer();
  for (const StompDetails::Subscription& it : stomp->subscriptions) {
    const auto write = [&it](JsonWriter& out) {
      out.field("id", it.id).field("destination", it.destination).field("queue", it.queue);
      out.field("ack", it.ack).field("prefetch_count", it.prefetch).field("selector", it.selector);
    };
    list.add(write, it.destination);
  }
  return list.answer();
}

HttpResponse list_amqp10_sessions(Call& call) {
  const std::vector<ConnectionState> connections = named_connections(call);
  const DescribedClients details(call.node, connections);
  const std::optional<Amqp10Details>& amqp10 = details.of(connections.front()).amqp10;
  Listing list(call, Listing::Pages::kOnRequest);
  if (!amqp10) return list.answer();
  for (const Amqp10Details::Session& it : amqp10->sessions) {
    list.add([&it](JsonWriter& out) { write_amqp10_session(out, it); }, fmt::to_string(it.channel));
  }
  return list.answer();
}

HttpResponse close_connections(Call& call) {
  std::set<ConnectionId> ids;
  if (!call.has(Role::kAdministrator) && !selects(call, "user", call.user.name))
    throw ApiError::not_authorised("Not administrator user");
  for (const ConnectionState& connection : named_connections(call)) {
    if (!call.has(Role::kAdministrator) && connection.user != call.user.name)
      throw ApiError::not_authorised("User not authorised to access object");
    ids.insert(connection.id);
  }
  std::string reason = value_or(call.request.query, "reason", call.request.header("x-reason"));
  if (reason.empty()) reason = "Closed via management plugin";
  close_connections_if(
      call.node, [&ids](const Connection& connection) { return ids.contains(connection.id()); },
      reason);
  return HttpResponse();
}

void write_channel(JsonWriter& out, const Call& call, const ConnectionState& connection,
                   const ChannelState& channel) {
  out.field("name", channel_name(connection, channel)).field("number", channel.number);
  out.field("user", connection.user).field("vhost", connection.vhost).field("node", call.node.name);
  out.field("state", "running").object("connection_details", [&] {
    write_address(out, connection);
  });
  out.field("consumer_count", channel.consumers.size()).field("prefetch_count", channel.prefetch);
  out.field("global_prefetch_count", channel.global_prefetch);
  out.field("messages_unacknowledged", channel.counts[Count::kUnacked])
      .field("oldest_unacknowledged_ms", channel.oldest_unacked_ms);
  out.field("messages_unconfirmed", channel.unconfirmed)
      .field("messages_uncommitted", channel.uncommitted);
  out.field("acks_uncommitted", channel.acks_uncommitted);
  out.field("confirm", channel.confirms).field("transactional", channel.transactional);
}

HttpResponse list_channels(Call& call) {
  const std::vector<ConnectionState> connections = named_connections(call);
  const bool one = call.parts.contains("channel");
  const Rates rates(call);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const ConnectionState& connection : connections) {
    for (const ChannelState& channel : connection.channels) {
      const auto write = [&](JsonWriter& out) {
        write_channel(out, call, connection, channel);
        const Trend trend = call.history.of(connection, channel);
        rates.message_stats(out, trend);
        write_idle(out, trend);
        if (!one) return;
        const QueueRows queues = queues_consumed_by(call, connection, channel);
        std::vector<ConsumerRow> consumers = consumer_rows(connections, queues);
        std::erase_if(consumers, [&](const ConsumerRow& row) { return row.channel != &channel; });
        out.objects("consumer_details", consumers,
                    [&](const auto& row) { write_consumer(out, call, row); });
        if (call.asks("explain"))
          out.field("publishes_to",
                    std::vector(channel.exchanges.begin(), channel.exchanges.end()));
        out.field("deliveries", kEmptyArray).field("publishes", kEmptyArray);
      };
      const std::string name = channel_name(connection, channel);
      if (selects(call, "channel", name)) list.add(write, name);
    }
  }
  return list.answer(one);
}

HttpResponse list_consumers(Call& call) {
  const std::vector<ConnectionState> connections = connection_states(call.node);
  const QueueRows queues(call.node, {call.part("vhost")});
  Listing list(call);
  for (const ConsumerRow& row : consumer_rows(connections, queues)) {
    if (call.sees(*row.connection))
      list.add([&call, row](JsonWriter& out) { write_consumer(out, call, row); },
               row.queue->name() + " " + row.consumer->tag);
  }
  return list.answer();
}

}  // namespace

void close_connections_if(BrokerContext& node, const std::function<bool(const Connection&)>& which,
                          const std::string& reason) {
  const protocol::AmqpError error =
      protocol::make_error(protocol::ReplyCode::kConnectionForced, reason);
  // A connection moves to another loop at most twice, so one of three rounds finds it.
  constexpr int kRounds = 3;
  for (int i = 0; i < kRounds * node.loops.count(); ++i) {
    call_on(node.loops.at(static_cast<std::uint16_t>(i % node.loops.count())), [&](Loop& loop) {
      connections_of(loop).close_if(which, error);
      loop.flush_outboxes();
    });
  }
}

std::string protocol_name(const ConnectionState& connection) {
  return std::string(connection.peer.websocket ? "Web " : "").append(connection.protocol.name);
}

void write_address(JsonWriter& out, const ConnectionState& connection) {
  out.field("name", connection.name)
      .field("peer_host", connection.peer.host)
      .field("peer_port", connection.peer.port);
}

void write_consumer(JsonWriter& out, const Call& call, const ConsumerRow& row) {
  const ConsumerState& consumer = *row.consumer;
  const ConnectionState& connection = *row.connection;
  out.field("consumer_tag", consumer.tag)
      .field("arguments", protocol::FieldTable(consumer.arguments));
  out.object("queue",
             [&] { out.field("name", row.queue->name()).field("vhost", connection.vhost); });
  out.field("ack_required", !consumer.terms.no_ack).field("exclusive", consumer.terms.exclusive);
  out.field("active", row.is_active())
      .field("activity_status", !row.is_active()              ? "waiting"
                                : row.queue->state.active_tag ? "single_active"
                                                              : "up");
  if (const auto& stream = row.queue->state.stream; stream && row.is_active())
    out.field("offset", stream->places.at(consumer.id))
        .field("offset_lag", stream->lag_of(stream->places.at(consumer.id)));
  out.field("prefetch_count", consumer.terms.prefetch)
      .field("consumer_timeout", consumer.ack_timeout_ms);
  out.field("messages_unacknowledged", row.unacked());
  if (const auto credit = row.credit()) out.field("credit", *credit);
  if (call.asks("explain")) out.field("ack_time_ms", ack_time_ms(row, call.history));
  out.object("channel_details", [&] {
    out.field("name", channel_name(connection, *row.channel)).field("number", row.channel->number);
    out.field("connection_name", connection.name)
        .field("user_provided_name", connection.shown_name());
    out.field("node", call.node.name).field("user", connection.user);
    out.field("peer_host", connection.peer.host).field("peer_port", connection.peer.port);
  });
}

Endpoints connection_endpoints() {
  using enum Role;
  return {
      {"GET", "connections/:name?", kManagement, list_connections},
      {"GET", "connections/username/:user", kManagement, list_connections},
      {"GET", "vhosts/:vhost/connections", kManagement, list_connections},
      {"DELETE", "connections/:name", kManagement, close_connections},
      {"DELETE", "connections/username/:user", kManagement, close_connections},
      {"DELETE", "vhosts/:vhost/connections", kAdministrator, close_connections},
      {"GET", "channels/:channel?", kManagement, list_channels},
      {"GET", "connections/:name/channels", kManagement, list_channels},
      {"GET", "vhosts/:vhost/channels", kManagement, list_channels},
      {"GET", "connections/:name/sessions", kManagement, list_amqp10_sessions},
      {"GET", "connections/:name/stomp-subscriptions", kManagement, list_stomp_subscriptions},
      {"GET", "consumers/:vhost?", kManagement, list_consumers, kManagement},
  };
}

}  // namespace leveret::server
