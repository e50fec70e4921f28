#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "queue/store/records/record_reader.h"
#include "queue/stream/index.h"

// The files of a stream; README.md describes their format. Every function that takes a Disk blocks,
// and leaves no file open.

namespace leveret::queue::stream {

using store::Damage, store::Disk, store::DiskFailure, store::DiskResult;

// All chunks of one write begin within so many bytes. This bounds the size of a torn write.
inline constexpr std::uint64_t kWriteBytes = 8U << 20;

// Describes the durable part of a file of chunks and of its index.
struct Segment {
  // Returns a segment with the fields that the file name encodes, or nothing if the name is not
  // that of a segment's file.
  static std::optional<Segment> named(std::string_view name);
  std::string file(std::string_view ending) const;
  std::string log_file() const { return file(draft ? ".new" : ".log"); }
  store::FileName record_salt() const { return {store::FileKind::kSegment, generation, salt}; }
  // Accounts for one more chunk, which begins at byte `from`, and returns its index entry.
  IndexEntry extend(const Chunk& chunk, std::uint64_t from);
  // Accounts for exactly `count` chunks, of which `last` is the last.
  void end_with(const IndexEntry& last, std::uint64_t count);

  std::uint64_t stream = 0;  // The stream's store id.
  Offset begin = 0;
  // Greater than the generation of every segment that this one replaces.
  std::uint32_t generation = 0;
  std::uint64_t salt = 0;

  Frontier frontier = {};
  std::uint64_t bytes = 0;
  std::uint64_t chunks = 0;
  std::uint64_t messages = 0;
  bool draft = false;  // A draft is neither synced nor part of the stream until publish_draft().
};

std::uint64_t bytes_on_disk(const Chunk& chunk);

// What happens to a segment's pages in the kernel's cache after a write.
enum class PageCache : std::uint8_t { kKeep, kDrop };

// Returns the extended segment once the chunks are durable. After a failure, the next call for this
// segment must have the same arguments.
DiskResult<Segment> append_chunks(Disk& disk, Segment segment, const std::vector<ChunkRef>& chunks,
                                  PageCache cache = PageCache::kKeep);
// Writes the last entries of the segment's index. A failure is not reported, because missing
// entries only make reads slower.
void write_index(Disk& disk, const Segment& segment, std::string entries);
DiskFailure publish_draft(Disk& disk, Segment* segment);
DiskFailure remove_segments(Disk& disk, const std::vector<Segment>& segments);

// Selects the messages that a reader wants.
struct Wanted {
  bool is_beyond(const Frontier& frontier) const {
    return frontier.end <= offset || frontier.time_ms < since_ms;
  }

  Offset offset = 0;
  std::int64_t since_ms = 0;
  std::vector<FilterBits::Places> filter = {};
};

struct ChunksRead {
  // The offset at which the next read continues.
  Offset end() const { return chunks.empty() ? from : chunks.back()->frontier.end; }

  std::vector<ChunkRef> chunks;
  // No wanted message lies before this offset. If there are no chunks, it is greater than the
  // wanted offset.
  Offset from = 0;
  std::vector<Damage> damages;
};

// How to treat a read error. The error may be temporary, so only a repair skips the data as damage.
enum class Unreadable : std::uint8_t { kIsError, kIsDamage };

// The offsets that a read error hides.
struct Gap {
  bool contains(Offset offset) const { return begin <= offset && offset < end; }

  Offset begin = 0;
  Offset end = 0;
};

// Reads the next few hundred KiB that may contain wanted messages. It fails only if the first such
// chunk is unreadable, and then sets *gap, before which no wanted message lies.
// REQUIRES: !wanted.is_beyond(segment.frontier).
DiskResult<ChunksRead> read_chunks(Disk& disk, const Segment& segment, const Wanted& wanted,
                                   Unreadable unreadable = Unreadable::kIsError,
                                   Gap* gap = nullptr);

}  // namespace leveret::queue::stream
