#include "server/management/api/clients/login_page.h"

#include <string>
#include <tuple>
#include <vector>

#include "protocol/base/crypto.h"
#include "server/core/auth/login_policy.h"
#include "server/core/auth/token_issuer.h"
#include "server/management/api/endpoints.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

void log_refused_sign_on(const HttpRequest& request, const std::string& reason) {
  log_of(LogArea::kAuth).warn("sign-on from {} refused: {}", request.peer.host, reason);
}

// The broker makes the PKCE verifier, because browsers offer no hash function to a page that is
// served without TLS.
std::string sign_on_offer(SignOn& sign_on, std::int64_t session_timeout_ms) {
  const config::SignOnSettings& settings = sign_on.settings();
  const std::string verifier = random_text(43);
  return json_object([&](JsonWriter& out) {
    if (!settings.portal_url.empty()) {
      out.field("portal", settings.portal_url);
      return;
    }
    try {
      out.field("address", sign_on.authorization_address(verifier));
    } catch (const std::runtime_error& error) {
      log_of(LogArea::kAuth).warn("single sign-on is unavailable: {}", error.what());
      out.field("unavailable", true);
      return;
    }
    out.field("code_verifier", verifier).field("state", random_text(43));
    out.field("redirect_path",
              config::SignOnSettings::kRedirectPaths.at(settings.uses_rabbitmq_redirect ? 1 : 0));
    out.field("session_timeout_ms", session_timeout_ms);
  });
}

// Any other page could log the user in as somebody else.
bool comes_from_portal(const HttpRequest& request, const std::string& portal_url) {
  const auto origin_of = [](const Url& url) {
    const int usual_port = url.scheme == "https" ? 443 : 80;
    return std::tuple(url.scheme, lower_case(url.host), url.port == 0 ? usual_port : url.port);
  };
  if (!request.headers.contains("origin")) return true;
  const std::optional<Url> origin = parse_url(request.header("origin"));
  return origin && origin_of(*origin) == origin_of(parse_url(portal_url).value());
}

}  // namespace

bool is_portal_login(const HttpRequest& request) {
  return request.method == "POST" && request.path == std::vector<std::string>{"login"};
}

HttpResponse login_failed(const HttpRequest& request) {
  HttpResponse response = error_response({401, "not_authorized", "Login failed"});
  // The management UI gets no challenge, because the browser would open its own login dialog.
  if (!request.headers.contains("x-requested-with"))
    response.headers["www-authenticate"] = "Basic realm=\"RabbitMQ Management\"";
  return response;
}

HttpResponse refuse_login(const HttpRequest& request, const HttpLogins::Result& login) {
  if (login.busy.empty()) return login_failed(request);
  HttpResponse response =
      error_response({429, "too_many_requests",
                      "The login was not checked: " + login.busy + ". Try again in a second."});
  response.headers["retry-after"] = "1";
  return response;
}

void log_missing_tag(const Call& call) {
  if (call.has(Role::kManagement)) return;
  log_of(LogArea::kAuth)
      .warn(
          "HTTP login from {} refused: user '{}' has none of the tags management, policymaker, "
          "monitoring and administrator{}",
          call.request.peer.host, call.user.name,
          describe_grants(*call.node.users.get(), call.user, "tag:management"));
}

HttpResponse LoginPage::answer(const HttpRequest& request) {
  const std::shared_ptr<TokenIssuer> issuer = management_.node.users.get()->issuer;
  SignOn* sign_on = issuer ? issuer->sign_on() : nullptr;
  if (request.method == "DELETE") return log_out(request, sign_on);
  if (request.method == "GET") {
    const std::int64_t timeout_ms = management_.node.settings.get()->management.session_timeout_ms;
    return HttpResponse(200, sign_on != nullptr ? sign_on_offer(*sign_on, timeout_ms) : "{}");
  }
  const Query form = parse_query(request.body).value_or(Query());
  if (sign_on != nullptr && form.contains("code"))
    return sign_on_with_code(request, *sign_on, form);
  return log_in(request, {value_or(form, "username"), value_or(form, "password")});
}

HttpResponse LoginPage::log_out(const HttpRequest& request, SignOn* sign_on) {
  const HttpLogins::ClosedSession closed = logins_.close_session(request);
  // A portal that is a proxy adds its token to each request, so there is no session.
  const bool has_signed_on =
      sign_on != nullptr && (closed.has_signed_on || (!sign_on->settings().portal_url.empty() &&
                                                      request.headers.contains("authorization")));
  const std::string address = has_signed_on ? sign_on->logout_address(closed.id_token) : "";
  HttpResponse response;
  if (!address.empty())
    response = HttpResponse(
        200, json_object([&](JsonWriter& out) {
          out.field("address", address).field("returns", sign_on->returns_after_logout());
        }));
  response.headers["set-cookie"] = closed.cookie;
  return response;
}

HttpResponse LoginPage::sign_on_with_code(const HttpRequest& request, SignOn& sign_on,
                                          const Query& form) {
  constexpr std::size_t kErrorMax = 300;
  SignOn::Grant grant;
  if (form.contains("error")) {
    grant.error =
        "the browser reports the provider's error " + value_or(form, "error").substr(0, kErrorMax);
  } else {
    grant = sign_on.redeem(form);
  }
  if (grant.error.empty() && !Token::resembles(grant.access_token)) {
    grant.error =
        "the provider's access token is not a JSON Web Token. Some providers need a parameter such "
        "as audience or resource in sign_on.authorization_params";
  }
  if (grant.error.empty()) return log_in(request, {"", grant.access_token}, grant);
  log_refused_sign_on(request, grant.error);
  HttpResponse response = login_failed(request);
  response.delay_ms = management_.node.users.get()->services->attempts.note(
      LoginAttempts::Protocol::kHttp, request.peer.host, "", /*succeeded=*/false);
  return response;
}

HttpResponse LoginPage::accept_portal(const HttpRequest& request) {
  const std::shared_ptr<TokenIssuer> issuer = management_.node.users.get()->issuer;
  const SignOn* sign_on = issuer ? issuer->sign_on() : nullptr;
  if (sign_on == nullptr || sign_on->settings().portal_url.empty())
    return error_response(ApiError::not_found());
  if (!comes_from_portal(request, sign_on->settings().portal_url)) {
    log_refused_sign_on(request, "the page " + request.header("origin").substr(0, UINT8_MAX) +
                                     " is not the portal " + sign_on->settings().portal_url);
    return error_response({403, "forbidden", "the request does not come from the portal"});
  }
  const SignOn::Grant grant{value_or(parse_query(request.body).value_or(Query()), "access_token")};
  HttpResponse response = log_in(request, {"", grant.access_token}, grant);
  response.headers.erase("www-authenticate");
  response.headers["cache-control"] = "no-store";
  if (response.status != 200) return response;
  response.status = 303;
  response.headers["location"] = "./";
  return response;
}

HttpResponse LoginPage::log_in(const HttpRequest& request, const Claim& claim,
                               const SignOn::Grant& grant) {
  const HttpLogins::Result login = logins_.check(request, claim);
  HttpResponse response = refuse_login(request, login);
  if (login.user) {
    Call call(management_, request, *login.user);
    log_missing_tag(call);
    response = run_endpoint(call, find_endpoints({"api", "whoami"}).at("GET"));
    if (response.status == 200)
      response.headers["set-cookie"] = logins_.open_session(request, login, grant);
  }
  response.delay_ms = login.delay_ms;
  return response;
}

}  // namespace leveret::server
