#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "protocol/base/mutex.h"
#include "server/core/auth/sign_on.h"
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
  struct ClosedSession {
    std::string cookie;  // the value of a Set-Cookie header
    bool has_signed_on = false;
    std::string id_token = {};
  };

  explicit HttpLogins(BrokerContext& node) : node_(node) {}

  Result identify(const HttpRequest& request);
  Result check(const HttpRequest& request, const Claim& claim);
  // Returns the value of a Set-Cookie header. A session ends after management.session_timeout, and
  // when its login would no longer succeed. The login is checked again once a minute, and when the
  // password or the back end has changed. `grant` is empty unless the login is a single sign-on.
  // Its refresh token renews the session's token before that expires.
  // REQUIRES: `login` is a successful result of check().
  std::string open_session(const HttpRequest& request, const Result& login,
                           const SignOn::Grant& grant);
  ClosedSession close_session(const HttpRequest& request);

 private:
  // Encrypted with a key that only the cookie gives.
  struct Sealed {
    Sealed(const std::string& cookie, const Query& secrets);
    Query open(const std::string& cookie) const;

    std::string nonce;
    std::string bytes;
  };
  struct Session {
    Identity user;
    std::string claimed_name;
    Sealed secrets;
    std::string backend_state;
    MonotonicMs checked_at = 0;
    std::int64_t ends_at_s = 0;
    bool has_signed_on = false;
    bool has_refresh_token = false;
    bool is_renewing = false;
    std::int64_t renew_at_s = 0;  // 0: no renewal is planned

    std::size_t bytes() const;
    void plan_renewal(std::int64_t now_s);
  };

  Result resume_session(const HttpRequest& request);
  // Renews the session's token if that is due. Returns the reason if the token has expired, and the
  // provider cannot be asked now.
  std::string renew_token(const Users& users, const std::string& cookie);
  Result recheck_session(const Users& users, const HttpRequest& request, const Session& session);
  // Ends sessions until another one of this size fits.
  void make_room(std::size_t bytes) LV_REQUIRES(mutex_);
  void end_session(const std::string& key) LV_REQUIRES(mutex_);
  // Null: it has ended.
  Session* find_session(const std::string& cookie) LV_REQUIRES(mutex_);
  std::int64_t now_s() const { return node_.clock().wall_ms() / 1000; }

  BrokerContext& node_;
  WaitLimit renewal_waiters_{64, 16, "too many requests are waiting for a new token", true};
  Mutex mutex_;
  std::condition_variable renewed_;
  std::map<std::string, Session> sessions_ LV_GUARDED_BY(mutex_);  // by the hash of the cookie
  std::size_t bytes_ LV_GUARDED_BY(mutex_) = 0;                    // of sessions_
};

}  // namespace leveret::server
