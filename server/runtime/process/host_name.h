#pragma once

#include <array>
#include <climits>
#include <string>
#include <unistd.h>

namespace leveret::server {

// The name of this host without its domain.
inline std::string short_host_name() {
  std::array<char, HOST_NAME_MAX + 1> host{};
  ::gethostname(host.data(), HOST_NAME_MAX);
  const std::string name = host.data();
  return name.substr(0, name.find('.'));
}

}  // namespace leveret::server
