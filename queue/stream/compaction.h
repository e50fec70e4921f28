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

// One pass over the oldest segments of a stream. It learns the last offset of each key in the part
// that is new to it, and then rewrites the segments without the messages that those replace. It
// goes in short steps, each of which blocks.
class Compaction {
 public:
  struct Plan {
    std::vector<Segment> segments;
    Offset clean_end = 0;    // before it no key is there twice
    std::string key_header;  // empty: the routing key
    std::uint64_t segment_bytes = 0;
    std::uint64_t key_memory = 0;  // bytes; a pass learns no more
    std::uint32_t generation = 0;
    std::uint64_t salt = 0;
  };
  struct Step {
    std::optional<Segment> made = {};  // in place of all that lie within it
    std::vector<Damage> damages = {};
    std::optional<Offset> clean_end = {};  // the pass is over
  };

  Compaction(Disk& disk, Plan plan)
      : disk_(disk), plan_(std::move(plan)), learnt_end_(plan_.clean_end) {}

  DiskResult<Step> step();
  // Removes what is half written. No step may follow.
  void abandon();

 private:
  // Empty: the message has none, and stays.
  std::optional<std::string> key_of(const Message& message) const;
  DiskResult<Step> learn();
  void begin_rewrite();

  Disk& disk_;
  const Plan plan_;
  Offset learnt_end_;
  std::uint64_t key_bytes_ = 0;
  boost::unordered_flat_map<std::string, Offset> last_of_key_;
  std::size_t copying_ = 0;
  std::optional<Rewrite> rewrite_;
};

}  // namespace leveret::queue::stream
