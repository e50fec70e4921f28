#include "server/tools/ctl/demo/sandbox.h"

#include <algorithm>
#include <fmt/format.h>

#include "config/model/password.h"
#include "protocol/base/crypto.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/demo/shop.h"

namespace leveret::ctl::demo {
namespace {

constexpr std::string_view kDemoTag = "leveret-demo";

}  // namespace

Sandbox::Sandbox(const Invocation& call)
    : vhost(call.option("vhost", "demo")),
      user(vhost + "-shop"),
      password(percent_encode(random_bytes(24))),
      call_(call),
      vhost_path_("vhosts/" + percent_encode(vhost)),
      user_path_("users/" + percent_encode(user)) {
  if (vhost.empty()) throw Failure(EX_USAGE, "A name must not be empty.");
}

Sandbox::Owner Sandbox::owner_of(const std::string& path) const {
  const server::HttpResponse response = call_.send("GET", path + "?columns=tags");
  if (response.status == 404) return Owner::kNobody;
  call_.require_success(response, path);
  const bool has_tag = has_word(JsonFields::parse(response.body).words("tags"), kDemoTag);
  return has_tag ? Owner::kDemo : Owner::kOther;
}

void Sandbox::check_available() const {
  const auto refuse = [](const std::string& reason) {
    throw Failure(EX_DATAERR, reason + " Nothing was changed. Choose another vhost with --vhost.");
  };
  const Owner vhost_owner = owner_of(vhost_path_);
  if (vhost_owner == Owner::kOther)
    refuse(fmt::format("The vhost '{}' exists, and no demo has created it.", vhost));
  if (owner_of(user_path_) == Owner::kOther)
    refuse(fmt::format("The user '{}' exists, and no demo has created it.", user));
  if (call_.has("user")) call_.get("users/" + percent_encode(call_.option("user")), EX_NOUSER);
  if (vhost_owner == Owner::kNobody) return;
  for (const JsonFields& connection : call_.list(vhost_path_ + "/connections?columns=user")) {
    if (connection.text_or("user") == user)
      refuse(fmt::format("Another demo is running in the vhost '{}'.", vhost));
  }
}

void Sandbox::grant_access(const std::string& name) const {
  const std::string path =
      fmt::format("permissions/{}/{}", percent_encode(vhost), percent_encode(name));
  call_.ask("PUT", path, R"({"configure": ".*", "write": ".*", "read": ".*"})");
}

void Sandbox::create() const {
  call_.ask("PUT", vhost_path_, server::json_object([](JsonWriter& out) {
              out.field("tags", kDemoTag).field("default_queue_type", "classic");
              out.field("description", "A demo shop. leveretctl deletes it when the demo ends.");
            }));
  // The password is random, so a slow hash would only delay the logins.
  call_.ask("PUT", user_path_, server::json_object([&](JsonWriter& out) {
              out.field("tags", kDemoTag).field("hashing_algorithm", config::kSaltedSha256);
              out.field("password_hash", config::hash_password(password));
            }));
  for (const JsonFields& row : call_.list("users?columns=name,tags")) {
    const std::string name = row.text("name");
    if (name == user || name == call_.option("user") ||
        has_word(row.words("tags"), "administrator"))
      grant_access(name);
  }
  call_.ask("POST", "definitions/" + percent_encode(vhost), std::string(shop_definitions()));
}

bool Sandbox::remove() const {
  bool has_removed = false;
  for (const std::string& path : {user_path_, vhost_path_}) {
    if (owner_of(path) != Owner::kDemo) continue;
    call_.ask("DELETE", path);
    has_removed = true;
  }
  return has_removed;
}

}  // namespace leveret::ctl::demo
