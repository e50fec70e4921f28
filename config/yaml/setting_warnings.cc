#include "config/yaml/setting_warnings.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>

#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

// $NAME, $(NAME) or %NAME%, as other programs write variables.
bool looks_like_variable(std::string_view text) {
  const bool is_wrapped = (text.starts_with("$(") && text.ends_with(')')) ||
                          (text.starts_with('%') && text.ends_with('%'));
  if (text.size() < 3 || (!is_wrapped && !text.starts_with('$'))) return false;
  text.remove_prefix(text.starts_with("$(") ? 2 : 1);
  text.remove_suffix(is_wrapped ? 1 : 0);
  return std::getenv(std::string(text).c_str()) != nullptr ||
         std::ranges::all_of(text, [](unsigned char c) {
           return std::isupper(c) != 0 || std::isdigit(c) != 0 || c == '_';
         });
}

// The result never quotes the secret. Null: it looks right.
const char* problem_of_secret(const YamlNode& node, std::string_view text) {
  if (text.empty()) return nullptr;
  if (std::isspace(static_cast<unsigned char>(text.back())) != 0)
    return "ends with a space or a line break, which is part of the secret";
  if (node.secret) return nullptr;
  if (looks_like_variable(text))
    return "looks like a variable, but is used as it is written; write ${NAME}";
  if (text.starts_with("{{") && text.ends_with("}}"))
    return "looks like a template that was not filled in, and is used as it is written";
  if (text.starts_with("/run/secrets/") || text.starts_with("/etc/") || text.starts_with("/var/"))
    return "looks like a path, but is itself the secret; use the key that ends in _file";
  return nullptr;
}

void check_secrets(std::string_view key, const YamlValue& value,
                   std::vector<std::string>* notices) {
  const YamlNode& node = value.node();
  if (node.kind == YamlNode::Kind::kSequence) {
    for (const YamlValue& item : value.items()) check_secrets(key, item, notices);
  } else if (node.kind == YamlNode::Kind::kMap) {
    for (const auto& [name, inner] : value.entries()) check_secrets(name, inner, notices);
  }
  if (same_spelling(key, "password_env")) {
    const char* password = std::getenv(node.text.c_str());
    if (password != nullptr && ends_with_line_break(password))
      notices->push_back(value.located("the variable " + node.text + " " + kLineBreakInSecret));
  }
  std::string_view secret;
  if (key.ends_with("password") || key.ends_with("secret")) secret = node.text;
  if (const std::size_t at = node.text.rfind('@');
      key.ends_with("uri") && at != std::string::npos) {
    secret = std::string_view(node.text).substr(0, at);
    secret.remove_prefix(secret.rfind(':') + 1);
  }
  if (const char* problem = problem_of_secret(node, secret))
    notices->push_back(value.located(problem));
}

void check_sizes(const YamlValue& section, const Limits& limits,
                 std::vector<std::string>* notices) {
  // An idle broker needs about this much. A watermark of 0 is the usual way to block publishers.
  constexpr std::uint64_t kWatermarkMin = std::uint64_t{16} << 20;
  if (section.node().kind != YamlNode::Kind::kMap) return;
  for (const auto& [key, value] : section.entries()) {
    const std::uint64_t watermark = limits.memory_watermark_bytes.value_or(0);
    if (same_spelling(key, "memory_watermark") && watermark > 0 && watermark < kWatermarkMin)
      notices->push_back(value.located("is " + std::to_string(watermark) +
                                       " bytes, which blocks all publishers; write a size such as "
                                       "512MiB, or a share such as 0.6"));
    const std::uint64_t bytes = whole_number<std::uint64_t>(value.node().text).value_or(0);
    if ((same_spelling(key, "disk_free_limit") || same_spelling(key, "max_message_size")) &&
        bytes > 0 && bytes < 1000)
      notices->push_back(
          value.located("is only " + std::to_string(bytes) + " bytes; add a unit such as MB"));
  }
}

void check_unused_sections(const YamlFields& top, const Settings& settings,
                           std::vector<std::string>* notices) {
  const auto note = [&](const char* key, bool is_used, const std::string& why) {
    if (const auto section = top.find(key); section && !is_used)
      notices->push_back(section->located(why));
  };
  const auto any_listener = [&settings](bool Listener::*flag) {
    return std::ranges::any_of(
        std::array{&settings.listeners, &settings.other_listeners, &settings.management.listeners,
                   &settings.metrics.listeners},
        [flag](const auto* list) { return std::ranges::any_of(*list, flag); });
  };
  note("tls", !settings.tls || any_listener(&Listener::tls),
       "has no effect, because no listener has `tls: true`; connections are not encrypted");
  note("trusted_proxies",
       settings.trusted_proxies.empty() || any_listener(&Listener::proxy_protocol),
       "has no effect, because no listener has `proxy_protocol: true`");
  const auto has = [&settings](AuthBackend it) {
    return std::ranges::count(settings.auth.methods.backends, it) > 0;
  };
  note("auth", !settings.auth.http || has(AuthBackend::kHttp),
       "http has no effect, because auth.backends does not list it");
  note("auth", !settings.auth.oauth2 || has(AuthBackend::kOAuth2),
       "oauth2 has no effect, because auth.backends does not list it");
}

}  // namespace

void warn_about_settings(const YamlFields& top, Configuration* configuration) {
  std::vector<std::string>* notices = &configuration->notices;
  for (const char* key : {"users", "auth", "tls", "management", "metrics", "cluster", "replication",
                          "mqtt", "stomp", "amqp10", "shovels", "federation_upstreams"}) {
    if (const auto section = top.find(key)) check_secrets(key, *section, notices);
  }
  if (const auto limits = top.find("limits"))
    check_sizes(*limits, configuration->settings.limits, notices);
  check_unused_sections(top, configuration->settings, notices);
}

}  // namespace leveret::config
