#include "server/core/auth/login_policy.h"

#include <functional>
#include <optional>

#include "server/core/auth/token_issuer.h"

namespace leveret::server {
namespace {

// Empty: the auth service has not answered.
std::optional<bool> answer_to(const std::function<bool()>& check) {
  while (true) {
    try {
      return check();
    } catch (const PermissionUnknown& unknown) {
      const std::optional<bool> allowed = unknown.ask({.thread = Requester::Thread::kService});
      if (!allowed) return std::nullopt;
      unknown.learn(*allowed);
    }
  }
}

}  // namespace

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
  return 0;
}

std::string why_login_ended(const Users& users, const Identity& user, bool from_loopback) {
  using Source = Identity::Source;
  if (user.source == Source::kLocal) return "";
  if (user.source == Source::kOwn && users.table->find_user(user.name) == nullptr)
    return "user '" + user.name + "' is deleted";
  if (user.source == Source::kToken && !users.issuer) return "tokens are no longer accepted";
  if (user.source == Source::kService && !users.service)
    return "the auth service is no longer configured";
  if (!users.admits(user.source)) return "auth.backends no longer lists the user's back end";
  if (!from_loopback && has_word(users.loopback_only, user.name))
    return "user '" + user.name + "' can only connect via localhost";
  return "";
}

bool ConsumedQueue::is_readable(const config::Rights& rights) const {
  return rights.allows_resource(config::Access::kRead, "queue", name) &&
         (topic_exchange.empty() || !rights.has_topic_permissions() ||
          rights.allows_topic(config::Access::kRead, topic_exchange, topic_key));
}

std::vector<std::string> unreadable_queues(const Users& users, const Identity& user,
                                           const std::string& vhost, const Peer& peer,
                                           const std::set<ConsumedQueue>& queues) {
  const auto rights = rights_of(users, user, vhost);
  std::vector<std::string> unreadable;
  for (const ConsumedQueue& queue : queues) {
    const std::optional<bool> allowed =
        answer_to([&] { return may_enter(rights.get(), peer) && queue.is_readable(*rights); });
    if (!allowed) break;
    if (!*allowed) unreadable.push_back(queue.name);
  }
  return unreadable;
}

}  // namespace leveret::server
