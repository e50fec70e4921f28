#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/tools/ctl/invocation.h"

// What rabbitmq-plugins asks of a broker that runs on this host.
namespace leveret::ctl {

struct RunningPlugins {
  std::string configuration_file;  // empty: it has none
  std::vector<std::string> names;  // the optional plugins whose features are on
};

// Empty: no broker answers, or --url names one, whose files are out of reach.
std::optional<RunningPlugins> ask_running_plugins(const Invocation& call);

// Has the broker reload its configuration, unless that would change more than listeners. Returns
// why it did not, or an empty text. Throws Failure.
std::string reload_plugins(const Invocation& call);

}  // namespace leveret::ctl
