#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "queue/stream/positions.h"

namespace leveret::queue::stream {

struct StoredStream {
  std::deque<Segment> segments;  // by offset
  Positions positions;
};

struct Survey {
  std::map<std::uint64_t, StoredStream> streams;  // by store id
  std::vector<Damage> damages;
};

// Finds the streams of a directory. Of each segment it reads the end of the index, and the chunks
// that are not in it yet. `mend`: makes those durable, cuts what a crash has torn, and removes what
// it has left over; else nothing is changed.
DiskResult<Survey> survey_streams(Disk& disk, bool mend);

}  // namespace leveret::queue::stream
