#include "server/core/auth/ldap/reader.h"

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <set>
#include <span>
#include <utility>

#include "protocol/base/words.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

using LdapUse = config::LdapTemplate::Use;

constexpr const char* kNoBase = "that entry does not exist, or the account may not see it";

bool is_user_account(const config::LdapAccount& account) {
  return account.kind == config::LdapAccount::Kind::kUser;
}

std::string fill_user_pattern(const std::string& pattern, const std::string& name, LdapUse use) {
  const auto text = config::LdapTemplate(pattern).fill(config::LdapVariables(name), use);
  if (!text) throw LdapRefusal("the name does not have the form DOMAIN\\user");
  return *text;
}

// A posixGroup lists the names of its members, and every other group their DNs.
bool lists_names(const std::string& attribute) {
  return lower_case(attribute) == "memberuid";
}

std::string ldap_equality(const std::string& attribute, const std::string& value) {
  return fmt::format("({}={})", attribute, config::escape_filter_value(value));
}

std::string filter_for_user(const LdapProfile& user, const std::vector<std::string>& attributes) {
  std::string filter;
  for (const std::string& attribute : attributes)
    filter += ldap_equality(attribute, lists_names(attribute) ? user.name : user.dn);
  return attributes.size() == 1 ? filter : "(|" + filter + ")";
}

// The filters that find the parents of these groups.
std::vector<std::string> filters_for_groups(const std::vector<std::string>& groups,
                                            const std::vector<std::string>& attributes) {
  constexpr std::size_t kGroupsInFilter = 50;
  std::vector<std::string> filters;
  for (std::size_t first = 0; first < groups.size(); first += kGroupsInFilter) {
    std::string terms;
    for (const std::string& group :
         std::span(groups).subspan(first, std::min(kGroupsInFilter, groups.size() - first))) {
      for (const std::string& attribute : attributes)
        terms += lists_names(attribute) ? "" : ldap_equality(attribute, group);
    }
    if (!terms.empty()) filters.push_back("(|" + terms + ")");
  }
  return filters;
}

}  // namespace

bool needs_user_password(const config::LdapSettings& settings) {
  return is_user_account(settings.query_account) ||
         (settings.search && is_user_account(settings.account));
}

void LdapReader::bind_user(const std::string& name, const std::string& dn,
                           const std::string& password) {
  const std::string as =
      settings_.bind_name.empty() ? dn : fill_user_pattern(settings_.bind_name, name, LdapUse::kDn);
  if (const std::string reason = connection_.bind_user(as, password); !reason.empty())
    throw LdapRefusal(fmt::format("the bind as '{}' has failed: {}", as, reason));
}

void LdapReader::bind_query_account(bool is_bound_as_user) {
  if (!is_user_account(settings_.query_account))
    return connection_.bind_account(settings_.query_account);
  if (!is_bound_as_user)
    throw LdapRefusal("without the user's password, reading the directory needs a service account");
}

LdapProfile LdapReader::find_user(const std::string& name,
                                  const std::optional<std::string>& password, bool needs_entry) {
  LdapProfile user{config::fold_ldap_name(name), name, ""};
  if (settings_.search && !is_user_account(settings_.account)) {
    connection_.bind_account(settings_.account);
    search_entry(&user);
    if (password) bind_user(name, user.dn, *password);
  } else if (settings_.search) {
    password ? bind_user(name, "", *password) : bind_query_account(/*is_bound_as_user=*/false);
    search_entry(&user);
  } else {
    user.dn = fill_user_pattern(settings_.user_dn, name, LdapUse::kDn);
    if (password) bind_user(name, user.dn, *password);
  }
  bind_query_account(password.has_value());
  if (!settings_.search) read_entry(&user, needs_entry);
  return user;
}

void LdapReader::resume(const LdapProfile& user, const std::optional<std::string>& password) {
  if (password && is_user_account(settings_.query_account))
    bind_user(user.login_name, user.dn, *password);
  bind_query_account(password.has_value());
}

void LdapReader::search_entry(LdapProfile* user) {
  const config::LdapUserSearch& search = *settings_.search;
  const std::string value = fill_user_pattern(search.value, user->login_name, LdapUse::kText);
  std::string filter = ldap_equality(search.attribute, value);
  if (!settings_.user_filter.empty()) filter = "(&" + filter + settings_.user_filter + ")";
  const LdapEntries found =
      connection_.search({search.base, LdapSearch::Scope::kSubtree, filter, search.attribute, 2});
  if (found.entries.size() > 1)
    throw LdapRefusal(fmt::format("several entries below '{}' match {}", search.base, filter));
  // That says nothing about this user, so it must not end the logins of all.
  if (!found.has_base || !found.error.empty()) {
    throw LdapUnavailable(fmt::format("the search below '{}' has failed: {}", search.base,
                                      found.has_base ? found.error : kNoBase));
  }
  if (found.entries.empty())
    throw LdapRefusal(fmt::format("no entry below '{}' matches {}", search.base, filter));
  const auto& [dn, values] = found.entries.front();
  user->dn = dn;
  user->has_entry = true;
  // The directory ignores differences of spelling that the broker's limits and permissions do not.
  const auto same =
      std::ranges::find(values, config::fold_ldap_name(value), config::fold_ldap_name);
  if (values.empty()) return;
  user->name = config::LdapTemplate(search.value)
                   .username_in(same != values.end() ? *same : values.front())
                   .value_or(user->name);
}

void LdapReader::read_entry(LdapProfile* user, bool needs_entry) {
  const bool has_filter = !settings_.user_filter.empty();
  LdapSearch search{user->dn};
  if (has_filter) search.filter = settings_.user_filter;
  const LdapEntries found =
      config::normalize_dn(user->dn) ? connection_.search(search) : LdapEntries();
  if (found.entries.empty()) {
    if (!needs_entry && !has_filter) return;
    throw LdapRefusal(
        fmt::format("the entry '{}' does not exist, cannot be read, or does not match {}", user->dn,
                    search.filter));
  }
  user->dn = found.entries.front().dn;
  user->has_entry = true;
  const auto pattern = config::first_dn_value(settings_.user_dn);
  const auto value = config::first_dn_value(user->dn);
  if (pattern && value)
    user->name = config::LdapTemplate(*pattern).username_in(*value).value_or(user->name);
}

bool LdapReader::check(const LdapProfile& user, const LdapSearch& search,
                       const std::string& error) {
  if (error.empty()) return true;
  log_of(LogArea::kAuth)
      .warn("LDAP: the search in '{}' for user '{}' has failed, so it grants nothing: {}",
            search.base, user.name, error);
  return false;
}

config::LdapFact LdapReader::read(const LdapProfile& user, const config::LdapLookup& lookup) {
  using Kind = config::LdapLookup::Kind;
  using Scope = LdapSearch::Scope;
  if (lookup.kind == Kind::kGroups) {
    const std::string base =
        settings_.group_base.empty() ? config::domain_of_dn(user.dn) : settings_.group_base;
    return read_groups(user, {base, Scope::kSubtree}, settings_.member_attributes,
                       settings_.nested_groups);
  }
  if (lookup.kind == Kind::kNested || lookup.kind == Kind::kNestedDirect) {
    const Scope scope = lookup.kind == Kind::kNested ? Scope::kSubtree : Scope::kChildren;
    return read_groups(user, {lookup.dn, scope}, {lookup.attribute}, /*is_nested=*/true);
  }
  LdapSearch search{lookup.dn};
  if (lookup.kind == Kind::kMember) search.filter = filter_for_user(user, {lookup.attribute});
  if (lookup.kind == Kind::kAttribute) search.attribute = lookup.attribute;
  // The empty DN is an entry that describes the server, and always exists.
  const LdapEntries found = lookup.dn.empty() ? LdapEntries() : connection_.search(search);
  config::LdapFact fact{{}, check(user, search, found.error)};
  // A group that does not exist has no members. But if it has been renamed, a query that shuts its
  // members out must not let them in.
  if (lookup.kind == Kind::kMember && !found.has_base) fact.is_complete = false;
  if (found.entries.empty()) return fact;
  fact.values = lookup.kind == Kind::kAttribute ? found.entries.front().values
                                                : std::vector<std::string>{"yes"};
  std::ranges::sort(fact.values);
  return fact;
}

// One search finds all parents of a level. A group is expanded only once, so cycles end.
config::LdapFact LdapReader::read_groups(const LdapProfile& user, LdapSearch search,
                                         const std::vector<std::string>& attributes,
                                         bool is_nested) {
  constexpr std::size_t kGroupsMax = 2000;
  constexpr int kLevelsMax = 32;
  search.entries_max = kGroupsMax;
  std::set<std::string> groups;
  std::string error;
  std::vector<std::string> filters{filter_for_user(user, attributes)};
  for (int level = 0; !filters.empty(); ++level) {
    if (level == kLevelsMax || groups.size() > kGroupsMax) {
      error = "the user has more than 2,000 groups, or more than 32 levels of them";
      break;
    }
    std::vector<std::string> added;
    for (std::string& filter : filters) {
      search.filter = std::move(filter);
      const LdapEntries found = connection_.search(search);
      // A mistake in group_base must not take the permissions of all connected users away.
      if (!found.has_base && !settings_.groups.empty())
        throw LdapUnavailable(
            fmt::format("the search below '{}' has failed: {}", search.base, kNoBase));
      if (!found.has_base) error = kNoBase;
      if (!found.error.empty()) error = found.error;
      for (const LdapEntries::Entry& entry : found.entries) {
        const auto dn = config::normalize_dn(entry.dn);
        if (dn && groups.insert(*dn).second && is_nested) added.push_back(entry.dn);
      }
      if (groups.size() > kGroupsMax) break;
    }
    filters = filters_for_groups(added, attributes);
  }
  return {{groups.begin(), groups.end()}, check(user, search, error)};
}

}  // namespace leveret::server
