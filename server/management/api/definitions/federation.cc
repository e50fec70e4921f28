#include "server/management/api/definitions/federation.h"

#include <cmath>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <stdexcept>
#include <string>

#include "config/model/federation_settings.h"
#include "config/model/links_stopped.h"
#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/definitions/link_makers.h"
#include "server/management/api/endpoints.h"

namespace leveret::server {
namespace {

void write_federation_link(JsonWriter& out, const Call& call, const FederationLinkStatus& link) {
  const std::string type = link.is_queue ? "queue" : "exchange";
  out.field("node", call.node.name).field("vhost", link.vhost).field("id", link.id);
  out.field("type", type).field("name", link.name).field(type, link.name);
  out.field("upstream", link.upstream).field("upstream_" + type, link.upstream_name);
  out.field("uri", link.uri).field("policy", link.policy).field("status", link.status);
  out.field("timestamp", fmt::format("{:%F %T}", fmt::gmtime(link.since_ms / 1000)));
  if (link.is_queue) out.field("consumer_tag", link.consumer_tag);
  if (!link.local_connection.empty()) out.field("local_connection", link.local_connection);
  if (!link.maker.empty())
    out.field("maker", link.maker).field("maker_backend", link.maker_backend);
  if (!link.error.empty()) out.field("error", link.error);
  if (!link.blocked.empty()) out.field("blocked", link.blocked);
  out.field("forwarded", link.forwarded).field("pending", link.pending);
  out.field("rate", std::round(link.rate * 10) / 10);
}

HttpResponse answer_links(Call& call, bool only_down) {
  const std::vector<FederationLinkStatus> links = visible_links(call);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const FederationLinkStatus& link : links) {
    if (only_down && link.status == "running") continue;
    list.add([&call, &link](JsonWriter& out) { write_federation_link(out, call, link); },
             link.name);
  }
  return list.answer();
}

// The node in the path does not matter, because all links run on the leader.
HttpResponse restart_federation_link(Call& call) {
  require_links_started(call);
  require_found(call.management.federation.restart(call["vhost"], call["id"]));
  return HttpResponse();
}

void write_upstream(JsonWriter& out, const Call& call,
                    const config::ParameterDefinition& parameter) {
  const config::UpstreamSettings upstream = config::read_upstream(parameter);
  std::string uris;
  for (const Url& uri : upstream.uris) uris += (uris.empty() ? "" : " ") + uri.shown();
  out.field("vhost", parameter.vhost).field("name", parameter.name).field("uri", uris);
  out.field("exchange", upstream.exchange).field("queue", upstream.queue);
  out.field("max_hops", upstream.max_hops).field("prefetch_count", upstream.prefetch);
  write_maker(out, parameter);
  write_origin(out, call, &config::Catalog::parameters, parameter);
}

// Unlike the list of parameters, this list has no passwords.
HttpResponse list_upstreams(Call& call) {
  Listing list(call, Listing::Pages::kOnRequest);
  for (const auto& entry : call.catalog->parameters) {
    const config::ParameterDefinition& it = entry.second;
    if (it.component == config::ParameterDefinition::kUpstream && sees_links(call) &&
        selects(call, "vhost", it.vhost) && call.sees_objects_in(it.vhost))
      list.add([&call, &it](JsonWriter& out) { write_upstream(out, call, it); }, it.name);
  }
  return list.answer();
}

}  // namespace

std::vector<FederationLinkStatus> visible_links(Call& call) {
  if (!sees_links(call)) return {};
  std::vector<FederationLinkStatus> links = call.management.federation.list();
  std::erase_if(links, [&call](const FederationLinkStatus& link) {
    return !selects(call, "vhost", link.vhost) || !call.sees_objects_in(link.vhost);
  });
  return links;
}

void require_links_started(const Call& call) {
  if (config::are_links_stopped(*call.catalog))
    throw std::invalid_argument("all links are stopped; start them with leveretctl start_links");
}

Endpoints federation_endpoints() {
  using enum Role;
  const auto all = [](Call& call) { return answer_links(call, /*only_down=*/false); };
  const auto down = [](Call& call) { return answer_links(call, /*only_down=*/true); };
  return {
      {"GET", "federation-links/:vhost?", kManagement, all},
      {"GET", "federation-links/state/down", kManagement, down},
      {"GET", "federation-links/:vhost/state/down", kManagement, down},
      {"DELETE", "federation-links/vhost/:vhost/:id/:node/restart", kPolicymaker,
       restart_federation_link},
      {"GET", "federation-upstreams/:vhost?", kManagement, list_upstreams},
  };
}

}  // namespace leveret::server
