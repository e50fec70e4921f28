#pragma once

#include <string>

#include "config/settings.h"

namespace leveret {

// The RabbitMQ release whose behaviour this broker follows, for programs that branch on it.
inline constexpr const char* kRabbitmqVersion = "3.10.8";

// kRabbitmqVersion, unless the configuration names another.
inline std::string reported_version(const config::Compatibility& compatibility) {
  return compatibility.rabbitmq_version.empty() ? kRabbitmqVersion : compatibility.rabbitmq_version;
}

// For the HTTP API. NServiceBus refuses RabbitMQ 4's delivery limit from a broker of version 3.
inline std::string api_version(const config::Compatibility& compatibility) {
  const bool follows_queues =
      compatibility.rabbitmq_version.empty() && compatibility.rabbitmq4_quorum_queues;
  return follows_queues ? "4.2.0" : reported_version(compatibility);
}

}  // namespace leveret
