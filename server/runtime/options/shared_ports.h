#pragma once

#include "config/settings.h"

namespace leveret::server {

// Throws config::ConfigError if two services need the same port on the same address. It opens no
// socket and resolves no host name.
void refuse_shared_ports(const config::Settings& settings);

}  // namespace leveret::server
