#pragma once

#include <cstdint>
#include <string>
#include <string_view>

// Finds the topics that match an MQTT filter in a list that is sorted by bytes, and skips the
// ranges of the list that cannot match.
namespace leveret::server::retained {

struct ScanStep {
  enum class Kind : std::uint8_t {
    kMatch,  // the topic matches
    kSeek,   // no topic from this one up to `seek_to` (exclusive) matches
    kEnd,    // neither this topic nor a later one matches
  };
  Kind kind = Kind::kMatch;
  std::string seek_to = {};  // greater than the topic
};

// A filter that no client can send. Unlike "#", it also matches the topics that begin with "$".
inline constexpr std::string_view kEveryTopic = "##";

// REQUIRES: `filter` is a valid topic filter, or kEveryTopic.
ScanStep scan_step(std::string_view filter, std::string_view topic);

// The smallest string that is greater than `topic`.
inline std::string successor_of(std::string_view topic) {
  return std::string(topic) + '\0';
}

}  // namespace leveret::server::retained
