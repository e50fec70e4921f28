#include "server/management/api/definitions/policies.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "config/model/redelivery_keys.h"
#include "config/model/setting_table.h"
#include "server/management/api/definitions/catalog_calls.h"
#include "server/management/api/endpoints.h"

namespace leveret::server {
namespace {

using config::Catalog;

std::optional<std::string_view> strongest(const config::AppliedPolicies& policies) {
  return policies.empty() ? std::nullopt : std::optional<std::string_view>(policies.front()->name);
}

// Merges the keys of the policies and operator policies. Arguments are ignored.
std::map<std::string_view, protocol::FieldValue> merged_keys(
    const config::EffectivePolicy& policy) {
  std::map<std::string_view, protocol::FieldValue> keys;
  std::map<std::string_view, protocol::FieldValue> of_operator;
  for (const auto& [from, to] :
       {std::pair(&policy.policies, &keys), {&policy.operator_policies, &of_operator}}) {
    for (const auto& one : *from) {
      for (const auto& [key, value] : protocol::FieldTable(one->definition))
        to->emplace(key, value);
    }
  }
  for (const auto& [key, value] : of_operator) {
    // A negative value means no limit, and the cast makes it the largest value.
    const auto bound = [](const protocol::FieldValue& of) {
      return static_cast<std::uint64_t>(of.integer().value_or(-1));
    };
    const config::Setting* row = config::find_policy_key(key);
    const bool limits_delivery =
        row != nullptr && row->policy.precedence == config::Setting::Precedence::kLowestAboveZero;
    if (limits_delivery ? config::delivery_bound(value) <= config::delivery_bound(keys[key])
                        : bound(value) <= bound(keys[key]))
      keys[key] = value;
  }
  return keys;
}

bool lacks_other_setting(std::string_view key, const config::QueueSettings& queue) {
  if (key == "dead-letter-strategy")
    return queue.dead_letter_strategy == config::DeadLetterStrategy::kAtLeastOnce &&
           !queue.keeps_dead_letters();
  if (key == "delayed-retry-backoff") return !config::retry_waits_can_grow(queue);
  return key == config::kGroupConcurrencyKey && !queue.group_by;
}

bool is_operator_policy(const Call& call) {
  return call.request.path[1] == "operator-policies";
}

auto policies_of(const Call& call) {
  return is_operator_policy(call) ? &Catalog::operator_policies : &Catalog::policies;
}

HttpResponse list_policies(Call& call) {
  Listing list(call);
  for (const auto& entry : (*call.catalog).*policies_of(call)) {
    const config::PolicyDefinition& policy = entry.second;
    if (!selects(call, "vhost", policy.vhost) || !selects(call, "name", policy.name) ||
        !call.sees_objects_in(policy.vhost))
      continue;
    const auto write = [&](JsonWriter& out) {
      write_fields(out.field("vhost", policy.vhost), policy);
      write_origin(out, call, policies_of(call), policy);
    };
    list.add(write, policy.name);
  }
  return list.answer(call.parts.contains("name"));
}

HttpResponse put_policy(Call& call) {
  return put_in_catalog(call, [&](Catalog& catalog) {
    return (catalog.*policies_of(call))
        .put(read_policy(catalog, call["vhost"], call["name"], call.body(),
                         is_operator_policy(call)));
  });
}

HttpResponse delete_policy(Call& call) {
  return change_in_catalog(call, [&](Catalog& catalog) {
    return (catalog.*policies_of(call)).remove({call["vhost"], call["name"]});
  });
}

}  // namespace

void write_policies(JsonWriter& out, const config::EffectivePolicy& policy) {
  out.field("policy", strongest(policy.policies))
      .field("operator_policy", strongest(policy.operator_policies));
  out.object("effective_policy_definition", [&] {
    for (const auto& [key, value] : merged_keys(policy)) out.field(key, value);
  });
}

void write_settings(JsonWriter& out, const config::EffectivePolicy& policy,
                    protocol::FieldTable arguments, const config::QueueSettings& queue) {
  // No policy can set these arguments, so they are always in effect.
  constexpr auto kOwnArguments =
      std::to_array<std::string_view>({"x-delayed-type", "x-recent-history-length", "x-cache-size",
                                       "x-cache-ttl", "hash-header", "hash-property"});
  const auto is_own = [&](std::string_view name) {
    const config::Setting* row = config::find_queue_argument(name);
    if (row == nullptr) return has_word(kOwnArguments, name);
    return row->field.store != nullptr &&
           (!row->is_policy_key() ||
            row->policy.precedence == config::Setting::Precedence::kAnyTrue);
  };
  const auto write_all = [&](protocol::FieldTable table, const char* source,
                             const config::PolicyDefinition* from) {
    for (const auto& entry : table) {
      const config::EffectiveKey* key = policy.find(entry.name);
      if (key == nullptr && entry.name.starts_with("x-")) key = policy.find(entry.name.substr(2));
      const config::Setting* known = key == nullptr ? nullptr : config::find_policy_key(key->name);
      out.object([&] {
        out.field("key", key == nullptr ? entry.name : key->name)
            .field("value", entry.value)
            .field("source", source);
        if (from != nullptr) out.field("policy", from->name);
        out.field("in_force", known == nullptr
                                  ? is_own(entry.name)
                                  : key->policy.get() == from && !known->policy.what.empty() &&
                                        !lacks_other_setting(key->name, queue));
      });
    }
  };
  out.array("settings", [&] {
    write_all(arguments, "argument", nullptr);
    for (const auto& one : policy.policies)
      write_all(protocol::FieldTable(one->definition), "policy", one.get());
    for (const auto& one : policy.operator_policies)
      write_all(protocol::FieldTable(one->definition), "operator_policy", one.get());
  });
}

Endpoints policy_endpoints() {
  using enum Role;
  return {
      {"GET", "policies/:vhost?", kManagement, list_policies},
      {"GET", "policies/:vhost/:name", kPolicymaker, list_policies},
      {"PUT", "policies/:vhost/:name", kPolicymaker, put_policy},
      {"DELETE", "policies/:vhost/:name", kPolicymaker, delete_policy},
      {"GET", "operator-policies/:vhost?", kManagement, list_policies},
      {"GET", "operator-policies/:vhost/:name", kAdministrator, list_policies},
      {"PUT", "operator-policies/:vhost/:name", kAdministrator, put_policy},
      {"DELETE", "operator-policies/:vhost/:name", kAdministrator, delete_policy},
  };
}

}  // namespace leveret::server
