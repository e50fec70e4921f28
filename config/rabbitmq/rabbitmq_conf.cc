#include "config/rabbitmq/rabbitmq_conf.h"

#include <array>
#include <string_view>
#include <utility>

#include "config/rabbitmq/rabbitmq_conf_leftovers.h"
#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "config/yaml/yaml_scalar.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

// A limit that has the same meaning in Leveret under another name.
struct SameLimit {
  std::string_view key;
  std::string_view name;
  std::string_view unlimited;  // Leveret's value for RabbitMQ's 0, if the two differ
};
constexpr auto kSameLimits = std::to_array<SameLimit>({
    {"heartbeat", "limits.heartbeat", ""},
    {"frame_max", "limits.frame_max", "2MiB"},
    {"channel_max", "limits.channel_max", "65535"},
    {"handshake_timeout", "limits.handshake_timeout", ""},
    {"max_message_size", "limits.max_message_size", ""},
    {"connection_max", "limits.connection_max", ""},
    {"consumer_max_per_channel", "limits.consumers_per_channel", ""},
    {"consumer_timeout", "limits.consumer_timeout", ""},
});

// These keys turn the exchange on, unless a list of enabled plugins decides that later.
void convert_event_exchange(ConfSettings& conf, YamlNode* root) {
  const ConfSetting* format = conf.take("event_exchange.protocol");
  if (format != nullptr) conf.choice(*format, {"amqp_0_9_1"});
  const ConfSetting* vhost = conf.take("event_exchange.vhost");
  conf_set(root, "event_exchange.enabled",
           conf_scalar(format != nullptr || vhost != nullptr ? "true" : "false", {}));
  conf_copy(root, "event_exchange.vhost", vhost != nullptr ? vhost : conf.take("default_vhost"));
}

void convert_limits(ConfSettings& conf, YamlNode* root) {
  for (const SameLimit& same : kSameLimits) {
    const ConfSetting* setting = conf.take(same.key);
    if (setting == nullptr) continue;
    YamlNode value = conf_scalar(*setting);
    if (value.text == "0" && !same.unlimited.empty()) value.text = same.unlimited;
    if (same_spelling(value.text, "infinity")) value.text = "unlimited";
    conf_set(root, same.name, std::move(value));
  }
  conf_copy(
      root, "limits.memory_watermark",
      conf.take_last({"vm_memory_high_watermark.relative", "vm_memory_high_watermark.absolute"}));
  if (const auto* disk = conf.take_last({"disk_free_limit.relative", "disk_free_limit.absolute"})) {
    const bool relative = disk->key.ends_with("relative");
    conf_copy(root, relative ? "limits.disk_free_limit.relative" : "limits.disk_free_limit", disk);
  }
}

// RabbitMQ has more log levels than Leveret, so some map to a neighbouring level.
void convert_log(ConfSettings& conf, YamlNode* root) {
  if (const ConfSetting* file = conf.take("log.file")) {
    if (file->value.starts_with('/')) {
      conf_copy(root, "logging.file", file);
    } else if (!parse_boolean(file->value)) {
      conf.note(*file, "is not an absolute path, so the log goes to standard output");
    }
  }
  conf.take("log.console");
  const ConfSetting* setting =
      conf.take_last({"log.level", "log.default.level", "log.console.level", "log.file.level"});
  if (setting == nullptr) return;
  YamlNode level = conf_scalar(*setting);
  if (level.text == "notice") level.text = "info";
  for (const std::string_view rare : {"critical", "alert", "emergency", "none"}) {
    if (level.text == rare) level.text = "error";
  }
  conf_set(root, "logging.level", std::move(level));
}

// True: the file loads definitions.
bool convert_definitions(ConfSettings& conf, YamlNode* root) {
  const ConfSetting* source = conf.take("definitions.import_backend");
  if (source != nullptr) {
    conf.choice(*source,
                {"local_filesystem", "local", "rabbit_definitions_import_local_filesystem"});
  }
  conf.take("definitions.skip_if_unchanged");
  const ConfSetting* path =
      conf.take_last({"load_definitions", "management.load_definitions", "definitions.local.path"});
  if (source != nullptr && path == nullptr)
    conf.fail(*source, "names no definitions. Set definitions.local.path, or remove the key.");
  conf_copy(root, "definitions", path);
  return path != nullptr;
}

// The names for which PREFIX.NAME is true. Its kind is kNull if there is no such key.
YamlNode switched_names(ConfSettings& conf, std::string_view prefix) {
  YamlNode names;
  for (const ConfSetting* setting : conf.take_all(prefix)) {
    names.kind = YamlNode::Kind::kSequence;
    names.place = setting->key_place;
    if (conf.boolean(*setting))
      names.items.push_back(conf_scalar(setting->key.substr(prefix.size()), setting->key_place));
  }
  return names;
}

void convert_loopback_users(ConfSettings& conf, YamlNode* root) {
  YamlNode names = switched_names(conf, "loopback_users.");
  if (names.kind != YamlNode::Kind::kNull) conf_set(root, "loopback_users", std::move(names));
  const ConfSetting* list = conf.take("loopback_users");
  // RabbitMQ only knows none. Any other word, such as true, would be taken as a user's name, and
  // lift the restriction from guest.
  if (list != nullptr && !same_spelling(list->value, "none") &&
      !has_word(split_words(list->value, ", "), "guest")) {
    conf.fail(*list,
              "has a value that is not understood. Use none, or loopback_users.NAME = true.");
  }
  conf_copy(root, "loopback_users", list);
}

void convert_default_user(ConfSettings& conf, RabbitmqConf* out) {
  const ConfSetting* first = nullptr;
  const auto value_or_default = [&](const std::string& key, std::string_view otherwise) {
    const ConfSetting* setting = conf.take(key);
    if (first == nullptr) first = setting;
    return setting != nullptr ? conf_scalar(*setting) : conf_scalar(otherwise, {});
  };
  YamlNode user;
  YamlNode vhost;
  YamlNode permission;
  conf_set(&user, "name", value_or_default("default_user", "guest"));
  conf_set(&user, "password", value_or_default("default_pass", "guest"));
  conf_set(&vhost, "name", value_or_default("default_vhost", "/"));
  conf_set(&permission, "user", value_or_default("default_user", "guest"));
  conf_set(&permission, "vhost", value_or_default("default_vhost", "/"));
  for (const std::string what : {"configure", "write", "read"})
    conf_set(&permission, what, value_or_default("default_permissions." + what, ".*"));
  YamlNode tags = switched_names(conf, "default_user_tags.");
  const bool has_tags = tags.kind != YamlNode::Kind::kNull;
  if (first == nullptr && !has_tags) return;
  conf_set(&user, "tags", has_tags ? std::move(tags) : conf_scalar("administrator", {}));
  conf_append(&out->default_user, "users", std::move(user));
  conf_append(&out->default_user, "vhosts", std::move(vhost));
  conf_append(&out->default_user, "permissions", std::move(permission));
  const ConfSetting* password = conf.take("default_pass");
  out->has_default_password = password != nullptr;
  if (password != nullptr && !password->secret && password->value.starts_with("${") &&
      password->value.ends_with('}')) {
    conf.fail(*password,
              "looks like a variable that was not replaced, and would become the password. In "
              "rabbitmq.conf a variable is written $(NAME).");
  }
}

}  // namespace

RabbitmqConf parse_rabbitmq_conf(const std::string& text, const std::string& name,
                                 std::deque<std::string>* files,
                                 std::vector<std::string>* notices) {
  ConfSettings conf(text, name, files, notices);
  RabbitmqConf result;
  convert_limits(conf, &result.root);
  convert_log(conf, &result.root);
  convert_network(conf, &result.root);
  result.plugin_listeners = convert_protocols(conf, &result.root);
  convert_auth(conf, &result.root);
  convert_loopback_users(conf, &result.root);
  convert_default_user(conf, &result);
  convert_event_exchange(conf, &result.root);
  result.loads_definitions = convert_definitions(conf, &result.root);
  report_leftovers(conf);
  result.variables = conf.variables();
  return result;
}

}  // namespace leveret::config
