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

// The filters of AMQP 1.0 have names and type rules of their own; see dialects.h.
enum class Dialect : std::uint8_t { kNative, kAmqpSql, kJms };
enum class AmqpField : std::uint8_t;

// A part of a message that a rule names.
struct Field {
  enum class Kind : std::uint8_t {
    kHeader,
    kRoutingKey,
    kExchange,
    kSize,
    kBody,
    kBodyBytes,  // As kBody, but it need not be UTF-8.
    kJson,
    kNestedHeader,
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
    // The message as a client of AMQP 1.0 sees it.
    kApplicationProperty,
    kAmqpField,
  };
  // The step [*], which stands for each element of an array.
  struct Each {
    bool or_self = false;  // A value that is not an array stands for itself instead of NULL.
  };
  // The name of an object's member, an index into an array, or [*].
  using Step = std::variant<std::string, std::size_t, Each>;

  Kind kind = Kind::kHeader;
  // The name of a header or an application property. Otherwise a text that identifies the field.
  std::string name;
  // For kJson and kNestedHeader. The first step of a nested header is the header's name.
  std::vector<Step> path;
  std::size_t hash = 0;          // For a field with a path, the hash of `name`.
  bool has_each = false;         // The path has [*], so the field has any number of values.
  bool counts_elements = false;  // An array must be read as Value::of_array(), for LENGTH.
  std::string spelling = {};     // The field as the rule writes it, for messages to people.
  AmqpField amqp = {};           // For kAmqpField.
  // In ANY(body.items AS i, ...), i.sku is the field body.items[*].sku. So many steps of its path
  // lead to the variable. For other fields this is 0.
  std::size_t variable_steps = 0;

  bool reads_body() const { return kind >= Kind::kBody && kind <= Kind::kJson; }
};

inline constexpr auto kPropertyNames = std::to_array<std::string_view>(
    {"content_type", "content_encoding", "delivery_mode", "priority", "correlation_id", "reply_to",
     "expiration", "message_id", "timestamp", "type", "user_id", "app_id", "cluster_id"});

enum class Operator : std::uint8_t {
  kConstant,
  kField,
  kElement,  // The value that the nearest kAny without a variable is testing.
  kAdd,
  kSubtract,
  kMultiply,
  kBitAnd,
  kDivide,
  kRemainder,
  kAbsolute,
  kToTimestamp,
  kLength,
  kToNumber,
  kLower,
  kUpper,
  kSubstring,   // The operands are the text, the start and an optional length.
  kUnpack,      // The operands are the bytes, the offset and the bits of a PackedFormat.
  kAddressKey,  // See addresses.h.
  // The remaining operators are conditions.
  kEqual,
  kNotEqual,
  kLess,
  kLessOrEqual,
  kGreater,
  kGreaterOrEqual,
  kBetween,  // The operands are the value, the lower bound and the upper bound.
  kIn,       // The operands are the value and the elements of the list.
  kLike,     // The operands are the value and a constant from compile_like().
  kRegex,    // The operands are the value and the pattern.
  kIsNull,
  kExists,
  kIsDistinct,
  kNot,
  kAnd,  // It has two or more operands.
  kOr,   // It has two or more operands.
  kAny,  // The operands are a condition, and the field that has the elements.
};

class LinearRegex;

// How deeply ANY(...) may be nested.
inline constexpr std::size_t kVariablesMax = 8;

// A parsed rule, or a part of one. Immutable: any number of threads may evaluate it.
struct Expression {
  Operator op = Operator::kConstant;
  std::uint8_t depth = 1;
  Dialect dialect = Dialect::kNative;  // The same in all parts of a rule.
  // The variable that a kAny sets, or that a kField starts from. The outermost is 1, and 0 is none.
  std::uint8_t variable = 0;
  Value constant;
  // Owns the bytes of constant.text, or the LinearRegex of a kRegex.
  std::shared_ptr<const void> storage;
  std::shared_ptr<const Field> field;
  std::vector<Expression> operands;

  const LinearRegex& regex() const { return *static_cast<const LinearRegex*>(storage.get()); }
};

// Returns a text that is equal for rules which differ only in spaces, the case of keywords,
// redundant parentheses or quotes, the spelling of numbers, and the order of terms, of list items
// and of the sides of a comparison. It is not meant for display.
std::string fingerprint(const Expression& rule);

}  // namespace leveret::config::rule
