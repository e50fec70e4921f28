#include "server/services.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <functional>
#include <utility>

#include "protocol/base/words.h"
#include "server/frontends/amqp/session.h"
#include "server/frontends/mqtt/factory.h"
#include "server/frontends/stomp/stomp_connection.h"
#include "server/management/prometheus/metrics.h"
#include "server/management/ui/files.h"
#include "server/management/ui/serve.h"
#include "server/runtime/process/memory.h"
#include "server/runtime/websocket/websocket_transport.h"

namespace leveret::server {

Services::Services(const Management& management, const config::Settings& settings,
                   std::string local_key)
    : node_(management.node),
      parts_(management),
      api_(management, settings.management.allowed_origins),
      local_key_(std::move(local_key)),
      management_{std::bind_front(&Services::plan_management, this), settings.management.max_body,
                  settings.management.timeout_ms},
      metrics_{std::bind_front(&Services::plan_metrics, this), 0, settings.metrics.timeout_ms},
      local_{std::bind_front(&Services::plan_local, this), settings.management.max_body,
             settings.management.timeout_ms},
      server_(node_.clock(), available_memory()) {}

Services::~Services() {
  api_.stop();
  for (HttpLane* lane : {&files_, &scrapes_, &local_health_, &local_work_}) lane->workers.stop();
}

HttpPlan Services::plan_management(HttpRequest& request) {
  if (auto rest = path_after(node_.started_with.management.path_prefix, request.path)) {
    // The UI's links are relative, so its address must end with a slash.
    if (rest->empty() && !split_at(request.target, '?').first.ends_with('/')) {
      HttpResponse redirect(302);
      redirect.headers["location"] = percent_encode(request.path.back()) + "/";
      return redirect;
    }
    // A prefix such as /api must not hide the usual paths.
    if (rest->empty() || rest->front() == "api" || rest->front() == "login" || is_ui_path(*rest))
      request.path = std::move(*rest);
  }
  if ((!request.path.empty() && request.path.front() == "api") || is_portal_login(request))
    return api_.plan(request);
  return HttpTask{&files_, request.peer.host, kHttpSmallBody, [](const HttpRequest& whole) {
                    auto file = serve_ui_file(whole);
                    return file ? std::move(*file) : error_response(ApiError::not_found());
                  }};
}

HttpPlan Services::plan_metrics(const HttpRequest& request) {
  return HttpTask{&scrapes_, scraper_of(request), 0,
                  std::bind_front(answer_metrics, std::cref(parts_))};
}

HttpPlan Services::plan_local(const HttpRequest& request) {
  if (auto refusal = refuse_without_key(request, local_key_)) return std::move(*refusal);
  return HttpTask{is_health_request(request) ? &local_health_ : &local_work_, "", UINT64_MAX,
                  std::bind_front(&Api::answer_locally, &api_)};
}

void Services::accept(Service service, std::unique_ptr<Transport> transport) {
  if (service >= Service::kWebAmqp) return accept_websocket(service, std::move(transport));
  if (service != Service::kAmqp && service != Service::kMqtt && service != Service::kStomp) {
    return server_.accept(std::move(transport), service == Service::kManagement ? management_
                                                : service == Service::kMetrics  ? metrics_
                                                                                : local_);
  }
  if (!node_.serving) return;
  // Tasks are copied, sockets are not.
  const auto shared = std::make_shared<std::unique_ptr<Transport>>(std::move(transport));
  const auto to = static_cast<std::uint16_t>(last_connection_ % node_.loops.count());
  node_.loops.control().send(
      to, Task([service, shared, id = ConnectionId(++last_connection_)](Loop& loop) {
        if (service == Service::kMqtt)
          return connections_of(loop).accept(make_mqtt_connection(loop, id, std::move(*shared)));
        if (service == Service::kStomp)
          return connections_of(loop).accept(make_stomp_connection(loop, id, std::move(*shared)));
        connections_of(loop).accept(std::make_shared<Session>(loop, id, std::move(*shared)));
      }));
}

void Services::accept_websocket(Service service, std::unique_ptr<Transport> transport) {
  const auto serve = [&](Service plain, config::ListenerProtocol carried) {
    const auto settings = node_.settings.get();
    accept(plain,
           websocket::serve_over(std::move(transport), carried, {settings, &settings->websocket}));
  };
  if (service == Service::kWebMqtt) return serve(Service::kMqtt, config::ListenerProtocol::kMqtt);
  if (service == Service::kWebStomp)
    return serve(Service::kStomp, config::ListenerProtocol::kStomp);
  serve(Service::kAmqp, config::ListenerProtocol::kAmqp);
}

HttpResponse Services::answer(Service service, const HttpRequest& request) {
  return service == Service::kMetrics ? answer_metrics(parts_, request)
                                      : api_.answer_locally(request);
}

}  // namespace leveret::server
