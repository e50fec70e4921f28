#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/ha/replication/entry.h"
#include "server/ha/replication/manifest.h"

namespace leveret::replication {

// Decodes entries into operations, and joins the pieces of a batch that spans several entries.
class BatchReader {
 public:
  // Returns nothing if the batch continues in the next entry. The operations are valid until the
  // next call, and only while the entry exists. Throws ReplicaError.
  std::optional<std::vector<Operation>> read(const Entry& entry);
  // Frees the bytes of the last operations.
  void release() { std::string().swap(joined_); }

 private:
  std::string pieces_;
  std::string joined_;
  std::uint64_t term_of_pieces_ = 0;
};

// Applies log entries to a data directory. It leaves syncing to the next checkpoint, because the
// log can repeat the changes. The files may already contain any part of later entries: once those
// are applied too, the result is the same.
//
// Used by one thread at a time. It blocks, and throws ReplicaError.
class Applier {
 public:
  Applier(Disk& disk, Checkpoint from, std::optional<Manifest> manifest = std::nullopt)
      : disk_(disk), position_(std::move(from)), manifest_(std::move(manifest)) {}

  // A batch that spans several entries is applied completely with its last piece, or not at all.
  // fits() is asked whether the files may grow by that many bytes. If it refuses, the result is
  // false, and the caller must continue with the entry after position().
  bool apply(const Entry& entry, const std::function<bool(std::uint64_t)>& fits = nullptr);
  // Must be called before others remove or replace files.
  void close_files() { open_.clear(); }
  const Checkpoint& position() const { return position_; }
  // The files that were written since the last call.
  std::set<std::string> take_unsynced() { return std::exchange(unsynced_, {}); }
  // The manifest at position(). Empty if it is not known yet, as with the data of an earlier
  // release.
  const std::optional<Manifest>& manifest() const { return manifest_; }
  // Builds the manifest from the current files. REQUIRES: they contain no part of a later entry.
  void adopt_files();
  // Whether an operation has found its file missing since the last call.
  bool take_missed_file() { return std::exchange(missed_file_, false); }

 private:
  std::uint64_t growth_of(const std::vector<Operation>& operations) const;
  void carry_out(const Operation& operation);
  // Returns null if the file does not exist, which happens when a later entry has removed it.
  File* file_to_change(const std::string& name);

  Disk& disk_;
  Checkpoint position_;
  std::optional<Manifest> manifest_;
  BatchReader batches_;
  bool missed_file_ = false;
  std::map<std::string, std::unique_ptr<File>> open_;
  std::set<std::string> unsynced_;
};

}  // namespace leveret::replication
