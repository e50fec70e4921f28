#include "server/api/call.h"

#include <chrono>
#include <utility>

#include "server/client/inner_stream.h"

namespace leveret::server {

Call::Call(Management& of, const HttpRequest& http, Identity who)
    : management(of),
      node(of.node),
      history(of.history),
      request(http),
      user(std::move(who)),
      catalog(node.registry.in_force()),
      columns(JsonColumns::parse(query("columns"))) {}

std::optional<std::string> Call::part(const std::string& name) const {
  const auto at = parts.find(name);
  return at == parts.end() ? std::nullopt : std::optional(at->second);
}

const JsonFields& Call::body() {
  if (!body_) body_ = JsonFields::parse(request.body);
  return *body_;
}

bool Call::has(Role role) const {
  if (user.has_tag("administrator")) return true;
  if (role == Role::kManagement)
    return user.has_tag("management") || has(Role::kPolicymaker) || has(Role::kMonitoring);
  return role != Role::kAdministrator &&
         user.has_tag(role == Role::kPolicymaker ? "policymaker" : "monitoring");
}

const config::Rights* Call::rights_in(const std::string& vhost) {
  const auto [at, is_new] = rights_.try_emplace(vhost);
  if (is_new) {
    const auto rights = rights_of(*node.users.get(), user, vhost);
    if (ask_until_known([&] { return server::may_enter(rights.get(), request.peer); }))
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
  return rights != nullptr &&
         ask_until_known([&] { return rights->allows_resource(access, kind, name); });
}

void Call::write_rights(JsonWriter& out, std::string_view kind, std::string_view name,
                        bool accessible) {
  using enum config::Access;
  for (const auto& [key, access] :
       {std::pair("may_configure", kConfigure), {"may_write", kWrite}, {"may_read", kRead}})
    out.field(key, accessible && may(parts.at("vhost"), access, kind, name));
}

void Call::with_channel(const std::function<void(AmqpClient&)>& use) const {
  const Patience patience{std::chrono::seconds(60), &node.loops.ended()};
  AmqpClient client(
      open_inner_stream(node.loops, user, SessionKind::kRequest, request.peer.host, patience),
      {parts.at("vhost"), "management API"});
  use(client);
  client.close();
}

HttpResponse Call::object(const Write& write) const {
  return HttpResponse(200, json_object(write, &columns));
}

}  // namespace leveret::server
