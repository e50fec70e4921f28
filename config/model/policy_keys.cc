#include "config/model/policy_keys.h"

#include <array>
#include <initializer_list>

#include "config/model/discard_reasons.h"
#include "config/model/pattern.h"
#include "config/model/redelivery_keys.h"
#include "config/model/router_settings.h"
#include "protocol/erlang_text.h"
#include "protocol/limits.h"

namespace leveret::config {

using protocol::FieldTable;
using protocol::FieldValue;

namespace {

bool at_least(const FieldValue& value, std::int64_t minimum) {
  const auto integer = value.integer();
  return value.type != 'T' && integer && *integer >= minimum;
}

bool one_of(const FieldValue& value, std::initializer_list<std::string_view> known) {
  const auto string = value.string();
  if (!string) return false;
  for (const std::string_view candidate : known) {
    if (*string == candidate) return true;
  }
  return false;
}

bool any(const FieldValue&) {
  return true;
}
bool a_string(const FieldValue& value) {
  return value.string().has_value();
}
bool a_routing_key(const FieldValue& value) {
  const auto text = value.string();
  return text && text->size() <= protocol::kShortStringMax;
}
bool a_pattern(const FieldValue& value) {
  std::string error;
  return value.string() && Pattern::compile(std::string(value.payload), &error).has_value();
}
bool a_boolean(const FieldValue& value) {
  return value.boolean().has_value();
}
bool an_integer(const FieldValue& value) {
  return value.type != 'T' && value.integer().has_value();
}
bool non_negative(const FieldValue& value) {
  return at_least(value, 0);
}
bool positive(const FieldValue& value) {
  return at_least(value, 1);
}
template <std::size_t index>
constexpr PolicyKey router_key(std::string_view what) {
  const auto fits = [](const FieldValue& value) {
    RouterSettings ignored;
    return set_router_key(kRouterKeys[index], value, &ignored) == nullptr;
  };
  return {kRouterKeys[index], PolicyKey::kNoStreams, false, fits, what};
}
bool a_strategy(const FieldValue& value) {
  return one_of(value, {"at-most-once", "at-least-once"});
}
bool a_cache_persistence(const FieldValue& value) {
  return one_of(value, {"memory", "disk"});
}
bool a_queue_mode(const FieldValue& value) {
  return one_of(value, {"default", "lazy"});
}
bool a_queue_version(const FieldValue& value) {
  return at_least(value, 1) && !at_least(value, 3);
}
bool a_leader_locator(const FieldValue& value) {
  return one_of(value, {"client-local", "balanced", "random", "least-leaders"});
}
bool a_filter_size(const FieldValue& value) {
  return at_least(value, 16) && !at_least(value, 256);
}
// A number and a unit: 7D.
bool a_max_age(const FieldValue& value) {
  const auto text = value.string();
  if (!text || text->size() < 2) return false;
  const std::string_view number = text->substr(0, text->size() - 1);
  return number.find_first_not_of("0123456789") == number.npos &&
         std::string_view("YMDhms").find(text->back()) != std::string_view::npos;
}
bool an_overflow(const FieldValue& value) {
  return one_of(value, {"drop-head", "reject-publish", "reject-publish-dlx"});
}
bool a_group_field(const FieldValue& value) {
  return value.string() && group_field_problem(value.payload).empty();
}
bool a_retry_type(const FieldValue& value) {
  return read_retry_type(value).has_value();
}
bool a_retry_backoff(const FieldValue& value) {
  return read_retry_backoff(value).has_value();
}
bool a_requeue_order(const FieldValue& value) {
  return value.string() == "strict" || value.string() == "give-way";
}
bool a_delivery_rate(const FieldValue& value) {
  return read_delivery_rate(value).has_value();
}
bool a_retry_wait(const FieldValue& value) {
  return read_retry_wait(value).has_value();
}
bool a_list_of_reasons(const FieldValue& value) {
  return read_discard_reasons(value).has_value();
}

using Key = PolicyKey;

// Many steer what a single broker does not have (mirrors): they are taken so
// that existing policies load, and do nothing; those with `any` whatever they say.
constexpr auto kPolicyKeys = std::to_array<PolicyKey>({
    {"alternate-exchange", Key::kNoStreams, false, a_string, "alternate exchange name"},
    {"cache-persistence", Key::kNoStreams, false, a_cache_persistence, "cache persistence"},
    {"consumer-disconnected-timeout", Key::kQuorumOnly, false, any, ""},
    {"consumer-timeout", Key::kNoStreams, false, non_negative, "consumer timeout"},
    {"dead-letter-exchange", Key::kNoStreams, false, a_string, "dead letter exchange name"},
    {"dead-letter-routing-key", Key::kNoStreams, false, a_routing_key, "dead letter routing key"},
    {"dead-letter-strategy", Key::kQuorumOnly, false, a_strategy, "dead letter strategy"},
    {kRetryBackoffKey, Key::kNoStreams, true, a_retry_backoff, "backoff (linear, exponential)"},
    {kRetryMaxKey, Key::kClassicIfNamed, true, a_retry_wait, "retry delay in milliseconds", true},
    {kRetryMinKey, Key::kClassicIfNamed, true, a_retry_wait, "retry delay in milliseconds", true},
    {kRetryTypeKey, Key::kClassicIfNamed, true, a_retry_type,
     "retry type (disabled, all, failed, returned)", true},
    {"delivery-limit", Key::kClassicIfNamed, true, an_integer, "delivery limit"},
    {kDeliveryRateKey, Key::kNoStreams, true, a_delivery_rate,
     "rate (messages per second, above 0)"},
    {kExpectedDiscardsKey, Key::kAllTypes, true, a_list_of_reasons,
     "list of reasons (all, unroutable, expired, overflow, rejected, delivery_limit, "
     "dead_letter_cycle, duplicate, purged, queue_deleted, undeliverable)"},
    {"expires", Key::kNoStreams, true, positive, "queue expiry"},
    {"federation-upstream", Key::kNoStreams, false, a_string, "federation upstream name", true},
    {"federation-upstream-pattern", Key::kNoStreams, false, a_pattern, "regular expression", true},
    {"federation-upstream-set", Key::kNoStreams, false, a_string, "federation upstream set name",
     true},
    {kGroupByKey, Key::kNoStreams, false, a_group_field,
     "field to group by (such as routing_key or body.customer.id)"},
    {kGroupConcurrencyKey, Key::kNoStreams, true, non_negative,
     "number of unacked messages per group"},
    {"ha-mode", Key::kClassicOnly, false, any, ""},
    {"ha-params", Key::kClassicOnly, false, any, ""},
    {"ha-promote-on-failure", Key::kClassicOnly, false, any, ""},
    {"ha-promote-on-shutdown", Key::kClassicOnly, false, any, ""},
    {"ha-sync-batch-size", Key::kClassicOnly, false, any, ""},
    {"ha-sync-mode", Key::kClassicOnly, false, any, ""},
    {"initial-cluster-size", Key::kStreamOnly, false, non_negative, "cluster size"},
    {"max-age", Key::kStreamOnly, false, a_max_age, "max age"},
    {"max-in-memory-bytes", Key::kQuorumOnly, true, non_negative, "maximum memory in bytes"},
    {"max-in-memory-length", Key::kQuorumOnly, true, non_negative, "maximum memory in bytes"},
    {"max-length", Key::kNoStreams, true, non_negative, "maximum length"},
    {"max-length-bytes", Key::kAllTypes, true, non_negative, "maximum length in bytes"},
    {"member-placement-tag", Key::kQuorumOnly, true, any, ""},
    {"message-ttl", Key::kNoStreams, true, non_negative, "message TTL"},
    {"overflow", Key::kNoStreams, true, an_overflow, "overflow value"},
    {"paused", Key::kNoStreams, true, a_boolean, "boolean"},
    {"queue-leader-locator", Key::kAllTypes, false, a_leader_locator, "queue leader locator value"},
    {"queue-master-locator", Key::kClassicOnly, true, any, ""},
    {"queue-mode", Key::kClassicOnly, false, a_queue_mode, "queue-mode value"},
    {"queue-version", Key::kClassicOnly, true, a_queue_version, "queue-version value"},
    {kRequeueOrderKey, Key::kQuorumOnly, true, a_requeue_order, "requeue order (strict, give-way)"},
    {"routing-key", Key::kNoStreams, false, any, ""},
    {"shards-per-node", Key::kNoStreams, false, any, ""},
    {"stream-filter-size-bytes", Key::kStreamOnly, false, a_filter_size, "filter size"},
    {"stream-max-segment-size-bytes", Key::kStreamOnly, false, non_negative, "segment size"},
    {"target-group-size", Key::kQuorumOnly, true, any, ""},
    {"x-message-deduplication", Key::kNoStreams, false, a_boolean, "message deduplication"},
    router_key<0>("conflict mode (all, first, last, reject)"),
    router_key<1>("control queue name"),
    router_key<2>("boolean"),
    router_key<3>("announce exchange name"),
    router_key<4>("body size (16 MiB at most)"),
    router_key<5>("boolean"),
});

std::string map_text(FieldTable table) {
  std::string result;
  for (const FieldTable::Entry& entry : table) {
    if (!result.empty()) result += ",";
    result += protocol::erlang_binary(entry.name) + " => " + erlang_text(entry.value);
  }
  return "#{" + result + "}";
}

std::string list_text(protocol::FieldArray array) {
  std::string result;
  for (const FieldValue& value : array) {
    if (!result.empty()) result += ",";
    result += erlang_text(value);
  }
  return "[" + result + "]";
}

}  // namespace

std::span<const PolicyKey> all_policy_keys() {
  return kPolicyKeys;
}

const PolicyKey* find_policy_key(std::string_view name) {
  for (const PolicyKey& key : kPolicyKeys) {
    if (key.name == name) return &key;
  }
  return nullptr;
}

std::uint8_t reached_types(const PolicyKey& key, ApplyTo apply_to) {
  if (key.types != Key::kClassicIfNamed) return key.types;
  return apply_to == ApplyTo::kClassicQueues ? Key::kClassicOnly : Key::kQuorumOnly;
}

std::string classic_queue_warning(const PolicyDefinition& policy) {
  if (policy.apply_to != ApplyTo::kAll && policy.apply_to != ApplyTo::kQueues) return {};
  std::string names;
  for (const FieldTable::Entry& entry : FieldTable(policy.definition)) {
    const PolicyKey* key = find_policy_key(entry.name);
    if (key == nullptr || key->types != Key::kClassicIfNamed) continue;
    names += (names.empty() ? "" : ", ") + std::string(key->name);
  }
  if (names.empty()) return {};
  return "classic queues do not get " + names +
         " from this policy; use apply-to classic_queues for them, or quorum_queues if that is "
         "intended";
}

std::string erlang_text(const FieldValue& value) {
  if (value.is_void()) return "null";
  if (const auto string = value.string()) return protocol::erlang_binary(*string);
  if (const auto table = value.table()) return map_text(*table);
  if (const auto array = value.array()) return list_text(*array);
  return value.to_text();
}

}  // namespace leveret::config
