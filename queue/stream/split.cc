#include "queue/stream/split.h"

#include <functional>
#include <string>
#include <utility>

#include "queue/stream/rewrite.h"

namespace leveret::queue::stream {
namespace {

// The result has no chunks if the index cannot be read.
Segment leading_chunks(Disk& disk, Segment segment,
                       const std::function<bool(const IndexEntry&)>& is_included) {
  auto file = disk.open(segment.file(".index"), Disk::OpenMode::kRead);
  const auto [last, count] = Index(file ? std::move(*file) : nullptr, segment.salt, segment.chunks)
                                 .last_where(is_included);
  segment.end_with(last, count);
  return segment;
}

DiskFailure truncate_durably(Disk& disk, const std::string& name, std::uint64_t size) {
  const auto file = disk.open(name, Disk::OpenMode::kReadWrite);
  if (!file) return file.error();
  if (auto error = (*file)->truncate(size)) return error;
  return (*file)->sync();
}

}  // namespace

std::optional<Segment> find_excess(Disk& disk, const Segment& segment, const Excess& excess) {
  const Segment found = leading_chunks(disk, segment, [&excess](const IndexEntry& it) {
    return it.to <= excess.bytes || it.frontier.time_ms < excess.before_ms;
  });
  return found.messages > 0 && found.bytes >= excess.bytes_min ? std::optional(found)
                                                               : std::nullopt;
}

DiskResult<std::optional<Split>> split_off_tail(Disk& disk, const Segment& segment,
                                                const Excess& excess, std::uint64_t piece_bytes,
                                                std::uint64_t salt) {
  const std::optional<Segment> unneeded = find_excess(disk, segment, excess);
  if (!unneeded) return std::optional<Split>();
  const Segment head = leading_chunks(disk, segment, [&](const IndexEntry& it) {
    return it.to <= unneeded->bytes || it.to + piece_bytes <= segment.bytes;
  });
  if (head.messages == 0 || head.frontier.end == segment.frontier.end)
    return std::optional<Split>();

  Rewrite rewrite(disk, {segment.stream, head.frontier.end, segment.generation, salt},
                  [](Offset, const Message&) { return true; });
  DiskResult<bool> is_copied = false;
  while (is_copied && !*is_copied) is_copied = rewrite.copy_some(segment);
  if (const DiskFailure error = is_copied ? rewrite.finish() : is_copied.error()) {
    remove_segments(disk, {rewrite.result()});
    return *error;
  }
  return std::optional(Split{head, rewrite.result(), std::move(rewrite.damages)});
}

DiskFailure shorten(Disk& disk, const Segment& head) {
  // The index goes first, because a start trusts its last entry.
  if (auto error = truncate_durably(disk, head.file(".index"), head.chunks * IndexEntry::kBytes))
    return error;
  return truncate_durably(disk, head.log_file(), head.bytes);
}

}  // namespace leveret::queue::stream
