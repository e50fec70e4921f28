#pragma once

#include <cstdint>
#include <string_view>

#include "protocol/stomp/frame.h"

namespace leveret::protocol::stomp {

inline constexpr std::string_view kSupportedVersions = "1.0,1.1,1.2";
inline constexpr std::uint32_t kHeartBeatMinMs = 1000;

// What the broker agrees to in its answer to a CONNECT frame.
struct Agreement {
  Version version = Version::k10;
  // The longest silence of the broker and of the client. 0: that side sends no heart-beats.
  std::uint32_t send_interval_ms = 0;
  std::uint32_t receive_interval_ms = 0;
};

// Chooses the highest common version, and the heart-beats that the client asks for.
MaybeError negotiate(const Frame& connect, Agreement* agreement);

// "1.2", for example.
std::string_view name_of(Version version);

}  // namespace leveret::protocol::stomp
