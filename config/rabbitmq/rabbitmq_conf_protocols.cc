#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/listener_kinds.h"
#include "config/rabbitmq/rabbitmq_conf_settings.h"

// The keys of rabbitmq.conf for AMQP 1.0, and for the plugins of MQTT and STOMP, also over
// WebSocket.

namespace leveret::config {
namespace plugin_keys {
namespace {

const YamlNode* child_of(const YamlNode& node, std::string_view key) {
  for (const YamlEntry& entry : node.entries) {
    if (entry.key == key) return &entry.value;
  }
  return nullptr;
}

// The values of a section `tls` that make a difference to a client.
std::map<std::string, std::string> effective_tls(const YamlNode& tls) {
  std::map<std::string, std::string> values;
  for (const YamlEntry& entry : tls.entries) values[entry.key] = entry.value.text;
  if (!values.contains("client_certificates")) {
    for (const char* key : {"ca", "verify_depth", "login_from"}) values.erase(key);
  }
  return values;
}

// Converts the listener keys of one plugin.
class ListenerKeys {
 public:
  ListenerKeys(ConfSettings& conf, const ListenerKind& kind, YamlNode* root)
      : conf_(conf),
        kind_(kind),
        prefix_(std::string(kind.plugin.substr(std::string_view("rabbitmq_").size())) + "."),
        root_(root) {
    const ConfSetting* proxy = conf.take(prefix_ + "proxy_protocol");
    behind_proxy_ = proxy != nullptr && conf.boolean(*proxy);
  }

  // Adds the default listener to *of_plugins unless the keys replace or close it.
  void convert(std::vector<Listener>* of_plugins) {
    if (kind_.websocket ? convert_web() : convert_plain()) return;
    of_plugins->push_back({"", kind_.port, /*tls=*/false, behind_proxy_, /*beside_amqp=*/true,
                           kind_.protocol, kind_.websocket});
  }

 private:
  void add(YamlNode listener) {
    const auto set = [&listener](std::string_view key, std::string_view text) {
      conf_set(&listener, key, conf_scalar(text, listener.place));
    };
    set("protocol", kListenerProtocols[static_cast<std::size_t>(kind_.protocol)]);
    if (kind_.websocket) set("websocket", "true");
    if (behind_proxy_) set("proxy_protocol", "true");
    conf_append(root_, "listeners", std::move(listener));
  }

  bool closes(const std::string& key) {
    const ConfSetting* setting = conf_.take(prefix_ + key);
    if (setting != nullptr) conf_.choice(*setting, {"none"});
    return setting != nullptr;
  }

  // Both of these return true if the keys decide about the listener without TLS.
  bool convert_plain() {
    const bool plain_closed = closes("listeners.tcp");
    const ConfSettings::List plain = conf_.take_all(prefix_ + "listeners.tcp.");
    for (const ConfSetting* setting : plain) {
      if (!plain_closed) add(amqp_listener(*setting, /*secure=*/false));
    }
    const bool secure_closed = closes("listeners.ssl");
    for (const ConfSetting* setting : conf_.take_all(prefix_ + "listeners.ssl.")) {
      if (secure_closed) continue;
      if (child_of(*root_, "tls") == nullptr)
        conf_.fail(*setting, "needs a certificate. Set ssl_options.certfile.");
      add(amqp_listener(*setting, /*secure=*/true));
    }
    return plain_closed || !plain.empty();
  }

  bool convert_web() {
    const bool plain_closed = closes("tcp.listener");
    const ConfSetting* address = conf_.take(prefix_ + "tcp.ip");
    const ConfSetting* port = conf_.take_last({prefix_ + "tcp.port", prefix_ + "port"});
    const bool names_plain = address != nullptr || port != nullptr;
    if (names_plain && !plain_closed) add_web(address, port, /*secure=*/false);
    const bool secure_closed = closes("ssl.listener");
    address = conf_.take(prefix_ + "ssl.ip");
    port = conf_.take(prefix_ + "ssl.port");
    if (const ConfSetting* first = conf_.peek(prefix_ + "ssl.")) {
      YamlNode own = convert_tls(conf_, prefix_ + "ssl.");
      if (!secure_closed && share_tls(*first, std::move(own))) add_web(address, port, true);
    }
    return plain_closed || names_plain;
  }

  void add_web(const ConfSetting* address, const ConfSetting* port, bool secure) {
    if (address != nullptr && address->value.empty())
      conf_.fail(*address, "is empty. Set an address.");
    const std::string usual_port = std::to_string(secure ? kind_.tls_port : kind_.port);
    add(listener_node(address != nullptr ? std::string_view(address->value) : "",
                      port != nullptr ? conf_scalar(*port) : conf_scalar(usual_port, {}), secure));
  }

  // All messaging listeners use one section `tls`. False: `own` contradicts it.
  bool share_tls(const ConfSetting& first, YamlNode own) {
    const YamlNode* shared = child_of(*root_, "tls");
    const bool has_own = own.kind != YamlNode::Kind::kNull;
    if (has_own ? child_of(own, "certificate") == nullptr : shared == nullptr)
      conf_.fail(first, "needs a certificate. Set " + prefix_ + "ssl.certfile.");
    if (!has_own) return true;
    convert_certificate_login(conf_, &own);
    if (const YamlNode* lists = shared != nullptr ? child_of(*shared, "crl") : nullptr;
        lists != nullptr && child_of(own, "crl") == nullptr)
      conf_set(&own, "crl", *lists);
    if (shared == nullptr) {
      conf_set(root_, "tls", std::move(own));
    } else if (effective_tls(*shared) != effective_tls(own)) {
      conf_.note(first, "opens no port: all messaging listeners share one TLS configuration, and " +
                            prefix_ + "ssl.* differs from it. Use the values of ssl_options.*.");
      return false;
    }
    return true;
  }

  ConfSettings& conf_;
  const ListenerKind& kind_;
  const std::string prefix_;  // such as "web_mqtt."
  YamlNode* const root_;
  bool behind_proxy_ = false;
};

// Null stands for guest. False: `user` turns anonymous logins off.
bool set_anonymous(const std::string& section, const ConfSetting* user, const ConfSetting* password,
                   YamlNode* root) {
  if (user != nullptr && (user->value == "none" || user->value == "undefined")) return false;
  const auto or_guest = [](const ConfSetting* setting) {
    return setting != nullptr ? conf_scalar(*setting) : conf_scalar("guest", {});
  };
  conf_set(root, section + ".anonymous.user", or_guest(user));
  conf_set(root, section + ".anonymous.password", or_guest(password));
  return true;
}

// The user of a client that sends no name. `plugin` is "mqtt" or "stomp". False: there is none.
bool convert_anonymous(ConfSettings& conf, const std::string& plugin, YamlNode* root) {
  const ConfSetting* common_user = conf.take("anonymous_login_user");
  const ConfSetting* common_password = conf.take("anonymous_login_pass");
  const ConfSetting* user = conf.take(plugin + ".default_user");
  const ConfSetting* password = conf.take(plugin + ".default_pass");
  const ConfSetting* allowed = plugin == "mqtt" ? conf.take("mqtt.allow_anonymous") : nullptr;
  if (user == nullptr) user = common_user;
  if (password == nullptr) password = common_password;
  if (allowed != nullptr && !conf.boolean(*allowed)) return false;
  return set_anonymous(plugin, user, password, root);
}

bool convert_login_by_certificate(ConfSettings& conf, const std::string& plugin, YamlNode* root) {
  const ConfSetting* wanted = conf.take(plugin + ".ssl_cert_login");
  if (wanted == nullptr || !conf.boolean(*wanted)) return false;
  const YamlNode* tls = child_of(*root, "tls");
  if (tls == nullptr || child_of(*tls, "client_certificates") == nullptr) {
    conf.note(*wanted, "has no effect without ssl_options.verify = verify_peer");
    return false;
  }
  conf_copy(root, plugin + ".certificate_login", wanted);
  return true;
}

void convert_mqtt(ConfSettings& conf, YamlNode* root) {
  convert_anonymous(conf, "mqtt", root);
  convert_login_by_certificate(conf, "mqtt", root);
  conf_set(root, "mqtt.prefetch", conf_scalar("10", {}));
  for (const char* key : {"mqtt.vhost", "mqtt.exchange", "mqtt.prefetch",
                          "mqtt.disconnect_on_unauthorized", "mqtt.sparkplug"}) {
    conf_copy(root, key, conf.take(key));
  }
  conf_copy(root, "mqtt.topic_alias_max", conf.take("mqtt.topic_alias_maximum"));
  conf_copy(root, "mqtt.packet_max_before_login",
            conf.take("mqtt.max_packet_size_unauthenticated"));
  conf_copy(root, "mqtt.packet_max", conf.take("mqtt.max_packet_size_authenticated"));
  if (const ConfSetting* type = conf.take("mqtt.durable_queue_type")) {
    const bool quorum = conf.choice(*type, {"classic", "quorum"}) == 1;
    conf_set(root, "mqtt.quorum_queues", conf_scalar(quorum ? "true" : "false", type->value_place));
  }
  // RabbitMQ before 3.13 has this key, in milliseconds.
  if (const ConfSetting* ttl = conf.take("mqtt.subscription_ttl")) {
    conf_set(
        root, "mqtt.session_expiry_max",
        conf_scalar(ttl->value == "undefined" ? "unlimited" : ttl->value + "ms", ttl->value_place));
  }
  conf_copy(root, "mqtt.session_expiry_max", conf.take("mqtt.max_session_expiry_interval_seconds"));
}

void convert_stomp(ConfSettings& conf, YamlNode* root) {
  const bool anonymous = convert_anonymous(conf, "stomp", root);
  const bool by_certificate = convert_login_by_certificate(conf, "stomp", root);
  conf_copy(root, "stomp.vhost", conf.take("stomp.default_vhost"));
  conf_copy(root, "stomp.topic_exchange", conf.take("stomp.default_topic_exchange"));
  conf_copy(root, "stomp.nack_requeues", conf.take("stomp.default_nack_requeue"));
  conf_copy(root, "stomp.frame_max", conf.take("stomp.max_frame_size"));
  const ConfSetting* implicit = conf.take("stomp.implicit_connect");
  if (implicit == nullptr || !conf.boolean(*implicit)) return;
  if (anonymous || by_certificate) return conf_copy(root, "stomp.implicit_connect", implicit);
  conf.note(*implicit, "has no effect without stomp.default_user or stomp.ssl_cert_login");
}

// RabbitMQ allows every origin unless it has a list. Leveret has one list for both plugins, which
// gets the origins that no list excludes.
void convert_origins(ConfSettings& conf, YamlNode* root) {
  const ConfSettings::List of_mqtt = conf.take_all("web_mqtt.allow_origins.");
  const ConfSettings::List of_stomp = conf.take_all("web_stomp.allow_origins.");
  const auto allows = [](const ConfSettings::List& list, const std::string& origin) {
    return list.empty() || std::any_of(list.begin(), list.end(), [&origin](const ConfSetting* it) {
             return it->value == origin || it->value == "*";
           });
  };
  if (of_mqtt.empty() && of_stomp.empty())
    conf_append(root, "websocket.allowed_origins", conf_scalar("*", {}));
  std::set<std::string> seen;
  for (const ConfSettings::List* list : {&of_mqtt, &of_stomp}) {
    for (const ConfSetting* origin : *list) {
      if (!allows(of_mqtt, origin->value) || !allows(of_stomp, origin->value)) {
        conf.note(*origin, "has no effect: web_mqtt and web_stomp must both allow an origin");
      } else if (seen.insert(origin->value).second) {
        conf_append(root, "websocket.allowed_origins", conf_scalar(*origin));
      }
    }
  }
}

void convert_websocket(ConfSettings& conf, YamlNode* root) {
  conf_copy(root, "websocket.mqtt_path", conf.take("web_mqtt.ws_path"));
  conf_copy(root, "websocket.stomp_path", conf.take("web_stomp.ws_path"));
  if (const ConfSetting* frame = conf.take("web_stomp.ws_frame")) {
    const bool binary = conf.choice(*frame, {"text", "binary"}) == 1;
    conf_set(root, "websocket.stomp_binary_frames",
             conf_scalar(binary ? "true" : "false", frame->value_place));
  }
  convert_origins(conf, root);
}

}  // namespace
}  // namespace plugin_keys

std::vector<Listener> convert_protocols(ConfSettings& conf, YamlNode* root) {
  std::vector<Listener> of_plugins;
  for (const ListenerKind& kind : kListenerKinds) {
    if (!kind.plugin.empty()) plugin_keys::ListenerKeys(conf, kind, root).convert(&of_plugins);
  }
  plugin_keys::convert_mqtt(conf, root);
  plugin_keys::convert_stomp(conf, root);
  plugin_keys::convert_websocket(conf, root);
  return of_plugins;
}

bool convert_amqp10(ConfSettings& conf, YamlNode* root) {
  conf_copy(root, "amqp10.sessions_per_connection", conf.take("session_max_per_connection"));
  conf_copy(root, "amqp10.links_per_session", conf.take("link_max_per_session"));
  // The keys amqp1_0.* are those of RabbitMQ 3's plugin.
  const ConfSetting* vhost = conf.take("amqp1_0.default_vhost");
  conf_copy(root, "amqp10.vhost", vhost != nullptr ? vhost : conf.take("default_vhost"));
  const ConfSetting* user = conf.take("anonymous_login_user");
  if (const ConfSetting* of_plugin = conf.take("amqp1_0.default_user")) {
    if (of_plugin->value == "none") {
      user = of_plugin;
    } else {
      conf.note(*of_plugin, "has no effect: set anonymous_login_user and anonymous_login_pass");
    }
  }
  if (!plugin_keys::set_anonymous("amqp10", user, conf.take("anonymous_login_pass"), root))
    conf_set(root, "amqp10.anonymous", conf_scalar("false", {}));
  return std::ranges::any_of(conf.take_all("auth_mechanisms."),
                             [](const ConfSetting* it) { return it->value == "ANONYMOUS"; });
}

}  // namespace leveret::config
