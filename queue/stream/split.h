#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "queue/stream/segment.h"

// Retention deletes whole files. If a lowered limit ends within a large file, the part that stays
// moves to new files, one piece at a time from the end. So the disk needs room for only one piece.
// All functions block.

namespace leveret::queue::stream {

// The chunks at the beginning of a segment that retention no longer needs: those within `bytes`,
// and those from before `before_ms`.
struct Excess {
  std::uint64_t bytes = 0;
  std::int64_t before_ms = INT64_MIN;
  std::uint64_t bytes_min = 0;  // A smaller excess is not worth a split.
};

// Returns the segment as it would be with only those chunks. Empty: they are too few.
std::optional<Segment> find_excess(Disk& disk, const Segment& segment, const Excess& excess);

struct Split {
  Segment head;  // Its files still have the old length.
  Segment tail;
  std::vector<Damage> damages;
};

// Copies about `piece_bytes` from the end of the segment to a new, durable segment with that salt.
// Until shorten() has run, the next start removes the copy. Empty: no split is needed.
DiskResult<std::optional<Split>> split_off_tail(Disk& disk, const Segment& segment,
                                                const Excess& excess, std::uint64_t piece_bytes,
                                                std::uint64_t salt);
// Truncates the files of Split::head.
DiskFailure shorten(Disk& disk, const Segment& head);

}  // namespace leveret::queue::stream
