#include "queue/stream/check.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "queue/stream/rewrite.h"

namespace leveret::queue::stream {
namespace {

DiskFailure verify_segment(Disk& disk, const Segment& segment, store::VerifiedQueue& queue,
                           std::vector<Damage>& damages) {
  std::uint64_t messages = 0;
  for (Offset next = segment.begin; next < segment.frontier.end;) {
    const auto read = read_chunks(disk, segment, {next}, Unreadable::kIsDamage);
    if (!read) return read.error();
    // Damage after the last chunk of one read is reported again by the next read.
    for (const Damage& it : read->damages) {
      if (damages.empty() || damages.back().file != it.file || damages.back().offset != it.offset)
        damages.push_back(it);
    }
    next = read->end();
    for (const ChunkRef& chunk : read->chunks) {
      messages += chunk->count;
      for (std::size_t at = 0; at < chunk->items.size();) {
        if (const MessageRef message = chunk->next(&at).message())
          queue.bytes += message->body_size();
      }
    }
  }
  queue.messages += messages;
  queue.missing += segment.messages - std::min(segment.messages, messages);
  return std::nullopt;
}

// The new segment starts at `begin`, so that it also covers offsets that are missing before it.
DiskFailure repair_segment(Disk& disk, const Segment& segment, Offset begin, std::uint64_t salt) {
  Rewrite rewrite(disk, {segment.stream, begin, segment.generation + 1, salt},
                  [](Offset, const Message&) { return true; });
  while (true) {
    const auto done = rewrite.copy_some(segment, Unreadable::kIsDamage);
    if (!done) return done.error();
    if (*done) return rewrite.finish();
  }
}

}  // namespace

DiskFailure verify_streams(Disk& disk, store::Verification* found) {
  const auto survey = survey_streams(disk, /*mend=*/false, Unreadable::kIsDamage);
  if (!survey) return survey.error();
  found->damages.insert(found->damages.end(), survey->damages.begin(), survey->damages.end());
  auto& files = found->files[static_cast<std::size_t>(store::FileUse::kSegment)];
  for (const auto& [id, stream] : survey->streams) {
    auto queue =
        std::lower_bound(found->queues.begin(), found->queues.end(), id,
                         [](const auto& it, std::uint64_t wanted) { return it.id < wanted; });
    if (queue == found->queues.end() || queue->id != id)
      queue = found->queues.insert(queue, store::VerifiedQueue{id});
    for (const Segment& segment : stream.segments) {
      files = {files.files + 1, files.bytes + segment.bytes};
      if (auto error = verify_segment(disk, segment, *queue, found->damages)) return error;
    }
  }
  return std::nullopt;
}

DiskFailure repair_streams(Disk& disk, const store::Verification& found,
                           const std::function<std::uint64_t()>& random) {
  const auto survey = survey_streams(disk, /*mend=*/true, Unreadable::kIsDamage);
  if (!survey) return survey.error();
  const std::set<std::string> damaged = found.damaged_files();
  for (const auto& [id, stream] : survey->streams) {
    std::optional<Offset> end;
    for (const Segment& segment : stream.segments) {
      const Offset begin = std::exchange(end, segment.frontier.end).value_or(segment.begin);
      if (auto error = damaged.contains(segment.log_file())
                           ? repair_segment(disk, segment, begin, random())
                           : std::nullopt)
        return error;
    }
  }
  for (const std::string& name : damaged) {
    if (auto error = name.starts_with("stream-") ? disk.rename(name, store::set_aside_name(name))
                                                 : std::nullopt)
      return error;
  }
  return disk.sync_directory();
}

}  // namespace leveret::queue::stream
