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

namespace leveret::server {

class Listener;

// The threads and sockets that replication runs on, apart from any broker's: a loop for the links,
// which is the replica's home, one for TLS handshakes, one for listening ports, one for the relay,
// and the workers.
class PeerLoops {
 public:
  struct LinkCallbacks {
    Links::Receive receive;
    // Whether tunnels are taken now, and where they go. These two run on the handshakes' loop, and
    // must not throw.
    std::function<bool()> takes_tunnels = [] { return false; };
    std::function<void(Service, std::unique_ptr<Transport>)> tunnel = nullptr;
  };
  // The others run at home, and may throw replication::ReplicaError. After failed() none of them
  // runs any more.
  struct Callbacks {
    LinkCallbacks links;
    std::function<void()> tick;
    std::function<void(const std::string& what)> failed;
  };

  // Throws std::runtime_error.
  PeerLoops(const Clock& clock, const std::string& data_dir, const std::string& secret,
            MonotonicMs tick_ms, Callbacks callbacks);
  ~PeerLoops();

  const replication::Environment& env() const { return env_; }
  const std::shared_ptr<const TlsContext>& tls() const { return tls_; }
  Loop& ports_loop() const { return loops_.control(); }

  // Before start(). Returns the address with its port; throws std::runtime_error.
  std::string listen(const config::PeerAddress& where);
  void set_node_name(const std::string& name) { relay_.set_node_name(name); }
  void start(bool with_relay);
  // Before whatever the calls and the workers' jobs refer to ends.
  void stop();

  // At home. Disconnects the clients that this follower relays.
  void drop_tunnels(const std::string& node, const std::string& address);

  // Any thread.
  void post_to_relay(const std::function<void(Relay&)>& task);
  // Runs the task at home, and waits for that; not on a loop. Throws std::runtime_error if it does
  // not run.
  void call(const std::function<void()>& task);
  // The replica's files between two runs of entries, for a backup. Blocks; not on a loop.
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

  const Callbacks callbacks_;
  const MonotonicMs tick_ms_;
  const std::shared_ptr<const TlsContext> tls_;
  const std::unique_ptr<backup::SnapshotDisk> disk_;
  Loops loops_;
  const std::shared_ptr<TunnelEnds> tunnels_ = std::make_shared<TunnelEnds>();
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
