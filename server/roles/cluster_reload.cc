#include "server/roles/cluster_reload.h"

#include <algorithm>
#include <stdexcept>

#include "protocol/base/words.h"
#include "server/management/api/node/reload.h"

namespace leveret::server {
namespace {

// A GET without this header comes from release 0.3.0, and asks for the digest of the definitions.
constexpr const char* kAskForFile = "x-file-identity";

// Otherwise it would be unclear which file the operator wants.
void require_same_definitions(const ReloadReport& leader, ReloadReport* node) {
  const auto has_plan = [](const ReloadReport& it) {
    return it.result == "planned" || it.result == "would_lose";
  };
  if (!has_plan(leader) || !has_plan(*node) || node->digest == leader.digest) return;
  // The node may have advised --allow-loss, which does not help here.
  std::erase_if(node->items, [](const auto& it) { return it.action == "error"; });
  node->fail("the definitions in the file of " + node->node + " differ from those of the leader, " +
             leader.node + "; make the files equal");
}

}  // namespace

std::vector<ReloadReport> ClusterReload::reload(const ReloadRequest& request) {
  replication::Status cluster = cluster_();
  std::erase_if(cluster.peers, [&](const replication::PeerStatus& it) {
    // Another file concerns this node's settings, and the leader's definitions.
    return it.role == "copy" ||
           (request.text && it.name != cluster.node && it.name != cluster.leader);
  });
  // A node that is not a member reloads only itself.
  if (std::ranges::count(cluster.peers, cluster.node, &replication::PeerStatus::name) == 0)
    return here_.reload(request);
  std::ranges::stable_partition(cluster.peers,
                                [&](const auto& it) { return it.name == cluster.leader; });
  if (request.mode == ReloadRequest::Mode::kApply) {
    ReloadRequest check = request;
    check.mode = ReloadRequest::Mode::kCheck;
    std::vector<ReloadReport> reports = ask_all(cluster, check);
    if (std::ranges::any_of(reports, &ReloadReport::is_refused)) return reports;
  }
  return ask_all(cluster, request);
}

std::vector<ReloadReport> ClusterReload::ask_all(const replication::Status& cluster,
                                                 ReloadRequest request) {
  std::vector<ReloadReport> reports;
  std::string leader_digest;  // A follower of release 0.3.0 needs it.
  for (const replication::PeerStatus& node : cluster.peers) {
    reports.push_back(node.name == cluster.node ? here_.reload_here(request)
                                                : ask_other(node, request, leader_digest));
    if (!request.text && cluster.peers.front().name == cluster.leader)
      require_same_definitions(reports.front(), &reports.back());
    if (node.name != cluster.leader) continue;
    leader_digest = reports.back().digest;
    request.follows_refused_loss = request.mode != ReloadRequest::Mode::kDryRun &&
                                   reports.back().is_refused() && reports.back().lost > 0;
    if (reports.back().is_refused()) request.mode = ReloadRequest::Mode::kDryRun;
  }
  if (!cluster.serving)
    reports.front().add("warning",
                        "no leader is serving, so the plan lacks definitions and losses");
  return reports;
}

std::string ClusterReload::send(const replication::PeerStatus& node, const char* method,
                                std::string body) const {
  HttpRequest request;
  request.method = method;
  request.target = "/reload";
  request.headers[kAskForFile] = "true";
  request.body = std::move(body);
  auto answer = forwarder_.send_to({node.name, node.address}, kNodeService, request);
  if (!answer || answer->status != 200)
    throw std::runtime_error("the node does not answer, or runs an earlier release");
  return std::move(answer->body);
}

ReloadReport ClusterReload::ask_other(const replication::PeerStatus& node,
                                      const ReloadRequest& request,
                                      const std::string& leader_digest) const {
  const std::string body = json_object([&](JsonWriter& out) {
    out.field("check", request.mode == ReloadRequest::Mode::kCheck)
        .field("apply", request.mode == ReloadRequest::Mode::kApply);
    out.field("allow_loss", request.allows_loss).field("local", request.is_local);
    out.field("refused_loss", request.follows_refused_loss);
    out.field("text", request.text)
        .field("name", request.text_name)
        .field("leader_digest", leader_digest);
  });
  ReloadReport report{"rabbit@" + node.name, "", "unreachable"};
  try {
    const JsonFields answer = JsonFields::parse(send(node, "POST", body));
    report.file = answer.text("file");
    report.lost = answer.count_or("lost", 0);
    report.endangers_messages = answer.flag("endangers_messages");
    report.digest = answer.text("digest");
    for (const JsonFields& item : answer.objects("plan"))
      report.items.push_back({item.text("action"), item.text("text")});
    report.result = answer.text("result");
  } catch (const std::exception& error) {
    report.add("error", error.what());
  }
  return report;
}

HttpResponse ClusterReload::answer_node(const HttpRequest& request) {
  using enum ReloadRequest::Mode;
  if (request.method == "GET" && request.headers.contains(kAskForFile)) {
    const config::FileIdentity file = here_.file_identity();
    return HttpResponse(200, file.digest + " " + std::to_string(file.time_ms), "text/plain");
  }
  if (request.method == "GET") return HttpResponse(200, here_.digest(), "text/plain");
  const JsonFields body = JsonFields::parse(request.body);
  const ReloadReport report =
      here_.reload_here({.mode = body.flag("apply")   ? kApply
                                 : body.flag("check") ? kCheck
                                                      : kDryRun,
                         .allows_loss = body.flag("allow_loss"),
                         .is_local = body.flag("local"),
                         .text = body.has("text") ? std::optional(body.text("text")) : std::nullopt,
                         .is_for_other_node = body.has("text"),
                         .text_name = body.text_or("name"),
                         .follows_refused_loss = body.flag("refused_loss")});
  return HttpResponse(200, json_object([&](JsonWriter& out) {
                        write_reload_report(out.field("digest", report.digest), report);
                      }));
}

bool ClusterReload::all_have_read_file(std::int64_t since_ms) const {
  const config::FileIdentity own = here_.file_identity();
  if (own.time_ms < since_ms) return false;
  replication::Status cluster = cluster_();
  std::erase_if(cluster.peers,
                [&](const auto& it) { return it.role == "copy" || it.name == cluster.node; });
  if (!std::ranges::all_of(cluster.peers, &replication::PeerStatus::reachable)) return false;
  return std::ranges::all_of(cluster.peers, [&](const replication::PeerStatus& node) {
    try {
      const std::string answer = send(node, "GET", "");
      const auto [digest, time] = split_at(answer, ' ');
      return digest == own.digest && whole_number<std::int64_t>(time).value_or(0) >= since_ms;
    } catch (const std::runtime_error&) {
      return false;
    }
  });
}

}  // namespace leveret::server
