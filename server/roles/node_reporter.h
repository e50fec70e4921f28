#pragma once

#include <atomic>
#include <functional>
#include <string>

#include "server/management/statistics/node_figures.h"
#include "server/reload/reloader.h"
#include "server/runtime/http/message.h"
#include "server/runtime/loop/workers.h"

namespace leveret::server {

// Reports the figures of a process that may have no broker: to Prometheus, and in a cluster to the
// other nodes. A follower learns the cluster's name and id from the leader's figures. It keeps them
// in a file, so that the labels of its metrics stay the same after a restart without a leader.
//
// Any thread that may block.
class NodeReporter {
 public:
  // The references must outlive this object. `status` may block.
  NodeReporter(const config::Settings& started_with, const Reloader& reloader,
               std::function<replication::Status()> status);

  struct Sampling {
    Loop* loop = nullptr;  // owns `sockets`, and must stop before this object is destroyed
    const Sockets* sockets = nullptr;
    std::string config_file;
    std::function<void(const std::string&)> send;  // gets the encoded NodeFigures
  };
  // For a node of a cluster: takes a sample once a second, on a thread of its own.
  void start(Sampling sampling);
  // This node now leads. REQUIRES: start() was called, and the broker is never destroyed.
  void set_broker(const BrokerContext& broker);

  // Answers a scrape while no broker serves in this process.
  HttpResponse answer_scrape(const HttpRequest& request);

 private:
  NodeFigures measure(const replication::Status& status);
  void sample_after(MonotonicMs delay_ms);
  void sample();
  void load_cluster();
  void store_cluster(const NodeFigures::Cluster& cluster);

  const config::Settings& started_with_;
  const Reloader& reloader_;
  const std::function<replication::Status()> status_;
  Sampling sampling_;
  std::atomic<const BrokerContext*> broker_{nullptr};
  Latest<NodeFigures::Cluster> cluster_;
  NodeFigures::Cluster stored_;  // After the constructor, only the worker uses it.
  Workers worker_{"figures", 1};
};

}  // namespace leveret::server
