#include "protocol/mqtt/topics.h"

#include <algorithm>
#include <cstddef>

namespace leveret::protocol::mqtt {

bool is_valid_topic(std::string_view topic) {
  return !topic.empty() &&
         std::none_of(topic.begin(), topic.end(), [](char c) { return c == '+' || c == '#'; });
}

std::optional<SharedFilter> split_shared(std::string_view filter) {
  constexpr std::string_view kPrefix = "$share/";
  if (!filter.starts_with(kPrefix)) return std::nullopt;
  filter.remove_prefix(kPrefix.size());
  const std::size_t slash = filter.find('/');
  if (slash == filter.npos) return SharedFilter{filter, {}};
  return SharedFilter{filter.substr(0, slash), filter.substr(slash + 1)};
}

bool is_valid_filter(std::string_view filter) {
  if (const auto shared = split_shared(filter)) {
    if (!is_valid_topic(shared->group)) return false;
    filter = shared->filter;
  }
  return !filter.empty() && has_valid_wildcards(filter);
}

bool has_valid_wildcards(std::string_view filter) {
  for (std::size_t i = 0; i < filter.size(); ++i) {
    if (filter[i] != '+' && filter[i] != '#') continue;
    if (i > 0 && filter[i - 1] != '/') return false;
    if (i + 1 < filter.size() && (filter[i] == '#' || filter[i + 1] != '/')) return false;
  }
  return true;
}

bool levels_match(std::string_view filter, std::string_view topic, char separator) {
  if (filter == topic) return true;
  std::size_t in_topic = 0;
  for (std::size_t i = 0; i < filter.size(); ++i) {
    if (filter[i] == '#') return true;
    if (filter[i] == '+') {
      while (in_topic < topic.size() && topic[in_topic] != separator) ++in_topic;
    } else if (in_topic == topic.size()) {
      // "a/#" also matches "a".
      return filter[i] == separator && filter.substr(i + 1) == "#";
    } else if (topic[in_topic++] != filter[i]) {
      return false;
    }
  }
  return in_topic == topic.size();
}

}  // namespace leveret::protocol::mqtt
