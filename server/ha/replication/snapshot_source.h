#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "server/ha/replication/files.h"
#include "server/ha/replication/messages.h"

namespace leveret::replication {

// SHA-256.
std::string digest_of_block(std::string_view bytes);

// Reads the whole file. Empty: files of its kind have no checksums.
std::optional<bool> passes_checksums(const std::string& name, File& file);

// Answers who fetches an image of a data directory that is in use. It keeps nothing for the asker,
// so one that is slow or gone costs nothing.
//
// Used by one thread at a time. It blocks.
class SnapshotSource {
 public:
  struct Callbacks {
    // Nothing up to its place is missing from the files, and they have nothing behind
    // `consistent_from`.
    std::function<Checkpoint()> position;
    // Hears of a file that fails its checksums, which is not sent then. Null: files are not
    // checked, since another thread writes to them.
    std::function<void(const std::string& name)> on_damage;
    // For Listing::manifest. Null: the source keeps none.
    std::function<std::string()> manifest = nullptr;
  };

  SnapshotSource(Disk& disk, std::uint64_t incarnation, Callbacks callbacks)
      : disk_(disk), incarnation_(incarnation), callbacks_(std::move(callbacks)) {}

  static bool is_request(std::string_view message);
  // Empty: it is malformed. Throws ReplicaError if the directory cannot be listed.
  std::optional<std::string> answer(std::string_view request);
  // The files were replaced.
  void set_incarnation(std::uint64_t incarnation) { incarnation_ = incarnation; }

 private:
  Listing list(const ListRequest& request);
  Block read(const BlockRequest& request);
  bool is_valid(const std::string& name, File& file);

  Disk& disk_;
  std::uint64_t incarnation_;
  const Callbacks callbacks_;
  std::set<std::string> checked_;  // files that were found valid since the last listing
};

}  // namespace leveret::replication
