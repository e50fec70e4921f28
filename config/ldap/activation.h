#pragma once

#include "config/yaml/yaml_loader.h"

// Keeps the LDAP back end of a rabbitmq.conf off where it would open access that nobody has asked
// for: after an upgrade from a release that ignored it, and when its queries have disappeared.
namespace leveret::config {

// The ConfigurationFinding::trouble for a back end that stays off.
inline constexpr const char* kLdapOff = "ldap_off";

// Moves fresh->ldap.pending into the settings or reports why not, and updates fresh->applied.
// `last` is null for a new data directory. With `may_refuse`, a mistake in the file throws
// ConfigError instead of turning the back end off.
void activate_ldap(const Configuration* last, bool may_refuse, Configuration* fresh);

// Removes the back end from the settings, with a finding. `reason` is a sentence.
void turn_ldap_off(const std::string& reason, Configuration* configuration);

}  // namespace leveret::config
