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

}  // namespace leveret
