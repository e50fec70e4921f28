#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "server/replication/entry.h"
#include "server/replication/operation.h"

namespace leveret::replication {

// Carries out entries on a data directory, and syncs nothing that the log still has. The files may
// have any part of later entries already: once those are applied too, the result is the same.
//
// Used by one thread at a time. It blocks, and throws ReplicaError.
class Applier {
 public:
  Applier(Disk& disk, Checkpoint from) : disk_(disk), position_(std::move(from)) {}

  // A batch in pieces is carried out whole with its last piece, or never.
  void apply(const Entry& entry);
  const Checkpoint& position() const { return position_; }
  // The files that were written since the last call.
  std::set<std::string> take_unsynced() { return std::exchange(unsynced_, {}); }

 private:
  void carry_out(const Operation& operation);
  // Null: a later entry has removed it.
  File* file_to_change(const std::string& name);

  Disk& disk_;
  Checkpoint position_;
  std::string pieces_;
  std::uint64_t term_of_pieces_ = 0;
  std::map<std::string, std::unique_ptr<File>> open_;
  std::set<std::string> unsynced_;
};

}  // namespace leveret::replication
