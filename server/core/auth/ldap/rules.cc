#include "server/core/auth/ldap/rules.h"

#include <algorithm>

#include "protocol/base/words.h"

namespace leveret::server {
namespace {

// Allows what any of its parts allows.
class UnionOfRights final : public config::Rights {
 public:
  using Parts = std::vector<std::shared_ptr<const config::Rights>>;

  explicit UnionOfRights(Parts parts) : parts_(std::move(parts)) {}

  bool allows_resource(config::Access access, std::string_view kind,
                       std::string_view name) const override {
    return std::ranges::any_of(
        parts_, [&](const auto& part) { return part->allows_resource(access, kind, name); });
  }

  // A group that may not use the exchange must not lift another group's limit on its topics.
  bool allows_topic(config::Access access, std::string_view exchange,
                    std::string_view routing_key) const override {
    const bool is_usable = allows_resource(access, "exchange", exchange);
    return std::ranges::any_of(parts_, [&](const auto& part) {
      return (!is_usable || part->allows_resource(access, "exchange", exchange)) &&
             part->allows_topic(access, exchange, routing_key);
    });
  }

  bool has_topic_permissions() const override {
    return std::ranges::any_of(parts_,
                               [](const auto& part) { return part->has_topic_permissions(); });
  }

  std::shared_ptr<const config::Rights> for_client(std::string_view client_id) const override {
    Parts parts = parts_;
    for (auto& part : parts) {
      if (auto own = part->for_client(client_id)) part = std::move(own);
    }
    return parts == parts_ ? nullptr : std::make_shared<UnionOfRights>(std::move(parts));
  }

 private:
  const Parts parts_;
};

bool covers_vhost(const std::string& named, const std::string& vhost) {
  return named == vhost || named == config::LdapGroup::kEveryVhost;
}

std::shared_ptr<const config::Rights> rights_of_grant(const LdapRules::Grant& grant,
                                                      const std::string& user,
                                                      const std::string& vhost) {
  config::PermissionDefinition permission = *grant.second;
  permission.user = user;
  permission.vhost = vhost;
  for (std::string* pattern : {&permission.configure, &permission.write, &permission.read})
    *pattern = config::expand_names(*pattern, permission);
  std::vector<config::TopicPermissionDefinition> topics;
  for (const config::TopicPermissionDefinition& topic : grant.first->topic_permissions) {
    if (!covers_vhost(topic.vhost, vhost)) continue;
    // The first entry for an exchange counts, and that should be the one that names the vhost.
    topics.insert(topic.vhost == vhost ? topics.begin() : topics.end(),
                  {user, vhost, topic.exchange, topic.write, topic.read});
  }
  return std::make_shared<config::VhostAccess>(permission, topics);
}

}  // namespace

LdapRules::LdapRules(const config::LdapSettings& settings) : settings_(settings) {
  for (const config::LdapGroup& group : settings.groups)
    group_dns_.push_back(config::normalize_dn(group.dn).value());
  if (!settings.queries) return;
  const config::LdapQueries& texts = *settings.queries;
  tag_queries_ = config::parse_ldap_tag_queries(texts.tags, settings.group_base);
  if (!uses_queries()) return;
  access_queries_ = {config::parse_ldap_query(texts.vhost_access, settings.group_base),
                     config::parse_ldap_query(texts.resource_access, settings.group_base),
                     config::parse_ldap_query(texts.topic_access, settings.group_base)};
}

std::set<config::LdapLookup> LdapRules::lookups_for(config::LdapVariables values) const {
  using config::LdapVariable;
  std::set<config::LdapLookup> lookups;
  if (!settings_.groups.empty()) lookups.insert({config::LdapLookup::Kind::kGroups});
  // Tags are the same in every vhost.
  if (!values.get(LdapVariable::kVhost)) {
    for (const config::LdapTagQuery& it : tag_queries_)
      collect_ldap_lookups(it.query, values, &lookups);
  }
  if (!uses_queries()) return lookups;
  collect_ldap_lookups(query_for(AccessQuestion::Kind::kVhost), values, &lookups);
  for (const char* permission : {"configure", "write", "read"}) {
    values.set(LdapVariable::kPermission, permission);
    for (const char* resource : {"queue", "exchange"}) {
      values.set(LdapVariable::kResource, resource);
      collect_ldap_lookups(query_for(AccessQuestion::Kind::kResource), values, &lookups);
    }
    values.set(LdapVariable::kResource, "topic");
    collect_ldap_lookups(query_for(AccessQuestion::Kind::kTopic), values, &lookups);
  }
  return lookups;
}

std::vector<std::string> LdapRules::tags_of(const LdapProfile& user) const {
  std::vector<std::string> tags;
  const auto add = [&tags](const std::string& tag) {
    if (!has_word(tags, tag)) tags.push_back(tag);
  };
  for (const config::LdapGroup* group : mapped_groups(user))
    std::ranges::for_each(group->tags, add);
  for (const auto& [tag, query] : tag_queries_) {
    if (evaluate_ldap_query(query, user.variables(), user.facts) == config::LdapResult::kTrue)
      add(tag);
  }
  return tags;
}

std::vector<const config::LdapGroup*> LdapRules::mapped_groups(const LdapProfile& user) const {
  std::vector<const config::LdapGroup*> groups;
  const auto found = user.facts.find({config::LdapLookup::Kind::kGroups});
  if (found == user.facts.end()) return groups;
  for (std::size_t i = 0; i < group_dns_.size(); ++i) {
    if (std::ranges::binary_search(found->second.values, group_dns_[i]))
      groups.push_back(&settings_.groups[i]);
  }
  return groups;
}

std::vector<LdapRules::Grant> LdapRules::grants_of(const LdapProfile& user,
                                                   const std::string& vhost) const {
  std::vector<Grant> grants;
  for (const config::LdapGroup* group : mapped_groups(user)) {
    for (const config::PermissionDefinition& permission : group->permissions) {
      if (covers_vhost(permission.vhost, vhost)) grants.emplace_back(group, &permission);
    }
  }
  return grants;
}

std::shared_ptr<const config::Rights> LdapRules::group_rights(const LdapProfile& user,
                                                              const std::string& vhost) const {
  UnionOfRights::Parts parts;
  for (const Grant& grant : grants_of(user, vhost))
    parts.push_back(rights_of_grant(grant, user.name, vhost));
  if (parts.size() > 1) return std::make_shared<UnionOfRights>(std::move(parts));
  return parts.empty() ? nullptr : parts.front();
}

}  // namespace leveret::server
