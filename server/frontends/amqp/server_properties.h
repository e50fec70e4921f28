#pragma once

#include <string>
#include <string_view>

namespace leveret::server {

// Entries of the table that connection.start carries.
std::string server_properties(std::string_view cluster_name, std::string_view rabbitmq_version);

}  // namespace leveret::server
