#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/broker.h"
#include "server/ha/cluster/node.h"
#include "server/ha/network/peer_loops.h"
#include "server/ha/replication/database_on_disk.h"
#include "server/ha/roles/admin_server.h"
#include "server/runtime/process/service_notice.h"
#include "server/runtime/process/signals.h"
#include "server/sockets.h"

namespace leveret::server {

// The daemon as a node of a cluster. It owns the ports for as long as it lives, and sends clients
// to the leader, or, when that is this node, to a Broker on the cluster's disk. Once it does not
// lead any more it executes itself anew; so the broker, whose threads may wait for commits that
// never come, is never destroyed.
class ClusterProcess {
 public:
  // The data directory is locked. `arguments`: of the program, for the next start. Throws
  // std::runtime_error.
  ClusterProcess(config::Configuration configuration, ConfigurationSource source,
                 std::vector<std::string> arguments, const Clock& clock, Signals& signals);

  // Only after a start that has failed.
  ~ClusterProcess();

  // Runs the broker on this thread when its time has come.
  [[noreturn]] void run();

 private:
  // On the main thread.
  void lead(const std::shared_ptr<cluster::ClusterDisk>& disk);

  // At the node's home.
  void tick();
  void note_leader();
  void on_deposed(const std::string& why);
  void on_failed(const std::string& what);

  // On the ports' loop.
  void accept(Service service, std::unique_ptr<Transport> transport);
  void take_signal(int signal);
  void reload();
  void end_soon(MonotonicMs delay_ms);
  [[noreturn]] void end();
  // Returns only if it fails, with the reason.
  std::string restart();

  // Any thread that may block.
  replication::Status status();
  std::string command(const replication::Command& command);
  std::optional<HttpResponse> ask_broker(Service service, const HttpRequest& request);
  // Throws BackupError if the files are not what the log has written.
  std::shared_ptr<backup::Snapshot> take_snapshot();
  void hand_over_to(const std::string& name);
  // False: none serves.
  bool stop_broker();
  void on_ports_loop(const std::function<void()>& task);

  const ConfigurationSource source_;
  const std::vector<std::string> arguments_;
  const config::Settings settings_;  // as at the start
  const Clock& clock_;
  Signals& signals_;
  Credentials credentials_;  // the ports' loop's
  PeerLoops loops_;
  cluster::Node node_;
  Sockets sockets_;
  AdminServer admin_;
  std::optional<replication::DatabaseOnDisk> database_;
  std::optional<Broker> own_broker_;
  std::atomic<Broker*> broker_{nullptr};  // once it has started
  std::atomic<bool> is_serving_{false};   // it takes new clients
  std::atomic<bool> is_stopping_{false};  // the process exits instead of starting anew
  std::atomic<int> exit_code_{0};
  Latest<std::string> leader_;

  Mutex mutex_;
  std::condition_variable elected_;
  config::Configuration configuration_ LV_GUARDED_BY(mutex_);  // as last read
  std::shared_ptr<cluster::ClusterDisk> disk_ LV_GUARDED_BY(mutex_);
  std::string successor_ LV_GUARDED_BY(mutex_);

  // At the node's home.
  Watchdog watchdog_;
  bool was_ready_ = false;
};

}  // namespace leveret::server
