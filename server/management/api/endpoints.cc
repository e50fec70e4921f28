#include "server/management/api/endpoints.h"

#include <array>
#include <cstddef>
#include <optional>
#include <span>
#include <stdexcept>

#include "protocol/utf8.h"
#include "server/management/api/openapi.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

struct ParsedEndpoint {
  Endpoint endpoint;
  std::vector<std::string> words;
};

const std::vector<ParsedEndpoint>& all_endpoints();

HttpResponse describe_endpoints(Call& call) {
  return call.object([](JsonWriter& out) {
    out.objects("endpoints", all_endpoints(), [&](const ParsedEndpoint& one) {
      const Endpoint& it = one.endpoint;
      out.field("method", it.method).field("path", it.pattern);
      out.field("tag", required_tag(it.role));
    });
  });
}

HttpResponse get_openapi_document(Call&) {
  static const std::string kDocument = [] {
    Endpoints all;
    for (const ParsedEndpoint& one : all_endpoints()) all.push_back(one.endpoint);
    for (const char* method : kLoginMethods) all.push_back({method, "login", Role::kAnyone, {}});
    return openapi_document(all);
  }();
  return HttpResponse(200, kDocument);
}

const std::vector<ParsedEndpoint>& all_endpoints() {
  static const std::vector<ParsedEndpoint> kAll = [] {
    std::vector<ParsedEndpoint> all{{{"GET", "", Role::kManagement, describe_endpoints}, {}}};
    for (const auto table :
         {attention_endpoints,    backup_endpoints,       binding_endpoints,
          browsing_endpoints,     cluster_endpoints,      configuration_endpoints,
          connection_endpoints,   definition_endpoints,   exchange_endpoints,
          federation_endpoints,   health_endpoints,       log_endpoints,
          map_endpoints,          message_endpoints,      node_endpoints,
          parameter_endpoints,    policy_endpoints,       policy_preview_endpoints,
          queue_endpoints,        retained_endpoints,     route_endpoints,
          router_endpoints,       search_endpoints,       batch_endpoints,
          tail_endpoints,         unacked_endpoints,      user_endpoints,
          vhost_endpoints,        mqtt_session_endpoints, discarded_endpoints,
          find_message_endpoints, group_endpoints,        read_error_endpoints}) {
      for (const Endpoint& endpoint : table())
        all.push_back({endpoint, split_words(endpoint.pattern, "/")});
    }
    all.push_back(
        {{"GET", "openapi.json", Role::kManagement, get_openapi_document}, {"openapi.json"}});
    return all;
  }();
  return kAll;
}

std::optional<Match> match_path(const ParsedEndpoint& candidate,
                                std::span<const std::string> path) {
  const std::vector<std::string>& words = candidate.words;
  if (path.size() > words.size() ||
      (path.size() < words.size() && !words[path.size()].ends_with('?')))
    return std::nullopt;
  Match match{&candidate.endpoint, {}};
  for (std::size_t i = 0; i < path.size(); ++i) {
    if (words[i].starts_with(':')) {
      match.parts.emplace(split_at(words[i], '?').first.substr(1), path[i]);
    } else if (words[i] != path[i]) {
      return std::nullopt;
    }
  }
  return match;
}

void check_access(Call& call, const Endpoint& endpoint) {
  if (endpoint.role == Role::kAnyone) return;
  constexpr std::array kLacks{"Not management user", "User not authorised to access object",
                              "Not monitor user", "Not administrator user"};
  for (const Role role : {Role::kManagement, endpoint.role}) {
    if (!call.has(role)) throw ApiError::not_authorised(kLacks[static_cast<std::size_t>(role)]);
  }
  for (const auto& [name, text] : call.parts) {
    if (name != "key" && text.size() > UINT8_MAX)
      throw std::invalid_argument("a name in the path is longer than 255 bytes");
    if (endpoint.method == "PUT" && (text.empty() || !protocol::valid_utf8(text)))
      throw std::invalid_argument("a name in the path is empty, or not UTF-8");
  }
  const auto vhost = call.part("vhost");
  if (!vhost) return;
  if (call.catalog->vhosts.get({*vhost}) == nullptr) {
    // The Topology Operator finishes deleting a binding only when it gets an empty list.
    if (endpoint.method == "GET" && endpoint.pattern.starts_with("bindings/:vhost/e/")) return;
    require_found(endpoint.method != "GET" && endpoint.method != "DELETE");
    throw ApiError(404, "not_found", "vhost_not_found");
  }
  if (!call.has(endpoint.in_any_vhost) && !call.may_enter(*vhost))
    throw ApiError::not_authorised("User not authorised to access virtual host");
}

ApiError to_api_error(const OperationRefused& refusal) {
  using protocol::ReplyCode;
  std::string text = refusal.what();
  if (const std::size_t dash = text.find(" - "); dash != text.npos) text.erase(0, dash + 3);
  if (refusal.code == ReplyCode::kNotFound) return {404, "not_found", text};
  if (refusal.code == ReplyCode::kInternalError || refusal.code == ReplyCode::kConnectionForced)
    return {500, "internal_error", text};
  if (refusal.code == ReplyCode::kResourceError) return ApiError::unavailable(text);
  const bool lacks_right =
      refusal.code == ReplyCode::kAccessRefused || refusal.code == ReplyCode::kNotAllowed;
  if (lacks_right && !text.starts_with("cannot publish to internal"))
    return ApiError::not_authorised();
  return {400, "bad_request", text};
}

}  // namespace

const char* required_tag(Role role) {
  return std::array{"management", "policymaker", "monitoring", "administrator",
                    "none"}[static_cast<std::size_t>(role)];
}

std::map<std::string, Match> find_endpoints(const std::vector<std::string>& path) {
  std::map<std::string, Match> by_method;
  if (path.empty() || path.front() != "api") return by_method;
  for (const ParsedEndpoint& candidate : all_endpoints()) {
    const auto match = match_path(candidate, std::span(path).subspan(1));
    if (!match) continue;
    Match& best = by_method[std::string(candidate.endpoint.method)];
    if (best.endpoint == nullptr || match->parts.size() < best.parts.size()) best = *match;
  }
  return by_method;
}

HttpResponse run_endpoint(Call& call, const Match& match) {
  try {
    call.parts = match.parts;
    check_access(call, *match.endpoint);
    // No other deletion has a dry run, and ignoring the wish for one would lose data.
    const bool has_dry_run = match.endpoint->pattern.starts_with("retained/");
    if (match.endpoint->method == "DELETE" && !has_dry_run && call.strict_flag_or("dry_run", false))
      throw std::invalid_argument("this request has no dry run, so nothing was deleted");
    return match.endpoint->answer(call);
  } catch (const ApiError& error) {
    return error_response(error);
  } catch (const OperationRefused& refusal) {
    return error_response(to_api_error(refusal));
  } catch (const TimedOut&) {
    return error_response({503, "timeout",
                           "the broker has not answered within 60 seconds, perhaps because of a "
                           "rate limit or an alarm; the request may still take effect"});
  } catch (const std::invalid_argument& error) {
    return error_response({400, "bad_request", error.what()});
  } catch (const std::runtime_error& error) {
    log_of(LogArea::kHttp).error("/api/{} has failed: {}", match.endpoint->pattern, error.what());
    return error_response({500, "internal_error", error.what()});
  }
}

HttpResponse error_response(const ApiError& error) {
  return HttpResponse(error.status, json_object([&](JsonWriter& out) {
                        out.field("error", error.error).field("reason", error.what());
                      }));
}

}  // namespace leveret::server
