#include "config/model/vhost_defaults.h"

#include "config/model/catalog.h"
#include "config/model/vhost_limits.h"

namespace leveret::config {

void VhostDefaults::add_limits(VhostDefinition* vhost) const {
  for (const ForLimits& entry : limits) {
    if (!entry.vhosts.matches(vhost->name)) continue;
    for (const VhostLimitKey& key : kVhostLimitKeys) {
      if (vhost->limits.*key.member == -1) vhost->limits.*key.member = entry.limits.*key.member;
    }
    return;
  }
}

void VhostDefaults::add_to_new_vhosts(const Catalog& before, Catalog* catalog) const {
  const auto put_if_missing = [](auto& keyed, const auto& definition) {
    if (!keyed.contains(catalog_key(definition))) keyed.put(definition);
  };
  const Keyed<VhostDefinition> vhosts = catalog->vhosts;
  each_difference(before.vhosts, vhosts, [&](const auto&, const auto* old, const auto* fresh) {
    if (old != nullptr || fresh == nullptr) return;
    VhostDefinition vhost = *fresh;
    add_limits(&vhost);
    if (vhost != *fresh) catalog->vhosts.put(vhost);
    for (ForPolicy entry : policies) {
      entry.policy.vhost = vhost.name;
      if (entry.vhosts.matches(vhost.name))
        put_if_missing(catalog->operator_policies, entry.policy);
    }
    for (ForUser entry : users) {
      if (!entry.vhosts.matches(vhost.name)) continue;
      entry.permission.vhost = vhost.name;
      put_if_missing(catalog->users, entry.user);
      put_if_missing(catalog->permissions, entry.permission);
    }
  });
}

}  // namespace leveret::config
