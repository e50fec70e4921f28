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
// old one, which stays unchanged until all files have arrived, or until discard_old_files(). An
// equal file is not fetched.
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

  // In the next functions, `reserve` is the disk space that must stay free.

  // True if a snapshot of that size fits on the disk in place of the current files.
  bool fits(std::uint64_t snapshot_bytes, std::uint64_t reserve) const;
  // Returns false if the disk has no room to take that block. After discard_old_files(), it deletes
  // the old version of the block's file if necessary.
  bool make_room(const Block& block, std::uint64_t reserve);
  // Deletes the files that the snapshot lacks, and from now on replaces each other file as soon as
  // it has arrived. REQUIRES: Replica::give_up_files() has returned true.
  void discard_old_files();
  bool discards_old_files() const { return discards_; }
  // Deletes the staged files. No other call may follow.
  void cancel();

  // The files of the snapshot, sorted.
  std::vector<std::string> names() const { return {done_.begin(), done_.end()}; }
  // True if a new version of the file was fetched. For the corrupt file, that version must also
  // pass its checksums.
  bool replaces(const std::string& name) const { return replaced_.contains(name); }

 private:
  void stage();
  bool old_is_better();
  void end_file();
  void move_into_place(const std::string& name);

  Disk& disk_;
  const std::uint64_t block_bytes_;
  const std::string corrupt_;
  std::deque<std::string> wanted_;
  std::set<std::string> done_, replaced_;
  bool discards_ = false;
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
