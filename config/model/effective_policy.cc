#include "config/model/effective_policy.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <utility>

#include "config/model/exchange_rules.h"
#include "config/model/redelivery_keys.h"
#include "config/model/setting_table.h"

namespace leveret::config {

using protocol::FieldTable;
using protocol::FieldValue;

namespace {

using Source = EffectiveKey::Source;
using Policy = std::shared_ptr<const PolicyDefinition>;

constexpr std::string_view kPausedKey = "paused";

// Who wants to set a key.
struct Claims {
  bool argument = false;
  Policy policy;
  Policy operator_policy;
};
using ClaimsByKey = std::map<std::string_view, Claims>;

std::optional<FieldValue> value_in(const Policy& policy, std::string_view key) {
  return policy ? FieldTable(policy->definition).find(key) : std::nullopt;
}

void add_claims(const AppliedPolicies& policies, std::uint8_t types, Policy Claims::*holder,
                ClaimsByKey* claims) {
  for (const Policy& policy : policies) {
    for (const FieldTable::Entry& entry : FieldTable(policy->definition)) {
      const Setting* key = find_policy_key(entry.name);
      if (key == nullptr || (key->reached_types(policy->apply_to) & types) == 0) continue;
      if (key->has(Setting::kKeyWasIgnored) && !key->fits(entry.value)) continue;
      if (entry.name == kRetryTypeKey && lacks_retry_min(FieldTable(policy->definition))) continue;
      Policy& strongest = (*claims)[key->key()].*holder;
      if (!strongest) strongest = policy;
    }
  }
}

ClaimsByKey claims_on_queue(const QueueSettings& from_arguments, const EffectivePolicy& applied) {
  ClaimsByKey claims;
  const auto type = static_cast<std::uint8_t>(1 << static_cast<int>(from_arguments.type));
  add_claims(applied.policies, type, &Claims::policy, &claims);
  add_claims(applied.operator_policies, type, &Claims::operator_policy, &claims);
  for (const Setting& row : all_settings()) {
    if (row.field.get != nullptr && row.field.get(from_arguments) && row.is_argument() &&
        row.is_policy_key() && row.policy.precedence != Setting::Precedence::kAnyTrue)
      claims[row.key()].argument = true;
  }
  return claims;
}

EffectiveKey from(Source source, std::string_view name, const Claims& claims) {
  return {name, source,
          source == Source::kPolicy           ? claims.policy
          : source == Source::kOperatorPolicy ? claims.operator_policy
                                              : nullptr};
}

// Who wins where nothing is compared.
Source first_of(const Claims& claims, std::initializer_list<Source> order) {
  for (const Source source : order) {
    if (source == Source::kArgument ? claims.argument
        : source == Source::kPolicy ? claims.policy != nullptr
                                    : claims.operator_policy != nullptr) {
      return source;
    }
  }
  return Source::kArgument;
}

Source lowest(const Setting& row, const Claims& claims, QueueSettings* settings) {
  Source source = first_of(claims, {Source::kArgument, Source::kPolicy, Source::kOperatorPolicy});
  const bool zero_is_none = row.policy.precedence == Setting::Precedence::kLowestAboveZero;
  for (const Source candidate : {Source::kPolicy, Source::kOperatorPolicy}) {
    const auto value = value_in(from(candidate, row.key(), claims).policy, row.key());
    if (!value || row.value.number_of(*value) < 0) continue;
    const auto current = row.field.get(*settings);
    const bool stays =
        current &&
        (zero_is_none ? *current > 0 && *current <= delivery_bound(*value)
                      : *current <= static_cast<long double>(row.value.number_of(*value)));
    // A stream's policy takes the place of its argument, so that it can be told to keep more.
    if (stays && !(settings->type == QueueType::kStream && candidate == Source::kPolicy)) continue;
    row.store(*value, settings);
    source = candidate;
  }
  return source;
}

bool turns_on(const Policy& policy, std::string_view key) {
  const auto value = value_in(policy, key);
  return value && value->boolean().value_or(false);
}

// Sets what the key steers in *settings.
Source settle(std::string_view key, const Claims& claims, QueueSettings* settings) {
  using enum Setting::Precedence;
  // An operator policy is a cap. It must not raise the default, on which the order per key rests.
  if (key == kGroupConcurrencyKey && !claims.argument && !claims.policy) {
    settings->group_concurrency = 1;
    return Source::kOperatorPolicy;
  }
  const Setting& row = *find_policy_key(key);
  const Setting::Precedence precedence = row.policy.precedence;
  if (precedence == kLowest || precedence == kLowestAboveZero) return lowest(row, claims, settings);
  const bool is_argument_first =
      precedence == kArgumentFirst ||
      (precedence == kPolicyFirstIfQuorum && settings->type != QueueType::kQuorum);
  if (claims.argument && is_argument_first) return Source::kArgument;
  Source source = first_of(claims, {Source::kOperatorPolicy, Source::kPolicy});
  if (precedence == kAnyTrue && claims.policy && !turns_on(claims.operator_policy, key))
    source = Source::kPolicy;
  const auto value = value_in(from(source, key, claims).policy, key);
  if (value && (precedence != kAnyTrue || value->boolean() == true)) row.store(*value, settings);
  return source;
}

std::string effective_text(const EffectiveKey& key) {
  const auto value = value_in(key.policy, key.name);
  if (!value) return {};
  const auto string = value->string();
  return " " + (string ? std::string(*string) : erlang_text(*value));
}

}  // namespace

bool operator==(const EffectiveKey& a, const EffectiveKey& b) {
  if (a.name != b.name || a.source != b.source || !a.policy != !b.policy) return false;
  return !a.policy || (a.policy->name == b.policy->name && effective_text(a) == effective_text(b));
}

const EffectiveKey* EffectivePolicy::find(std::string_view name) const {
  const auto at = std::find_if(keys.begin(), keys.end(),
                               [&](const EffectiveKey& key) { return key.name == name; });
  return at == keys.end() ? nullptr : &*at;
}

const PolicyDefinition* EffectivePolicy::pausing_policy() const {
  const EffectiveKey* key = find(kPausedKey);
  return key != nullptr && turns_on(key->policy, kPausedKey) ? key->policy.get() : nullptr;
}

DiscardReasons EffectivePolicy::expected_discards() const {
  const EffectiveKey* key = find(kExpectedDiscardsKey);
  const auto value = key == nullptr ? std::nullopt : value_in(key->policy, key->name);
  return value ? read_discard_reasons(*value).value_or(DiscardReasons()) : DiscardReasons();
}

std::string EffectivePolicy::to_text() const {
  std::string text;
  for (const EffectiveKey& key : keys) {
    if (!text.empty()) text += ", ";
    text += std::string(key.name) + effective_text(key);
    if (!key.policy) {
      text += " (argument)";
    } else {
      text += key.source == Source::kPolicy ? " (policy '" : " (operator policy '";
      text += key.policy->name + "')";
    }
  }
  return text.empty() ? "nothing" : text;
}

EffectiveQueue effective_queue(const QueueSettings& from_arguments, AppliedPolicies policies,
                               AppliedPolicies operator_policies) {
  EffectiveQueue result;
  result.settings = from_arguments;
  result.policy.policies = std::move(policies);
  result.policy.operator_policies = std::move(operator_policies);
  for (const auto& [key, claims] : claims_on_queue(from_arguments, result.policy)) {
    const Source source = settle(key, claims, &result.settings);
    if (const auto cap = value_in(claims.operator_policy, key)) {
      if (key == "max-length") result.settings.operator_max_length = cap->integer().value_or(-1);
      if (key == "max-length-bytes")
        result.settings.operator_max_length_bytes = cap->integer().value_or(-1);
    }
    result.policy.keys.push_back(from(source, key, claims));
  }
  result.policy.keys.shrink_to_fit();
  result.settings.expected_discards = result.policy.expected_discards();
  return result;
}

void use_rabbitmq4_defaults(EffectiveQueue* queue) {
  constexpr std::int64_t kDeliveryLimit = 20;
  QueueSettings& settings = queue->settings;
  if (settings.type != QueueType::kQuorum) return;
  settings.counts_only_failures = true;
  settings.implicit_priorities = !settings.max_priority;
  if (!settings.declines_delivery_limit && queue->policy.find("delivery-limit") == nullptr)
    settings.delivery_limit = kDeliveryLimit;
}

EffectiveExchange effective_exchange(const std::optional<std::string>& alternate_argument,
                                     AppliedPolicies policies,
                                     protocol::FieldTable router_arguments) {
  EffectiveExchange result;
  result.alternate_exchange = alternate_argument;
  result.policy.policies = std::move(policies);
  ClaimsByKey claims;
  add_claims(result.policy.policies, Setting::kNoStreams, &Claims::policy, &claims);
  if (alternate_argument) claims[kAlternateKey].argument = true;
  if (router_arguments.find("x-cache-persistence")) claims[kCachePersistenceKey].argument = true;
  for (const std::string_view key : kRouterKeys) {
    if (router_arguments.find(key)) claims[key].argument = true;
  }
  // They were checked when the exchange was declared.
  static_cast<void>(read_router_arguments(router_arguments, &result.router));
  for (const auto& [key, claim] : claims) {
    const Source source = first_of(claim, {Source::kArgument, Source::kPolicy});
    if (key == kAlternateKey && source == Source::kPolicy)
      result.alternate_exchange = FieldTable(claim.policy->definition).get(key).string();
    result.policy.keys.push_back(from(source, key, claim));
    if (const auto& policy = result.policy.keys.back().policy) {
      set_router_key(key, *protocol::FieldTable(policy->definition).find(key), &result.router);
    }
  }
  return result;
}

}  // namespace leveret::config
