#include "config/rabbitmq_conf.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "config/words.h"
#include "config/yaml_loader.h"
#include "config/yaml_scalar.h"
#include "config/yaml_spelling.h"
#include "config/yaml_text.h"

namespace leveret::config {

namespace {

struct Setting {
  std::string_view key;
  std::string_view value;
  YamlPlace key_place;
  YamlPlace value_place;
};

std::string_view trim_setting(std::string_view text) {
  constexpr std::string_view kSpaces = " \t\r";
  const std::size_t begin = text.find_first_not_of(kSpaces);
  if (begin == text.npos) return {};
  return text.substr(begin, text.find_last_not_of(kSpaces) - begin + 1);
}

bool is_key(std::string_view text) {
  constexpr std::string_view kCharacters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-$/";
  return !text.empty() && text.find_first_not_of(kCharacters) == text.npos;
}

// Without the comment behind it. Single quotes keep a # and spaces.
std::string_view value_of(std::string_view text) {
  text = trim_setting(text);
  if (text.starts_with('\'')) {
    const std::size_t end = text.find('\'', 1);
    if (end != text.npos) return text.substr(1, end - 1);
  }
  return trim_setting(text.substr(0, text.find('#')));
}

// Of one line; empty if it is none.
std::optional<Setting> split_setting(std::string_view line, int number) {
  const std::size_t equals = line.find('=');
  if (equals == line.npos || !is_key(trim_setting(line.substr(0, equals)))) return std::nullopt;
  Setting result;
  result.key = trim_setting(line.substr(0, equals));
  result.value = value_of(line.substr(equals + 1));
  const auto column = [line](std::string_view part) {
    return part.empty() ? 1 : static_cast<int>(part.data() - line.data()) + 1;
  };
  result.key_place = {number, column(result.key), nullptr};
  result.value_place = {number, column(result.value), nullptr};
  return result;
}

// Calls use(line, number) for each line that is neither empty nor a comment, until it returns
// false.
template <typename Use>
void each_line(std::string_view text, Use use) {
  for (int number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    const std::string_view words = trim_setting(line);
    if (!words.empty() && !words.starts_with('#') && !use(line, number)) return;
  }
}

YamlNode scalar(std::string_view text, YamlPlace place) {
  YamlNode result;
  result.kind = YamlNode::Kind::kScalar;
  result.place = place;
  result.text = text;
  return result;
}

// The value of `key`, which begins as nothing.
YamlNode& child(YamlNode* node, std::string_view key, YamlPlace place) {
  node->kind = YamlNode::Kind::kMap;
  for (YamlEntry& entry : node->entries) {
    if (entry.key == key) return entry.value;
  }
  YamlNode value;
  value.place = place;
  return node->entries.emplace_back(YamlEntry{std::string(key), place, std::move(value)}).value;
}

// Those that mean the same under another name.
struct SameSetting {
  std::string_view key;
  std::string_view section;
  std::string_view name;
  std::string_view unlimited;  // what 0 stands for there, if that is not what it is here
};
constexpr auto kSame = std::to_array<SameSetting>({
    {"heartbeat", "limits", "heartbeat", ""},
    {"frame_max", "limits", "frame_max", "2MiB"},
    {"channel_max", "limits", "channel_max", "65535"},
    {"handshake_timeout", "limits", "handshake_timeout", ""},
    {"max_message_size", "limits", "max_message_size", ""},
    {"connection_max", "limits", "connection_max", ""},
    {"consumer_max_per_channel", "limits", "consumers_per_channel", ""},
    {"vm_memory_high_watermark.relative", "limits", "memory_watermark", ""},
    {"vm_memory_high_watermark.absolute", "limits", "memory_watermark", ""},
    {"ssl_options.certfile", "tls", "certificate", ""},
    {"ssl_options.keyfile", "tls", "key", ""},
    {"ssl_options.password", "tls", "key_password", ""},
    {"ssl_options.cacertfile", "tls", "ca", ""},
    {"disk_free_limit.absolute", "limits", "disk_free_limit", ""},
});
// They change nothing that anybody would miss.
constexpr auto kSilent = std::to_array<std::string_view>(
    {"log.console", "ssl_options.depth", "ssl_options.honor_cipher_order",
     "definitions.import_backend", "definitions.skip_if_unchanged"});

class Conversion {
 public:
  Conversion(const std::string& name, std::vector<std::string>* notices)
      : name_(name), notices_(notices) {
    root_.kind = YamlNode::Kind::kMap;
  }

  void take(const Setting& setting) {
    if (take_same(setting) || take_tls(setting) || take_listener(setting) || take_log(setting) ||
        take_user(setting)) {
      return;
    }
    const std::string_view key = setting.key;
    if (key == "disk_free_limit.relative") {
      child(&limit("disk_free_limit", setting), "relative", setting.key_place) = value(setting);
    } else if (key == "load_definitions" || key == "management.load_definitions" ||
               key == "definitions.local.path") {
      child(&root_, "definitions", setting.key_place) = value(setting);
    } else if (key == "management.tcp.port" || key == "prometheus.tcp.port") {
      const char* section = key.starts_with("management") ? "management" : "metrics";
      child(&child(&root_, section, setting.key_place), "port", setting.key_place) = value(setting);
    } else if (std::find(kSilent.begin(), kSilent.end(), key) == kSilent.end()) {
      note(setting.key_place, "'" + std::string(key) + "' has no meaning here");
    }
  }

  YamlNode finish() {
    if (listeners_closed_ && listeners_.items.empty()) {
      throw ConfigError(place_text(name_, closed_at_) +
                        "no listener is left; expected one in listeners.tcp or listeners.ssl");
    }
    finish_tls();
    listeners_.kind = YamlNode::Kind::kSequence;
    if (!listeners_.items.empty()) child(&root_, "listeners", {}) = std::move(listeners_);
    finish_user();
    return std::move(root_);
  }

 private:
  void note(YamlPlace place, const std::string& message) {
    notices_->push_back(place_text(name_, place) + message);
  }

  static YamlNode value(const Setting& setting) {
    return scalar(setting.value, setting.value_place);
  }

  YamlNode& limit(std::string_view name, const Setting& setting) {
    return child(&child(&root_, "limits", setting.key_place), name, setting.key_place);
  }

  bool take_same(const Setting& setting) {
    for (const SameSetting& same : kSame) {
      if (setting.key != same.key) continue;
      YamlNode& node =
          child(&child(&root_, same.section, setting.key_place), same.name, setting.key_place);
      node = value(setting);
      if (setting.value == "0" && !same.unlimited.empty()) node.text = same.unlimited;
      if (same_spelling(setting.value, "infinity")) node.text = "unlimited";
      return true;
    }
    return false;
  }

  static YamlNode all_addresses(YamlNode port) {
    YamlNode result;
    result.place = port.place;
    child(&result, "address", port.place) = scalar("*", port.place);
    child(&result, "port", port.place) = std::move(port);
    return result;
  }

  // A port of all addresses, or ADDRESS:PORT, where :::5672 is port 5672 of ::.
  bool take_listener(const Setting& setting) {
    constexpr std::string_view kTcp = "listeners.tcp";
    const bool secure = setting.key.starts_with("listeners.ssl.");
    if (!secure && !setting.key.starts_with(kTcp)) return false;
    names_plain_ |= !secure;
    if (setting.key == kTcp) {
      listeners_closed_ = same_spelling(setting.value, "none");
      closed_at_ = setting.key_place;
      if (listeners_closed_) return true;
    }
    const std::size_t colon = setting.value.rfind(':');
    YamlNode one = all_addresses(scalar(setting.value.substr(colon + 1), setting.value_place));
    if (colon != setting.value.npos)
      child(&one, "address", one.place).text = setting.value.substr(0, colon);
    if (secure) child(&one, "tls", one.place) = scalar("true", one.place);
    listeners_.items.push_back(std::move(one));
    return true;
  }

  bool take_tls(const Setting& setting) {
    constexpr std::array kKeys{"ssl_options.verify", "ssl_options.fail_if_no_peer_cert",
                               "ssl_cert_login_from", "ssl_cert_login_san_type"};
    if (setting.key.starts_with("ssl_options.versions.")) {
      ssl_[setting.value] = value(setting);
      return true;
    }
    if (!has_word(kKeys, setting.key)) return false;
    ssl_[setting.key] = value(setting);
    return true;
  }

  void finish_tls() {
    // RabbitMQ's plain port stays open beside those with TLS.
    if (!names_plain_ && !listeners_.items.empty())
      listeners_.items.push_back(all_addresses(scalar("5672", {})));
    const auto set = [this](const char* key, std::string_view text, const YamlNode& cause) {
      child(&child(&root_, "tls", cause.place), key, cause.place) = scalar(text, cause.place);
    };
    if (ssl_.contains("tlsv1.3") && !ssl_.contains("tlsv1.2"))
      set("min_version", "1.3", ssl_["tlsv1.3"]);
    const YamlNode& verify = ssl_["ssl_options.verify"];
    if (!verify.text.empty() && verify.text != "verify_none")
      set("client_certificates",
          ssl_["ssl_options.fail_if_no_peer_cert"].text == "false" ? "optional" : "required",
          verify);
    const YamlNode& from = ssl_["ssl_cert_login_from"];
    const std::string& kind = ssl_["ssl_cert_login_san_type"].text;
    if (from.text == "common_name") set("login_from", from.text, from);
    if (from.text.starts_with("subject_alt")) set("login_from", kind.empty() ? "dns" : kind, from);
  }

  // RabbitMQ has levels between and above ours.
  bool take_log(const Setting& setting) {
    if (setting.key == "log.file") {
      const bool is_path = setting.value.starts_with('/');
      if (is_path) child(&logging(setting), "file", setting.key_place) = value(setting);
      if (!is_path && !parse_boolean(setting.value)) {
        note(setting.key_place,
             "the log goes to standard output; expected a whole path for a file");
      }
      return true;
    }
    constexpr auto kKeys = std::to_array<std::string_view>(
        {"log.level", "log.default.level", "log.console.level", "log.file.level"});
    if (std::find(kKeys.begin(), kKeys.end(), setting.key) == kKeys.end()) return false;
    YamlNode level = value(setting);
    if (level.text == "notice") level.text = "info";
    for (const std::string_view rare : {"critical", "alert", "emergency", "none"}) {
      if (level.text == rare) level.text = "error";
    }
    child(&logging(setting), "level", setting.key_place) = std::move(level);
    return true;
  }

  YamlNode& logging(const Setting& setting) { return child(&root_, "logging", setting.key_place); }

  bool take_user(const Setting& setting) {
    constexpr std::string_view kLoopback = "loopback_users";
    constexpr std::string_view kTag = "default_user_tags.";
    const std::string_view key = setting.key;
    if (key == kLoopback) {
      child(&root_, kLoopback, setting.key_place) = value(setting);
    } else if (key.starts_with("loopback_users.")) {
      YamlNode& users = child(&root_, kLoopback, setting.key_place);
      users.kind = YamlNode::Kind::kSequence;
      if (parse_boolean(setting.value).value_or(true)) {
        users.items.push_back(scalar(key.substr(kLoopback.size() + 1), setting.key_place));
      }
    } else if (key == "default_user") {
      user_.emplace(value(setting));
    } else if (key == "default_pass") {
      password_.emplace(value(setting));
    } else if (key == "default_vhost") {
      vhost_.emplace(value(setting));
    } else if (key.starts_with(kTag)) {
      tags_.kind = YamlNode::Kind::kSequence;
      if (parse_boolean(setting.value).value_or(true)) {
        tags_.items.push_back(scalar(key.substr(kTag.size()), setting.key_place));
      }
    } else if (key == "default_permissions.configure" || key == "default_permissions.read" ||
               key == "default_permissions.write") {
      child(&permission_, key.substr(key.find('.') + 1), setting.key_place) = value(setting);
    } else {
      return false;
    }
    return true;
  }

  static void put_alone(YamlNode* root, std::string_view section, YamlNode item) {
    YamlNode& list = child(root, section, item.place);
    list.kind = YamlNode::Kind::kSequence;
    list.items.push_back(std::move(item));
  }

  // As in RabbitMQ, definitions stand in for the default user.
  void finish_user() {
    const bool defined = std::any_of(root_.entries.begin(), root_.entries.end(),
                                     [](const auto& entry) { return entry.key == "definitions"; });
    const bool wanted =
        user_ || password_ || vhost_ || !tags_.items.empty() || !permission_.entries.empty();
    if (!wanted) return;
    const YamlPlace place = (user_ ? user_ : password_ ? password_ : vhost_).value_or(tags_).place;
    if (defined) {
      note(place, "the default user is left out, because definitions are loaded");
      return;
    }
    const YamlNode name = user_.value_or(scalar("guest", place));
    const YamlNode vhost = vhost_.value_or(scalar("/", place));
    YamlNode user;
    user.place = place;
    child(&user, "name", place) = name;
    child(&user, "password", place) = password_.value_or(scalar("guest", place));
    if (tags_.kind == YamlNode::Kind::kNull) {
      tags_ = scalar("administrator", place);
    }
    child(&user, "tags", place) = tags_;
    put_alone(&root_, "users", std::move(user));
    YamlNode only;
    only.place = place;
    child(&only, "name", place) = vhost;
    put_alone(&root_, "vhosts", std::move(only));
    permission_.place = place;
    for (const std::string_view what : {"configure", "write", "read"}) {
      YamlNode& pattern = child(&permission_, what, place);
      if (pattern.kind == YamlNode::Kind::kNull) pattern = scalar(".*", place);
    }
    child(&permission_, "user", place) = name;
    child(&permission_, "vhost", place) = vhost;
    put_alone(&root_, "permissions", std::move(permission_));
  }

  const std::string& name_;
  std::vector<std::string>* const notices_;
  YamlNode root_;
  YamlNode listeners_;
  bool listeners_closed_ = false;
  bool names_plain_ = false;
  std::map<std::string_view, YamlNode> ssl_;  // keys that mean something only together
  YamlPlace closed_at_;
  std::optional<YamlNode> user_;
  std::optional<YamlNode> password_;
  std::optional<YamlNode> vhost_;
  YamlNode tags_;
  YamlNode permission_;
};

}  // namespace

bool is_rabbitmq_conf(const std::string& text) {
  bool result = false;
  each_line(text, [&](std::string_view line, int number) {
    const auto setting = split_setting(line, number);
    // In YAML, a line such as `a: b = c` has its colon first.
    result = setting && !setting->value.empty();
    return false;
  });
  return result;
}

std::set<std::string> rabbitmq_drop_ins(const std::string& name) {
  const std::filesystem::path path(name);
  std::set<std::string> files;
  if (path.filename() != "rabbitmq.conf") return files;
  std::error_code error;
  for (const auto& entry :
       std::filesystem::directory_iterator(path.parent_path() / "conf.d", error)) {
    if (entry.path().extension() == ".conf") files.insert(entry.path());
  }
  return files;
}

YamlNode parse_rabbitmq_conf(const std::string& text, const std::string& name,
                             std::deque<std::string>* files, std::vector<std::string>* notices) {
  std::vector<Setting> settings;
  std::map<std::string_view, std::size_t> last;
  const auto read = [&](const std::string& lines, const std::string* file) {
    each_line(lines, [&](std::string_view line, int number) {
      auto setting = split_setting(line, number);
      if (!setting) {
        throw ConfigError(place_text(name, {number, 1, file}) +
                          "no setting of rabbitmq.conf; expected KEY = VALUE");
      }
      setting->key_place.file = setting->value_place.file = file;
      last[setting->key] = settings.size();
      settings.push_back(*setting);
      return true;
    });
  };
  read(text, nullptr);
  std::deque<std::string> texts;
  for (const std::string& file : rabbitmq_drop_ins(name))
    read(texts.emplace_back(decode_yaml(read_text_file(file), file).text),
         &files->emplace_back(file));
  Conversion conversion(name, notices);
  for (std::size_t i = 0; i < settings.size(); ++i) {
    if (last[settings[i].key] == i) conversion.take(settings[i]);
  }
  return conversion.finish();
}

}  // namespace leveret::config
