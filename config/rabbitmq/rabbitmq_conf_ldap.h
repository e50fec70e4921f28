#pragma once

#include <string_view>

#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::config {

inline constexpr std::string_view kLdapApplication = "rabbitmq_auth_backend_ldap";

// How auth_backends lists the LDAP back end.
struct LdapEntry {
  const ConfSetting* setting = nullptr;  // null: it does not
  bool internal_permissions = false;
  bool is_cached = false;
};

// The keys auth_ldap.* and their counterparts in advanced.config, as a section auth.ldap. Records
// the names of the access queries in *origin. Throws ConfigError.
YamlNode convert_ldap(ConfSettings& conf, const LdapEntry& entry, LdapOrigin* origin);

}  // namespace leveret::config
