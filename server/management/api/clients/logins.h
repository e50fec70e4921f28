#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "protocol/base/mutex.h"
#include "server/management/statistics/broker_context.h"
#include "server/runtime/http/message.h"

namespace leveret::server {

// Authenticates HTTP requests by Basic authorization, a Bearer token or a session cookie. Any
// thread that may block.
class HttpLogins {
 public:
  struct Result {
    std::optional<Identity> user = {};
    std::int64_t delay_ms = 0;  // how long to delay the response; see LoginAttempts
    std::string busy = {};      // not empty: the credential was not checked, for this reason
    // For open_session(): what check() has accepted, and the state of its back end at that time.
    Claim claim = {};
    std::string backend_state = {};
  };

  explicit HttpLogins(BrokerContext& node) : node_(node) {}

  Result identify(const HttpRequest& request);
  Result check(const HttpRequest& request, const Claim& claim);
  // Both functions return the value of a Set-Cookie header. A session ends after
  // management.session_timeout, and when its login would no longer succeed. The login is checked
  // again once a minute, and when the password or the back end has changed.
  // REQUIRES: `login` is a successful result of check().
  std::string open_session(const HttpRequest& request, const Result& login);
  std::string close_session(const HttpRequest& request);

 private:
  struct Session {
    Identity user;
    std::string claimed_name;
    // The password or token, encrypted with a key that only the cookie gives.
    std::string sealed_secret;
    std::string backend_state;
    MonotonicMs checked_at = 0;
    std::int64_t ends_at_s = 0;

    std::size_t bytes() const;
  };

  Result resume_session(const HttpRequest& request);
  // Ends sessions until another one of this size fits.
  void make_room(std::size_t bytes) LV_REQUIRES(mutex_);
  void end_session(const std::string& key) LV_REQUIRES(mutex_);

  BrokerContext& node_;
  Mutex mutex_;
  std::map<std::string, Session> sessions_ LV_GUARDED_BY(mutex_);  // by the hash of the cookie
  std::size_t bytes_ LV_GUARDED_BY(mutex_) = 0;                    // of sessions_
};

}  // namespace leveret::server
