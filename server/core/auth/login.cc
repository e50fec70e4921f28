#include "server/core/auth/login.h"

#include <algorithm>
#include <fmt/format.h>
#include <stdexcept>
#include <utility>

#include "config/model/password.h"
#include "server/core/auth/directory_login.h"
#include "server/core/auth/ldap/directory.h"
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

// A token must not reach the directory, which may log it or count it as a wrong password.
bool is_for_directory(const Users& users, const Claim& claim) {
  constexpr std::size_t kTokenBytesMin = 100;
  const std::string_view password = claim.password ? std::string_view(*claim.password) : "";
  return users.directory &&
         !(users.issuer && password.size() >= kTokenBytesMin && Token::resembles(password));
}

// `is_own_next`: the broker's own users come later in the list.
Login as_directory_user(const Users& users, const Claim& claim, bool is_own_next) {
  if (auto known = remembered_directory_login(users, claim)) return std::move(*known);
  return log_in_at_directory(users, claim, is_own_next && as_own_user(users, claim).identity);
}

Login by_any_source(const Users& users, const Claim& claim) {
  Login login{.reason = "no configured back end accepts user '" + claim.user + "'"};
  std::string token_reason;
  Login at_directory;
  bool service_refused = false;
  bool service_failed = false;
  bool is_own_next = users.admits(Identity::Source::kOwn);
  for (const config::AuthBackend backend : users.methods.backends) {
    if (backend == config::AuthBackend::kInternal) {
      login = as_own_user(users, claim);
      if (login.identity) return login;
      is_own_next = false;
    }
    if (backend == config::AuthBackend::kLdap && is_for_directory(users, claim)) {
      at_directory = as_directory_user(users, claim, is_own_next);
      if (at_directory.identity) return at_directory;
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
  if (!at_directory.reason.empty() && users.table->find_user(claim.user) == nullptr)
    login.reason = "user '" + claim.user + "' is not an internal user";
  if (!token_reason.empty()) login.reason = token_reason;
  if (service_refused) login.reason += ", and the auth service does not allow it";
  if (service_failed) login.reason += ", and the auth service does not answer";
  if (!at_directory.reason.empty()) login.reason += ", and " + at_directory.reason;
  login.is_unanswered = service_failed || at_directory.is_unanswered;
  login.ldap_user = at_directory.ldap_user;
  if (users.admits(Identity::Source::kOwn) && users.has_slow_hashes && claim.password &&
      !has_slow_hash(users.table->find_user(claim.user))) {
    users.services->passwords.imitate(claim.user, *claim.password, claim.requester);
  }
  return login;
}

}  // namespace

LoginServices::LoginServices(const Clock& clock)
    : ldap(std::make_shared<LdapServices>()), passwords(clock), attempts(clock) {}

bool Users::admits(Identity::Source source) const {
  if (source == Identity::Source::kLocal) return true;
  const config::AuthBackend backend =
      source == Identity::Source::kOwn     ? config::AuthBackend::kInternal
      : source == Identity::Source::kToken ? config::AuthBackend::kOAuth2
      : source == Identity::Source::kLdap  ? config::AuthBackend::kLdap
                                           : config::AuthBackend::kHttp;
  return std::find(methods.backends.begin(), methods.backends.end(), backend) !=
         methods.backends.end();
}

bool Users::has_backend(Identity::Source source) const {
  using enum Identity::Source;
  return (source != kToken || issuer) && (source != kService || service) &&
         (source != kLdap || directory);
}

bool Users::has_own_permissions(const Identity& user) const {
  return user.source == Identity::Source::kOwn ||
         (user.source == Identity::Source::kLdap && directory &&
          directory->settings().internal_permissions);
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
  if (!users.has_slow_hashes && !users.issuer && !users.service && !users.directory) return false;
  for (const config::AuthBackend backend : users.methods.backends) {
    if (backend == config::AuthBackend::kInternal) {
      const config::UserDefinition* user = users.table->find_user(claim.user);
      if (claim.password && has_slow_hash(user)) {
        const auto known =
            users.services->passwords.remembered(*user, *claim.password, claim.requester.host);
        if (known != false) return !known.has_value();
      } else if (user != nullptr && as_own_user(users, claim).identity) {
        return false;
      }
    } else if (backend == config::AuthBackend::kLdap && is_for_directory(users, claim)) {
      const std::optional<Login> known = remembered_directory_login(users, claim);
      if (!known || known->identity) return !known;
    } else if ((backend == config::AuthBackend::kHttp && users.service) ||
               (backend == config::AuthBackend::kOAuth2 && users.issuer &&
                Token::resembles(claim.password.value_or("")))) {
      return true;
    }
  }
  // A refusal takes as long as a slow hash.
  return true;
}

std::vector<std::string> tags_of(const Users& users, const Identity& user) {
  if (user.source == Identity::Source::kLdap)
    return users.directory ? directory_tags(users, user) : std::vector<std::string>();
  if (user.source != Identity::Source::kOwn) return user.tags;
  const config::UserDefinition* own = users.table->find_user(user.name);
  return own == nullptr ? std::vector<std::string>() : own->tags;
}

std::shared_ptr<const config::Rights> rights_of(const Users& users, const Identity& user,
                                                const std::string& vhost,
                                                const std::string& client_id) {
  if (!users.admits(user.source) || !users.has_backend(user.source)) return nullptr;
  const bool is_own = users.has_own_permissions(user);
  if (is_own || user.source == Identity::Source::kLdap) {
    const std::shared_ptr<const config::Rights> of_user =
        is_own ? users.table->find(user.name, vhost)
               : directory_rights(users, user, vhost, client_id);
    const auto of_client = of_user && !client_id.empty() ? of_user->for_client(client_id) : nullptr;
    return of_client ? of_client : of_user;
  }
  if (user.source == Identity::Source::kService)
    return service_rights(users.service, user, vhost, client_id);
  const auto rights = std::make_shared<ScopeRights>(user.scopes, vhost, client_id);
  return rights->empty() ? nullptr : rights;
}

bool may_enter(const config::Rights* rights, const Peer& peer) {
  const auto* of_service = dynamic_cast<const ServiceRights*>(rights);
  return of_service != nullptr ? of_service->allows_vhost(peer.host) : rights != nullptr;
}

}  // namespace leveret::server
