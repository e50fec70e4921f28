#pragma once

#include <cstdint>
#include <string>

namespace leveret::server {

// What a listener serves. The numbers are sent between cluster nodes, so new ones go at the end.
enum class Service : std::uint8_t {
  kAmqp,
  kManagement,
  kMetrics,
  kLocal,  // leveretctl; through a tunnel it has shown its key to the follower
  kMqtt,
  kStomp,
  kWebAmqp,
  kWebMqtt,
  kWebStomp,
};

// The names that RabbitMQ's tools expect for a messaging protocol.
struct ClientProtocol {
  const char* name;          // of a connection, in the API
  const char* metric_label;  // the value of the label `protocol`
};

inline constexpr ClientProtocol kAmqp091{"AMQP 0-9-1", "amqp091"};
inline constexpr ClientProtocol kAmqp10{"AMQP 1-0", "amqp10"};
inline constexpr ClientProtocol kMqtt31{"MQTT 3-1", "mqtt310"};
inline constexpr ClientProtocol kMqtt311{"MQTT 3-1-1", "mqtt311"};
inline constexpr ClientProtocol kMqtt5{"MQTT 5-0", "mqtt50"};
inline constexpr ClientProtocol kStomp10{"STOMP 1.0", "stomp"};
inline constexpr ClientProtocol kStomp11{"STOMP 1.1", "stomp"};
inline constexpr ClientProtocol kStomp12{"STOMP 1.2", "stomp"};

// The protocol of a listener, as the API and `rabbitmq-diagnostics listeners` name it.
inline std::string listener_protocol(Service service, bool tls) {
  switch (service) {
    case Service::kAmqp:
      return tls ? "amqp/ssl" : "amqp";
    case Service::kMqtt:
      return tls ? "mqtt/ssl" : "mqtt";
    case Service::kStomp:
      return tls ? "stomp/ssl" : "stomp";
    case Service::kWebAmqp:
      return tls ? "https/web-amqp" : "http/web-amqp";
    case Service::kWebMqtt:
      return tls ? "https/web-mqtt" : "http/web-mqtt";
    case Service::kWebStomp:
      return tls ? "https/web-stomp" : "http/web-stomp";
    case Service::kMetrics:
      return tls ? "https/prometheus" : "http/prometheus";
    case Service::kManagement:
    case Service::kLocal:
      break;
  }
  return tls ? "https" : "http";
}

}  // namespace leveret::server
