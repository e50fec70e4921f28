#include "queue/stream/segment.h"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstddef>
#include <cstdio>
#include <memory>
#include <utility>

#include "protocol/base/words.h"
#include "queue/store/records/record.h"

namespace leveret::queue::stream {
namespace {

constexpr std::uint64_t kReadBytes = 256 * 1024;

DiskResult<std::unique_ptr<store::File>> open_or_create(Disk& disk, const std::string& name) {
  auto file = disk.open(name, Disk::OpenMode::kReadWrite);
  if (file || file.error().code != ENOENT) return file;
  return disk.open(name, Disk::OpenMode::kCreate);
}

// Returns the range of bytes to read, with the frontier at its end. Advances *begin to its first
// offset.
IndexEntry choose_read_range(Index index, const Segment& segment, const Wanted& wanted,
                             Offset* begin) {
  auto [before, number] =
      index.last_where([&wanted](const IndexEntry& it) { return wanted.is_beyond(it.frontier); });
  IndexEntry range{before.to, before.to, 0, before.frontier};
  *begin = std::max(*begin, before.frontier.end);
  for (; number < index.size(); ++number) {
    const std::optional<IndexEntry> entry = index.at(number);
    if (!entry) continue;
    const bool useless = entry->from == range.to && !entry->filter.may_have_any(wanted.filter);
    if (range.from < range.to && (useless || entry->to - range.from > kReadBytes)) return range;
    range = {useless ? entry->to : range.from, entry->to, 0, entry->frontier};
    if (useless) *begin = entry->frontier.end;
  }
  return {range.from, segment.bytes, 0, segment.frontier};
}

using ChunkRecordHead = std::array<char, store::kRecordHeaderBytes + Chunk::kHeadBytes>;

// Returns the bytes that precede the chunk's items if it is appended to the segment.
ChunkRecordHead record_head_of(const Chunk& chunk, const Segment& segment) {
  ChunkRecordHead head{};
  char* payload = &head[store::kRecordHeaderBytes];
  chunk.write_head(payload);
  store::encode_record_header(
      {store::payload_crc(chunk.items, store::payload_crc({payload, Chunk::kHeadBytes})),
       static_cast<std::uint32_t>(Chunk::kHeadBytes + chunk.items.size()),
       store::RecordType::kChunk},
      segment.record_salt(), segment.bytes, head.data());
  return head;
}

// Extends *segment by the chunks, and appends their index entries to *entries.
DiskFailure write_chunks(store::File& file, const std::vector<ChunkRef>& chunks, Segment* segment,
                         std::string* entries) {
  // This much is still in the CPU's cache after the checksum, and fits one entry of a cluster's
  // log.
  constexpr std::uint64_t kBytesPerCall = 512U << 10;
  std::array<char, store::kRecordAlignment> padding{};
  std::vector<ChunkRecordHead> heads(chunks.size());
  std::vector<iovec> parts;
  std::uint64_t written = segment->bytes;
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    const Chunk& chunk = *chunks[i];
    heads[i] = record_head_of(chunk, *segment);
    parts.push_back({heads[i].data(), heads[i].size()});
    parts.push_back({const_cast<char*>(chunk.items.data()), chunk.items.size()});
    parts.push_back({padding.data(), bytes_on_disk(chunk) - heads[i].size() - chunk.items.size()});
    segment->extend(chunk, segment->bytes).append_to(*entries, segment->salt);
    if (segment->bytes - written < kBytesPerCall && i + 1 < chunks.size()) continue;
    if (auto error = file.write_at(written, parts)) return error;
    written = segment->bytes;
    parts.clear();
  }
  return std::nullopt;
}

}  // namespace

std::optional<Segment> Segment::named(std::string_view name) {
  const std::vector<std::string> parts = split_words(name, "-.");
  if (parts.size() != 6) return std::nullopt;
  const auto number = [&parts](std::size_t i, int base) {
    return whole_number<std::uint64_t>(parts[i], base).value_or(0);
  };
  Segment segment{number(1, 10), number(2, 10), static_cast<std::uint32_t>(number(3, 10)),
                  number(4, 16)};
  for (const char* ending : {".log", ".index", ".new"}) {
    if (segment.file(ending) == name) return segment;
  }
  return std::nullopt;
}

std::string Segment::file(std::string_view ending) const {
  std::array<char, 96> name{};
  std::snprintf(name.data(), name.size(),
                "stream-%" PRIu64 "-%020" PRIu64 "-%" PRIu32 "-%016" PRIx64, stream, begin,
                generation, salt);
  return std::string(name.data()).append(ending);
}

IndexEntry Segment::extend(const Chunk& chunk, std::uint64_t from) {
  frontier = chunk.frontier;
  bytes = from + bytes_on_disk(chunk);
  messages += chunk.count;
  ++chunks;
  return {from, bytes, messages, frontier, chunk.filter};
}

void Segment::end_with(const IndexEntry& last, std::uint64_t count) {
  frontier = last.frontier;
  bytes = last.to;
  messages = last.messages;
  chunks = count;
}

std::uint64_t bytes_on_disk(const Chunk& chunk) {
  return store::record_bytes(Chunk::kHeadBytes + chunk.items.size());
}

DiskResult<Segment> append_chunks(Disk& disk, Segment segment, const std::vector<ChunkRef>& chunks,
                                  PageCache cache) {
  const bool is_new = segment.bytes == 0;
  const auto file = open_or_create(disk, segment.log_file());
  if (!file) return file.error();
  std::string entries;
  if (auto error = write_chunks(**file, chunks, &segment, &entries)) return *error;
  if (!segment.draft) {
    if (auto error = (*file)->sync()) return *error;
    if (cache == PageCache::kDrop) (*file)->drop_cache(segment.bytes);
    if (is_new) {
      if (auto error = disk.sync_directory()) return *error;
    }
  }
  write_index(disk, segment, std::move(entries));
  return segment;
}

void write_index(Disk& disk, const Segment& segment, std::string entries) {
  // Startup must read the chunks whose index entries were lost in a power failure. An occasional
  // sync keeps their number small.
  constexpr std::uint64_t kSyncedEvery = 256 * IndexEntry::kBytes;
  const std::uint64_t end = segment.chunks * IndexEntry::kBytes;
  const std::uint64_t at = end - entries.size();
  const iovec part{entries.data(), entries.size()};
  const auto file = open_or_create(disk, segment.file(".index"));
  if (file && !(*file)->write_at(at, {&part, 1}) && at / kSyncedEvery != end / kSyncedEvery)
    (*file)->sync();
}

DiskFailure publish_draft(Disk& disk, Segment* segment) {
  const auto file = disk.open(segment->log_file(), Disk::OpenMode::kReadWrite);
  if (!file) return file.error();
  if (auto error = (*file)->sync()) return error;
  if (auto error = disk.rename(segment->log_file(), segment->file(".log"))) return error;
  segment->draft = false;
  return disk.sync_directory();
}

DiskFailure remove_segments(Disk& disk, const std::vector<Segment>& segments) {
  for (const Segment& segment : segments) {
    // The index goes first, because a start takes an index without its segment for a loss.
    for (const std::string& name : {segment.file(".index"), segment.log_file()}) {
      if (auto error = disk.remove(name); error && error->code != ENOENT) return error;
    }
    // Each removal is synced. Otherwise a power failure could bring back an older segment without
    // the newer one, which would leave a gap.
    if (auto error = disk.sync_directory()) return error;
  }
  return std::nullopt;
}

DiskResult<ChunksRead> read_chunks(Disk& disk, const Segment& segment, const Wanted& wanted,
                                   Unreadable unreadable, Gap* gap) {
  constexpr std::uint64_t kUnreadableBlocksMax = 16;
  Gap unread{segment.begin, segment.frontier.end};
  const auto fail = [&](const store::DiskError& error) {
    if (gap != nullptr) *gap = unread;
    return error;
  };
  const auto file = disk.open(segment.log_file(), Disk::OpenMode::kRead);
  if (!file) return fail(file.error());
  auto index = disk.open(segment.file(".index"), Disk::OpenMode::kRead);
  const IndexEntry range =
      choose_read_range({index ? std::move(*index) : nullptr, segment.salt, segment.chunks},
                        segment, wanted, &unread.begin);
  unread.end = range.frontier.end;
  ChunksRead result;
  const auto note = [&](const Damage& it) {
    result.damages.push_back({segment.log_file(), it.offset, it.bytes, it.what});
  };
  store::RecordReader records(**file, segment.record_salt(), range.from, range.to, note);
  if (unreadable == Unreadable::kIsError) records.give_up_after(kUnreadableBlocksMax);
  const auto has_failed = [&] {
    return records.read_failure() && unreadable == Unreadable::kIsError;
  };
  for (std::uint64_t bytes = 0; bytes < kReadBytes && records.sound_end() < range.to;) {
    const auto record = records.next();
    if (!record) {
      note({"", records.sound_end(), range.to - records.sound_end(),
            "checksum does not match, or the file ends early"});
      break;
    }
    const ChunkRef chunk = Chunk::parse(record->payload);
    if (!chunk) continue;
    const bool is_wanted = !wanted.is_beyond(chunk->frontier);
    if (is_wanted && has_failed() && chunk->begin > std::max(unread.begin, wanted.offset)) {
      unread.end = chunk->begin;
      break;
    }
    unread.begin = chunk->frontier.end;
    if (!is_wanted) continue;
    result.chunks.push_back(chunk);
    bytes += record->payload.size();
  }
  if (has_failed() && result.chunks.empty()) return fail(*records.read_failure());
  if (has_failed()) result.damages.clear();
  result.from = result.chunks.empty() ? range.frontier.end : result.chunks.front()->begin;
  return result;
}

}  // namespace leveret::queue::stream
