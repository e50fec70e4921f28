#include "config/model/effective_policy.h"

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <limits>
#include <map>
#include <utility>

#include "config/model/exchange_rules.h"
#include "config/model/policy_keys.h"
#include "config/model/redelivery_keys.h"
#include "config/model/stream_arguments.h"

namespace leveret::config {

using protocol::FieldTable;
using protocol::FieldValue;

namespace {

using Source = EffectiveKey::Source;
using Policy = std::shared_ptr<const PolicyDefinition>;

constexpr std::string_view kAlternateKey = "alternate-exchange";
constexpr std::string_view kDeadLetterExchange = "dead-letter-exchange";
constexpr std::string_view kDeadLetterRoutingKey = "dead-letter-routing-key";
constexpr std::string_view kDeadLetterStrategy = "dead-letter-strategy";
constexpr std::string_view kMessageDeduplication = "x-message-deduplication";
constexpr std::string_view kOverflow = "overflow";
constexpr std::string_view kPausedKey = "paused";

struct NumberKey {
  std::string_view name;
  std::optional<std::int64_t> QueueSettings::*member;
  // A policy may ask for more, which no clock could count.
  std::int64_t max = std::numeric_limits<std::int64_t>::max();
};
constexpr NumberKey kNumbers[] = {
    {"consumer-timeout", &QueueSettings::consumer_timeout_ms},
    {kRetryMaxKey, &QueueSettings::retry_max_ms},
    {kRetryMinKey, &QueueSettings::retry_min_ms},
    {"delivery-limit", &QueueSettings::delivery_limit},
    {"expires", &QueueSettings::expires_ms, kExpiryMaxMs},
    {"max-age", &QueueSettings::max_age_ms},
    {"max-length", &QueueSettings::max_length},
    {"max-length-bytes", &QueueSettings::max_length_bytes},
    {"message-ttl", &QueueSettings::message_ttl_ms, kExpiryMaxMs},
    {"stream-max-segment-size-bytes", &QueueSettings::segment_bytes},
};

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

std::optional<std::string> string_in(const Policy& policy, std::string_view key) {
  const auto value = value_in(policy, key);
  if (!value || !value->string()) return std::nullopt;
  return std::string(*value->string());
}

std::optional<std::int64_t> number_in(const Policy& policy, std::string_view key) {
  const auto value = value_in(policy, key);
  if (value && value->string()) return parse_stream_interval(value->payload);
  const auto number = value ? value->integer() : std::nullopt;
  // Only a delivery limit may be negative. It is none then, so any other limit is stronger.
  return number && *number < 0 ? std::nullopt : number;
}

Overflow overflow_in(const Policy& policy) {
  const auto text = string_in(policy, kOverflow);
  if (text == "reject-publish") return Overflow::kRejectPublish;
  if (text == "reject-publish-dlx") return Overflow::kRejectPublishDlx;
  return Overflow::kDropHead;
}

void add_claims(const AppliedPolicies& policies, std::uint8_t types, Policy Claims::*holder,
                ClaimsByKey* claims) {
  for (const Policy& policy : policies) {
    for (const FieldTable::Entry& entry : FieldTable(policy->definition)) {
      const PolicyKey* key = find_policy_key(entry.name);
      if (key == nullptr || (reached_types(*key, policy->apply_to) & types) == 0) continue;
      if (key->was_unchecked && !key->fits(entry.value)) continue;
      if (key->name == kRetryTypeKey && lacks_retry_min(FieldTable(policy->definition))) continue;
      Policy& strongest = (*claims)[key->name].*holder;
      if (!strongest) strongest = policy;
    }
  }
}

ClaimsByKey claims_on_queue(const QueueSettings& from_arguments, const EffectivePolicy& applied) {
  ClaimsByKey claims;
  const auto type = static_cast<std::uint8_t>(1 << static_cast<int>(from_arguments.type));
  add_claims(applied.policies, type, &Claims::policy, &claims);
  add_claims(applied.operator_policies, type, &Claims::operator_policy, &claims);
  for (const NumberKey& number : kNumbers) {
    if (from_arguments.*number.member) claims[number.name].argument = true;
  }
  if (from_arguments.deduplicates) claims[kMessageDeduplication].argument = true;
  if (from_arguments.overflow_declared) claims[kOverflow].argument = true;
  if (from_arguments.dead_letter_exchange) claims[kDeadLetterExchange].argument = true;
  if (from_arguments.dead_letter_routing_key) claims[kDeadLetterRoutingKey].argument = true;
  if (from_arguments.dead_letter_strategy) claims[kDeadLetterStrategy].argument = true;
  if (from_arguments.group_by) claims[kGroupByKey].argument = true;
  if (from_arguments.group_concurrency) claims[kGroupConcurrencyKey].argument = true;
  if (from_arguments.delivery_rate) claims[kDeliveryRateKey].argument = true;
  if (from_arguments.retry_backoff) claims[kRetryBackoffKey].argument = true;
  if (from_arguments.retry_type) claims[kRetryTypeKey].argument = true;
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

Source lowest(const NumberKey& key, const Claims& claims, QueueSettings* settings) {
  Source source = first_of(claims, {Source::kArgument, Source::kPolicy, Source::kOperatorPolicy});
  std::optional<std::int64_t>& value = settings->*key.member;
  const auto lower = [&](Source candidate, const Policy& policy) {
    const auto bound = number_in(policy, key.name);
    if (!bound || (value && *value <= *bound)) return;
    value = std::min(*bound, key.max);
    source = candidate;
  };
  // A stream's policy takes the place of its argument, so that it can be told to keep more.
  if (settings->type == QueueType::kStream && number_in(claims.policy, key.name)) value.reset();
  lower(Source::kPolicy, claims.policy);
  lower(Source::kOperatorPolicy, claims.operator_policy);
  return source;
}

// As lowest(), for a limit that may be a fraction, or 0 for none.
template <typename Number, typename Read>
Source strictest(std::string_view key, const Claims& claims, const Read& read,
                 std::optional<Number>* limit) {
  Source source = Source::kArgument;
  for (const Source candidate : {Source::kPolicy, Source::kOperatorPolicy}) {
    const auto value = value_in(from(candidate, key, claims).policy, key);
    const Number current = limit->value_or(0);
    if (!value || (current > 0 && static_cast<double>(current) <= delivery_bound(*value))) continue;
    *limit = read(*value);
    source = candidate;
  }
  return source;
}

void take_string(std::string_view key, Source source, const Claims& claims,
                 std::optional<std::string>* to) {
  if (source == Source::kPolicy) *to = string_in(claims.policy, key);
}

bool pauses_queues(const Policy& policy) {
  const auto value = value_in(policy, kPausedKey);
  return value && value->boolean().value_or(false);
}

// Sets what the key steers in *settings.
Source settle(std::string_view key, const Claims& claims, QueueSettings* settings) {
  for (const NumberKey& number : kNumbers) {
    if (number.name == key) return lowest(number, claims, settings);
  }
  if (key == kDeliveryRateKey)
    return strictest(key, claims, read_delivery_rate, &settings->delivery_rate);
  if (key == kGroupConcurrencyKey) {
    // An operator policy is a cap. It must not raise the default, on which the order per key rests.
    if (!claims.argument && !claims.policy) {
      settings->group_concurrency = 1;
      return Source::kOperatorPolicy;
    }
    return strictest(key, claims, std::mem_fn(&FieldValue::integer), &settings->group_concurrency);
  }
  if (key == kOverflow) {
    const bool quorum = settings->type == QueueType::kQuorum;
    const Source source =
        quorum ? first_of(claims, {Source::kOperatorPolicy, Source::kPolicy, Source::kArgument})
               : first_of(claims, {Source::kArgument, Source::kOperatorPolicy, Source::kPolicy});
    if (source == Source::kPolicy) settings->overflow = overflow_in(claims.policy);
    if (source == Source::kOperatorPolicy) {
      settings->overflow = overflow_in(claims.operator_policy);
    }
    return source;
  }
  if (key == kExpectedDiscardsKey)
    return first_of(claims, {Source::kOperatorPolicy, Source::kPolicy});
  // The queue is paused if its argument or either policy says so.
  if (key == kPausedKey) {
    settings->paused |= pauses_queues(claims.policy) || pauses_queues(claims.operator_policy);
    return !claims.policy || pauses_queues(claims.operator_policy) ? Source::kOperatorPolicy
                                                                   : Source::kPolicy;
  }
  // The plugin looks at the policy first.
  if (key == kMessageDeduplication && claims.policy) {
    settings->deduplicates = value_in(claims.policy, key)->boolean().value_or(false);
    return Source::kPolicy;
  }
  const Source source =
      first_of(claims, {Source::kArgument, Source::kOperatorPolicy, Source::kPolicy});
  if (key == kDeadLetterExchange) {
    take_string(key, source, claims, &settings->dead_letter_exchange);
  } else if (key == kDeadLetterRoutingKey) {
    take_string(key, source, claims, &settings->dead_letter_routing_key);
  } else if (key == kGroupByKey) {
    take_string(key, source, claims, &settings->group_by);
  } else if (key == kRetryTypeKey && source != Source::kArgument) {
    settings->retry_type = read_retry_type(*value_in(from(source, key, claims).policy, key));
  } else if (key == kRetryBackoffKey && source != Source::kArgument) {
    settings->retry_backoff = read_retry_backoff(*value_in(from(source, key, claims).policy, key));
  } else if (key == kRequeueOrderKey) {
    settings->has_strict_requeue_order =
        string_in(from(source, key, claims).policy, key) == "strict";
  } else if (key == kDeadLetterStrategy && source == Source::kPolicy) {
    settings->dead_letter_strategy = string_in(claims.policy, key) == "at-least-once"
                                         ? DeadLetterStrategy::kAtLeastOnce
                                         : DeadLetterStrategy::kAtMostOnce;
  }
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
  return key != nullptr && pauses_queues(key->policy) ? key->policy.get() : nullptr;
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
  add_claims(result.policy.policies, PolicyKey::kNoStreams, &Claims::policy, &claims);
  if (alternate_argument) claims[kAlternateKey].argument = true;
  if (router_arguments.find("x-cache-persistence")) claims[kCachePersistenceKey].argument = true;
  for (const std::string_view key : kRouterKeys) {
    if (router_arguments.find(key)) claims[key].argument = true;
  }
  // They were checked when the exchange was declared.
  static_cast<void>(read_router_arguments(router_arguments, &result.router));
  for (const auto& [key, claim] : claims) {
    const Source source = first_of(claim, {Source::kArgument, Source::kPolicy});
    if (key == kAlternateKey) take_string(key, source, claim, &result.alternate_exchange);
    result.policy.keys.push_back(from(source, key, claim));
    if (const auto& policy = result.policy.keys.back().policy) {
      set_router_key(key, *protocol::FieldTable(policy->definition).find(key), &result.router);
    }
  }
  return result;
}

}  // namespace leveret::config
