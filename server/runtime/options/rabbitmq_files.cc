#include "server/runtime/options/rabbitmq_files.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string_view>
#include <vector>

#include "config/plugins.h"
#include "config/rabbitmq/enabled_plugins.h"
#include "config/rabbitmq/erlang_sources.h"
#include "config/rabbitmq/rabbitmq_conf.h"
#include "config/rabbitmq/rabbitmq_conf_ldap.h"
#include "config/yaml/yaml_text.h"
#include "protocol/base/words.h"
#include "server/runtime/options/environment.h"

namespace leveret::server {
namespace {

std::string variable_or(const char* name, const std::string& otherwise) {
  const char* value = std::getenv(name);
  return value == nullptr || *value == '\0' ? otherwise : value;
}

std::string beside_file(const std::string& file, const char* name) {
  return std::filesystem::path(file).parent_path() / name;
}

// Empty: there is no such file. One that cannot be read throws.
std::optional<std::string> text_if_present(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return std::nullopt;
  return config::read_text_file(path);
}

[[noreturn]] void refuse_ignored_setting(const std::string& source, const std::string& setting) {
  throw EnvironmentError(source + " sets " + setting +
                         ". Leveret does not apply settings from there, and ignoring this one "
                         "could allow more access. Move it to rabbitmq.conf or leveret.yaml.");
}

bool has_ldap(const config::Configuration& configuration) {
  return configuration.settings.auth.ldap || configuration.ldap.is_pending;
}

// Only files are read for LDAP. Without a query that stands elsewhere, its default would apply.
void refuse_ldap_argument(const std::string& source, const config::ErlangSetting& setting,
                          config::Configuration* configuration) {
  if (configuration->settings.auth.ldap)
    refuse_ignored_setting(source, setting.key + " of " + setting.application);
  if (configuration->ldap.is_pending)
    configuration->ldap.error = source + " sets " + setting.key + ". Move it to rabbitmq.conf";
}

void refuse_restrictions(const std::string& source,
                         const std::vector<config::ErlangSetting>& settings,
                         config::Configuration* configuration) {
  const bool serves_others = !configuration->settings.other_listeners.empty();
  for (const config::ErlangSetting& setting : settings) {
    if (config::may_restrict_access(setting) ||
        (serves_others && config::may_restrict_other_protocols(setting)))
      refuse_ignored_setting(source, setting.key + " of " + setting.application);
    if (setting.application == config::kLdapApplication)
      refuse_ldap_argument(source, setting, configuration);
    // Earlier releases have started with such a setting, so it must not stop an upgrade.
    if (config::sets_anonymous_login(setting)) {
      configuration->settings.amqp10.anonymous.allowed = false;
      configuration->notices.push_back(
          source + " sets " + setting.key +
          ", which is not read from there, so AMQP 1.0 allows no anonymous login");
    }
  }
}

void check_erlang_sources(const std::string& main_file, config::Configuration* configuration) {
  const auto loaded = config::find_erlang_definitions(main_file);
  for (config::ErlangSource& source : config::read_erlang_sources(main_file)) {
    const auto is_of_ldap = [&](const config::ErlangSetting& it) {
      return source.is_file && has_ldap(*configuration) &&
             it.application == config::kLdapApplication;
    };
    std::string applied = std::erase_if(source.settings, is_of_ldap) > 0 ? " apart from LDAP" : "";
    std::erase_if(source.settings, [&](const config::ErlangSetting& it) {
      const bool applies = !it.nodes.empty() || (configuration->from_rabbitmq_conf && loaded &&
                                                 it.definitions_path == loaded->path);
      if (applies) applied += (applied.empty() ? " apart from " : " and ") + it.key;
      return applies;
    });
    refuse_restrictions(source.name, source.settings, configuration);
    if (source.settings.empty() || (!source.is_file && applied.empty())) continue;
    configuration->notices.push_back(source.name + " has no effect" + applied +
                                     ": move its settings to rabbitmq.conf");
  }
}

// A shell script that sets RabbitMQ's variables, with or without their prefix.
void check_environment_file(const std::string& path, config::Configuration* configuration) {
  constexpr auto kRestricting =
      std::to_array<std::string_view>({"NODE_IP_ADDRESS", "CONFIG_FILE", "CONFIG_FILES",
                                       "ADVANCED_CONFIG_FILE", "DEFAULT_USER", "DEFAULT_PASS"});
  bool sets_any = false;
  for (const std::string& line : split_words(text_if_present(path).value_or(""), "\r\n")) {
    const auto [left, value] = split_at(split_at(line, '#').first, '=');
    const std::vector<std::string> words = split_words(left, " \t");
    if (words.empty() || value.empty()) continue;
    sets_any = true;
    std::string_view name = words.back();
    if (name.starts_with("RABBITMQ_")) name = split_at(name, '_').second;
    if (has_word(kRestricting, name)) refuse_ignored_setting(path, words.back());
    if (name.ends_with("_ARGS")) {
      const bool quoted = value.starts_with('"') || value.starts_with('\'');
      refuse_restrictions(path, config::settings_of_erlang_arguments(value.substr(quoted ? 1 : 0)),
                          configuration);
    }
  }
  if (sets_any)
    configuration->notices.push_back(path + " has no effect: set its variables in the environment");
}

}  // namespace

void check_rabbitmq_files(const std::string& main_file, config::Configuration* configuration) {
  check_erlang_sources(main_file, configuration);
  check_environment_file(
      variable_or("RABBITMQ_CONF_ENV_FILE", beside_file(main_file, "rabbitmq-env.conf")),
      configuration);
}

void follow_erlang_loopback_users(config::Configuration* configuration) {
  const auto file = config::read_old_format_file(config::named_rabbitmq_conf());
  const config::ErlangSetting nobody{"rabbit", "loopback_users", /*is_empty_list=*/true};
  if (configuration->loopback_users_configured || std::ranges::count(file.settings, nobody) == 0)
    return;
  configuration->settings.loopback_users.clear();
  configuration->notices.push_back(
      "of " + file.name + ", {loopback_users, []} applies: guest can connect from other hosts");
}

void check_enabled_plugins(const config::EnabledPlugins& plugins, const std::string& main_file,
                           config::Configuration* configuration) {
  if (!plugins.names) return;
  const std::string& source = plugins.source;
  const std::vector<std::string>& names = *plugins.names;
  const auto note = [&](const std::string& message) {
    configuration->notices.push_back(source + message);
  };
  for (const std::string& name : names) {
    if (name == "rabbitmq_trust_store" && !main_file.empty()) {
      throw EnvironmentError(
          source +
          " enables rabbitmq_trust_store, which Leveret does not have. Put the "
          "issuers' certificates in ssl_options.cacertfile, and remove the plugin.");
    }
    if (name != "ALL" && !has_word(config::kBuiltInPlugins, name) &&
        !config::is_optional_plugin(name))
      note(": Leveret has no " + name + ", so this entry has no effect");
  }
  if (main_file.empty() || has_word(names, "ALL")) return;
  const config::Settings& settings = configuration->settings;
  if (settings.management.enabled && !has_word(names, "rabbitmq_management")) {
    note(
        " does not list rabbitmq_management, but the management port is open. Limit it with "
        "management.tcp.ip, or close it with management.tcp.listener = none.");
  }
  if (settings.metrics.enabled && !has_word(names, "rabbitmq_prometheus")) {
    note(
        " does not list rabbitmq_prometheus, but the metrics port is open. Limit it with "
        "prometheus.tcp.ip, or close it with prometheus.tcp.listener = none.");
  }
}

}  // namespace leveret::server
