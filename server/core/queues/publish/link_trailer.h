#pragma once

#include <cstdint>
#include <string_view>

#include "protocol/link_headers.h"
#include "queue/message/message.h"

namespace leveret::server {

// The two ends of protocol/link_headers.h.

// Replaces *message by a copy with kTrailerHeader, if it has a trailer and the header fits.
void add_trailer_header(queue::MessageRef* message, std::uint32_t frame_max);
// Replaces *message by a copy with this trailer, if that is valid. REQUIRES: see
// Store::allow_trailers().
void restore_trailer(queue::MessageRef* message, std::string_view trailer);

}  // namespace leveret::server
