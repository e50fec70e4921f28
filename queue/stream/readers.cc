#include "queue/stream/readers.h"

#include <algorithm>
#include <utility>

#include "queue/message/message_headers.h"

namespace leveret::queue::stream {
namespace {

constexpr std::uint64_t kIdMask = (kStreamSeq - 1) >> kStreamOffsetBits;

}  // namespace

Readers::Readers(Log& log, Positions positions, std::uint64_t share, std::function<void()> on_ready)
    : log_(log), positions_(std::move(positions)), share_(share), on_ready_(std::move(on_ready)) {}

Readers::Reader* Readers::find(std::uint64_t id) {
  const auto at = readers_.find(id & kIdMask);
  return at == readers_.end() ? nullptr : at->second.get();
}

ConsumerId Readers::add(Terms terms, Offset end, std::int64_t wall_ms) {
  using Start = config::StreamReading::Start;
  // A delivery's seq has only the low bits of the id, so those must be unique.
  ++last_id_;
  while (find(last_id_) != nullptr) ++last_id_;
  std::unique_ptr<Reader>& slot = readers_[last_id_ & kIdMask];
  slot = std::make_unique<Reader>(Reader{std::move(terms), ConsumerId(last_id_)});
  Reader& reader = *slot;
  ++consumer_count_;
  const config::StreamReading& reading = reader.reading;
  Wanted& wanted = reader.wanted;
  wanted.offset = end;
  if (reading.start == Start::kLast) wanted.offset -= std::min<Offset>(end, 1);
  if (reading.start == Start::kOffset)
    wanted.offset = std::min(end, static_cast<Offset>(reading.at));
  if (reading.start == Start::kAge) wanted = {0, wall_ms - reading.at};
  // As in RabbitMQ, a time or an offset in the future means the next message.
  if (reading.start == Start::kTime && reading.at <= wall_ms) wanted = {0, reading.at};
  for (const std::string& value : reading.filter)
    wanted.filter.push_back(FilterBits::places_of(value));
  if (!reading.filter.empty() && reading.match_unfiltered) {
    wanted.filter.push_back(FilterBits::places_of(std::nullopt));
    wanted.filter.push_back(FilterBits::places_of(""));
  }
  if (reader.resumes()) {
    if (positions_.size() >= kTagsMax && !positions_.contains(reader.tag))
      positions_.erase(
          std::min_element(positions_.begin(), positions_.end(),
                           [](const auto& a, const auto& b) { return a.second < b.second; }));
    Offset& position = positions_[reader.tag];
    position = std::min(position, end);
    wanted.offset = position;
    reader.active = false;
    groups_[reader.tag].members.push_back(&reader);
    elect(reader.tag);
  }
  schedule(reader);
  return reader.id;
}

void Readers::remove(ConsumerId id) {
  Reader& reader = *find(id.value);
  reader.removed = true;
  reader.chunk = nullptr;
  --consumer_count_;
  at_end_.erase(id.value);
  if (reader.resumes()) {
    std::erase(groups_[reader.tag].members, &reader);
    elect(reader.tag);
  }
  forget_if_done(reader);
}

void Readers::forget_if_done(const Reader& reader) {
  if (reader.removed && reader.unacked == 0) readers_.erase(reader.id.value & kIdMask);
}

void Readers::update_position(const Reader& reader) {
  positions_[reader.tag] =
      std::min(reader.wanted.offset,
               reader.unacked_offsets.empty() ? UINT64_MAX : *reader.unacked_offsets.begin());
}

void Readers::elect(const std::string& tag) {
  Group& group = groups_[tag];
  Reader* chosen = group.members.empty() ? nullptr : group.members[share_ % group.members.size()];
  if (Reader* holder = group.holder; holder != nullptr && holder != chosen) {
    holder->active = false;
    update_position(*holder);
    // A cancelled consumer may never settle, so its successor does not wait for it.
    if (holder->unacked > 0 && (!holder->removed || chosen == nullptr)) return;
  }
  if (chosen == nullptr) {
    groups_.erase(tag);
    return;
  }
  if (group.holder != chosen) {
    group.holder = chosen;
    chosen->wanted.offset = positions_[tag];
    chosen->chunk = nullptr;
  }
  chosen->active = true;
  if (at_end_.erase(chosen->id.value) > 0) chosen->scheduled = false;
  schedule(*chosen);
}

void Readers::set_paused(ConsumerId id, bool paused) {
  Reader& reader = *find(id.value);
  reader.paused = paused;
  schedule(reader);
}

void Readers::grant_credit(ConsumerId id, std::uint64_t total, Offset end) {
  Reader& reader = *find(id.value);
  reader.credit.grant(total);
  reader.end_at_grant = end;
  schedule(reader);
}

Supply Readers::supply_of(ConsumerId id, Offset end) {
  const Reader& reader = *find(id.value);
  const Offset position = std::max(reader.wanted.offset, log_.begin());
  if (!reader.active || position >= end) return {};
  return {end - position, reader.has_credit() && position < reader.end_at_grant};
}

void Readers::settle(MessageSeq seq, bool done) {
  Reader* reader = find(seq.value >> kStreamOffsetBits);
  if (reader == nullptr || reader->unacked == 0) return;
  const Offset offset = stream_offset_of(seq, log_.committed());
  --reader->unacked;
  if (!reader->unacked_offsets.empty()) reader->unacked_offsets.extract(offset);
  if (!done && offset < reader->wanted.offset) {
    reader->wanted.offset = offset;
    reader->chunk = nullptr;
    if (at_end_.erase(reader->id.value) > 0) reader->scheduled = false;
  }
  if (!reader->active && reader->unacked == 0) elect(reader->tag);
  schedule(*reader);
  forget_if_done(*reader);
}

bool Readers::resumes(MessageSeq seq) {
  const Reader* reader = find(seq.value >> kStreamOffsetBits);
  return reader != nullptr && reader->resumes();
}

void Readers::schedule(Reader& reader) {
  if (reader.scheduled || !reader.may_take()) return;
  reader.scheduled = true;
  ready_.push_back(reader.id.value);
  on_ready_();
}

void Readers::wake() {
  ready_.insert(ready_.end(), at_end_.begin(), at_end_.end());
  at_end_.clear();
  if (!ready_.empty()) on_ready_();
}

bool Readers::has_item(Reader& reader) {
  Offset& offset = reader.wanted.offset;
  while (true) {
    // The last chunk may grow, so a reader at the end keeps its position in that chunk.
    if (offset >= log_.committed()) {
      if (offset <= log_.stored_end()) reader.chunk = nullptr;
      at_end_.insert(reader.id.value);
      return false;
    }
    if (reader.chunk && reader.at < reader.chunk->items.size()) return true;
    offset = std::max({offset, reader.chunk ? reader.chunk->frontier.end : 0, log_.begin()});
    reader.chunk = log_.find(offset);
    const bool skips_chunk = reader.chunk && reader.wanted.is_beyond(reader.chunk->frontier) &&
                             offset < log_.stored_end();
    reader.at = skips_chunk ? SIZE_MAX : 0;
    if (reader.chunk || offset >= log_.committed()) continue;
    waiting_.push_back(reader.id.value);
    read_for_next();
    return false;
  }
}

// Only one read runs at a time, because its chunks may also serve the next waiting reader.
void Readers::read_for_next() {
  for (; !reading_ && !waiting_.empty(); waiting_.pop_front()) {
    Reader* reader = find(waiting_.front());
    if (reader == nullptr || reader->removed) continue;
    Wanted& wanted = reader->wanted;
    if (log_.segment_for(wanted) == nullptr)
      wanted.offset = std::max(wanted.offset, log_.stored_end());
    if (wanted.offset >= log_.stored_end() || log_.find(wanted.offset)) {
      ready_.push_back(reader->id.value);
      continue;
    }
    if (!log_.may_read(wanted, reader->spec.cookie)) {
      // The next wake() tries again.
      at_end_.insert(reader->id.value);
      continue;
    }
    reading_ = true;
    log_.read(wanted,
              [this, id = reader->id.value, asked = wanted.offset](const ChunksRead* found) {
                Reader* same = find(id);
                if (same != nullptr && found != nullptr && same->wanted.offset == asked) {
                  same->wanted.offset = std::max(asked, found->from);
                  same->chunk = found->chunks.empty() ? nullptr : found->chunks.front();
                  same->at = 0;
                }
                if (found == nullptr) {
                  // The next wake() retries the failed read.
                  at_end_.insert(id);
                } else {
                  ready_.push_back(id);
                }
                reading_ = false;
                read_for_next();
                on_ready_();
              });
  }
}

Readers::Filtered Readers::apply_filters(const Reader& reader, const Message& message) {
  if (!reader.reading.filter.empty()) {
    const auto value = filter_value_of(message);
    const bool is_listed = value && reader.reading.filter.contains(*value);
    if (!is_listed && !(reader.reading.match_unfiltered && value.value_or("").empty()))
      return {.accepted = false};
  }
  return reader.accepts ? reader.accepts(message) : Filtered();
}

bool Readers::next(std::size_t* budget, Effect* delivery) {
  constexpr std::size_t kBurst = 256;
  while (*budget > 0 && !ready_.empty()) {
    Reader* reader = find(ready_.front());
    const bool keeps_turn = reader != nullptr && reader->may_take() && ++burst_ <= kBurst;
    if (!keeps_turn || !has_item(*reader)) {
      ready_.pop_front();
      burst_ = 0;
      if (keeps_turn || reader == nullptr) continue;
      reader->scheduled = false;
      schedule(*reader);
      continue;
    }
    const Chunk::Item item = reader->chunk->next(&reader->at);
    // A large message costs as much time as many small ones.
    *budget -= std::min(*budget, 1 + item.image.size() / 256);
    if (item.offset < reader->wanted.offset) continue;
    reader->wanted.offset = item.offset + 1;
    // Readers share large bodies. Smaller ones are copied to their sockets' buffers at once.
    constexpr std::size_t kLargeItemBytes = std::size_t{16} * 1024;
    const bool is_large = item.image.size() >= kLargeItemBytes;
    const std::uint64_t source = is_large ? (std::hash<Readers*>()(this) << 16) + item.offset : 0;
    MessageRef message = item.time_ms < reader->wanted.since_ms ? nullptr : item.message(source);
    // The reader may now wait for a long time, and its chunk is a second copy of the message.
    if (is_large && reader->at == reader->chunk->items.size()) reader->chunk = nullptr;
    if (!message) continue;
    const Filtered filtered = apply_filters(*reader, *message);
    *budget -= std::min(*budget, filtered.cost);
    burst_ += filtered.cost;
    if (!filtered.accepted && !filtered.too_costly) continue;
    delivery->consumer = reader->id;
    delivery->cookie = reader->spec.cookie;
    delivery->kind = filtered.too_costly ? Effect::Kind::kCancelConsumer : Effect::Kind::kDeliver;
    if (filtered.too_costly) {
      reader->wanted.offset = item.offset;
      return true;
    }
    delivery->withheld = !can_be_sent(*message, reader->spec.frame_max);
    delivery->message = delivery->withheld || header_fits(*message, reader->spec.frame_max)
                            ? std::move(message)
                            : with_shorter_history(*message, reader->spec.frame_max);
    delivery->seq = MessageSeq(kStreamSeq | reader->id.value << kStreamOffsetBits |
                               item.offset % (1ULL << kStreamOffsetBits));
    if (delivery->withheld) return true;
    delivery->no_ack = reader->spec.no_ack;
    if (reader->spec.grants_credit) {
      reader->credit.use();
      if (delivery->no_ack) return true;
    }
    ++reader->unacked;
    if (reader->resumes())
      reader->unacked_offsets.insert(reader->unacked_offsets.end(), item.offset);
    return true;
  }
  return false;
}

std::vector<Readers::Progress> Readers::progress() const {
  std::vector<Progress> all;
  for (const auto& [key, it] : readers_) {
    if (it->removed) continue;
    all.push_back({it->id, std::max(it->wanted.offset, log_.begin()), it->unacked, it->active});
    if (it->spec.grants_credit) all.back().credit = it->credit.left();
  }
  std::sort(all.begin(), all.end(),
            [](const Progress& a, const Progress& b) { return a.id < b.id; });
  return all;
}

const Positions& Readers::positions() {
  for (const auto& [tag, group] : groups_) {
    if (group.holder != nullptr) update_position(*group.holder);
  }
  return positions_;
}

}  // namespace leveret::queue::stream
