#pragma once

#include <string_view>

namespace leveret::protocol {

// Links speak AMQP 0-9-1. Between two Leverets, a header carries the trailer of an AMQP 1.0
// message.

// A link has this among its capabilities, and a broker among its server properties.
inline constexpr const char* kTrailersCapability = "leveret.trailers";
inline constexpr std::string_view kTrailerHeader = "x-leveret-trailer";

}  // namespace leveret::protocol
