#include <map>
#include <string>

#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/messages/retained.h"
#include "server/management/api/rate_samples.h"
#include "server/management/statistics/totals.h"

namespace leveret::server {
namespace {

using config::Catalog;

// Returns false if the user is known to have no configure permission for any name in the vhost.
bool may_declare(Call& call, const std::string& vhost) {
  if (!call.may_enter(vhost)) return false;
  if (call.user.source == Identity::Source::kToken)
    return std::any_of(call.user.scopes.begin(), call.user.scopes.end(),
                       [](const std::string& scope) { return scope.starts_with("configure:"); });
  const auto* own = call.catalog->permissions.get({vhost, call.user.name});
  return own == nullptr || (!own->configure.empty() && own->configure != "^$");
}

HttpResponse list_vhosts(Call& call) {
  const bool with_stats = !call.asks("disable_stats");
  std::map<std::string, VhostSums> sums;
  if (with_stats) sums = ObjectSums(call.node).vhosts;
  const Rates rates(call);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const auto* entry : selected(call, "vhost", call.catalog->vhosts)) {
    const config::VhostDefinition& vhost = *entry;
    if (!call.sees(vhost.name)) continue;
    const auto write = [&](JsonWriter& out) {
      write_fields(out, vhost);
      write_origin(out, call, &Catalog::vhosts, vhost);
      if (vhost.default_queue_type.empty()) {
        const std::string type = call.node.settings.get()->default_queue_type;
        out.field("default_queue_type", type.empty() ? "undefined" : type);
      }
      if (!vhost.tracing) out.field("tracing", false);
      out.object("cluster_state", [&] { out.field(call.node.name, "running"); });
      if (call.asks("explain"))
        out.field("may_enter", call.may_enter(vhost.name))
            .field("may_declare", may_declare(call, vhost.name));
      if (vhost.limits.max_bytes >= 0) out.field("max_bytes", vhost.limits.max_bytes);
      if (!with_stats) return;
      out.field("message_bytes", sums[vhost.name].message_bytes);
      const Trend trend = call.history.of_vhosts({{vhost.name, sums[vhost.name].counts}});
      rates.depths(out, trend);
      rates.bytes(out, trend);
      rates.message_stats(out, trend);
      rates.flow_totals(out, call.history.flow_of_vhosts({{vhost.name, sums[vhost.name].flow}}));
    };
    list.add(write, vhost.name);
  }
  return list.answer(call.parts.contains("vhost"));
}

HttpResponse make_vhost(Call& call) {
  return put_in_catalog(call, [&](Catalog& catalog) {
    const bool is_new = catalog.vhosts.put(read_vhost(catalog, call["name"], call.body()));
    if (is_new && call.node.users.get()->has_own_permissions(call.user))
      catalog.permissions.put({call.user.name, call["name"], ".*", ".*", ".*"});
    return is_new;
  });
}

HttpResponse delete_vhost(Call& call) {
  HttpResponse response = change_in_catalog(call, [&](Catalog& catalog) {
    if (found(catalog.vhosts.get({call["vhost"]})).protected_from_deletion) {
      throw ApiError(412, "precondition_failed",
                     "Refusing to delete virtual host '" + call["vhost"] +
                         "' because it is protected from deletion");
    }
    return catalog.vhosts.remove({call["vhost"]});
  });
  // Otherwise a crash could leave the retained messages to a new vhost of the same name.
  await_retained_changes(call);
  return response;
}

HttpResponse protect_vhost(Call& call) {
  return change_in_catalog(call, [&](Catalog& catalog) {
    config::VhostDefinition vhost = found(catalog.vhosts.get({call["vhost"]}));
    vhost.protected_from_deletion = call.request.method == "POST";
    catalog.vhosts.put(vhost);
    return true;
  });
}

HttpResponse change_vhost_limit(Call& call) {
  return change_limit(call, &Catalog::vhosts, call["vhost"]);
}

}  // namespace

Endpoints vhost_endpoints() {
  using enum Role;
  return {
      {"GET", "vhosts", kManagement, list_vhosts},
      {"GET", "vhosts/:vhost", kAdministrator, list_vhosts},
      {"PUT", "vhosts/:name", kAdministrator, make_vhost},
      {"DELETE", "vhosts/:vhost", kAdministrator, delete_vhost},
      {"POST", "vhosts/:vhost/deletion/protection", kAdministrator, protect_vhost},
      {"DELETE", "vhosts/:vhost/deletion/protection", kAdministrator, protect_vhost},
      {"GET", "vhost-limits/:vhost?", kManagement,
       [](Call& call) { return list_limits(call, call.catalog->vhosts, "vhost"); }, kMonitoring},
      {"PUT", "vhost-limits/:vhost/:limit", kAdministrator, change_vhost_limit},
      {"DELETE", "vhost-limits/:vhost/:limit", kAdministrator, change_vhost_limit},
  };
}

}  // namespace leveret::server
