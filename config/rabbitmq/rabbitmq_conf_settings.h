#pragma once

#include <cstddef>
#include <deque>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/vhost_defaults.h"
#include "config/settings.h"
#include "config/yaml/yaml_tree.h"

// The lines of a rabbitmq.conf, and helpers that build Leveret's configuration tree from them.
namespace leveret::config {

struct RabbitmqConf;

struct ConfSetting {
  std::string key;
  std::string value;  // with $(...) replaced
  YamlPlace key_place;
  YamlPlace value_place;
  bool secret = false;  // part of the value comes from outside the file
  bool taken = false;
};

// The settings of a file and its drop-ins. A key that is set twice has its last value. The take
// functions mark what they return, so that rest() can report every key that nobody has used.
// Errors are thrown as ConfigError. Pointers stay valid as long as this object.
class ConfSettings {
 public:
  using Words = std::initializer_list<std::string_view>;
  using List = std::vector<const ConfSetting*>;

  // Places point into *files.
  ConfSettings(const std::string& text, const std::string& name, std::deque<std::string>* files,
               std::vector<std::string>* notices);

  // Of the main file.
  const std::string& name() const { return name_; }

  // Returns the name for the places in a further file.
  const std::string* add_file(const std::string& name) { return &files_->emplace_back(name); }

  // Null: the key is not set.
  const ConfSetting* take(std::string_view key);
  // Takes several keys for one setting, and returns the one that is set last.
  const ConfSetting* take_last(Words keys);
  // The keys that begin with `prefix`, in the order of the files.
  List take_all(std::string_view prefix);
  // The same in the order of the rest of the key, where 2 comes before 10.
  List take_numbered(std::string_view prefix);
  // The first key that begins with `prefix`, without marking it.
  const ConfSetting* peek(std::string_view prefix) const;
  List rest() const;

  // The value of an environment variable; null if it is not set.
  const char* variable(const std::string& name);
  // The names of the variables that were read.
  const std::vector<std::string>& variables() const { return variables_; }

  bool boolean(const ConfSetting& setting) const;
  // The position of the value in `words`.
  std::size_t choice(const ConfSetting& setting, Words words) const;
  // The message continues a sentence that begins with the key.
  [[noreturn]] void fail(const ConfSetting& setting, const std::string& message) const;
  void note(const ConfSetting& setting, const std::string& message);

 private:
  void expand(ConfSetting* setting, int depth);
  std::string replacement(ConfSetting* setting, const std::string& reference, int depth);

  const std::string& name_;
  std::deque<std::string>* const files_;
  std::vector<std::string>* const notices_;
  std::vector<ConfSetting> settings_;
  std::map<std::string, std::size_t, std::less<>> positions_;
  std::vector<bool> expanded_;
  std::vector<std::string> variables_;
};

YamlNode conf_scalar(std::string_view text, YamlPlace place);
YamlNode conf_scalar(const ConfSetting& setting);
// The value of `key` in a mapping. It is added if it is missing.
YamlNode& conf_child(YamlNode* node, std::string_view key, YamlPlace place);
// The same along a path such as "auth.oauth2.issuer".
YamlNode& conf_node(YamlNode* root, std::string_view path, YamlPlace place);
void conf_set(YamlNode* root, std::string_view path, YamlNode value);
// Does nothing if `setting` is null.
void conf_copy(YamlNode* root, std::string_view path, const ConfSetting* setting);
void conf_append(YamlNode* root, std::string_view path, YamlNode item);

// rabbitmq_conf_network.cc: listeners, TLS, and the management and metrics ports.
void convert_network(ConfSettings& conf, YamlNode* root);
// The keys that begin with `prefix`, as a section `tls`. Its kind is kNull if there are none.
YamlNode convert_tls(ConfSettings& conf, const std::string& prefix);
void convert_certificate_login(ConfSettings& conf, YamlNode* tls);
YamlNode listener_node(std::string_view address, YamlNode port, bool secure);
// A port on all addresses, or ADDRESS:PORT, where :::5672 is port 5672 of ::.
YamlNode amqp_listener(const ConfSetting& setting, bool secure);
// rabbitmq_conf_protocols.cc: MQTT and STOMP, after convert_network(). Returns the default
// listeners, which open only if their plugins are enabled.
std::vector<Listener> convert_protocols(ConfSettings& conf, YamlNode* root);
// Returns whether auth_mechanisms lists ANONYMOUS. Only then may other hosts use that mechanism,
// because the file may have set anonymous_login_user for MQTT or STOMP.
bool convert_amqp10(ConfSettings& conf, YamlNode* root);
// rabbitmq_conf_auth.cc: back ends and mechanisms.
void convert_auth(ConfSettings& conf, RabbitmqConf* out);
// rabbitmq_conf_sign_on.cc: discovery and single sign-on, for the section auth.oauth2.
void convert_sign_on(ConfSettings& conf, YamlNode* oauth);
// rabbitmq_conf_vhosts.cc
VhostDefaults read_vhost_defaults(ConfSettings& conf);

}  // namespace leveret::config
