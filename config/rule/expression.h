#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "config/rule/value.h"

namespace leveret::config::rule {

// A part of a message that a rule names.
struct Field {
  enum class Kind : std::uint8_t {
    kHeader,
    kRoutingKey,
    kExchange,
    kSize,
    kBody,
    kJson,
    // Properties, in the order of kPropertyNames.
    kContentType,
    kContentEncoding,
    kDeliveryMode,
    kPriority,
    kCorrelationId,
    kReplyTo,
    kExpiration,
    kMessageId,
    kTimestamp,
    kType,
    kUserId,
    kAppId,
    kClusterId,
  };
  // The name of a member, or a place in an array.
  using Step = std::variant<std::string, std::size_t>;

  Kind kind = Kind::kHeader;
  // A header's name. Of other kinds: a text that tells the field from every other one.
  std::string name;
  std::vector<Step> path;  // kJson
  std::size_t hash = 0;    // kJson: of the name
};

inline constexpr auto kPropertyNames = std::to_array<std::string_view>(
    {"content_type", "content_encoding", "delivery_mode", "priority", "correlation_id", "reply_to",
     "expiration", "message_id", "timestamp", "type", "user_id", "app_id", "cluster_id"});

enum class Operator : std::uint8_t {
  kConstant,
  kField,
  kAdd,
  kSubtract,
  kMultiply,
  kDivide,
  // Conditions, from here on.
  kEqual,
  kNotEqual,
  kLess,
  kLessOrEqual,
  kGreater,
  kGreaterOrEqual,
  kBetween,  // the value, the lowest, the highest
  kIn,       // the value, then the list
  kLike,     // the value, and a constant that compile_like() made
  kIsNull,
  kNot,
  kAnd,  // two operands or more
  kOr,   // likewise
};

// A parsed rule, or a part of one. Immutable: any number of threads may evaluate it.
struct Expression {
  Operator op = Operator::kConstant;
  std::uint8_t depth = 1;
  Value constant;
  std::unique_ptr<const std::string> text;  // what constant.text is a view of
  std::shared_ptr<const Field> field;
  std::vector<Expression> operands;
};

// The same for rules that differ in nothing but spaces, the case of keywords, needless parentheses
// or quotes, and the spelling of numbers. Not for people to read.
std::string fingerprint(const Expression& rule);

}  // namespace leveret::config::rule
