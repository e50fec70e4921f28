#include "server/management/api/node/cluster.h"

#include <stdexcept>

#include "server/management/api/endpoints.h"

namespace leveret::server {
namespace {

HttpResponse get_cluster(Call& call) {
  return call.object(
      [&](JsonWriter& out) { write_cluster_status(out, call.node.replication_status()); });
}

// Answers 202 when the change has begun. GET /api/cluster shows when it is complete.
HttpResponse run_cluster_command(Call& call, const replication::Command& command) {
  if (!call.node.replication.command)
    throw std::invalid_argument("this broker is not in a cluster");
  const std::string refusal = call.node.replication.command(command);
  if (!refusal.empty()) throw ApiError(409, "refused", refusal);
  return HttpResponse(202);
}

}  // namespace

void write_cluster_status(JsonWriter& out, const replication::Status& status) {
  out.field("name", status.cluster).field("node", status.node).field("role", status.role);
  out.field("leader", status.leader).field("serving", status.serving).field("term", status.term);
  out.field("commit", status.commit).field("log_bytes", status.log_bytes);
  out.field("preferred", status.preferred).field("preferred_waits", status.preferred_waits);
  out.field("store_format", status.store_format);
  out.objects("nodes", status.peers, [&](const replication::PeerStatus& peer) {
    out.field("name", peer.name).field("address", peer.address).field("role", peer.role);
    out.field("votes", peer.votes)
        .field("reachable", peer.reachable)
        .field("fetches_files", peer.fetches_files);
    out.field("bytes_behind", peer.bytes_behind)
        .field("ms_behind", peer.ms_behind)
        .field("version", peer.version);
    out.field("clock_skew_ms", peer.clock_skew_ms);
    if (status.cluster.empty() || peer.role == "copy") return;
    out.field("is_current", peer.is_current).field("free_bytes", peer.free_bytes);
    out.field("differing_keys", peer.differing_keys).field("damage", peer.damage);
    out.field("store_format", status.store_format).field("max_store_format", peer.max_store_format);
  });
}

Endpoints cluster_endpoints() {
  using enum Role;
  using enum replication::Command::Type;
  return {
      {"GET", "cluster", kMonitoring, get_cluster},
      {"PUT", "cluster/nodes/:name", kAdministrator,
       [](Call& call) {
         return run_cluster_command(call, {kAdd, call["name"], call.body().text_or("address")});
       }},
      {"DELETE", "cluster/nodes/:name", kAdministrator,
       [](Call& call) {
         return run_cluster_command(call, {kRemove, call["name"], "", call.asks("force")});
       }},
      {"POST", "cluster/handover/:name?", kAdministrator,
       [](Call& call) {
         return run_cluster_command(
             call, {kHandover, call.part("name").value_or(""), "", call.asks("force")});
       }},
  };
}

}  // namespace leveret::server
