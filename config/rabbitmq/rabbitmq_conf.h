#pragma once

#include <deque>
#include <set>
#include <string>
#include <vector>

#include "config/model/vhost_defaults.h"
#include "config/settings.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_tree.h"

namespace leveret::config {

// Whether the text, as decode_yaml() gives it, is a rabbitmq.conf: lines with KEY = VALUE, or only
// comments in a file whose name ends with .conf.
bool is_rabbitmq_conf(const std::string& text, const std::string& name);

// A rabbitmq.conf in the form of Leveret's own configuration.
struct RabbitmqConf {
  YamlNode root;  // without the default user
  // The sections users, vhosts and permissions for the default_* keys. kNull: the file has none.
  YamlNode default_user;
  bool has_default_password = false;
  bool loads_definitions = false;
  std::vector<std::string> variables;      // the environment variables that had an effect
  std::vector<Listener> plugin_listeners;  // see Configuration
  // These have no key in YAML.
  VhostDefaults vhost_defaults;
  std::string cluster_name;
  std::string metrics_path;
  bool lists_anonymous = false;  // in auth_mechanisms
  LdapOrigin ldap;
  YamlNode pending_ldap;  // the section for LdapOrigin::pending
};

// Reads the drop-ins too. *notices gets a line for each key that has no effect. Throws ConfigError
// for a line or value that is not understood, and for a key that may restrict access and cannot be
// honoured. Places point into *files.
RabbitmqConf parse_rabbitmq_conf(const std::string& text, const std::string& name,
                                 std::deque<std::string>* files, std::vector<std::string>* notices);

// The file that RABBITMQ_CONFIG_FILE names, with its extension. Empty: the variable is not set.
std::string named_rabbitmq_conf();

// Returns the drop-in files of a main file: those that RABBITMQ_CONFIG_FILES names, or else
// conf.d/*.conf. The main file need not exist, but must be called rabbitmq.conf or be
// named_rabbitmq_conf(). Throws ConfigError for a directory that cannot be read.
std::set<std::string> rabbitmq_drop_ins(const std::string& name);

// Whether the main file need not exist, because there are drop-ins, or Erlang settings that name
// definitions. Throws ConfigError.
bool has_settings_elsewhere(const std::string& name);

}  // namespace leveret::config
