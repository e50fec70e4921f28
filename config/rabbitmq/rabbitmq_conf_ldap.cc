#include "config/rabbitmq/rabbitmq_conf_ldap.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "config/ldap/names.h"
#include "config/rabbitmq/erlang_sources.h"
#include "config/rabbitmq/erlang_term.h"
#include "protocol/base/words.h"

namespace leveret::config {
namespace {

constexpr std::string_view kLdapPrefix = "auth_ldap.";
constexpr auto kDnAttributes = std::to_array<std::string_view>({"distinguishedname", "entrydn"});

// The settings of both files, by their key in rabbitmq.conf without its prefix.
class LdapKeys {
 public:
  explicit LdapKeys(ConfSettings& conf) : conf_(conf) {
    for (const ConfSetting* server : conf.take_numbered("auth_ldap.servers."))
      servers_.push_back(*server);
    for (const ConfSetting* setting : conf.take_all(kLdapPrefix)) {
      if (!setting->key.starts_with("auth_ldap.servers."))
        keys_[setting->key.substr(kLdapPrefix.size())] = *setting;
    }
    for (const ErlangSource& source : read_erlang_sources(conf.name())) read_file(source);
  }

  const std::vector<ConfSetting>& servers() const { return servers_; }
  // Returns nothing for a key that is missing, or that has the word `unset` as its value.
  std::optional<ConfSetting> take(const std::string& key, std::string_view unset = "") {
    const auto taken = keys_.extract(key);
    if (!taken || (!unset.empty() && taken.mapped().value == unset)) return std::nullopt;
    return taken.mapped();
  }
  const std::map<std::string, ConfSetting>& rest() const { return keys_; }

 private:
  // A file that is not understood may hold a query, so no default may take its place.
  void read_file(const ErlangSource& source) {
    if (!source.is_file) return;
    std::error_code ignored;
    if (!source.text && (source.is_named || std::filesystem::exists(source.name, ignored))) {
      throw ConfigError(source.name +
                        " is missing or is not a file, and may hold the LDAP queries. Restore it, "
                        "or remove it from the set-up.");
    }
    if (!source.text) return;
    file_ = conf_.add_file(source.name);
    text_ = *source.text;
    if (std::string_view rest = text_; take_erlang_token(&rest).empty()) return;
    ErlangTerm applications;
    try {
      applications = parse_erlang_term(text_);
    } catch (const std::invalid_argument& error) {
      throw ConfigError(source.name + " " + error.what() +
                        ". Correct it, because it may hold the LDAP queries.");
    }
    for (const ErlangTerm& application : pairs_in(applications, "the file")) {
      if (!application.items[0].is_atom(kLdapApplication)) continue;
      for (const ErlangTerm& pair : pairs_in(application.items[1], kLdapApplication))
        read_pair(pair.items[0].text, pair.items[1]);
    }
  }

  ConfSetting setting_at(const ErlangTerm& term, std::string_view key,
                         std::string_view value) const {
    const auto before =
        text_.substr(0, static_cast<std::size_t>(term.source.data() - text_.data()));
    const YamlPlace place{1 + static_cast<int>(std::ranges::count(before, '\n')), 1, file_};
    return {std::string(key), std::string(value), place, place};
  }

  const std::vector<ErlangTerm>& pairs_in(const ErlangTerm& list, std::string_view key) const {
    if (list.kind != ErlangTerm::Kind::kList ||
        !std::ranges::all_of(list.items, &ErlangTerm::is_pair))
      conf_.fail(setting_at(list, key, ""), "is not understood. Write it as [{KEY, VALUE}, ...].");
    return list.items;
  }

  ConfSetting plain_setting(const std::string& key, const ErlangTerm& value) const {
    ConfSetting setting = setting_at(value, key, value.text);
    if (!value.items.empty() || value.kind == ErlangTerm::Kind::kOther)
      conf_.fail(setting,
                 "is not supported with this value. Check its name, or set it in rabbitmq.conf.");
    return setting;
  }

  // As in RabbitMQ, advanced.config wins.
  void read_pair(const std::string& key, const ErlangTerm& value) {
    if (key == "tag_queries" || key.ends_with("_access_query")) {
      const std::string name = key == "tag_queries" ? "tags" : key.substr(0, key.rfind('_'));
      keys_["queries." + name] = setting_at(value, key, value.source);
    } else if (key == "servers") {
      servers_.clear();
      for (const ErlangTerm& host : value.items) servers_.push_back(plain_setting(key, host));
    } else if (key == "ssl_options") {
      for (const ErlangTerm& pair : pairs_in(value, key)) read_tls_option(pair);
    } else if (key.ends_with("_bind") && value.items.size() == 2) {
      keys_.erase(key);
      keys_[key + ".user_dn"] = plain_setting(key, value.items[0]);
      keys_[key + ".password"] = plain_setting(key, value.items[1]);
    } else {
      keys_[key == "pool_size" ? "connection_pool_size" : key] = plain_setting(key, value);
    }
  }

  void read_tls_option(const ErlangTerm& pair) {
    const std::string& name = pair.items[0].text;
    const std::string key = "ssl_options." + (name == "server_name_indication" ? "sni" : name);
    const ErlangTerm& value = pair.items[1];
    keys_[key] = setting_at(
        value, key,
        name == "server_name_indication" && value.is_atom("disable") ? "none" : value.text);
  }

  ConfSettings& conf_;
  std::map<std::string, ConfSetting> keys_;
  std::vector<ConfSetting> servers_;
  const std::string* file_ = nullptr;  // that is being read
  std::string_view text_;              // of that file
};

class LdapConverter {
 public:
  LdapConverter(ConfSettings& conf, const LdapEntry& entry)
      : conf_(conf), entry_(entry), keys_(conf) {
    section_.place = entry.setting->key_place;
  }

  YamlNode convert(LdapOrigin* origin) {
    convert_servers();
    convert_users();
    convert_queries(origin);
    convert_times();
    report_rest();
    return std::move(section_);
  }

 private:
  void copy(std::string_view path, const std::optional<ConfSetting>& setting) {
    if (setting) conf_copy(&section_, path, &*setting);
  }
  void set(std::string_view path, std::string_view text) {
    conf_set(&section_, path, conf_scalar(text, section_.place));
  }
  bool take_switch(const std::string& key) {
    const auto setting = keys_.take(key);
    return setting && conf_.boolean(*setting);
  }

  void convert_servers() {
    if (keys_.servers().empty())
      conf_.fail(*entry_.setting, "turns on LDAP logins. Set auth_ldap.servers.1.");
    const bool is_ldaps = take_switch("use_ssl");
    const bool starts_tls = take_switch("use_starttls");
    const auto port = keys_.take("port");
    for (const ConfSetting& server : keys_.servers()) {
      if (server.value.find('/') != std::string::npos)
        conf_.fail(server, "is a URL. Write only the host, and set auth_ldap.port and use_ssl.");
      const bool is_ipv6 = std::ranges::count(server.value, ':') > 1;
      YamlNode url = conf_scalar(server);
      url.text = (is_ldaps ? "ldaps://" : "ldap://") +
                 (is_ipv6 ? "[" + server.value + "]" : server.value) +
                 (port ? ":" + port->value : "");
      conf_append(&section_, "servers", std::move(url));
    }
    if (starts_tls) set("start_tls", "true");
    keys_.take("ssl_options");
    for (const auto& [key, name] : {std::pair{"cacertfile", "ca"},
                                    {"certfile", "certificate"},
                                    {"keyfile", "key"},
                                    {"password", "key_password"},
                                    {"sni", "server_name"}}) {
      const auto setting = keys_.take(std::string("ssl_options.") + key, "none");
      if (setting && !is_ldaps && !starts_tls) {
        conf_.note(*setting, "has no effect without auth_ldap.use_ssl or auth_ldap.use_starttls");
      } else if (setting) {
        // The certificate's file may hold the key too.
        if (name == std::string_view("certificate")) copy("key", setting);
        copy(name, setting);
      }
    }
  }

  // Returns whether the account is the user who logs in.
  bool convert_account(const std::string& key, const std::string& path) {
    const auto word = keys_.take(key);
    const auto dn = keys_.take(key + ".user_dn");
    const auto password = keys_.take(key + ".password");
    if (!word && (dn || password)) {
      if (!dn || !password)
        conf_.fail(dn ? *dn : *password, "is incomplete. Set both user_dn and password.");
      copy(path + ".dn", dn);
      copy(path + ".password", password);
      return false;
    }
    const bool is_user = !word || conf_.choice(*word, {"as_user", "anon"}) == 0;
    set(path, is_user ? "user" : "anonymous");
    return is_user;
  }

  void convert_users() {
    const bool searches_as_user = convert_account("dn_lookup_bind", "account");
    convert_account("other_bind", "query_account");
    const ConfSetting pattern =
        keys_.take("user_dn_pattern")
            .value_or(ConfSetting{"", "${username}", section_.place, section_.place});
    const auto bind_pattern = keys_.take("user_bind_pattern", "none");
    const auto attribute = keys_.take("dn_lookup_attribute", "none");
    const auto base = keys_.take("dn_lookup_base", "none");
    const auto group_base = keys_.take("group_lookup_base", "none");
    copy("group_base", group_base ? group_base : base);
    copy("user_filter", keys_.take("user_filter"));
    // Such a search finds nothing, and RabbitMQ then uses the pattern as the DN.
    const bool searches_dn = attribute && normalize_dn(pattern.value) &&
                             !has_word(kDnAttributes, lower_case(attribute->value));
    if (searches_dn) conf_.note(*attribute, "has no effect, because user_dn_pattern is a DN");
    if (!attribute || searches_dn) {
      copy("user_dn", pattern);
      return copy("bind_name", bind_pattern);
    }
    if (!base) conf_.fail(*attribute, "searches for users. Set auth_ldap.dn_lookup_base.");
    copy("search.base", base);
    copy("search.attribute", attribute);
    copy("search.value", pattern);
    if (searches_as_user) {
      copy("bind_name", bind_pattern.value_or(pattern));
    } else if (bind_pattern) {
      conf_.note(*bind_pattern, "has no effect, because the user binds with the DN that is found");
    }
  }

  void convert_queries(LdapOrigin* origin) {
    copy("queries.tags", keys_.take("queries.tags"));
    if (entry_.internal_permissions) {
      set("internal_permissions", "true");
      // It restricts the users as that query would.
      origin->given_queries.emplace_back("vhost_access");
    }
    for (const std::string name : {"vhost_access", "resource_access", "topic_access"}) {
      const auto query = keys_.take("queries." + name);
      if (entry_.internal_permissions) {
        if (query) conf_.note(*query, "has no effect, because the permissions are internal");
        continue;
      }
      set("queries." + name, LdapQueries::kAllow);
      copy("queries." + name, query);
      (query ? origin->given_queries : origin->default_queries).push_back(name);
    }
    if (origin->default_queries.size() == 3) {
      conf_.note(*entry_.setting,
                 "has no access queries. As in RabbitMQ, every user of the directory may then do "
                 "everything in every vhost. Set auth_ldap.queries.vhost_access");
    }
  }

  void convert_milliseconds(const std::string& path, const std::optional<ConfSetting>& setting,
                            std::int64_t most) {
    if (!setting) return;
    const auto given = whole_number<std::int64_t>(setting->value);
    if (!given && setting->value != "infinity")
      conf_.fail(*setting, "is not a time. Write a number of milliseconds.");
    // A request without a time limit would keep the broker from the next server.
    if (!given && path == "timeout")
      return conf_.note(*setting, "has no effect: a request ends after 5 seconds");
    if (given > most) conf_.note(*setting, "is limited to " + std::to_string(most) + " ms");
    const std::int64_t time = std::min(given.value_or(most), most);
    conf_set(&section_, path, conf_scalar(std::to_string(time) + "ms", setting->value_place));
  }

  void convert_times() {
    constexpr std::int64_t kDayMs = 86'400'000;
    convert_milliseconds("timeout", keys_.take("timeout"), 60'000);
    convert_milliseconds("idle_timeout", keys_.take("idle_timeout"), kDayMs);
    if (!entry_.is_cached) return;
    set("cache", "15s");
    if (const ConfSetting* time = conf_.take("auth_cache.cache_ttl"))
      convert_milliseconds("cache", *time, kDayMs);
  }

  // Ignoring one of these keys gives nobody more access. Null: the key is not one of them. Empty:
  // the setting asks for what Leveret does anyway.
  static const char* why_harmless(const std::string& key, const std::string& value) {
    constexpr auto kTlsTuning = std::to_array<std::string_view>(
        {"fail_if_no_peer_cert", "client_renegotiation", "secure_renegotiate", "reuse_sessions",
         "honor_cipher_order", "honor_ecc_order", "log_alert", "log_level", "dhfile",
         "customize_hostname_check"});
    if (key == "enabled" || key == "ssl_hostname_verification") return "";
    if (key == "connection_pool_size") return "has no effect: Leveret opens up to 20 connections";
    if (key == "log")
      return value == "false" ? "" : "has no effect: use `leveretctl explain_login USER`";
    if (key == "anon_auth") return value == "false" ? "" : "has no effect: a password is required";
    if (!key.starts_with("ssl_options.")) return nullptr;
    const std::string_view option = split_at(split_at(key, '.').second, '.').first;
    if (has_word(kTlsTuning, option) || (option == "crl_check" && value == "false")) return "";
    if (option == "verify" || option == "hostname_verification") {
      return value.ends_with("none")
                 ? "has no effect: Leveret always verifies the server's certificate"
                 : "";
    }
    if (option == "depth")
      return "has no effect: any chain that leads to a trusted certificate is accepted";
    return option == "versions" ? "has no effect: Leveret uses TLS 1.2 or 1.3" : nullptr;
  }

  void report_rest() {
    for (const auto& [key, setting] : keys_.rest()) {
      const char* note = why_harmless(key, setting.value);
      if (note == nullptr) {
        conf_.fail(setting,
                   "is not supported, and ignoring it could allow more access than the file "
                   "intends. Correct the key, or remove it.");
      }
      if (*note != '\0') conf_.note(setting, note);
    }
  }

  ConfSettings& conf_;
  const LdapEntry& entry_;
  LdapKeys keys_;
  YamlNode section_;
};

}  // namespace

YamlNode convert_ldap(ConfSettings& conf, const LdapEntry& entry, LdapOrigin* origin) {
  return LdapConverter(conf, entry).convert(origin);
}

}  // namespace leveret::config
