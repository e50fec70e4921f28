#include "config/ldap/activation.h"

#include <algorithm>
#include <utility>

namespace leveret::config {
namespace {

// A missing query allows everything, so a file that is not mounted would open the broker.
std::string find_lost_query(const std::vector<std::string>& given_before, const LdapOrigin& now) {
  const auto lost = std::ranges::find_first_of(now.default_queries, given_before);
  if (lost == now.default_queries.end()) return "";
  return "the LDAP query " + *lost +
         " is not set, and its default would allow more than before. Restore advanced.config or "
         "the "
         "authz setting, or set auth_ldap.queries." +
         *lost + " = {constant, true}";
}

}  // namespace

void turn_ldap_off(const std::string& reason, Configuration* configuration) {
  configuration->settings.auth.ldap.reset();
  configuration->add_finding(kLdapOff, reason.substr(0, reason.find_last_not_of('.') + 1));
}

void activate_ldap(const Configuration* last, bool may_refuse, Configuration* fresh) {
  using State = AppliedState::Ldap;
  LdapOrigin origin = std::exchange(fresh->ldap, {});
  AppliedState& applied = fresh->applied;
  const bool was_ignored = last != nullptr && last->applied.ldap != State::kAllowed;
  const bool lacks_file = last != nullptr && fresh->is_empty && !last->file.empty();
  // A start at which a part of the file is missing must not count as the operator's consent.
  const bool is_held = was_ignored && !fresh->settings.auth.ldap &&
                       (origin.is_pending || lacks_file || last->applied.ldap == State::kHeld);
  applied.ldap = is_held ? State::kHeld : State::kAllowed;
  if (last != nullptr && !fresh->forgets_last) applied.ldap_queries = last->applied.ldap_queries;
  if (origin.is_pending && was_ignored) {
    return turn_ldap_off(
        "auth_backends lists ldap, which the previous release ignored. To let the directory's "
        "users in, set auth_ldap.enabled = true in rabbitmq.conf and reload. To keep them out, set "
        "it to false" +
            (origin.error.empty() ? "" : ". Its settings also need a correction: " + origin.error),
        fresh);
  }
  if (origin.error.empty()) origin.error = find_lost_query(applied.ldap_queries, origin);
  if (!origin.error.empty()) {
    if (may_refuse) throw ConfigError(origin.error);
    return turn_ldap_off(origin.error, fresh);
  }
  if (origin.is_pending) {
    fresh->settings.auth.ldap = std::move(origin.pending);
    fresh->settings.auth.methods.backends.push_back(AuthBackend::kLdap);
  }
  for (std::string& name : origin.given_queries) {
    if (std::ranges::count(applied.ldap_queries, name) == 0)
      applied.ldap_queries.push_back(std::move(name));
  }
}

}  // namespace leveret::config
