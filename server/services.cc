#include "server/services.h"

#include <algorithm>
#include <utility>

#include "server/amqp/sessions.h"
#include "server/metrics/metrics.h"
#include "server/page/page.h"
#include "server/process/memory.h"

namespace leveret::server {

Services::Services(const Management& management, const config::Settings& settings,
                   std::string local_key)
    : node_(management.node),
      api_(management, settings.management.allowed_origins),
      local_key_(std::move(local_key)),
      management_{[this](const HttpRequest& request) {
                    auto file = answer_for_page(request);
                    return file ? std::move(*file) : api_.answer(request);
                  },
                  settings.management.max_body,
                  settings.management.timeout_ms,
                  {"api", 16}},
      metrics_{std::bind_front(answer_metrics, std::ref(node_)),
               0,
               settings.metrics.timeout_ms,
               {"metrics", 1}},
      local_{[this](const HttpRequest& request) {
               auto refusal = refuse_without_key(request, local_key_);
               return refusal ? std::move(*refusal) : api_.answer_locally(request);
             },
             settings.management.max_body,
             settings.management.timeout_ms,
             {"local", 8}},
      server_(node_.clock(), std::min<std::uint64_t>(128U << 20, available_memory() / 16)) {}

Services::~Services() {
  for (HttpService* service : {&management_, &metrics_, &local_}) service->workers.stop();
}

void Services::accept(Service service, std::unique_ptr<Transport> transport) {
  if (service != Service::kAmqp) {
    return server_.accept(std::move(transport), service == Service::kManagement ? management_
                                                : service == Service::kMetrics  ? metrics_
                                                                                : local_);
  }
  if (!node_.serving) return;
  // Tasks are copied, sockets are not.
  const auto shared = std::make_shared<std::unique_ptr<Transport>>(std::move(transport));
  const auto to = static_cast<std::uint16_t>(last_connection_ % node_.loops.count());
  node_.loops.control().send(to, Task([shared, id = ConnectionId(++last_connection_)](Loop& loop) {
                               sessions_of(loop).accept(id, std::move(*shared));
                             }));
}

HttpResponse Services::answer(Service service, const HttpRequest& request) {
  return service == Service::kMetrics ? answer_metrics(node_, request)
                                      : api_.answer_locally(request);
}

}  // namespace leveret::server
