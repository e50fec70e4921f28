#include "server/api/api.h"

#include <cstddef>
#include <map>
#include <stdexcept>

#include "config/base64.h"
#include "config/password.h"
#include "server/auth/token_issuer.h"
#include "server/process/log_area.h"

namespace leveret::server {
namespace {

// Browsers say where a request comes from, whatever its content type; other programs say nothing.
bool is_from_foreign_page(const HttpRequest& request) {
  const std::string site = request.header("sec-fetch-site");
  if (!site.empty()) return site != "same-origin" && site != "none";
  const std::string origin = request.header("origin");
  return !origin.empty() && origin != "http://" + request.header("host") &&
         origin != "https://" + request.header("host");
}

bool accepts_json(const HttpRequest& request) {
  const std::vector<std::string> types = config::split_words(request.header("accept"), ",; ");
  return types.empty() || config::has_word(types, "*/*") ||
         config::has_word(types, "application/*") || config::has_word(types, "application/json");
}

HttpResponse login_failed(const HttpRequest& request) {
  HttpResponse response = error_response({401, "not_authorized", "Login failed"});
  // The challenge would have a browser put its own dialog over a page's form.
  if (!request.headers.contains("x-requested-with"))
    response.headers["www-authenticate"] = "Basic realm=\"RabbitMQ Management\"";
  return response;
}

HttpResponse refuse_login(const HttpRequest& request, const HttpLogins::Verdict& verdict) {
  if (verdict.busy.empty()) return login_failed(request);
  HttpResponse response =
      error_response({429, "too_many_requests",
                      "The login was not checked: " + verdict.busy + ". Try again in a second."});
  response.headers["retry-after"] = "1";
  return response;
}

HttpResponse allowed_methods(int status, const std::map<std::string, Match>& matches) {
  HttpResponse response(status);
  std::string& allow = response.headers["allow"] =
      matches.contains("GET") ? "HEAD, OPTIONS" : "OPTIONS";
  for (const auto& [method, match] : matches) allow.append(", ").append(method);
  return response;
}

// A page that is not served over TLS has no means to hash, so the verifier is made here.
std::string sign_on_offer(const TokenIssuer& issuer) {
  const auto secret = [] { return config::encode_base64url(config::random_bytes(32)); };
  return json_object([&, verifier = secret()](JsonWriter& out) {
    out.field("address", issuer.sign_on_address(verifier))
        .field("code_verifier", verifier)
        .field("state", secret());
  });
}

void audit(Call& call, int status) {
  // No other field is known to be free of secrets.
  static const JsonColumns kShown = JsonColumns::parse(
      "tags,configure,write,read,exchange,pattern,definition,priority,apply-to,type,durable,"
      "arguments,routing_key,destination,count,ackmode,dry_run");
  constexpr std::size_t kBodyMax = 4096;
  JsonWriter fields(&kShown);
  try {
    if (!call.request.body.empty() && call.request.body.size() <= kBodyMax)
      fields.value(call.body().all());
  } catch (const std::invalid_argument&) {
    fields.value("not JSON");
  }
  const std::string from =
      call.user.source == Identity::Source::kLocal ? "the local socket" : call.request.peer.host;
  const std::string shown = fields.take();
  log_of(LogArea::kAudit)
      .info("audit: user '{}' from {}: {} {}{}{}: {}", call.user.name, from, call.request.method,
            config::split_at(call.request.target, '?').first, shown.empty() ? "" : " ", shown,
            status);
}

}  // namespace

HttpResponse Api::answer(const HttpRequest& request) {
  const std::string origin = request.header("origin");
  const bool invited = config::has_word(allowed_origins_, origin);
  if (request.method != "GET" && request.method != "HEAD" && !invited &&
      is_from_foreign_page(request)) {
    return error_response(
        {403, "forbidden",
         "the request comes from a page that management.allowed_origins does not name"});
  }
  const bool is_login = request.path == std::vector<std::string>{"api", "login"} &&
                        config::has_word(std::array{"GET", "POST", "DELETE"}, request.method);
  HttpResponse response = is_login ? log_in_or_out(request) : dispatch(request, std::nullopt);
  response.headers["cache-control"] = "no-cache, no-store";
  response.headers["vary"] = "accept, accept-encoding, origin";
  if (invited) {
    response.headers["access-control-allow-origin"] = origin;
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
  return dispatch(request, Identity::local("leveretctl"));
}

HttpResponse Api::dispatch(const HttpRequest& request, const std::optional<Identity>& user) {
  const std::map<std::string, Match> matches = find_endpoints(request.path);
  if (matches.empty()) return error_response(ApiError::not_found());
  const auto match = matches.find(request.method == "HEAD" ? "GET" : request.method);
  if (match == matches.end())
    return allowed_methods(request.method == "OPTIONS" ? 200 : 405, matches);
  if (!accepts_json(request)) return HttpResponse(406);
  const Endpoint& endpoint = *match->second.endpoint;
  const HttpLogins::Verdict verdict = user ? HttpLogins::Verdict{user} : logins_.identify(request);
  HttpResponse response;
  if (!verdict.user) {
    response = refuse_login(request, verdict);
  } else if (!management_.node.serving && !endpoint.pattern.starts_with("process")) {
    response =
        error_response({503, "stopped", "the application is stopped; start it with start_app"});
  } else {
    Call call(management_, request, *verdict.user);
    response = run_endpoint(call, match->second);
    if (endpoint.method != "GET" && endpoint.method != "ASK") audit(call, response.status);
  }
  response.delay_ms = verdict.delay_ms;
  return response;
}

HttpResponse Api::log_in_or_out(const HttpRequest& request) {
  constexpr std::size_t kFormMax = 80 * 1024;
  HttpResponse response;
  if (request.method == "DELETE") {
    response.headers["set-cookie"] = logins_.close_session(request);
    return response;
  }
  const std::shared_ptr<TokenIssuer> issuer = management_.node.users.get()->issuer;
  const bool signs_on = issuer && issuer->offers_sign_on();
  if (request.method == "GET") return HttpResponse(200, signs_on ? sign_on_offer(*issuer) : "{}");
  const config::Query form =
      config::parse_query(request.body.substr(0, kFormMax)).value_or(config::Query());
  const HttpLogins::Verdict verdict = logins_.check(
      request, {config::value_or(form, "username"), signs_on && form.contains("code")
                                                        ? issuer->token_for(form)
                                                        : config::value_or(form, "password")});
  response = refuse_login(request, verdict);
  if (verdict.user) {
    Call call(management_, request, *verdict.user);
    response = run_endpoint(call, find_endpoints({"api", "whoami"}).at("GET"));
    if (response.status == 200)
      response.headers["set-cookie"] = logins_.open_session(request, verdict);
  }
  response.delay_ms = verdict.delay_ms;
  return response;
}

}  // namespace leveret::server
