#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "queue/paging/paged_messages.h"
#include "queue/store/disk/disk.h"
#include "queue/store/journal.h"
#include "queue/store/pages/segments.h"
#include "queue/store/records/record_reader.h"
#include "queue/store/saved_state.h"

namespace leveret::queue::store {

// What a store on the disk holds. Times of entries and pages are those of the StoreClock.
struct Recovered {
  std::unordered_map<StoreId, RestoredQueue> queues;
  std::vector<Journal::FileInfo> journal_files;  // oldest first
  // Of them, those with space behind their records that was allocated ahead. It is not needed any
  // more, but giving it back takes as long as reading it.
  std::vector<Journal::FileInfo> to_trim;
  std::uint32_t next_journal_file = 1;
  std::uint32_t journal_format = kFirstFormat;  // see Journal::raise_format()
  ClockNote clock;                              // the last offset, and the latest time
  std::uint32_t state_number = 0;
  bool state_incomplete = false;  // a copy is damaged or missing: a new one should be saved soon
  std::uint32_t saved_state = 0;  // the newest that is known to have been complete; 0: not known
  // Pages that the state on the disk speaks of but no queue needs: to be released once a state
  // without them is saved.
  std::vector<PageLocation> gone;
  std::vector<Damage> damages;
  // Journal: written, but not on stable storage when the machine went down, and not whole. Nobody
  // was told of any of it.
  std::vector<Damage> cuts;
  std::uint64_t cut_bytes = 0;
  std::uint64_t messages = 0;  // alive in the journal; those in pages are not counted
  std::uint64_t journal_bytes = 0;
  std::uint64_t from_spare_copies = 0;  // messages; see RecoveryOptions
  // Errors that have hidden data which may be intact. With `clean_up`, the first is a refusal.
  std::vector<DiskError> read_errors;
  // Why this version must not touch the store; nothing was changed then.
  std::optional<std::string> refusal;
};

struct RecoveryOptions {
  // Removes from the journal what a crash left unfinished, and what no state needs; without,
  // nothing on the disk changes.
  bool clean_up = true;
  // Reads pages that have other messages between their own into memory, as queues need it;
  // without, all pages stay where they are.
  bool read_interleaved = true;
  // Of those pages, so many bytes stay in memory. The messages of the others are offloaded.
  std::uint64_t interleaved_bytes = 16U << 20;
  // So many journal files are read side by side where their order does not matter. More than one:
  // the disk must bear that.
  unsigned threads = 1;
  // Called now and then with bytes read and bytes to read.
  std::function<void(std::uint64_t done, std::uint64_t total)> progress;
  // Hears of all that is not sound, whether a crash explains it or not, before any message is given
  // up for it. That is the moment for who knows of a better copy of the store.
  std::function<void(const Damage&)> on_flaw = nullptr;
  // Takes what damage has destroyed in one file from another file that still has it, as a repair
  // does. Otherwise the clean-up would delete these copies.
  bool use_spare_copies = false;
  // Pages of this size together are read to learn their exact bytes. Their queues read any others
  // in the background. Without `read_interleaved`, none are read.
  std::uint64_t measure_bytes = 512u << 20;
};

// Reads the saved state and replays the journal. Damage is passed over and reported. An error: the
// disk cannot be listed, or does not keep what was read of it.
DiskResult<Recovered> recover(Disk& disk, Segments& segments, const RecoveryOptions& options);

}  // namespace leveret::queue::store
