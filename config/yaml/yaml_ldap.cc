#include <algorithm>
#include <functional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "config/ldap/query.h"
#include "config/yaml/yaml_rows.h"
#include "config/yaml/yaml_settings.h"
#include "protocol/base/spelling.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"

// The section `auth.ldap`.

namespace leveret::config::yaml_keys {
namespace {

std::vector<YamlValue> one_or_list(const YamlValue& value) {
  return value.node().kind == YamlNode::Kind::kSequence ? value.items() : std::vector{value};
}

std::vector<LdapServer> read_ldap_servers(const YamlValue& value) {
  std::vector<LdapServer> servers;
  for (const YamlValue& item : one_or_list(value)) {
    const std::optional<Url> url = parse_url(item.text());
    const std::string scheme = url ? lower_case(url->scheme) : "";
    if (!url || (scheme != "ldap" && scheme != "ldaps") || url->host.empty() || url->user ||
        url->host.find_first_of(", ") != std::string::npos || url->path.size() > 1 ||
        !url->query.empty())
      item.fail("is not the URL of a directory; expected ldaps://HOST:PORT or ldap://HOST:PORT");
    const std::uint16_t usual_port = scheme == "ldaps" ? 636 : 389;
    servers.push_back({url->host, url->port != 0 ? url->port : usual_port, scheme == "ldaps"});
  }
  if (servers.empty()) value.fail("is empty; expected at least one server");
  return servers;
}

// Gives the error of a parser the place of the value.
void check_ldap_text(const YamlValue& value, const std::function<void(const std::string&)>& parse) {
  try {
    parse(value.text());
  } catch (const std::invalid_argument& error) {
    value.fail(error.what());
  }
}

// Without the name in it, every login would be checked against the same entry.
std::string read_user_pattern(const YamlValue& value) {
  check_ldap_text(value, [](const std::string& text) {
    using enum LdapVariable;
    const LdapTemplate pattern(text);
    const std::set used(pattern.variables().begin(), pattern.variables().end());
    if ((!used.contains(kUsername) && !used.contains(kAdUser)) || used.contains(kUserDn) ||
        *used.rbegin() > kAdUser)
      throw std::invalid_argument("does not name the user; expected {username} in it");
  });
  return value.text();
}

std::string read_dn(const YamlValue& value) {
  if (!normalize_dn(value.text())) value.fail_expected("a DN, such as ou=people,dc=example,dc=org");
  return value.text();
}

std::string read_ldap_attribute(const YamlValue& value) {
  if (!is_ldap_attribute(value.text())) value.fail_expected("the name of an attribute");
  return value.text();
}

std::vector<std::string> read_member_attributes(const YamlValue& value) {
  std::vector<std::string> names = value.names();
  if (names.empty() || !std::ranges::all_of(names, is_ldap_attribute))
    value.fail_expected("names of attributes, such as [member]");
  return names;
}

std::string read_user_filter(const YamlValue& value) {
  const bool has_variable = value.text().find("{user") != std::string::npos;
  if (!is_ldap_filter(value.text()) || has_variable)
    value.fail_expected("an LDAP filter without variables, such as (objectClass=person)");
  return value.text();
}

std::string read_account_password(const YamlValue& value) {
  if (value.node().text.empty())
    value.fail("is empty, which a directory may accept as an anonymous login; expected a password");
  return value.text();
}

constexpr std::string_view kAccountWords[] = {"user", "anonymous"};
constexpr YamlKey kAccountKeys[] = {
    key<&LdapAccount::dn, &YamlValue::text>("dn", kText | kRequired),
    key<&LdapAccount::password, read_account_password>("password", kText | kRequired),
};
constexpr YamlMapping kAccount{"auth.ldap", kAccountKeys};

LdapAccount read_ldap_account(const YamlValue& value) {
  if (value.node().kind == YamlNode::Kind::kScalar)
    return {static_cast<LdapAccount::Kind>(value.choice(kAccountWords))};
  LdapAccount account{LdapAccount::Kind::kService};
  YamlFields(value, kAccount).read_into(&account);
  return account;
}

constexpr YamlKey kUserSearchKeys[] = {
    key<&LdapUserSearch::base, read_dn>("base", kText | kRequired),
    key<&LdapUserSearch::attribute, read_ldap_attribute>("attribute"),
    key<&LdapUserSearch::value, read_user_pattern>("value"),
};
constexpr YamlMapping kUserSearch{"auth.ldap", kUserSearchKeys};

constexpr YamlKey kGroupPermissionKeys[] = {
    key<&PermissionDefinition::vhost, &YamlValue::name>("vhost"),
    key<&PermissionDefinition::configure, &YamlValue::pattern>("configure"),
    key<&PermissionDefinition::write, &YamlValue::pattern>("write"),
    key<&PermissionDefinition::read, &YamlValue::pattern>("read"),
};
constexpr YamlMapping kGroupPermission{"auth.ldap", kGroupPermissionKeys};

constexpr YamlKey kGroupTopicKeys[] = {
    key<&TopicPermissionDefinition::vhost, &YamlValue::name>("vhost"),
    key<&TopicPermissionDefinition::exchange, &YamlValue::name>("exchange", kText | kRequired),
    key<&TopicPermissionDefinition::write, &YamlValue::pattern>("write"),
    key<&TopicPermissionDefinition::read, &YamlValue::pattern>("read"),
};
constexpr YamlMapping kGroupTopic{"auth.ldap", kGroupTopicKeys};

template <typename Permission>
std::vector<Permission> read_group_permissions(const YamlValue& value, const YamlKey& row) {
  std::vector<Permission> permissions;
  for (const YamlValue& item : one_or_list(value)) {
    Permission& permission = permissions.emplace_back();
    permission.vhost = "/";
    YamlFields(item, *row.mapping).read_into(&permission);
  }
  return permissions;
}

constexpr YamlKey kGroupKeys[] = {
    key<&LdapGroup::tags, &YamlValue::names>("tags", kText | kList),
    key<&LdapGroup::permissions, read_group_permissions<PermissionDefinition>>("permissions", kList,
                                                                               &kGroupPermission),
    key<&LdapGroup::topic_permissions, read_group_permissions<TopicPermissionDefinition>>(
        "topic_permissions", kList, &kGroupTopic),
};
constexpr YamlMapping kGroup{"auth.ldap", kGroupKeys};

void check_group(const YamlValue& value, const LdapGroup& group) {
  constexpr auto kTags = std::to_array<std::string_view>(
      {"administrator", "monitoring", "policymaker", "management", "impersonator"});
  for (const std::string& tag : group.tags) {
    if (const std::string_view meant = nearest_name(tag, kTags); !meant.empty() && meant != tag)
      value.fail("has the unknown tag '" + tag + "'; did you mean " + std::string(meant) + "?");
  }
  for (const TopicPermissionDefinition& topic : group.topic_permissions) {
    const auto applies = [&topic](const PermissionDefinition& it) {
      return it.vhost == topic.vhost || it.vhost == LdapGroup::kEveryVhost ||
             topic.vhost == LdapGroup::kEveryVhost;
    };
    if (std::ranges::none_of(group.permissions, applies)) {
      value.fail(
          "has a topic permission that restricts nothing; expected `permissions` for vhost '" +
          topic.vhost + "' in the same group");
    }
  }
}

std::vector<LdapGroup> read_ldap_groups(const YamlValue& value) {
  std::vector<LdapGroup> groups;
  for (const auto& [dn, item] : value.entries()) {
    // Anybody who may create a group somewhere could give it a name that is mapped.
    if (!normalize_dn(dn))
      item.fail(
          "is not a DN; expected the complete DN, such as cn=ops,ou=groups,dc=example,dc=org");
    LdapGroup& group = groups.emplace_back();
    group.dn = dn;
    YamlFields(item, kGroup).read_into(&group);
    check_group(item, group);
  }
  return groups;
}

constexpr YamlKey kQueryKeys[] = {
    key<&LdapQueries::tags, &YamlValue::text>("tags"),
    key<&LdapQueries::vhost_access, &YamlValue::text>("vhost_access"),
    key<&LdapQueries::resource_access, &YamlValue::text>("resource_access"),
    key<&LdapQueries::topic_access, &YamlValue::text>("topic_access"),
};
constexpr YamlMapping kQueries{"auth.ldap", kQueryKeys};

void check_ldap_queries(const YamlFields& queries, const LdapSettings& settings) {
  const std::string& base = settings.group_base;
  if (const auto tags = queries.find("tags"))
    check_ldap_text(*tags, [&base](const std::string& it) { parse_ldap_tag_queries(it, base); });
  for (const std::string_view name : {"vhost_access", "resource_access", "topic_access"}) {
    const bool is_required = !settings.internal_permissions && name != "topic_access";
    const auto query = is_required ? queries.require(name) : queries.find(name);
    if (!query) continue;
    if (settings.internal_permissions)
      query->fail("would be ignored; expected no such query with internal_permissions");
    check_ldap_text(*query, [&base](const std::string& it) { parse_ldap_query(it, base); });
  }
}

constexpr YamlKey kLdapKeys[] = {
    key<&LdapSettings::servers, read_ldap_servers>("servers", kText | kList | kRequired),
    flag<&LdapSettings::start_tls>("start_tls"),
    key<&LdapSettings::ca_file, path_from_config>("ca"),
    key<&LdapSettings::certificate_file, path_from_config>("certificate"),
    key<&LdapSettings::key_file, path_from_config>("key"),
    key<&LdapSettings::key_password, &YamlValue::text>("key_password"),
    key<&LdapSettings::server_name, &YamlValue::name>("server_name"),
    key<&LdapSettings::user_dn, read_user_pattern>("user_dn"),
    key<&LdapSettings::bind_name, read_user_pattern>("bind_name"),
    key<&LdapSettings::search, read_section<LdapUserSearch>>("search", 0, &kUserSearch),
    key<&LdapSettings::user_filter, read_user_filter>("user_filter"),
    key<&LdapSettings::account, read_ldap_account>("account", 0, &kAccount, kAccountWords),
    key<&LdapSettings::query_account, read_ldap_account>("query_account", 0, &kAccount,
                                                         kAccountWords),
    key<&LdapSettings::groups, read_ldap_groups>("groups", kMapOfMappings, &kGroup),
    key<&LdapSettings::group_base, read_dn>("group_base"),
    key<&LdapSettings::member_attributes, read_member_attributes>("member_attributes",
                                                                  kText | kList),
    flag<&LdapSettings::nested_groups>("nested_groups"),
    key<&LdapSettings::queries, read_section<LdapQueries>>("queries", 0, &kQueries),
    flag<&LdapSettings::internal_permissions>("internal_permissions"),
    duration<&LdapSettings::timeout_ms>("timeout", 1, 60'000),
    duration<&LdapSettings::idle_timeout_ms>("idle_timeout", 0, 86'400'000),
    duration<&LdapSettings::cache_ms>("cache", 0, 86'400'000),
};

void check_ldap_transport(const YamlFields& fields, const LdapSettings& settings) {
  if (!settings.certificate_file.empty()) fields.require("key");
  if (!settings.key_file.empty()) fields.require("certificate");
  if (settings.start_tls || std::ranges::all_of(settings.servers, &LdapServer::is_ldaps)) return;
  for (const char* name : {"ca", "certificate", "server_name"}) {
    if (const auto unused = fields.find(name))
      unused->fail("does not protect an ldap:// server; expected ldaps:// or `start_tls: true`");
  }
}

void check_ldap_users(const YamlFields& fields, const LdapSettings& settings) {
  if (settings.search.has_value() != settings.user_dn.empty())
    fields.value().fail("does not say how to find a user; expected either user_dn or search");
  const bool searches_as_user =
      settings.search && settings.account.kind == LdapAccount::Kind::kUser;
  if (searches_as_user && settings.bind_name.empty())
    fields.require("search").fail("has no account; expected `account`, or `bind_name`");
  if (settings.search && !searches_as_user && !settings.bind_name.empty())
    fields.require("bind_name").fail("would be ignored, because `search` finds the user's DN");
}

void check_ldap_permissions(const YamlFields& fields, const LdapSettings& settings) {
  if (const auto queries = fields.find("queries")) {
    if (fields.find("groups")) queries->fail("cannot be combined with `groups`; expected only one");
    return check_ldap_queries(YamlFields(*queries, kQueries), settings);
  }
  if (!settings.internal_permissions && settings.groups.empty()) {
    fields.value().fail(
        "gives nobody a permission; expected groups, queries or `internal_permissions: true`");
  }
  const auto has_permissions = [](const LdapGroup& it) { return !it.permissions.empty(); };
  if (settings.internal_permissions && std::ranges::any_of(settings.groups, has_permissions))
    fields.require("groups").fail("has permissions; expected only tags with internal_permissions");
  if (!settings.groups.empty() && !settings.search && !normalize_dn(settings.user_dn))
    fields.require("user_dn").fail(
        "is not a DN, so no group can list it; expected a DN or `search`");
}

}  // namespace

constinit const YamlMapping kLdap{"auth.ldap", kLdapKeys};

LdapSettings read_ldap(const YamlValue& value) {
  const YamlFields fields(value, kLdap);
  LdapSettings settings;
  fields.read_into(&settings);
  if (!fields.find("query_account")) settings.query_account = settings.account;
  check_ldap_transport(fields, settings);
  check_ldap_users(fields, settings);
  check_ldap_permissions(fields, settings);
  return settings;
}

}  // namespace leveret::config::yaml_keys
