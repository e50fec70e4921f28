#include "server/management/diagnosis/attention.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/definitions/federation.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/node/findings.h"
#include "server/management/statistics/totals.h"

namespace leveret::server {
namespace {

bool shows_finding(Call& call, const Finding& it) {
  // Every user may see alarms, because they block all publishers.
  if (it.kind == "node") return it.severity == Severity::kAlarm || call.has(Role::kMonitoring);
  if (!selects(call, "vhost", it.vhost)) return false;
  if (it.kind == "client" || it.kind == "limit") return call.sees(it.vhost);
  if ((it.kind == "shovel" || it.kind == "upstream") && !sees_links(call)) return false;
  return call.sees_objects_in(it.vhost);
}

Viewer viewer_of(Call& call) {
  return {[&call](const std::string& vhost) { return call.sees(vhost); },
          [&call](const std::string& vhost) { return call.sees_objects_in(vhost); },
          [&call](const std::string& user) { return call.sees_clients_of(user); }};
}

HttpResponse list_findings(Call& call, const std::vector<Finding>& findings) {
  Listing list(call, Listing::Pages::kOnRequest);
  for (const Finding& it : findings) {
    const auto write = [&call, &it](JsonWriter& out) { write_finding(out, call, it); };
    if (shows_finding(call, it)) list.add(write, it.name);
  }
  return list.answer();
}

HttpResponse get_attention(Call& call) {
  // A page in the default order needs only the worst findings, and the number of the others.
  std::optional<ListPaging> paging;
  if (call.request.query.contains("page") && call.query("sort").empty() &&
      call.query("name").empty() && !call.asks("sort_reverse"))
    paging.emplace(call);
  const std::size_t most = paging ? paging->first() + paging->size : SIZE_MAX;
  const Suspects suspects =
      find_suspects(call.node, call.history, most, [&call](const std::string& vhost) {
        return selects(call, "vhost", vhost) && call.sees_objects_in(vhost);
      });
  std::vector<Finding> findings =
      all_findings(call.node, suspects, call.history, call.management.shovels,
                   call.management.federation, viewer_of(call));
  if (!paging) return list_findings(call, findings);
  std::erase_if(findings, [&call](const Finding& it) { return !shows_finding(call, it); });
  Listing list(call);
  for (std::size_t i = paging->first(); i < std::min(most, findings.size()); ++i)
    list.add([&, i](JsonWriter& out) { write_finding(out, call, findings[i]); });
  const std::size_t total = findings.size() + suspects.omitted_findings;
  return list.answer_page({total, total});
}

HttpResponse get_alarms(Call& call) {
  return list_findings(call, alarm_findings(call.node, NodeState(call.node), viewer_of(call)));
}

// A loss is dismissed for all users, so seeing it is not enough.
bool may_dismiss(Call& call, const LossSite& site) {
  if (site.kind == "shovel") return call.has(Role::kPolicymaker);
  return call.has(Role::kAdministrator) ||
         call.may(site.vhost, config::Access::kConfigure, site.kind, site.name);
}

HttpResponse dismiss_losses(Call& call) {
  const auto name = call.part("name");
  const std::string kind = call.query("kind");
  if (!kind.empty() && kind != "queue" && kind != "exchange" && kind != "shovel")
    throw std::invalid_argument("kind should be queue, exchange or shovel");
  // Losses that the loops have not reported yet would appear right after the dismissal.
  visit_objects(call.node, {});
  std::set<LossSite> sites;
  for (const auto& [site, losses] : call.node.losses().all()) {
    call.check_time();
    if (!selects(call, "vhost", site.vhost) || !call.sees_objects_in(site.vhost)) continue;
    if (!kind.empty() && site.kind != kind) continue;
    if (name && site.name != call.exchange("name")) continue;
    if (!may_dismiss(call, site)) {
      if (site.kind == "shovel") continue;
      throw ApiError::not_authorised("Dismissing a loss needs the configure permission for the " +
                                     std::string(site.kind) + " '" + site.name + "'.");
    }
    sites.insert(site);
  }
  call.node.losses().dismiss([&sites](const LossSite& site) { return sites.contains(site); });
  return call.object([&](JsonWriter& out) { out.field("dismissed", sites.size()); });
}

}  // namespace

Endpoints attention_endpoints() {
  return {{"GET", "attention/:vhost?", Role::kManagement, get_attention, Role::kMonitoring},
          {"DELETE", "losses/:vhost?/:name?", Role::kManagement, dismiss_losses},
          {"GET", "alarms", Role::kManagement, get_alarms}};
}

}  // namespace leveret::server
