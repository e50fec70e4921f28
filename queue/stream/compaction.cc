#include "queue/stream/compaction.h"

#include <algorithm>

namespace leveret::queue::stream {

std::optional<std::string> Compaction::key_of(const Message& message) const {
  if (plan_.key_header.empty()) return std::string(message.routing_key());
  const auto value = header_of(message, plan_.key_header);
  if (!value || value->is_void()) return std::nullopt;
  // Client libraries choose the width of an integer, so the width must not be part of the key.
  if (const auto number = value->integer()) return 'l' + std::to_string(*number);
  return (value->string() ? 'S' : value->type) + std::string(value->payload);
}

DiskResult<Compaction::Step> Compaction::scan_keys() {
  constexpr std::uint64_t kBytesOfAnEntry = 64;
  const auto segment =
      std::partition_point(plan_.segments.begin(), plan_.segments.end(),
                           [this](const Segment& it) { return it.frontier.end <= scanned_end_; });
  const auto read = read_chunks(disk_, *segment, {scanned_end_});
  if (!read) return read.error();
  scanned_end_ = read->end();
  for (const ChunkRef& chunk : read->chunks) {
    for (std::size_t at = 0; at < chunk->items.size();) {
      const Chunk::Item item = chunk->next(&at);
      const MessageRef message = item.message();
      const auto key = message ? key_of(*message) : std::nullopt;
      if (key && last_of_key_.insert_or_assign(*key, item.offset).second)
        key_bytes_ += key->size() + kBytesOfAnEntry;
    }
  }
  return Step();
}

void Compaction::begin_rewrite() {
  const Segment& first = plan_.segments[copying_];
  const Segment draft{first.stream, first.begin, plan_.generation, plan_.salt + copying_};
  rewrite_.emplace(disk_, draft, [this](Offset offset, const Message& message) {
    const auto key = key_of(message);
    const auto last = key ? last_of_key_.find(*key) : last_of_key_.end();
    return last == last_of_key_.end() || last->second <= offset;
  });
}

DiskResult<Compaction::Step> Compaction::step() {
  const std::vector<Segment>& all = plan_.segments;
  if (scanned_end_ < all.back().frontier.end && key_bytes_ <= plan_.key_memory) return scan_keys();
  if (!rewrite_) begin_rewrite();
  const auto copied = rewrite_->copy_some(all[copying_]);
  if (!copied) return copied.error();
  Step done{.damages = std::exchange(rewrite_->damages, {})};
  // Damage is reported before the segment that has it is replaced.
  if (!*copied || !done.damages.empty()) return done;
  if (all[copying_].frontier.end >= scanned_end_) done.clean_end = scanned_end_;
  ++copying_;
  // Segments that have become small are joined.
  if (!done.clean_end && rewrite_->bytes() < plan_.segment_bytes / 2) return done;
  if (auto error = rewrite_->finish()) return *error;
  done.made = rewrite_->result();
  rewrite_.reset();
  return done;
}

void Compaction::abandon() {
  if (rewrite_) remove_segments(disk_, {rewrite_->result()});
}

}  // namespace leveret::queue::stream
