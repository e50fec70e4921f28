#include "server/management/api/definitions/generated_passwords.h"

#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "config/model/password.h"
#include "protocol/base/crypto.h"
#include "server/management/api/definitions/catalog_calls.h"

namespace leveret::server {
namespace {

// What new users get from the user that the request names as `like`.
struct UserTemplate {
  config::UserLimits limits;
  std::vector<config::PermissionDefinition> permissions;
  std::vector<config::TopicPermissionDefinition> topic_permissions;
};

UserTemplate template_of_user(const config::Catalog& catalog, const std::string& name) {
  const config::UserDefinition* user = catalog.users.get({name});
  if (user == nullptr)
    throw std::invalid_argument(
        fmt::format("there is no user '{}' to copy permissions from", name));
  UserTemplate model{user->limits, {}, {}};
  for (const auto& [key, vhost] : catalog.vhosts) {
    if (const auto* permission = catalog.permissions.get({vhost.name, name}))
      model.permissions.push_back(*permission);
    for (const auto* topic : catalog.topic_permissions.starting_with({vhost.name, name}, 2))
      model.topic_permissions.push_back(*topic);
  }
  return model;
}

void add_user_like(const UserTemplate& model, const std::string& name, config::Catalog& catalog) {
  catalog.users.put({name, "", "", {}, model.limits});
  for (const auto& it : model.permissions)
    catalog.permissions.put({name, it.vhost, it.configure, it.write, it.read});
  for (const auto& it : model.topic_permissions)
    catalog.topic_permissions.put({name, it.vhost, it.exchange, it.write, it.read});
}

// Returns the passwords by user name.
std::map<std::string, std::string> draw_passwords(const std::vector<std::string>& names) {
  constexpr std::size_t kUsersMax = 10'000;
  // No search can find 128 random bits, so a slow hash would add no protection.
  constexpr std::size_t kRandomBytes = 16;
  if (names.empty() || names.size() > kUsersMax)
    throw std::invalid_argument(fmt::format("name from 1 to {} users at a time", kUsersMax));
  std::map<std::string, std::string> passwords;
  for (const std::string& name : names) {
    if (name.size() > UINT8_MAX)
      throw std::invalid_argument("a user name may have 255 bytes at most");
    if (!passwords.emplace(name, encode_hex(random_bytes(kRandomBytes))).second)
      throw std::invalid_argument(fmt::format("user '{}' is named twice", name));
  }
  return passwords;
}

}  // namespace

HttpResponse generate_passwords(Call& call) {
  const JsonFields& body = call.body();
  const std::vector<std::string> names = body.words("users");
  const std::map<std::string, std::string> passwords = draw_passwords(names);
  const bool replaces = body.flag("replace");
  const auto edit = [&](config::Catalog& catalog) {
    const UserTemplate model =
        body.has("like") ? template_of_user(catalog, body.name("like")) : UserTemplate();
    for (const auto& [name, password] : passwords) {
      call.check_time();
      if (!catalog.users.contains({name})) {
        add_user_like(model, name, catalog);
      } else if (!replaces) {
        throw std::invalid_argument(fmt::format(
            "user '{}' exists already; use the option replace to give it a new password", name));
      }
      config::UserDefinition user = *catalog.users.get({name});
      user.hashing_algorithm = config::kSaltedSha256;
      user.password_hash = config::hash_password(password, config::kSaltedSha256);
      catalog.users.put(user);
    }
  };
  call.node.registry.change(edit, call.user.name);
  return call.object([&](JsonWriter& out) {
    out.objects("users", names, [&](const std::string& name) {
      out.field("name", name).field("password", passwords.at(name));
    });
  });
}

}  // namespace leveret::server
