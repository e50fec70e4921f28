#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "config/model/definitions.h"

// The section auth.ldap. A "pattern" is the text of an LdapTemplate.

namespace leveret::config {

struct LdapServer {
  std::string host;
  std::uint16_t port = 389;
  bool is_ldaps = false;

  std::string url() const;
};

// Who the broker is while it reads the directory.
struct LdapAccount {
  enum class Kind : std::uint8_t { kUser, kAnonymous, kService };

  Kind kind = Kind::kUser;  // kUser: the user who logs in
  std::string dn = {};
  std::string password = {};

  bool operator==(const LdapAccount&) const = default;
};

// Finds the entry of a user.
struct LdapUserSearch {
  std::string base;
  std::string attribute = "uid";
  std::string value = "{username}";  // a pattern
};

// What the members of one group get. The permissions name no user.
struct LdapGroup {
  static constexpr const char* kEveryVhost = "*";

  std::string dn;
  std::vector<std::string> tags;
  std::vector<PermissionDefinition> permissions;
  std::vector<TopicPermissionDefinition> topic_permissions;
};

// RabbitMQ's queries, as the text of Erlang terms that parse_ldap_query() accepts.
struct LdapQueries {
  static constexpr const char* kAllow = "{constant, true}";

  std::string tags = "[]";
  std::string vhost_access;
  std::string resource_access;
  std::string topic_access = kAllow;
};

struct LdapSettings {
  std::vector<LdapServer> servers;
  bool start_tls = false;  // for the servers without LDAPS
  std::string ca_file;     // empty: the system's
  std::string certificate_file, key_file, key_password;
  std::string server_name;  // that the servers' certificates must have; empty: their host

  std::string user_dn;    // a pattern; empty with `search`
  std::string bind_name;  // a pattern; empty: the user binds with its DN
  std::optional<LdapUserSearch> search;
  std::string user_filter;    // that the user's entry must match; empty: none
  LdapAccount account;        // for `search`
  LdapAccount query_account;  // for everything else

  // Permissions come from exactly one of these three. With `internal_permissions`, the other two
  // may only add tags.
  std::vector<LdapGroup> groups;
  std::optional<LdapQueries> queries;
  bool internal_permissions = false;

  std::string group_base;  // empty: the dc= parts of the user's DN
  std::vector<std::string> member_attributes = {"member", "uniqueMember", "memberUid"};
  bool nested_groups = true;

  std::int64_t timeout_ms = 5000;  // for each request
  std::int64_t idle_timeout_ms = 60'000;
  std::int64_t cache_ms = 30'000;
};

}  // namespace leveret::config
