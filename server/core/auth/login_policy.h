#pragma once

#include <compare>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "server/core/auth/login.h"

// What AMQP connections and sessions of the management UI share: how a login is scheduled, and when
// it has to be checked again.

namespace leveret::server {

// How long an answer of the auth service is used, and a session of the management UI is trusted.
inline constexpr MonotonicMs kRecheckIntervalMs = 60'000;

// The delay before a login that could not be checked is refused. Without it, a client that retries
// in a loop would take the CPU time that the hashes of valid logins need.
inline constexpr MonotonicMs kBusyDelayMs = 100;

struct LoginResult : Login {
  bool busy = false;       // the credential was not checked; see LoginBusy
  bool may_retry = false;  // with `busy`
};

// As log_in(), but LoginBusy becomes a result.
LoginResult try_log_in(const Users& users, const Claim& claim, const Peer& peer);

// Whether only the auth service can accept the claim.
bool is_for_service(const Users& users, const Claim& claim);

// Returns a number that changes when a reload changes the backend of `source`. It is 0 if that
// backend is not configured, and for the broker's own users.
std::uint64_t backend_generation(const Users& users, Identity::Source source);

// Returns the reason to disconnect a user who has logged in, or an empty text if there is none.
std::string why_login_ended(const Users& users, const Identity& user, bool from_loopback);

// For the log of a refusal: what the user's back end has said, and where to look. It is empty, or
// begins with a semicolon. `wanted` is the scope that was missing, without its prefix.
std::string describe_grants(const Users& users, const Identity& user, const std::string& wanted);

// A queue that a client consumes from.
struct ConsumedQueue {
  std::string name;
  // If the exchange is not empty, the client also needs the topic permission for this binding key.
  std::string topic_exchange = {};
  std::string topic_key = {};

  // May throw PermissionUnknown.
  bool is_readable(const config::Rights& rights) const;
  auto operator<=>(const ConsumedQueue&) const = default;
};

// Returns the sorted names of those `queues` that the user may no longer read. Blocks while the
// auth service is asked. It stops at the first request without an answer, so that an outage cancels
// no consumer.
std::vector<std::string> unreadable_queues(const config::Rights* rights, const Peer& peer,
                                           const std::set<ConsumedQueue>& queues);

}  // namespace leveret::server
