#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <string>

#include "protocol/base/mutex.h"

namespace leveret::cluster {
class ClusterDisk;
}

namespace leveret::server {

// The state of a cluster node's process. The phases follow each other in the order of the enum. A
// process may skip phases, and never returns to an earlier one. Any thread.
class NodeLifecycle {
 public:
  enum class Phase : std::uint8_t {
    kFollowing,       // There is no broker, and clients are relayed to the leader.
    kStartingBroker,  // The node was elected, and the broker is reading its files.
    kServing,         // The broker accepts clients.
    kDraining,        // It still does, but only lets them finish their work.
    kHandingOver,     // The broker is stopping or has stopped, and another node takes over.
    kEnding,          // The process is about to restart or to exit.
  };

  Phase phase() const;
  bool is_serving() const {
    const Phase now = phase();
    return now == Phase::kServing || now == Phase::kDraining;
  }
  // True if the process exits at its end. Otherwise it restarts itself as a follower.
  bool exits() const;
  int exit_code() const;
  // The node that was asked to take over. Empty if any node may.
  std::string successor() const;

  // Makes the process exit at its end. This does not change the phase.
  void request_exit();

  // Enters kStartingBroker, unless the process is ending.
  void elected(std::shared_ptr<cluster::ClusterDisk> disk);
  // Blocks until elected() has entered kStartingBroker, and returns the broker's disk.
  std::shared_ptr<cluster::ClusterDisk> await_election();
  // Enters kServing. Returns false instead if the process is ending or an exit was requested.
  bool begin_serving();
  // Goes from kServing to kDraining. Returns false in any other phase, so that only one caller
  // stops the broker.
  bool begin_handover(const std::string& successor);
  // These two enter kHandingOver, unless the process is ending.
  void end_serving();
  // A code other than 0 requests an exit.
  void broker_stopped(int exit_code);
  void begin_ending();

 private:
  mutable Mutex mutex_;
  std::condition_variable elected_;
  Phase phase_ LV_GUARDED_BY(mutex_) = Phase::kFollowing;
  bool exits_ LV_GUARDED_BY(mutex_) = false;
  int exit_code_ LV_GUARDED_BY(mutex_) = 0;
  std::string successor_ LV_GUARDED_BY(mutex_);
  std::shared_ptr<cluster::ClusterDisk> disk_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
