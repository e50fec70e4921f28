#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/core/auth/login.h"

// What AMQP connections and sessions of the management UI share: how a login is scheduled, and when
// it has to be checked again.

namespace leveret::server {

// How long an answer of the auth service is used, and a session of the management UI is trusted.
inline constexpr MonotonicMs kRecheckIntervalMs = 60'000;

// The refusal of a login that was not checked waits so long. Otherwise a client that retries in a
// loop would take the CPU time that the hashes of valid logins need.
inline constexpr MonotonicMs kBusyDelayMs = 100;

struct LoginResult : Login {
  bool busy = false;       // the credential was not checked; see LoginBusy
  bool may_retry = false;  // with `busy`
};

// As log_in(), but LoginBusy becomes a result.
LoginResult try_log_in(const Users& users, const Claim& claim, const Peer& peer);

// Whether only the auth service can accept the claim.
bool is_for_service(const Users& users, const Claim& claim);

// Changes when a reload changes the back end of tokens or of the service's users. 0: that back end
// is not configured, or `source` is neither of the two.
std::uint64_t backend_generation(const Users& users, Identity::Source source);

// Why a user who has logged in may not stay connected. Empty: the user may.
std::string why_login_ended(const Users& users, const Identity& user, bool from_loopback);

// Those of `queues` that the user may not read any more. Blocks while the auth service is asked. It
// stops at the first question without an answer, so that an outage cancels no consumer.
std::vector<std::string> unreadable_queues(const Users& users, const Identity& user,
                                           const std::string& vhost, const Peer& peer,
                                           const std::vector<std::string>& queues);

}  // namespace leveret::server
