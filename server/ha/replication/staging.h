#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/ha/replication/files.h"
#include "server/ha/replication/messages.h"

namespace leveret::replication {

// Collects the files of a snapshot in a data directory. A file that differs is written next to the
// old one, which stays unchanged until all files have arrived. An equal file is not fetched.
//
// Used by one thread at a time, while nothing else changes the files. It blocks, and throws
// ReplicaError.
class Staging {
 public:
  // `corrupt` names a file that is fetched without a comparison. A source with the same damage then
  // has to verify its own copy.
  Staging(Disk& disk, std::uint64_t block_bytes, const std::vector<std::string>& names,
          std::string corrupt = "");

  // Returns the next request, or nothing when all files are complete and durable.
  std::optional<BlockRequest> next();
  // Takes the answer to the last request.
  void take(const Block& block);

  // The files of the snapshot, sorted.
  std::vector<std::string> names() const { return {done_.begin(), done_.end()}; }
  // True if a new version of the file was fetched. For the corrupt file, that version must also
  // pass its checksums.
  bool replaces(const std::string& name) const { return replaced_.contains(name); }

 private:
  void stage();
  bool old_is_better();
  void end_file();

  Disk& disk_;
  const std::uint64_t block_bytes_;
  const std::string corrupt_;
  std::deque<std::string> wanted_;
  std::set<std::string> done_, replaced_;
  // These describe the file at the front of `wanted_`.
  std::unique_ptr<File> old_, staged_;
  std::uint64_t offset_ = 0;
  std::string own_block_;
};

// Moves the staged files into place, and removes the data files that are not in `names`. It may be
// interrupted and repeated.
void swap_in(Disk& disk, const std::vector<std::string>& names);
void remove_staged(Disk& disk);

}  // namespace leveret::replication
