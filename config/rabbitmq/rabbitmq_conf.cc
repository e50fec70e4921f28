#include "config/rabbitmq/rabbitmq_conf.h"

#include <array>
#include <filesystem>
#include <string_view>
#include <unistd.h>
#include <utility>

#include "config/rabbitmq/erlang_sources.h"
#include "config/rabbitmq/rabbitmq_conf_leftovers.h"
#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "config/yaml/input_files.h"
#include "config/yaml/setting_warnings.h"
#include "config/yaml/yaml_scalar.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

// A limit that has the same meaning in Leveret under another name.
struct SameLimit {
  std::string_view key;
  std::string_view name;
  std::string_view unlimited;       // Leveret's value for RabbitMQ's 0, if the two differ
  std::string_view newer_key = {};  // since RabbitMQ 4.3
};
constexpr auto kSameLimits = std::to_array<SameLimit>({
    {"heartbeat", "limits.heartbeat", ""},
    {"frame_max", "limits.frame_max", "2MiB"},
    {"channel_max", "limits.channel_max", "65535", "max_channels"},
    {"handshake_timeout", "limits.handshake_timeout", ""},
    {"max_message_size", "limits.max_message_size", ""},
    {"connection_max", "limits.connection_max", "", "max_connections"},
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

// Turns a relative watermark into a size, if the file says how much memory there is.
void convert_watermark(ConfSettings& conf, YamlNode* root) {
  const ConfSetting* watermark =
      conf.take_last({"vm_memory_high_watermark.relative", "vm_memory_high_watermark.absolute"});
  conf_copy(root, "limits.memory_watermark", watermark);
  const ConfSetting* total = conf.take("total_memory_available_override_value");
  const auto share =
      watermark != nullptr ? parse_share(watermark->value) : Limits().memory_watermark;
  if (total == nullptr || !share || *share > 1) return;
  const auto bytes = parse_size(total->value);
  if (!bytes || *bytes > INT64_MAX) conf.fail(*total, "is not a size. Write it like 2GB.");
  const auto limit = static_cast<std::uint64_t>(*share * static_cast<double>(*bytes));
  conf_set(root, "limits.memory_watermark", conf_scalar(std::to_string(limit), total->value_place));
}

void convert_limits(ConfSettings& conf, YamlNode* root) {
  for (const SameLimit& same : kSameLimits) {
    const ConfSetting* setting = conf.take_last({same.key, same.newer_key});
    if (setting == nullptr) continue;
    YamlNode value = conf_scalar(*setting);
    if (value.text == "0" && !same.unlimited.empty()) value.text = same.unlimited;
    if (same_spelling(value.text, "infinity")) value.text = "unlimited";
    conf_set(root, same.name, std::move(value));
  }
  convert_watermark(conf, root);
  if (const auto* disk = conf.take_last({"disk_free_limit.relative", "disk_free_limit.absolute"})) {
    const bool relative = disk->key.ends_with("relative");
    conf_copy(root, relative ? "limits.disk_free_limit.relative" : "limits.disk_free_limit", disk);
  }
}

// RabbitMQ has more log levels than Leveret, so some map to a neighbouring level.
void convert_log_level(const ConfSetting* setting, const std::string& path, YamlNode* root) {
  if (setting == nullptr) return;
  YamlNode level = conf_scalar(*setting);
  if (level.text == "notice") level.text = "info";
  for (const std::string_view rare : {"critical", "alert", "emergency", "none"}) {
    if (level.text == rare) level.text = "error";
  }
  conf_set(root, path, std::move(level));
}

// Empty: the log goes to standard output.
std::string log_file_of(ConfSettings& conf, const ConfSetting* file) {
  const ConfSetting* directory = conf.take("log.dir");
  if (file != nullptr && file->value.starts_with('/')) return file->value;
  if (file != nullptr && parse_boolean(file->value)) return "";
  if (directory != nullptr && ::access(directory->value.c_str(), W_OK) == 0)
    return directory->value + "/" + (file != nullptr ? file->value : "rabbit.log");
  if (directory != nullptr) {
    conf.note(*directory, "is not a writable directory, so the log goes to standard output");
  } else if (file != nullptr) {
    conf.note(*file, "is not an absolute path, so the log goes to standard output");
  }
  return "";
}

void convert_log(ConfSettings& conf, YamlNode* root) {
  const auto format_of = [&conf](std::string_view key) {
    const ConfSetting* setting = conf.take(key);
    const bool json = setting != nullptr && conf.choice(*setting, {"plaintext", "json"}) == 1;
    return conf_scalar(json ? "json" : "text", {});
  };
  const YamlNode console_format = format_of("log.console.formatter");
  const YamlNode file_format = format_of("log.file.formatter");
  const ConfSetting* console = conf.take("log.console");
  const ConfSetting* file = conf.take("log.file");
  const std::string path = log_file_of(conf, file);
  conf_set(root, "logging.format", path.empty() ? console_format : file_format);
  if (!path.empty()) {
    conf_set(root, "logging.file", conf_scalar(path, {}));
    // Earlier releases ignored log.dir, so its users may be collecting standard output.
    const bool uses_directory = file == nullptr || file->value != path;
    if (console != nullptr ? conf.boolean(*console) : uses_directory)
      conf_set(root, "logging.console", console_format);
  }
  convert_log_level(
      conf.take_last({"log.level", "log.default.level", "log.console.level", "log.file.level"}),
      "logging.level", root);
  for (const std::string area : {"connection", "queue", "federation", "shovel"})
    convert_log_level(conf.take("log." + area + ".level"), "logging.areas." + area, root);
}

// A relative path starts at the folder of the file. If nothing is there, it starts at the working
// directory, as in RabbitMQ.
YamlNode locate_definitions(const ConfSettings& conf, YamlNode path) {
  namespace fs = std::filesystem;
  if (path.text.empty() || path.text.starts_with('/') || path.text.starts_with('~')) return path;
  const fs::path beside = fs::path(conf.name()).parent_path() / path.text;
  path.text = remember_input("place " + beside.string(), [&] {
    std::error_code ignored;
    const bool is_missing = fs::symlink_status(beside, ignored).type() == fs::file_type::not_found;
    return is_missing && fs::exists(path.text, ignored) ? fs::absolute(path.text).string()
                                                        : path.text;
  });
  return path;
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
  // As in RabbitMQ, Erlang settings win.
  if (const auto erlang = find_erlang_definitions(conf.name())) {
    conf.variable(erlang->source);
    if (path != nullptr && path->value != erlang->path)
      conf.note(*path, "has no effect, because " + erlang->source + " names other definitions");
    conf_set(root, "definitions", locate_definitions(conf, conf_scalar(erlang->path, {})));
    return true;
  }
  if (source != nullptr && path == nullptr)
    conf.fail(*source, "names no definitions. Set definitions.local.path, or remove the key.");
  if (path != nullptr) conf_set(root, "definitions", locate_definitions(conf, conf_scalar(*path)));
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

void convert_message_defaults(ConfSettings& conf, YamlNode* root) {
  if (const ConfSetting* type = conf.take("default_queue_type")) {
    YamlNode value = conf_scalar(*type);
    // RabbitMQ also takes the name of a module, such as rabbit_quorum_queue.
    if (const auto words = split_words(type->value, "_"); words.size() == 3) value.text = words[1];
    conf_set(root, "default_queue_type", std::move(value));
  }
  for (const std::string stamp : {"timestamp", "routing_node"}) {
    const ConfSetting* overwrite =
        conf.take("message_interceptors.incoming.set_header_" + stamp + ".overwrite");
    if (overwrite == nullptr) continue;
    conf_set(
        root, "add_" + stamp,
        conf_scalar(conf.boolean(*overwrite) ? "overwrite" : "if_missing", overwrite->value_place));
  }
}

// Text from a web page often has them. They are not removed, because a password may be in use.
void note_unusual_spaces(ConfSettings& conf) {
  for (const ConfSetting* setting : conf.rest()) {
    for (const char* space : {"\u00A0", "\u2007", "\u200B", "\u202F", "\u3000", "\uFEFF"}) {
      if (setting->value.starts_with(space) || setting->value.ends_with(space))
        conf.note(*setting,
                  "has a no-break space or a similar character around its value, which becomes "
                  "part of the value. Type the line again.");
    }
  }
}

// Only a value from a variable or a file can have one.
void note_line_breaks_in_secrets(ConfSettings& conf) {
  for (const ConfSetting* setting : conf.rest()) {
    const std::string& key = setting->key;
    if ((key.ends_with("pass") || key.ends_with("password") || key.ends_with("secret")) &&
        ends_with_line_break(setting->value))
      conf.note(*setting, kLineBreakInSecret);
  }
}

}  // namespace

bool has_settings_elsewhere(const std::string& name) {
  return !rabbitmq_drop_ins(name).empty() || find_erlang_definitions(name);
}

RabbitmqConf parse_rabbitmq_conf(const std::string& text, const std::string& name,
                                 std::deque<std::string>* files,
                                 std::vector<std::string>* notices) {
  ConfSettings conf(text, name, files, notices);
  RabbitmqConf result;
  note_unusual_spaces(conf);
  note_line_breaks_in_secrets(conf);
  convert_limits(conf, &result.root);
  convert_log(conf, &result.root);
  convert_network(conf, &result.root);
  result.plugin_listeners = convert_protocols(conf, &result.root);
  result.lists_anonymous = convert_amqp10(conf, &result.root);
  convert_auth(conf, &result);
  convert_loopback_users(conf, &result.root);
  convert_default_user(conf, &result);
  convert_event_exchange(conf, &result.root);
  result.loads_definitions = convert_definitions(conf, &result.root);
  convert_message_defaults(conf, &result.root);
  conf_copy(&result.root, "management.path_prefix", conf.take("management.path_prefix"));
  conf_copy(&result.root, "metrics.per_object", conf.take("prometheus.return_per_object_metrics"));
  if (const ConfSetting* path = conf.take("prometheus.path")) result.metrics_path = path->value;
  if (const ConfSetting* given = conf.take("cluster_name")) result.cluster_name = given->value;
  conf.take_all("cluster_formation.");  // see peer_discovery.h
  result.vhost_defaults = read_vhost_defaults(conf);
  report_leftovers(conf);
  result.variables = conf.variables();
  return result;
}

}  // namespace leveret::config
