#include "server/core/control/definition_events.h"

#include "config/model/policy.h"
#include "config/model/vhost_limits.h"

namespace leveret::server {
namespace {

using protocol::FieldTableBuilder;

LifecycleEvent binding_event(LifecycleEvent::Kind kind, const Vhost& vhost,
                             const exchange::Binding& binding) {
  return {kind, FieldTableBuilder()
                    .string("vhost", vhost.name)
                    .string("source", binding.source)
                    .string("destination", binding.destination)
                    .string("destination_type", binding.to_exchange ? "exchange" : "queue")
                    .string("routing_key", binding.routing_key)
                    .table("arguments", binding.arguments)
                    .take()};
}

void emit_user_limits_event(Turn& turn, const config::UserLimits& before,
                            const config::UserDefinition& user) {
  using enum LifecycleEvent::Kind;
  const config::UserLimits& limits = user.limits;
  if (limits == before) return;
  FieldTableBuilder fields;
  fields.string("username", user.name).string("name", "limits");
  if (limits.max_connections >= 0) fields.int64("max-connections", limits.max_connections);
  if (limits.max_channels >= 0) fields.int64("max-channels", limits.max_channels);
  turn.emit_final(
      {limits == config::UserLimits() ? kUserLimitsCleared : kUserLimitsSet, fields.take()});
}

void emit_user_events(Turn& turn, const config::Catalog& before, const config::Catalog& after) {
  using enum LifecycleEvent::Kind;
  each_difference(before.users, after.users, [&](const auto&, const auto* old, const auto* fresh) {
    FieldTableBuilder fields;
    if (fresh == nullptr)
      return turn.emit_final({kUserDeleted, fields.string("name", old->name).take()});
    std::string tags;
    for (const std::string& tag : fresh->tags) protocol::append_array_string(tags, tag);
    fields.string("name", fresh->name).array("tags", tags);
    if (old == nullptr ? !tags.empty() : old->tags != fresh->tags)
      fields.boolean("tags_changed", true);
    if (old != nullptr && old->password_hash != fresh->password_hash)
      fields.boolean(fresh->password_hash.empty() ? "password_cleared" : "password_changed", true);
    turn.emit_final({old == nullptr ? kUserCreated : kUserChanged, fields.take()});
    emit_user_limits_event(turn, old == nullptr ? config::UserLimits() : old->limits, *fresh);
  });
}

void emit_permission_events(Turn& turn, const config::Catalog& before,
                            const config::Catalog& after) {
  using enum LifecycleEvent::Kind;
  const auto emit = [&turn]<typename Permission>(const auto&, const Permission* old,
                                                 const Permission* fresh) {
    const Permission& it = fresh == nullptr ? *old : *fresh;
    FieldTableBuilder fields;
    fields.string("vhost", it.vhost).string("user", it.user);
    if constexpr (std::is_same_v<Permission, config::TopicPermissionDefinition>) {
      fields.string("exchange", it.exchange);
    } else {
      fields.string("configure", it.configure);
    }
    fields.string("write", it.write).string("read", it.read);
    turn.emit_final({fresh == nullptr ? kPermissionCleared : kPermissionSet, fields.take()});
  };
  each_difference(before.permissions, after.permissions, emit);
  each_difference(before.topic_permissions, after.topic_permissions, emit);
}

void emit_policy_events(Turn& turn, const config::Keyed<config::PolicyDefinition>& before,
                        const config::Keyed<config::PolicyDefinition>& after, bool of_operator) {
  using enum LifecycleEvent::Kind;
  each_difference(before, after, [&](const auto&, const auto* old, const auto* fresh) {
    const config::PolicyDefinition& it = fresh == nullptr ? *old : *fresh;
    FieldTableBuilder fields;
    fields.string("vhost", it.vhost).string("name", it.name).boolean("operator", of_operator);
    fields.string("pattern", it.pattern).table("definition", it.definition);
    fields.int64("priority", it.priority)
        .string("apply-to", config::kApplyToNames[static_cast<std::size_t>(it.apply_to)]);
    turn.emit_final({fresh == nullptr ? kPolicyCleared : kPolicySet, fields.take()});
  });
}

// The value is left out, because it may hold a URI with a password.
void emit_parameter_events(Turn& turn, const config::Catalog& before,
                           const config::Catalog& after) {
  using enum LifecycleEvent::Kind;
  each_difference(
      before.parameters, after.parameters, [&](const auto&, const auto* old, const auto* fresh) {
        const config::ParameterDefinition& it = fresh == nullptr ? *old : *fresh;
        FieldTableBuilder fields;
        if (!it.vhost.empty()) fields.string("vhost", it.vhost);
        fields.string("component", it.component.empty() ? "global" : it.component)
            .string("name", it.name);
        turn.emit_final({fresh == nullptr ? kParameterCleared : kParameterSet, fields.take()});
      });
}

void emit_limits_event(Turn& turn, const config::VhostLimits& before,
                       const config::VhostDefinition& vhost) {
  using enum LifecycleEvent::Kind;
  const config::VhostLimits& limits = vhost.limits;
  if (limits == before) return;
  FieldTableBuilder fields;
  fields.string("vhost", vhost.name).string("name", "limits");
  for (const config::VhostLimitKey& key : config::kVhostLimitKeys) {
    if (limits.*key.member >= 0) fields.int64(key.api_name, limits.*key.member);
  }
  turn.emit_final(
      {limits == config::VhostLimits() ? kVhostLimitsCleared : kVhostLimitsSet, fields.take()});
}

std::string vhost_event_fields(const config::VhostDefinition& vhost) {
  std::string tags;
  for (const std::string& tag : vhost.tags) protocol::append_array_string(tags, tag);
  FieldTableBuilder fields;
  fields.string("description", vhost.description).array("tags", tags);
  fields.string("default_queue_type",
                vhost.default_queue_type.empty() ? "undefined" : vhost.default_queue_type);
  const std::string metadata(fields.bytes());
  fields.string("name", vhost.name).table("metadata", metadata).boolean("tracing", vhost.tracing);
  fields.boolean("deletion_protection", vhost.protected_from_deletion);
  return fields.boolean("protected_from_deletion", vhost.protected_from_deletion).take();
}

}  // namespace

void emit_queue_created(Turn& turn, const Vhost& vhost, const std::string& name,
                        const QueueRecord& queue) {
  if (!turn.wants_events()) return;
  FieldTableBuilder fields;
  if (queue.exclusive) fields.int64("owner_id", static_cast<std::int64_t>(queue.owner.value));
  turn.emit({LifecycleEvent::Kind::kQueueCreated,
             fields.string("vhost", vhost.name)
                 .string("name", name)
                 .boolean("durable", queue.durable)
                 .boolean("exclusive", queue.exclusive)
                 .boolean("auto_delete", queue.auto_delete)
                 .string("type", type_module(queue.from_arguments->type))
                 .table("arguments", queue.arguments)
                 .take()});
}

void emit_queue_deleted(Turn& turn, const Vhost& vhost, const std::string& name,
                        config::QueueType type, const std::vector<exchange::Binding>& bindings) {
  if (!turn.wants_events()) return;
  for (const exchange::Binding& binding : bindings)
    turn.emit_final(binding_event(LifecycleEvent::Kind::kBindingDeleted, vhost, binding));
  turn.emit_final({LifecycleEvent::Kind::kQueueDeleted, FieldTableBuilder()
                                                            .string("vhost", vhost.name)
                                                            .string("name", name)
                                                            .string("type", type_module(type))
                                                            .take()});
}

void emit_exchange_event(Turn& turn, LifecycleEvent::Kind kind, const Vhost& vhost,
                         const ExchangeRecord& exchange) {
  if (!turn.wants_events()) return;
  const config::AppliedPolicies& policies = exchange.policy.policies;
  turn.emit({kind, FieldTableBuilder()
                       .string("vhost", vhost.name)
                       .string("name", exchange.spec.name)
                       .string("type", exchange::exchange_type_name(exchange.spec.type))
                       .boolean("durable", exchange.durable)
                       .boolean("auto_delete", exchange.auto_delete)
                       .boolean("internal", exchange.spec.internal)
                       .table("arguments", exchange.spec.arguments)
                       .string("policy", policies.empty() ? "" : policies.front()->name)
                       .take()});
}

void emit_binding_event(Turn& turn, LifecycleEvent::Kind kind, const Vhost& vhost,
                        const exchange::Binding& binding) {
  if (turn.wants_events()) turn.emit(binding_event(kind, vhost, binding));
}

void emit_catalog_events(Turn& turn, const config::Catalog& before, const config::Catalog& after) {
  if (!turn.wants_events()) return;
  using enum LifecycleEvent::Kind;
  each_difference(
      before.vhosts, after.vhosts, [&](const auto& key, const auto* old, const auto* fresh) {
        if (old != nullptr && fresh != nullptr) {
          if (vhost_event_fields(*old) != vhost_event_fields(*fresh))
            turn.emit_final({kVhostUpdated, vhost_event_fields(*fresh)});
          return emit_limits_event(turn, old->limits, *fresh);
        }
        if (fresh != nullptr) return turn.emit_final({kVhostCreated, vhost_event_fields(*fresh)});
        turn.emit_final({kVhostDeleted, FieldTableBuilder().string("name", key[0]).take()});
      });
  emit_user_events(turn, before, after);
  emit_permission_events(turn, before, after);
  emit_parameter_events(turn, before, after);
  emit_policy_events(turn, before.policies, after.policies, /*of_operator=*/false);
  emit_policy_events(turn, before.operator_policies, after.operator_policies, /*of_operator=*/true);
}

}  // namespace leveret::server
