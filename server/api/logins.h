#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "protocol/base/mutex.h"
#include "server/http/message.h"
#include "server/stats/node.h"

namespace leveret::server {

// Who sends a request: by Basic authorization, a Bearer token, or the cookie of a login. Any thread
// that may block.
class HttpLogins {
 public:
  struct Verdict {
    std::optional<Identity> user = {};
    std::int64_t delay_ms = 0;  // of the answer; see LoginAttempts
  };

  explicit HttpLogins(Node& node) : node_(node) {}

  Verdict identify(const HttpRequest& request);
  Verdict check(const HttpRequest& request, const Claim& claim);
  // Both return a Set-Cookie. A session ends after management.session_timeout, with its token, and
  // when its user goes or gets another password.
  std::string open_session(const HttpRequest& request, const Identity& user);
  std::string close_session(const HttpRequest& request);

 private:
  struct Session {
    Identity user;
    std::string password_hash;
    std::int64_t ends_at_s = 0;
  };

  std::optional<Identity> resume_session(const HttpRequest& request);

  Node& node_;
  Mutex mutex_;
  std::map<std::string, Session> sessions_ LV_GUARDED_BY(mutex_);  // by the hash of the cookie
};

}  // namespace leveret::server
