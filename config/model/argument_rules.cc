#include "config/model/argument_rules.h"

#include <array>

#include "config/model/redelivery_keys.h"
#include "config/model/stream_arguments.h"
#include "protocol/limits.h"

namespace leveret::config {

using protocol::FieldTable;
using protocol::FieldValue;

namespace {

Complaint tuple(std::string_view what, std::int64_t value) {
  return "{" + std::string(what) + "," + std::to_string(value) + "}";
}

}  // namespace

Complaint quoted(const std::string& message) {
  std::string result = "\"";
  for (const char c : message) {
    if (c == '"' || c == '\\') result += '\\';
    result += c;
  }
  return result + "\"";
}

Complaint unacceptable_type(const FieldValue& value) {
  return "{unacceptable_type," + std::string(value.type_name()) + "}";
}

Complaint read_integer(const FieldValue& value, std::int64_t* out) {
  const std::optional<std::int64_t> integer = value.type == 'T' ? std::nullopt : value.integer();
  if (!integer) return quoted("expected integer, got " + std::string(value.type_name()));
  *out = *integer;
  return {};
}

Complaint read_non_negative(const FieldValue& value, std::int64_t* out) {
  Complaint complaint = read_integer(value, out);
  if (complaint.empty() && *out < 0) complaint = tuple("value_negative", *out);
  return complaint;
}

namespace {

Complaint read_expiry(const FieldValue& value, std::int64_t* out) {
  Complaint complaint = read_non_negative(value, out);
  if (complaint.empty() && *out > kExpiryMaxMs) complaint = tuple("value_too_large", *out);
  return complaint;
}

Complaint check_expires(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t ms = 0;
  Complaint complaint = read_expiry(value, &ms);
  if (complaint.empty() && ms == 0) complaint = tuple("value_zero", 0);
  if (complaint.empty()) out->expires_ms = ms;
  return complaint;
}

Complaint check_message_ttl(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t ms = 0;
  Complaint complaint = read_expiry(value, &ms);
  if (complaint.empty()) out->message_ttl_ms = ms;
  return complaint;
}

Complaint check_consumer_timeout(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t ms = 0;
  Complaint complaint = read_non_negative(value, &ms);
  if (complaint.empty()) out->consumer_timeout_ms = ms;
  return complaint;
}

Complaint check_max_length(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t length = 0;
  Complaint complaint = read_non_negative(value, &length);
  if (complaint.empty()) out->max_length = length;
  return complaint;
}

Complaint check_max_length_bytes(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t bytes = 0;
  Complaint complaint = read_non_negative(value, &bytes);
  if (complaint.empty()) out->max_length_bytes = bytes;
  return complaint;
}

Complaint check_max_priority(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t priority = 0;
  Complaint complaint = read_non_negative(value, &priority);
  if (complaint.empty() && priority > 255) complaint = tuple("max_value_exceeded", priority);
  if (complaint.empty()) out->max_priority = static_cast<std::uint8_t>(priority);
  return complaint;
}

// RabbitMQ 3 takes anything and fails later; 4 takes integers, negative ones for no limit.
Complaint check_delivery_limit(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t limit = 0;
  Complaint complaint = read_integer(value, &limit);
  if (complaint.empty() && limit >= 0) out->delivery_limit = limit;
  out->declines_delivery_limit = limit < 0;
  return complaint;
}

// A declare with a value of another type was refused before, in other words.
Complaint check_dead_letter_exchange(const FieldValue& value, FieldTable, QueueSettings* out) {
  const auto exchange = value.string();
  if (!exchange) return unacceptable_type(value);
  out->dead_letter_exchange = std::string(*exchange);
  return {};
}

Complaint check_dead_letter_routing_key(const FieldValue& value, FieldTable arguments,
                                        QueueSettings* out) {
  const auto key = value.string();
  if (!key) return unacceptable_type(value);
  if (!arguments.find(kDeadLetterExchange)) return "routing_key_but_no_dlx_defined";
  // RabbitMQ takes it, and then cannot deliver what has died.
  if (key->size() > protocol::kShortStringMax) return "routing_key_too_long";
  out->dead_letter_routing_key = std::string(*key);
  return {};
}

Complaint check_dead_letter_strategy(const FieldValue& value, FieldTable, QueueSettings* out) {
  const auto strategy = value.string();
  if (!strategy) return unacceptable_type(value);
  if (*strategy != "at-most-once" && *strategy != "at-least-once") return "invalid_dlx_strategy";
  out->dead_letter_strategy = *strategy == "at-least-once" ? DeadLetterStrategy::kAtLeastOnce
                                                           : DeadLetterStrategy::kAtMostOnce;
  return {};
}

// RabbitMQ's quorum queues accept reject-publish-dlx and then drop from the head, against the wish
// of whoever asked; here it means the same for both types.
Complaint check_overflow(const FieldValue& value, FieldTable, QueueSettings* out) {
  const auto overflow = value.string();
  if (!overflow) return unacceptable_type(value);
  if (*overflow == "drop-head") {
    out->overflow = Overflow::kDropHead;
  } else if (*overflow == "reject-publish") {
    out->overflow = Overflow::kRejectPublish;
  } else if (*overflow == "reject-publish-dlx") {
    out->overflow = Overflow::kRejectPublishDlx;
  } else {
    return "invalid_overflow";
  }
  out->overflow_declared = true;
  return {};
}

Complaint check_queue_mode(const FieldValue& value, FieldTable, QueueSettings*) {
  const auto mode = value.string();
  if (!mode) return unacceptable_type(value);
  if (*mode == "default" || *mode == "lazy") return {};
  return quoted("unsupported queue mode '" + std::string(*mode) + "'");
}

Complaint check_queue_version(const FieldValue& value, FieldTable, QueueSettings*) {
  std::int64_t version = 0;
  Complaint complaint = read_non_negative(value, &version);
  if (complaint.empty() && version != 1 && version != 2) {
    complaint = quoted("unsupported queue version '" + std::to_string(version) + "'");
  }
  return complaint;
}

Complaint check_single_active_consumer(const FieldValue& value, FieldTable, QueueSettings* out) {
  const auto on = value.boolean();
  if (!on) return unacceptable_type(value);
  out->single_active_consumer = *on;
  return {};
}

Complaint check_message_deduplication(const FieldValue& value, FieldTable, QueueSettings* out) {
  const auto on = value.boolean();
  if (!on) return unacceptable_type(value);
  out->deduplicates = *on;
  return {};
}

Complaint check_size_only(const FieldValue& value, FieldTable, QueueSettings*) {
  std::int64_t ignored = 0;
  return read_non_negative(value, &ignored);
}

Complaint check_group_size(const FieldValue& value, FieldTable, QueueSettings*) {
  std::int64_t size = 0;
  Complaint complaint = read_non_negative(value, &size);
  if (complaint.empty() && size == 0) complaint = tuple("value_zero", 0);
  return complaint;
}

Complaint check_leader_locator(const FieldValue& value, FieldTable, QueueSettings*) {
  const auto locator = value.string();
  if (!locator) return unacceptable_type(value);
  for (const char* known : {"client-local", "balanced", "random", "least-leaders"}) {
    if (*locator == known) return {};
  }
  return "invalid_queue_locator_arg";
}

template <auto member>
Complaint check_interval(const FieldValue& value, FieldTable, QueueSettings* out) {
  if (!value.string()) return unacceptable_type(value);
  out->*member = parse_stream_interval(value.payload);
  if (out->*member) return {};
  return member == &QueueSettings::max_age_ms ? "invalid_max_age" : "invalid_interval";
}

Complaint check_segment_bytes(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t bytes = 0;
  Complaint complaint = read_non_negative(value, &bytes);
  if (complaint.empty()) out->segment_bytes = bytes;
  return complaint;
}

Complaint check_key_header(const FieldValue& value, FieldTable, QueueSettings* out) {
  if (!value.string()) return unacceptable_type(value);
  out->key_header = value.payload;
  return {};
}

Complaint check_group_by(const FieldValue& value, FieldTable, QueueSettings* out) {
  if (!value.string()) return unacceptable_type(value);
  const std::string problem = group_field_problem(value.payload);
  if (!problem.empty()) return quoted(problem);
  out->group_by = std::string(value.payload);
  return {};
}

template <auto member>
Complaint check_retry_wait(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t ms = 0;
  Complaint complaint = read_expiry(value, &ms);
  if (complaint.empty()) out->*member = ms;
  return complaint;
}

// REQUIRES: x-delayed-retry-min was checked before.
Complaint check_retry_type(const FieldValue& value, FieldTable, QueueSettings* out) {
  const auto type = read_retry_type(value);
  if (!type) return quoted("expected disabled, all, failed or returned");
  if (*type != RetryType::kDisabled && !out->retry_min_ms)
    return quoted("this type needs x-delayed-retry-min, in milliseconds");
  out->retry_type = type;
  return {};
}

// REQUIRES: the other retry arguments were checked before.
Complaint check_retry_backoff(const FieldValue& value, FieldTable, QueueSettings* out) {
  const auto backoff = read_retry_backoff(value);
  if (!backoff) return quoted("expected linear or exponential");
  if (*backoff == RetryBackoff::kExponential && !retry_waits_can_grow(*out)) {
    return quoted(
        "needs x-delayed-retry-type, x-delayed-retry-min above 0, and a larger "
        "x-delayed-retry-max");
  }
  out->retry_backoff = backoff;
  return {};
}

// REQUIRES: x-group-by was checked before.
Complaint check_group_concurrency(const FieldValue& value, FieldTable, QueueSettings* out) {
  std::int64_t limit = 0;
  Complaint complaint = read_non_negative(value, &limit);
  if (complaint.empty() && !out->group_by) complaint = quoted("needs x-group-by");
  if (complaint.empty()) out->group_concurrency = static_cast<std::uint64_t>(limit);
  return complaint;
}

Complaint check_delivery_rate(const FieldValue& value, FieldTable, QueueSettings* out) {
  out->delivery_rate = read_delivery_rate(value);
  if (!out->delivery_rate) return quoted("expected a number above 0, in messages per second");
  return {};
}

Complaint check_paused(const FieldValue& value, FieldTable, QueueSettings* out) {
  const auto on = value.boolean();
  if (!on) return unacceptable_type(value);
  out->paused = *on;
  return {};
}

Complaint check_nothing(const FieldValue&, FieldTable, QueueSettings*) {
  return {};
}

// x-queue-leader-locator is known to classic queues since RabbitMQ 4, x-consumer-timeout to both.
constexpr auto kRules = std::to_array<ArgumentRule>({
    {"x-expires", ArgumentRule::kNoStreams, check_expires},
    {"x-message-ttl", ArgumentRule::kNoStreams, check_message_ttl},
    {kDeadLetterExchange, ArgumentRule::kNoStreams, check_dead_letter_exchange},
    {"x-dead-letter-routing-key", ArgumentRule::kNoStreams, check_dead_letter_routing_key},
    {"x-dead-letter-strategy", ArgumentRule::kQuorumOnly, check_dead_letter_strategy},
    {"x-max-length", ArgumentRule::kNoStreams, check_max_length},
    {"x-max-length-bytes", ArgumentRule::kAllTypes, check_max_length_bytes},
    {"x-max-in-memory-length", ArgumentRule::kQuorumOnly, check_size_only},
    {"x-max-in-memory-bytes", ArgumentRule::kQuorumOnly, check_size_only},
    {"x-max-priority", ArgumentRule::kNoStreams, check_max_priority, false,
     ArgumentRule::kQuorumOnly},
    {"x-overflow", ArgumentRule::kNoStreams, check_overflow},
    {"x-queue-mode", ArgumentRule::kClassicOnly, check_queue_mode},
    {"x-queue-version", ArgumentRule::kClassicOnly, check_queue_version},
    {"x-single-active-consumer", ArgumentRule::kNoStreams, check_single_active_consumer},
    {kQueueType, ArgumentRule::kAllTypes, check_nothing},
    {"x-queue-master-locator", ArgumentRule::kClassicOnly, check_nothing},
    {"x-quorum-initial-group-size", ArgumentRule::kQuorumOnly, check_group_size},
    {"x-delivery-limit", ArgumentRule::kNoStreams, check_delivery_limit, false,
     ArgumentRule::kClassicOnly},
    {"x-queue-leader-locator", ArgumentRule::kAllTypes, check_leader_locator},
    {"x-consumer-timeout", ArgumentRule::kAllTypes, check_consumer_timeout},
    {kMessageDeduplication, ArgumentRule::kNoStreams, check_message_deduplication},
    {"x-max-age", ArgumentRule::kStreamOnly, check_interval<&QueueSettings::max_age_ms>},
    {"x-stream-max-segment-size-bytes", ArgumentRule::kStreamOnly, check_segment_bytes},
    {"x-stream-filter-size-bytes", ArgumentRule::kStreamOnly, check_size_only},
    {"x-initial-cluster-size", ArgumentRule::kStreamOnly, check_group_size},
    {"x-stream-key-ttl", ArgumentRule::kStreamOnly, check_interval<&QueueSettings::key_ttl_ms>},
    {"x-stream-key-header", ArgumentRule::kStreamOnly, check_key_header},
    {"x-group-by", ArgumentRule::kNoStreams, check_group_by, true},
    {"x-delayed-retry-min", ArgumentRule::kNoStreams,
     check_retry_wait<&QueueSettings::retry_min_ms>, true},
    {"x-delayed-retry-max", ArgumentRule::kNoStreams,
     check_retry_wait<&QueueSettings::retry_max_ms>, true},
    {"x-delayed-retry-type", ArgumentRule::kNoStreams, check_retry_type, true},
    {"x-delayed-retry-backoff", ArgumentRule::kNoStreams, check_retry_backoff, true},
    {"x-group-concurrency", ArgumentRule::kNoStreams, check_group_concurrency, true},
    {"x-delivery-rate", ArgumentRule::kNoStreams, check_delivery_rate, true},
    {"x-paused", ArgumentRule::kNoStreams, check_paused, true},
});

}  // namespace

std::span<const ArgumentRule> queue_argument_rules() {
  return kRules;
}

const ArgumentRule* find_queue_argument_rule(std::string_view name) {
  for (const ArgumentRule& rule : kRules) {
    if (rule.name == name) return &rule;
  }
  return nullptr;
}

bool was_refused(const ArgumentRule& rule, QueueType type) {
  return (rule.was_refused_by >> static_cast<int>(type) & 1) != 0;
}

bool knows(const ArgumentRule& rule, QueueType type) {
  return (rule.types >> static_cast<int>(type) & 1) != 0;
}

}  // namespace leveret::config
