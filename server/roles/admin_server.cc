#include "server/roles/admin_server.h"

#include <algorithm>
#include <unistd.h>
#include <utility>
#include <vector>

#include "server/management/api/api.h"
#include "server/management/api/node/cluster.h"
#include "server/management/api/node/reload.h"
#include "server/roles/node_reporter.h"
#include "server/runtime/process/logging.h"
#include "server/runtime/process/memory.h"

namespace leveret::server {
namespace {

// Returns why `leveretctl ping` must fail although the process answers, or an empty string.
std::string ping_problem(const replication::Status& status) {
  if (status.hangs) return status.stalled;
  if (status.role != "copy" || status.commit != 0 || status.peers.empty() ||
      !status.peers.back().fetches_files)
    return "";
  const replication::PeerStatus& source = status.peers.front();
  // A liveness probe must not restart a standby in the middle of its first fetch.
  if (source.reachable) return "";
  return "this warm standby has never synchronised with " + source.address +
         ": the source does not answer. Check its address and the secret";
}

bool has_lost_majority(const replication::Status& status) {
  int voters = 0;
  int empty = 0;
  for (const replication::PeerStatus& peer : status.peers) {
    voters += peer.votes ? 1 : 0;
    empty += peer.votes && peer.has_lost_data ? 1 : 0;
  }
  return status.role != "joining" && empty > 0 && voters - empty <= voters / 2;
}

// A node that is not a member has no leader to wait for.
std::optional<HttpResponse> refuse_as_outsider(const replication::Status& status) {
  if (status.serving || (status.role != "joining" && status.role != "removed")) return std::nullopt;
  std::string reason = "node " + status.node +
                       " is not a member of the cluster, so it cannot change the cluster. Run "
                       "this command on a member";
  if (!status.leader.empty() && status.leader != status.node)
    reason += ", such as node " + status.leader;
  return error_response({503, "no_broker", reason});
}

}  // namespace

AdminServer::AdminServer(const config::Settings& settings, const Clock& clock,
                         const std::string& local_key, Callbacks callbacks)
    : node_name_(node_name(settings)),
      local_key_(local_key),
      callbacks_(std::move(callbacks)),
      metrics_{std::bind_front(&AdminServer::plan_metrics, this), 0, settings.metrics.timeout_ms},
      local_{std::bind_front(&AdminServer::plan_local, this), settings.management.max_body,
             settings.management.timeout_ms},
      forwarded_{std::bind_front(&AdminServer::plan_forwarded, this), settings.management.max_body,
                 settings.management.timeout_ms},
      server_(clock, std::min<std::uint64_t>(available_memory(), 512U << 20)) {}

AdminServer::~AdminServer() {
  for (HttpLane* lane : {&own_, &scrapes_, &broker_health_, &broker_work_}) lane->workers.stop();
}

HttpPlan AdminServer::plan_metrics(const HttpRequest& request) {
  const bool is_probe = !request.path.empty() && request.path.front() == "health";
  return HttpTask{is_probe ? &own_ : &scrapes_, scraper_of(request), 0,
                  std::bind_front(&AdminServer::answer_metrics, this)};
}

HttpPlan AdminServer::plan_local(const HttpRequest& request) {
  if (auto refusal = refuse_without_key(request, local_key_)) return std::move(*refusal);
  const std::vector<std::string>& path = request.path;
  HttpLane* lane = is_health_request(request) ? &broker_health_ : &broker_work_;
  if (path.size() >= 2 && (path[1] == "process" || (path[1] == "cluster" && path.size() == 2)))
    lane = &own_;
  return HttpTask{lane, "local", UINT64_MAX, std::bind_front(&AdminServer::answer_locally, this)};
}

HttpPlan AdminServer::plan_forwarded(const HttpRequest& request) {
  if (request.target == "/drain")
    return HttpTask{&broker_work_, "drain", kHttpSmallBody, callbacks_.drain_follower};
  if (request.target == "/reload")
    return HttpTask{&broker_work_, "forwarded", UINT64_MAX, callbacks_.answer_node};
  return HttpTask{is_health_request(request) ? &broker_health_ : &broker_work_, "forwarded",
                  UINT64_MAX, std::bind_front(&AdminServer::answer_of_broker, this)};
}

void AdminServer::accept(Service service, std::unique_ptr<Transport> transport) {
  server_.accept(std::move(transport), service == Service::kMetrics ? metrics_ : local_);
}

void AdminServer::accept_forwarded(std::unique_ptr<Transport> transport) {
  server_.accept(std::move(transport), forwarded_);
}

HttpResponse AdminServer::answer_metrics(const HttpRequest& request) const {
  const std::vector<std::string>& path = request.path;
  if (request.method != "GET" && request.method != "HEAD") return HttpResponse(405);
  if (path.size() == 2 && path[0] == "health" && (path[1] == "leader" || path[1] == "serving")) {
    const replication::Status status = callbacks_.status();
    const bool passes = status.serving && status.stalled.empty() &&
                        (path[1] == "serving" || status.role == "leader");
    const bool asks_readiness = request.query.contains("or_founding");
    // A rollout must not stop the next node meanwhile. Clients can still use this one.
    if (asks_readiness && !status.unready.empty())
      return HttpResponse(503, status.role + "\nnot ready: " + status.unready + "\n", "text/plain");
    // Kubernetes restarts the single broker that a cluster grows from only when the new nodes are
    // ready.
    const bool is_founding =
        asks_readiness &&
        std::ranges::all_of(status.peers, [](const auto& it) { return it.role == "joining"; });
    return HttpResponse(passes || is_founding ? 200 : 503, status.role + "\n", "text/plain");
  }
  if (auto answer = callbacks_.ask_broker(Service::kMetrics, request)) return std::move(*answer);
  return callbacks_.reporter.answer_scrape(request);
}

HttpResponse AdminServer::answer_locally(const HttpRequest& request) const {
  using Path = std::vector<std::string>;
  const Path& path = request.path;
  if (path == Path{"api", "configuration", "reload"} && request.method == "POST")
    return answer_reload(callbacks_.reloads, request, /*is_local=*/true);
  if (path == Path{"api", "cluster"})
    return HttpResponse(
        200, json_object([&](JsonWriter& out) { write_cluster_status(out, callbacks_.status()); }));
  if (path.size() > 2 && path[1] == "cluster") {
    if (auto refusal = refuse_as_outsider(callbacks_.status())) return std::move(*refusal);
  }
  if (path.size() < 2 || path[1] != "process") return answer_of_broker(request);
  if (path.size() == 2) {
    // The status is 200 even with a problem, because `leveretctl shutdown` uses this route too.
    const replication::Status status = callbacks_.status();
    return HttpResponse(200, json_object([&](JsonWriter& out) {
                          out.field("node", node_name_)
                              .field("pid", ::getpid())
                              .field("serving", status.serving)
                              .field("problem", ping_problem(status));
                          if (!status.stalled.empty()) out.field("stalled", status.stalled);
                        }));
  }
  if (path[2] == "rotate_logs" && request.method == "POST") {
    const std::string failure = reopen_log_and_wait();
    return failure.empty() ? HttpResponse() : error_response(ApiError::unavailable(failure));
  }
  if (path[2] != "stop" || request.method != "POST")
    return error_response(
        {400, "bad_request", "this command works only on a single broker; see `leveret cluster`"});
  callbacks_.stop();
  return HttpResponse();
}

HttpResponse AdminServer::answer_of_broker(const HttpRequest& request) const {
  // Like `shutdown`, this is no route of the management port. It also works without a leader.
  if (request.path == std::vector<std::string>{"api", "cluster", "stop"} &&
      request.method == "POST" && callbacks_.stop_cluster)
    return callbacks_.stop_cluster(request);
  if (auto answer = callbacks_.ask_broker(Service::kLocal, request)) return std::move(*answer);
  if (has_lost_majority(callbacks_.status())) {
    return error_response(
        {503, "no_broker",
         "too many nodes have returned with an empty data directory, so the cluster has no "
         "majority. Mount their volumes again. If the data is lost, stop this node, run `leveret "
         "cluster recover --from-this-node`, start it, and add the others"});
  }
  return error_response(
      {503, "no_broker",
       "this is a warm standby, or a node that knows of no leader; see `leveret cluster status`"});
}

}  // namespace leveret::server
