#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/management/api/definitions/shapes.h"
#include "server/management/api/lists.h"

// Helpers for the endpoints of users, vhosts, policies and parameters.

namespace leveret::server {

// Changes the catalog. Answers 201 if edit() returns true (the object is new), and else 204.
inline HttpResponse put_in_catalog(const Call& call,
                                   const std::function<bool(config::Catalog&)>& edit) {
  bool is_new = false;
  call.node.registry.change([&](config::Catalog& catalog) { is_new = edit(catalog); },
                            call.user.name);
  return created_if(is_new);
}

// Changes the catalog. Throws 404 if edit() returns false (the object does not exist).
inline HttpResponse change_in_catalog(const Call& call,
                                      const std::function<bool(config::Catalog&)>& edit) {
  call.node.registry.change([&](config::Catalog& catalog) { require_found(edit(catalog)); },
                            call.user.name);
  return HttpResponse();
}

// Whether the path parameter `part` is absent or equals `value`.
inline bool selects(const Call& call, const std::string& part, const std::string& value) {
  return call.part(part).value_or(value) == value;
}

// The user or vhost that this part of the path names, or all of them if the path has no such part.
template <typename Definition>
std::vector<const Definition*> selected(const Call& call, const std::string& part,
                                        const config::Keyed<Definition>& all) {
  const auto name = call.part(part);
  return all.starting_with({name.value_or("")}, name ? 1 : 0);
}

template <typename Definition>
std::string file_declaring(const BrokerContext& node,
                           [[maybe_unused]] config::Keyed<Definition> config::Catalog::*kind,
                           const Definition& it) {
  if constexpr (requires { it.pattern; }) {
    return node.file_declaring(
        kind == &config::Catalog::policies ? "policies" : "operator_policies", it.vhost, it.name);
  } else if constexpr (requires { it.component; }) {
    const bool is_upstream = it.component == Definition::kUpstream;
    return node.file_declaring(it.component == Definition::kShovel ? "shovels"
                               : is_upstream                       ? "federation_upstreams"
                                                                   : "federation_upstream_sets",
                               it.vhost, it.name);
  } else if constexpr (requires { it.user; }) {
    return node.file_declaring(std::is_same_v<Definition, config::PermissionDefinition>
                                   ? "permissions"
                                   : "topic_permissions",
                               it.vhost, it.user);
  } else {
    return node.file_declaring(
        std::is_same_v<Definition, config::UserDefinition> ? "users" : "vhosts", "/", it.name);
  }
}

// With explain=true, writes "declared_in" for an object of the configuration file. Only that file
// can change such an object.
template <typename Definition>
void write_origin(JsonWriter& out, const Call& call,
                  config::Keyed<Definition> config::Catalog::*kind, const Definition& definition) {
  if (!call.asks("explain")) return;
  const auto declared = call.node.registry.declared();
  if (((*declared).*kind).declares(config::catalog_key(definition)))
    out.field("declared_in", file_declaring(call.node, kind, definition));
}

// Handles PUT and DELETE for a limit of a user or a vhost.
template <typename Definition>
HttpResponse change_limit(Call& call, config::Keyed<Definition> config::Catalog::*kind,
                          const std::string& name) {
  const auto value =
      call.request.method == "PUT" ? std::optional(call.body().require("value")) : std::nullopt;
  return change_in_catalog(call, [&](config::Catalog& catalog) {
    Definition changed = found((catalog.*kind).get({name}));
    set_limit(changed.limits, call["limit"], value);
    (catalog.*kind).put(changed);
    return true;
  });
}

// `owner` is "user" or "vhost". It names both the path parameter and the field in each row.
template <typename Definition>
HttpResponse list_limits(Call& call, const config::Keyed<Definition>& all, const char* owner) {
  if (call.part(owner)) found(all.get({call[owner]}));
  Listing list(call);
  for (const Definition* definition : selected(call, owner, all)) {
    const std::string table = limits_table(definition->limits);
    if (table.empty() || !call.sees(definition->name)) continue;
    list.add([owner, name = definition->name, table](JsonWriter& out) {
      out.field(owner, name).field("value", protocol::FieldTable(table));
    });
  }
  return list.answer();
}

}  // namespace leveret::server
