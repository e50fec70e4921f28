#include "queue/store/saved_state.h"

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <utility>

#include "queue/store/records/record_batch.h"

namespace leveret::queue::store {
namespace {

// A flag of the kState record. Releases before 0.3.0 saved estimates of the bytes in a page.
constexpr std::uint32_t kExactPageBytes = 1;

struct Piece {
  RecordType type;
  std::string payload;
};

// Records by their offset, which is the same in both copies.
struct Copies {
  std::map<std::uint64_t, Piece> pieces;
  std::uint32_t files = 0;
  DiskFailure read_error;
};

DiskFailure write_copy(Disk& disk, const FileName& name, RecordBatch& batch) {
  auto file = disk.open(name.text(), Disk::OpenMode::kCreate);
  if (!file) return file.error();
  batch.seal(name, 0);
  if (auto error = (*file)->write_at(0, batch.parts())) return error;
  return (*file)->sync();
}

void read_copy(Disk& disk, const FileName& name, Copies* copies, LoadedState* loaded,
               const std::function<void(const Damage&)>& on_damage) {
  auto file = disk.open(name.text(), Disk::OpenMode::kRead);
  const auto size = file ? (*file)->size() : file.error();
  if (!size) {
    copies->read_error = size.error();
    return on_damage({name.text(), 0, 0, size.error().what});
  }
  ++copies->files;
  RecordReader reader(**file, name, 0, *size, on_damage);
  while (const auto record = reader.next()) {
    std::uint32_t version = 0;
    if (record->type == RecordType::kFileHeader &&
        check_file_header(record->payload, FileKind::kState, &version) == FileHeaderCheck::kNewer) {
      loaded->newer_version = version;
      loaded->newer_file = name.text();
    }
    copies->pieces.try_emplace(record->offset, Piece{record->type, std::string(record->payload)});
  }
  if (reader.read_failure()) copies->read_error = reader.read_failure();
  if (reader.tail_bytes() > 0) {
    on_damage({name.text(), reader.sound_end(), reader.tail_bytes(),
               reader.read_failure() ? reader.read_failure()->what : "checksum does not match"});
  }
}

// False: some record between the first and the last is missing.
bool contiguous(const std::map<std::uint64_t, Piece>& pieces) {
  std::uint64_t expected = 0;
  for (const auto& [offset, piece] : pieces) {
    if (offset != expected) return false;
    expected = offset + record_bytes(piece.payload.size());
  }
  return true;
}

bool interpret(const std::map<std::uint64_t, Piece>& pieces, SavedState* state) {
  bool sound = contiguous(pieces);
  bool has_start = false;
  bool has_exact_bytes = false;
  state->next_segment = 0;
  for (const auto& [offset, piece] : pieces) {
    if (piece.type == RecordType::kState && piece.payload.size() >= kStatePayloadBytes) {
      state->journal_first = get_u32(piece.payload.data());
      state->next_segment = get_u32(piece.payload.data() + 4);
      state->synced = {get_u32(piece.payload.data() + 8), get_u64(piece.payload.data() + 16)};
      has_start = true;
      state->clock = parse_clock(std::string_view(piece.payload).substr(kStatePayloadBytes))
                         .value_or(ClockNote());
      has_exact_bytes = (get_u32(piece.payload.data() + 12) & kExactPageBytes) != 0;
    } else if (piece.type == RecordType::kFileHeader) {
      check_file_header(piece.payload, FileKind::kState, &state->format);
    } else if (piece.type == RecordType::kQueueState) {
      sound &= parse_queue_states(piece.payload, &state->queues);
    }
  }
  if (!has_exact_bytes) {
    for (QueueState& queue : state->queues) {
      for (Page& page : queue.pages) page.forget_bytes();
    }
  }
  return sound && has_start;
}

}  // namespace

DiskFailure save_state(Disk& disk, const SavedState& state,
                       const std::vector<std::string>& queue_states,
                       const std::function<std::uint64_t()>& random) {
  RecordBatch batch;
  batch.add(RecordType::kFileHeader, encode_file_header(FileKind::kState, state.format));
  std::array<char, kStatePayloadBytes> start{};
  put_u32(start.data(), state.journal_first);
  put_u32(start.data() + 4, state.next_segment);
  put_u32(start.data() + 8, state.synced.file);
  put_u32(start.data() + 12, kExactPageBytes);
  put_u64(start.data() + 16, state.synced.offset);
  batch.add(RecordType::kState, std::string(start.data(), start.size()) +
                                    (state.clock.time_ms == 0 ? "" : encode_clock(state.clock)));
  for (const std::string& payload : queue_states) batch.add(RecordType::kQueueState, payload);
  batch.add(RecordType::kEnd, {});

  std::array<FileName, 2> names;
  for (std::uint8_t copy = 0; copy < 2; ++copy) {
    names[copy] = {FileKind::kState, state.number, random(), copy};
    auto error = write_copy(disk, names[copy], batch);
    if (!error && copy == 1) error = disk.sync_directory();
    if (!error) continue;
    for (std::uint8_t written = 0; written <= copy; ++written) disk.remove(names[written].text());
    return error;
  }
  const auto files = disk.list();
  if (!files) return files.error();
  for (const std::string& file : *files) {
    const auto name = FileName::parse(file);
    if (!name || name->kind != FileKind::kState || name->number >= state.number) continue;
    auto error = unless_lost(disk, file, disk.remove(file));
    // One that a full disk keeps for lack of space goes with the next state.
    if (error && !error->no_space()) return error;
  }
  return std::nullopt;
}

LoadedState load_state(Disk& disk, const std::vector<FileName>& files,
                       const std::function<void(const Damage&)>& on_damage) {
  std::map<std::uint32_t, std::vector<FileName>, std::greater<>> by_number;
  for (const FileName& file : files) {
    if (file.kind == FileKind::kState) by_number[file.number].push_back(file);
  }
  LoadedState loaded;
  if (!by_number.empty()) loaded.newest = by_number.begin()->first;
  // An older one that nobody can open could not be removed either.
  DiskFailure of_older;
  std::erase_if(by_number, [&](const auto& pair) {
    return pair.first != loaded.newest &&
           std::none_of(pair.second.begin(), pair.second.end(), [&](const FileName& name) {
             const auto file = disk.open(name.text(), Disk::OpenMode::kRead);
             if (!file) of_older = file.error();
             return file.has_value();
           });
  });
  bool newer_damaged = false;
  for (auto pair = by_number.begin(); pair != by_number.end(); ++pair) {
    Copies copies;
    std::vector<Damage> damages;
    for (const FileName& name : pair->second) {
      read_copy(disk, name, &copies, &loaded,
                [&damages](const Damage& damage) { damages.push_back(damage); });
    }
    if (loaded.newer_version) return loaded;
    const bool complete =
        !copies.pieces.empty() && copies.pieces.rbegin()->second.type == RecordType::kEnd;
    SavedState state;
    state.number = pair->first;
    const bool sound = interpret(copies.pieces, &state);
    if (!(complete && sound) && !loaded.read_error)
      loaded.read_error = copies.read_error ? copies.read_error : of_older;
    // A crash while it was written leaves an older one behind it; only the newest may be like that.
    if (!(complete && sound) && std::next(pair) != by_number.end()) {
      newer_damaged |= complete;
      continue;
    }
    for (const Damage& damage : damages) on_damage(damage);
    loaded.incomplete = !damages.empty() || pair->second.size() < 2;
    loaded.damaged = newer_damaged || !(complete && sound);
    loaded.state = std::move(state);
    if (!(complete && sound)) loaded.state.journal_first = 0;
    return loaded;
  }
  return loaded;
}

}  // namespace leveret::queue::store
