#pragma once

#include <string>
#include <string_view>
#include <vector>

// RabbitMQ's settings as Erlang terms. Leveret applies only load_definitions, cluster_nodes and
// the settings of LDAP. It finds the names of the others, so that it can refuse to start without
// one that restricts access.
namespace leveret::config {

struct ErlangSetting {
  std::string application;
  std::string key;
  bool is_empty_list = false;           // its value is []
  std::string definitions_path = {};    // of load_definitions; empty if it is not a plain string
  std::vector<std::string> nodes = {};  // of cluster_nodes

  bool operator==(const ErlangSetting&) const = default;
};

// The settings of an advanced.config or rabbitmq.config: [{application, [{key, value}]}]. Any text
// is accepted; a malformed one gives the settings that can be recognised.
std::vector<ErlangSetting> settings_of_erlang_file(std::string_view text);

// The settings on a command line of Erlang: -application key value.
std::vector<ErlangSetting> settings_of_erlang_arguments(std::string_view text);

// Whether the setting is about users, logins, TLS or listeners, and may allow less than the
// default.
bool may_restrict_access(const ErlangSetting& setting);
// The same for a setting that matters only while MQTT or STOMP is served.
bool may_restrict_other_protocols(const ErlangSetting& setting);
// Whether the setting says who anonymous clients of AMQP 1.0 are.
bool sets_anonymous_login(const ErlangSetting& setting);

}  // namespace leveret::config
