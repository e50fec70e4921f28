#pragma once

#include "config/settings.h"
#include "config/yaml/yaml_reader.h"

namespace leveret::config {

// The keys of the top level that describe the process (the others are Definitions). Throws
// ConfigError.
Settings read_settings(const YamlFields& top);

// A list of {address, port}, "ADDRESS:PORT", ports or addresses, or one of them. Throws
// ConfigError.
// `port`: of those that name none.
std::vector<Listener> read_listeners(const YamlValue& value, std::uint16_t port);

// yaml_cluster.cc
ReplicationSettings read_replication(const YamlValue& value);
ClusterSettings read_cluster(const YamlValue& value);

// yaml_access.cc
TlsSettings read_tls(const YamlValue& value);
AuthSettings read_auth(const YamlValue& value);

}  // namespace leveret::config
