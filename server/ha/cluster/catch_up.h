#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/ha/cluster/hard_state.h"
#include "server/ha/replication/replica.h"
#include "server/ha/replication/snapshot_fetch.h"

namespace leveret::cluster {

// Fetches and installs a snapshot from another node. That is needed when this node is new, when the
// leader's log does not go back far enough, and when a local file is damaged. A source whose own
// copy is corrupt refuses, and the next source is asked.
class CatchUp {
 public:
  struct Callbacks {
    std::function<bool(const replication::Checkpoint&)> is_acceptable;
    std::function<void()> installed;
    // Whether the old files may be deleted before the snapshot is complete.
    std::function<bool()> may_discard = [] { return false; };
  };

  // Records damaged files in `hard_state`, and stores it after each such change.
  CatchUp(const replication::Environment& env, replication::Replica& replica, HardState& hard_state,
          Callbacks callbacks)
      : env_(env), replica_(replica), hard_state_(hard_state), callbacks_(std::move(callbacks)) {}

  // `sources` are the addresses of the nodes that can be asked now. The list is empty if no
  // snapshot is needed. `others` is the number of other nodes, reachable or not.
  void tick(const std::vector<std::string>& sources, std::size_t others);
  void receive(std::string_view message);
  // Records that the file is corrupt. done() runs when the record is durable.
  void note_damage(const std::string& file, std::function<void()> done);
  // Marks the damaged file as beyond repair, because there is no other node to ask.
  void give_up_repair() { end_repair(/*repaired=*/false); }

  bool is_active() const { return fetch_.has_value(); }
  // True from a shortage of disk space until the snapshot is installed or no longer needed.
  bool lacks_space() const { return lacked_space_; }
  // The log index of the snapshot that is being fetched. Empty until a source has listed its files.
  std::optional<std::uint64_t> snapshot_index() const;

 private:
  bool is_worth_waiting() const;
  replication::Tolerance tolerance(std::size_t others) const;
  void advance();
  void begin();
  void make_room();
  void wait_for_space();
  void abandon();
  void install();
  void end_repair(bool repaired);
  void store_hard_state(std::function<void()> done);

  const replication::Environment& env_;
  replication::Replica& replica_;
  HardState& hard_state_;
  const Callbacks callbacks_;
  std::optional<replication::SnapshotFetch> fetch_;
  bool is_installing_ = false;
  bool lacked_space_ = false;
  std::string repairs_;  // the damaged file, as it was known when the fetch began
  std::size_t attempts_ = 0;
  std::map<std::string, int> refusals_;  // how often each source has refused because of damage
  int torn_sources_ = 0;
  MonotonicMs began_at_ = 0;  // of the current fetch
  MonotonicMs first_refusal_at_ = 0;
  MonotonicMs next_attempt_at_ = 0;
};

}  // namespace leveret::cluster
