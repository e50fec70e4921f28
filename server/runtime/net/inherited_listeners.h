#pragma once

#include <boost/asio/ip/tcp.hpp>

namespace leveret::server {

// Listening sockets that the process has kept open while it executed itself again. Clients wait in
// their backlog meanwhile. Any thread.

// The environment variable with their descriptors, separated by commas.
inline constexpr const char* kListenersVariable = "LEVERET_INHERITED_LISTENERS";

// Returns the descriptor that listens there, which the caller then owns, or -1.
int take_inherited_listener(const boost::asio::ip::tcp::endpoint& endpoint);
// Whether there are any that nobody has taken.
bool has_inherited_listeners();
// Closes those that nobody has taken.
void close_inherited_listeners();

}  // namespace leveret::server
