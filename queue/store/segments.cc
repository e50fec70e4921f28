#include "queue/store/segments.h"

#include <algorithm>
#include <utility>

#include "queue/store/record_batch.h"

namespace leveret::queue::store {
namespace {

// Records are handed to the disk in pieces of this size.
constexpr std::uint64_t kWriteBytes = 1024 * 1024;

}  // namespace

DiskResult<std::vector<PageLocation>> Segments::write(const std::vector<PageWrite>& pages,
                                                      std::int64_t wall_minus_monotonic) {
  const FileName name{FileKind::kSegment, next_number_++, random_(), 0};
  auto opened = disk_.open(name.text(), Disk::OpenMode::kCreate);
  if (!opened) return opened.error();
  const std::unique_ptr<File> file = std::move(*opened);
  std::vector<PageLocation> locations;
  RecordBatch batch;
  std::uint64_t offset = 0;
  const auto flush = [&]() -> DiskFailure {
    batch.seal(name, offset);
    auto error = file->write_at(offset, batch.parts());
    offset += batch.bytes();
    batch.clear();
    return error;
  };
  const auto fill = [&]() -> DiskFailure {
    batch.add(RecordType::kFileHeader, encode_file_header(FileKind::kSegment));
    for (const PageWrite& page : pages) {
      PageLocation& where = locations.emplace_back();
      where.segment = name.number;
      where.offset = offset + batch.bytes();
      where.wall_minus_monotonic = wall_minus_monotonic;
      for (const Entry& entry : *page.run) {
        MessageRecordInfo info;
        info.published_wall_ms = entry.published_at + wall_minus_monotonic;
        info.transient = !entry.appended && !entry.message->persistent();
        batch.add_message(
            info, entry.message,
            {{{page.queue, entry.seq.value}, entry.delivery_count, entry.redelivered}}, {});
        if (batch.bytes() < kWriteBytes) continue;
        if (auto error = flush()) return error;
      }
      where.bytes = offset + batch.bytes() - where.offset;
    }
    if (auto error = flush()) return error;
    if (auto error = file->sync()) return error;
    return disk_.sync_directory();
  };
  if (auto error = fill()) {
    disk_.remove(name.text());
    return *error;
  }
  bytes_written_ += offset;
  const Lock lock(mutex_);
  segments_[name.number] = {name, static_cast<std::uint32_t>(pages.size()), false};
  return locations;
}

std::vector<PageMessage> Segments::read(StoreId queue, const PageLocation& where,
                                        const std::function<void(const Damage&)>& on_damage) {
  return *read(queue, where, on_damage, /*may_wait=*/false);
}

std::optional<std::vector<PageMessage>> Segments::try_read(
    StoreId queue, const PageLocation& where, const std::function<void(const Damage&)>& on_damage) {
  return read(queue, where, on_damage, /*may_wait=*/true);
}

std::optional<std::vector<PageMessage>> Segments::read(
    StoreId queue, const PageLocation& where, const std::function<void(const Damage&)>& on_damage,
    bool may_wait) {
  std::vector<PageMessage> messages;
  const std::optional<FileName> name = name_of(where.segment);
  if (!name) {
    on_damage({"segment " + std::to_string(where.segment), where.offset, where.bytes,
               "the file is missing"});
    return messages;
  }
  const auto report = [&](std::uint64_t offset, std::uint64_t bytes, const std::string& what) {
    on_damage({name->text(), offset, bytes, what});
    const Lock lock(mutex_);
    if (const auto at = segments_.find(where.segment); at != segments_.end())
      at->second.damaged = true;
  };
  auto file = disk_.open(name->text(), Disk::OpenMode::kRead);
  if (!file) {
    if (may_wait && file.error().used_up()) return std::nullopt;
    report(where.offset, where.bytes, file.error().what);
    return messages;
  }
  const auto size = (*file)->size();
  if (!size) {
    report(where.offset, where.bytes, size.error().what);
    return messages;
  }
  const std::uint64_t end = where.offset + where.bytes;
  RecordReader reader(
      **file, *name, std::min(where.offset, *size), std::min(end, *size),
      [&](const Damage& damage) { report(damage.offset, damage.bytes, damage.what); });
  MessageRecord record;
  while (const auto next = reader.next()) {
    if (next->type != RecordType::kMessage || !parse_message_record(next->payload, &record) ||
        record.targets.size() != 1 || (queue != 0 && record.targets.front().place.queue != queue)) {
      continue;
    }
    MessageRef message = restore_message(record);
    if (message == nullptr) continue;
    const MessageTarget& target = record.targets.front();
    messages.push_back({MessageSeq(target.place.seq), std::move(message),
                        record.info.published_wall_ms, target.delivery_count, target.delivered});
  }
  if (reader.sound_end() < end) {
    report(reader.sound_end(), end - reader.sound_end(),
           reader.read_failure() ? reader.read_failure()->what : "checksum does not match");
  }
  return messages;
}

std::optional<FileName> Segments::name_of(std::uint32_t segment) {
  const Lock lock(mutex_);
  const auto at = segments_.find(segment);
  if (at == segments_.end()) return std::nullopt;
  return at->second.name;
}

bool Segments::is_intact(const PageLocation& where) {
  const std::optional<FileName> name = name_of(where.segment);
  if (!name) return false;
  const auto file = disk_.open(name->text(), Disk::OpenMode::kRead);
  const auto size = file ? (*file)->size() : file.error();
  if (!size || where.offset > *size || where.bytes > *size - where.offset) return false;
  const std::uint64_t end = where.offset + where.bytes;
  bool has_gap = false;
  RecordReader reader(**file, *name, where.offset, end, [&](const Damage&) { has_gap = true; });
  while (reader.next()) {
    if (has_gap) return false;
  }
  return reader.sound_end() == end;
}

void Segments::release(const PageLocation& where) {
  const Lock lock(mutex_);
  const auto at = segments_.find(where.segment);
  if (at != segments_.end() && at->second.pages > 0) --at->second.pages;
}

DiskFailure Segments::remove_unneeded() {
  const Lock lock(mutex_);
  for (auto at = segments_.begin(); at != segments_.end();) {
    const Segment& segment = at->second;
    if (segment.pages > 0) {
      ++at;
      continue;
    }
    const std::string name = segment.name.text();
    // Somebody may still want to look at a damaged one.
    auto error = segment.damaged ? disk_.rename(name, set_aside_name(name)) : disk_.remove(name);
    // A full disk may have no space for a removal: it is tried again.
    if (error && error->no_space()) return error;
    at = segments_.erase(at);
    if (error = unless_lost(disk_, name, std::move(error)); error) return error;
  }
  return std::nullopt;
}

void Segments::keep_unneeded() {
  const Lock lock(mutex_);
  for (auto& [number, segment] : segments_) segment.damaged |= segment.pages == 0;
}

void Segments::adopt(const FileName& name) {
  const Lock lock(mutex_);
  segments_[name.number] = {name, 0, false};
  next_number_ = std::max(next_number_, name.number + 1);
}

bool Segments::adopt_page(const PageLocation& where) {
  const Lock lock(mutex_);
  const auto at = segments_.find(where.segment);
  if (at == segments_.end()) return false;
  ++at->second.pages;
  return true;
}

}  // namespace leveret::queue::store
