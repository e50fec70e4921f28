#include "server/api/logins.h"

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <utility>

#include <boost/algorithm/string/predicate.hpp>

#include "config/base64.h"
#include "config/password.h"
#include "server/process/log_area.h"

namespace leveret::server {
namespace {

// Browsers send a cookie to all ports of a host, and people run several brokers on one.
std::string cookie_start(const HttpRequest& request) {
  return fmt::format("leveret-{:x}=", std::hash<std::string>()(request.header("host")) & 0xFFFFFF);
}

std::string session_key(const HttpRequest& request) {
  for (const std::string& cookie : config::split_words(request.header("cookie"), ";, ")) {
    if (cookie.starts_with(cookie_start(request))) return config::sha256(cookie);
  }
  return "";
}

// A foreign page can have its own name point to 127.0.0.1, and then try guest's password.
Peer believed_peer(const HttpRequest& request) {
  Peer peer = request.peer;
  if (!request.headers.contains("origin") && !request.header("user-agent").starts_with("Mozilla/"))
    return peer;
  const std::string host =
      config::parse_url("http://" + request.header("host")).value_or(config::Url()).host;
  peer.is_loopback &= host == "localhost" || host.ends_with(".localhost") ||
                      host == peer.own_host || host == "127.0.0.1" || host == "::1";
  return peer;
}

}  // namespace

HttpLogins::Verdict HttpLogins::check(const HttpRequest& request, const Claim& claim) {
  const auto users = node_.users.get();
  // A token comes without a user's name.
  const bool allowed = claim.user.empty() || node_.settings.get()->management.basic_auth;
  const Login login = allowed ? log_in(*users, claim, believed_peer(request))
                              : Login{.reason = "management.basic_auth is false"};
  if (!login.identity)
    log_of(LogArea::kAuth).warn("HTTP login from {} refused: {}", request.peer.host, login.reason);
  return {login.identity,
          users->desk->attempts.note(LoginAttempts::Protocol::kHttp, request.peer.host, claim.user,
                                     login.identity.has_value())};
}

HttpLogins::Verdict HttpLogins::identify(const HttpRequest& request) {
  const std::string authorization = request.header("authorization");
  const auto [scheme, secret] = config::split_at(authorization, ' ');
  if (boost::iequals(scheme, "bearer")) return check(request, {"", std::string(secret)});
  if (!boost::iequals(scheme, "basic")) return {resume_session(request)};
  const std::string pair = config::decode_base64(secret).value_or("");
  // Without a colon it may be a bare password, which must not be logged as a name.
  if (pair.find(':') == pair.npos) return {};
  const auto [name, password] = config::split_at(pair, ':');
  return check(request, {std::string(name), std::string(password)});
}

std::string HttpLogins::open_session(const HttpRequest& request, const Identity& user) {
  constexpr std::size_t kSessionsMax = 10'000;
  Session session{
      user, "",
      (node_.clock().wall_ms() + node_.settings.get()->management.session_timeout_ms) / 1000};
  if (user.expires_at_s != 0) session.ends_at_s = std::min(session.ends_at_s, user.expires_at_s);
  const auto users = node_.users.get();
  if (const auto* own = users->table->find_user(user.name))
    session.password_hash = own->password_hash;
  const std::string cookie =
      cookie_start(request) + config::encode_base64url(config::random_bytes(32));
  const Lock lock(mutex_);
  if (sessions_.size() >= kSessionsMax) {
    sessions_.erase(std::min_element(
        sessions_.begin(), sessions_.end(),
        [](const auto& a, const auto& b) { return a.second.ends_at_s < b.second.ends_at_s; }));
  }
  sessions_[config::sha256(cookie)] = std::move(session);
  const bool secure = request.peer.tls || request.header("origin").starts_with("https:");
  return cookie + "; Path=/; HttpOnly; SameSite=Strict" + (secure ? "; Secure" : "");
}

std::string HttpLogins::close_session(const HttpRequest& request) {
  const Lock lock(mutex_);
  sessions_.erase(session_key(request));
  return cookie_start(request) + "; Path=/; Max-Age=0";
}

std::optional<Identity> HttpLogins::resume_session(const HttpRequest& request) {
  const auto users = node_.users.get();
  const Lock lock(mutex_);
  const auto at = sessions_.find(session_key(request));
  if (at == sessions_.end() || at->second.ends_at_s <= node_.clock().wall_ms() / 1000)
    return std::nullopt;
  Identity user = at->second.user;
  if (!users->admits(user.source) ||
      (user.source != Identity::Source::kToken && !node_.settings.get()->management.basic_auth))
    return std::nullopt;
  if (!request.peer.is_loopback && config::has_word(users->loopback_only, user.name))
    return std::nullopt;
  if (user.source != Identity::Source::kOwn) return user;
  const config::UserDefinition* own = users->table->find_user(user.name);
  if (own == nullptr || own->password_hash != at->second.password_hash) return std::nullopt;
  user.tags = own->tags;
  return user;
}

}  // namespace leveret::server
