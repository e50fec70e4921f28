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

// Reads the entire file. Returns nothing if files of its kind have no checksums.
std::optional<bool> passes_checksums(const std::string& name, File& file);

// Answers the requests of a snapshot fetch, for a data directory that is in use. It keeps no state
// for a requester, so a slow or lost one costs nothing.
//
// Used by one thread at a time. It blocks.
class SnapshotSource {
 public:
  struct Callbacks {
    // The files must contain every entry up to the result's `log_id`, and no part of an entry after
    // its `consistent_from`.
    std::function<Checkpoint()> position;
    // Is told of a file that fails its checksums. Such a file is not sent. If this is null, files
    // are not checked, because another thread may be writing to them.
    std::function<void(const std::string& name)> on_damage;
    // Supplies Listing::manifest. Null if the source keeps no manifest.
    std::function<std::string()> manifest = nullptr;
  };

  SnapshotSource(Disk& disk, std::uint64_t incarnation, Callbacks callbacks)
      : disk_(disk), incarnation_(incarnation), callbacks_(std::move(callbacks)) {}

  static bool is_request(std::string_view message);
  // Returns nothing if the request is malformed. Throws ReplicaError if the directory cannot be
  // listed.
  std::optional<std::string> answer(std::string_view request);
  // Must be called when the files are replaced, so that fetches in progress start again.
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
