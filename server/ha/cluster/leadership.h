#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/ha/cluster/cluster_disk.h"
#include "server/ha/cluster/node_context.h"
#include "server/ha/replication/controls.h"

namespace leveret::cluster {

// A handover that the leader itself wants.
struct WantedHandover {
  enum class Cause : std::uint8_t { kPreferred, kDiskAlarm };

  Cause cause = Cause::kPreferred;
  std::string successor;
};

// The one term in which this process runs a broker. It proposes the broker's writes as log entries,
// reports their progress to the broker's disk, and ends with a handover or with the term.
class Leadership {
 public:
  struct Callbacks {
    // The consensus or the disk has new work. The owner must call advance().
    std::function<void()> changed;
    // The other nodes must be told the value of is_serving().
    std::function<void()> serving_changed;
    // The broker has found a corrupt file. The owner records that, and then calls done().
    std::function<void(const std::string& file, std::function<void()> done)> damaged;
    // For the remaining callbacks see Node::Events.
    std::function<void(const std::string& why)> ended;
    std::function<void(const Member&)> follower_lost;
    std::function<void(const WantedHandover&)> handover_wanted;
    std::function<void()> pass_time;
  };

  // REQUIRES: the node is the leader, and has applied an entry of its term.
  Leadership(NodeContext& node, Callbacks callbacks);

  std::uint64_t term() const { return term_; }
  const std::shared_ptr<ClusterDisk>& disk() const { return disk_; }
  bool is_serving() const { return is_serving_; }
  bool has_ended() const { return has_ended_; }
  // True while no other entry may be proposed.
  bool is_within_batch() const { return !unproposed_.empty(); }

  // Has no effect once the leadership is ending.
  void set_serving(bool serving);
  // Proposes the broker's writes and reports their progress, or ends the leadership if the term is
  // over. Without `proposes_all`, small writes that nobody waits for stay in the current batch.
  void advance(bool proposes_all);
  // The periodic work of a leader. REQUIRES: Consensus::may_propose().
  void tick();
  // Closes the broker's disk, and transfers the leadership to the named node. If that node is not
  // up to date or `name` is empty, the successor is the voter with the longest log.
  void hand_over(const std::string& name, const std::string& why);
  // See Node::command(). REQUIRES: Consensus::may_propose().
  std::string command(const replication::Command& command);

 private:
  // Where a proposed batch ends, in the log and in the broker's stream of writes.
  struct BatchEnd {
    std::uint64_t index = 0;
    ClusterDisk::Position position = 0;
  };
  // Removes the batches that end at or before `index`. Returns the position of the last of them.
  static std::optional<ClusterDisk::Position> pop_up_to(std::deque<BatchEnd>& batches,
                                                        std::uint64_t index);

  void step_down_if_damaged();
  void propose_batches(bool proposes_all);
  void end(const std::string& why);
  void share_store_format();
  void share_free_space();
  void report_lost_followers();
  void watch_preferred_node();
  void watch_own_space();

  NodeContext& node_;
  const Callbacks callbacks_;
  const std::uint64_t term_;
  const std::shared_ptr<ClusterDisk> disk_;
  // The remaining entries of the current batch. No other entry may be proposed between them.
  std::deque<replication::Entry> unproposed_;
  std::deque<BatchEnd> uncommitted_;
  std::deque<BatchEnd> unapplied_;
  bool is_serving_ = false;
  std::string end_reason_;                        // set once the leadership is ending
  std::optional<MonotonicMs> handover_deadline_;  // it ends then, even without a successor
  bool has_ended_ = false;
  MonotonicMs report_lost_at_ = 0;
  // Since when the node that cluster.prefer names has been up to date, and in which incarnation.
  std::optional<MonotonicMs> preferred_since_;
  std::uint64_t preferred_incarnation_ = 0;
  MonotonicMs short_of_space_since_ = node_.now();
};

}  // namespace leveret::cluster
