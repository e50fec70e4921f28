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

// Gets a node the files of another: when it is new, when the leader's log does not go back far
// enough for it, and when one of its own is damaged. A source that has damage itself refuses, and
// the next is asked.
class CatchUp {
 public:
  struct Callbacks {
    std::function<bool(const replication::Checkpoint&)> is_acceptable;
    std::function<void()> installed;
  };

  // Keeps `hard_state` up to date as to damage, and stores it.
  CatchUp(const replication::Environment& env, replication::Replica& replica, HardState& hard_state,
          Callbacks callbacks)
      : env_(env), replica_(replica), hard_state_(hard_state), callbacks_(std::move(callbacks)) {}

  // `sources`: routes to the nodes that can be asked now; none if no image is needed.
  // `others`: how many there would be if all were up.
  void tick(const std::vector<std::string>& sources, std::size_t others);
  void receive(std::string_view message);
  // done() runs when that is stored.
  void note_damage(const std::string& file, std::function<void()> done);
  // There is no other node to ask.
  void give_up_repair() { end_repair(/*repaired=*/false); }

  bool is_active() const { return fetch_.has_value(); }
  // The index of the image that is being fetched.
  std::optional<std::uint64_t> snapshot_index() const;

 private:
  replication::Tolerance tolerance(std::size_t others) const;
  void advance();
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
  std::string repairs_;  // the damaged file, as it was known when the fetch began
  std::size_t attempts_ = 0;
  std::map<std::string, int> refusals_;  // for damage, by source
  int torn_sources_ = 0;
  MonotonicMs first_refusal_at_ = 0;
  MonotonicMs next_attempt_at_ = 0;
};

}  // namespace leveret::cluster
