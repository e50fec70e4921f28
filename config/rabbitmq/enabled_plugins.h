#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

// RabbitMQ's list of enabled plugins. In Leveret, it switches MQTT, STOMP and the event exchange.

namespace leveret::config {

struct EnabledPlugins {
  static constexpr const char* kVariable = "RABBITMQ_ENABLED_PLUGINS";
  // A list closes the listeners of the plugins that it leaves out. A file with this first line does
  // not, for as long as it names only plugins that switch nothing.
  static constexpr std::string_view kRecordHeading =
      "% The configuration decides about MQTT, STOMP and events until one of them is listed.\n";

  // True if the list names the plugin, or one that depends on it.
  bool enables(std::string_view plugin) const;

  std::string source;  // the file's path, or kVariable
  // Null: there is neither the variable nor the file, or the file is only a record.
  std::optional<std::vector<std::string>> names;
  std::optional<std::vector<std::string>> recorded = {};  // the names of such a record
};

inline constexpr const char* kUsualRabbitmqConf = "/etc/rabbitmq/rabbitmq.conf";

// The rabbitmq.conf of a container: the one that RABBITMQ_CONFIG_FILE names, or the usual one.
std::string usual_rabbitmq_conf();

// Reads the variable, or else the file that RABBITMQ_ENABLED_PLUGINS_FILE names, or else the file
// enabled_plugins beside `main_file`, which may be empty. Throws ConfigError if a file exists and
// cannot be read.
EnabledPlugins read_enabled_plugins(const std::string& main_file);

inline constexpr std::string_view kEventExchangePlugin = "rabbitmq_event_exchange";

// True for the plugins of MQTT, STOMP and the event exchange, which are off unless enabled.
bool is_optional_plugin(std::string_view name);

// True for the plugins of RabbitMQ that Leveret lacks, but that no client depends on.
bool is_dispensable_plugin(std::string_view name);

// The plugin that `name` depends on and so enables too. Empty: there is none.
std::string_view plugin_required_by(std::string_view name);

}  // namespace leveret::config
