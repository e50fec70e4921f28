#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/ha/network/tunnel.h"
#include "server/ha/replication/status.h"
#include "server/runtime/http/server.h"

namespace leveret::server {

// Answers leveretctl and Prometheus in a process that may have no broker: a warm copy, or a node of
// a cluster. What concerns the process itself never goes to a broker, which may be another node's.
class AdminServer {
 public:
  // Any thread that may block.
  struct Callbacks {
    std::function<replication::Status()> status;
    std::function<void()> stop;
    // For kMetrics and kLocal. Empty: there is no broker to ask.
    std::function<std::optional<HttpResponse>(Service, const HttpRequest&)> ask_broker;
  };

  // `local_key`: see Sockets. It is known before the first request.
  AdminServer(const config::Settings& settings, const Clock& clock, const std::string& local_key,
              Callbacks callbacks);
  ~AdminServer();

  // kMetrics or kLocal. Both always from the same thread.
  void accept(Service service, std::unique_ptr<Transport> transport);
  // A tunnel for kLocal.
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
  // What concerns this process never waits behind requests that a broker answers.
  HttpLane own_{"desk", 4, 2};
  HttpLane scrapes_{"metrics", 2, 1};
  // The owners are the local socket and the other nodes.
  HttpLane broker_health_{"local-health", 4, 2};
  HttpLane broker_work_{"local", 16, 8};
  HttpService metrics_, local_, forwarded_;
  HttpServer server_;
};

}  // namespace leveret::server
