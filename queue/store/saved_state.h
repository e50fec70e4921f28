#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "queue/store/disk/disk.h"
#include "queue/store/disk/file_name.h"
#include "queue/store/queue_state.h"
#include "queue/store/records/record_batch.h"
#include "queue/store/records/record_reader.h"

namespace leveret::queue::store {

// What the journal's files before `journal_first` came to: which pages there are, and numbers that
// must not be used again. Together with the journal from there on it is the whole store.
struct SavedState {
  std::uint32_t number = 0;  // of the pair of files; 0: none was saved yet
  std::uint32_t journal_first = 0;
  std::uint32_t next_segment = 1;
  JournalPlace synced;  // the journal was on stable storage up to there
  std::vector<QueueState> queues;
  std::uint32_t format = kFirstFormat;  // what a release must know to read it and its segments
  ClockNote clock = {};
};

// Writes the state as two files of the same content and makes them durable, then removes older
// ones. `queue_states`: payloads of kQueueState records.
DiskFailure save_state(Disk& disk, const SavedState& state,
                       const std::vector<std::string>& queue_states,
                       const std::function<std::uint64_t()>& random);

// Bytes of a kState record's payload.
inline constexpr std::size_t kStatePayloadBytes = 24;

struct LoadedState {
  // Its number is 0 if none was found. If it is damaged, `journal_first` is 0: all must be
  // replayed. `next_segment` is 0 if the record that has it cannot be read.
  SavedState state;
  // The greatest number that a file has: the next state's must be greater.
  std::uint32_t newest = 0;
  // Something in it could be read from neither copy, or a newer one was complete once. Without
  // an older one it may also be the first, cut short by a crash.
  bool damaged = false;
  // One of the copies is not there or not whole: it is time for a new state.
  bool incomplete = false;
  // An error without which a newer or more complete state might have been found.
  DiskFailure read_error;
  // A file was written by a newer version: its number, and the file.
  std::optional<std::uint32_t> newer_version;
  std::string newer_file;
};
// The newest complete state among `files`. A record that is damaged in one copy is taken from the
// other; both are reported.
LoadedState load_state(Disk& disk, const std::vector<FileName>& files,
                       const std::function<void(const Damage&)>& on_damage);

}  // namespace leveret::queue::store
