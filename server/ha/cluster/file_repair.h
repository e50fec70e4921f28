#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/ha/cluster/catch_up.h"
#include "server/ha/cluster/node_context.h"
#include "server/ha/replication/audit.h"

namespace leveret::cluster {

// Keeps a node's data files equal to those of the cluster. It runs the background audit, decides
// when the node needs a snapshot, and chooses the nodes that may supply one.
class FileRepair {
 public:
  // installed() runs after a snapshot has replaced the files.
  FileRepair(NodeContext& node, std::function<void()> installed);

  // `files_in_use`: a broker reads the files or the process is ending, so they must not be
  // replaced.
  void tick(bool files_in_use);
  // Takes the answers to the requests of the audit and of a snapshot fetch.
  void receive(std::string_view message);
  // Records that the file is corrupt. done() runs when the record is durable.
  void note_damage(const std::string& file, std::function<void()> done) {
    catch_up_.note_damage(file, std::move(done));
  }
  const CatchUp& catch_up() const { return catch_up_; }

 private:
  bool needs_snapshot() const;
  std::vector<std::string> snapshot_sources() const;
  bool is_acceptable(const replication::Checkpoint& snapshot) const;
  bool has_healthy_peer() const;
  replication::Audit::Witnesses witnesses() const;
  void handle_missing_sources(bool has_sources, bool files_in_use);

  NodeContext& node_;
  CatchUp catch_up_;
  replication::Audit audit_;
  MonotonicMs repairable_at_;  // the last time that the files were valid or could be fetched
};

}  // namespace leveret::cluster
