#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "config/rule/expression.h"

// A rule that begins with "amqp-sql:" is an SQL filter of AMQP 1.0, and one that begins with "jms:"
// is a message selector of JMS. Both share the grammar of other rules, but have their own names and
// literals. These results differ, too:
//
//                   native    amqp-sql (as in RabbitMQ 4.2)   jms
//   1 = 'a'         unknown   false                           false
//   1 <> 'a'        unknown   true                            false
//   FALSE < TRUE    true      false                           false
//   1 IN (missing)  unknown   false                           false
//   7 / 2           3.5       3.5                             3
//   7.5 % 2         1.5       unknown                         unknown
namespace leveret::config::rule {

// The limit for a rule in a dialect. It has room for 4,096 characters of any size.
inline constexpr std::size_t kDialectBytesMax = 32 * 1024;
// RabbitMQ's limits for an SQL filter that a client sends.
inline constexpr std::size_t kSqlCharactersMax = 4096;
inline constexpr std::size_t kSqlTokensMax = 200;

enum class AmqpField : std::uint8_t {
  // The fields of the properties section, in its order.
  kMessageId,
  kUserId,
  kTo,
  kSubject,
  kReplyTo,
  kCorrelationId,
  kContentType,
  kContentEncoding,
  kAbsoluteExpiryTime,
  kCreationTime,
  kGroupId,
  kGroupSequence,
  kReplyToGroupId,

  kPriority,
  kCurrentTime,
  kExists,  // Whether an application property is present, even as null. See exists_field().
  // Values that a JMS client shows in another form.
  kJmsMessageId,
  kJmsCorrelationId,
  kJmsPriority,
  kJmsDeliveryMode,
  kJmsTimestamp,
  kJmsExpiration,
};

// In the order of AmqpField.
inline constexpr auto kAmqpPropertyNames = std::to_array<std::string_view>(
    {"message_id", "user_id", "to", "subject", "reply_to", "correlation_id", "content_type",
     "content_encoding", "absolute_expiry_time", "creation_time", "group_id", "group_sequence",
     "reply_to_group_id"});

std::string_view prefix_of(Dialect dialect);
// Removes the prefix from *rule.
Dialect take_dialect(std::string_view* rule);
// `text` has no prefix.
bool is_within_sql_limits(std::string_view text);

// For the parser. The optional results are empty for what is invalid or not supported.

Field amqp_field(AmqpField which);
// The name of the result is "?" followed by `property`.
Field exists_field(const std::string& property);
// `section` is the text before the dot, or empty.
std::optional<Field> sql_field(std::string_view section, std::string name);
std::optional<Field> jms_field(std::string name);
// `text` may begin with a minus sign.
std::optional<Value> number_literal(Dialect dialect, std::string_view text);
// Decodes a literal such as 0x01FF.
std::optional<std::string> binary_literal(std::string_view text);

}  // namespace leveret::config::rule
