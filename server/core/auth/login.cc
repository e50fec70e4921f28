#include "server/core/auth/login.h"

#include <algorithm>
#include <fmt/format.h>
#include <stdexcept>
#include <utility>

#include "config/model/password.h"
#include "server/core/auth/scopes.h"
#include "server/core/auth/token_issuer.h"

namespace leveret::server {
namespace {

bool has_slow_hash(const config::UserDefinition* user) {
  return user != nullptr && user->hashing_algorithm == config::kPbkdf2 &&
         !user->password_hash.empty();
}

Login as_own_user(const Users& users, const Claim& claim) {
  const config::UserDefinition* user = users.table->find_user(claim.user);
  if (user == nullptr) {
    config::verify_nothing(claim.password.value_or(""));
    return {.reason = "unknown user '" + claim.user + "'"};
  }
  const bool proven =
      !claim.password || (has_slow_hash(user) ? users.services->passwords.verify(
                                                    *user, *claim.password, claim.requester)
                                              : config::verify_password(*user, *claim.password));
  if (!proven) return {.reason = "wrong password of user '" + claim.user + "'"};
  return {Identity{user->name, Identity::Source::kOwn, user->tags}};
}

Login by_any_source(const Users& users, const Claim& claim) {
  Login login{.reason = "no configured back end accepts user '" + claim.user + "'"};
  std::string token_reason;
  bool service_refused = false;
  bool service_failed = false;
  for (const config::AuthBackend backend : users.methods.backends) {
    if (backend == config::AuthBackend::kInternal) {
      login = as_own_user(users, claim);
      if (login.identity) return login;
    }
    if (backend == config::AuthBackend::kOAuth2 && users.issuer &&
        Token::resembles(claim.password.value_or(""))) {
      try {
        return {users.issuer->verify_token(*claim.password, users.services->key_workers)};
      } catch (const std::invalid_argument& error) {
        token_reason = fmt::format("the token is refused: {}", error.what());
      }
    }
    if (backend == config::AuthBackend::kHttp && users.service && claim.password != "" &&
        !claim.user.empty()) {
      Query question = claim.details;
      question.emplace("username", claim.user);
      if (claim.password) question.emplace("password", *claim.password);
      AuthService::Answer answer =
          users.service->request(users.service->settings().user_url, question, claim.requester);
      if (answer.allowed == true)
        return {Identity{claim.user, Identity::Source::kService, std::move(answer.words)}};
      service_refused = answer.allowed.has_value();
      service_failed = !service_refused;
    }
  }
  if (!token_reason.empty()) login.reason = token_reason;
  if (service_refused) login.reason += ", and the auth service does not allow it";
  if (service_failed) login.reason += ", and the auth service does not answer";
  login.is_unanswered = service_failed;
  if (users.admits(Identity::Source::kOwn) && users.has_slow_hashes && claim.password &&
      !has_slow_hash(users.table->find_user(claim.user))) {
    users.services->passwords.imitate(claim.user, *claim.password, claim.requester);
  }
  return login;
}

}  // namespace

bool Users::admits(Identity::Source source) const {
  if (source == Identity::Source::kLocal) return true;
  const config::AuthBackend backend =
      source == Identity::Source::kOwn     ? config::AuthBackend::kInternal
      : source == Identity::Source::kToken ? config::AuthBackend::kOAuth2
                                           : config::AuthBackend::kHttp;
  return std::find(methods.backends.begin(), methods.backends.end(), backend) !=
         methods.backends.end();
}

Login log_in(const Users& users, const Claim& claim, const Peer& peer) {
  if (claim.user.size() > UINT8_MAX) return {.reason = "the user's name is longer than 255 bytes"};
  Login login = by_any_source(users, claim);
  if (!login.identity && !claim.password && users.logs_in_by_subject && peer.tls &&
      peer.tls->subject != claim.user && peer.tls->subject.size() <= UINT8_MAX) {
    Claim by_subject = claim;
    by_subject.user = peer.tls->subject;
    login = by_any_source(users, by_subject);
  }
  if (login.identity && !peer.is_loopback && has_word(users.loopback_only, login.identity->name)) {
    return {.reason = "user '" + login.identity->name + "' can only connect via localhost"};
  }
  return login;
}

bool login_blocks(const Users& users, const Claim& claim) {
  if (!users.has_slow_hashes && !users.issuer && !users.service) return false;
  if (users.methods.backends.front() != config::AuthBackend::kInternal) return true;
  const config::UserDefinition* user = users.table->find_user(claim.user);
  if (claim.password && has_slow_hash(user))
    return users.services->passwords.remembered(*user, *claim.password, claim.requester.host) !=
           true;
  return !as_own_user(users, claim).identity;
}

std::shared_ptr<const config::Rights> rights_of(const Users& users, const Identity& user,
                                                const std::string& vhost,
                                                const std::string& client_id) {
  if (!users.admits(user.source)) return nullptr;
  if (user.source == Identity::Source::kOwn) {
    const std::shared_ptr<const config::Rights> of_user = users.table->find(user.name, vhost);
    const auto of_client = of_user && !client_id.empty() ? of_user->for_client(client_id) : nullptr;
    return of_client ? of_client : of_user;
  }
  if (user.source == Identity::Source::kService) {
    return users.service ? std::make_shared<ServiceRights>(users.service, user, vhost, client_id)
                         : nullptr;
  }
  const auto rights = std::make_shared<ScopeRights>(user.scopes, vhost, client_id);
  return rights->empty() ? nullptr : rights;
}

bool may_enter(const config::Rights* rights, const Peer& peer) {
  const auto* of_service = dynamic_cast<const ServiceRights*>(rights);
  return of_service != nullptr ? of_service->allows_vhost(peer.host) : rights != nullptr;
}

}  // namespace leveret::server
