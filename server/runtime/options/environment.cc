#include "server/runtime/options/environment.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>

#include "config/model/password.h"
#include "config/yaml/setting_warnings.h"
#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_users.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"

namespace leveret::server {
namespace {

constexpr std::array<const char*, 2> kPrefixes = {"LEVERET_DEFAULT_", "RABBITMQ_DEFAULT_"};
constexpr std::array<const char*, 3> kDefaults = {"USER", "PASS", "VHOST"};

constexpr const char* kTls = "set `tls` and a listener with `tls: true` in the configuration";
constexpr const char* kManagementTls =
    "set `management.tls` and `management.listeners` in the configuration";
constexpr const char* kListeners = "set `listeners` in the configuration";
constexpr const char* kOwnFile = "give the configuration with --config or LEVERET_CONFIG_FILE";
constexpr const char* kLogging = "set `logging` in the configuration";

// Variables that mean something to RabbitMQ or to its container image, and what to do about them
// here. Those of clusters are not among them: a single broker loses nothing without them.
constexpr std::pair<const char*, const char*> kWithoutEffect[] = {
    {"RABBITMQ_VM_MEMORY_HIGH_WATERMARK", "set `limits.memory_watermark` in the configuration"},
    {"RABBITMQ_SSL_CACERTFILE", kTls},
    {"RABBITMQ_SSL_CERTFILE", kTls},
    {"RABBITMQ_SSL_DEPTH", kTls},
    {"RABBITMQ_SSL_FAIL_IF_NO_PEER_CERT", kTls},
    {"RABBITMQ_SSL_KEYFILE", kTls},
    {"RABBITMQ_SSL_VERIFY", kTls},
    {"RABBITMQ_MANAGEMENT_SSL_CACERTFILE", kManagementTls},
    {"RABBITMQ_MANAGEMENT_SSL_CERTFILE", kManagementTls},
    {"RABBITMQ_MANAGEMENT_SSL_DEPTH", kManagementTls},
    {"RABBITMQ_MANAGEMENT_SSL_FAIL_IF_NO_PEER_CERT", kManagementTls},
    {"RABBITMQ_MANAGEMENT_SSL_KEYFILE", kManagementTls},
    {"RABBITMQ_MANAGEMENT_SSL_VERIFY", kManagementTls},
    {"RABBITMQ_NODE_IP_ADDRESS", kListeners},
    {"RABBITMQ_NODE_PORT", kListeners},
    {"RABBITMQ_CONFIG_FILE", kOwnFile},
    {"RABBITMQ_CONFIG_FILES", kOwnFile},
    {"RABBITMQ_ADVANCED_CONFIG_FILE", kOwnFile},
    {"RABBITMQ_USERNAME", "set RABBITMQ_DEFAULT_USER"},
    {"RABBITMQ_PASSWORD", "set RABBITMQ_DEFAULT_PASS"},
    {"RABBITMQ_LOG", kLogging},
    {"RABBITMQ_LOGS", kLogging},
    {"RABBITMQ_MNESIA_BASE", "set `data_dir` in the configuration"},
    {"RABBITMQ_MNESIA_DIR", "set `data_dir` in the configuration"},
    {"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS",
     "use the equivalent settings in the configuration file"},
};

bool has_text(const char* value) {
  return value != nullptr && *value != '\0';
}

std::string read_value(const std::string& variable, const std::string& path) {
  std::string error;
  std::string text = config::read_secret_file(path, "", &error);
  if (!text.empty()) return text;
  throw EnvironmentError(variable + ": no value in '" + path + "': " + error +
                         "; expected a text file with the value and nothing else");
}

struct Given {
  std::string variable;  // empty: there is none
  std::string value;
};

// `name`, or what stands in the file that `name`_FILE names.
Given read_variable(const std::string& name) {
  const std::string file_name = name + "_FILE";
  const char* value = std::getenv(name.c_str());
  const char* path = std::getenv(file_name.c_str());
  if (has_text(value) && has_text(path)) {
    throw EnvironmentError(name + " and " + file_name + " are both set; expected one of them");
  }
  if (has_text(value)) return {name, value};
  if (has_text(path)) return {file_name, read_value(file_name, path)};
  if (path != nullptr) return {file_name, ""};
  return {value == nullptr ? "" : name, ""};
}

// An empty variable counts only where no other one says more.
Given read_default(const std::string& what) {
  Given result;
  for (const char* prefix : kPrefixes) {
    Given given = read_variable(prefix + what);
    if (!given.value.empty()) return given;
    if (!given.variable.empty()) result = std::move(given);
  }
  return result;
}

void note_without_effect(const config::Configuration& configuration,
                         const std::vector<std::string>& followed,
                         std::vector<std::string>* notices) {
  for (const auto& [name, cure] : kWithoutEffect) {
    if (has_text(std::getenv(name)) && !has_word(followed, name)) {
      const bool has_cookie = has_word(split_words(std::getenv(name), " \t\r\n"), "-setcookie");
      notices->push_back(std::string(name) + " has no effect" +
                         (has_cookie ? " apart from -setcookie: " : ": ") + cure);
    }
  }
  if (!configuration.users_configured) return;
  for (const char* prefix : kPrefixes) {
    for (const char* what : kDefaults) {
      for (const char* suffix : {"", "_FILE"}) {
        const std::string name = std::string(prefix) + what + suffix;
        if (!has_text(std::getenv(name.c_str())) || has_word(followed, name)) continue;
        // The file may read the variable itself, as that of the Helm chart does.
        const std::string_view value = std::getenv(name.c_str());
        const auto has_it = [&](const config::UserDefinition& user) {
          return value == (name.ends_with("_PASS")   ? user.password.text
                           : name.ends_with("_USER") ? user.name
                                                     : "");
        };
        if (std::ranges::any_of(configuration.definitions.users, has_it)) continue;
        notices->push_back(name + " has no effect, because the configuration names users");
      }
    }
  }
}

void set_vhost(const std::string& name, config::Definitions* definitions) {
  if (std::any_of(definitions->vhosts.begin(), definitions->vhosts.end(),
                  [&](const auto& known) { return known.name == name; })) {
    return;
  }
  definitions->vhosts.push_back(
      {.name = name, .description = "", .tags = {}, .limits = {}, .built_in = true});
  // The default user has the same permissions there as in the vhost that the file gives it.
  config::PermissionDefinition permission{definitions->users.front().name, name, ".*", ".*", ".*"};
  if (!definitions->users.front().built_in) permission = definitions->permissions.front();
  permission.vhost = name;
  permission.built_in = true;
  definitions->permissions.push_back(std::move(permission));
}

void set_user(const std::string& name, config::Definitions* definitions) {
  for (auto& user : definitions->users) user.name = name;
  for (auto& permission : definitions->permissions) permission.user = name;
  for (auto& permission : definitions->topic_permissions) permission.user = name;
}

void set_password(const std::string& password, config::Definitions* definitions) {
  for (config::UserDefinition& user : definitions->users)
    config::set_configured_password(password, &user);
}

// True: the variable is set, and nothing has given it an effect.
bool is_ignored(const char* name, const std::vector<std::string>& followed) {
  return has_text(std::getenv(name)) && !has_word(followed, name);
}

bool has_tls_listener(const std::vector<config::Listener>& listeners) {
  return std::any_of(listeners.begin(), listeners.end(), [](const auto& it) { return it.tls; });
}

}  // namespace

void apply_environment(config::Configuration* configuration,
                       const std::vector<std::string>& followed) {
  std::vector<std::string>& notices = configuration->notices;
  note_without_effect(*configuration, followed, &notices);
  if (configuration->users_configured || configuration->definitions.users.empty()) return;
  const Given user = read_default("USER");
  const Given password = read_default("PASS");
  const Given vhost = read_default("VHOST");
  if (!password.variable.empty() && password.value.empty()) {
    throw EnvironmentError(password.variable +
                           " is empty; set a password, or unset the variable to have the password "
                           "guest");
  }
  if (config::ends_with_line_break(password.value))
    notices.push_back(password.variable + " " + config::kLineBreakInSecret);
  for (const Given& name : {user, vhost}) {
    if (name.value.size() > protocol::kShortStringMax) {
      throw EnvironmentError(name.variable + " gives a name of " +
                             std::to_string(name.value.size()) + " bytes; expected at most 255");
    }
    if (!name.variable.empty() && name.value.empty()) {
      notices.push_back(name.variable + " is empty and has no effect");
    }
  }
  config::Definitions& definitions = configuration->definitions;
  if (password.value.empty() && definitions.users.front().password_hash.empty()) {
    notices.emplace_back(
        "the loaded definitions have no users, and no default user is created: add users to them, "
        "set default_user and default_pass, or use `leveretctl add_user`");
    definitions.users.clear();
    definitions.permissions.clear();
    definitions.topic_permissions.clear();
    return;
  }
  if (!user.value.empty() && password.variable.empty() &&
      config::verify_password(definitions.users.front(), "guest")) {
    notices.push_back(user.variable + " is set without a password, so the password is guest: set " +
                      user.variable.substr(0, user.variable.find("USER")) + "PASS, too");
  }
  if (!user.value.empty() && !password.value.empty()) configuration->default_login_given = true;
  if (!vhost.value.empty()) set_vhost(vhost.value, &definitions);
  if (!vhost.value.empty() && !configuration->amqp10_vhost_configured)
    configuration->settings.amqp10.vhost = vhost.value;
  if (!password.value.empty()) set_password(password.value, &definitions);
  if (!user.value.empty()) set_user(user.value, &definitions);
}

void refuse_ignored_variables(const config::Configuration& configuration,
                              const std::vector<std::string>& followed) {
  const config::Settings& settings = configuration.settings;
  for (const auto& [name, cure] : kWithoutEffect) {
    const std::string_view variable = name;
    const bool lacks_tls = variable.starts_with("RABBITMQ_SSL_")
                               ? !has_tls_listener(settings.listeners)
                               : variable.starts_with("RABBITMQ_MANAGEMENT_SSL_") &&
                                     !has_tls_listener(settings.management.listeners);
    if (lacks_tls && variable.ends_with("FILE") && is_ignored(name, followed)) {
      throw EnvironmentError(std::string(name) +
                             " has no effect, so connections would not be encrypted: " + cure +
                             ", or unset the variable");
    }
  }
  const std::vector<config::UserDefinition>& users = configuration.definitions.users;
  if (configuration.users_configured || users.empty() ||
      !config::verify_password(users.front(), "guest")) {
    return;
  }
  for (const char* name :
       {"RABBITMQ_PASSWORD", "RABBITMQ_PASSWORD_FILE", "RABBITMQ_DEFINITIONS_FILE"}) {
    const char* value = std::getenv(name);
    if (value != nullptr && is_ignored(name, followed) && std::string_view(value) != "guest") {
      throw EnvironmentError(
          std::string(name) +
          " has no effect, so the password would be guest: set "
          "RABBITMQ_DEFAULT_USER and RABBITMQ_DEFAULT_PASS, or unset the variable");
    }
  }
}

}  // namespace leveret::server
