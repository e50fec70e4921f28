#pragma once

#include <string>

#include "config/yaml/yaml_loader.h"

// In a container, a listener without an address listens on all addresses. Earlier releases used the
// loopback addresses, and an upgrade must not open a port. So a marker file identifies the data
// directories that have the new default. It is a file because a cluster node opens its ports before
// it can read the definitions.
namespace leveret::server {

inline constexpr const char* kOpenListenersMarker = "OPEN_LISTENERS";

// True if the directory has the marker, or no data yet.
bool opens_container_listeners(const std::string& data_dir);
// Throws std::runtime_error.
void mark_open_listeners(const std::string& data_dir);
// After a restore: writes the marker if the broker of the backup had it.
void restore_listeners_marker(const std::string& data_dir);

// Opens the listeners that have no address. If `opens` is false, it adds a finding about them.
void place_container_listeners(bool opens, config::Configuration* configuration);

}  // namespace leveret::server
