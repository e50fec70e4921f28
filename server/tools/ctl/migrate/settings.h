#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include "config/model/pattern.h"
#include "protocol/base/url.h"
#include "server/runtime/net/tls_context.h"
#include "server/tools/ctl/invocation.h"

namespace leveret::ctl::migration {

// The command line of `leveretctl migrate`.
struct Settings {
  Url management;                       // with user and password, and a path that lacks "/api"
  std::optional<Url> amqp;              // --amqp-url, with user and password
  server::TlsClientSettings tls;        // for both URLs; the paths are absolute
  std::optional<std::string> vhost;     // empty: all vhosts
  std::optional<config::Pattern> move;  // the queues that need not wait for their readers
  std::size_t parallel = 0;             // shovels that move messages at the same time
  std::chrono::seconds quiet_period{};
  std::chrono::seconds timeout{};  // of a request, and of an outage of either broker
  bool dry_run = false;
  bool force = false;
};

// Asks for the password on the terminal if the command line gives none. Throws Failure, whose text
// never repeats a URL, because a malformed URL may hold a password in any of its parts.
Settings read_settings(const Invocation& call);

}  // namespace leveret::ctl::migration
