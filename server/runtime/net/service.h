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
};

// The names that RabbitMQ's tools expect for a messaging protocol.
struct ClientProtocol {
  const char* name;          // of a connection, in the API
  const char* metric_label;  // the value of the label `protocol`
};

inline constexpr ClientProtocol kAmqp091{"AMQP 0-9-1", "amqp091"};

// The protocol of a listener, as the API and `rabbitmq-diagnostics listeners` name it.
inline std::string listener_protocol(Service service, bool tls) {
  switch (service) {
    case Service::kAmqp:
      return tls ? "amqp/ssl" : "amqp";
    case Service::kMetrics:
      return tls ? "https/prometheus" : "http/prometheus";
    case Service::kManagement:
    case Service::kLocal:
      break;
  }
  return tls ? "https" : "http";
}

}  // namespace leveret::server
