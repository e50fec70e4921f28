#include "config/model/arguments.h"

#include <algorithm>

#include "config/model/refusals.h"
#include "config/model/setting_table.h"
#include "protocol/base/words.h"

namespace leveret::config {

using protocol::AmqpError;
using protocol::FieldTable;
using protocol::FieldValue;
using protocol::ReplyCode;

namespace {

constexpr std::string_view kAlternateExchange = "alternate-exchange";

std::string text(std::string_view view) {
  return std::string(view);
}

std::string describe(std::string_view kind, const ObjectName& object) {
  return text(kind) + " '" + text(object.name) + "' in vhost '" + text(object.vhost) + "'";
}

QueueType type_of(FieldTable arguments) {
  const auto* known =
      std::find(kQueueTypes.begin(), kQueueTypes.end(), arguments.get(kQueueType).string());
  return known == kQueueTypes.end() ? QueueType::kClassic
                                    : static_cast<QueueType>(known - kQueueTypes.begin());
}

AmqpError invalid_argument(const ObjectName& queue, std::string_view key,
                           const Complaint& complaint) {
  const std::string start = "invalid arg '" + text(key) + "' for " + describe("queue", queue);
  return precondition_error(start + ": " + complaint.term, start + ": " + complaint.plain);
}

AmqpError wrong_queue_type(const ObjectName& queue, std::string_view key, QueueType type) {
  const std::string start =
      "invalid arg '" + text(key) + "' for " + describe("queue", queue) + " of queue type ";
  return precondition_error(start + type_module(type), start + text(name_of(type)));
}

AmqpError invalid_type(std::string_view kind, const ObjectName& object, std::string_view key,
                       const FieldValue& value) {
  return precondition_error("invalid type '" + text(value.type_name()) + "' for arg '" + text(key) +
                            "' in " + describe(kind, object));
}

std::optional<AmqpError> check_argument(const ObjectName& queue, FieldTable arguments,
                                        std::string_view key, const ValueRule& rule) {
  const std::optional<FieldValue> value = arguments.find(key);
  const Complaint complaint = value ? rule.check(*value) : Complaint();
  return complaint.empty() ? std::nullopt : std::optional(invalid_argument(queue, key, complaint));
}

std::optional<AmqpError> check_lasting_properties(const ObjectName& queue, bool durable,
                                                  bool exclusive, bool auto_delete) {
  const char* wrong = auto_delete ? "auto-delete"
                      : exclusive ? "exclusive-owner"
                      : !durable  ? "non-durable"
                                  : nullptr;
  if (wrong == nullptr) return std::nullopt;
  return precondition_error("invalid property '" + text(wrong) + "' for " +
                            describe("queue", queue));
}

std::string value_text(const FieldValue& value) {
  return value.is_void() ? "undefined" : value.to_text();
}

// "the value '1000' of type 'signedint'", or none.
std::string typed_text(const std::optional<FieldValue>& value) {
  if (!value) return "none";
  return "the value '" + value_text(*value) + "' of type '" + text(value->type_name()) + "'";
}

std::string bare_text(const FieldValue& value) {
  return value.is_void() ? "none" : "'" + value_text(value) + "'";
}

std::optional<AmqpError> compare_one(std::string_view kind, const ObjectName& object,
                                     std::string_view key, FieldTable current,
                                     FieldTable received) {
  const std::optional<FieldValue> old_value = current.find(key);
  const std::optional<FieldValue> new_value = received.find(key);
  if (!old_value && !new_value) return std::nullopt;
  const bool both = old_value && new_value;
  if (both && protocol::equivalent(*old_value, *new_value)) return std::nullopt;
  if (!both && key == kQueueType &&
      (old_value ? *old_value : *new_value).string() == std::string_view("classic")) {
    return std::nullopt;
  }
  return precondition_error("inequivalent arg '" + text(key) + "' for " + describe(kind, object) +
                            ": received " + (both ? bare_text(*new_value) : typed_text(new_value)) +
                            " but current is " +
                            (both ? bare_text(*old_value) : typed_text(old_value)));
}

}  // namespace

std::optional<AmqpError> parse_queue_arguments(const ObjectName& queue, FieldTable arguments,
                                               bool durable, bool exclusive, bool auto_delete,
                                               QueueSettings* out) {
  QueueSettings settings;
  settings.type = type_of(arguments);
  if (queue.name.empty() && settings.type != QueueType::kClassic) {
    return precondition_error("Cannot declare a server-named queue for type " +
                              type_module(settings.type));
  }
  const std::optional<FieldValue> exchange = arguments.find(kDeadLetterExchange);
  if (exchange && !exchange->string()) {
    return invalid_type("queue", queue, kDeadLetterExchange, *exchange);
  }
  if (auto error =
          check_argument(queue, arguments, kQueueType, find_queue_argument(kQueueType)->value))
    return error;
  for (const Setting& rule : all_settings()) {
    const std::optional<FieldValue> value = arguments.find(rule.name);
    if (!value || !rule.is_known_to(settings.type)) continue;
    const Complaint complaint = rule.read(*value, &settings);
    if (!complaint.empty()) return invalid_argument(queue, rule.name, complaint);
  }
  for (const FieldTable::Entry& entry : arguments) {
    const Setting* rule = find_queue_argument(entry.name);
    if (rule != nullptr && !rule->is_known_to(settings.type)) {
      return wrong_queue_type(queue, entry.name, settings.type);
    }
  }
  if (settings.type != QueueType::kClassic) {
    if (auto error = check_lasting_properties(queue, durable, exclusive, auto_delete)) return error;
  }
  *out = settings;
  return std::nullopt;
}

std::vector<std::string> restore_queue_arguments(const ObjectName& queue, FieldTable arguments,
                                                 QueueSettings* out, bool is_legacy) {
  std::vector<std::string> left_out;
  out->type = type_of(arguments);
  for (const Setting& rule : all_settings()) {
    const std::optional<FieldValue> value = arguments.find(rule.name);
    if (!value || !rule.is_known_to(out->type)) continue;
    // The queue has worked without it. A limit would now drop messages, and priorities would not
    // fit the order of those on the disk.
    if (is_legacy && rule.was_refused_by(out->type)) {
      left_out.push_back(wrong_queue_type(queue, rule.name, out->type).text);
      continue;
    }
    const Complaint complaint = rule.read(*value, out);
    if (!complaint.empty()) {
      left_out.push_back(invalid_argument(queue, rule.name, complaint).text);
    }
  }
  return left_out;
}

std::string with_default_type(std::string arguments, std::string_view default_type, bool durable,
                              bool exclusive, bool auto_delete) {
  // Whoever names no type has a classic queue anyway.
  if (default_type.empty() || default_type == "classic" || FieldTable(arguments).find(kQueueType))
    return arguments;
  if (check_lasting_properties({}, durable, exclusive, auto_delete)) return arguments;
  return arguments + protocol::FieldTableBuilder().string(kQueueType, default_type).take();
}

std::optional<AmqpError> compare_queue_arguments(const ObjectName& queue, FieldTable current,
                                                 FieldTable received, bool is_legacy) {
  const QueueType type = type_of(current);
  for (const Setting& rule : all_settings()) {
    // A plug-in's argument: RabbitMQ does not compare it.
    if (!rule.is_known_to(type) || rule.name == kMessageDeduplication) continue;
    if (is_legacy && (rule.has(Setting::kArgumentWasIgnored) || rule.was_refused_by(type)))
      continue;
    if (auto error = compare_one("queue", queue, rule.name, current, received)) return error;
  }
  return std::nullopt;
}

std::optional<AmqpError> parse_exchange_arguments(const ObjectName& exchange, FieldTable arguments,
                                                  std::optional<std::string>* alternate_exchange) {
  alternate_exchange->reset();
  const std::optional<FieldValue> value = arguments.find(kAlternateExchange);
  if (!value) return std::nullopt;
  const auto name = value->string();
  if (!name) return invalid_type("exchange", exchange, kAlternateExchange, *value);
  *alternate_exchange = text(*name);
  return std::nullopt;
}

std::optional<AmqpError> compare_exchange_arguments(const ObjectName& exchange, FieldTable current,
                                                    FieldTable received) {
  return compare_one("exchange", exchange, kAlternateExchange, current, received);
}

std::optional<AmqpError> parse_consumer_arguments(const ObjectName& queue, FieldTable arguments,
                                                  ConsumerArguments* out, QueueType type) {
  ConsumerArguments result;
  if (auto error =
          check_argument(queue, arguments, "x-priority", {ValueRule::Form::kCount, INT64_MIN}))
    return error;
  result.priority = static_cast<std::int32_t>(std::clamp<std::int64_t>(
      arguments.get("x-priority").integer().value_or(0), INT32_MIN, INT32_MAX));
  const auto failover = arguments.find("x-cancel-on-ha-failover");
  if (failover && type == QueueType::kClassic && !failover->boolean()) {
    return invalid_argument(queue, "x-cancel-on-ha-failover", unacceptable_type(*failover));
  }
  if (auto error =
          check_argument(queue, arguments, "x-consumer-timeout", {ValueRule::Form::kMilliseconds}))
    return error;
  result.timeout_ms = arguments.get("x-consumer-timeout").integer();
  for (const FieldTable::Entry& entry : arguments) {
    if ((entry.name == "x-stream-offset" && type != QueueType::kStream) ||
        (entry.name == "x-cancel-on-ha-failover" && type == QueueType::kQuorum)) {
      return wrong_queue_type(queue, entry.name, type);
    }
  }
  *out = result;
  return std::nullopt;
}

}  // namespace leveret::config
