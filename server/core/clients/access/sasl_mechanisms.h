#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/auth/login.h"

// Which SASL mechanisms a client of AMQP 1.0 may use, and whom they log in. Call both functions on
// the connection's loop, after its first bytes were read: only then is its Peer complete.
namespace leveret::server {

class Connection;

// Never empty, because a client could not decode an empty offer. The names are static.
std::vector<std::string_view> offered_mechanisms(const Connection& connection);

struct SaslClaim {
  std::optional<Claim> claim = {};  // for authenticate(); empty: the login is refused
  std::string reason = {};          // of a refusal, for the log only
};

// Both arguments are the client's, unchecked.
SaslClaim sasl_claim(const Connection& connection, std::string_view mechanism,
                     std::string_view response);

}  // namespace leveret::server
