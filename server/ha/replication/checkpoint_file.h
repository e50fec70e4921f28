#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/ha/replication/log_files.h"
#include "server/ha/replication/manifest.h"

// The stored checkpoint of a replica. All functions block, and throw ReplicaError.

namespace leveret::replication {

inline constexpr const char* kCheckpointFile = "replica.checkpoint";
// The value of StoredCheckpoint::difference after Replica::give_up_files(). It is stored, so the
// text must not change. Earlier releases take it for damage, and do not lead either.
inline constexpr const char* kIncompleteFiles = "a catch-up has replaced only some of the files";

struct StoredCheckpoint {
  static constexpr Kind kKind = Kind::kCheckpoint;
  static void fields(auto& self, auto& visit) {
    visit(self.position);
    visit.added(self.manifest, self.difference);
  }

  Checkpoint position;
  // Manifest::bytes() at that position; may be empty.
  std::string manifest = {};
  std::string difference = {};  // why the files must be fetched again; empty if they are valid
};

// Syncs the files in `unsynced` first.
void write_checkpoint(Disk& disk, const StoredCheckpoint& stored,
                      const std::set<std::string>& unsynced);
// Replaces the data files with the staged snapshot, which consists of the files in `names`.
void install_snapshot(Disk& disk, StoredCheckpoint stored, std::vector<std::string> names);
// Reads the checkpoint, and completes an interrupted install_snapshot(). For a directory without a
// checkpoint, `cluster_id` is 0.
StoredCheckpoint open_checkpoint(Disk& disk);

// Returns what the files of a stopped replica must look like, given that the entries after the
// checkpoint may or may not have been applied. Returns nothing if that is unknown. For `synced` see
// RecoveredLog.
std::optional<Manifest> expected_files(Disk& disk, const StoredCheckpoint& stored,
                                       const std::deque<LoggedEntry>& log, const LogId& synced);

}  // namespace leveret::replication
