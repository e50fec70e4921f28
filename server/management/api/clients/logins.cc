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
// secret between two requests.
std::string cipher_of_session(const std::string& cookie, std::string_view secret) {
  return config::apply_cipher(sha256("secret of " + cookie), secret);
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

std::size_t HttpLogins::Session::bytes() const {
  constexpr std::size_t kFixedBytes = 1024;
  std::size_t size = kFixedBytes + sealed_secret.size();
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

std::string HttpLogins::open_session(const HttpRequest& request, const Result& login) {
  const std::int64_t lifetime_ms = node_.settings.get()->management.session_timeout_ms;
  const std::string cookie = cookie_prefix(request) + random_text(43);
  Session session{login.user.value(),
                  login.claim.user,
                  cipher_of_session(cookie, login.claim.password.value_or("")),
                  login.backend_state,
                  node_.clock().now_ms(),
                  (node_.clock().wall_ms() + lifetime_ms) / 1000};
  if (session.user.expires_at_s != 0)
    session.ends_at_s = std::min(session.ends_at_s, session.user.expires_at_s);
  const Lock lock(mutex_);
  make_room(session.bytes());
  bytes_ += session.bytes();
  sessions_[sha256(cookie)] = std::move(session);
  const bool secure = request.peer.tls || request.header("origin").starts_with("https:");
  return cookie + "; Path=/; HttpOnly; SameSite=Strict" + (secure ? "; Secure" : "");
}

std::string HttpLogins::close_session(const HttpRequest& request) {
  const Lock lock(mutex_);
  end_session(sha256(session_cookie(request)));
  return cookie_prefix(request) + "; Path=/; Max-Age=0";
}

void HttpLogins::end_session(const std::string& key) {
  if (const auto ended = sessions_.extract(key)) bytes_ -= ended.mapped().bytes();
}

void HttpLogins::make_room(std::size_t bytes) {
  constexpr std::size_t kSessionBytesMax = std::size_t{16} << 20;
  const std::int64_t now_s = node_.clock().wall_ms() / 1000;
  while (!sessions_.empty() && bytes_ + bytes > kSessionBytesMax) {
    std::unordered_map<std::string_view, std::size_t> of_user;
    for (const auto& [key, session] : sessions_) of_user[session.user.name] += session.bytes();
    // Expired sessions go first, then those of the user who has most. So one user who logs in again
    // and again cannot end the sessions of others.
    const auto urgency = [&](const Session& session) {
      return std::tuple(session.ends_at_s <= now_s, of_user.at(session.user.name),
                        -session.ends_at_s);
    };
    const auto first = std::max_element(
        sessions_.begin(), sessions_.end(),
        [&](const auto& a, const auto& b) { return urgency(a.second) < urgency(b.second); });
    end_session(std::string(first->first));
  }
}

HttpLogins::Result HttpLogins::resume_session(const HttpRequest& request) {
  const auto users = node_.users.get();
  const std::string cookie = session_cookie(request);
  const std::string key = sha256(cookie);
  Lock lock(mutex_);
  auto at = sessions_.find(key);
  if (at == sessions_.end()) return {};
  Identity user = at->second.user;
  if (at->second.ends_at_s <= node_.clock().wall_ms() / 1000 ||
      (user.source != Identity::Source::kToken && !node_.settings.get()->management.basic_auth) ||
      !why_login_ended(*users, user, request.peer.is_loopback).empty()) {
    end_session(key);
    return {};
  }
  const std::string state = backend_state_of(*users, user);
  const MonotonicMs now = node_.clock().now_ms();
  if (state == at->second.backend_state && now - at->second.checked_at < kRecheckIntervalMs) {
    if (user.source == Identity::Source::kOwn) user.tags = users->table->find_user(user.name)->tags;
    return {std::move(user)};
  }

  Claim claim{at->second.claimed_name, cipher_of_session(cookie, at->second.sealed_secret)};
  lock.unlock();
  const LoginResult login = log_in_request(*users, request, std::move(claim));
  if (login.busy) return {.delay_ms = kBusyDelayMs, .busy = login.reason};
  if (login.is_unanswered && user.source == Identity::Source::kService)
    return {.delay_ms = kBusyDelayMs, .busy = "the auth service does not answer"};
  const bool is_valid =
      login.identity && login.identity->name == user.name && login.identity->source == user.source;
  if (!is_valid) {
    log_of(LogArea::kAuth)
        .warn("the management UI session of user '{}' has ended: {}", user.name,
              login.identity ? "its credential now names another user" : login.reason);
  }
  lock.lock();
  if (!is_valid) end_session(key);
  at = sessions_.find(key);
  if (at == sessions_.end()) return {};
  Session& session = at->second;
  bytes_ -= session.bytes();
  session.user = *login.identity;
  session.backend_state = state;
  session.checked_at = now;
  bytes_ += session.bytes();
  return {session.user};
}

}  // namespace leveret::server
