#include "config/metadata/remembered_row.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <type_traits>

#include "config/yaml/included_definitions.h"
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
auto stored_members(Configuration& it) {
  return std::tie(it.file, it.definitions, it.users_configured, it.opens_container_listeners,
                  it.settings.loopback_users, it.settings.event_exchange.enabled,
                  it.settings.event_exchange.vhost, it.settings.auth.methods.backends,
                  it.settings.auth.methods.mechanisms, it.findings, it.settings.amqp10.enabled);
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
    } else {
      std::apply([&parts](auto&... part) { (write_member(parts, part), ...); },
                 stored_members(member));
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
    } else {
      std::apply([&parts](auto&... part) { (read_member(parts, part), ...); },
                 stored_members(member));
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

}  // namespace

Change remembered_row(const Configuration& applied) {
  Configuration kept = applied;
  drop_durable_objects(&kept.definitions);
  std::erase_if(kept.findings,
                [](const auto& it) { return std::string_view(it.trouble) != kDefinitionsEmpty; });
  protocol::FieldTableBuilder value;
  write_member(value, kept);
  return put_parameter({"", kRememberedComponent, kRememberedName, value.take()},
                       Origin::kConfiguration);
}

std::optional<Configuration> read_remembered_row(const StoredDefinitions& stored) {
  for (const auto& [row, origin] : stored.parameters) {
    if (origin != Origin::kConfiguration || row.component != kRememberedComponent ||
        row.name != kRememberedName)
      continue;
    Configuration remembered;
    auto value = protocol::FieldTable(row.value).begin();
    read_member(value, remembered);
    for (ConfigurationFinding& finding : remembered.findings) finding.trouble = kDefinitionsEmpty;
    return remembered;
  }
  return std::nullopt;
}

}  // namespace leveret::config
