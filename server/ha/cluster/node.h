#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/cluster_settings.h"
#include "server/ha/cluster/catch_up.h"
#include "server/ha/cluster/cluster_disk.h"
#include "server/ha/cluster/consensus.h"
#include "server/ha/cluster/peer_table.h"
#include "server/ha/replication/audit.h"
#include "server/ha/replication/controls.h"
#include "server/ha/replication/standby_tracker.h"

namespace leveret::cluster {

// One node of a cluster, without sockets and threads of its own: it finds the others, follows or
// leads, and tells its process when to run the broker. A node leads at most once in a process, for
// a broker knows more than is committed, and only the end of the process takes that back.
//
// It lives at the replica's home. All of it throws replication::ReplicaError.
class Node {
 public:
  static constexpr MonotonicMs kTickMs = 10;
  static constexpr const char* kDiverged =
      "has committed other changes than the rest of the cluster, as happens after another node was "
      "restored from a snapshot. To keep this node's data, run `leveret cluster recover "
      "--from-this-node`. To keep the cluster's, empty this directory, and remove and add the node";

  struct Events {
    // The files have all that was ever committed, and a broker is to start on this disk.
    std::function<void(std::shared_ptr<ClusterDisk>)> is_leader;
    // That broker will never be heard again: the process is to send its clients away, and end.
    std::function<void(const std::string& why)> deposed;
    std::function<void()> pass_time = nullptr;  // see ClusterDisk::Callbacks
    // The leader does not hear that follower, which has closed the clients that it relayed.
    // Repeated while the silence lasts.
    std::function<void(const Member&)> follower_lost = [](const Member&) {};
    // The node of cluster.prefer is ready to lead: the process is to stop its broker and hand over.
    std::function<void(const std::string& name)> prefers = [](const std::string&) {};
  };

  // Blocks. `env` must outlive it.
  Node(const replication::Environment& env, config::ClusterSettings settings, Events events);

  void tick();
  void receive(const std::string& route, std::string_view message);
  // Compares the files with the log. done() gets Replica::difference().
  void check_files(std::function<void(const std::string&)> done) {
    replica_.check_files([this, done = std::move(done)] { done(replica_.difference()); });
  }
  // The broker takes clients, or not any more.
  void set_serving(bool serving);
  void set_preferred(std::string name) { preferred_ = std::move(name); }
  void set_digests(std::vector<Digest> digests) { digests_ = std::move(digests); }
  // Closes the broker's disk, and has that node lead, or else the one that is furthest.
  void hand_over(const std::string& name, const std::string& why);
  // Leaves the others alone from now on; done() runs when the files have all that it knows to be
  // committed.
  void stop(std::function<void()> done);

  // Returns why it is refused, or nothing. Of a handover it says only that.
  std::string command(const replication::Command& command);
  replication::Status status() const;
  // Where clients go; empty: no leader serves.
  std::string serving_address() const;
  // See Controls::lease_until. Any thread may read the value.
  const std::atomic<MonotonicMs>& lease_until() const { return lease_until_; }
  const replication::Replica& replica() const { return replica_; }
  // Null: this node is in no cluster yet.
  const Consensus* consensus() const { return consensus_.get(); }

 private:
  // The one time that this process leads.
  struct Leadership {
    std::uint64_t term = 0;
    std::shared_ptr<ClusterDisk> disk;
    std::deque<replication::Entry> unproposed =
        {};  // the rest of a batch, and nothing may come between
    // The last entry of each batch.
    std::deque<std::pair<std::uint64_t, ClusterDisk::Position>> uncommitted = {}, unapplied = {};
    bool is_serving = false;
    std::string why_ends = {};
    MonotonicMs ends_at = INT64_MAX;
    bool is_over = false;
    // By member: the latest time at which it is known to have followed this leader.
    std::map<std::uint64_t, MonotonicMs> followed_at = {};
    MonotonicMs report_lost_at = 0;
    // Since when the node of cluster.prefer has been ready to lead, and in which of its lives.
    std::optional<MonotonicMs> preferred_since = {};
    std::uint64_t preferred_incarnation = 0;
  };

  // node.cc
  void open_hard_state();
  void start_consensus();
  void send_to(std::uint64_t id, const std::string& message, bool is_urgent) const;
  // Answers a ListRequest, BlockRequest or Pull. False: the message is none of these.
  bool answer(const std::string& route, std::string_view message,
              replication::Replica::Reply reply);
  void answer_pull(const std::string& route, const replication::Pull& pull,
                   replication::Replica::Reply reply);
  void found();
  std::vector<std::string> snapshot_sources() const;
  bool is_acceptable(const replication::Checkpoint& snapshot) const;
  void on_damage(const std::string& file);
  replication::Audit::Witnesses witnesses() const;
  void repair_files(bool has_sources);
  bool has_bad_files() const;
  // False for a member whose checkpoint was deleted: its log shows that the files were fetched.
  bool has_own_data() const { return has_data_ && !replica_.log().lost(); }
  bool is_eligible() const;
  // After every event.
  void review();

  // node_beacons.cc
  StatusHeartbeat own_status() const;
  void send_status();
  void receive_status(const std::string& route, StatusHeartbeat heard);
  void warn_about(const StatusHeartbeat& heard, bool is_non_member);
  bool contradicts(const StatusHeartbeat& heard) const;
  void notice_divergence(const StatusHeartbeat& heard);
  void notice_restore(const StatusHeartbeat& heard);
  const Peer* leader() const;
  std::vector<Lag> lags() const;

  // node_status.cc
  bool is_removed() const;
  replication::PeerStatus status_of(const Member& member, const StatusHeartbeat& own) const;

  // node_leading.cc
  void begin_leadership();
  void advance_leadership(bool proposes_all);
  void end_leadership(const std::string& why);
  void tick_as_leader();
  void share_free_space();
  void extend_lease(const StatusHeartbeat* heard);
  void report_lost_followers();
  void consider_preferred();
  bool is_ready(const Member& member) const;
  // Null: no other node could lead now.
  const Member* successor(const std::string& name) const;
  std::string add(const replication::Command& command);
  std::string remove(const replication::Command& command);
  void propose_members(std::vector<Member> all);

  const replication::Environment& env_;
  const config::ClusterSettings settings_;
  const Events events_;
  replication::Replica replica_;
  HardState hard_state_;
  bool has_data_ = false;  // of a single broker, before the cluster is founded
  PeerTable peers_;
  CatchUp catch_up_;
  replication::Audit audit_;
  replication::StandbyTracker standbys_;
  std::unique_ptr<Consensus> consensus_;
  std::optional<Leadership> leadership_;
  bool starts_consensus_ = false;  // it waits for the disk, and does nothing meanwhile
  bool is_stopping_ = false;
  // The terms for which a check of the files has been asked for, and has ended.
  std::uint64_t checking_term_ = 0, checked_term_ = 0;
  MonotonicMs has_sources_at_;  // the last time that the files were valid, or could be fetched
  std::vector<Digest> digests_;
  // The lives of the members that have applied other entries than this node, by their id.
  std::map<std::uint64_t, std::uint64_t> diverged_;
  std::string preferred_;  // cluster.prefer
  std::atomic<MonotonicMs> lease_until_{0};
  MonotonicMs send_status_at_ = 0;
  MonotonicMs upkeep_at_ = 0;
  // As the log was last told.
  std::pair<std::uint64_t, std::uint64_t> known_leader_;  // term and id
  std::uint64_t known_members_ = 0;
  std::uint64_t leader_changes_ = 0;
};

}  // namespace leveret::cluster
