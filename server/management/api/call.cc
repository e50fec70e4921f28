#include "server/management/api/call.h"

#include <chrono>
#include <fmt/format.h>
#include <utility>

#include "config/yaml/yaml_scalar.h"
#include "protocol/base/spelling.h"
#include "server/core/queues/dead_letters/waiting_queues.h"

namespace leveret::server {
namespace {

bool ask_for_call(const std::function<bool()>& check) {
  try {
    return ask_until_known(check);
  } catch (const AuthUnavailable& outage) {
    throw ApiError::unavailable(outage.what());
  }
}

}  // namespace

Call::Call(Management& of, const HttpRequest& http, Identity who)
    : management(of),
      node(of.node),
      history(of.history),
      request(http),
      user(std::move(who)),
      catalog(node.registry.in_force()),
      columns(JsonColumns::parse(query("columns"))),
      started_at(node.clock().now_ms()) {}

std::optional<std::string> Call::part(const std::string& name) const {
  const auto at = parts.find(name);
  return at == parts.end() ? std::nullopt : std::optional(at->second);
}

const JsonFields& Call::body() {
  if (!body_) body_ = JsonFields::parse(request.body);
  return *body_;
}

bool Call::strict_flag_or(const std::string& key, bool otherwise) const {
  for (const auto& [name, value] : request.query) {
    if (!same_spelling(name, key)) continue;
    if (value == "1" || value == "0") return value == "1";
    if (const auto truth = config::parse_boolean(value)) return *truth;
    throw std::invalid_argument(fmt::format("the parameter {} should be true or false", key));
  }
  return otherwise;
}

bool Call::has(Role role) const {
  if (role == Role::kAnyone || user.has_tag("administrator")) return true;
  if (role == Role::kManagement)
    return user.has_tag("management") || has(Role::kPolicymaker) || has(Role::kMonitoring);
  return role != Role::kAdministrator &&
         user.has_tag(role == Role::kPolicymaker ? "policymaker" : "monitoring");
}

const config::Rights* Call::rights_in(const std::string& vhost) {
  const auto [at, is_new] = rights_.try_emplace(vhost);
  if (is_new) {
    check_time();
    const auto rights = rights_of(*node.users.get(), user, vhost);
    if (ask_for_call([&] { return server::may_enter(rights.get(), request.peer); }))
      at->second = rights;
  }
  return at->second.get();
}

bool Call::may_enter(const std::string& vhost) {
  return rights_in(vhost) != nullptr;
}

bool Call::may(const std::string& vhost, config::Access access, std::string_view kind,
               std::string_view name) {
  const config::Rights* rights = rights_in(vhost);
  return rights != nullptr && ask_for_call([&] {
           return rights->allows_resource(access, kind, name_for_permissions(kind, name));
         });
}

bool Call::passes(const std::string& vhost,
                  const std::function<ErrorResult(const AccessCheck&)>& check) {
  const config::Rights* rights = rights_in(vhost);
  return rights != nullptr && ask_for_call([&] {
           return !check({*rights, user.name, vhost}).has_value();
         });
}

void Call::check_time() const {
  if (node.loops.ended()) throw ApiError(503, "stopped", "the broker is shutting down");
  if (request.is_abandoned()) throw ApiError(503, "cancelled", "the client has disconnected");
  if (node.clock().now_ms() - started_at < time_max_ms) return;
  throw ApiError(503, "timeout",
                 fmt::format("the request was stopped after {} seconds; ask for less at a time",
                             time_max_ms / 1000));
}

void Call::write_rights(JsonWriter& out, std::string_view kind, std::string_view name,
                        bool accessible) {
  using enum config::Access;
  for (const auto& [key, access] :
       {std::pair("may_configure", kConfigure), {"may_write", kWrite}, {"may_read", kRead}})
    out.field(key, accessible && may(parts.at("vhost"), access, kind, name));
}

BlockingClient Call::client() const {
  return {node.loops, user, request.peer.host, parts.at("vhost"),
          std::chrono::milliseconds(kRequestTimeMs)};
}

HttpResponse Call::object(const Write& write) const {
  return HttpResponse(200, json_object(write, &columns));
}

}  // namespace leveret::server
