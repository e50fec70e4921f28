#include "protocol/mqtt/topic_keys.h"

#include <algorithm>
#include <cstddef>

#include "protocol/limits.h"
#include "protocol/mqtt/topics.h"

namespace leveret::protocol::mqtt {
namespace {

constexpr std::string_view kSparkplugDot = "___";

// Returns the position of `dot` if the text begins with "spAv" or "spBv", a number, `dot`, another
// number and `separator`. Otherwise it returns 0.
std::size_t find_sparkplug_dot(std::string_view text, std::string_view dot, char separator) {
  constexpr std::string_view kDigits = "0123456789";
  constexpr std::size_t kMajorAt = 4;
  if (!text.starts_with("spAv") && !text.starts_with("spBv")) return 0;
  const std::size_t at = text.find_first_not_of(kDigits, kMajorAt);
  if (at == kMajorAt || at == text.npos || !text.substr(at).starts_with(dot)) return 0;
  const std::size_t end = text.find_first_not_of(kDigits, at + dot.size());
  return end != at + dot.size() && end != text.npos && text[end] == separator ? at : 0;
}

// Unlike with std::replace(), the compiler can handle many characters at a time.
void assign_replacing(std::string_view text, char from, char to, std::string* out) {
  out->resize(text.size());
  std::ranges::transform(text, out->data(), [from, to](char c) { return c == from ? to : c; });
}

}  // namespace

std::string_view key_of_topic(std::string_view topic, bool sparkplug, std::string* scratch) {
  assign_replacing(topic, '/', '.', scratch);
  if (const std::size_t at = sparkplug ? find_sparkplug_dot(topic, ".", '/') : 0; at != 0)
    scratch->replace(at, 1, kSparkplugDot);
  return *scratch;
}

std::string_view topic_of_key(std::string_view key, bool sparkplug, std::string* scratch) {
  assign_replacing(key, '.', '/', scratch);
  if (const std::size_t at = sparkplug ? find_sparkplug_dot(key, kSparkplugDot, '.') : 0; at != 0)
    scratch->replace(at, kSparkplugDot.size(), 1, '.');
  return *scratch;
}

std::string switched_key(std::string_view key, bool sparkplug) {
  const std::string_view old_dot = sparkplug ? "." : kSparkplugDot;
  const std::size_t at = find_sparkplug_dot(key, old_dot, '.');
  if (at == 0) return {};
  std::string switched(key);
  switched.replace(at, old_dot.size(), sparkplug ? kSparkplugDot : ".");
  if (switched.size() > kShortStringMax) switched.clear();
  return switched;
}

bool is_key_of(std::string_view key, std::string_view topic_or_filter) {
  if (key.size() != topic_or_filter.size()) {
    const std::size_t at = find_sparkplug_dot(topic_or_filter, ".", '/');
    if (at == 0 || !key.starts_with(topic_or_filter.substr(0, at)) ||
        !key.substr(at).starts_with(kSparkplugDot)) {
      return false;
    }
    key.remove_prefix(at + kSparkplugDot.size());
    topic_or_filter.remove_prefix(at + 1);
  }
  return std::ranges::equal(key, topic_or_filter, [](char in_key, char c) {
    return in_key == (c == '/' ? '.' : c == '+' ? '*' : c);
  });
}

std::string_view exact_topic(FieldTable headers, std::string_view routing_key) {
  const std::string_view topic = headers.get(kTopicHeader).string().value_or("");
  return is_valid_topic(topic) && is_key_of(routing_key, topic) ? topic : std::string_view();
}

}  // namespace leveret::protocol::mqtt
