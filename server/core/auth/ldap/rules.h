#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "config/ldap/ldap_settings.h"
#include "server/core/auth/ldap/user.h"
#include "server/core/auth/service_rights.h"

namespace leveret::server {

// What follows from a user's profile, by the map of groups or by the queries. Nothing here asks the
// directory. Immutable; any thread.
class LdapRules {
 public:
  // `settings` must outlive this object. REQUIRES: the loader has accepted them.
  explicit LdapRules(const config::LdapSettings& settings);

  // Whether the permissions come from the map of groups, or from the queries. If neither, they are
  // those of the broker's own user.
  bool uses_groups() const { return !settings_.queries && !settings_.internal_permissions; }
  bool uses_queries() const { return settings_.queries && !settings_.internal_permissions; }

  // The facts that decisions about this user need, as far as `values` can tell.
  std::set<config::LdapLookup> lookups_for(config::LdapVariables values) const;
  std::vector<std::string> tags_of(const LdapProfile& user) const;

  std::vector<const config::LdapGroup*> mapped_groups(const LdapProfile& user) const;
  // The permissions of those groups in a vhost, each with its group.
  using Grant = std::pair<const config::LdapGroup*, const config::PermissionDefinition*>;
  std::vector<Grant> grants_of(const LdapProfile& user, const std::string& vhost) const;
  // Their union. Null if there are none.
  std::shared_ptr<const config::Rights> group_rights(const LdapProfile& user,
                                                     const std::string& vhost) const;

  const config::LdapQuery& query_for(AccessQuestion::Kind kind) const {
    return access_queries_.at(static_cast<std::size_t>(kind));
  }

 private:
  const config::LdapSettings& settings_;
  std::vector<std::string> group_dns_;  // normalized, in the order of settings_.groups
  std::vector<config::LdapTagQuery> tag_queries_;
  std::array<config::LdapQuery, 3> access_queries_;
};

}  // namespace leveret::server
