#include "queue/store/recovery/unfinished.h"

#include <algorithm>
#include <string>

namespace leveret::queue::store {

void JournalNotes::take(RecordType type, std::string_view payload) {
  JournalPlace place;
  if (!parse_place(payload, &place)) return;
  switch (type) {
    case RecordType::kSynced:
      synced = std::max(synced, place);
      return;
    case RecordType::kClosed:
      closed[place.file] = place.offset;
      return;
    case RecordType::kSaved:
      saved = std::max(saved, place.file);
      return;
    default:
      return;
  }
}

void trim(Disk& disk, const Journal::FileInfo& file) {
  if (auto opened = disk.open(file.name.text(), Disk::OpenMode::kReadWrite)) {
    (*opened)->truncate(file.bytes);
  }
}

void Unfinished::judge(std::span<const ReplayedFile> files, std::uint32_t first) {
  for (const ReplayedFile& file : files) {
    // The newest may be one that was only prepared.
    judge_file(file, &file + 2 >= files.data() + files.size());
  }
  std::map<std::uint32_t, std::uint64_t> ends = notes_.closed;
  if (notes_.synced.offset > 0) ends.try_emplace(notes_.synced.file, notes_.synced.offset);
  for (const auto& [number, end] : ends) {
    if (number < first || number > notes_.synced.file) continue;
    const auto same = [number = number](const ReplayedFile& file) {
      return file.name.number == number;
    };
    if (std::none_of(files.begin(), files.end(), same)) {
      note({"journal " + std::to_string(number), 0, end, "the file is missing"});
    }
  }
}

void Unfinished::judge_file(const ReplayedFile& file, bool may_be_newest) {
  const JournalPlace& synced = notes_.synced;
  const auto closed = notes_.closed.find(file.name.number);
  const bool is_closed = closed != notes_.closed.end();
  // One that was prepared and removed again, and is back: where a file ends stands in the next.
  const bool never_used = file.name.number < synced.file && !is_closed;
  bool damaged = false;
  bool tail_kept = false;
  for (const Damage& damage : file.damages) {
    const bool tail = file.tail_bytes > 0 && damage.offset == file.sound_end;
    // Where nothing tells how far it was synced, only the end may be unfinished.
    const bool unfinished = synced.file == 0
                                ? tail && may_be_newest
                                : notes_.may_be_unfinished({file.name.number, damage.offset});
    if ((unfinished || never_used) && !file.unreadable) {
      take_cut(file, damage);
    } else {
      damaged = true;
      tail_kept |= tail;
      note(damage);
    }
  }
  const bool synced_within = file.name.number == synced.file && file.sound_end < synced.offset;
  std::uint64_t end = is_closed ? closed->second : 0;
  if (synced_within) end = std::max(end, synced.offset);
  if (file.sound_end < end && file.tail_bytes == 0) {
    const Damage missing{file.name.text(), file.sound_end, end - file.sound_end,
                         "the end is missing"};
    if (file.name.number < synced.file || synced_within) {
      damaged = true;
      note(missing);
    } else {
      take_cut(file, missing);
    }
  }
  if (clean_up_ && !file.unreadable && !tail_kept && file.sound_end < file.size) {
    const Journal::FileInfo trimmed{file.name, file.sound_end};
    if (file.tail_bytes > 0) {
      trim(disk_, trimmed);
    } else {
      result_.to_trim.push_back(trimmed);
    }
  }
  result_.journal_bytes += file.sound_end;
  result_.journal_files.push_back({file.name, file.sound_end, damaged});
}

// The hole is closed, so that no later start takes it for damage.
void Unfinished::take_cut(const ReplayedFile& file, const Damage& cut) {
  result_.cuts.push_back(cut);
  result_.cut_bytes += cut.bytes;
  if (clean_up_ && cut.offset < file.sound_end) fill(file.name, cut.offset, cut.bytes, false);
}

void Unfinished::fill(const FileName& name, std::uint64_t offset, std::uint64_t bytes, bool sync) {
  auto opened = disk_.open(name.text(), Disk::OpenMode::kReadWrite);
  if (!opened || bytes < kRecordHeaderBytes) return;
  RecordBatch filler;
  filler.add(RecordType::kFiller, std::string(bytes - kRecordHeaderBytes, '\0'));
  filler.seal(name, offset);
  if ((*opened)->write_at(offset, filler.parts()) || !sync) return;
  (*opened)->sync();
}

}  // namespace leveret::queue::store
