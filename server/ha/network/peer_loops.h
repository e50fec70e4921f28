#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/ha/backup/snapshot_disk.h"
#include "server/ha/network/links.h"
#include "server/ha/network/relay.h"
#include "server/ha/network/tunnel_ends.h"
#include "server/ha/replication/environment.h"
#include "server/ha/replication/reserved_disk.h"

namespace leveret::server {

class Listener;

// The threads and sockets that replication uses. They are independent of any broker's. There are
// four event loops: the replica's thread, which also serves the links, and one each for TLS
// handshakes, listening ports and the relay. Four workers do the disk I/O.
class PeerLoops {
 public:
  struct LinkCallbacks {
    Links::Receive receive;
    // takes_tunnels() says whether tunnels are accepted now, and tunnel() receives them. Both run
    // on the loop of the handshakes, and must not throw.
    std::function<bool(Service)> takes_tunnels = [](Service) { return false; };
    std::function<void(Service, std::unique_ptr<Transport>)> tunnel = nullptr;
  };
  // Unless noted above, the callbacks run on the replica's thread and may throw
  // replication::ReplicaError. None of those runs after failed().
  struct Callbacks {
    LinkCallbacks links;
    std::function<void()> tick;
    std::function<void(const std::string& what)> failed;
  };

  // `is_node`: the process is a node of a cluster, which has a relay and a reserve file. Throws
  // std::runtime_error.
  PeerLoops(const Clock& clock, const std::string& data_dir, const std::string& secret,
            MonotonicMs tick_ms, Callbacks callbacks, bool is_node = false);
  ~PeerLoops();

  const replication::Environment& env() const { return env_; }
  const std::shared_ptr<const TlsContext>& tls() const { return tls_; }
  // REQUIRES: the process is a node of a cluster.
  queue::store::Reserve& reserve() { return reserved_disk_->reserve(); }
  Loop& ports_loop() const { return loops_.control(); }

  // Must be called before start(). Returns the address with its port. Throws std::runtime_error.
  std::string listen(const config::PeerAddress& where);
  // A process that listens must set this before start(), and whenever it changes.
  OwnIdentity& identity() { return identity_; }
  void start();
  // Joins all threads. Must be called before anything that callbacks or jobs refer to is destroyed.
  void stop();

  // Disconnects the clients that this follower relays. Only the replica's thread calls it.
  void drop_tunnels(const replication::Target& follower);

  // Any thread.
  void post_to_relay(const std::function<void(Relay&)>& task);
  // Runs the task on the replica's thread and waits for it, so it must not be called on an event
  // loop. Throws std::runtime_error if replication has failed.
  void call(const std::function<void()>& task);
  // Takes a snapshot of the files between two applied entries, for a backup. It blocks, so it must
  // not be called on an event loop.
  std::shared_ptr<backup::Snapshot> take_snapshot() {
    return disk_->take_snapshot_on(env_.apply_worker);
  }

 private:
  Loop& replica_loop() const { return loops_.at(0); }
  Loop& relay_loop() const { return loops_.at(1); }
  Loop& handshakes_loop() const { return loops_.at(2); }
  void guarded(const std::function<void()>& task);
  void fail(const std::string& what);
  void tick();
  void refill_reserve_later();
  bool takes_tunnel(const TunnelRequest& request) const;

  const Callbacks callbacks_;
  const MonotonicMs tick_ms_;
  const std::shared_ptr<const TlsContext> tls_;
  const std::unique_ptr<backup::SnapshotDisk> disk_;
  const std::unique_ptr<replication::ReservedDisk> reserved_disk_;  // null without a cluster
  Loops loops_;
  const std::shared_ptr<TunnelEnds> tunnels_ = std::make_shared<TunnelEnds>();
  OwnIdentity identity_;
  Handshakes handshakes_;
  Links links_;
  Relay relay_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::optional<queue::store::ThreadWorker> log_worker_{"replica-log"},
      apply_worker_{"replica-apply"}, sync_worker_{"replica-sync"}, read_worker_{"replica-read"};
  const replication::Environment env_;
  bool failed_ = false;
};

}  // namespace leveret::server
