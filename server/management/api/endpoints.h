#pragma once

#include <array>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/management/api/call.h"

namespace leveret::server {

struct Endpoint {
  std::string_view method;
  // The path below /api. ":name" is a path parameter. A request's path may end before ":name?". The
  // parameter "vhost" must name an existing vhost in which the user has permissions. An
  // administrator needs no permissions.
  std::string_view pattern;
  Role role;
  std::function<HttpResponse(Call&)> answer;
  // Users with this role need no permissions in the vhost either. The endpoint must then leave out
  // what the user may not see.
  Role in_any_vhost = Role::kAdministrator;
  // The endpoint changes nothing although its method is not GET, so it is not in the audit log.
  bool is_read_only = false;
};

// For a POST that only asks a question, and needs a request body for it.
inline Endpoint read_only(Endpoint endpoint) {
  endpoint.is_read_only = true;
  return endpoint;
}
using Endpoints = std::vector<Endpoint>;

// Each function returns the route table at the end of the source file for its subject.
Endpoints attention_endpoints();
Endpoints backup_endpoints();
Endpoints binding_endpoints();
Endpoints browsing_endpoints();
Endpoints cluster_endpoints();
Endpoints configuration_endpoints();
Endpoints connection_endpoints();
Endpoints definition_endpoints();
Endpoints discarded_endpoints();
Endpoints exchange_endpoints();
Endpoints federation_endpoints();
Endpoints find_message_endpoints();
Endpoints group_endpoints();
Endpoints read_error_endpoints();
Endpoints health_endpoints();
Endpoints log_endpoints();
Endpoints map_endpoints();
Endpoints message_endpoints();
Endpoints mqtt_session_endpoints();
Endpoints node_endpoints();
Endpoints parameter_endpoints();
Endpoints policy_endpoints();
Endpoints policy_preview_endpoints();
Endpoints queue_endpoints();
Endpoints retained_endpoints();
Endpoints route_endpoints();
Endpoints router_endpoints();
Endpoints search_endpoints();
Endpoints batch_endpoints();
Endpoints tail_endpoints();
Endpoints unacked_endpoints();
Endpoints user_endpoints();
Endpoints vhost_endpoints();

// The methods of /api/login. That route is in no table, because it is answered before the login.
inline constexpr std::array kLoginMethods{"GET", "POST", "DELETE"};

// Returns the name of the user tag, or "none" for Role::kAnyone.
const char* required_tag(Role role);

// An endpoint, and the path parameters of a request for it.
struct Match {
  const Endpoint* endpoint = nullptr;
  std::map<std::string, std::string> parts;
};
// Returns the endpoints for a path that begins with "api", by HTTP method. If several patterns
// match, the one with the fewest parameters wins.
std::map<std::string, Match> find_endpoints(const std::vector<std::string>& path);

// Checks the user's tags and the vhost, and runs the endpoint. Exceptions become error responses.
HttpResponse run_endpoint(Call& call, const Match& match);

HttpResponse error_response(const ApiError& error);

}  // namespace leveret::server
