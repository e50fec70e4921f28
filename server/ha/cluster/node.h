#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/ha/cluster/cluster_clock.h"
#include "server/ha/cluster/file_repair.h"
#include "server/ha/cluster/history_check.h"
#include "server/ha/cluster/leader_lease.h"
#include "server/ha/cluster/leadership.h"
#include "server/ha/cluster/standby_feed.h"
#include "server/ha/cluster/status_exchange.h"

namespace leveret::cluster {

// One node of a cluster, without sockets or threads of its own. It passes ticks and messages to its
// components, and tells the process when to run the broker.
//
// A node leads at most once in a process. A broker's memory holds changes that are not committed,
// and only the end of the process discards them.
//
// Only the replica's thread uses it. Every function may throw replication::ReplicaError.
class Node {
 public:
  static constexpr MonotonicMs kTickMs = 10;

  struct Events {
    // This node is the leader, and its files hold every committed entry. The process must start a
    // broker on this disk.
    std::function<void(std::shared_ptr<ClusterDisk>)> elected;
    // No further write of that broker will commit. The process must close its clients and end.
    std::function<void(const std::string& why)> deposed;
    std::function<void()> pass_time = nullptr;  // see ClusterDisk::Callbacks
    // The leader does not hear that follower, which has closed the clients that it relayed. The
    // event is repeated while the silence lasts.
    std::function<void(const Member&)> follower_lost = [](const Member&) {};
    // The process must stop its broker and hand over, unless that would drop messages. The event
    // is repeated while its cause lasts.
    std::function<void(const WantedHandover&)> handover_wanted = [](const WantedHandover&) {};
    // The operator has asked the named node to stop the cluster. The process must shut down.
    std::function<void(const std::string& name)> cluster_stops = [](const std::string&) {};
  };

  // Blocks. `env` must outlive the node.
  Node(const replication::Environment& env, config::ClusterSettings settings, Events events);

  // Must be called every kTickMs.
  void tick();
  void receive(const std::string& route, std::string_view message);
  // Compares the files with the log, and passes Replica::difference() to done().
  void check_files(std::function<void(const std::string&)> done);
  // Tells the other nodes whether this node's broker accepts clients.
  void set_serving(bool serving);
  void set_preferred(std::string name) { context_.preferred = std::move(name); }
  void set_joins_by_itself(bool joins) { context_.joins_by_itself = joins; }
  void set_disk_limit(std::uint64_t bytes) { context_.disk_limit = bytes; }
  void set_max_store_format(std::uint32_t format);
  void set_digests(std::vector<Digest> digests) { exchange_.set_digests(std::move(digests)); }
  void set_figures(std::string figures) { exchange_.set_figures(std::move(figures)); }
  // See Leadership::hand_over(). Does nothing if this node has not been elected.
  void hand_over(const std::string& name, const std::string& why);
  // The same, but only if another node can take over. `for_space`: it must have no disk alarm.
  void yield_leadership(const std::string& why, bool for_space);
  // Records the leader's file as damaged, but leaves its disk open for a planned handover, which
  // then() must begin. Does nothing unless another node can take over.
  void give_up_file(const std::string& file, std::function<void()> then);
  // Tells the other nodes that this follower is about to stop, and calls ready() from a later
  // tick(). A leader that stops at the same time still needs a majority to store its transient
  // messages, so ready() waits for that leader, for a limited time.
  void prepare_stop(std::function<void()> ready);
  // Asks stopping followers to stay until this leader has handed over.
  void announce_drain();
  // Returns why this node cannot stop the others, or an empty string.
  std::string why_cannot_stop_cluster() const;
  // Makes the other nodes shut down. The process must then do the same.
  void announce_cluster_stop();
  // When the process was started. A handover prefers the node that was started last.
  void set_started_at(MonotonicMs time) { process_started_at_ = time; }
  // Ends this node's part in the consensus. done() runs when the files hold every entry that the
  // node knows to be committed.
  void stop(std::function<void()> done);

  // Returns the reason for refusing the command, or an empty string. A membership change is
  // proposed at once. A handover is only checked: the caller stops the broker, then calls
  // hand_over().
  std::string command(const replication::Command& command);
  replication::Status status() const;
  replication::Identity identity() const;
  // The text of the Target of the leader whose broker accepts clients. Empty if there is none.
  std::string serving_target() const;
  // See Controls::lease_until. Any thread may read the value.
  const std::atomic<MonotonicMs>& lease_until() const { return lease_.until(); }
  // The clock for the broker of an elected node. Any thread may read it.
  const Clock& broker_clock() const { return clock_; }
  const replication::Replica& replica() const { return context_.replica; }
  // See NodeContext::consensus.
  const Consensus* consensus() const { return context_.consensus.get(); }

 private:
  void open_hard_state();
  void found_if_possible();
  void start_consensus();
  void send_to(std::uint64_t id, const std::string& head, std::string_view tail,
               bool is_urgent) const;
  void describe_role(StatusHeartbeat* own) const;
  bool accept_status(const StatusHeartbeat& heard);
  void on_foreign_status(const StatusHeartbeat& heard);
  // Stores that this node must not run again, and then reports a failure.
  void refuse_to_run();
  void update_own_formats();
  void note_needed_format(std::uint32_t format);
  void guard_space();
  bool is_full() const { return replica().is_full() || repair_.catch_up().lacks_space(); }
  // True if this new leader would block the publishers, and its successor would not.
  bool yields_for_space() const;
  void on_damage(const std::string& file);
  // True if the files and the log are valid, and the node is not stopping.
  bool is_healthy() const;
  // True if this node may become the leader now.
  bool is_eligible() const;
  // Reacts to the state of the consensus and of the replica. It runs after every event.
  void on_change();
  void log_changes();
  void begin_leadership();
  // See StatusHeartbeat.
  std::uint64_t consistent_from() const;
  void pad_log();
  void tick_as_leader();
  void tick_before_stop();

  const Events events_;
  NodeContext context_;
  FileRepair repair_;
  StandbyFeed standbys_;
  HistoryCheck history_;
  StatusExchange exchange_;
  LeaderLease lease_;
  ClusterClock clock_{context_};
  std::optional<Leadership> leadership_;  // stays set after the leadership has ended
  // The node waits for its disk before it starts the consensus, or it has been stopped. It sends
  // nothing and ignores ticks meanwhile.
  bool is_suspended_ = false;
  bool is_stopping_ = false;
  bool is_draining_ = false;
  bool stops_cluster_ = false;
  std::uint32_t max_store_format_ = UINT32_MAX;
  std::optional<MonotonicMs> process_started_at_;
  std::function<void()> ready_to_stop_;
  // Counted in ticks, because a paused process has not read the leader's messages yet.
  MonotonicMs stop_waited_ms_ = 0;
  // A new leader checks its files before it starts a broker. These are the terms for which that
  // check was last requested and last completed.
  std::uint64_t checking_term_ = 0;
  std::uint64_t checked_term_ = 0;
  const MonotonicMs started_at_ = context_.now();
  MonotonicMs sync_mark_at_ = 0;
  // What log_changes() has last reported.
  std::pair<std::uint64_t, std::uint64_t> logged_leader_;  // term and id
  std::uint64_t logged_members_index_ = 0;
  std::vector<std::string> logged_members_;
  std::uint64_t leader_changes_ = 0;
};

}  // namespace leveret::cluster
