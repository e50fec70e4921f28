#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/ha/network/tunnel.h"
#include "server/ha/replication/status.h"
#include "server/management/statistics/reloads.h"
#include "server/runtime/http/server.h"

namespace leveret::server {

class NodeReporter;

// Answers leveretctl and Prometheus in a process that may have no broker: a warm standby, or a node
// of a cluster. It answers requests about the process itself, because the broker may be on another
// node.
class AdminServer {
 public:
  // These run on worker threads, and may block.
  struct Callbacks {
    std::function<replication::Status()> status;
    std::function<void()> stop;
    // Passes on a request for kMetrics or kLocal. Returns nothing if there is no broker to ask.
    std::function<std::optional<HttpResponse>(Service, const HttpRequest&)> ask_broker;
    Reloads& reloads;
    NodeReporter& reporter;
    // In a cluster: see ClusterReload::answer_node().
    std::function<HttpResponse(const HttpRequest&)> answer_node = {};
    // In a cluster: answers when the clients of the follower that the body names are closed.
    std::function<HttpResponse(const HttpRequest&)> drain_follower = {};
    // In a cluster: answers when all reachable nodes have been told to shut down.
    std::function<HttpResponse(const HttpRequest&)> stop_cluster = {};
  };

  // `local_key` refers to Sockets::local_key(), which is set before the first request.
  AdminServer(const config::Settings& settings, const Clock& clock, const std::string& local_key,
              Callbacks callbacks);
  ~AdminServer();

  // `service` is kMetrics or kLocal. One thread must make all calls of this function and the next.
  void accept(Service service, std::unique_ptr<Transport> transport);
  // Takes a tunnel with leveretctl requests that a follower forwards.
  void accept_forwarded(std::unique_ptr<Transport> transport);

 private:
  HttpPlan plan_metrics(const HttpRequest& request);
  HttpPlan plan_local(const HttpRequest& request);
  HttpPlan plan_forwarded(const HttpRequest& request);
  HttpResponse answer_metrics(const HttpRequest& request) const;
  HttpResponse answer_locally(const HttpRequest& request) const;
  HttpResponse answer_of_broker(const HttpRequest& request) const;

  const std::string node_name_;
  const std::string& local_key_;
  const Callbacks callbacks_;
  // Requests about this process have their own workers, so they never wait for a broker.
  HttpLane own_{"desk", 4, 2};
  HttpLane scrapes_{"metrics", 2, 1};
  // These two lanes are shared fairly between the local socket and the other nodes.
  HttpLane broker_health_{"local-health", 4, 2};
  HttpLane broker_work_{"local", 16, 8};
  HttpService metrics_, local_, forwarded_;
  HttpServer server_;
};

}  // namespace leveret::server
