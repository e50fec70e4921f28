#pragma once

#include <string>

#include "config/settings.h"

namespace leveret::server {

// Connects to the listener, speaks AMQP up to connection.start and closes. Empty if that went well,
// else the address and what did not. Of several addresses the first is asked, since a broker serves
// that in any case; a wildcard is asked on this host's own address.
std::string ping(const config::Listener& listener);

}  // namespace leveret::server
