#pragma once

#include <cstdint>
#include <string_view>

#include "queue/message.h"

namespace leveret::server {

// Links speak AMQP 0-9-1. Between two Leverets, a header carries the trailer of an AMQP 1.0
// message.

// A link has this among its capabilities, and a broker among its server properties.
inline constexpr const char* kTrailersCapability = "leveret.trailers";
inline constexpr std::string_view kTrailerHeader = "x-leveret-trailer";

// Replaces *message by a copy with that header, if it has a trailer and the header fits.
void add_trailer_header(queue::MessageRef* message, std::uint32_t frame_max);
// Replaces *message by a copy with this trailer, if that is valid. REQUIRES: see
// Store::allow_trailers().
void restore_trailer(queue::MessageRef* message, std::string_view trailer);

}  // namespace leveret::server
