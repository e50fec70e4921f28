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

// Finds the streams in a data directory. For each segment it reads the end of the index, and the
// chunks that are not indexed yet. With `mend`, it makes those chunks durable, truncates torn
// writes, and removes the files that a crash has left over. Without it, nothing is changed.
DiskResult<Survey> survey_streams(Disk& disk, bool mend,
                                  Unreadable unreadable = Unreadable::kIsError);

}  // namespace leveret::queue::stream
