#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/stream/rewrite.h"

namespace leveret::queue::stream {

// One compaction pass over the oldest segments of a stream. The pass first scans the part that has
// not been compacted yet, to find the last offset of each key. It then rewrites the segments
// without the superseded messages. The work is divided into short steps, each of which blocks on
// the disk.
class Compaction {
 public:
  struct Plan {
    std::vector<Segment> segments;
    Offset clean_end = 0;    // No key occurs twice before this offset.
    std::string key_header;  // If this is empty, the routing key is the key.
    std::uint64_t segment_bytes = 0;
    std::uint64_t key_memory = 0;  // The scan stops when its keys take so many bytes.
    std::uint32_t generation = 0;
    std::uint64_t salt = 0;
  };
  struct Step {
    // A new segment, which replaces all segments in its range of offsets.
    std::optional<Segment> made = {};
    std::vector<Damage> damages = {};
    std::optional<Offset> clean_end = {};  // Set by the last step of the pass.
  };

  Compaction(Disk& disk, Plan plan)
      : disk_(disk), plan_(std::move(plan)), scanned_end_(plan_.clean_end) {}

  DiskResult<Step> step();
  // Removes a partly written segment. step() must not be called afterwards.
  void abandon();

 private:
  // Returns nothing if the message has no key. Such a message is always kept.
  std::optional<std::string> key_of(const Message& message) const;
  DiskResult<Step> scan_keys();
  void begin_rewrite();

  Disk& disk_;
  const Plan plan_;
  Offset scanned_end_;
  std::uint64_t key_bytes_ = 0;
  boost::unordered_flat_map<std::string, Offset> last_of_key_;
  std::size_t copying_ = 0;
  std::optional<Rewrite> rewrite_;
};

}  // namespace leveret::queue::stream
