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

// The files of an image on their way into a data directory. One that differs is written beside the
// old one, which stays as it is until all are there; one that is the same is not fetched.
//
// Used by one thread at a time, while nothing else changes the files. It blocks, and throws
// ReplicaError.
class Staging {
 public:
  // `corrupt`: a file that is fetched without a comparison, so that a source with the same damage
  // has to check its own.
  Staging(Disk& disk, std::uint64_t block_bytes, const std::vector<std::string>& names,
          std::string corrupt = "");

  // Empty: all files are there, and durable.
  std::optional<BlockRequest> next();
  // The answer to the last of those.
  void take(const Block& block);

  // Of the image, sorted.
  std::vector<std::string> names() const { return {done_.begin(), done_.end()}; }
  // A corrupt file counts only if its replacement passes the checksums.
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
  // Of the first that is wanted:
  std::unique_ptr<File> old_, staged_;
  std::uint64_t offset_ = 0;
  std::string own_block_;
};

// Puts the staged files in place, and removes all that the image does not have. It may be
// interrupted and repeated.
void swap_in(Disk& disk, const std::vector<std::string>& names);
void remove_staged(Disk& disk);

}  // namespace leveret::replication
