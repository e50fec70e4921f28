#include "config/rabbitmq/erlang_config.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "config/rabbitmq/erlang_term.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

// As take_erlang_token(), but an atom loses its quotes.
std::string_view take_unquoted_token(std::string_view* text) {
  const std::string_view token = take_erlang_token(text);
  return token.starts_with('\'') && token.size() > 2 ? token.substr(1, token.size() - 2) : token;
}

// `value` may be followed by other text.
void read_definitions_path(std::string_view value, ErlangSetting* setting) {
  if (setting->key != "load_definitions" ||
      (setting->application != "rabbit" && setting->application != "rabbitmq_management"))
    return;
  const std::string_view token = take_unquoted_token(&value);
  if (token.size() > 2 && token.starts_with('"') && token.ends_with('"') &&
      token.find('\\') == token.npos)
    setting->definitions_path = token.substr(1, token.size() - 2);
}

// `value` is {[NODE, ...], disc} or only the list, and may be followed by other text.
void read_cluster_nodes(std::string_view value, ErlangSetting* setting) {
  if (setting->application != "rabbit" || setting->key != "cluster_nodes") return;
  std::string_view token = take_unquoted_token(&value);
  if (token == "{") token = take_unquoted_token(&value);
  while (token == "[" || token == ",") {
    const std::string_view node = take_unquoted_token(&value);
    if (node.find('@') == node.npos) return;
    setting->nodes.emplace_back(node);
    token = take_unquoted_token(&value);
  }
}

}  // namespace

std::vector<ErlangSetting> settings_of_erlang_file(std::string_view text) {
  constexpr std::size_t kNameMax = 255;  // of an atom
  std::vector<ErlangSetting> settings;
  std::string application;
  std::size_t depth = 0;
  bool opens_tuple = false;
  while (!text.empty()) {
    const std::string_view token = take_unquoted_token(&text);
    if (opens_tuple && depth == 2) application = token.substr(0, kNameMax);
    if (opens_tuple && depth == 4) {
      std::string_view rest = text;
      const bool is_empty_list = take_unquoted_token(&rest) == "," &&
                                 take_unquoted_token(&rest) == "[" &&
                                 take_unquoted_token(&rest) == "]";
      settings.push_back({application, std::string(token), is_empty_list});
      rest = text;
      if (take_unquoted_token(&rest) == ",") {
        read_definitions_path(rest, &settings.back());
        read_cluster_nodes(rest, &settings.back());
      }
    }
    opens_tuple = token == "{";
    if (token == "{" || token == "[") ++depth;
    if ((token == "}" || token == "]") && depth > 0) --depth;
  }
  return settings;
}

std::vector<ErlangSetting> settings_of_erlang_arguments(std::string_view text) {
  std::vector<ErlangSetting> settings;
  const std::vector<std::string> words = split_words(text, " \t\r\n");
  std::string application;
  // A value may contain spaces, so every word that looks like a key counts as one.
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word.starts_with('-') || word.starts_with('+')) {
      application = word.substr(1, UINT8_MAX);
    } else if (std::all_of(word.begin(), word.end(), is_erlang_atom_letter) &&
               i + 1 < words.size()) {
      settings.push_back({application, word, words[i + 1] == "[]"});
      read_definitions_path(words[i + 1], &settings.back());
      read_cluster_nodes(words[i + 1], &settings.back());
    }
  }
  return settings;
}

bool may_restrict_access(const ErlangSetting& setting) {
  constexpr auto kAboutLogins = std::to_array<std::string_view>(
      {"rabbitmq_auth_backend_http", "rabbitmq_auth_backend_oauth2", "rabbitmq_auth_backend_cache",
       "rabbitmq_auth_mechanism_ssl", "rabbitmq_trust_store"});
  constexpr auto kServers = std::to_array<std::string_view>(
      {"rabbit", "rabbitmq_management", "rabbitmq_prometheus", "rabbitmq_web_dispatch", "ssl"});
  constexpr auto kKeyParts = std::to_array<std::string_view>(
      {"auth", "ssl", "listener", "tcp_config", "default_user", "default_pass", "default_perm",
       "loopback_users", "definitions", "credential_validator", "protocol_version",
       "proxy_protocol", "restrictions", "login_session_timeout"});
  if (has_word(kAboutLogins, setting.application)) return true;
  if (!has_word(kServers, setting.application)) return false;
  if (setting.key == "loopback_users" && setting.is_empty_list) return false;
  return std::any_of(kKeyParts.begin(), kKeyParts.end(), [&setting](std::string_view part) {
    return setting.key.find(part) != std::string::npos;
  });
}

bool may_restrict_other_protocols(const ErlangSetting& setting) {
  constexpr auto kApplications = std::to_array<std::string_view>(
      {"rabbitmq_mqtt", "rabbitmq_stomp", "rabbitmq_web_mqtt", "rabbitmq_web_stomp"});
  if (setting.application == "rabbit") return sets_anonymous_login(setting);
  return has_word(kApplications, setting.application) &&
         (setting.key.starts_with("allow_") || may_restrict_access({"rabbit", setting.key, false}));
}

bool sets_anonymous_login(const ErlangSetting& setting) {
  if (setting.application == "rabbitmq_amqp1_0") return setting.key == "default_user";
  return setting.application == "rabbit" && setting.key.starts_with("anonymous_login_");
}

}  // namespace leveret::config
