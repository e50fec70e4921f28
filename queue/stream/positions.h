#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "queue/stream/segment.h"

namespace leveret::queue::stream {

// The offsets at which resuming consumers continue, by consumer tag.
using Positions = std::map<std::string, Offset>;

std::string positions_file(std::uint64_t stream);
std::string encode_positions(const Positions& positions);
// Returns nothing if the bytes are damaged.
std::optional<Positions> parse_positions(std::string_view bytes);
// Replaces the file atomically, even across a power failure. The call blocks.
DiskFailure write_positions(Disk& disk, std::uint64_t stream, const Positions& positions);

}  // namespace leveret::queue::stream
