#pragma once

#include <cstdint>

namespace leveret::server {

// What a route that is remembered was found under: it holds only while both are in force.
struct RouteVersions {
  std::uint64_t routes = 0;  // of the vhost's snapshot
  std::uint64_t access = 0;  // of what the user may do there

  bool operator==(const RouteVersions&) const = default;
};

}  // namespace leveret::server
