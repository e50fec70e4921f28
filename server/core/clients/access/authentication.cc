#include "server/core/clients/access/authentication.h"

#include <functional>
#include <memory>
#include <utility>

#include "config/model/password.h"
#include "server/core/clients/connection.h"
#include "server/core/clients/connection_events.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// A login that has found no place to wait is tried again after this time. The handshake timeout
// ends these tries.
constexpr MonotonicMs kLoginRetryMs = 250;

void emit_login_event(const Connection& connection, const Claim& claim, const LoginResult& login) {
  using enum LifecycleEvent::Kind;
  emit_event(connection.loop(), login.identity ? kLoginSucceeded : kLoginFailed,
             [&](protocol::FieldTableBuilder& fields) {
               fields.string(
                   "name", login.identity ? login.identity->name : claim.user.substr(0, UINT8_MAX));
               fields.string("connection_name", connection.name());
               add_login_fields(connection, fields);
               if (login.identity) return;
               // The exact reason would reveal which users exist.
               fields.string("error", login.busy || login.is_unanswered
                                          ? "the credentials could not be checked"
                                          : "the credentials were refused");
             });
}

bool password_queue_is_full(const Users& users, const Claim& claim) {
  const config::UserDefinition* user = users.table->find_user(claim.user);
  return user != nullptr && user->hashing_algorithm == config::kPbkdf2 &&
         !users.services->passwords.has_room_for(claim.requester.host) &&
         login_blocks(users, claim);
}

// Thousands of devices may wait. If each of their tries went to a worker and displaced another
// check, the tries would take the CPU time that the hashes need.
void retry_login_later(Connection& connection, const std::shared_ptr<const Claim>& claim,
                       const std::function<void(const Claim&)>& retry) {
  connection.pause_for(kLoginRetryMs, [&connection, claim, retry] {
    if (password_queue_is_full(connection.loop().part<Users>(), *claim))
      return retry_login_later(connection, claim, retry);
    retry(*claim);
  });
}

// `generation`: that of the token backend when the check began.
void conclude_login(Connection& connection, const Claim& claim, const LoginResult& login,
                    std::uint64_t generation, const Callback<LoginResult>& then) {
  if (login.identity && login.identity->source == Identity::Source::kToken) {
    connection.access_monitor().adopt_token(
        *login.identity, std::make_shared<const std::string>(claim.password.value_or("")),
        generation);
  } else if (login.identity) {
    connection.client().set_identity(*login.identity);
  }
  then(login);
}

}  // namespace

void authenticate(Connection& connection, LoginAttempts::Protocol protocol, Claim claim,
                  Callback<LoginResult> then) {
  const Users& users = connection.loop().part<Users>();
  const Peer& peer = connection.peer();
  claim.requester = {peer.host, [alive = connection.weak_from_this()] { return alive.expired(); },
                     Requester::Thread::kLoop};
  const auto checked =
      [&connection, protocol, claim, then = std::move(then), services = users.services,
       generation = backend_generation(users, Identity::Source::kToken)](const LoginResult& login) {
        if (login.may_retry) {
          return retry_login_later(connection, std::make_shared<const Claim>(claim),
                                   [&connection, protocol, then](const Claim& same) {
                                     authenticate(connection, protocol, same, then);
                                   });
        }
        emit_login_event(connection, claim, login);
        MonotonicMs delay = services->attempts.note(protocol, claim.requester.host, claim.user,
                                                    login.identity.has_value());
        if (login.busy) {
          log_of(LogArea::kAuth)
              .warn("connection {}: login not checked: {}", connection.name(), login.reason);
          delay = kBusyDelayMs;
        }
        if (delay == 0) return conclude_login(connection, claim, login, generation, then);
        connection.pause_for(delay, [&connection, claim, login, generation, then] {
          conclude_login(connection, claim, login, generation, then);
        });
      };
  if (!login_blocks(users, claim)) return checked(try_log_in(users, claim, peer));
  const bool for_service = is_for_service(users, claim);
  claim.requester.thread = for_service ? Requester::Thread::kService : Requester::Thread::kShared;
  connection.ask_worker<LoginResult>(
      for_service ? users.services->service_workers : users.services->workers,
      [users, claim, peer] { return try_log_in(users, claim, peer); }, checked);
}

void replace_token(Connection& connection, const std::string& token, Callback<bool> then) {
  const Users& users = connection.loop().part<Users>();
  const auto shared = std::make_shared<const std::string>(token);
  const auto checked = [&connection, shared, then = std::move(then),
                        generation = backend_generation(users, Identity::Source::kToken)](
                           const LoginResult& login) {
    if (login.may_retry) {
      return connection.pause_for(
          kLoginRetryMs, [&connection, shared, then] { replace_token(connection, *shared, then); });
    }
    const Identity& current = connection.client().identity();
    if (!login.identity || login.identity->name != current.name ||
        login.identity->source != current.source) {
      log_of(LogArea::kAuth)
          .error("connection {}: new secret refused: {}", connection.name(),
                 login.identity ? "it is another user's" : login.reason);
      return then(false);
    }
    connection.access_monitor().adopt_token(*login.identity, shared, generation);
    then(true);
  };
  connection.ask_worker<LoginResult>(
      users.services->workers,
      [users, shared, peer = connection.peer()] {
        return try_log_in(users, {"", *shared}, peer);
      },
      checked);
}

}  // namespace leveret::server
