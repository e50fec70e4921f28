#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "server/management/api/api.h"
#include "server/runtime/http/server.h"
#include "server/runtime/net/service.h"

namespace leveret::server {

// The way from a new connection to what serves it in the broker. Destroyed when the loops have
// ended.
class Services {
 public:
  // `local_key`: see Sockets.
  Services(const Management& management, const config::Settings& settings, std::string local_key);
  ~Services();

  // On the control loop.
  void accept(Service service, std::unique_ptr<Transport> transport);
  // For a request to kMetrics or kLocal that the caller has read, and whose key it has checked. Any
  // thread that may block.
  HttpResponse answer(Service service, const HttpRequest& request);

 private:
  void accept_websocket(Service service, std::unique_ptr<Transport> transport);
  HttpPlan plan_management(HttpRequest& request);
  HttpPlan plan_metrics(const HttpRequest& request);
  HttpPlan plan_local(const HttpRequest& request);

  BrokerContext& node_;
  const Management parts_;
  Api api_;
  const std::string local_key_;
  HttpLane files_{"ui-files", 2, 2};
  HttpLane scrapes_{"metrics", 2, 1};
  HttpLane local_health_{"local-health", 2, 2};
  HttpLane local_work_{"local", 8, 8};
  HttpService management_, metrics_, local_;
  HttpServer server_;
  std::uint64_t last_connection_ = 0;
};

}  // namespace leveret::server
