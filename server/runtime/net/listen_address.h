#pragma once

#include <string>
#include <vector>

#include <boost/asio/ip/address.hpp>

namespace leveret::server {

// Resolves the address of a listener, with IPv4 addresses first. "*" means all addresses of both
// families. "localhost" and the empty text mean 127.0.0.1 and ::1, without asking a resolver. Any
// other name is resolved now. The result is never empty: a name that cannot be resolved throws
// std::runtime_error.
std::vector<boost::asio::ip::address> listen_addresses(const std::string& text);

}  // namespace leveret::server
