#include "config/metadata/remembered_row.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <type_traits>

#include "config/model/catalog.h"
#include "config/model/vhost_limits.h"
#include "config/yaml/included_definitions.h"
#include "protocol/base/crypto.h"
#include "protocol/field_table.h"

namespace leveret::config {
namespace {

constexpr const char* kRememberedComponent = "configuration";
constexpr const char* kRememberedName = "last-applied";

// The order of these members is the stored format. Add new ones only at the end of a list.
auto stored_members(PublishLimits& it) {
  return std::tie(it.max_rate, it.max_bytes_rate);
}
auto stored_members(VhostDefinition& it) {
  return std::tie(it.name, it.description, it.tags, it.limits.max_connections, it.limits.max_queues,
                  it.limits.publish, it.default_queue_type, it.protected_from_deletion, it.tracing,
                  it.built_in);
}
auto stored_members(UserDefinition& it) {
  return std::tie(it.name, it.password_hash, it.hashing_algorithm, it.tags,
                  it.limits.max_connections, it.limits.max_channels, it.limits.publish,
                  it.built_in);
}
auto stored_members(PermissionDefinition& it) {
  return std::tie(it.user, it.vhost, it.configure, it.write, it.read, it.built_in);
}
auto stored_members(TopicPermissionDefinition& it) {
  return std::tie(it.user, it.vhost, it.exchange, it.write, it.read);
}
auto stored_members(PolicyDefinition& it) {
  return std::tie(it.vhost, it.name, it.pattern, it.apply_to, it.priority, it.definition, it.merge);
}
auto stored_members(ExchangeDefinition& it) {
  return std::tie(it.vhost, it.name, it.type, it.durable, it.auto_delete, it.internal,
                  it.arguments);
}
auto stored_members(QueueDefinition& it) {
  return std::tie(it.vhost, it.name, it.durable, it.auto_delete, it.arguments);
}
auto stored_members(BindingDefinition& it) {
  return std::tie(it.vhost, it.source, it.destination, it.destination_kind, it.routing_key,
                  it.arguments);
}
auto stored_members(Definitions& it) {
  return std::tie(it.vhosts, it.users, it.permissions, it.topic_permissions, it.policies,
                  it.operator_policies, it.exchanges, it.queues, it.bindings);
}
auto stored_members(ConfigurationFinding& it) {
  return std::tie(it.text);
}
auto stored_members(ParameterDefinition& it) {
  return std::tie(it.vhost, it.component, it.name, it.value);
}
auto stored_members(HeldKey& it) {
  return std::tie(it.key, it.policies, it.operator_policies);
}
auto stored_members(EarlierTtl& it) {
  return std::tie(it.published_until_ms, it.ttl_ms);
}
auto stored_members(QueueHold& it) {
  return std::tie(it.vhost, it.name, it.message_ttl_ms, it.expires_ms, it.max_length,
                  it.max_length_bytes, it.max_age_ms, it.key_ttl_ms, it.overflow,
                  it.dead_letter_exchange, it.dead_letter_routing_key, it.dead_letter_strategy,
                  it.waits_for_reload, it.keys, it.earlier_ttls);
}
auto stored_members(AlternateHold& it) {
  return std::tie(it.vhost, it.exchange, it.alternate, it.policy);
}
auto stored_members(AppliedState& it) {
  return std::tie(it.version, it.file.digest, it.file.time_ms, it.holds, it.absent_parameters,
                  it.http_auth_digest, it.oauth_digest, it.alternates, it.held_discard_bytes,
                  it.other_exchange_arguments, it.unmatched_entries, it.waiting_exchanges,
                  it.queue_arguments, it.ldap_digest, it.ldap, it.ldap_queries);
}
// The settings that decide about access, or about how long messages are kept.
auto stored_members(Settings& it) {
  return std::tie(it.loopback_users, it.auth.methods.backends, it.auth.methods.mechanisms,
                  it.management.basic_auth, it.amqp10.enabled, it.amqp10.anonymous.allowed,
                  it.amqp10.anonymous.user, it.amqp10.anonymous_is_local, it.mqtt.anonymous.allowed,
                  it.mqtt.anonymous.user, it.mqtt.certificate_login, it.stomp.anonymous.allowed,
                  it.stomp.anonymous.user, it.stomp.certificate_login, it.stomp.implicit_connect,
                  it.websocket.allowed_origins, it.mqtt.session_max_messages,
                  it.mqtt.session_max_bytes, it.mqtt.session_expiry_max_s,
                  it.compatibility.rabbitmq4_quorum_queues, it.discarded.max_bytes,
                  it.discarded.max_age_ms, it.default_queue_type, it.event_exchange.enabled,
                  it.event_exchange.vhost);
}
// Whom a login service admits. These are only compared, because a URL may hold a secret.
auto stored_members(HttpAuthSettings& it) {
  return std::tie(it.user_url, it.vhost_url, it.resource_url, it.topic_url);
}
auto stored_members(OAuthSettings& it) {
  return std::tie(it.resource_server_id, it.issuer, it.jwks_url, it.algorithms, it.scope_prefix,
                  it.additional_scopes_key, it.verify_aud, it.require_exp);
}
auto stored_members(LdapUserSearch& it) {
  return std::tie(it.base, it.attribute, it.value);
}
auto stored_members(LdapGroup& it) {
  return std::tie(it.dn, it.tags, it.permissions, it.topic_permissions);
}
auto stored_members(LdapQueries& it) {
  return std::tie(it.tags, it.vhost_access, it.resource_access, it.topic_access);
}
auto stored_members(LdapSettings& it) {
  return std::tie(it.user_dn, it.bind_name, it.search, it.user_filter, it.groups, it.queries,
                  it.internal_permissions, it.group_base, it.member_attributes, it.nested_groups);
}
auto stored_members(Configuration& it) {
  return std::tie(it.file, it.definitions, it.users_configured, it.opens_container_listeners,
                  it.settings.loopback_users, it.settings.event_exchange.enabled,
                  it.settings.event_exchange.vhost, it.settings.auth.methods.backends,
                  it.settings.auth.methods.mechanisms, it.findings, it.settings.amqp10.enabled,
                  it.applied, it.settings, it.definitions.parameters, it.loopback_users_configured,
                  it.opens_guest_by_default, it.default_login_given);
}

// These follow the members of a vhost, but only if one is set. So a file without them has the same
// digest on the nodes of a cluster that run an earlier release.
std::vector<std::int64_t*> limits_without_column(VhostDefinition& vhost) {
  std::vector<std::int64_t*> limits;
  for (const VhostLimitKey& key : kVhostLimitKeys) {
    if (!key.has_column) limits.push_back(&(vhost.limits.*key.member));
  }
  return limits;
}

// Lists and structures become tables whose entries have no names.
template <typename Member>
void write_member(protocol::FieldTableBuilder& out, Member& member) {
  if constexpr (std::is_same_v<Member, std::string> || std::is_same_v<Member, std::string_view>) {
    out.string("", member);
  } else if constexpr (std::is_scalar_v<Member>) {
    out.int64("", static_cast<std::int64_t>(member));
  } else {
    protocol::FieldTableBuilder parts;
    if constexpr (requires { member.begin(); }) {
      for (auto& item : member) write_member(parts, item);
    } else if constexpr (requires { member.has_value(); }) {
      if (member) write_member(parts, *member);
    } else {
      std::apply([&parts](auto&... part) { (write_member(parts, part), ...); },
                 stored_members(member));
    }
    if constexpr (std::is_same_v<Member, VhostDefinition>) {
      const auto limits = limits_without_column(member);
      if (std::ranges::any_of(limits, [](const std::int64_t* it) { return *it != -1; })) {
        for (std::int64_t* limit : limits) write_member(parts, *limit);
      }
    }
    out.table("", parts.bytes());
  }
}

template <typename Member>
void read_member(protocol::FieldTable::Iterator& next, Member& member) {
  const auto end = protocol::FieldTable().end();
  const bool is_stored = next != end;
  if (!is_stored) return;
  if constexpr (std::is_same_v<Member, std::string>) {
    member = next->value.payload;
  } else if constexpr (std::is_same_v<Member, std::string_view>) {
    // Only mechanisms are views, and they must outlive the row.
    const auto known = std::ranges::find(kAuthMechanisms, next->value.payload);
    if (known != kAuthMechanisms.end()) member = *known;
  } else if constexpr (std::is_scalar_v<Member>) {
    member = static_cast<Member>(next->value.integer().value_or(0));
  } else {
    auto parts = protocol::FieldTable(next->value.payload).begin();
    if constexpr (requires { member.begin(); }) {
      member.clear();
      while (parts != end) read_member(parts, member.emplace_back());
    } else if constexpr (requires { member.has_value(); }) {
      if (parts != end) read_member(parts, member.emplace());
    } else {
      std::apply([&parts](auto&... part) { (read_member(parts, part), ...); },
                 stored_members(member));
    }
    if constexpr (std::is_same_v<Member, VhostDefinition>) {
      for (std::int64_t* limit : limits_without_column(member)) read_member(parts, *limit);
    }
  }
  ++next;
}

// Durable exchanges and queues, and the bindings between them, have rows of their own.
void drop_durable_objects(Definitions* all) {
  using enum DestinationKind;
  std::erase_if(all->exchanges, [](const auto& it) { return it.durable; });
  std::erase_if(all->queues, [](const auto& it) { return it.durable; });
  std::set<std::tuple<DestinationKind, std::string_view, std::string_view>> transient;
  for (const auto& it : all->exchanges) transient.emplace(kExchange, it.vhost, it.name);
  for (const auto& it : all->queues) transient.emplace(kQueue, it.vhost, it.name);
  std::erase_if(all->bindings, [&transient](const BindingDefinition& it) {
    return !transient.contains({kExchange, it.vhost, it.source}) &&
           !transient.contains({it.destination_kind, it.vhost, it.destination});
  });
}

std::string digest_of_members(auto... members) {
  protocol::FieldTableBuilder bytes;
  (write_member(bytes, members), ...);
  return encode_hex(sha256(bytes.bytes()));
}

std::string digest_of_oauth(const AuthSettings& auth) {
  std::string digest = digest_of_members(auth.oauth2);
  if (!auth.oauth2) return digest;
  for (const auto& [alias, scopes] : auth.oauth2->scope_aliases)
    digest = digest_of_members(digest, alias, scopes);
  return digest;
}

std::string digest_of_ldap(const std::optional<LdapSettings>& ldap) {
  return ldap ? digest_of_members(ldap) : "";
}

bool may_hold_password(const ParameterDefinition& parameter) {
  return parameter.value.find('@') != std::string::npos ||
         parameter.value.find("password") != std::string::npos;
}

// Replaces the parameters that may be secret by their digests.
void hide_passwords(Configuration* kept) {
  std::erase_if(kept->definitions.parameters, [kept](const ParameterDefinition& it) {
    if (!may_hold_password(it) || kept->definitions.exported_parameters.contains(catalog_key(it)))
      return false;
    kept->applied.absent_parameters.push_back(
        {it.vhost, it.component, it.name, digest_of_parameter(it)});
    return true;
  });
}

}  // namespace

bool is_replicated(const Configuration& configuration) {
  return configuration.settings.cluster || configuration.settings.replication ||
         configuration.is_outdated;
}

std::string digest_of_parameter(const ParameterDefinition& parameter) {
  return digest_of_members(parameter.value);
}

FileIdentity identity_of(const Configuration& file, std::int64_t read_at_ms) {
  const Settings& settings = file.settings;
  const std::string secret = settings.cluster       ? settings.cluster->secret
                             : settings.replication ? settings.replication->secret
                                                    : "";
  Definitions all = file.definitions;
  // Each process salts a password differently. The digest is stored, so without a secret it would
  // be a fast hash for guessing passwords.
  for (UserDefinition& user : all.users) {
    if (!user.password.text.empty()) user.password_hash = secret.empty() ? "" : user.password.text;
  }
  // Without LDAP, this is the digest that earlier releases compute.
  const std::string services = digest_of_oauth(settings.auth) + digest_of_ldap(settings.auth.ldap) +
                               digest_of_ldap(file.ldap.pending);
  return {digest_of_members(secret, all, all.parameters, settings, file.loopback_users_configured,
                            settings.auth.http, services),
          read_at_ms};
}

void copy_replicated(const Configuration& applied, Configuration* file) {
  const Keyed<ParameterDefinition> own = catalog_of(file->definitions).parameters;
  Settings settings = applied.settings;
  stored_members(file->settings) = stored_members(settings);
  file->definitions = applied.definitions;
  file->users_configured = applied.users_configured;
  file->default_login_given = applied.default_login_given;
  file->loopback_users_configured = applied.loopback_users_configured;
  file->opens_guest_by_default = applied.opens_guest_by_default;
  file->applied = applied.applied;
  const auto report = [file](const std::string& what) {
    file->add_finding("setting_ignored",
                      what +
                          " is not in use, because this node's file does not have it as it was "
                          "last applied. Update the file, and run `leveretctl reload`");
  };
  std::erase_if(file->applied.absent_parameters, [&](const ParameterDefinition& absent) {
    const ParameterDefinition* same = own.get(catalog_key(absent));
    const bool is_known = same != nullptr && digest_of_parameter(*same) == absent.value;
    is_known ? file->definitions.parameters.push_back(*same)
             : report("the " + absent.component + " '" + absent.name + "' in vhost '" +
                      absent.vhost + "'");
    return is_known;
  });
  AuthSettings& auth = file->settings.auth;
  if (digest_of_members(auth.http) != applied.applied.http_auth_digest) {
    auth.http.reset();
    report("auth.http");
  }
  if (digest_of_oauth(auth) != applied.applied.oauth_digest) {
    auth.oauth2.reset();
    report("auth.oauth2");
  }
  if (digest_of_ldap(auth.ldap) != applied.applied.ldap_digest) {
    auth.ldap.reset();
    report("auth.ldap");
  }
}

Change remembered_row(const Configuration& applied) {
  Configuration kept = applied;
  hide_passwords(&kept);
  if (!is_replicated(kept)) {
    drop_durable_objects(&kept.definitions);
  } else if (!kept.is_outdated) {
    kept.applied.http_auth_digest = digest_of_members(kept.settings.auth.http);
    kept.applied.oauth_digest = digest_of_oauth(kept.settings.auth);
    kept.applied.ldap_digest = digest_of_ldap(kept.settings.auth.ldap);
  }
  std::erase_if(kept.findings,
                [](const auto& it) { return std::string_view(it.trouble) != kDefinitionsEmpty; });
  protocol::FieldTableBuilder value;
  write_member(value, kept);
  return put_parameter({"", kRememberedComponent, kRememberedName, value.take()},
                       Origin::kConfiguration);
}

bool is_remembered_row(const ParameterDefinition& row, Origin origin) {
  return origin == Origin::kConfiguration && row.component == kRememberedComponent &&
         row.name == kRememberedName;
}

std::optional<Configuration> read_remembered_row(const StoredDefinitions& stored) {
  for (const auto& [row, origin] : stored.parameters) {
    if (!is_remembered_row(row, origin)) continue;
    Configuration remembered;
    auto value = protocol::FieldTable(row.value).begin();
    read_member(value, remembered);
    for (ConfigurationFinding& finding : remembered.findings) finding.trouble = kDefinitionsEmpty;
    for (QueueHold& hold : remembered.applied.holds) hold.derive_keys();
    for (const ParameterDefinition& it : remembered.definitions.parameters)
      remembered.definitions.exported_parameters.insert(catalog_key(it));
    return remembered;
  }
  return std::nullopt;
}

}  // namespace leveret::config
