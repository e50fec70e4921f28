#include <algorithm>
#include <cctype>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "protocol/base/spelling.h"

// The keys of rabbitmq.conf for listeners, TLS, and the management and metrics ports.

namespace leveret::config {

namespace {

// Erlang leaves out a protocol version for which no cipher is listed, so both lists decide.
void convert_versions_and_ciphers(ConfSettings& conf, const std::string& prefix, YamlNode* tls) {
  const ConfSettings::List versions = conf.take_all(prefix + "versions.");
  bool has_1_2 = versions.empty();
  bool has_1_3 = versions.empty();
  for (const ConfSetting* version : versions) {
    const std::size_t which = conf.choice(*version, {"tlsv1.3", "tlsv1.2", "tlsv1.1", "tlsv1"});
    has_1_3 |= which == 0;
    has_1_2 |= which == 1;
    if (which > 1) conf.note(*version, "has no effect: Leveret supports TLS 1.2 and 1.3 only");
  }
  const ConfSettings::List listed = conf.take_numbered(prefix + "ciphers.");
  std::string ciphers;
  std::string suites;
  for (const ConfSetting* cipher : listed) {
    const std::string& name = cipher->value;
    std::string& list =
        name.starts_with("TLS_") && name.find("_WITH_") == name.npos ? suites : ciphers;
    list.append(list.empty() ? "" : ":").append(name);
  }
  if (!listed.empty()) {
    has_1_2 &= !ciphers.empty();
    has_1_3 &= !suites.empty();
  }
  if (versions.empty() && listed.empty()) return;
  const ConfSetting& cause = versions.empty() ? *listed.front() : *versions.front();
  if (!has_1_2 && !has_1_3) {
    conf.fail(cause,
              "leaves no usable TLS version. List tlsv1.2 or tlsv1.3, and a cipher for that "
              "version if ciphers are listed.");
  }
  if (!has_1_2) conf_set(tls, "min_version", conf_scalar("1.3", cause.value_place));
  if (!has_1_3) conf_set(tls, "max_version", conf_scalar("1.2", cause.value_place));
  if (!ciphers.empty()) conf_set(tls, "ciphers", conf_scalar(ciphers, listed.front()->value_place));
  if (!suites.empty())
    conf_set(tls, "cipher_suites", conf_scalar(suites, listed.front()->value_place));
}

void convert_peer_checks(ConfSettings& conf, const std::string& prefix, YamlNode* tls) {
  const ConfSetting* authorities = conf.take(prefix + "cacertfile");
  const ConfSetting* verify = conf.take(prefix + "verify");
  const ConfSetting* required = conf.take(prefix + "fail_if_no_peer_cert");
  conf_copy(tls, "ca", authorities);
  conf_copy(tls, "verify_depth", conf.take(prefix + "depth"));
  if (verify != nullptr && conf.choice(*verify, {"verify_none", "verify_peer"}) == 1) {
    if (authorities == nullptr)
      conf.fail(*verify, "needs trusted certificates. Set " + prefix + "cacertfile.");
    const bool optional = required != nullptr && !conf.boolean(*required);
    conf_set(tls, "client_certificates",
             conf_scalar(optional ? "optional" : "required", verify->value_place));
  } else if (required != nullptr && conf.boolean(*required)) {
    conf.fail(*required, "requires client certificates, but they are not verified. Set " + prefix +
                             "verify = verify_peer, or remove this key.");
  }
  const ConfSetting* list = conf.take(prefix + "crlfile");
  conf_copy(tls, "crl", list);
  const ConfSetting* revocation = conf.take(prefix + "crl_check");
  if (revocation != nullptr && revocation->value != "false" && list == nullptr) {
    conf.fail(*revocation,
              "cannot be honoured: Leveret does not download revocation lists, so revoked "
              "certificates would be accepted. Put the lists in a file, and set " +
                  prefix + "crlfile.");
  }
}

bool has_certificate(const YamlNode& tls) {
  return std::any_of(tls.entries.begin(), tls.entries.end(),
                     [](const YamlEntry& entry) { return entry.key == "certificate"; });
}

// RabbitMQ keeps its plain port open when the file adds TLS listeners.
YamlNode default_listener(ConfSettings& conf) {
  const char* address = conf.variable("RABBITMQ_NODE_IP_ADDRESS");
  const char* port = conf.variable("RABBITMQ_NODE_PORT");
  const bool has_port = port != nullptr && std::isdigit(static_cast<unsigned char>(*port)) != 0;
  return listener_node(address == nullptr || *address == '\0' ? "*" : address,
                       conf_scalar(has_port ? port : "5672", {}), /*secure=*/false);
}

void convert_listeners(ConfSettings& conf, bool has_tls, YamlNode* root) {
  const auto closes = [&conf](std::string_view key) {
    const ConfSetting* setting = conf.take(key);
    return setting != nullptr && same_spelling(setting->value, "none");
  };
  const bool plain_closed = closes("listeners.tcp");
  const bool secure_closed = closes("listeners.ssl");
  std::vector<YamlNode> listeners;
  bool names_plain = plain_closed;
  for (const ConfSetting* setting : conf.take_all("listeners.")) {
    const std::string& key = setting->key;
    const bool secure = key == "listeners.ssl" || key.starts_with("listeners.ssl.");
    if (!secure && key != "listeners.tcp" && !key.starts_with("listeners.tcp."))
      conf.fail(*setting, "is not a listener. Use listeners.tcp.NAME or listeners.ssl.NAME.");
    if (secure ? secure_closed : plain_closed) continue;
    if (secure && !has_tls) conf.fail(*setting, "needs a certificate. Set ssl_options.certfile.");
    names_plain |= !secure;
    listeners.push_back(amqp_listener(*setting, secure));
  }
  if (plain_closed && listeners.empty()) {
    conf.fail(*conf.take("listeners.tcp"),
              "is none, so no listener is left; expected one in listeners.tcp or listeners.ssl");
  }
  const ConfSetting* proxy = conf.take("proxy_protocol");
  const bool behind_proxy = proxy != nullptr && conf.boolean(*proxy);
  if (!names_plain && (behind_proxy || !listeners.empty()))
    listeners.push_back(default_listener(conf));
  for (YamlNode& listener : listeners) {
    if (behind_proxy) conf_copy(&listener, "proxy_protocol", proxy);
    conf_append(root, "listeners", std::move(listener));
  }
}

// The key prefixes of one HTTP listener.
struct HttpKeys {
  std::string listener;  // in front of ip and port
  std::string tls;       // in front of certfile and the like; empty: plain HTTP
  const char* default_port;
};

void add_http_listener(ConfSettings& conf, const HttpKeys& keys, bool has_tls, YamlNode* section) {
  const ConfSetting& first = *conf.peek(keys.listener);
  const ConfSetting* address = conf.take(keys.listener + "ip");
  const ConfSetting* port = conf.take(keys.listener + "port");
  if (address != nullptr && address->value.empty())
    conf.fail(*address, "is empty. Set an address.");
  if (!keys.tls.empty()) {
    YamlNode tls = convert_tls(conf, keys.tls);
    const bool has_own = tls.kind != YamlNode::Kind::kNull;
    if (has_own ? !has_certificate(tls) : !has_tls)
      conf.fail(first, "needs a certificate. Set " + keys.tls + "certfile.");
    if (has_own) conf_set(section, "tls", std::move(tls));
  }
  conf_append(section, "listeners",
              listener_node(address != nullptr ? std::string_view(address->value) : "",
                            port != nullptr ? conf_scalar(*port)
                                            : conf_scalar(keys.default_port, first.value_place),
                            !keys.tls.empty()));
}

// With a TLS listener, the plain one opens only if the file gives its port or address.
void convert_http_listeners(ConfSettings& conf, const std::string& plugin, bool has_tls,
                            YamlNode* section) {
  const bool is_management = plugin == "management.";
  std::vector<HttpKeys> all;
  const ConfSetting* closed = conf.take(plugin + "tcp.listener");
  if (closed != nullptr) conf.choice(*closed, {"none"});
  const auto add_plain = [&](const std::string& prefix) {
    const bool has_port = conf.take(prefix + "port") != nullptr;
    const bool has_address = conf.take(prefix + "ip") != nullptr;
    if (closed == nullptr && (has_port || has_address))
      all.push_back({prefix, "", is_management ? "15672" : "15692"});
  };
  add_plain(plugin + "tcp.");
  const bool secure = conf.peek(plugin + "ssl.") != nullptr;
  if (secure) all.push_back({plugin + "ssl.", plugin + "ssl.", is_management ? "15671" : "15691"});
  // management.listener.* is the older way to configure one listener.
  const ConfSetting* older = is_management ? conf.take("management.listener.ssl") : nullptr;
  if (older != nullptr && conf.boolean(*older)) {
    if (secure) conf.fail(*older, "is set beside management.ssl.*. Keep one of the two.");
    all.push_back({"management.listener.", "management.listener.ssl_opts.", "15672"});
  } else if (is_management) {
    add_plain("management.listener.");
  }
  if (all.empty() && closed != nullptr) {
    conf_node(section, "listeners", closed->key_place).kind = YamlNode::Kind::kSequence;
  } else if (all.size() == 1 && all[0].tls.empty() && !conf.take(all[0].listener + "ip")) {
    conf_copy(section, "port", conf.take(all[0].listener + "port"));
  } else {
    for (const HttpKeys& keys : all) add_http_listener(conf, keys, has_tls, section);
  }
}

void convert_management_rules(ConfSettings& conf, YamlNode* section) {
  if (const ConfSetting* disabled = conf.take("management.disable_basic_auth")) {
    conf_set(section, "basic_auth",
             conf_scalar(conf.boolean(*disabled) ? "false" : "true", disabled->value_place));
  }
  if (const ConfSetting* minutes = conf.take("management.login_session_timeout"))
    conf_set(section, "session_timeout", conf_scalar(minutes->value + "m", minutes->value_place));
  conf_copy(section, "max_body", conf.take("management.http.max_body_size"));
  const ConfSetting* none = conf.take("management.cors.allow_origins");
  if (none != nullptr) conf.choice(*none, {"none"});
  std::set<std::string> seen;
  for (const ConfSetting* origin : conf.take_all("management.cors.allow_origins.")) {
    if (none == nullptr && seen.insert(origin->value).second)
      conf_append(section, "allowed_origins", conf_scalar(*origin));
  }
}

}  // namespace

YamlNode convert_tls(ConfSettings& conf, const std::string& prefix) {
  YamlNode tls;
  if (const ConfSetting* first = conf.peek(prefix)) tls.place = first->key_place;
  if (const ConfSetting* certificate = conf.take(prefix + "certfile")) {
    const ConfSetting* key = conf.take(prefix + "keyfile");
    conf_copy(&tls, "certificate", certificate);
    conf_copy(&tls, "key", key != nullptr ? key : certificate);
  } else if (const ConfSetting* key = conf.take(prefix + "keyfile")) {
    conf.fail(*key, "has no certificate. Set " + prefix + "certfile.");
  }
  conf_copy(&tls, "key_password", conf.take(prefix + "password"));
  convert_peer_checks(conf, prefix, &tls);
  convert_versions_and_ciphers(conf, prefix, &tls);
  // Leveret never renegotiates or resumes a session, and the others only tune Erlang's TLS.
  for (const char* key :
       {"honor_cipher_order", "honor_ecc_order", "secure_renegotiate", "client_renegotiation",
        "reuse_sessions", "hibernate_after", "log_alert", "log_level", "bypass_pem_cache"}) {
    conf.take(prefix + key);
  }
  if (const ConfSetting* file = conf.take(prefix + "dhfile"))
    conf.note(*file, "has no effect: Leveret chooses parameters that match the certificate's key");
  return tls;
}

void convert_certificate_login(ConfSettings& conf, YamlNode* tls) {
  const ConfSetting* from = conf.take("ssl_cert_login_from");
  const ConfSetting* type = conf.take("ssl_cert_login_san_type");
  const ConfSetting* index = conf.take("ssl_cert_login_san_index");
  if (from == nullptr) return;
  const std::size_t part = conf.choice(
      *from, {"distinguished_name", "common_name", "subject_alternative_name", "subject_alt_name"});
  if (part == 1) conf_copy(tls, "login_from", from);
  if (part <= 1) return;
  if (type != nullptr) conf.choice(*type, {"dns", "email", "uri"});
  if (index != nullptr) conf.choice(*index, {"0"});
  conf_set(tls, "login_from",
           type != nullptr ? conf_scalar(*type) : conf_scalar("dns", from->value_place));
}

YamlNode listener_node(std::string_view address, YamlNode port, bool secure) {
  YamlNode result;
  result.place = port.place;
  if (!address.empty()) conf_set(&result, "address", conf_scalar(address, result.place));
  if (secure) conf_set(&result, "tls", conf_scalar("true", result.place));
  conf_set(&result, "port", std::move(port));
  return result;
}

YamlNode amqp_listener(const ConfSetting& setting, bool secure) {
  const std::string_view value = setting.value;
  const std::size_t colon = value.rfind(':');
  return listener_node(colon == value.npos ? "*" : value.substr(0, colon),
                       conf_scalar(value.substr(colon + 1), setting.value_place), secure);
}

void convert_network(ConfSettings& conf, YamlNode* root) {
  YamlNode tls = convert_tls(conf, "ssl_options.");
  convert_certificate_login(conf, &tls);
  const bool has_tls = has_certificate(tls);
  if (has_tls) {
    conf_set(root, "tls", std::move(tls));
  } else if (const ConfSetting* first = conf.peek("ssl_options.")) {
    conf.note(*first, "has no effect without ssl_options.certfile");
  }
  convert_listeners(conf, has_tls, root);
  YamlNode management;
  convert_http_listeners(conf, "management.", has_tls, &management);
  convert_management_rules(conf, &management);
  if (!management.entries.empty()) conf_set(root, "management", std::move(management));
  YamlNode metrics;
  convert_http_listeners(conf, "prometheus.", has_tls, &metrics);
  if (!metrics.entries.empty()) conf_set(root, "metrics", std::move(metrics));
}

}  // namespace leveret::config
