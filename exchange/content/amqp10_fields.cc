#include "exchange/content/amqp10_fields.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "config/rule/dialects.h"
#include "protocol/amqp10/header_mapping.h"
#include "protocol/big_endian.h"

namespace leveret::exchange {
namespace {

using config::rule::Value;
using protocol::amqp10::MessageProperties;

// In the order of AmqpField.
constexpr std::array kAmqpProperties{&MessageProperties::message_id,
                                     &MessageProperties::user_id,
                                     &MessageProperties::to,
                                     &MessageProperties::subject,
                                     &MessageProperties::reply_to,
                                     &MessageProperties::correlation_id,
                                     &MessageProperties::content_type,
                                     &MessageProperties::content_encoding,
                                     &MessageProperties::absolute_expiry_time,
                                     &MessageProperties::creation_time,
                                     &MessageProperties::group_id,
                                     &MessageProperties::group_sequence,
                                     &MessageProperties::reply_to_group_id};
static_assert(kAmqpProperties.size() == config::rule::kAmqpPropertyNames.size());

bool has_jms_type_prefix(std::string_view id) {
  constexpr auto kPrefixes =
      std::to_array<std::string_view>({"ID:AMQP_UUID:", "ID:AMQP_ULONG:", "ID:AMQP_BINARY:",
                                       "ID:AMQP_STRING:", "ID:AMQP_NO_PREFIX:"});
  return std::ranges::any_of(kPrefixes, [id](auto prefix) { return id.starts_with(prefix); });
}

// Spells an id as Qpid JMS shows it. *spelled keeps the result for the same message.
Value jms_id(const protocol::amqp10::Value& id, bool needs_prefix, std::string* spelled) {
  if (!spelled->empty()) return Value::of_text(*spelled);
  if (const auto text = id.string()) {
    const bool lacks_prefix = needs_prefix && !text->starts_with("ID:");
    if (!lacks_prefix && !has_jms_type_prefix(*text)) return Value::of_text(*text);
    spelled->append(lacks_prefix ? "ID:AMQP_NO_PREFIX:" : "ID:AMQP_STRING:").append(*text);
  } else if (const auto number = id.unsigned_integer()) {
    spelled->append("ID:AMQP_ULONG:").append(std::to_string(*number));
  } else if (id.uuid()) {
    std::string scratch;
    const std::string_view urn = *protocol::amqp10::id_property_of(id, &scratch);
    spelled->append("ID:AMQP_UUID:").append(urn.substr(urn.rfind(':') + 1));
  } else if (const auto bytes = id.binary()) {
    constexpr std::string_view kDigits = "0123456789ABCDEF";
    spelled->append("ID:AMQP_BINARY:");
    for (const unsigned char byte : *bytes)
      spelled->append({kDigits[byte >> 4], kDigits[byte & 15]});
  }
  return spelled->empty() ? Value() : Value::of_text(*spelled);
}

}  // namespace

Value rule_value_of(const protocol::amqp10::Value& value) {
  using protocol::amqp10::Type;
  switch (value.type()) {
    case Type::kBoolean:
      return Value::of_boolean(value.boolean().value_or(false));
    case Type::kUlong:
      return Value::of_wide(*value.unsigned_integer());
    case Type::kFloat:
    case Type::kDouble:
      return Value::of_real(*value.real());
    case Type::kTimestamp:
      return Value::of_integer(*value.timestamp());
    case Type::kChar:
      return Value::of_integer(protocol::load_u32(value.payload().data()));
    case Type::kDecimal32:
    case Type::kDecimal64:
    case Type::kDecimal128:
    case Type::kUuid:
    case Type::kBinary:
    case Type::kString:
    case Type::kSymbol:
      return Value::of_text(value.payload());
    default: {
      const auto whole = value.integer();
      return whole ? Value::of_integer(*whole) : Value();
    }
  }
}

void Amqp10Fields::open(const protocol::amqp10::StoredForm& message,
                        config::rule::WorkBudget& budget) {
  constexpr std::uint64_t kOpenWork = 200;
  // Only a message without a trailer has all of its headers converted.
  const std::uint64_t byte_work = message.trailer.empty() ? 8 : 1;
  budget.spend(kOpenWork + byte_work * message.properties.size());
  message_ = converter_.metadata(message);
  jms_message_id_.clear();
  jms_correlation_id_.clear();
}

Value Amqp10Fields::get(const config::rule::Field& field, config::rule::WorkBudget& budget) {
  const bool asks_presence = field.amqp == config::rule::AmqpField::kExists;
  if (field.kind == config::rule::Field::Kind::kAmqpField && !asks_presence)
    return get_named(field.amqp);
  const std::string_view name = std::string_view(field.name).substr(asks_presence ? 1 : 0);
  const std::uint64_t entry_work = 20 + name.size() / 16;
  for (const auto& [key, value] : message_.application_properties.entries()) {
    if (!budget.spend(entry_work)) break;
    if (key.text() == name) return asks_presence ? Value::of_boolean(true) : rule_value_of(value);
  }
  return asks_presence ? Value::of_boolean(false) : Value();
}

Value Amqp10Fields::get_named(config::rule::AmqpField which) {
  using config::rule::AmqpField;
  constexpr std::uint8_t kUsualPriority = 4;
  constexpr std::uint8_t kJmsPriorityMax = 9;
  const MessageProperties& properties = message_.properties;
  const std::uint8_t priority = message_.header.priority.value_or(kUsualPriority);
  switch (which) {
    case AmqpField::kPriority:
      return Value::of_integer(priority);
    case AmqpField::kCurrentTime:
      return Value::of_integer(std::chrono::system_clock::now().time_since_epoch() /
                               std::chrono::milliseconds(1));
    case AmqpField::kJmsMessageId:
      return jms_id(properties.message_id, /*needs_prefix=*/true, &jms_message_id_);
    case AmqpField::kJmsCorrelationId:
      return jms_id(properties.correlation_id, /*needs_prefix=*/false, &jms_correlation_id_);
    case AmqpField::kJmsPriority:
      return Value::of_integer(std::min(priority, kJmsPriorityMax));
    case AmqpField::kJmsDeliveryMode:
      return Value::of_text(message_.header.durable ? "PERSISTENT" : "NON_PERSISTENT");
    case AmqpField::kJmsTimestamp:
      return Value::of_integer(properties.creation_time.timestamp().value_or(0));
    case AmqpField::kJmsExpiration:
      return Value::of_integer(properties.absolute_expiry_time.timestamp().value_or(0));
    default:
      return rule_value_of(properties.*kAmqpProperties[static_cast<std::size_t>(which)]);
  }
}

}  // namespace leveret::exchange
