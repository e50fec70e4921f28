#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/core/auth/attempts.h"
#include "server/core/auth/auth_service.h"
#include "server/core/auth/password_checks.h"
#include "server/runtime/loop/workers.h"
#include "server/runtime/net/peer.h"

namespace leveret::server {

class TokenIssuer;

// What logins share for the life of the process.
struct LoginDesk {
  explicit LoginDesk(const Clock& clock) : passwords(clock), attempts(clock) {}

  PasswordChecks passwords;
  LoginAttempts attempts;
  // Separate pools, so that an outside service that hangs delays only those who depend on it.
  Workers key_workers{"oauth-keys", 2};
  Workers workers{"login", 16};
  Workers service_workers{"auth-service", 32};
  Workers recheck_workers{"auth-recheck", 8};
};

// Who may log in, and from where. Each loop has a copy as one of its parts, replaced on a change.
struct Users {
  std::shared_ptr<const config::AccessTable> table;
  std::vector<std::string> loopback_only;
  LoginDesk* desk = nullptr;
  bool has_slow_hashes = false;
  std::shared_ptr<TokenIssuer> issuer = {};         // null: none
  std::shared_ptr<const AuthService> service = {};  // null: none
  config::LoginMethods methods = {};
  bool logs_in_by_subject = false;  // a certificate's whole subject is the user's name

  // Whether the back end that such users come from is in use.
  bool admits(Identity::Source source) const;
};

// What a client says about itself.
struct Claim {
  std::string user;
  std::optional<std::string> password;  // or a token. Empty: its certificate proves the user.
  Requester requester = {};
};

struct Login {
  std::optional<Identity> identity = {};  // empty: refused
  std::string reason = {};  // why; for the log alone, since it tells which users exist
};

// Tries the back ends in their configured order. An unknown user takes as long as a wrong password.
// A certificate's subject is tried as OpenSSL spells it, and then as RabbitMQ does. May block, and
// throw LoginBusy.
Login log_in(const Users& users, const Claim& claim, const Peer& peer);
// False: log_in() returns at once, so a loop may call it.
bool login_blocks(const Users& users, const Claim& claim);

// What the user may do in a vhost; null: nothing. Those of a service's user throw RightUnknown.
std::shared_ptr<const config::Rights> rights_of(const Users& users, const Identity& user,
                                                const std::string& vhost);
// `rights`: of rights_of(). Throws RightUnknown.
bool may_enter(const config::Rights* rights, const Peer& peer);

}  // namespace leveret::server
