#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/management/api/call.h"

namespace leveret::server {

struct Endpoint {
  // "ASK" is a POST that changes nothing, and so is not in the audit log.
  std::string_view method;
  // Below /api. ":name" takes a part of the path, and ":name?" may be missing, with all behind it.
  // The part called vhost must be a vhost that exists and in which the user has permissions. An
  // administrator needs none.
  std::string_view pattern;
  Role role;
  std::function<HttpResponse(Call&)> answer;
  // Who else passes that check. The endpoint must then leave out what the user may not see.
  Role in_any_vhost = Role::kAdministrator;
};
using Endpoints = std::vector<Endpoint>;

// Each is the table at the end of the file of that name.
Endpoints attention_endpoints();
Endpoints backup_endpoints();
Endpoints binding_endpoints();
Endpoints browsing_endpoints();
Endpoints cluster_endpoints();
Endpoints configuration_endpoints();
Endpoints connection_endpoints();
Endpoints definition_endpoints();
Endpoints exchange_endpoints();
Endpoints health_endpoints();
Endpoints log_endpoints();
Endpoints map_endpoints();
Endpoints message_endpoints();
Endpoints node_endpoints();
Endpoints parameter_endpoints();
Endpoints policy_endpoints();
Endpoints policy_preview_endpoints();
Endpoints queue_endpoints();
Endpoints route_endpoints();
Endpoints search_endpoints();
Endpoints several_endpoints();
Endpoints unacked_endpoints();
Endpoints user_endpoints();
Endpoints vhost_endpoints();

// Those whose pattern fits a path that begins with "api", by HTTP method. Where several patterns
// fit, a word wins over a name.
struct Match {
  const Endpoint* endpoint = nullptr;
  std::map<std::string, std::string> parts;
};
std::map<std::string, Match> find_endpoints(const std::vector<std::string>& path);

// Checks the user's tags and the vhost, and has the endpoint answer. Errors become answers, too.
HttpResponse run_endpoint(Call& call, const Match& match);

HttpResponse error_response(const ApiError& error);

}  // namespace leveret::server
