#include "config/rule/dialects.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "config/rule/lexer.h"
#include "config/rule/text_functions.h"
#include "protocol/base/words.h"

namespace leveret::config::rule {
namespace {

constexpr auto kJmsFields = std::to_array<std::pair<std::string_view, AmqpField>>(
    {{"JMSMessageID", AmqpField::kJmsMessageId},
     {"JMSCorrelationID", AmqpField::kJmsCorrelationId},
     {"JMSPriority", AmqpField::kJmsPriority},
     {"JMSDeliveryMode", AmqpField::kJmsDeliveryMode},
     {"JMSTimestamp", AmqpField::kJmsTimestamp},
     {"JMSExpiration", AmqpField::kJmsExpiration},
     {"JMSType", AmqpField::kSubject},
     {"JMSXGroupID", AmqpField::kGroupId},
     {"JMSXGroupSeq", AmqpField::kGroupSequence},
     {"JMSXUserID", AmqpField::kUserId}});
// As application properties, these would always be NULL.
constexpr auto kUnsupportedJmsFields = std::to_array<std::string_view>(
    {"JMSDestination", "JMSReplyTo", "JMSRedelivered", "JMSDeliveryTime", "JMSXDeliveryCount"});

Field application_property(std::string name) {
  Field field;
  field.kind = Field::Kind::kApplicationProperty;
  field.name = std::move(name);
  return field;
}

template <typename Real>
std::optional<Value> real_literal(std::string_view text) {
  Real number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end != text.end()) return std::nullopt;
  return Value::of_real(number);
}

// Java also has 0x1F, 017, 10L, 1.5f and 2d.
std::optional<Value> java_literal(std::string text) {
  const std::size_t first = text.starts_with('-') ? 1 : 0;
  const bool is_hex = text.compare(first, 2, "0x") == 0;
  if (!is_hex && text.find_first_of(".edf") != std::string::npos) {
    const char last = text.back();
    if (last == 'f' || last == 'd') text.pop_back();
    return last == 'f' ? real_literal<float>(text) : real_literal<double>(text);
  }
  int base = text[first] == '0' ? 8 : 10;
  if (is_hex) {
    text.erase(first, 2);
    base = 16;
  }
  if (text.ends_with('l')) text.pop_back();
  const auto whole = whole_number<std::int64_t>(text, base);
  return whole ? std::optional(Value::of_integer(*whole)) : std::nullopt;
}

std::optional<Value> hexadecimal_literal(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative) text.remove_prefix(1);
  if (!text.starts_with("0x") && !text.starts_with("0X")) return std::nullopt;
  const auto bits = whole_number<std::uint64_t>(text.substr(2), 16);
  if (!bits) return std::nullopt;
  return Value::of_wide(WideInteger{*bits} * (is_negative ? -1 : 1));
}

}  // namespace

std::string_view prefix_of(Dialect dialect) {
  if (dialect == Dialect::kNative) return "";
  return dialect == Dialect::kJms ? "jms:" : "amqp-sql:";
}

Dialect take_dialect(std::string_view* rule) {
  for (const Dialect dialect : {Dialect::kAmqpSql, Dialect::kJms}) {
    if (!rule->starts_with(prefix_of(dialect))) continue;
    rule->remove_prefix(prefix_of(dialect).size());
    return dialect;
  }
  return Dialect::kNative;
}

bool is_within_sql_limits(std::string_view text) {
  if (count_characters(text) > kSqlCharactersMax) return false;
  std::int64_t tokens = 0;
  for (Token token = take_token(&text, Dialect::kAmqpSql); token.kind != Token::Kind::kEnd;
       token = take_token(&text, Dialect::kAmqpSql)) {
    // A name such as p.subject counts once.
    tokens += token.is(".") ? -1 : 1;
  }
  return std::cmp_less_equal(tokens, kSqlTokensMax);
}

Field amqp_field(AmqpField which) {
  Field field;
  field.kind = Field::Kind::kAmqpField;
  field.name = std::to_string(static_cast<int>(which));
  field.amqp = which;
  return field;
}

Field exists_field(const std::string& property) {
  Field field = amqp_field(AmqpField::kExists);
  field.name = "?" + property;
  return field;
}

std::optional<Field> sql_field(std::string_view section, std::string name) {
  if (section.empty() || section == "a" || section == "application_properties")
    return application_property(std::move(name));
  if ((section == "h" || section == "header") && name == "priority")
    return amqp_field(AmqpField::kPriority);
  const auto* found = std::find(kAmqpPropertyNames.begin(), kAmqpPropertyNames.end(), name);
  if ((section != "p" && section != "properties") || found == kAmqpPropertyNames.end())
    return std::nullopt;
  return amqp_field(static_cast<AmqpField>(found - kAmqpPropertyNames.begin()));
}

std::optional<Field> jms_field(std::string name) {
  for (const auto& [known, which] : kJmsFields) {
    if (name == known) return amqp_field(which);
  }
  if (has_word(kUnsupportedJmsFields, name)) return std::nullopt;
  return application_property(std::move(name));
}

std::optional<Value> number_literal(Dialect dialect, std::string_view text) {
  if (dialect == Dialect::kJms) return java_literal(leveret::lower_case(text));
  if (auto bits = hexadecimal_literal(text); bits && dialect == Dialect::kNative) return bits;
  if (const auto whole = whole_number<std::int64_t>(text)) return Value::of_integer(*whole);
  if (const Value large = Value::of_digits(text); large.is_number()) return large;
  return real_literal<double>(text);
}

std::optional<std::string> binary_literal(std::string_view text) {
  if (!text.starts_with("0x") || text.size() == 2 || text.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  for (std::size_t at = 2; at < text.size(); at += 2) {
    const auto byte = whole_number<std::uint8_t>(text.substr(at, 2), 16);
    if (!byte) return std::nullopt;
    bytes += static_cast<char>(*byte);
  }
  return bytes;
}

}  // namespace leveret::config::rule
