#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/words.h"

namespace leveret::server {

class LdapUser;

// An authenticated user.
struct Identity {
  enum class Source : std::uint8_t {
    kOwn,  // one of the broker's users
    kToken,
    kService,
    kLocal,  // the broker itself, or a client of the local socket; has all permissions
    kLdap,
  };

  std::string name;
  Source source = Source::kOwn;
  std::vector<std::string> tags = {};
  // Those of a token, without their prefix. For a stored LDAP user, see scopes_to_store().
  std::vector<std::string> scopes = {};
  std::int64_t expires_at_s = 0;  // of a token, since 1970; 0: never
  std::string found_scopes = {};  // for the log: the first ones in the token, whatever their prefix
  // These two are set only for a login by LDAP.
  std::string given_name = {};  // as the client has spelt it
  std::shared_ptr<LdapUser> ldap_user = {};

  // Its name in auth.backends.
  const char* backend() const {
    return std::array{"internal", "oauth2", "http", "local", "ldap"}.at(
        static_cast<std::size_t>(source));
  }
  bool has_tag(std::string_view tag) const { return has_word(tags, tag); }
  static Identity local(const std::string& name) {
    return {name,
            Source::kLocal,
            {"administrator", "impersonator"},
            {"configure:*/*/*", "write:*/*/*", "read:*/*/*"}};
  }
};

}  // namespace leveret::server
