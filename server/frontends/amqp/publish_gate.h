#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/big_endian.h"
#include "protocol/frame.h"
#include "server/core/clients/publish/publish_throttle.h"

namespace leveret::server {

// Type, channel, size; then a method's two ids.
inline constexpr std::size_t kMethodStartBytes = 11;

// Whether the input begins with a frame of that method. REQUIRES: it has kMethodStartBytes.
template <typename Method>
bool begins_with(std::string_view input) {
  return static_cast<protocol::FrameType>(input[0]) == protocol::FrameType::kMethod &&
         protocol::load_u16(input.data() + 7) == Method::class_id &&
         protocol::load_u16(input.data() + 9) == Method::method_id;
}

// The state of the channel that a frame is for.
enum class GateChannel : std::uint8_t { kClosed, kReady, kInContent };

// Asks the throttle about the frame that the input begins with, if that is part of a publish. Every
// other frame passes. REQUIRES: the input has kMethodStartBytes.
PublishThrottle::Verdict admit_frame(PublishThrottle& throttle, std::string_view input,
                                     GateChannel channel);

// Searches the frames from *offset on for a method with which a client sets up a consumer or gets a
// message. Leaves *offset at that frame, or else at the first one that is incomplete.
bool find_consumer_method(std::string_view input, std::size_t* offset);

}  // namespace leveret::server
