#include "server/core/clients/publish/incoming_publish.h"
#include "server/core/queues/publish/loop_routes.h"

namespace leveret::server {

// How a publish waits for queues that are being deleted.

bool IncomingPublish::pause_if_all_leave(const queue::MessageRef& message,
                                         const std::function<void()>& retry) {
  const VhostView& vhost = *connection_.client().vhost();
  const bool is_cached = checked_ != nullptr && checked_->versions == route_versions() &&
                         extra_keys_.empty() && checked_->exact_topic == exact_topic_;
  LoopRoutes& routes = routes_of(connection_.loop());
  if (!is_cached) {
    const std::vector<std::string_view> extra(extra_keys_.begin(), extra_keys_.end());
    exchange::RouteRequest request{
        exchange_,      routing_key_, extra, protocol::FieldTable(headers_), message->properties(),
        message->body()};
    request.trailer = message->trailer();
    request.probe = request.deduplicate_later = true;
    routes.router().route(*vhost.routes, request, &routes.scratch());
    routes.router().forget_histories();
  }
  return vhost.routes->tables().are_all_leaving(is_cached ? checked_->queues : routes.scratch()) &&
         pause_for_deletion(retry);
}

bool IncomingPublish::pause_for_deletion(const std::function<void()>& retry) {
  // A deletion takes this long only if the disk has stalled.
  constexpr std::uint16_t kPausesMax = 2000;
  const std::uint64_t version = connection_.client().vhost()->routes->version();
  if (std::exchange(paused_under_, version) != version) pauses_ = 0;
  if (pauses_ == kPausesMax) return false;
  ++pauses_;
  connection_.pause_for(1, retry);
  return true;
}

}  // namespace leveret::server
