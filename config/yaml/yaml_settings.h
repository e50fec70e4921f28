#pragma once

#include "config/settings.h"
#include "config/yaml/yaml_reader.h"

namespace leveret::config::yaml_keys {

// Reads the top-level keys that configure the process. The other keys are Definitions. Throws
// ConfigError.
Settings read_settings(const YamlFields& top);

// Reads one listener or a list of them. Each is {address, port}, "ADDRESS:PORT", a port or an
// address. `port` is the default port. Unless that is the management or metrics port, a listener
// may also have `protocol` and `websocket`, which change the default. Throws ConfigError.
std::vector<Listener> read_listeners(const YamlValue& value, std::uint16_t port);

// yaml_protocols.cc
Amqp10Settings read_amqp10(const YamlValue& value);
void check_logins(const YamlFields& top, const Settings& settings);
void note_sections_without_listener(const YamlFields& top, const Settings& settings,
                                    std::vector<std::string>* notices);

// yaml_cluster.cc
ReplicationSettings read_replication(const YamlValue& value);
ClusterSettings read_cluster(const YamlValue& value);

// yaml_access.cc
TlsSettings read_tls(const YamlValue& value);
AuthSettings read_auth(const YamlValue& value);
// Resolves a path relative to the configuration file. Returns an empty text if the key is missing.
std::string path_from_config(const std::optional<YamlValue>& value);

// yaml_ldap.cc
LdapSettings read_ldap(const YamlValue& value);

}  // namespace leveret::config::yaml_keys
