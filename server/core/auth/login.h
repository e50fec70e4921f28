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

class LdapDirectory;
struct LdapServices;
class TokenIssuer;

// The caches, counters and worker pools that all logins share for the life of the process.
struct LoginServices {
  explicit LoginServices(const Clock& clock);

  const std::shared_ptr<LdapServices> ldap;  // outlasts the workers that wait for it
  PasswordChecks passwords;
  LoginAttempts attempts;
  // Separate pools, so that an outside service that hangs delays only those who depend on it.
  Workers key_workers{"oauth-keys", 2};
  Workers workers{"login", 16};
  Workers service_workers{"auth-service", 32};
  Workers recheck_workers{"auth-recheck", 8};
};

// The users and login rules in force. Each event loop has a copy, which is replaced on a change.
struct Users {
  std::shared_ptr<const config::AccessTable> table;
  std::vector<std::string> loopback_only;
  LoginServices* services = nullptr;
  bool has_slow_hashes = false;
  std::shared_ptr<TokenIssuer> issuer = {};         // null: none
  std::shared_ptr<const AuthService> service = {};  // null: none
  config::LoginMethods methods = {};
  bool logs_in_by_subject = false;  // the complete subject of a certificate is the user name
  std::shared_ptr<LdapDirectory> directory = {};  // null: none

  // Whether the auth backend of `source` is enabled.
  bool admits(Identity::Source source) const;
  // Whether the backend of `source` has its section in the configuration.
  bool has_backend(Identity::Source source) const;
  // Whether the user's permissions are those in `table`.
  bool has_own_permissions(const Identity& user) const;
};

// The credentials that a client presents.
struct Claim {
  std::string user;
  std::optional<std::string> password;  // or a token; empty for a login by certificate
  Requester requester = {};
  Query details = {};         // further parameters for the auth service
  bool is_diagnosis = false;  // the directory is asked, whatever the cache says
};

struct Login {
  std::optional<Identity> identity = {};  // empty: refused
  std::string reason = {};  // of a refusal; only for the log, because it reveals which users exist
  bool is_unanswered =
      false;  // refused, but the auth service or the directory might have accepted it
  std::shared_ptr<LdapUser> ldap_user =
      {};  // whom the directory has accepted, also after a refusal
};

// Tries the backends in their configured order. An unknown user takes as long as a wrong password.
// A certificate's subject is tried in OpenSSL's format, and then in RabbitMQ's. May block. Throws
// LoginBusy.
Login log_in(const Users& users, const Claim& claim, const Peer& peer);
// Whether log_in() may block for this claim. If not, an event loop may call it.
bool login_blocks(const Users& users, const Claim& claim);

// The user's tags as of now. They may have changed since the login.
std::vector<std::string> tags_of(const Users& users, const Identity& user);
// Returns the user's permissions in a vhost, or null if there are none. If may_ask() is true of the
// result, its checks throw PermissionUnknown. `client_id` is that of MQTT.
std::shared_ptr<const config::Rights> rights_of(const Users& users, const Identity& user,
                                                const std::string& vhost,
                                                const std::string& client_id = "");
// Whether a client may open the vhost for which rights_of() gave `rights`. Throws
// PermissionUnknown.
bool may_enter(const config::Rights* rights, const Peer& peer);

}  // namespace leveret::server
