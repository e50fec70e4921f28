#pragma once

#include <string>

#include "server/tools/config_check/configured_routes.h"

namespace leveret::server {

// Runs the tests of a YAML file, and prints each failure and a summary. Returns whether all have
// passed. Throws ConfigError if the file is invalid or has no test.
bool run_route_tests(ConfiguredRoutes& routes, const std::string& file);

}  // namespace leveret::server
