#pragma once

#include "server/runtime/options/options.h"

namespace leveret::server {

bool serves_other_hosts(const config::Listener& listener);

// Appends a notice for each thing that the settings open to other hosts as a side effect.
// REQUIRES: the options have been applied to the configuration.
void warn_about_exposure(const Options& options, config::Configuration* configuration);

}  // namespace leveret::server
