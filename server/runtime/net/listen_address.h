#pragma once

#include <string>
#include <vector>

#include <boost/asio/ip/address.hpp>

namespace leveret::server {

// The addresses that a listener's text stands for, IPv4 first: an address itself, "*" all addresses
// of both families, "localhost" 127.0.0.1 and ::1 whatever a resolver says, any other name what it
// resolves to now. Empty, which is the default, as localhost. Never returns none; throws
// std::runtime_error that names the host when it cannot be resolved.
std::vector<boost::asio::ip::address> listen_addresses(const std::string& text);

}  // namespace leveret::server
