#include "queue/stream/rewrite.h"

#include <cstddef>
#include <memory>

namespace leveret::queue::stream {

DiskResult<bool> Rewrite::copy_some(const Segment& from, Unreadable unreadable) {
  if (next_ < from.frontier.end) {
    const auto read = read_chunks(disk_, from, {next_}, unreadable);
    if (!read) return read.error();
    damages.insert(damages.end(), read->damages.begin(), read->damages.end());
    next_ = read->end();
    for (const ChunkRef& chunk : read->chunks) {
      if (open_.items.size() >= kChunkBytes / 2) {
        if (auto error = write_open()) return *error;
      }
      for (std::size_t at = 0; at < chunk->items.size();) {
        const Chunk::Item item = chunk->next(&at);
        if (const MessageRef message = item.message(); message && keeps_(item.offset, *message))
          open_.keep(item, *message);
      }
      open_.frontier = chunk->frontier;
    }
  }
  if (next_ < from.frontier.end) return false;
  open_.frontier = from.frontier;
  return true;
}

DiskFailure Rewrite::write_open() {
  const auto full = std::make_shared<Chunk>(std::move(open_));
  open_ = {full->frontier.end, full->frontier};
  const auto longer = append_chunks(disk_, out_, {full});
  if (!longer) return longer.error();
  out_ = *longer;
  return std::nullopt;
}

DiskFailure Rewrite::finish() {
  if (auto error = write_open()) return error;
  return publish_draft(disk_, &out_);
}

}  // namespace leveret::queue::stream
