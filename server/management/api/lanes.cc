#include "server/management/api/lanes.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string_view>

namespace leveret::server {
namespace {

bool pattern_ends_with(const Endpoint& endpoint, std::initializer_list<std::string_view> ends) {
  return std::any_of(ends.begin(), ends.end(),
                     [&](std::string_view end) { return endpoint.pattern.ends_with(end); });
}

bool is_import_endpoint(const Endpoint& endpoint) {
  return endpoint.method == "POST" && endpoint.pattern.starts_with("definitions");
}

bool is_health_word(std::string_view first_of_path) {
  return has_word(
      std::array{"health", "healthchecks", "aliveness-test", "whoami", "process", "alarms"},
      first_of_path);
}

bool names_one_object(const Match& match) {
  if (match.endpoint->pattern.starts_with("connections/username")) return false;
  constexpr std::array kParts{"name", "channel", "key", "queue", "user", "node"};
  return std::any_of(kParts.begin(), kParts.end(),
                     [&](const char* part) { return match.parts.contains(part); });
}

}  // namespace

HttpLane& ApiLanes::of(const Match& match) {
  const Endpoint& endpoint = *match.endpoint;
  if (endpoint.pattern.starts_with("retained")) return endpoint.method == "GET" ? bulk : sends;
  if (endpoint.pattern.starts_with("find/") || endpoint.pattern.starts_with("discarded/"))
    return bulk;
  if (endpoint.method == "GET") {
    // It reads whole backlogs, and must not keep a liveness probe waiting.
    if (endpoint.pattern == "health/checks/balance") return sends;
    if (pattern_ends_with(endpoint, {"/groups"})) return bulk;
    if (is_health_word(split_at(endpoint.pattern, '/').first)) return health;
    return names_one_object(match) ? reads : lists;
  }
  if (pattern_ends_with(endpoint, {"route", "/preview", "/check"})) return lists;
  if (pattern_ends_with(endpoint, {"/peek", "/get", "/deliveries", "/reload"}) ||
      is_import_endpoint(endpoint))
    return bulk;
  if (pattern_ends_with(endpoint, {"/publish", "/move", "/copy", "/redrive", "/remove"}))
    return sends;
  return changes;
}

void ApiLanes::stop() {
  for (HttpLane* lane :
       {&quick_logins, &slow_logins, &health, &reads, &changes, &sends, &lists, &bulk})
    lane->workers.stop();
}

bool is_health_request(const HttpRequest& request) {
  return request.method == "GET" && request.path.size() >= 2 && is_health_word(request.path[1]);
}

std::string scraper_of(const HttpRequest& request) {
  return request.peer.host + (request.path.size() > 1 ? " view" : "");
}

std::uint64_t body_max_of(const Endpoint& endpoint) {
  if (is_import_endpoint(endpoint) || endpoint.pattern.ends_with("/publish")) return UINT64_MAX;
  // This is enough for a message of 1 MiB in base64.
  if (endpoint.pattern == "route") return 2 * kHttpMediumBody;
  return endpoint.method == "GET" ? kHttpSmallBody : kHttpMediumBody;
}

}  // namespace leveret::server
