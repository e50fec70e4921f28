#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "server/ha/replication/audit.h"
#include "server/ha/replication/remote_clock.h"
#include "server/ha/replication/replica.h"
#include "server/ha/replication/snapshot_fetch.h"
#include "server/ha/replication/status.h"

namespace leveret::replication {

// Keeps a data directory equal to that of a running broker or cluster node, with a short delay.
// After the first snapshot, a broker can always start from the directory, whichever side crashes.
// For that, a new snapshot replaces the old files only when the log has every entry that is needed
// to make it consistent. Only the replica's thread uses it.
class WarmStandby {
 public:
  struct Events {
    // A snapshot has been installed and is consistent. This runs on the apply worker, so the files
    // do not change meanwhile.
    std::function<void()> check_files;
    // The source has unrelated data. The standby stops, and leaves its files unchanged.
    std::function<void(const std::string& why)> refused;
  };

  // Blocks. Throws ReplicaError, for example if the directory holds a broker's own data.
  WarmStandby(const Environment& env, std::string name, std::string source, Events events);

  // Must be called every few milliseconds. An idle source is polled at that rate.
  void tick();
  void receive(std::string_view message);
  // Stops pulling. done() runs when every received entry has been applied and is durable.
  void stop(const std::function<void()>& done);
  Status status() const;

 private:
  void pull();
  void take(const Pulled& pulled);
  void request_snapshot();
  void advance_fetch();
  void install();
  void check_when_consistent();
  // True if the log can take entries: it continues either the files or the snapshot being fetched.
  bool has_log() const;

  const Environment& env_;
  const std::string name_;
  const std::string source_;
  const Events events_;
  Replica replica_;
  Audit audit_;
  RemoteClock source_clock_;
  ClockLead lead_{env_};
  std::optional<SnapshotFetch> fetch_;
  bool needs_snapshot_ = false;
  bool waits_for_workers_ = false;
  bool unchecked_ = false;
  bool stopped_ = false;
  int damaged_snapshots_ = 0;
  MonotonicMs pull_at_ = 0;
  MonotonicMs fetch_at_ = 0;
  std::optional<MonotonicMs> heard_at_;
  MonotonicMs current_at_;  // when the source last had no further entries
  std::uint64_t bytes_behind_ = 0;
};

}  // namespace leveret::replication
