#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "queue/store/record_reader.h"
#include "queue/stream/index.h"

// The files of a stream; README.md draws their bytes. All that takes a Disk blocks, and leaves no
// file open.

namespace leveret::queue::stream {

using store::Damage, store::Disk, store::DiskFailure, store::DiskResult;

// The chunks of one write begin within so many bytes, which bounds what a power cut can tear.
inline constexpr std::uint64_t kWriteBytes = 8U << 20;

// A file of chunks and its index, as far as they are durable.
struct Segment {
  // The name's part of it. Empty: that is no file of a segment.
  static std::optional<Segment> named(std::string_view name);
  std::string file(std::string_view ending) const;
  std::string log_file() const { return file(draft ? ".new" : ".log"); }
  store::FileName record_salt() const { return {store::FileKind::kSegment, generation, salt}; }
  // Takes note of the next chunk, which lies from that byte on.
  IndexEntry extend(const Chunk& chunk, std::uint64_t from);

  std::uint64_t stream = 0;  // its store id
  Offset begin = 0;
  std::uint32_t generation = 0;  // above that of all which it has replaced
  std::uint64_t salt = 0;

  Frontier frontier = {};
  std::uint64_t bytes = 0;
  std::uint64_t chunks = 0;
  std::uint64_t messages = 0;
  bool draft = false;  // it counts, and is synced, only with publish_draft()
};

std::uint64_t bytes_on_disk(const Chunk& chunk);

// Returns the longer segment once they are durable. After a failure only the same call may follow.
DiskResult<Segment> append_chunks(Disk& disk, Segment segment, const std::vector<ChunkRef>& chunks);
// `entries`: the last ones of the segment. A failure costs only time, and is not told.
void write_index(Disk& disk, const Segment& segment, std::string entries);
DiskFailure publish_draft(Disk& disk, Segment* segment);
DiskFailure remove_segments(Disk& disk, const std::vector<Segment>& segments);

// What somebody wants to read.
struct Wanted {
  bool is_beyond(const Frontier& frontier) const {
    return frontier.end <= offset || frontier.time_ms < since_ms;
  }

  Offset offset = 0;
  std::int64_t since_ms = 0;
  std::vector<FilterBits::Places> filter = {};
};

struct ChunksRead {
  std::vector<ChunkRef> chunks;
  // Nothing that is wanted lies before it. Without chunks it is beyond the wanted offset.
  Offset from = 0;
  std::vector<Damage> damages;
};

// What the disk does not give now it may give later, so only a repair is led past it.
enum class Unreadable : std::uint8_t { kIsError, kIsDamage };

// The next few hundred KiB that may hold what is wanted. REQUIRES: that is not beyond the segment.
DiskResult<ChunksRead> read_chunks(Disk& disk, const Segment& segment, const Wanted& wanted,
                                   Unreadable unreadable = Unreadable::kIsError);

}  // namespace leveret::queue::stream
