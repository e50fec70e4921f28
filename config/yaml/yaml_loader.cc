#include "config/yaml/yaml_loader.h"

#include <algorithm>
#include <deque>
#include <filesystem>
#include <optional>
#include <utility>

#include "config/model/exchange_types.h"
#include "config/rabbitmq/rabbitmq_conf.h"
#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "config/rabbitmq/rabbitmq_definitions.h"
#include "config/yaml/config_check.h"
#include "config/yaml/definition_warnings.h"
#include "config/yaml/included_definitions.h"
#include "config/yaml/input_files.h"
#include "config/yaml/setting_warnings.h"
#include "config/yaml/topology_warnings.h"
#include "config/yaml/yaml_arguments.h"
#include "config/yaml/yaml_definitions.h"
#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_keys.h"
#include "config/yaml/yaml_reader.h"
#include "config/yaml/yaml_sections.h"
#include "config/yaml/yaml_settings.h"
#include "config/yaml/yaml_text.h"
#include "config/yaml/yaml_tree.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

void note_short_timeouts(const YamlFields& top, std::vector<std::string>* notices) {
  const auto note = [notices](const std::optional<YamlValue>& value) {
    if (value) value->note_short_duration(1000, notices);
  };
  if (const auto section = top.find("limits")) {
    const YamlFields limits(*section, yaml_keys::kLimits);
    note(limits.find("handshake_timeout"));
    note(limits.find("consumer_timeout"));
  }
  const auto auth = top.find("auth");
  if (const auto http = auth ? YamlFields(*auth, yaml_keys::kAuth).find("http") : std::nullopt)
    note(YamlFields(*http, yaml_keys::kHttpAuth).find("timeout"));
}

void note_users_without_password(const YamlFields& top, std::vector<std::string>* notices) {
  const auto users = top.find("users");
  if (!users) return;
  for (const YamlValue& user : users->items()) {
    if (user.node().kind != YamlNode::Kind::kMap) continue;
    for (const auto& [key, value] : user.entries()) {
      if (!same_spelling(key, "password_hash") || !value.node().text.empty()) continue;
      notices->push_back(value.located("is empty: this user cannot log in with a password"));
    }
  }
}

void note_blank_loopback_users(const YamlFields& top, Configuration* result) {
  const auto users = top.find("loopback_users");
  if (!users || !result->settings.loopback_users.empty() ||
      users->node().kind == YamlNode::Kind::kSequence || same_spelling(users->node().text, "none"))
    return;
  result->notices.push_back(
      users->located("is blank, so every user can log in from other hosts; write [guest], or none "
                     "if you mean it"));
}

void note_unused_proxy(const YamlFields& top, Configuration* result) {
  const AuthSettings& auth = result->settings.auth;
  if (!top.find("auth") || auth.http || (auth.oauth2 && auth.oauth2->makes_requests())) return;
  for (const auto& [key, value] : top.require("auth").entries()) {
    if (!same_spelling(key, "proxy") || value.node().text.empty()) continue;
    result->notices.push_back(value.located(
        "has no effect, because neither auth.http nor auth.oauth2 names a server to call"));
  }
}

// The document as Leveret configuration, from any format. *conf gets the rest of a
// rabbitmq.conf.
YamlNode read_document(const std::string& text, const std::string& name,
                       std::deque<std::string>* files, std::optional<RabbitmqConf>* conf,
                       Configuration* result) {
  std::vector<std::string>* notices = &result->notices;
  const std::string decoded = decode_yaml(text, name).text;
  if (is_rabbitmq_conf(decoded, name) || !rabbitmq_drop_ins(name).empty())
    return std::move(conf->emplace(parse_rabbitmq_conf(decoded, name, files, notices)).root);
  YamlNode root = parse_yaml(text, name, notices);
  if (!is_rabbitmq_export(root)) {
    drop_templates(&root);
    expand_variables(&root, name, notices);
    // Definitions that were written by hand do not say what they are.
    if (!name.ends_with(".json") || !has_only_definitions(root)) return root;
  }
  adopt_rabbitmq_definitions(&root, name, yaml_keys::kTop.names(), notices, &result->skipped);
  return root;
}

// As in RabbitMQ, loaded definitions replace the default user. If they have no users, a default
// user with a configured password is kept, but guest with password guest never is.
void settle_default_user(const RabbitmqConf& conf, const std::string& name, Configuration* result) {
  Definitions& all = result->definitions;
  const bool described = conf.default_user.kind != YamlNode::Kind::kNull;
  result->users_configured =
      std::any_of(all.users.begin(), all.users.end(), [](const auto& it) { return !it.built_in; });
  if (result->users_configured) {
    if (described) {
      result->notices.push_back(
          name + ": the default user is left out, because the loaded definitions have users");
    }
    return;
  }
  if (described || all.users.empty()) {
    Definitions own = read_definitions(
        YamlFields(YamlValue(name, conf.default_user, ""), yaml_keys::kTop), &result->notices);
    all.users = std::move(own.users);
    all.permissions = std::move(own.permissions);
    if (!conf.loads_definitions) all.vhosts.clear();
    const auto is_same = [&own](const auto& it) { return it.name == own.vhosts.front().name; };
    if (std::none_of(all.vhosts.begin(), all.vhosts.end(), is_same))
      all.vhosts.push_back(own.vhosts.front());
  }
  if (conf.loads_definitions && !conf.has_default_password) all.users.front().password_hash.clear();
}

// Release 0.4.0 has started with any such settings, so a mistake in them is only recorded here.
void read_pending_ldap(const RabbitmqConf& conf, const std::string& name, LdapOrigin* origin) {
  *origin = conf.ldap;
  if (!origin->is_pending || !origin->error.empty()) return;
  try {
    ConfigCheck::without_recording([&] {
      origin->pending = yaml_keys::read_ldap(YamlValue(name, conf.pending_ldap, "auth.ldap"));
    });
  } catch (const ConfigError& error) {
    origin->error = error.what();
  }
}

void note_plain_ldap(const std::string& name, Configuration* result) {
  const auto& ldap = result->ldap.pending ? result->ldap.pending : result->settings.auth.ldap;
  if (!ldap || ldap->start_tls) return;
  for (const LdapServer& server : ldap->servers) {
    if (server.is_ldaps || server.host == "localhost" || server.host == "::1" ||
        server.host.starts_with("127."))
      continue;
    return result->notices.push_back(name + ": passwords reach " + server.url() +
                                     " without encryption; use LDAPS or StartTLS");
  }
}

void finish_rabbitmq_conf(const RabbitmqConf& conf, const std::string& name,
                          Configuration* result) {
  result->variables_used = conf.variables;
  result->default_login_given = conf.has_default_password;
  result->plugin_listeners = conf.plugin_listeners;
  result->vhost_defaults = conf.vhost_defaults;
  result->settings.cluster_name = conf.cluster_name;
  result->settings.amqp10.anonymous_is_local = !conf.lists_anonymous;
  result->settings.metrics.second_path = split_words(conf.metrics_path, "/");
  read_pending_ldap(conf, name, &result->ldap);
  settle_default_user(conf, name, result);
  for (HttpSettings* http : {&result->settings.management, &result->settings.metrics}) {
    for (Listener& listener : http->listeners) listener.beside_amqp = listener.address.empty();
  }
  for (Listener& listener : result->settings.other_listeners)
    listener.beside_amqp = listener.address.empty();
}

void note_digests(const YamlFields& top, Configuration* result) {
  for (const YamlKey& key : yaml_keys::kTop.keys) {
    const auto section = top.find(key.name);
    if (section && (key.forms & YamlKey::kPerNode) == 0)
      result->digests[std::string(key.name)] = digest_of(section->node());
  }
}

void note_cluster(const YamlFields& top, Configuration* result) {
  if (const std::string& name = result->settings.cluster->preferred; !name.empty())
    result->digests["cluster.prefer"] = digest_of(YamlNode(), name);
  if (result->settings.cluster->nodes.size() % 2 == 0) {
    result->notices.push_back(top.require("cluster").located(
        "has an even number of nodes, which tolerates no more failures than one node fewer"));
  }
}

// An exchange that the file does not know is checked when a client connects.
void check_mqtt_exchange(const YamlValue& section, const Configuration& loaded) {
  const MqttSettings& mqtt = loaded.settings.mqtt;
  const auto check = [&](std::string_view name, std::string_view type) {
    if (name != mqtt.exchange || type == "topic" || type == "x-mqtt-topic") return;
    section.fail("names the exchange '" + mqtt.exchange + "' of type " + std::string(type) +
                 "; expected mqtt.exchange to be of type topic or x-mqtt-topic");
  };
  for (const PredeclaredExchange& known : kPredeclaredExchanges) check(known.name, known.type);
  for (const ExchangeDefinition& defined : loaded.definitions.exchanges) {
    if (defined.vhost == mqtt.vhost) check(defined.name, defined.type);
  }
}

bool is_blank_configuration(const std::string& text, const std::string& name) {
  const auto is_blank = [](const std::string& bytes, const std::string& file) {
    return std::ranges::all_of(split_words(decode_yaml(bytes, file).text, "\r\n"),
                               [](const std::string& line) {
                                 const std::size_t first = line.find_first_not_of(" \t");
                                 return first == line.npos || line[first] == '#';
                               });
  };
  return is_blank(text, name) &&
         std::ranges::all_of(rabbitmq_drop_ins(name), [&](const std::string& file) {
           return is_blank(read_text_file(file), file);
         });
}

// A slip in a template may stand in thousands of places.
void shorten(std::vector<std::string>* notices) {
  constexpr std::size_t kNoticesMax = 1000;
  if (notices->size() <= kNoticesMax) return;
  const std::size_t more = notices->size() - kNoticesMax;
  notices->resize(kNoticesMax);
  notices->push_back("and " + std::to_string(more) + " more notices about the configuration");
}

Configuration read_configuration(const std::string& text, const std::string& name) {
  Configuration result;
  std::deque<std::string> included;
  std::optional<RabbitmqConf> conf;
  YamlNode root = read_document(text, name, &included, &conf, &result);
  result.is_empty = conf ? !conf->loads_definitions && is_blank_configuration(text, name)
                         : root.kind == YamlNode::Kind::kNull;
  if (!result.is_empty) result.file = name;
  list_sections(&root, name);
  include_yaml_files(&root, name, &included, &result.notices);
  ConfigCheck::attempt([&] {
    for (const std::string& empty :
         include_definitions(&root, name, &included, &result.notices, &result.skipped))
      result.add_finding(kDefinitionsEmpty,
                         "the definitions directory " + empty + " has no .json file");
  });
  read_known_arguments(&root, name, &result.notices);
  const YamlFields top(YamlValue(name, root, ""), yaml_keys::kTop);
  ConfigCheck::attempt([&] { result.settings = yaml_keys::read_settings(top); });
  result.from_rabbitmq_conf = conf.has_value();
  DefinitionSources sources;
  result.definitions = read_definitions(top, &result.notices, &sources);
  result.skipped.insert(result.skipped.end(), sources.skipped.begin(), sources.skipped.end());
  if (const auto section = top.find("mqtt")) check_mqtt_exchange(*section, result);
  // The warnings need complete definitions.
  if (ConfigCheck::has_errors()) return result;
  warn_about_definitions(top, sources, &result);
  warn_about_topology(sources, &result);
  if (!conf) warn_about_settings(top, &result);
  if (!conf) note_short_timeouts(top, &result.notices);
  result.users_configured = top.find("users").has_value();
  // A list with only other protocols keeps the default AMQP listener.
  result.listeners_configured =
      top.find("listeners").has_value() &&
      (!result.settings.listeners.empty() || result.settings.other_listeners.empty());
  result.loopback_users_configured = top.find("loopback_users").has_value();
  if (const auto section = top.find("amqp10"); section && !conf) {
    result.amqp10_vhost_configured = std::ranges::any_of(
        section->node().entries, [](const YamlEntry& it) { return it.key == "vhost"; });
  }
  if (conf) finish_rabbitmq_conf(*conf, name, &result);
  if (!conf) yaml_keys::note_sections_without_listener(top, result.settings, &result.notices);
  note_users_without_password(top, &result.notices);
  if (!conf) note_blank_loopback_users(top, &result);
  note_unused_proxy(top, &result);
  note_plain_ldap(name, &result);
  // A reload reports a change of these settings like any other.
  if (result.ldap.pending) conf_set(&root, "auth.ldap", std::move(conf->pending_ldap));
  for (const YamlEntry& it : root.entries)
    result.sections[it.key] = summarise_section(it.key, it.value);
  // A rabbitmq.conf may get its section `cluster` later.
  if (result.settings.cluster || conf) note_digests(top, &result);
  if (result.settings.cluster) note_cluster(top, &result);
  shorten(&result.notices);
  return result;
}

}  // namespace

Configuration load_yaml(const std::string& text, const std::string& name) {
  Configuration result;
  ConfigCheck::attempt([&] { result = read_configuration(text, name); });
  ConfigCheck::throw_errors();
  return result;
}

bool is_blank_file(const std::string& path) {
  std::error_code unreadable;
  return is_blank_configuration(
      std::filesystem::is_regular_file(path, unreadable) ? read_text_file(path) : "", path);
}

Configuration load_yaml_file(const std::string& path) {
  const bool only_drop_ins = has_settings_elsewhere(path) && !std::filesystem::exists(path);
  InputFiles inputs = take_inherited_inputs();
  const InputRecorder recorder(&inputs);
  Configuration result = load_yaml(only_drop_ins ? "" : read_text_file(path), path);
  result.inputs = std::move(inputs);
  return result;
}

}  // namespace leveret::config
