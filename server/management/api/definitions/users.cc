#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/clients/connection.h"
#include "server/management/api/clients/connections.h"
#include "server/management/api/clients/explained_login.h"
#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/definitions/generated_passwords.h"
#include "server/management/api/definitions/link_makers.h"
#include "server/management/api/endpoints.h"

// Users, their limits and their permissions.

namespace leveret::server {
namespace {

using config::Catalog;

// The permissions or topic permissions of the vhost and the user that the path names, if it does.
template <typename Definition>
std::vector<const Definition*> selected_permissions(const Call& call,
                                                    const config::Keyed<Definition>& all) {
  const auto user = call.part("user");
  std::vector<const Definition*> found;
  for (const auto* vhost : selected(call, "vhost", call.catalog->vhosts)) {
    const auto some = all.starting_with({vhost->name, user.value_or("")}, user ? 2 : 1);
    found.insert(found.end(), some.begin(), some.end());
  }
  return found;
}

HttpResponse list_users(Call& call, bool without_permissions) {
  std::map<std::string, std::vector<std::string>> vhosts;
  if (without_permissions || call.asks("explain")) {
    for (const auto* permission : selected_permissions(call, call.catalog->permissions))
      vhosts[permission->user].push_back(permission->vhost);
  }
  Listing list(call, Listing::Pages::kOnRequest);
  for (const auto* entry : selected(call, "user", call.catalog->users)) {
    const config::UserDefinition& user = *entry;
    if (without_permissions && vhosts.contains(user.name)) continue;
    const auto write = [&](JsonWriter& out) {
      write_fields(out, user);
      write_origin(out, call, &Catalog::users, user);
      if (call.asks("explain"))
        out.field("vhosts", vhosts[user.name]).field("has_password", !user.password_hash.empty());
    };
    list.add(write, user.name);
  }
  return list.answer(call.parts.contains("user"));
}

HttpResponse put_user(Call& call) {
  const std::string_view hashing = call.node.settings.get()->auth.password_hashing;
  return put_in_catalog(call, [&](Catalog& catalog) {
    return catalog.users.put(read_user(catalog, call["user"], call.body(), hashing));
  });
}

HttpResponse delete_users(Call& call) {
  if (!call.part("user")) call.body().require("users");
  const std::vector<std::string> names =
      call.part("user") ? std::vector{call["user"]} : call.body().words("users");
  std::set<std::string> gone;
  change_in_catalog(call, [&](Catalog& catalog) {
    for (const std::string& name : names) {
      if (catalog.users.remove({name})) gone.insert(name);
    }
    return !gone.empty() || !call.part("user");
  });
  const auto is_theirs = [&gone](const Connection& connection) {
    return connection.client().is_own_user() && gone.contains(connection.client().user());
  };
  close_connections_if(
      call.node, is_theirs,
      gone.size() == 1 ? "user '" + *gone.begin() + "' is deleted" : "its user is deleted");
  return HttpResponse();
}

HttpResponse authenticate_user(Call& call) {
  Peer here;
  here.is_loopback = true;
  const Login login =
      log_in(*call.node.users.get(), {call["user"], call.body().text("password")}, here);
  return call.object(
      [&](JsonWriter& out) { out.field("authenticated", login.identity.has_value()); });
}

// Reports whether one of the broker's own users has a permission, and which pattern decides it.
HttpResponse try_permission(Call& call) {
  constexpr std::array kAccesses{"configure", "write", "read"};
  found(call.catalog->users.get({call["user"]}));
  const std::string vhost = call.body().name_or("vhost", "/");
  const std::string name = call.body().name("name");
  const auto index = static_cast<std::size_t>(
      std::find(kAccesses.begin(), kAccesses.end(), call.body().text("access")) -
      kAccesses.begin());
  if (index == kAccesses.size())
    throw std::invalid_argument("access should be configure, write or read");
  const auto access = static_cast<config::Access>(index);
  const auto rights = call.node.users.get()->table->find(call["user"], vhost);
  const auto* given = call.catalog->permissions.get({vhost, call["user"]});
  const auto* topic = call.catalog->topic_permissions.get({vhost, call["user"], name});
  const bool by_name = rights && rights->allows(access, name);
  const bool by_key = by_name && topic != nullptr && access == config::Access::kWrite &&
                      !rights->allows_topic(access, name, call.body().name_or("routing_key"));
  return call.object([&](JsonWriter& out) {
    out.field("allowed", by_name && !by_key);
    if (given != nullptr)
      out.field("pattern", std::array{given->configure, given->write, given->read}[index]);
    if (by_key) out.field("topic_pattern", topic->write);
  });
}

HttpResponse who_am_i(Call& call) {
  return call.object([&](JsonWriter& out) {
    out.field("name", call.user.name).field("tags", call.user.tags);
    out.field("is_internal_user", call.user.source == Identity::Source::kOwn);
  });
}

template <auto kind>
HttpResponse list_permissions(Call& call) {
  if (call.part("user")) found(call.catalog->users.get({call["user"]}));
  Listing list(call);
  for (const auto* permission : selected_permissions(call, (*call.catalog).*kind)) {
    if (!selects(call, "exchange", config::catalog_key(*permission)[2])) continue;
    const auto write = [&call, permission](JsonWriter& out) {
      write_fields(out.field("vhost", permission->vhost), *permission);
      write_origin(out, call, kind, *permission);
    };
    list.add(write, permission->vhost + " " + permission->user);
  }
  const bool names_both = call.parts.size() >= 2;
  require_found(!names_both || !list.empty());
  return list.answer(names_both && call.request.path[1] == "permissions");
}

HttpResponse put_permission(Call& call) {
  return put_in_catalog(call, [&](Catalog& catalog) {
    return catalog.permissions.put(read_permission(catalog, call["in"], call["user"], call.body()));
  });
}

HttpResponse put_topic_permission(Call& call) {
  return put_in_catalog(call, [&](Catalog& catalog) {
    auto& all = catalog.topic_permissions;
    const auto first = all.lower_bound({call["in"], call["user"]});
    const bool has_some = first != all.end() && first->second.vhost == call["in"] &&
                          first->second.user == call["user"];
    return all.put(read_topic_permission(catalog, call["in"], call["user"], call.body())) &&
           !has_some;
  });
}

template <auto kind>
HttpResponse delete_permissions(Call& call) {
  const auto exchange = call.part("exchange");
  const config::CatalogKey key{call["vhost"], call["user"], exchange.value_or("")};
  return change_in_catalog(call, [&](Catalog& catalog) {
    return (catalog.*kind).remove_starting_with(key, exchange ? 3 : 2);
  });
}

HttpResponse change_user_limit(Call& call) {
  return change_limit(call, &Catalog::users, call["user"]);
}

}  // namespace

Endpoints user_endpoints() {
  constexpr Role kAdmin = Role::kAdministrator;
  const auto permissions = list_permissions<&Catalog::permissions>;
  const auto topic_permissions = list_permissions<&Catalog::topic_permissions>;
  return {
      {"GET", "whoami", Role::kManagement, who_am_i},
      {"GET", "users/:user?", kAdmin, [](Call& call) { return list_users(call, false); }},
      {"GET", "users/without-permissions", kAdmin,
       [](Call& call) { return list_users(call, true); }},
      {"PUT", "users/:user", kAdmin, put_user},
      {"DELETE", "users/:user", kAdmin, delete_users},
      {"POST", "users/bulk-delete", kAdmin, delete_users},
      {"POST", "users/generate-passwords", kAdmin, generate_passwords},
      read_only({"POST", "users/:user/may", kAdmin, try_permission}),
      read_only({"POST", "users/:user/authenticate", kAdmin, authenticate_user}),
      read_only({"POST", "users/:user/explain-login", kAdmin, explain_login}),
      {"POST", "users/:user/stop-links", kAdmin, stop_links_of_maker},
      {"GET", "user-limits/:user?", kAdmin,
       [](Call& call) { return list_limits(call, call.catalog->users, "user"); }},
      {"PUT", "user-limits/:user/:limit", kAdmin, change_user_limit},
      {"DELETE", "user-limits/:user/:limit", kAdmin, change_user_limit},
      {"GET", "permissions/:vhost?/:user", kAdmin, permissions},
      {"GET", "users/:user/permissions", kAdmin, permissions},
      {"GET", "vhosts/:vhost/permissions", kAdmin, permissions},
      {"PUT", "permissions/:in/:user", kAdmin, put_permission},
      {"DELETE", "permissions/:vhost/:user", kAdmin, delete_permissions<&Catalog::permissions>},
      {"GET", "topic-permissions/:vhost?/:user/:exchange?", kAdmin, topic_permissions},
      {"GET", "users/:user/topic-permissions", kAdmin, topic_permissions},
      {"GET", "vhosts/:vhost/topic-permissions", kAdmin, topic_permissions},
      {"PUT", "topic-permissions/:in/:user", kAdmin, put_topic_permission},
      {"DELETE", "topic-permissions/:vhost/:user/:exchange?", kAdmin,
       delete_permissions<&Catalog::topic_permissions>},
  };
}

}  // namespace leveret::server
