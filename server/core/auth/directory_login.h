#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/core/auth/login.h"

// The LDAP back end's part of login.h. Unless a function says otherwise, it REQUIRES that
// users.directory is not null, and does not block.

namespace leveret::server {

// Returns nothing if log_in_at_directory() would block.
std::optional<Login> remembered_directory_login(const Users& users, const Claim& claim);
// With `has_fallback`, a later back end accepts the claim. May block. Throws LoginBusy.
Login log_in_at_directory(const Users& users, const Claim& claim, bool has_fallback);

// The user of a login, or of an identity that was stored.
std::shared_ptr<LdapUser> directory_user_of(const Users& users, const Identity& user);
std::vector<std::string> directory_tags(const Users& users, const Identity& user);
// REQUIRES: the permissions are not those of the broker's own users.
std::shared_ptr<const config::Rights> directory_rights(const Users& users, const Identity& user,
                                                       const std::string& vhost,
                                                       const std::string& client_id);

// What to store as Identity::scopes, for a user of any back end. Needs no directory.
std::vector<std::string> scopes_to_store(const Identity& user);

}  // namespace leveret::server
