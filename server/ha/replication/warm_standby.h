#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "server/ha/replication/audit.h"
#include "server/ha/replication/replica.h"
#include "server/ha/replication/snapshot_fetch.h"
#include "server/ha/replication/status.h"

namespace leveret::replication {

// Keeps a data directory the same as that of a running broker, or of a node of a cluster, a moment
// behind. From its first image on the directory is one that a broker can start from, whenever
// either side dies: a new image takes the place of the old files only with all entries that make it
// whole.
class WarmStandby {
 public:
  struct Events {
    // An image is in place and whole. It runs on the apply worker, so the files stand still.
    std::function<void()> check_files;
    // The source is not the one of these files, which are left as they are.
    std::function<void(const std::string& why)> refused;
  };

  // Blocks. Throws ReplicaError, also if the directory has data that is no copy.
  WarmStandby(const Environment& env, std::string name, std::string source, Events events);

  // Every few milliseconds, which is how often an idle source is asked.
  void tick();
  void receive(std::string_view message);
  // done() runs when the files have all that has come, durably. Nothing is asked for any more.
  void stop(const std::function<void()>& done);
  Status status() const;

 private:
  void pull();
  void take(const Pulled& pulled);
  void request_snapshot();
  void advance_fetch();
  void install();
  void check_when_consistent();
  // The log is that of the image, or of the files.
  bool has_log() const;

  const Environment& env_;
  const std::string name_;
  const std::string source_;
  const Events events_;
  Replica replica_;
  Audit audit_;
  std::optional<SnapshotFetch> fetch_;
  bool needs_snapshot_ = false;
  bool waits_for_workers_ = false;
  bool unchecked_ = false;
  bool stopped_ = false;
  int damaged_snapshots_ = 0;
  MonotonicMs pull_at_ = 0;
  MonotonicMs fetch_at_ = 0;
  std::optional<MonotonicMs> heard_at_;
  MonotonicMs current_at_;  // when the source last had no more
  std::uint64_t bytes_behind_ = 0;
};

}  // namespace leveret::replication
