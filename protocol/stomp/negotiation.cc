#include "protocol/stomp/negotiation.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "protocol/base/words.h"

namespace leveret::protocol::stomp {
namespace {

std::optional<std::uint32_t> read_beat_interval(std::string_view text) {
  const auto ms = whole_number<std::uint32_t>(text);
  if (!ms || *ms == 0) return ms;
  return std::max(*ms, kHeartBeatMinMs);
}

MaybeError read_heart_beats(std::string_view header, Agreement* agreement) {
  const std::vector<std::string> words = split_words(header, ", ");
  const auto from_client = words.size() == 2 ? read_beat_interval(words[0]) : std::nullopt;
  const auto to_client = words.size() == 2 ? read_beat_interval(words[1]) : std::nullopt;
  if (!from_client || !to_client)
    return invalid_header("heart-beat", header, "two numbers of milliseconds, such as 10000,10000");
  agreement->receive_interval_ms = *from_client;
  agreement->send_interval_ms = *to_client;
  return std::nullopt;
}

}  // namespace

MaybeError negotiate(const Frame& connect, Agreement* agreement) {
  const auto offered = split_words(connect.find("accept-version").value_or("1.0"), ", ");
  for (const Version version : {Version::k12, Version::k11, Version::k10}) {
    if (!has_word(offered, name_of(version))) continue;
    agreement->version = version;
    return read_heart_beats(connect.find("heart-beat").value_or("0,0"), agreement);
  }
  return Error{"Version mismatch",
               "The broker supports the versions " + std::string(kSupportedVersions) + "."};
}

std::string_view name_of(Version version) {
  constexpr std::array<std::string_view, 3> kNames{"1.0", "1.1", "1.2"};
  return kNames[static_cast<std::size_t>(version)];
}

}  // namespace leveret::protocol::stomp
