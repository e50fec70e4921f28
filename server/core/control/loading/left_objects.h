#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/control/control.h"

// Finds what has left the configuration file and still exists. For the control loop.

namespace leveret::server {

struct LeftObject {
  // "vhost", "queue" or "exchange". A binding counts as a part of its source exchange.
  std::string_view kind;
  std::string vhost, name;
  std::string object;                             // a result of describe_definition()
  std::optional<exchange::Binding> binding = {};  // It stays because a client has declared it too.
};

std::vector<LeftObject> find_left_objects(const Control& control, const config::Definitions& file);
// False once it has been deleted, even if a client has declared the same again.
bool still_exists(const Control& control, const LeftObject& left);

}  // namespace leveret::server
