#include "server/roles/node_lifecycle.h"

#include <algorithm>
#include <utility>

namespace leveret::server {

NodeLifecycle::Phase NodeLifecycle::phase() const {
  const Lock lock(mutex_);
  return phase_;
}

bool NodeLifecycle::exits() const {
  const Lock lock(mutex_);
  return exits_;
}

int NodeLifecycle::exit_code() const {
  const Lock lock(mutex_);
  return exit_code_;
}

std::string NodeLifecycle::successor() const {
  const Lock lock(mutex_);
  return successor_;
}

void NodeLifecycle::request_exit() {
  const Lock lock(mutex_);
  exits_ = true;
}

void NodeLifecycle::elected(std::shared_ptr<cluster::ClusterDisk> disk) {
  const Lock lock(mutex_);
  if (phase_ != Phase::kFollowing) return;
  phase_ = Phase::kStartingBroker;
  disk_ = std::move(disk);
  elected_.notify_one();
}

std::shared_ptr<cluster::ClusterDisk> NodeLifecycle::await_election() {
  Lock lock(mutex_);
  while (disk_ == nullptr) elected_.wait(lock.native());
  return disk_;
}

bool NodeLifecycle::begin_serving() {
  const Lock lock(mutex_);
  if (phase_ != Phase::kStartingBroker || exits_) return false;
  phase_ = Phase::kServing;
  return true;
}

bool NodeLifecycle::begin_handover(const std::string& successor) {
  const Lock lock(mutex_);
  if (phase_ != Phase::kServing) return false;
  phase_ = Phase::kDraining;
  successor_ = successor;
  return true;
}

void NodeLifecycle::end_serving() {
  const Lock lock(mutex_);
  phase_ = std::max(phase_, Phase::kHandingOver);
}

void NodeLifecycle::broker_stopped(int exit_code) {
  const Lock lock(mutex_);
  phase_ = std::max(phase_, Phase::kHandingOver);
  exit_code_ = exit_code;
  if (exit_code != 0) exits_ = true;
}

void NodeLifecycle::begin_ending() {
  const Lock lock(mutex_);
  phase_ = Phase::kEnding;
}

}  // namespace leveret::server
