#include "queue/store/journal.h"

#include <algorithm>
#include <cerrno>
#include <span>
#include <utility>

#include "queue/store/records/record.h"
#include "queue/store/records/record_reader.h"

namespace leveret::queue::store {
namespace {

// A record of a place in the journal.
constexpr std::uint64_t kNoteBytes = 40;
// After so many syncs of no more than this, space is filled ahead in such pieces. 100 publishers
// with one confirm in flight got twice as many through on ext4, 20 % more on an ext4 without
// journal.
constexpr int kSmallSyncs = 16;
constexpr std::uint64_t kSmallSyncBytes = 16 * 1024;
constexpr std::uint64_t kFillBytes = 256 * 1024;
constexpr std::uint64_t kShrunkFileBytes = 4U << 20;
// A file for the last of the disk: acks and marks go on, so that consumers can free space. What is
// left beside it is for the state that has to be saved before old files go.
constexpr std::uint64_t kLastFileBytes = 1024 * 1024;
constexpr std::uint64_t kStateReserveBytes = 8 * 1024 * 1024;

std::span<const char> zeros() {
  static const std::vector<char> zeros(kFillBytes);
  return zeros;
}

void add_zeros(std::uint64_t bytes, std::vector<iovec>* parts) {
  while (bytes > 0) {
    const std::uint64_t part = std::min<std::uint64_t>(bytes, zeros().size());
    parts->push_back({const_cast<char*>(zeros().data()), part});
    bytes -= part;
  }
}

}  // namespace

Journal::Journal(Disk& disk, Options options, std::uint32_t first_file)
    : disk_(disk),
      options_(std::move(options)),
      // What is copied on write is new space each time.
      fills_ahead_(!disk.copies_on_write()),
      reserve_(disk, options_.reserve_bytes),
      synced_{first_file, 0},
      synced_told_(synced_),
      next_number_(first_file) {
  current_number_ = first_file;
}

Journal::~Journal() = default;

DiskResult<std::unique_ptr<Journal::OpenFile>> Journal::create(
    std::uint32_t number, std::uint64_t file_bytes, std::uint64_t least_bytes,
    const std::vector<JournalPlace>& closed, const JournalPlace& synced) {
  auto opened = std::make_unique<OpenFile>();
  opened->name = {FileKind::kJournal, number, options_.random(), 0};
  const std::string name = opened->name.text();
  RecordBatch header;
  header.add(RecordType::kFileHeader, encode_file_header(FileKind::kJournal, format()));
  // A reader knows so even if nothing of what comes next gets to stable storage.
  for (const JournalPlace& place : closed) header.add_place(RecordType::kClosed, place);
  header.add_place(RecordType::kSynced, synced);
  header.seal(opened->name, 0);
  opened->size = std::max(file_bytes, header.bytes() + least_bytes);
  opened->end = opened->synced_end = header.bytes();

  auto file = disk_.open(name, Disk::OpenMode::kCreate);
  if (!file) return file.error();
  opened->file = std::move(*file);
  const auto finish = [&]() -> DiskFailure {
    if (auto error = opened->file->allocate(opened->size)) return error;
    if (auto error = opened->file->write_at(0, header.parts())) return error;
    if (auto error = opened->file->sync()) return error;
    return disk_.sync_directory();
  };
  if (auto error = finish()) {
    opened->file.reset();
    disk_.remove(name);
    return *error;
  }
  return opened;
}

bool Journal::prepare() {
  const Lock one(prepare_mutex_);
  return reserve_.fill() && prepare_next();
}

bool Journal::set_aside(std::uint64_t bytes) {
  // In a cluster, the nodes keep free space for the log.
  if (options_.reserve_bytes == 0) return true;
  if (bytes <= std::min(std::max(room() / 2, next_room()), file_bytes() / 2)) return true;
  if (!has_next()) prepare();
  const Lock lock(mutex_);
  // The margin takes acknowledgements, and spares the next claims a system call.
  const std::uint64_t margin = std::min(kLastFileBytes, options_.file_bytes / 4);
  if (current_ && current_->end + bytes + margin <= current_->size) return true;
  if (!next_) return false;
  if (bytes <= next_room_) return true;
  const std::uint64_t size = std::max(next_->size, next_->end + bytes + margin);
  if (size > next_->size && next_->file->allocate(size)) return false;
  next_->size = size;
  next_room_ = size - next_->end - margin / 2;
  return true;
}

void Journal::give_back(const std::function<bool()>& is_unneeded) {
  const Lock lock(mutex_);
  if (options_.reserve_bytes == 0 || failure_ || !next_ || !is_unneeded()) return;
  const auto shrink = [this](OpenFile& file, std::uint64_t size) {
    if (file.size <= std::max(size, 2 * options_.file_bytes) || file.file->truncate(size))
      return false;
    file.size = size;
    return true;
  };
  if (shrink(*next_, next_->end + file_bytes())) next_room_ = file_bytes() / 2;
  if (current_ && shrink(*current_, current_->end)) write_notes();
}

bool Journal::prepare_next() {
  if (has_next()) return true;
  std::uint32_t number = 0;
  std::vector<JournalPlace> closed;
  JournalPlace synced;
  {
    const Lock lock(mutex_);
    if (failure_) return false;
    number = next_number_++;
    closed = closed_untold_;
    synced = synced_;
  }
  if (const auto space = options_.file_bytes > kShrunkFileBytes ? disk_.space() : DiskError())
    file_bytes_ = std::clamp(space->free / 8, kShrunkFileBytes, options_.file_bytes);
  auto created = create(number, file_bytes(), 0, closed, synced);
  const Lock lock(mutex_);
  if (!created) {
    if (!created.error().no_space()) fail(created.error());
    return false;
  }
  if (current_ && current_->name.number > number) {
    // append() could not wait and made one with a greater number.
    disk_.remove((*created)->name.text());
    return true;
  }
  next_ = std::move(*created);
  next_room_ = next_->size / 2;
  has_next_.store(true, std::memory_order_release);
  return true;
}

Journal::Appended Journal::fail(const DiskError& error) {
  if (!failure_) failure_ = error.what;
  return {Outcome::kFailed, 0};
}

bool Journal::has_last_room(std::uint64_t least_bytes) {
  const auto space = disk_.space();
  return space && space->free >= std::max(kLastFileBytes, least_bytes) + kStateReserveBytes;
}

DiskResult<std::unique_ptr<Journal::OpenFile>> Journal::create_in_need(std::uint64_t least_bytes) {
  auto created = create_next(file_bytes(), least_bytes);
  if (!created && created.error().no_space() && has_last_room(least_bytes)) {
    created = create_next(kLastFileBytes, least_bytes);
  }
  if (!created && created.error().disk_full()) {
    // The disk of a cluster node borrows by itself.
    if (const auto space = disk_.space(); space && space->lendable > 0)
      return create_next(space->lendable / 16, least_bytes);
    const std::uint64_t small = options_.reserve_bytes / 8;
    reserve_.lend(Reserve::For::kRecords, std::max(small, least_bytes), [&]() LV_REQUIRES(mutex_) {
      created = create_next(small, least_bytes);
      return created || !created.error().disk_full();
    });
  }
  return created;
}

// Other records may have taken a part of what set_aside() had allocated for this batch.
bool Journal::pool_unused_space(std::uint64_t least_bytes) {
  const std::uint64_t rest = current_ ? current_->size - current_->end : 0;
  const std::uint64_t ahead = next_ ? next_->size - next_->end : 0;
  const auto space = disk_.space();
  if (!space || space->free + rest + ahead < least_bytes) return false;
  if (rest > 0) {
    if (current_->file->truncate(current_->end)) return false;
    current_->size = current_->end;
    room_ = 0;
  }
  if (!next_) return rest > 0;
  if (next_->file->allocate(next_->end + least_bytes)) return false;
  next_->size = next_->end + least_bytes;
  return true;
}

DiskFailure Journal::cut_torn() {
  if (!current_ || current_->torn_end <= current_->end) return std::nullopt;
  if (auto error = current_->file->truncate(current_->end)) return error;
  current_->torn_end = 0;
  current_->unsynced = true;
  return std::nullopt;
}

bool Journal::rotate(std::uint64_t least_bytes, Appended* result) {
  if (const DiskFailure error = cut_torn()) {
    *result = not_appended(*error);
    return false;
  }
  std::unique_ptr<OpenFile> fresh;
  if (next_ && next_->size - next_->end >= least_bytes) {
    fresh = std::move(next_);
    has_next_.store(false, std::memory_order_release);
  } else {
    // Rare: the prepared file was used up faster than another could be made, or one record is
    // larger than a file. The latter goes before the prepared file, but numbers must rise.
    auto created = create_in_need(least_bytes);
    if (!created) {
      if (created.error().disk_full() && pool_unused_space(least_bytes))
        return rotate(least_bytes, result);
      *result = not_appended(created.error());
      return false;
    }
    fresh = std::move(*created);
    if (next_) {
      disk_.remove(next_->name.text());
      next_.reset();
      has_next_.store(false, std::memory_order_release);
    }
  }
  if (current_) {
    // A large batch can leave most of a file unused, and older files may keep that one for long.
    // Only space is lost if this fails.
    if (options_.reserve_bytes > 0 && current_->size - current_->end > file_bytes() / 2)
      current_->file->truncate(current_->end);
    if (current_->unsynced) to_sync_.push_back(current_);
    closed_.push_back({current_->name, current_->end, false});
    closed_untold_.push_back({current_->name.number, current_->end});
  }
  current_ = std::move(fresh);
  current_number_.store(current_->name.number, std::memory_order_release);
  return true;
}

void Journal::collect_notes() {
  notes_.clear();
  // Every release checks the version of a file header, wherever in the file it is.
  if (is_format_pending_)
    notes_.add(RecordType::kFileHeader, encode_file_header(FileKind::kJournal, format()));
  for (const JournalPlace& place : closed_untold_) notes_.add_place(RecordType::kClosed, place);
  if (synced_ != synced_told_) notes_.add_place(RecordType::kSynced, synced_);
  if (saved_untold_ != 0) notes_.add_place(RecordType::kSaved, {saved_untold_, 0});
  if (pending_clock_) notes_.add(RecordType::kClock, encode_clock(*pending_clock_));
}

std::uint64_t Journal::notes_bytes_max() const {
  return (closed_untold_.size() + (is_format_pending_ ? 4 : 3) + (pending_clock_ ? 1 : 0)) *
         kNoteBytes;
}

DiskFailure Journal::write(RecordBatch* batch) {
  OpenFile& to = *current_;
  collect_notes();
  notes_.seal(to.name, to.end);
  std::uint64_t bytes = notes_.bytes();
  parts_ = notes_.parts();
  if (batch != nullptr) {
    batch->seal(to.name, to.end + bytes);
    const std::vector<iovec>& parts = batch->parts();
    parts_.insert(parts_.end(), parts.begin(), parts.end());
    bytes += batch->bytes();
  }
  // Records of an earlier write must not follow this one as if they were appended.
  if (to.torn_end > to.end + bytes) add_zeros(to.torn_end - to.end - bytes, &parts_);
  if (auto error = to.file->write_at(to.end, parts_)) {
    to.torn_end = std::max(to.torn_end, to.end + bytes);
    return error;
  }
  to.end += bytes;
  room_.store(to.size - std::min(to.size, to.end), std::memory_order_relaxed);
  to.torn_end = 0;
  to.unsynced = true;
  closed_untold_.clear();
  synced_told_ = synced_;
  saved_untold_ = 0;
  pending_clock_.reset();
  is_format_pending_ = false;
  ++counters_.writes;
  counters_.records += notes_.records();
  counters_.bytes += notes_.bytes();
  return std::nullopt;
}

void Journal::note_synced() {
  const Lock lock(mutex_);
  if (synced_ != synced_told_ || !closed_untold_.empty()) write_notes();
}

void Journal::note_saved(std::uint32_t state) {
  const Lock lock(mutex_);
  saved_untold_ = state;
  write_notes();
}

void Journal::note_clock(const ClockNote& note) {
  const Lock lock(mutex_);
  if (format_ < kSharedBodyFormat) return;
  pending_clock_ = note;
  write_notes();
}

void Journal::raise_format(std::uint32_t format) {
  const Lock lock(mutex_);
  if (format <= format_) return;
  format_ = format;
  is_format_pending_ = true;
  if (options_.on_format_raised) options_.on_format_raised(format);
  write_notes();
}

bool Journal::may_use_format(std::uint32_t format, bool is_urgent) const {
  if (format_ >= format) return true;
  return format <= max_format_ &&
         format <= (is_urgent ? disk_.urgent_format_limit() : disk_.format_limit());
}

bool Journal::allow_format(std::uint32_t format, bool is_urgent) {
  if (format_ >= format) return true;
  if (!may_use_format(format, is_urgent)) return false;
  raise_format(format);
  return true;
}

void Journal::write_notes() {
  if (failure_) return;
  const std::uint64_t most = notes_bytes_max();
  Appended result;
  if ((!current_ || current_->size - current_->end < most) && !rotate(most, &result)) return;
  if (auto error = write(nullptr)) {
    // On a full disk they go with what is appended next.
    if (!error->no_space()) fail(*error);
    return;
  }
  if (!next_ || next_->size - next_->end < kNoteBytes) return;
  // There, too: it tells that the end of the current file was there, if that gets lost.
  notes_.clear();
  notes_.add_place(RecordType::kSynced, synced_);
  notes_.seal(next_->name, next_->end);
  if (auto error = next_->file->write_at(next_->end, notes_.parts())) {
    next_->torn_end = next_->end + notes_.bytes();
    if (!error->no_space()) fail(*error);
    return;
  }
  next_->end += notes_.bytes();
  next_->unsynced = true;
}

Journal::Appended Journal::append(RecordBatch& batch) {
  const Lock lock(mutex_);
  if (failure_) return {Outcome::kFailed, 0};
  Appended result;
  // With what comes of closing a file.
  const std::uint64_t most = batch.bytes() + notes_bytes_max();
  if (!current_ || current_->size - current_->end < most) {
    if (!rotate(most, &result)) return result;
  }
  auto error = write(&batch);
  if (error && error->disk_full()) {
    reserve_.lend(Reserve::For::kRecords, most, [&]() LV_REQUIRES(mutex_) {
      error = write(&batch);
      return !error || !error->disk_full();
    });
  }
  if (error) return not_appended(*error);
  counters_.records += batch.records();
  counters_.bytes += batch.bytes();
  result.begin = {current_->name.number, current_->end - batch.bytes()};
  result.position = written_.load(std::memory_order_relaxed) + batch.bytes();
  written_.store(result.position, std::memory_order_release);
  return result;
}

bool Journal::sync() {
  const Lock one(sync_mutex_);
  return sync_alone();
}

std::optional<bool> Journal::try_sync() {
  if (!sync_mutex_.try_lock()) return std::nullopt;
  const Lock one(sync_mutex_, std::adopt_lock);
  return sync_alone();
}

bool Journal::sync_alone() {
  JournalPosition position = 0;
  JournalPlace place;
  std::vector<SyncPart> parts;
  {
    const Lock lock(mutex_);
    if (failure_) return false;
    position = written_.load(std::memory_order_relaxed);
    if (current_) place = {current_->name.number, current_->end};
    if (current_ && std::exchange(current_->unsynced, false)) to_sync_.push_back(current_);
    for (auto& file : std::exchange(to_sync_, {})) parts.push_back({file, file->end});
  }
  for (auto part = parts.begin(); part != parts.end(); ++part) {
    const DiskFailure error = sync_part(*part);
    if (!error) continue;
    const Lock lock(mutex_);
    if (!error->disk_full()) {
      fail(*error);
      return false;
    }
    for (; part != parts.end(); ++part) sync_later(part->file);
    return false;
  }
  const Lock lock(mutex_);
  counters_.syncs += parts.size();
  fill_ahead(position - durable_.load(std::memory_order_relaxed));
  durable_.store(position, std::memory_order_seq_cst);
  synced_ = std::max(synced_, place);
  return true;
}

void Journal::sync_later(const std::shared_ptr<OpenFile>& file) {
  if (file == current_) {
    file->unsynced = true;
  } else if (std::find(to_sync_.begin(), to_sync_.end(), file) == to_sync_.end()) {
    to_sync_.push_back(file);
  }
}

DiskFailure Journal::sync_part(const SyncPart& part) {
  OpenFile& file = *part.file;
  if (file.refused) {
    if (auto error = write_refused(part)) return error;
  }
  auto error = file.file->sync();
  file.refused = error.has_value();
  if (!error) file.synced_end = part.end;
  return error;
}

DiskFailure Journal::write_refused(const SyncPart& part) {
  OpenFile& file = *part.file;
  if (auto error = write_over(*file.file, file.synced_end, part.end)) return error;
  // Only now, since what is on its way to the disk again stays as it is seen.
  bool sound = true;
  RecordReader reader(*file.file, file.name, file.synced_end, part.end,
                      [&sound](const Damage&) { sound = false; });
  while (reader.next()) {
  }
  if (sound && reader.sound_end() == part.end) return std::nullopt;
  return DiskError{EIO, "write " + file.name.text() +
                            ": the disk was full, and the unwritten data is no longer in memory"};
}

void Journal::fill_ahead(std::uint64_t synced_bytes) {
  if (!fills_ahead_) return;
  if (synced_bytes > 0) small_syncs_ = synced_bytes <= kSmallSyncBytes ? small_syncs_ + 1 : 0;
  if (small_syncs_ < kSmallSyncs || failure_) return;
  OpenFile& file = *current_;
  const std::uint64_t from = std::max(file.filled, file.end);
  if (from - file.end > kFillBytes / 4 || from >= file.size) return;
  const std::uint64_t bytes = std::min<std::uint64_t>(kFillBytes, file.size - from);
  const iovec part{const_cast<char*>(zeros().data()), bytes};
  const DiskFailure error = file.file->write_at(from, {&part, 1});
  if (error && !error->no_space()) fail(*error);
  file.filled = from + bytes;
  file.unsynced = true;
}

JournalPlace Journal::synced() const {
  const Lock lock(mutex_);
  return synced_;
}

std::vector<Journal::FileInfo> Journal::closed_files() const {
  const Lock lock(mutex_);
  return closed_;
}

std::optional<Journal::FileInfo> Journal::find_file(std::uint32_t number) const {
  const Lock lock(mutex_);
  if (current_ && current_->name.number == number) return FileInfo{current_->name, current_->end};
  for (const FileInfo& file : closed_) {
    if (file.name.number == number) return file;
  }
  return std::nullopt;
}

void Journal::adopt(const FileInfo& file) {
  const Lock lock(mutex_);
  closed_.push_back(file);
  closed_untold_.push_back({file.name.number, file.bytes});
}

DiskFailure Journal::retire(std::uint32_t up_to, const TakeOver& take_over) {
  std::vector<FileInfo> files;
  {
    const Lock lock(mutex_);
    std::erase_if(closed_, [&](const FileInfo& file) {
      if (file.name.number > up_to) return false;
      files.push_back(file);
      return true;
    });
    std::erase_if(to_sync_, [&](const auto& file) { return file->name.number <= up_to; });
  }
  for (auto file = files.begin(); file != files.end(); ++file) {
    const std::string name = file->name.text();
    const DiskResult<bool> is_taken = take_over ? take_over(file->name, file->damaged) : false;
    DiskFailure error;
    if (!is_taken) {
      error = is_taken.error();
    } else if (!*is_taken) {
      // Somebody may still want to look at a damaged one.
      error = file->damaged ? disk_.rename(name, set_aside_name(name)) : disk_.remove(name);
    }
    if (error = unless_lost(disk_, name, std::move(error)); !error) continue;
    // It goes another time.
    const Lock lock(mutex_);
    closed_.insert(closed_.begin(), file, files.end());
    return error;
  }
  return std::nullopt;
}

bool Journal::close() {
  if (!sync()) return false;
  bool used = false;
  {
    const Lock lock(mutex_);
    used = current_ != nullptr;
  }
  if (used) {
    note_synced();
    if (!sync()) return false;
  }
  const Lock lock(mutex_);
  // Only space is lost if these fail.
  if (next_ && next_->unsynced) {
    next_->file->truncate(next_->end);
    next_->file->sync();
  } else if (next_) {
    disk_.remove(next_->name.text());
  }
  next_.reset();
  has_next_.store(false, std::memory_order_release);
  if (current_) current_->file->truncate(current_->end);
  // Another program would take that space before the next start.
  reserve_.fill();
  return true;
}

std::optional<std::string> Journal::failure() const {
  const Lock lock(mutex_);
  return failure_;
}

Journal::Counters Journal::counters() const {
  const Lock lock(mutex_);
  return counters_;
}

}  // namespace leveret::queue::store
