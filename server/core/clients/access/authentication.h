#pragma once

#include <string>

#include "server/core/auth/login_policy.h"
#include "server/core/clients/client_context.h"

// Logins of connections. Slow checks run on a worker, and the connection handles no request
// meanwhile. Both functions are called on the connection's loop, and `then` runs there unless the
// connection ends first.
namespace leveret::server {

// Checks the claim, and applies the delay that follows failed attempts. On success the connection's
// context has the identity. With LoginResult::busy the claim was not checked: the caller should
// close the socket without a refusal, after which many clients would stop reconnecting.
void authenticate(Connection& connection, LoginAttempts::Protocol protocol, Claim claim,
                  Callback<LoginResult> then);

// Replaces the token of a client that has logged in with one. `then` gets false if the new token is
// invalid or belongs to another user.
void replace_token(Connection& connection, const std::string& token, Callback<bool> then);

}  // namespace leveret::server
