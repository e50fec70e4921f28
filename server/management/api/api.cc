#include "server/management/api/api.h"

#include <cstddef>
#include <map>
#include <stdexcept>
#include <variant>

#include <boost/algorithm/string/predicate.hpp>

#include "config/model/password.h"
#include "protocol/base/base64.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// Browsers send the origin of a request, whatever its content type. Other programs send none.
bool is_cross_origin(const HttpRequest& request) {
  const std::string site = request.header("sec-fetch-site");
  if (!site.empty()) return site != "same-origin" && site != "none";
  // A page of another origin cannot send this header, because no preflight allows it. So the header
  // proves the same origin even if a proxy has changed Host.
  if (request.headers.contains("x-requested-with")) return false;
  const std::string origin = request.header("origin");
  return !origin.empty() && origin != "http://" + request.header("host") &&
         origin != "https://" + request.header("host");
}

bool accepts_json(const HttpRequest& request) {
  const std::vector<std::string> types = split_words(request.header("accept"), ",; ");
  return types.empty() || has_word(types, "*/*") || has_word(types, "application/*") ||
         has_word(types, "application/json");
}

HttpResponse allowed_methods(int status, const std::map<std::string, Match>& matches) {
  HttpResponse response(status);
  std::string& allow = response.headers["allow"];
  allow = matches.contains("GET") ? "HEAD, OPTIONS" : "OPTIONS";
  for (const auto& [method, match] : matches) allow.append(", ").append(method);
  return response;
}

// The endpoint for the request, or the answer if there is none.
std::variant<HttpResponse, Match> route_request(const HttpRequest& request) {
  std::map<std::string, Match> matches = find_endpoints(request.path);
  if (matches.empty()) return error_response(ApiError::not_found());
  const auto match = matches.find(request.method == "HEAD" ? "GET" : request.method);
  if (match == matches.end())
    return allowed_methods(request.method == "OPTIONS" ? 200 : 405, matches);
  if (!accepts_json(request)) return HttpResponse(406);
  return std::move(match->second);
}

// Returns false if the login needs neither a slow password hash nor another server.
bool login_may_wait(const Users& users, const HttpRequest& request) {
  const std::string authorization = request.header("authorization");
  const auto [scheme, secret] = split_at(authorization, ' ');
  if (!boost::iequals(scheme, "basic"))
    return !authorization.empty() || request.headers.contains("cookie");
  const std::string pair = decode_base64(secret).value_or("");
  const auto [name, password] = split_at(pair, ':');
  return login_blocks(users, {std::string(name), std::string(password), {request.peer.host}});
}

// Reads the user's tags again, because the request may have waited for its body or for a worker
// since its login. Returns false if the user was deleted or the token has expired.
bool update_user(const BrokerContext& node, Identity& user) {
  if (user.expires_at_s != 0 && user.expires_at_s <= node.clock().wall_ms() / 1000) return false;
  const auto users = node.users.get();
  user.tags = tags_of(*users, user);
  return !users->has_own_permissions(user) || users->table->find_user(user.name) != nullptr;
}

void audit(Call& call, int status) {
  // Only these fields are logged, because any other field may contain a secret.
  static const JsonColumns kShown = JsonColumns::parse(
      "tags,configure,write,read,exchange,pattern,definition,priority,apply-to,type,durable,"
      "arguments,rule,routing_key,destination,count,ackmode,dry_run,allow_loss");
  constexpr std::size_t kBodyMax = 4096;
  JsonWriter fields(&kShown);
  try {
    if (!call.request.body.empty() && call.request.body.size() <= kBodyMax)
      fields.value(call.body().all());
  } catch (const std::invalid_argument&) {
    fields.value("not JSON");
  }
  std::string from =
      call.user.source == Identity::Source::kLocal ? "the local socket" : call.request.peer.host;
  // A proxy adds its client at the end. The address is not verified, so the peer is logged, too.
  const auto relayed = split_words(call.request.header("x-forwarded-for"), ", ");
  if (!relayed.empty() && relayed.back().size() < 64 &&
      relayed.back().find_first_not_of("0123456789abcdefABCDEF.:[]") == std::string::npos)
    from += " (forwarded for " + relayed.back() + ")";
  const std::string shown = fields.take();
  log_of(LogArea::kAudit)
      .info("audit: user '{}' from {}: {} {}{}{}: {}", call.user.name, from, call.request.method,
            split_at(call.request.target, '?').first, shown.empty() ? "" : " ", shown, status);
}

}  // namespace

HttpPlan Api::plan(const HttpRequest& request) {
  if (is_portal_login(request)) {
    return HttpTask{&lanes_.slow_logins, "form " + request.peer.host, kHttpSmallBody,
                    [this](const HttpRequest& whole) { return login_page_.accept_portal(whole); }};
  }
  if (request.method != "GET" && request.method != "HEAD" && !is_origin_allowed(request) &&
      is_cross_origin(request)) {
    return error_response({403, "forbidden",
                           "the request comes from a page that management.allowed_origins does not "
                           "name; with \"*\", a POST needs Content-Type: application/json"});
  }
  if (request.path == std::vector<std::string>{"api", "login"} &&
      has_word(kLoginMethods, request.method)) {
    return HttpTask{&lanes_.slow_logins, "form " + request.peer.host, kHttpSmallBody,
                    [this](const HttpRequest& whole) {
                      return with_api_headers(whole, login_page_.answer(whole));
                    }};
  }
  auto routed = route_request(request);
  if (auto* refusal = std::get_if<HttpResponse>(&routed))
    return with_api_headers(request, std::move(*refusal));
  const Match& match = std::get<Match>(routed);
  if (match.endpoint->role == Role::kAnyone)
    return task_of(match, {Identity()}, "host " + request.peer.host);
  return login_check(request, match);
}

HttpCheck Api::login_check(const HttpRequest& request, const Match& match) {
  const bool waits = login_may_wait(*management_.node.users.get(), request);
  // A flood of passwords must leave room for tokens and cookies that come through the same proxy.
  const std::string authorization = request.header("authorization");
  const std::string kind = authorization.empty()                          ? "cookie "
                           : boost::istarts_with(authorization, "bearer") ? "token "
                                                                          : "password ";
  return {waits ? &lanes_.slow_logins : &lanes_.quick_logins, kind + request.peer.host,
          [this, match](const HttpRequest& head) -> HttpDecision {
            const HttpLogins::Result login_result = logins_.identify(head);
            if (login_result.user)
              return task_of(match, login_result, "user " + login_result.user->name);
            HttpResponse response = refuse_login(head, login_result);
            response.delay_ms = login_result.delay_ms;
            return with_api_headers(head, std::move(response));
          }};
}

HttpTask Api::task_of(const Match& match, const HttpLogins::Result& login, std::string owner) {
  return {&lanes_.of(match), std::move(owner), body_max_of(*match.endpoint),
          [this, match, user = login.user.value(),
           delay_ms = login.delay_ms](const HttpRequest& request) {
            HttpResponse response = with_api_headers(request, answer(request, match, user));
            response.delay_ms = delay_ms;
            return response;
          }};
}

bool Api::is_origin_allowed(const HttpRequest& request) const {
  const std::string origin = request.header("origin");
  if (origin.empty()) return false;
  if (has_word(allowed_origins_, origin)) return true;
  // Any other POST needs no preflight, and the browser would add the cookie or password that it has
  // stored for the management UI. After a preflight it does not, because none allows credentials.
  return has_word(allowed_origins_, "*") &&
         (request.method != "POST" ||
          boost::istarts_with(request.header("content-type"), "application/json"));
}

HttpResponse Api::with_api_headers(const HttpRequest& request, HttpResponse response) const {
  response.headers["cache-control"] = "no-cache, no-store";
  response.headers["vary"] = "accept, accept-encoding, origin";
  if (is_origin_allowed(request)) {
    response.headers["access-control-allow-origin"] = request.header("origin");
    response.headers["access-control-allow-methods"] = "GET, PUT, POST, DELETE";
    response.headers["access-control-allow-headers"] = "authorization, content-type, x-reason";
  }
  return response;
}

std::optional<HttpResponse> refuse_without_key(const HttpRequest& request, const std::string& key) {
  if (config::same_secret(request.header("authorization"), "Bearer " + key)) return std::nullopt;
  return login_failed(request);
}

HttpResponse Api::answer_locally(const HttpRequest& request) {
  auto routed = route_request(request);
  if (auto* refusal = std::get_if<HttpResponse>(&routed)) return std::move(*refusal);
  return answer(request, std::get<Match>(routed), Identity::local("leveretctl"));
}

HttpResponse Api::answer(const HttpRequest& request, const Match& match, Identity user) {
  const Endpoint& endpoint = *match.endpoint;
  if (endpoint.role != Role::kAnyone && !update_user(management_.node, user))
    return login_failed(request);
  if (!management_.node.serving && !endpoint.pattern.starts_with("process"))
    return error_response({503, "stopped", "the application is stopped; start it with start_app"});
  Call call(management_, request, std::move(user));
  if (endpoint.role != Role::kAnyone) log_missing_tag(call);
  HttpResponse response = run_endpoint(call, match);
  if (endpoint.method != "GET" && !endpoint.is_read_only) audit(call, response.status);
  return response;
}

}  // namespace leveret::server
