#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "config/settings.h"

namespace leveret::config {

// A combination of protocol and transport that a client listener can have.
struct ListenerKind {
  ListenerProtocol protocol;
  bool websocket;
  std::uint16_t port;       // the default
  std::uint16_t tls_port;   // the default with TLS
  std::string_view plugin;  // RabbitMQ's plugin for it; empty: there is none

  constexpr bool has(const Listener& listener) const {
    return listener.protocol == protocol && listener.websocket == websocket;
  }
};

inline constexpr auto kListenerKinds = std::to_array<ListenerKind>({
    {ListenerProtocol::kAmqp, false, 5672, 5671, ""},
    {ListenerProtocol::kMqtt, false, 1883, 8883, "rabbitmq_mqtt"},
    {ListenerProtocol::kStomp, false, 61613, 61614, "rabbitmq_stomp"},
    {ListenerProtocol::kAmqp, true, 15678, 15677, ""},
    {ListenerProtocol::kMqtt, true, 15675, 15676, "rabbitmq_web_mqtt"},
    {ListenerProtocol::kStomp, true, 15674, 15673, "rabbitmq_web_stomp"},
});

// The values of the key `protocol`, in the order of ListenerProtocol.
inline constexpr auto kListenerProtocols =
    std::to_array<std::string_view>({"amqp", "mqtt", "stomp"});

inline const ListenerKind& kind_of(const Listener& listener) {
  for (const ListenerKind& kind : kListenerKinds) {
    if (kind.has(listener)) return kind;
  }
  return kListenerKinds.front();
}

// True if a listener other than those of plain AMQP serves `protocol`.
inline bool has_other_listener(const Settings& settings, ListenerProtocol protocol) {
  bool found = false;
  for (const Listener& listener : settings.other_listeners) found |= listener.protocol == protocol;
  return found;
}

}  // namespace leveret::config
