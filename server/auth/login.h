#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "config/access.h"

namespace leveret::server {

// Who may log in, and from where. Each loop has a copy as one of its parts, replaced on a reload.
struct Users {
  std::shared_ptr<const config::AccessTable> table;
  std::vector<std::string> loopback_only;
};

struct Login {
  enum class Outcome : std::uint8_t { kAccepted, kRefused, kUnknownMechanism, kMalformed };

  Outcome outcome = Outcome::kRefused;
  std::string user = {};  // if accepted
  // Why not. That of kRefused is for the log alone, since it tells which users exist.
  std::string reason = {};
};

// Checks a SASL response. An unknown user takes as long as a wrong password.
Login log_in(const Users& users, const std::string& mechanism, std::string_view response,
             bool from_loopback);

}  // namespace leveret::server
