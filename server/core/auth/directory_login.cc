#include "server/core/auth/directory_login.h"

#include <fmt/format.h>
#include <utility>

#include "server/core/auth/ldap/query_source.h"

namespace leveret::server {
namespace {

Login login_from_directory(const Users& users, const Claim& claim, const LdapAnswer& answer) {
  if (!answer.user) {
    return {.reason =
                fmt::format("the directory {}: {}",
                            answer.is_unanswered ? "cannot be asked" : "refuses it", answer.reason),
            .is_unanswered = answer.is_unanswered};
  }
  const std::shared_ptr<const LdapProfile> profile = answer.user->profile();
  Login login{.ldap_user = answer.user};
  Identity user{.name = profile->name,
                .source = Identity::Source::kLdap,
                .given_name = claim.user,
                .ldap_user = answer.user};
  const LdapDirectory& directory = *users.directory;
  if (directory.settings().internal_permissions) {
    if (users.table->find_user(claim.user) != nullptr) user.name = claim.user;
    if (users.table->find_user(user.name) == nullptr)
      login.reason =
          fmt::format("the directory accepts it, but the broker has no user '{}'", user.name);
  } else if (directory.rules().uses_groups() && directory.rules().mapped_groups(*profile).empty()) {
    login.reason = fmt::format(
        "the directory accepts it, but '{}' is in no group of auth.ldap.groups", profile->dn);
  }
  if (user.name.size() > UINT8_MAX) login.reason = "its name in the directory is too long";
  if (!login.reason.empty()) return login;
  user.tags = directory_tags(users, user);
  login.identity = std::move(user);
  return login;
}

}  // namespace

std::optional<Login> remembered_directory_login(const Users& users, const Claim& claim) {
  const auto answer =
      claim.is_diagnosis ? std::nullopt : users.directory->remembered(claim.user, claim.password);
  if (!answer) return std::nullopt;
  return login_from_directory(users, claim, *answer);
}

Login log_in_at_directory(const Users& users, const Claim& claim, bool has_fallback) {
  try {
    return login_from_directory(
        users, claim,
        users.directory->log_in(*users.services->ldap,
                                {claim.user, claim.password, has_fallback, claim.is_diagnosis},
                                claim.requester));
  } catch (const LoginBusy& busy) {
    if (!has_fallback) throw;
    return {.reason = busy.what(), .is_unanswered = true};
  }
}

std::shared_ptr<LdapUser> directory_user_of(const Users& users, const Identity& user) {
  return user.ldap_user ? user.ldap_user
                        : users.directory->resume(*users.services->ldap, user.name, user.scopes);
}

std::vector<std::string> directory_tags(const Users& users, const Identity& user) {
  const std::shared_ptr<LdapUser> known = directory_user_of(users, user);
  if (!known->end_reason().empty()) return {};
  std::vector<std::string> tags = users.directory->rules().tags_of(*known->profile());
  if (!users.directory->settings().internal_permissions) return tags;
  const config::UserDefinition* own = users.table->find_user(user.name);
  if (own == nullptr) return {};
  for (const std::string& tag : own->tags) {
    if (!has_word(tags, tag)) tags.push_back(tag);
  }
  return tags;
}

std::shared_ptr<const config::Rights> directory_rights(const Users& users, const Identity& user,
                                                       const std::string& vhost,
                                                       const std::string& client_id) {
  std::shared_ptr<LdapUser> known = directory_user_of(users, user);
  const LdapRules& rules = users.directory->rules();
  if (!known->end_reason().empty()) return nullptr;
  if (rules.uses_queries()) {
    return std::make_shared<ServiceRights>(std::make_shared<LdapQuerySource>(
        users.directory, *users.services->ldap, std::move(known), vhost, client_id));
  }
  return known->cached_rights(
      users.directory->generation(), vhost,
      [&](const LdapProfile& profile) { return rules.group_rights(profile, vhost); });
}

std::vector<std::string> scopes_to_store(const Identity& user) {
  return user.ldap_user ? user.ldap_user->profile()->to_words() : user.scopes;
}

}  // namespace leveret::server
