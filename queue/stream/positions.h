#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "queue/stream/segment.h"

namespace leveret::queue::stream {

// Where consumers that resume go on, by their tags.
using Positions = std::map<std::string, Offset>;

std::string positions_file(std::uint64_t stream);
std::string encode_positions(const Positions& positions);
// Empty: the bytes are damaged.
std::optional<Positions> parse_positions(std::string_view bytes);
// All or nothing, whenever the power goes. Blocks.
DiskFailure write_positions(Disk& disk, std::uint64_t stream, const Positions& positions);

}  // namespace leveret::queue::stream
