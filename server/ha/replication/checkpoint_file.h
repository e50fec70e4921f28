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

struct StoredCheckpoint {
  static constexpr Kind kKind = Kind::kCheckpoint;
  static void fields(auto& self, auto& visit) {
    visit(self.position);
    visit.added(self.manifest, self.difference);
  }

  Checkpoint position;
  std::string manifest = {};    // Manifest::bytes() at that position; empty: none
  std::string difference = {};  // why the files must be fetched again; empty: they need not
};

// Syncs the files in `unsynced` first.
void write_checkpoint(Disk& disk, const StoredCheckpoint& stored,
                      const std::set<std::string>& unsynced);
// Replaces the files with the staged image that has these files.
void install_snapshot(Disk& disk, StoredCheckpoint stored, std::vector<std::string> names);
// Completes an interrupted install_snapshot(). A directory without a checkpoint has origin 0.
StoredCheckpoint open_checkpoint(Disk& disk);

// What the files of a stopped replica must be, given that the entries behind the checkpoint may or
// may not have been applied. Empty: that is not known. `synced`: see RecoveredLog.
std::optional<Manifest> expected_files(Disk& disk, const StoredCheckpoint& stored,
                                       const std::deque<LoggedEntry>& log, const LogId& synced);

}  // namespace leveret::replication
