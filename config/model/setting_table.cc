#include "config/model/setting_table.h"

#include <array>

#include "config/model/pattern.h"
#include "config/model/redelivery_keys.h"
#include "config/model/router_settings.h"
#include "protocol/limits.h"

namespace leveret::config {

using protocol::FieldTable;
using protocol::FieldValue;

namespace setting_table {
namespace {

using enum Setting::Types;
using enum Setting::Flags;
using enum Setting::Precedence;
using enum ValueRule::Form;
using Queue = QueueSettings;

template <auto member, auto is_set = member>
constexpr Setting::Field field() {
  using Value = typename decltype(std::optional(Queue().*member))::value_type;
  const auto store = [](const FieldValue& value, std::int64_t number, Queue* out) {
    if constexpr (std::is_same_v<Value, std::string>) {
      out->*member = value.payload;
    } else if constexpr (std::is_same_v<Value, double>) {
      out->*member = read_delivery_rate(value);
    } else {
      out->*member = static_cast<Value>(number);
    }
  };
  const auto get = [](const Queue& settings) -> std::optional<long double> {
    if (settings.*is_set == std::remove_cvref_t<decltype(settings.*is_set)>()) return std::nullopt;
    if constexpr (std::is_arithmetic_v<Value>) return settings.*member;
    return 0;
  };
  return {store, get};
}

// The words are in the order of the member's enum.
constexpr ValueRule one_of(std::array<std::string_view, 4> words,
                           std::string_view refusal = "invalid") {
  return {.form = kWord, .words = words, .refusal = refusal};
}

template <std::int64_t min, std::int64_t max = INT64_MAX>
bool in_range(const FieldValue& value) {
  return ValueRule{kCount, min, max}.check(value).empty();
}

bool a_routing_key(const FieldValue& value) {
  const auto text = value.string();
  return text && text->size() <= protocol::kShortStringMax;
}

bool a_pattern(const FieldValue& value) {
  std::string error;
  return value.string() && Pattern::compile(std::string(value.payload), &error).has_value();
}

// A number and a unit: 7D.
bool a_max_age(const FieldValue& value) {
  const auto text = value.string();
  if (!text || text->size() < 2) return false;
  const std::string_view number = text->substr(0, text->size() - 1);
  return number.find_first_not_of("0123456789") == number.npos &&
         std::string_view("YMDhms").find(text->back()) != std::string_view::npos;
}

bool a_list_of_reasons(const FieldValue& value) {
  return read_discard_reasons(value).has_value();
}

template <std::size_t index>
constexpr Setting router_key(std::string_view what) {
  const auto fits = [](const FieldValue& value) {
    RouterSettings ignored;
    return set_router_key(kRouterKeys[index], value, &ignored) == nullptr;
  };
  return {kRouterKeys[index], kNoStreams, {}, {}, {.what = what, .fits = fits}, kNoArgument};
}

Complaint accept_dead_letter_key(const FieldValue& value, Queue* out) {
  if (!out->dead_letter_exchange)
    return {"routing_key_but_no_dlx_defined", "it needs x-dead-letter-exchange"};
  if (a_routing_key(value)) return {};
  // RabbitMQ takes it, and then cannot deliver what has died.
  return {"routing_key_too_long", "the key has more than 255 bytes"};
}

Complaint accept_overflow(const FieldValue&, Queue* out) {
  out->overflow_declared = true;
  return {};
}

Complaint accept_delivery_limit(const FieldValue& value, Queue* out) {
  out->declines_delivery_limit = value.integer() < 0;
  return {};
}

Complaint accept_retry_type(const FieldValue& value, Queue* out) {
  if (value.payload == "disabled" || out->retry_min_ms) return {};
  return quoted("this type needs x-delayed-retry-min, in milliseconds");
}

Complaint accept_retry_backoff(const FieldValue& value, Queue* out) {
  if (value.payload == "linear" || retry_waits_can_grow(*out)) return {};
  return quoted(
      "needs x-delayed-retry-type, x-delayed-retry-min above 0, and a larger x-delayed-retry-max");
}

Complaint accept_group_concurrency(const FieldValue&, Queue* out) {
  return out->group_by ? Complaint() : quoted("needs x-group-by");
}

constexpr bool kOperators = true;
constexpr ValueRule kTime{kMilliseconds, 0, kExpiryMaxMs};
constexpr Setting::PolicyKey kRetryDelay{"retry delay in milliseconds", kOperators, kLowest,
                                         nullptr, kClassicIfNamed};

// clang-format off
constexpr Setting kSettings[] = {
  {"x-expires", kNoStreams, {kMilliseconds, 1, kExpiryMaxMs}, field<&Queue::expires_ms>(),
   {"queue expiry", kOperators, kLowest, in_range<1>}},
  {"x-message-ttl", kNoStreams, kTime, field<&Queue::message_ttl_ms>(),
   {"message TTL", kOperators, kLowest, in_range<0>}},
  {"x-dead-letter-exchange", kNoStreams, {kName}, field<&Queue::dead_letter_exchange>(),
   {"dead letter exchange name"}},
  {"x-dead-letter-routing-key", kNoStreams, {kName}, field<&Queue::dead_letter_routing_key>(),
   {.what = "dead letter routing key", .fits = a_routing_key}, 0, accept_dead_letter_key},
  {"x-dead-letter-strategy", kQuorumOnly,
   one_of({"at-most-once", "at-least-once"}, "invalid_dlx_strategy"),
   field<&Queue::dead_letter_strategy>(), {"dead letter strategy"}},
  {"x-max-length", kNoStreams, {kCount}, field<&Queue::max_length>(),
   {"maximum length", kOperators, kLowest}},
  {"x-max-length-bytes", kAllTypes, {kBytes}, field<&Queue::max_length_bytes>(),
   {"maximum length in bytes", kOperators, kLowest}},
  {"x-max-in-memory-length", kQuorumOnly, {kCount}, {}, {"maximum memory in bytes", kOperators}},
  {"x-max-in-memory-bytes", kQuorumOnly, {kBytes}, {}, {"maximum memory in bytes", kOperators}},
  {"x-max-priority", kNoStreams, {kCount, 0, 255}, field<&Queue::max_priority>(), {},
   kQuorumRefused},
  // RabbitMQ's quorum queues take reject-publish-dlx for drop-head. Here it means what it says.
  {"x-overflow", kNoStreams,
   one_of({"drop-head", "reject-publish", "reject-publish-dlx"}, "invalid_overflow"),
   field<&Queue::overflow, &Queue::overflow_declared>(),
   {"overflow value", kOperators, kPolicyFirstIfQuorum}, 0, accept_overflow},
  {"x-queue-mode", kClassicOnly, one_of({"default", "lazy"}, "unsupported queue mode "), {},
   {"queue-mode value"}},
  {"x-queue-version", kClassicOnly, {kCount, 1, 2, {}, "unsupported queue version "}, {},
   {"queue-version value", kOperators}},
  {"x-single-active-consumer", kNoStreams, {kSwitch}, field<&Queue::single_active_consumer>()},
  {"x-queue-type", kAllTypes, one_of({"classic", "quorum", "stream"}, "unsupported queue type "),
   field<&Queue::type>()},
  {"x-queue-master-locator", kClassicOnly, {}, {}, {"", kOperators}},
  {"x-quorum-initial-group-size", kQuorumOnly, {kCount, 1}},
  {"x-delivery-limit", kNoStreams, {kCount, INT64_MIN}, field<&Queue::delivery_limit>(),
   {"delivery limit", kOperators, kLowest, nullptr, kClassicIfNamed}, kClassicRefused,
   accept_delivery_limit},
  {"x-queue-leader-locator", kAllTypes,
   one_of({"client-local", "balanced", "random", "least-leaders"}, "invalid_queue_locator_arg"), {},
   {"queue leader locator value"}},
  {"x-consumer-timeout", kAllTypes, {kMilliseconds}, field<&Queue::consumer_timeout_ms>(),
   {.what = "consumer timeout", .precedence = kLowest, .types = kNoStreams}},
  {"x-message-deduplication", kNoStreams, {kSwitch}, field<&Queue::deduplicates>(),
   {.what = "message deduplication", .precedence = kPolicyFirst}},
  {"x-max-age", kStreamOnly, {.form = kInterval, .refusal = "invalid_max_age"},
   field<&Queue::max_age_ms>(), {.what = "max age", .precedence = kLowest, .fits = a_max_age}},
  {"x-stream-max-segment-size-bytes", kStreamOnly, {kBytes}, field<&Queue::segment_bytes>(),
   {.what = "segment size", .precedence = kLowest}},
  {"x-stream-filter-size-bytes", kStreamOnly, {kCount}, {},
   {.what = "filter size", .fits = in_range<16, 255>}},
  {"x-initial-cluster-size", kStreamOnly, {kCount, 1}, {},
   {.what = "cluster size", .fits = in_range<0>}},
  {"x-stream-key-ttl", kStreamOnly, {.form = kInterval, .refusal = "invalid_interval"},
   field<&Queue::key_ttl_ms>()},
  {"x-stream-key-header", kStreamOnly, {kName}, field<&Queue::key_header>()},
  {"x-group-by", kNoStreams, {kField}, field<&Queue::group_by>(),
   {"field to group by (such as routing_key or body.customer.id)"}, kArgumentWasIgnored},
  {"x-delayed-retry-min", kNoStreams, kTime, field<&Queue::retry_min_ms>(), kRetryDelay,
   kArgumentWasIgnored | kKeyWasIgnored},
  {"x-delayed-retry-max", kNoStreams, kTime, field<&Queue::retry_max_ms>(), kRetryDelay,
   kArgumentWasIgnored | kKeyWasIgnored},
  {"x-delayed-retry-type", kNoStreams,
   one_of({"disabled", "all", "failed", "returned"}, "expected disabled, all, failed or returned"),
   field<&Queue::retry_type>(),
   {"retry type (disabled, all, failed, returned)", kOperators, kArgumentFirst, nullptr,
    kClassicIfNamed}, kArgumentWasIgnored | kKeyWasIgnored, accept_retry_type},
  {"x-delayed-retry-backoff", kNoStreams,
   one_of({"linear", "exponential"}, "expected linear or exponential"),
   field<&Queue::retry_backoff>(), {"backoff (linear, exponential)", kOperators},
   kArgumentWasIgnored, accept_retry_backoff},
  {"x-group-concurrency", kNoStreams, {kCount}, field<&Queue::group_concurrency>(),
   {"number of unacked messages per group", kOperators, kLowestAboveZero}, kArgumentWasIgnored,
   accept_group_concurrency},
  {"x-delivery-rate", kNoStreams,
   {.form = kRate, .refusal = "expected a number above 0, in messages per second"},
   field<&Queue::delivery_rate>(),
   {"rate (messages per second, above 0)", kOperators, kLowestAboveZero}, kArgumentWasIgnored},
  {"x-paused", kNoStreams, {kSwitch}, field<&Queue::paused>(), {"boolean", kOperators, kAnyTrue},
   kArgumentWasIgnored},

  {"requeue-order", kQuorumOnly, one_of({"give-way", "strict"}),
   field<&Queue::has_strict_requeue_order>(), {"requeue order (strict, give-way)", kOperators}},
  {"expected-discards", kAllTypes, {}, {},
   {"list of reasons (all, unroutable, expired, overflow, rejected, delivery_limit, "
    "dead_letter_cycle, duplicate, purged, queue_deleted, undeliverable)",
    kOperators, kPolicyFirst, a_list_of_reasons}},
  {"alternate-exchange", kNoStreams, {kName}, {}, {"alternate exchange name"}},
  {"cache-persistence", kNoStreams, one_of({"memory", "disk"}), {}, {"cache persistence"}},
  {"federation-upstream", kNoStreams, {kName}, {}, {"federation upstream name"}, kKeyWasIgnored},
  {"federation-upstream-pattern", kNoStreams, {}, {},
   {.what = "regular expression", .fits = a_pattern}, kKeyWasIgnored},
  {"federation-upstream-set", kNoStreams, {kName}, {}, {"federation upstream set name"},
   kKeyWasIgnored},
  router_key<0>("conflict mode (all, first, last, reject)"),
  router_key<1>("control queue name"),
  router_key<2>("boolean"),
  router_key<3>("announce exchange name"),
  router_key<4>("body size (16 MiB at most)"),
  router_key<5>("boolean"),

  // These keys have no effect. They are accepted so that RabbitMQ's policies load.
  {"consumer-disconnected-timeout", kQuorumOnly},
  {"ha-mode", kClassicOnly},
  {"ha-params", kClassicOnly},
  {"ha-promote-on-failure", kClassicOnly},
  {"ha-promote-on-shutdown", kClassicOnly},
  {"ha-sync-batch-size", kClassicOnly},
  {"ha-sync-mode", kClassicOnly},
  {"member-placement-tag", kQuorumOnly, {}, {}, {"", kOperators}},
  {"routing-key", kNoStreams},
  {"shards-per-node", kNoStreams},
  {"target-group-size", kQuorumOnly, {}, {}, {"", kOperators}},
};
// clang-format on

}  // namespace
}  // namespace setting_table

Complaint Setting::read(const FieldValue& given, QueueSettings* out) const {
  Complaint complaint = value.check(given);
  if (complaint.empty() && accept != nullptr) complaint = accept(given, out);
  if (complaint.empty()) store(given, out);
  return complaint;
}

void Setting::store(const FieldValue& given, QueueSettings* out) const {
  const std::int64_t number = value.number_of(given);
  if (field.store != nullptr && number >= 0) field.store(given, number, out);
}

std::uint8_t Setting::reached_types(ApplyTo apply_to) const {
  if (policy.types == 0) return types;
  if (policy.types != kClassicIfNamed) return policy.types;
  return apply_to == ApplyTo::kClassicQueues ? kClassicOnly : kQuorumOnly;
}

std::span<const Setting> all_settings() {
  return setting_table::kSettings;
}

const Setting* find_queue_argument(std::string_view name) {
  for (const Setting& row : all_settings()) {
    if (row.name == name && row.is_argument()) return &row;
  }
  return nullptr;
}

const Setting* find_policy_key(std::string_view name) {
  for (const Setting& row : all_settings()) {
    if (row.name.ends_with(name) && row.key() == name && row.is_policy_key()) return &row;
  }
  return nullptr;
}

std::vector<std::string_view> queue_argument_names() {
  std::vector<std::string_view> names;
  for (const Setting& row : all_settings()) {
    if (row.is_argument()) names.push_back(row.name);
  }
  return names;
}

std::vector<std::string_view> policy_key_names() {
  std::vector<std::string_view> names;
  for (const Setting& row : all_settings()) {
    if (row.is_policy_key()) names.push_back(row.key());
  }
  return names;
}

std::string duration_with_unit(std::int64_t ms) {
  constexpr std::int64_t kHourMs = 3'600'000;
  // People write 24h and 48h, but 7d.
  if (ms > 72 * kHourMs && ms % (24 * kHourMs) == 0) return std::to_string(ms / 24 / kHourMs) + "d";
  using Unit = std::pair<std::int64_t, const char*>;
  for (const auto& [size, unit] : {Unit{kHourMs, "h"}, Unit{60'000, "m"}, Unit{1000, "s"}}) {
    if (ms >= size && ms % size == 0) return std::to_string(ms / size) + unit;
  }
  return std::to_string(ms) + "ms";
}

std::string describe_setting_value(std::string_view name, const FieldValue& value) {
  const Setting* row = find_queue_argument(name);
  if (row == nullptr) row = find_policy_key(name);
  if (row != nullptr && row->value.form == ValueRule::Form::kMilliseconds && value.integer() >= 0)
    return duration_with_unit(*value.integer());
  return value.to_text().empty() ? "''" : value.to_text();
}

std::string classic_queue_warning(const PolicyDefinition& policy) {
  if (policy.apply_to != ApplyTo::kAll && policy.apply_to != ApplyTo::kQueues) return {};
  std::string names;
  for (const FieldTable::Entry& entry : FieldTable(policy.definition)) {
    const Setting* key = find_policy_key(entry.name);
    if (key == nullptr || key->policy.types != Setting::kClassicIfNamed) continue;
    names += (names.empty() ? "" : ", ") + std::string(entry.name);
  }
  if (names.empty()) return {};
  return "classic queues do not get " + names +
         " from this policy; use apply-to classic_queues for them, or quorum_queues if that is "
         "intended";
}

}  // namespace leveret::config
