#include "config/rabbitmq/enabled_plugins.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include "config/listener_kinds.h"
#include "config/plugins.h"
#include "config/rabbitmq/rabbitmq_conf.h"
#include "config/yaml/yaml_text.h"
#include "protocol/base/words.h"

namespace leveret::config {
namespace {

// Reads an Erlang list of atoms, or names with commas between them.
std::vector<std::string> parse_plugin_names(const std::string& text) {
  std::vector<std::string> names;
  for (const std::string& line : split_words(text, "\n")) {
    for (std::string& name : split_words(split_at(line, '%').first, "[],.'\" \t\r"))
      names.push_back(std::move(name));
  }
  return names;
}

}  // namespace

bool EnabledPlugins::enables(std::string_view plugin) const {
  return names && std::any_of(names->begin(), names->end(), [plugin](const std::string& name) {
           return name == "ALL" || name == plugin || plugin_required_by(name) == plugin;
         });
}

std::string usual_rabbitmq_conf() {
  const std::string named = named_rabbitmq_conf();
  return named.empty() ? kUsualRabbitmqConf : named;
}

EnabledPlugins read_enabled_plugins(const std::string& main_file) {
  const char* listed = std::getenv(EnabledPlugins::kVariable);
  if (listed != nullptr && *listed != '\0')
    return {EnabledPlugins::kVariable, parse_plugin_names(listed)};
  EnabledPlugins result;
  const char* named = std::getenv("RABBITMQ_ENABLED_PLUGINS_FILE");
  if (named != nullptr && *named != '\0') {
    result.source = named;
  } else if (!main_file.empty()) {
    result.source = std::filesystem::path(main_file).parent_path() / "enabled_plugins";
  }
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(result.source, ignored)) return result;
  const std::string text = read_text_file(result.source);
  result.names = parse_plugin_names(text);
  const auto switches_nothing = [](const std::string& name) {
    return has_word(kBuiltInPlugins, name) || is_dispensable_plugin(name);
  };
  if (text.starts_with(EnabledPlugins::kRecordHeading) &&
      std::ranges::all_of(*result.names, switches_nothing))
    result.recorded.swap(result.names);
  return result;
}

bool is_optional_plugin(std::string_view name) {
  if (name == kEventExchangePlugin) return true;
  return !name.empty() && std::any_of(kListenerKinds.begin(), kListenerKinds.end(),
                                      [name](const auto& kind) { return kind.plugin == name; });
}

bool is_dispensable_plugin(std::string_view name) {
  constexpr std::array kNames{"rabbitmq_aws",
                              "rabbitmq_peer_discovery_aws",
                              "rabbitmq_peer_discovery_common",
                              "rabbitmq_peer_discovery_consul",
                              "rabbitmq_peer_discovery_etcd",
                              "rabbitmq_peer_discovery_k8s",
                              "rabbitmq_shovel_prometheus",
                              "rabbitmq_stream_management",
                              "rabbitmq_top",
                              "rabbitmq_tracing",
                              "rabbitmq_web_mqtt_examples",
                              "rabbitmq_web_stomp_examples"};
  return has_word(kNames, name);
}

std::string_view plugin_required_by(std::string_view name) {
  if (name == "rabbitmq_web_mqtt") return "rabbitmq_mqtt";
  return name == "rabbitmq_web_stomp" ? "rabbitmq_stomp" : "";
}

}  // namespace leveret::config
