#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "queue/store/disk/disk.h"
#include "queue/store/disk/file_name.h"
#include "queue/store/journal.h"
#include "queue/store/records/record_batch.h"
#include "queue/store/records/record_reader.h"
#include "queue/store/recovery/recovery.h"

namespace leveret::queue::store {

// What the journal says of itself.
struct JournalNotes {
  JournalPlace synced;                            // all before it was on stable storage
  std::map<std::uint32_t, std::uint64_t> closed;  // where files end, by number
  std::uint32_t saved = 0;                        // the newest state that is known to be complete

  // No effect if it is none.
  void take(RecordType type, std::string_view payload);
  // A hole that begins there is what a power cut left of writes that nobody was told of.
  bool may_be_unfinished(const JournalPlace& hole) const {
    return synced.file != 0 && hole >= synced;
  }
};

// A journal file that was replayed, before it is known what of it is damaged.
struct ReplayedFile {
  FileName name;
  std::uint64_t size = 0;
  std::uint64_t sound_end = 0;
  std::vector<Damage> damages;  // the last one reaches to the end, if there is a tail
  std::uint64_t tail_bytes = 0;
  bool unreadable = false;
};

// Cuts a journal file off behind its records. A failure changes nothing.
void trim(Disk& disk, const Journal::FileInfo& file);

// Tells what a crash left unfinished in the journal from damage, and tidies it away.
class Unfinished {
 public:
  // Without `clean_up` nothing on the disk changes. `result`: damages, cuts and journal files.
  Unfinished(Disk& disk, const JournalNotes& notes, bool clean_up, Recovered* result)
      : disk_(disk), notes_(notes), clean_up_(clean_up), result_(*result) {}

  // `files`: all from `first` on, oldest first.
  void judge(std::span<const ReplayedFile> files, std::uint32_t first);
  // Puts a record that says nothing in the place of others. `sync`: durable when it returns.
  void fill(const FileName& name, std::uint64_t offset, std::uint64_t bytes, bool sync);

 private:
  void judge_file(const ReplayedFile& file, bool may_be_newest);
  void note(const Damage& damage) { result_.damages.push_back(damage); }
  void take_cut(const ReplayedFile& file, const Damage& cut);

  Disk& disk_;
  const JournalNotes& notes_;
  const bool clean_up_;
  Recovered& result_;
};

}  // namespace leveret::queue::store
