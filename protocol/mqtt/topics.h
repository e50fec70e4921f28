#pragma once

#include <optional>
#include <string_view>

// MQTT's topic names and topic filters. These functions do not check the encoding.
namespace leveret::protocol::mqtt {

bool is_valid_topic(std::string_view topic);
// Also accepts "$share/GROUP/FILTER".
bool is_valid_filter(std::string_view filter);
// Whether each "+" is a complete level, and "#" only the complete last level.
bool has_valid_wildcards(std::string_view filter);

struct SharedFilter {
  std::string_view group;
  std::string_view filter;
};
// Empty: the filter does not begin with "$share/". A part that is missing is empty.
std::optional<SharedFilter> split_shared(std::string_view filter);

// Compares the levels only; see hides_topic(). `separator` stands between the levels of both.
// REQUIRES: the filter is valid and not shared.
bool levels_match(std::string_view filter, std::string_view topic, char separator = '/');
// A filter that begins with a wildcard does not match a topic that begins with "$".
inline bool hides_topic(std::string_view filter, std::string_view topic) {
  return topic.starts_with('$') && (filter.starts_with('+') || filter.starts_with('#'));
}

}  // namespace leveret::protocol::mqtt
