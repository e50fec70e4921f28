#include "server/management/api/definitions/link_makers.h"

#include <map>
#include <string>
#include <vector>

#include "config/ldap/names.h"
#include "config/model/link_passwords.h"
#include "server/links/transfer/maker.h"

namespace leveret::server {
namespace {

bool is_made_by(const config::ParameterDefinition& parameter, const std::string& name) {
  const std::optional<Identity> maker = maker_of(parameter);
  if (!maker) return false;
  return maker->source == Identity::Source::kLdap
             ? config::fold_ldap_name(maker->name) == config::fold_ldap_name(name)
             : maker->name == name;
}

}  // namespace

void write_maker(JsonWriter& out, const config::ParameterDefinition& parameter) {
  if (const std::optional<Identity> maker = maker_of(parameter))
    out.field("maker", maker->name).field("maker_backend", maker->backend());
}

HttpResponse stop_links_of_maker(Call& call) {
  const bool dry_run = call.strict_flag_or("dry_run", false);
  const bool allows_loss = call.strict_flag_or("allow_loss", false);
  const auto declared = call.node.registry.declared();
  std::map<config::CatalogKey, std::string> backlogs;
  for (const auto& shovel : call.management.shovels.list())
    backlogs[config::catalog_key(shovel->definition())] = shovel->stuck_backlog();
  const auto stops = [&](const config::CatalogKey& key) {
    return !dry_run && !declared->parameters.declares(key) &&
           (allows_loss || backlogs[key].empty());
  };
  std::vector<config::ParameterDefinition> links;
  const auto stop = [&](config::Catalog& catalog) {
    links.clear();
    for (const auto& [key, parameter] : catalog.parameters) {
      if (is_made_by(parameter, call["user"])) links.push_back(parameter);
    }
    for (const config::ParameterDefinition& link : links) {
      if (stops(config::catalog_key(link))) catalog.parameters.put(with_stopped_maker(link));
    }
  };
  call.node.registry.change(stop, call.user.name);
  return call.object([&](JsonWriter& out) {
    out.objects("links", links, [&](const config::ParameterDefinition& link) {
      const config::CatalogKey key = config::catalog_key(link);
      const bool is_declared = declared->parameters.declares(key);
      out.field("vhost", link.vhost).field("component", link.component).field("name", link.name);
      write_maker(out, link);
      out.field("stopped", has_stopped_maker(link) || stops(key));
      out.field(
          "remark",
          is_declared ? "the configuration file declares it; remove it there"
          : backlogs[key].empty()
              ? ""
              : "a stop drops the messages in its temporary queue on the source broker, so it "
                "needs --allow-loss");
    });
  });
}

config::ParameterDefinition with_visible_passwords(const Call& call,
                                                   config::ParameterDefinition parameter,
                                                   bool masks_all) {
  const bool is_hidden =
      call.user.source != Identity::Source::kLocal &&
      call.node.registry.declared()->parameters.declares(config::catalog_key(parameter));
  if (parameter.configures_links() && (masks_all || is_hidden))
    parameter.value = config::mask_passwords(protocol::FieldTable(parameter.value));
  return parameter;
}

}  // namespace leveret::server
