#pragma once

#include <string>
#include <string_view>

#include "config/settings.h"

namespace leveret::server {

// The release whose behaviour this broker follows, for programs that branch on it.
inline constexpr const char* kRabbitmqVersion = "3.10.8";

// kRabbitmqVersion, unless the configuration names another.
std::string reported_version(const config::Compatibility& compatibility);

// Entries of the table that connection.start carries.
std::string server_properties(std::string_view cluster_name, std::string_view rabbitmq_version);

}  // namespace leveret::server
