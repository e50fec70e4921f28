#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/broker.h"
#include "server/core/alarms/progress_watch.h"
#include "server/ha/cluster/node.h"
#include "server/ha/network/peer_loops.h"
#include "server/ha/replication/database_on_disk.h"
#include "server/roles/admin_server.h"
#include "server/roles/cluster_reload.h"
#include "server/roles/leader_forwarder.h"
#include "server/roles/node_configuration.h"
#include "server/roles/node_lifecycle.h"
#include "server/roles/node_reporter.h"
#include "server/runtime/process/service_notice.h"
#include "server/runtime/process/signals.h"
#include "server/sockets.h"

namespace leveret::server {

// The daemon as a node of a cluster. It connects the node, the listening ports and the broker, and
// carries out the transitions of NodeLifecycle.
//
// The process owns the ports for its entire life. It relays clients to the leader, or passes them
// to its own Broker while it leads. When it stops leading it executes itself again. The broker is
// never destroyed, because its threads may be waiting for commits that never come.
class ClusterProcess {
 public:
  // The data directory must be locked. `arguments` are the program's own, for the restart. Throws
  // std::runtime_error.
  // `joins_by_itself`: see StatusHeartbeat. Such a node also keeps its client ports closed until it
  // votes and has caught up, because RabbitMQ's set-ups take an open port for readiness.
  ClusterProcess(config::Configuration configuration, ConfigurationSource source,
                 std::vector<std::string> arguments, const Clock& clock, Signals& signals,
                 bool joins_by_itself);
  // Runs only after a failed start.
  ~ClusterProcess();

  // Starts the node, and runs the broker on the calling thread once the node is elected.
  [[noreturn]] void run();

 private:
  // These two run in the constructor, and only bind `this`.
  PeerLoops::Callbacks network_callbacks();
  cluster::Node::Events node_events();

  // Runs on the main thread until the broker has stopped. Returns the broker's exit code.
  int run_broker(const std::shared_ptr<cluster::ClusterDisk>& disk);
  Broker& start_broker(const std::shared_ptr<cluster::ClusterDisk>& disk);
  void await_successor();

  // These run on the replica's thread.
  void tick();
  void update_leader();
  void hand_over_without_loss(const cluster::WantedHandover& wanted);
  void report_waiting_handover(const cluster::WantedHandover& wanted, const std::string& loss);
  void fetch_again(const std::string& file);  // any thread
  void on_deposed(const std::string& why);
  void on_failed(const std::string& what);

  // Runs on the loop of the TLS handshakes.
  void accept_tunnel(Service service, std::unique_ptr<Transport> tunnel);

  // These run on the loop of the listening ports.
  void accept(Service service, std::unique_ptr<Transport> transport);
  void open_client_ports();  // only the first call has an effect; throws std::runtime_error
  void complete_startup();
  void begin_serving();
  void accept_configuration(const config::Configuration& fresh);
  // `cause` begins a line of the log.
  void shut_down(const std::string& cause);
  void drain_own_clients();
  void leave_as_follower();
  void end_after(MonotonicMs delay_ms);
  [[noreturn]] void end();

  // These block, so they must not run on an event loop.
  replication::Status status();
  std::string command(const replication::Command& command);
  std::optional<HttpResponse> ask_broker(Service service, const HttpRequest& request);
  HttpResponse drain_follower(const HttpRequest& request);
  HttpResponse stop_cluster(const HttpRequest& request);
  // Returns why `leveretctl cluster ACTION` needs --force, or an empty string.
  std::string refusal_for_loss(const std::string& action);
  // Throws BackupError if the files differ from what the log has written.
  std::shared_ptr<backup::Snapshot> take_snapshot();

  // Any thread. Stops the broker for a handover, and returns false if no broker is serving.
  bool begin_handover(const std::string& successor);
  // Any thread.
  void follow_cluster_stop(const std::string& sender);
  void on_ports_loop(const std::function<void()>& task);
  ProgressWatch::Stall broker_stall() const;

  const std::vector<std::string> arguments_;
  const bool joins_by_itself_;
  const Clock& clock_;
  Signals& signals_;
  NodeLifecycle lifecycle_;
  NodeConfiguration configuration_;
  const config::Settings& settings_;  // as they were at the start
  PeerLoops loops_;
  LeaderForwarder forwarder_;
  cluster::Node node_;
  Sockets sockets_;
  Reloader reloader_;
  ClusterReload cluster_reload_;
  NodeReporter reporter_;
  AdminServer admin_;
  std::optional<replication::DatabaseOnDisk> database_;
  std::optional<Broker> own_broker_;
  std::atomic<Broker*> broker_{
      nullptr};  // shows `own_broker_` to other threads once it has started
  std::atomic<bool> has_broker_stopped_{false};

  // Only the loop of the listening ports uses these.
  bool has_client_ports_ = false;
  bool has_stop_signal_ = false;
  bool drains_own_clients_ = false;
  // Only the replica's thread uses these.
  Watchdog watchdog_;
  bool has_logged_startup_ = false;
  std::string preferred_waits_;  // see replication::Status
  MonotonicMs preferred_checked_at_ = 0;
  MonotonicMs log_disk_handover_at_ = 0;
};

}  // namespace leveret::server
