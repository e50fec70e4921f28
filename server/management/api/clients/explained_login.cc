#include "server/management/api/clients/explained_login.h"

#include <array>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <set>
#include <string>
#include <vector>

#include "server/core/auth/ldap/query_source.h"
#include "server/core/auth/login_policy.h"

namespace leveret::server {
namespace {

// One reason why a user may do something in a vhost.
struct ExplainedPermission {
  std::string vhost;
  std::string source;
  std::array<std::string, 3> patterns;  // in the order of config::Access
  std::string topics = {};
};

using ExplainedPermissions = std::vector<ExplainedPermission>;

template <typename Topics>
std::string describe_topics(const Topics& topics) {
  std::vector<std::string> texts;
  texts.reserve(topics.size());
  for (const config::TopicPermissionDefinition* it : topics)
    texts.push_back(fmt::format("{}: write '{}', read '{}'", it->exchange, it->write, it->read));
  return fmt::to_string(fmt::join(texts, "; "));
}

void explain_own(const Call& call, const Identity& user, const std::string& vhost,
                 ExplainedPermissions* all) {
  const config::PermissionDefinition* it = call.catalog->permissions.get({vhost, user.name});
  if (it == nullptr) return;
  all->push_back(
      {vhost,
       "user " + user.name,
       {it->configure, it->write, it->read},
       describe_topics(call.catalog->topic_permissions.starting_with({vhost, user.name}, 2))});
}

void explain_groups(const LdapRules& rules, const LdapProfile& profile, const std::string& vhost,
                    ExplainedPermissions* all) {
  for (const auto& [group, it] : rules.grants_of(profile, vhost)) {
    std::vector<const config::TopicPermissionDefinition*> topics;
    for (const config::TopicPermissionDefinition& topic : group->topic_permissions) {
      if (topic.vhost == vhost || topic.vhost == config::LdapGroup::kEveryVhost)
        topics.push_back(&topic);
    }
    const auto expand = [names = config::PermissionDefinition{profile.name, vhost, "", "", ""}](
                            const std::string& pattern) {
      return config::expand_names(pattern, names);
    };
    all->push_back({vhost,
                    group->dn,
                    {expand(it->configure), expand(it->write), expand(it->read)},
                    describe_topics(topics)});
  }
}

std::string describe_result(config::LdapResult result) {
  if (result == config::LdapResult::kLacksFact)
    throw ApiError::unavailable("the directory does not answer");
  return result == config::LdapResult::kTrue            ? "all"
         : result == config::LdapResult::kLacksVariable ? "by name"
                                                        : "none";
}

void explain_queries(const Users& users, const Identity& user, const std::string& vhost,
                     ExplainedPermissions* all) {
  using Kind = AccessQuestion::Kind;
  const LdapQuerySource source(users.directory, *users.services->ldap, user.ldap_user, vhost, "");
  const std::string entry = describe_result(source.explain({Kind::kVhost}));
  if (entry == "none") return;
  ExplainedPermission& row = all->emplace_back(
      ExplainedPermission{vhost, entry == "all" ? "queries" : "queries, for some client ids", {}});
  const auto result = [&source](Kind kind, config::Access access, const char* resource) {
    return describe_result(source.explain({kind, access, resource}));
  };
  for (std::size_t i = 0; i < row.patterns.size(); ++i) {
    const std::string queues = result(Kind::kResource, static_cast<config::Access>(i), "queue");
    const std::string exchanges =
        result(Kind::kResource, static_cast<config::Access>(i), "exchange");
    row.patterns.at(i) =
        queues == exchanges ? queues : fmt::format("queues: {}, exchanges: {}", queues, exchanges);
  }
  if (!source.decides_topics()) return;
  row.topics =
      fmt::format("write: {}, read: {}", result(Kind::kTopic, config::Access::kWrite, "topic"),
                  result(Kind::kTopic, config::Access::kRead, "topic"));
}

ExplainedPermissions explain_permissions(const Call& call, const Users& users,
                                         const Identity& user) {
  ExplainedPermissions all;
  for (const auto& [key, vhost] : call.catalog->vhosts) {
    call.check_time();
    if (users.has_own_permissions(user)) {
      explain_own(call, user, vhost.name, &all);
    } else if (user.ldap_user && users.directory->rules().uses_groups()) {
      explain_groups(users.directory->rules(), *user.ldap_user->profile(), vhost.name, &all);
    } else if (user.ldap_user) {
      explain_queries(users, user, vhost.name, &all);
    }
  }
  return all;
}

// Queries ask only about the groups that they name, so a search adds the others.
std::set<std::string> groups_to_show(const Users& users, const std::shared_ptr<LdapUser>& user) {
  using Kind = config::LdapLookup::Kind;
  const config::LdapLookup all_groups{Kind::kGroups};
  config::LdapFacts facts = user->profile()->facts;
  if (!facts.contains(all_groups)) {
    // A copy keeps this search out of the facts that are read again and again.
    const auto copy = std::make_shared<LdapUser>(user->state(), /*is_frozen=*/false);
    if (auto learned = users.directory->learn(*users.services->ldap, copy, {all_groups}))
      facts.merge(*learned);
  }
  std::set<std::string> groups;
  for (const auto& [lookup, fact] : facts) {
    if (lookup.kind == Kind::kMember && !fact.values.empty())
      groups.insert(config::normalize_dn(lookup.dn).value_or(lookup.dn));
    if (lookup.kind == Kind::kGroups || lookup.kind == Kind::kNested ||
        lookup.kind == Kind::kNestedDirect)
      groups.insert(fact.values.begin(), fact.values.end());
  }
  return groups;
}

std::vector<std::string> failed_searches(const LdapProfile& profile) {
  std::vector<std::string> bases;
  for (const auto& [lookup, fact] : profile.facts) {
    if (!fact.is_complete) bases.push_back(lookup.dn.empty() ? "group_base" : lookup.dn);
  }
  return bases;
}

}  // namespace

HttpResponse explain_login(Call& call) {
  const auto users = call.node.users.get();
  Claim claim{.user = call["user"], .password = std::nullopt, .is_diagnosis = true};
  if (call.body().has("password")) claim.password = call.body().text("password");
  Peer here;
  here.is_loopback = true;
  const LoginResult login = try_log_in(*users, claim, here);
  const ExplainedPermissions permissions =
      login.identity ? explain_permissions(call, *users, *login.identity) : ExplainedPermissions();
  const std::set<std::string> groups =
      login.ldap_user ? groups_to_show(*users, login.ldap_user) : std::set<std::string>();
  return call.object([&](JsonWriter& out) {
    out.field("accepted", login.identity.has_value())
        .field("password_checked", claim.password.has_value());
    if (!login.identity) out.field("reason", login.reason);
    if (login.ldap_user) {
      const std::shared_ptr<const LdapProfile> profile = login.ldap_user->profile();
      out.field("dn", profile->dn).field("groups", std::vector(groups.begin(), groups.end()));
      out.field("failed_searches", failed_searches(*profile));
    }
    if (!login.identity) return;
    const Identity& user = *login.identity;
    out.field("name", user.name).field("backend", user.backend()).field("tags", user.tags);
    if (user.source == Identity::Source::kToken) out.field("scopes", user.scopes);
    out.objects("permissions", permissions, [&](const ExplainedPermission& it) {
      out.field("vhost", it.vhost).field("source", it.source).field("configure", it.patterns[0]);
      out.field("write", it.patterns[1]).field("read", it.patterns[2]).field("topics", it.topics);
    });
  });
}

}  // namespace leveret::server
