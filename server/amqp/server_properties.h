#pragma once

#include <string>

namespace leveret::server {

// Entries of the table that connection.start carries.
std::string server_properties();

// The release whose behaviour this broker follows, for programs that branch on it.
inline constexpr const char* kRabbitmqVersion = "3.10.8";

}  // namespace leveret::server
