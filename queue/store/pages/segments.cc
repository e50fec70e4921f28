#include "queue/store/pages/segments.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "queue/store/disk/disk_budget.h"
#include "queue/store/pages/journal_pages.h"
#include "queue/store/records/image_reader.h"
#include "queue/store/records/record_batch.h"

namespace leveret::queue::store {
namespace {

// Records are handed to the disk in pieces of this size, which stay in the processor's cache.
constexpr std::uint64_t kWriteBytes = 256 * 1024;
// A file is sparse if it has more than so many times its live bytes.
constexpr std::uint64_t kSparseFactor = 3;

// REQUIRES: the two have the same body.
bool have_same_record(const Message& a, const Message& b) {
  return a.before_body() == b.before_body() && a.after_body() == b.after_body() &&
         a.persistent() == b.persistent() && a.priority() == b.priority() &&
         a.expiration_ms() == b.expiration_ms();
}

// Records beyond the first 4 GiB of a file are not shared.
ImagePlace image_place(std::uint32_t segment, std::uint64_t offset) {
  if (offset > UINT32_MAX) return {};
  return {segment, static_cast<std::uint32_t>(offset)};
}

}  // namespace

Entry PageMessage::to_entry() && {
  return {.seq = seq,
          .message = std::move(message),
          .published_at = published_wall_ms,
          .delivery_count = delivery_count,
          .redelivered = redelivered,
          .appended = !transient};
}

std::optional<BodyRecord> Segments::find_or_place_image(Message& message, ImagePlace here) {
  Message& owner = message.body_owner();
  const bool is_like_owner = have_same_record(message, owner);
  const bool may_share_body = format_limit() >= kSharedBodyFormat;
  const bool uses_owner = is_like_owner || may_share_body;
  const Lock lock(mutex_);
  BodyRecord found = message.paged_at();
  // If its own file is gone or could not be written, another one may have the body by now.
  if (uses_owner && found.place.segment != here.segment &&
      !segments_.contains(found.place.segment)) {
    found = owner.paged_at();
    found.has_same_image &= is_like_owner;
  }
  BodyRecord* copy = nullptr;
  bool is_like_copied = false;
  while (found.place.segment != 0 && (found.has_same_image || may_share_body)) {
    if (found.place.segment == here.segment) return found;
    // A file that was removed or could not be written is not found, as numbers are never reused.
    const auto file = segments_.find(found.place.segment);
    if (file == segments_.end()) break;
    if (!file->second.vacated && !file->second.damaged) return found;
    is_like_copied = found.has_same_image;
    copy = &file->second.copies[found.place.offset];
    found = *copy;
    found.has_same_image &= is_like_copied;
  }
  const std::uint32_t bytes = page_record_bytes(message);
  if (copy != nullptr) *copy = {here, bytes, is_like_copied};
  if (uses_owner) owner.set_paged_at({here, bytes, is_like_owner});
  message.set_paged_at({here, bytes, true});
  return std::nullopt;
}

// A reference costs a read of its own. But without any, the pages of a wide fan-out take hundreds
// of times the space of its journal records.
std::uint64_t Segments::least_shared_bytes(const std::vector<PageWrite>& pages) {
  constexpr std::uint64_t kSpaceFactor = 32;
  std::uint64_t bytes = 0;
  for (const PageWrite& page : pages) {
    for (const Entry& entry : *page.run) {
      if (entry.message->body_size() < shared_body_bytes_) bytes += entry.message->image_size();
    }
  }
  return has_free_space(kSpaceFactor * bytes) ? shared_body_bytes_ : 0;
}

DiskResult<std::vector<PageLocation>> Segments::write(const std::vector<PageWrite>& pages,
                                                      std::int64_t wall_minus_monotonic) {
  const FileName name{FileKind::kSegment, next_number_++, random_(), 0};
  auto opened = disk_.open(name.text(), Disk::OpenMode::kCreate);
  if (!opened) return opened.error();
  const std::unique_ptr<File> file = std::move(*opened);
  std::vector<PageLocation> locations;
  RecordBatch batch;
  std::uint64_t offset = 0;
  std::uint64_t references = 0;
  std::uint32_t used_format = kFirstFormat;
  const bool may_share = format_limit() >= kCompactFormat;
  const std::uint64_t least_shared = least_shared_bytes(pages);
  std::vector<MessageTarget> target(1);
  const auto flush = [&]() -> DiskFailure {
    // The floor of every claim leaves room for a small file.
    const bool claims = budget_ != nullptr && !budget_->is_small(offset + batch.bytes());
    if (claims && !budget_->claim(DiskUse::kPage, batch.bytes()))
      return disk_error("write", name.text(), ENOSPC);
    batch.seal(name, offset);
    auto error = file->write_at(offset, batch.parts());
    if (claims) budget_->release(batch.bytes());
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
        if (may_share && entry.message->body_size() >= least_shared) {
          const ImagePlace here = image_place(name.number, offset + batch.bytes());
          info.shared = find_or_place_image(*entry.message, here);
          if (info.shared) {
            where.add_shared(info.shared->place.segment, info.shared->bytes);
            used_format = std::max(
                used_format, info.shared->has_same_image ? kCompactFormat : kSharedBodyFormat);
            ++references;
          }
        }
        target[0] = {{page.queue, entry.seq.value}, entry.delivery_count, entry.redelivered};
        batch.add_message(info, entry.message, target, {});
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
  references_written_ += references;
  add({name, offset, used_format});
  for (const PageLocation& where : locations) count_page(where);
  return locations;
}

std::optional<PageLocation> Segments::keep_in_journal(const PageWrite& page, const FileName& file,
                                                      std::uint64_t written,
                                                      std::int64_t wall_minus_monotonic) {
  if (!page.hint || format_limit() < kJournalPageFormat) return std::nullopt;
  auto where = find_page(disk_, file, page.hint->begin, std::min(page.hint->end, written), page,
                         wall_minus_monotonic);
  if (!where) return std::nullopt;
  adopt(file);
  count_page(*where);
  return where;
}

DiskResult<bool> Segments::take_over(const FileName& journal_file, bool is_damaged) {
  const std::optional<FileName> name = journal_file.as_segment();
  if (!name) return false;
  const Lock lock(mutex_);
  const auto at = segments_.find(name->number);
  if (at == segments_.end() || at->second.name != journal_file) return false;
  Segment& segment = at->second;
  if (segment.pages == 0 && !segment.damaged) {
    segments_.erase(at);
    return false;
  }
  const std::uint64_t bytes = std::max(size_of(journal_file), segment.paged_bytes);
  if (auto error = disk_.rename(journal_file.text(), name->text())) return *error;
  segment.name = *name;
  segment.bytes = bytes;
  segment.damaged |= is_damaged;
  segment.is_underused = 3 * segment.paged_bytes < 2 * bytes;
  bytes_on_disk_ += bytes;
  return true;
}

PageRead Segments::try_read(StoreId queue, const PageLocation& where,
                            const std::function<void(const Damage&)>& on_damage,
                            const SeqSet* only) {
  Flaws flaws;
  // After a salvage, the rest of the page may lie behind the error.
  PageRead read = read_records(queue, where, only, needs_damaged_file(where), &flaws);
  if (read.error) {
    for (const auto& [segment, damage] : flaws) vacate(segment);
  } else {
    report(std::move(flaws), on_damage);
  }
  return read;
}

PageRead Segments::salvage(StoreId queue, const PageLocation& where,
                           const std::function<void(const Damage&)>& on_damage) {
  Flaws flaws;
  PageRead read = read_records(queue, where, nullptr, /*is_thorough=*/true, &flaws);
  if (!read.error || !read.error->used_up()) report(std::move(flaws), on_damage);
  return read;
}

void Segments::report(Flaws flaws, const std::function<void(const Damage&)>& on_damage) {
  for (auto& [segment, damage] : flaws) {
    const std::optional<FileName> name = name_of(segment);
    damage.file = name ? name->text() : "segment " + std::to_string(segment);
    on_damage(damage);
    const Lock lock(mutex_);
    if (const auto at = segments_.find(segment); at != segments_.end()) at->second.damaged = true;
  }
}

PageRead Segments::read_records(StoreId queue, const PageLocation& where, const SeqSet* only,
                                bool is_thorough, Flaws* flaws) {
  PageRead read;
  const auto note = [&](std::uint32_t segment, std::uint64_t offset, std::uint64_t bytes,
                        const DiskError& error) {
    flaws->emplace_back(segment, Damage{"", offset, bytes, error.what});
    if (error.may_pass() && (!read.error || error.used_up())) read.error = error;
  };
  const std::optional<FileName> name = name_of(where.segment);
  const auto file = name ? disk_.open(name->text(), Disk::OpenMode::kRead)
                         : DiskError(ENOENT, "the file is missing");
  const auto size = file ? (*file)->size() : file.error();
  if (!size) {
    // The worker may have renamed a journal file while a loop reads from it.
    if (name_of(where.segment) != name) return read_records(queue, where, only, is_thorough, flaws);
    note(where.segment, where.offset, where.bytes, size.error());
    return read;
  }
  const std::uint64_t end = where.offset + where.bytes;
  RecordReader reader(**file, *name, std::min(where.offset, *size), std::min(end, *size),
                      [&](const Damage& damage) { flaws->emplace_back(where.segment, damage); });
  if (!is_thorough) reader.give_up_after(0);
  MessageRecord record;
  ImageReader images(disk_, std::bind_front(&Segments::name_of, this));
  std::uint32_t reported_segment = 0;
  while (const auto next = reader.next()) {
    if (next->type != RecordType::kMessage || !parse_message_record(next->payload, &record) ||
        !is_page_record(record) || (queue != 0 && record.targets.front().place.queue != queue)) {
      continue;
    }
    const MessageTarget& target = record.targets.front();
    if (only != nullptr && !only->contains(target.place.seq)) continue;
    const auto& shared = record.info.shared;
    const ImagePlace image = shared ? shared->place : image_place(where.segment, next->offset);
    // A salvaged page does not keep the files that only its settled messages refer to.
    if (shared && std::ranges::count(where.shared, image.segment, &SharedRecords::segment) == 0)
      continue;
    auto message =
        shared ? images.restore(record) : restore_from_segment(record, *name, next->offset);
    if (!message) {
      const bool is_repeated = std::exchange(reported_segment, image.segment) == image.segment &&
                               message.error().code == ENOENT;
      if (!is_repeated) note(image.segment, image.offset, shared->bytes, message.error());
      if (read.error && !is_thorough) return read;
    } else if (*message != nullptr) {
      read.messages.push_back({MessageSeq(target.place.seq), std::move(*message),
                               record.info.published_wall_ms, target.delivery_count,
                               target.delivered, record.info.transient});
    }
  }
  if (reader.sound_end() < end) {
    note(where.segment, reader.sound_end(), end - reader.sound_end(),
         reader.read_failure().value_or(DiskError(0, "checksum does not match")));
  }
  if (!read.error) read.error = reader.read_failure();
  return read;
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

bool Segments::needs_damaged_file(const PageLocation& where) {
  bool found = false;
  where.for_each_part([&](std::uint32_t segment, std::uint64_t) {
    const Lock lock(mutex_);
    const auto at = segments_.find(segment);
    found |= at == segments_.end() || at->second.damaged;
  });
  return found;
}

std::vector<std::uint32_t> Segments::choose_sparse(const SegmentUse& use,
                                                   std::uint32_t first_unknown,
                                                   std::uint64_t slack_bytes) {
  const Lock lock(mutex_);
  std::multimap<double, Segment*> by_density;
  std::uint64_t bytes = 0;
  std::uint64_t allowed = slack_bytes;
  for (auto& [number, segment] : segments_) {
    segment.vacated = false;
    const auto live = use.find(number);
    const bool is_unknown = is_journal_segment(number) ? segment.name.kind == FileKind::kJournal
                                                       : number >= first_unknown;
    if (is_unknown || segment.damaged || live == use.end()) continue;
    bytes += segment.bytes;
    // An image that many queues share must not excuse the waste in other files many times.
    allowed += kSparseFactor * std::min(live->second, segment.bytes);
    if (segment.bytes > kSparseFactor * live->second)
      by_density.emplace(static_cast<double>(live->second) / static_cast<double>(segment.bytes),
                         &segment);
  }
  std::vector<std::uint32_t> chosen;
  if (bytes <= allowed) return chosen;
  for (const auto& [density, segment] : by_density) {
    segment->vacated = true;
    chosen.push_back(segment->name.number);
  }
  return chosen;
}

std::vector<std::uint32_t> Segments::underused() {
  const Lock lock(mutex_);
  std::vector<std::uint32_t> found;
  for (const auto& [number, segment] : segments_) {
    if (segment.is_underused && !segment.damaged) found.push_back(number);
  }
  return found;
}

void Segments::vacate(std::uint32_t segment) {
  const Lock lock(mutex_);
  if (const auto at = segments_.find(segment); at != segments_.end()) at->second.vacated = true;
}

bool Segments::has_free_space(std::uint64_t bytes) {
  const auto space = disk_.space();
  return !space || space->free >= bytes;
}

void Segments::count_page(const PageLocation& where) {
  if (is_journal_segment(where.segment)) had_format_4_ = true;
  where.for_each_part([this](std::uint32_t segment, std::uint64_t bytes) {
    const Lock lock(mutex_);
    const auto at = segments_.find(segment);
    if (at == segments_.end()) return;
    ++at->second.pages;
    at->second.paged_bytes += bytes;
  });
}

void Segments::release(const PageLocation& where) {
  where.for_each_part([this](std::uint32_t segment, std::uint64_t) {
    const Lock lock(mutex_);
    const auto at = segments_.find(segment);
    if (at != segments_.end() && at->second.pages > 0) --at->second.pages;
  });
}

DiskFailure Segments::remove_unneeded() {
  const Lock lock(mutex_);
  for (auto at = segments_.begin(); at != segments_.end();) {
    const Segment& segment = at->second;
    if (segment.pages > 0 || segment.name.kind == FileKind::kJournal) {
      ++at;
      continue;
    }
    const std::string name = segment.name.text();
    // Somebody may still want to look at a damaged one.
    auto error = segment.damaged ? disk_.rename(name, set_aside_name(name)) : disk_.remove(name);
    // A full disk may have no space for a removal: it is tried again.
    if (error && error->no_space()) return error;
    bytes_on_disk_ -= segment.bytes;
    if (segment.format >= kCompactFormat) --compact_files_;
    at = segments_.erase(at);
    if (error = unless_lost(disk_, name, std::move(error)); error) return error;
  }
  return std::nullopt;
}

void Segments::keep_unneeded() {
  const Lock lock(mutex_);
  for (auto& [number, segment] : segments_)
    segment.damaged |= segment.pages == 0 && segment.name.kind == FileKind::kSegment;
}

void Segments::add(const Segment& segment) {
  const Lock lock(mutex_);
  bytes_on_disk_ += segment.bytes;
  if (segment.format >= kCompactFormat) ++compact_files_;
  if (segment.format >= kSharedBodyFormat) had_format_4_ = true;
  segments_[segment.name.number] = segment;
}

std::uint64_t Segments::size_of(const FileName& name) {
  const auto file = disk_.open(name.text(), Disk::OpenMode::kRead);
  const auto size = file ? (*file)->size() : file.error();
  return size ? *size : 0;
}

void Segments::adopt(const FileName& name, std::uint32_t format) {
  if (name.kind == FileKind::kSegment) {
    add({name, size_of(name), format});
    if (!is_journal_segment(name.number)) set_next_number(name.number + 1);
  } else if (const auto segment = name.as_segment()) {
    const Lock lock(mutex_);
    segments_.try_emplace(segment->number, Segment{name});
  }
}

bool Segments::adopt_page(const PageLocation& where) {
  if (!name_of(where.segment)) return false;
  count_page(where);
  return true;
}

}  // namespace leveret::queue::store
