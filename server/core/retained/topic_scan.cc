#include "server/core/retained/topic_scan.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "protocol/mqtt/topics.h"

namespace leveret::server::retained {
namespace {

ScanStep seek(std::string to) {
  return {ScanStep::Kind::kSeek, std::move(to)};
}

// Skips all topics that begin with `parent` and a slash.
ScanStep skip_children(std::string_view parent) {
  return seek(std::string(parent) + static_cast<char>('/' + 1));
}

// The topic's level at offset `at` differs from `wanted`. Other topics such as "a-b" sort between
// "a" and "a/b", so there are two places where a match with the same parent levels can be.
ScanStep seek_level(std::string_view topic, std::size_t at, std::string_view wanted) {
  std::string candidate = std::string(topic.substr(0, at)).append(wanted);
  if (topic < candidate) return seek(std::move(candidate));
  candidate += '/';
  if (topic < candidate) return seek(std::move(candidate));
  return at == 0 ? ScanStep{ScanStep::Kind::kEnd} : skip_children(topic.substr(0, at - 1));
}

}  // namespace

ScanStep scan_step(std::string_view filter, std::string_view topic) {
  if (filter == kEveryTopic) return {};
  if (protocol::mqtt::hides_topic(filter, topic)) return seek(std::string(1, '$' + 1));
  for (std::size_t at = 0;;) {
    const std::string_view wanted = filter.substr(0, filter.find('/'));
    if (wanted == "#") return {};
    const std::size_t end = std::min(topic.find('/', at), topic.size());
    if (wanted != "+" && wanted != topic.substr(at, end - at)) return seek_level(topic, at, wanted);
    const bool topic_ends = end == topic.size();
    if (wanted.size() == filter.size())
      return topic_ends ? ScanStep{} : skip_children(topic.substr(0, end));
    filter.remove_prefix(wanted.size() + 1);
    if (topic_ends) return filter == "#" ? ScanStep{} : seek(successor_of(topic));
    at = end + 1;
  }
}

}  // namespace leveret::server::retained
