#include <fmt/chrono.h>
#include <fmt/format.h>
#include <stdexcept>
#include <string>

#include "config/model/federation_settings.h"
#include "server/links/transfer/maker.h"
#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/definitions/federation.h"
#include "server/management/api/definitions/link_makers.h"
#include "server/management/api/endpoints.h"

// Parameters of vhosts and global ones, and the state of the shovels among them.

namespace leveret::server {
namespace {

using config::Catalog;
using config::ParameterDefinition;

config::CatalogKey parameter_key(const Call& call) {
  if (!call.part("vhost")) return {"", ParameterDefinition::kGlobal, call["name"]};
  const std::string component = call.part("component").value_or(ParameterDefinition::kShovel);
  if ((component == "operator_policy" || component == "vhost-limits") &&
      !call.has(Role::kAdministrator))
    throw ApiError::not_authorised("Not administrator user");
  return {call["vhost"], component, call["name"]};
}

HttpResponse list_parameters(Call& call) {
  const bool global = call.request.path[1] == "global-parameters";
  Listing list(call);
  for (const ParameterDefinition& it : all_parameters(*call.catalog)) {
    if (it.vhost.empty() != global || !selects(call, "component", it.component) ||
        !selects(call, "vhost", it.vhost) || !selects(call, "name", it.name))
      continue;
    // URIs have passwords, which are not for those who only watch.
    if (!global && !call.has(Role::kAdministrator) && !call.may_enter(it.vhost)) continue;
    list.add([global, shown = with_visible_passwords(call, without_maker(it))](JsonWriter& out) {
      write_fields(global ? out : out.field("vhost", shown.vhost), shown);
    });
  }
  return list.answer(call.parts.contains("name"));
}

void check_local_vhosts(Call& call, const std::vector<Url>& uris) {
  for (const Url& uri : uris) {
    const std::string vhost = config::vhost_of(uri);
    if (uri.host.empty() && call.catalog->vhosts.get({vhost}) == nullptr)
      throw std::invalid_argument("vhost '" + vhost + "' not found");
    // This reads the facts about that vhost, which are stored with the maker.
    if (uri.host.empty() && call.user.ldap_user) call.may_enter(vhost);
  }
}

void check_upstream(Call& call, const config::UpstreamSettings& upstream) {
  check_local_vhosts(call, upstream.uris);
  if (upstream.trust_user_id && !call.has(Role::kAdministrator) &&
      !call.user.has_tag("impersonator"))
    throw std::invalid_argument("trust-user-id needs the tag impersonator or administrator");
}

ParameterDefinition parameter_from_body(Call& call, const Catalog& catalog,
                                        const config::CatalogKey& key) {
  ParameterDefinition parameter = read_parameter(catalog, key, call.body());
  // Repeating a parameter of the configuration file is not a change, so it gets no maker.
  if (call.node.registry.declared()->parameters.declares(key)) return without_maker(parameter);
  return with_maker(parameter, call.user, call.request.peer);
}

// Tells the user at once about what would keep the shovel from starting. The running shovel
// repeats the check of the permissions.
void check_shovel(Call& call, const config::CatalogKey& key) {
  const config::ShovelSettings shovel =
      config::read_shovel(parameter_from_body(call, *call.catalog, key));
  config::check_new_shovel(shovel);
  check_local_vhosts(call, shovel.source.uris);
  check_local_vhosts(call, shovel.destination.uris);
  try {
    ShovelRights(parameter_from_body(call, *call.catalog, key), *call.node.users.get())
        .check(shovel);
  } catch (const ShovelNotAllowed& refusal) {
    throw ApiError::not_authorised(refusal.what());
  } catch (const AuthUnavailable& outage) {
    throw ApiError::unavailable(outage.what());
  }
}

HttpResponse put_parameter(Call& call) {
  const config::CatalogKey key = parameter_key(call);
  call.body().require("value");
  // The check may ask the auth service, so it runs before the registry is locked.
  if (key[1] == ParameterDefinition::kShovel) check_shovel(call, key);
  if (key[1] == ParameterDefinition::kUpstream)
    check_upstream(call, config::read_upstream(parameter_from_body(call, *call.catalog, key)));
  return put_in_catalog(call, [&](Catalog& catalog) {
    if (key[1] == "operator_policy")
      return catalog.operator_policies.put(
          read_policy(catalog, key[0], key[2], call.body().object("value"), true));
    if (key[1] == "vhost-limits")
      return catalog.vhosts.put(
          with_limits(found(catalog.vhosts.get({key[0]})), call.body().object("value")));
    return catalog.parameters.put(parameter_from_body(call, catalog, key));
  });
}

HttpResponse delete_parameter(Call& call) {
  const config::CatalogKey key = parameter_key(call);
  return change_in_catalog(call, [&](Catalog& catalog) {
    if (key[1] == "operator_policy") return catalog.operator_policies.remove({key[0], key[2]});
    if (key[1] == "vhost-limits")
      return !catalog.vhosts.put(with_limits(found(catalog.vhosts.get({key[0]})), {}));
    return catalog.parameters.remove(key);
  });
}

HttpResponse get_cluster_name(Call& call) {
  return call.object([&](JsonWriter& out) { out.field("name", call.node.cluster_name()); });
}

HttpResponse put_cluster_name(Call& call) {
  const std::string value =
      protocol::FieldTableBuilder().string("value", call.body().name("name")).take();
  call.node.registry.change(
      [&](Catalog& catalog) {
        catalog.parameters.put({"", ParameterDefinition::kGlobal, "cluster_name", value});
      },
      call.user.name);
  return HttpResponse();
}

void write_shovel(JsonWriter& out, const Call& call, const Shovel& shovel) {
  const auto status = shovel.status();
  // Read before the offset and the counts, so that those are final if the state is "stopped".
  const bool stopped = shovel.is_stopped();
  out.field("node", call.node.name)
      .field("vhost", shovel.definition().vhost)
      .field("name", shovel.definition().name);
  out.field("type", "dynamic").field("state", stopped ? "stopped" : status->state);
  out.field("timestamp", fmt::format("{:%F %T}", fmt::gmtime(status->since_ms / 1000)));
  if (!status->reason.empty()) out.field("reason", status->reason);
  const auto write_end = [&](const std::string& side, const config::ShovelSettings::End& end,
                             const std::string& uri) {
    out.field(side + "uri", uri).field(side + "protocol", end.protocol);
    if (end.queue) out.field(side + "queue", end.queue);
    if (end.exchange) out.field(side + "exchange", end.exchange);
    if (end.key) out.field(side + "exchange_key", end.key);
  };
  write_end("src_", shovel.settings().source, status->source_uri);
  write_end("dest_", shovel.settings().destination, status->destination_uri);
  const ShovelProgress& progress = shovel.progress();
  out.field("forwarded", progress.forwarded.load()).field("pending", progress.pending.load());
  out.field("blocked_status", progress.blocked ? "blocked" : "running");
  if (progress.remaining >= 0) out.field("remaining", progress.remaining.load());
  if (const auto offset = shovel.next_offset()) out.field("next_offset", *offset);
  write_maker(out, shovel.definition());
  write_origin(out, call, &Catalog::parameters, shovel.definition());
}

HttpResponse list_shovels(Call& call) {
  if (!sees_links(call)) throw ApiError::not_authorised("Not monitor user");
  Listing list(call);
  for (const auto& shovel : call.management.shovels.list()) {
    const ParameterDefinition& it = shovel->definition();
    if (!selects(call, "vhost", it.vhost) || !selects(call, "name", it.name) ||
        (!call.has(Role::kAdministrator) && !call.may_enter(it.vhost)))
      continue;
    list.add([&call, shovel](JsonWriter& out) { write_shovel(out, call, *shovel); }, it.name);
  }
  return list.answer(call.parts.contains("name"));
}

HttpResponse restart_shovel(Call& call) {
  require_links_started(call);
  require_found(call.management.shovels.restart(call["vhost"], call["name"]));
  return HttpResponse();
}

HttpResponse stop_shovel(Call& call) {
  require_found(call.management.shovels.stop(call["vhost"], call["name"]));
  return HttpResponse();
}

}  // namespace

Endpoints parameter_endpoints() {
  using enum Role;
  return {
      {"GET", "parameters/:component?/:vhost?/:name?", kPolicymaker, list_parameters},
      {"PUT", "parameters/:component/:vhost/:name", kPolicymaker, put_parameter},
      {"DELETE", "parameters/:component/:vhost/:name", kPolicymaker, delete_parameter},
      {"GET", "global-parameters/:name?", kPolicymaker, list_parameters},
      {"PUT", "global-parameters/:name", kAdministrator, put_parameter},
      {"DELETE", "global-parameters/:name", kAdministrator, delete_parameter},
      {"GET", "cluster-name", kManagement, get_cluster_name},
      {"PUT", "cluster-name", kAdministrator, put_cluster_name},
      {"GET", "shovels/:vhost?", kManagement, list_shovels},
      {"GET", "shovels/vhost/:vhost/:name", kManagement, list_shovels},
      {"DELETE", "shovels/vhost/:vhost/:name", kPolicymaker, delete_parameter},
      {"DELETE", "shovels/vhost/:vhost/:name/restart", kPolicymaker, restart_shovel},
      {"POST", "shovels/vhost/:vhost/:name/stop", kPolicymaker, stop_shovel},
  };
}

}  // namespace leveret::server
