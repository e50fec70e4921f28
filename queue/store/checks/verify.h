#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "queue/store/disk/disk.h"
#include "queue/store/records/message_record.h"
#include "queue/store/records/record_reader.h"

namespace leveret::queue::store {

// Now and then: bytes read, and bytes to read.
using Progress = std::function<void(std::uint64_t done, std::uint64_t total)>;

struct VerifiedQueue {
  StoreId id = 0;
  std::uint64_t messages = 0;  // that can be read
  std::uint64_t bytes = 0;     // their bodies
  // That the saved state speaks of and that cannot be read. Nobody knows how many the journal lost.
  std::uint64_t missing = 0;
};

// What a file is for. kLeftOver: nothing, a start removes it. kSetAside: damaged, kept for people.
enum class FileUse : std::uint8_t { kJournal, kSegment, kState, kLeftOver, kSetAside };
inline constexpr std::size_t kFileUses = 5;

struct Verification {
  std::vector<VerifiedQueue> queues;  // by id; those without a message, too
  std::vector<Damage> damages;        // by file and offset
  // The same in files that are left over: a crash may leave them half written.
  std::vector<Damage> harmless;
  struct Count {
    std::uint64_t files = 0;
    std::uint64_t bytes = 0;
  };
  std::array<Count, kFileUses> files;
  // No copy of the saved state is whole, so that messages in segments may be missing above.
  bool pages_unknown = false;
  // Why this version cannot read the store; then nothing else is known.
  std::optional<std::string> refusal;

  bool sound() const { return damages.empty() && !refusal; }
  std::uint64_t messages() const;
  std::uint64_t bytes() const;
  std::uint64_t missing() const;
  // Names of files in `damages`.
  std::set<std::string> damaged_files() const;
};

// Reads every byte of every file of a store that nobody uses, and changes nothing. An error: the
// disk cannot be listed.
DiskResult<Verification> verify(Disk& disk, const Progress& progress);

}  // namespace leveret::queue::store
