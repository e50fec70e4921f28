#include "server/core/auth/login_policy.h"

#include <fmt/format.h>

#include "server/core/auth/ldap/directory.h"
#include "server/core/auth/token_issuer.h"

namespace leveret::server {

LoginResult try_log_in(const Users& users, const Claim& claim, const Peer& peer) {
  try {
    return {log_in(users, claim, peer)};
  } catch (const LoginBusy& busy) {
    return {Login{.reason = busy.what()}, true, busy.may_retry};
  }
}

bool is_for_service(const Users& users, const Claim& claim) {
  return users.service && users.table->find_user(claim.user) == nullptr &&
         !(users.issuer && claim.password && Token::resembles(*claim.password));
}

std::uint64_t backend_generation(const Users& users, Identity::Source source) {
  if (source == Identity::Source::kToken && users.issuer) return users.issuer->generation();
  if (source == Identity::Source::kService && users.service) return users.service->generation();
  if (source == Identity::Source::kLdap && users.directory) return users.directory->generation();
  return 0;
}

std::string why_login_ended(const Users& users, const Identity& user, bool from_loopback) {
  using Source = Identity::Source;
  if (user.source == Source::kLocal) return "";
  if (users.has_own_permissions(user) && users.table->find_user(user.name) == nullptr)
    return "user '" + user.name + "' is deleted";
  if (user.source == Source::kToken && !users.issuer) return "tokens are no longer accepted";
  if (user.source == Source::kService && !users.service)
    return "the auth service is no longer configured";
  if (user.source == Source::kLdap && !users.directory) return "LDAP is no longer configured";
  if (user.ldap_user && !user.ldap_user->end_reason().empty())
    return "the directory no longer accepts user '" + user.name + "'";
  if (!users.admits(user.source)) return "auth.backends no longer lists the user's back end";
  if (!from_loopback && has_word(users.loopback_only, user.name))
    return "user '" + user.name + "' can only connect via localhost";
  return "";
}

std::string describe_grants(const Users& users, const Identity& user, const std::string& wanted) {
  if (user.ldap_user) {
    return fmt::format(
        "; its DN is '{}', and `leveretctl explain_login` shows what follows from it",
        user.ldap_user->profile()->dn);
  }
  if (user.source != Identity::Source::kToken || !users.issuer) return "";
  const std::string& prefix = users.issuer->settings().scope_prefix;
  return fmt::format(
      "; its token has the scopes [{}], and needs one with the prefix '{}', such as '{}{}'",
      user.found_scopes, prefix, prefix, wanted);
}

bool ConsumedQueue::is_readable(const config::Rights& rights) const {
  return rights.allows_resource(config::Access::kRead, "queue", name) &&
         (topic_exchange.empty() || !rights.has_topic_permissions() ||
          rights.allows_topic(config::Access::kRead, topic_exchange, topic_key));
}

std::vector<std::string> unreadable_queues(const config::Rights* rights, const Peer& peer,
                                           const std::set<ConsumedQueue>& queues) {
  std::vector<std::string> unreadable;
  try {
    for (const ConsumedQueue& queue : queues) {
      const auto check = [&] { return may_enter(rights, peer) && queue.is_readable(*rights); };
      if (!ask_until_known(check, {.thread = Requester::Thread::kService}))
        unreadable.push_back(queue.name);
    }
  } catch (const AuthUnavailable&) {
    // The next recheck asks about the other queues.
  }
  return unreadable;
}

}  // namespace leveret::server
