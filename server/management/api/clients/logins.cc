#include "server/management/api/clients/logins.h"

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>

#include <boost/algorithm/string/predicate.hpp>

#include "config/model/password.h"
#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "server/core/auth/login_policy.h"
#include "server/core/auth/token_issuer.h"
#include "server/runtime/http/local_client.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// The cookie's name depends on the port, because browsers send a cookie to all ports of a host, and
// one host may run several brokers.
std::string cookie_prefix(const HttpRequest& request) {
  return fmt::format("leveret-{:x}=", std::hash<std::string>()(request.header("host")) & 0xFFFFFF);
}

std::string session_cookie(const HttpRequest& request) {
  for (const std::string& cookie : split_words(request.header("cookie"), ";, ")) {
    if (cookie.starts_with(cookie_prefix(request))) return cookie;
  }
  return "";
}

// Encrypts or decrypts. The broker keeps only another hash of the cookie, so it cannot read the
// secrets between two requests.
std::string cipher_of_session(const std::string& cookie, const std::string& nonce,
                              std::string_view secrets) {
  return config::apply_cipher(sha256(nonce + " secret of " + cookie), secrets);
}

// Returns a value that changes whenever an earlier successful login might now fail.
std::string backend_state_of(const Users& users, const Identity& user) {
  if (user.source != Identity::Source::kOwn)
    return std::to_string(backend_generation(users, user.source));
  const config::UserDefinition* own = users.table->find_user(user.name);
  return own == nullptr ? "" : own->password_hash;
}

Peer effective_peer(const HttpRequest& request) {
  Peer peer = request.peer;
  if (is_browser_with_foreign_host(request, peer)) peer.is_loopback = false;
  return peer;
}

LoginResult log_in_request(const Users& users, const HttpRequest& request, Claim claim) {
  claim.requester = {request.peer.host, [&request] { return request.is_abandoned(); }};
  return try_log_in(users, claim, effective_peer(request));
}

}  // namespace

HttpLogins::Sealed::Sealed(const std::string& cookie, const Query& secrets)
    : nonce(random_bytes(12)), bytes(cipher_of_session(cookie, nonce, encode_query(secrets))) {}

Query HttpLogins::Sealed::open(const std::string& cookie) const {
  return parse_query(cipher_of_session(cookie, nonce, bytes)).value_or(Query());
}

void HttpLogins::Session::plan_renewal(std::int64_t now_s) {
  constexpr std::int64_t kAheadMaxS = 60;
  if (!has_refresh_token || user.expires_at_s == 0 || renew_at_s != 0) return;
  renew_at_s = user.expires_at_s - std::min(kAheadMaxS, (user.expires_at_s - now_s) / 2);
}

std::size_t HttpLogins::Session::bytes() const {
  constexpr std::size_t kFixedBytes = 1024;
  std::size_t size = kFixedBytes + secrets.bytes.size() + user.found_scopes.size();
  for (const std::string& scope : user.scopes) size += sizeof(std::string) + scope.size();
  return size;
}

HttpLogins::Result HttpLogins::check(const HttpRequest& request, const Claim& claim) {
  const auto users = node_.users.get();
  // A token comes without a user's name.
  const bool allowed = claim.user.empty() || node_.settings.get()->management.basic_auth;
  const LoginResult login = allowed ? log_in_request(*users, request, claim)
                                    : LoginResult{{.reason = "management.basic_auth is false"}};
  if (!login.identity)
    log_of(LogArea::kAuth).warn("HTTP login from {} refused: {}", request.peer.host, login.reason);
  const MonotonicMs delay = users->services->attempts.note(
      LoginAttempts::Protocol::kHttp, request.peer.host, claim.user, login.identity.has_value());
  if (login.busy) return {.delay_ms = kBusyDelayMs, .busy = login.reason};
  if (!login.identity) return {.delay_ms = delay};
  return {login.identity, delay, "", claim, backend_state_of(*users, *login.identity)};
}

HttpLogins::Result HttpLogins::identify(const HttpRequest& request) {
  const std::string authorization = request.header("authorization");
  const auto [scheme, secret] = split_at(authorization, ' ');
  if (boost::iequals(scheme, "bearer")) return check(request, {"", std::string(secret)});
  if (!boost::iequals(scheme, "basic")) return resume_session(request);
  const std::string pair = decode_base64(secret).value_or("");
  // Without a colon it may be a bare password, which must not be logged as a name.
  if (pair.find(':') == pair.npos) return {};
  const auto [name, password] = split_at(pair, ':');
  return check(request, {std::string(name), std::string(password)});
}

std::string HttpLogins::open_session(const HttpRequest& request, const Result& login,
                                     const SignOn::Grant& grant) {
  const std::int64_t lifetime_ms = node_.settings.get()->management.session_timeout_ms;
  const std::string cookie = cookie_prefix(request) + random_text(43);
  const Query secrets{{"password", login.claim.password.value_or("")},
                      {"refresh_token", grant.refresh_token},
                      {"id_token", grant.id_token},
                      {"origin", grant.refresh_token.empty() ? "" : request.header("origin")}};
  Session session{.user = login.user.value(),
                  .claimed_name = login.claim.user,
                  .secrets = Sealed(cookie, secrets),
                  .backend_state = login.backend_state,
                  .checked_at = node_.clock().now_ms(),
                  .ends_at_s = (node_.clock().wall_ms() + lifetime_ms) / 1000,
                  .has_signed_on = !grant.access_token.empty(),
                  .has_refresh_token = !grant.refresh_token.empty()};
  session.plan_renewal(now_s());
  if (session.user.expires_at_s != 0 && !session.has_refresh_token)
    session.ends_at_s = std::min(session.ends_at_s, session.user.expires_at_s);
  const Lock lock(mutex_);
  make_room(session.bytes());
  bytes_ += session.bytes();
  sessions_.emplace(sha256(cookie), std::move(session));
  const bool secure = request.peer.tls || request.header("origin").starts_with("https:");
  return cookie + "; Path=/; HttpOnly; SameSite=Strict" + (secure ? "; Secure" : "");
}

HttpLogins::ClosedSession HttpLogins::close_session(const HttpRequest& request) {
  const std::string cookie = session_cookie(request);
  ClosedSession closed{cookie_prefix(request) + "; Path=/; Max-Age=0"};
  const Lock lock(mutex_);
  if (const Session* session = find_session(cookie)) {
    closed.has_signed_on = session->has_signed_on;
    closed.id_token = value_or(session->secrets.open(cookie), "id_token");
  }
  end_session(sha256(cookie));
  return closed;
}

HttpLogins::Session* HttpLogins::find_session(const std::string& cookie) {
  const auto at = sessions_.find(sha256(cookie));
  return at == sessions_.end() ? nullptr : &at->second;
}

void HttpLogins::end_session(const std::string& key) {
  if (const auto ended = sessions_.extract(key)) bytes_ -= ended.mapped().bytes();
}

void HttpLogins::make_room(std::size_t bytes) {
  constexpr std::size_t kSessionBytesMax = std::size_t{16} << 20;
  const std::int64_t now = now_s();
  while (!sessions_.empty() && bytes_ + bytes > kSessionBytesMax) {
    std::unordered_map<std::string_view, std::size_t> of_user;
    for (const auto& [key, session] : sessions_) of_user[session.user.name] += session.bytes();
    // Expired sessions go first, then those of the user who has most. So one user who logs in again
    // and again cannot end the sessions of others.
    const auto urgency = [&](const Session& session) {
      return std::tuple(session.ends_at_s <= now, of_user.at(session.user.name),
                        -session.ends_at_s);
    };
    const auto first = std::max_element(
        sessions_.begin(), sessions_.end(),
        [&](const auto& a, const auto& b) { return urgency(a.second) < urgency(b.second); });
    end_session(std::string(first->first));
  }
}

// A provider may accept each refresh token only once, so only one request of a session asks it.
std::string HttpLogins::renew_token(const Users& users, const std::string& cookie) {
  constexpr std::int64_t kRetryS = 2;
  constexpr const char* kNoAnswer = "the identity provider does not answer";
  SignOn* sign_on = users.issuer ? users.issuer->sign_on() : nullptr;
  Lock lock(mutex_);
  Session* session = find_session(cookie);
  const auto has_expired = [&] { return session->user.expires_at_s <= now_s(); };
  if (session != nullptr && session->is_renewing && has_expired()) {
    const WaitLimit::Place place(renewal_waiters_, session->user.name);
    for (; session != nullptr && session->is_renewing; session = find_session(cookie))
      renewed_.wait(lock.native());
  }
  if (session == nullptr || sign_on == nullptr || session->is_renewing ||
      session->renew_at_s == 0 || session->ends_at_s <= now_s())
    return "";
  if (now_s() < session->renew_at_s) return has_expired() ? kNoAnswer : "";

  session->is_renewing = true;
  Query secrets = session->secrets.open(cookie);
  lock.unlock();
  const SignOn::Grant grant =
      sign_on->renew(value_or(secrets, "refresh_token"), value_or(secrets, "origin"));
  lock.lock();
  renewed_.notify_all();
  session = find_session(cookie);
  if (session == nullptr) return "";
  session->is_renewing = false;
  session->renew_at_s = grant.is_unanswered ? now_s() + kRetryS : 0;
  if (!grant.error.empty()) {
    log_of(LogArea::kAuth)
        .warn("the token of user '{}' was not renewed: {}", session->user.name, grant.error);
    session->has_refresh_token = grant.is_unanswered;
    return grant.is_unanswered && has_expired() ? kNoAnswer : "";
  }
  for (const auto& [name, token] : {std::pair{"password", grant.access_token},
                                    {"refresh_token", grant.refresh_token},
                                    {"id_token", grant.id_token}}) {
    if (!token.empty()) secrets.find(name)->second = token;
  }
  bytes_ -= session->bytes();
  session->secrets = Sealed(cookie, secrets);
  bytes_ += session->bytes();
  // This makes the request check the new token.
  session->backend_state.clear();
  return "";
}

HttpLogins::Result HttpLogins::resume_session(const HttpRequest& request) {
  const auto users = node_.users.get();
  const std::string cookie = session_cookie(request);
  try {
    if (const std::string busy = renew_token(*users, cookie); !busy.empty())
      return {.delay_ms = kBusyDelayMs, .busy = busy};
  } catch (const LoginBusy& busy) {
    return {.delay_ms = kBusyDelayMs, .busy = busy.what()};
  }
  Lock lock(mutex_);
  const Session* session = find_session(cookie);
  if (session == nullptr) return {};
  Identity user = session->user;
  if (session->ends_at_s <= now_s() ||
      (user.source != Identity::Source::kToken && !node_.settings.get()->management.basic_auth) ||
      !why_login_ended(*users, user, request.peer.is_loopback).empty()) {
    end_session(sha256(cookie));
    return {};
  }
  // The directory has a cache of its own.
  if (user.source != Identity::Source::kLdap &&
      backend_state_of(*users, user) == session->backend_state &&
      node_.clock().now_ms() - session->checked_at < kRecheckIntervalMs &&
      (user.expires_at_s == 0 || user.expires_at_s > now_s())) {
    user.tags = tags_of(*users, user);
    return {std::move(user)};
  }
  const Session before = *session;
  lock.unlock();
  return recheck_session(*users, request, before);
}

HttpLogins::Result HttpLogins::recheck_session(const Users& users, const HttpRequest& request,
                                               const Session& session) {
  const std::string cookie = session_cookie(request);
  const Identity& user = session.user;
  const MonotonicMs began_at = node_.clock().now_ms();
  const LoginResult login = log_in_request(
      users, request, {session.claimed_name, value_or(session.secrets.open(cookie), "password")});
  if (login.busy) return {.delay_ms = kBusyDelayMs, .busy = login.reason};
  if (login.is_unanswered && user.source == Identity::Source::kService)
    return {.delay_ms = kBusyDelayMs, .busy = "the auth service does not answer"};
  if (login.is_unanswered && user.source == Identity::Source::kLdap)
    return {.delay_ms = kBusyDelayMs, .busy = "the LDAP directory does not answer"};
  const bool is_valid =
      login.identity && login.identity->name == user.name && login.identity->source == user.source;
  const Lock lock(mutex_);
  Session* current = find_session(cookie);
  if (current == nullptr) return {};
  if (current->secrets.nonce != session.secrets.nonce || current->is_renewing) {
    if (is_valid) return {login.identity};
    return {.delay_ms = kBusyDelayMs, .busy = "its token is being renewed"};
  }
  if (!is_valid) {
    log_of(LogArea::kAuth)
        .warn("the management UI session of user '{}' has ended: {}", user.name,
              login.identity ? "its credential now names another user" : login.reason);
    end_session(sha256(cookie));
    return {};
  }
  bytes_ -= current->bytes();
  current->user = *login.identity;
  current->backend_state = backend_state_of(users, user);
  current->checked_at = began_at;
  current->plan_renewal(now_s());
  bytes_ += current->bytes();
  return {current->user};
}

}  // namespace leveret::server
