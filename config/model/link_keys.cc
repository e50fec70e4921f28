#include "config/model/link_keys.h"

#include <algorithm>
#include <cmath>
#include <stdexcept>
#include <utility>

#include "config/model/shovel_settings.h"
#include "protocol/base/words.h"

namespace leveret::config {

void LinkKeys::add_defaults(protocol::FieldTable table) {
  for (const auto& [key, value] : table) left_.emplace(key, value);
}

void LinkKeys::rename(const std::string& from, const std::string& to) {
  if (const auto value = take(from)) left_.emplace(to, *value);
}

void LinkKeys::refuse(const std::string& key, const std::string& expected) {
  throw std::invalid_argument(key + " should be " + expected);
}

std::optional<protocol::FieldValue> LinkKeys::take(const std::string& key) {
  const auto node = left_.extract(key);
  return node && !node.mapped().is_void() ? std::optional(node.mapped()) : std::nullopt;
}

std::optional<std::string> LinkKeys::name(const std::string& key) {
  const auto value = take(key);
  if (!value) return std::nullopt;
  if (!value->string() || value->payload.size() > UINT8_MAX)
    refuse(key, "text of at most 255 bytes");
  return std::string(value->payload);
}

std::string LinkKeys::choice(const std::string& key,
                             std::initializer_list<std::string_view> choices) {
  const auto given = name(key);
  std::string expected;
  for (const std::string_view& known : choices) {
    if (!given || *given == known) return std::string(known);
    if (!expected.empty()) expected += &known + 1 == choices.end() ? " or " : ", ";
    expected += known;
  }
  refuse(key, expected);
}

bool LinkKeys::flag(const std::string& key) {
  const auto value = take(key);
  if (value && !value->boolean()) refuse(key, "true or false");
  return value && *value->boolean();
}

std::optional<std::int64_t> LinkKeys::integer(const std::string& key, std::int64_t min,
                                              std::int64_t max) {
  const auto value = take(key);
  if (!value) return std::nullopt;
  const auto given = value->integer();
  if (!given || *given < min || *given > max)
    refuse(key, "a number from " + std::to_string(min) + " to " + std::to_string(max));
  return given;
}

std::chrono::milliseconds LinkKeys::seconds(const std::string& key,
                                            std::chrono::milliseconds otherwise) {
  constexpr double kYearSeconds = 365.0 * 86'400;
  const auto value = take(key);
  if (!value) return otherwise;
  const double given = value->number().value_or(-1);
  if (std::isnan(given) || given < 0) refuse(key, "a number of seconds, 0 or more");
  return std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::duration<double>(std::min(given, kYearSeconds)));
}

std::string LinkKeys::table(const std::string& key) {
  const auto value = take(key);
  if (value && !value->table() && !value->payload.empty()) refuse(key, "an object");
  return value ? std::string(value->payload) : "";
}

std::vector<Url> LinkKeys::uris(const std::string& key) {
  std::vector<Url> result;
  const auto add = [&](const protocol::FieldValue& text) {
    auto uri = parse_url(text.string().value_or(""));
    if (uri) uri->scheme = lower_case(uri->scheme);
    if (!uri || (uri->scheme != "amqp" && uri->scheme != "amqps") ||
        vhost_of(*uri).size() > UINT8_MAX) {
      refuse(key, "an AMQP URI, or a list of them");
    }
    result.push_back(std::move(*uri));
  };
  const protocol::FieldValue given = take(key).value_or(protocol::FieldValue());
  for (const auto& text : given.items()) add(text);
  if (result.empty()) add(given);
  return result;
}

void LinkKeys::finish(const std::string& subject) const {
  if (!left_.empty())
    throw std::invalid_argument("'" + left_.begin()->first + "' is not a key of " + subject);
}

void check_uri_hosts(const std::string& key, const std::vector<Url>& uris) {
  for (const Url& uri : uris) {
    if (uri.host.empty() && (uri.port != 0 || uri.scheme == "amqps"))
      LinkKeys::refuse(key, "a URI with a host, or amqp:// without a port for this broker");
  }
}

}  // namespace leveret::config
