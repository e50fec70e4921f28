#include "exchange/content/message_fields.h"

#include <utility>

#include "protocol/utf8.h"

namespace leveret::exchange {
namespace {

using config::rule::Field;
using config::rule::Value;
using Kind = Field::Kind;

Value value_of(const std::optional<std::string_view>& text) {
  return text ? Value::of_text(*text) : Value{};
}

template <typename Number>
Value value_of(const std::optional<Number>& number) {
  return number ? Value::of_integer(static_cast<std::int64_t>(*number)) : Value{};
}

Value property(Kind kind, const protocol::BasicProperties& all) {
  switch (kind) {
    case Kind::kContentType:
      return value_of(all.content_type);
    case Kind::kContentEncoding:
      return value_of(all.content_encoding);
    case Kind::kDeliveryMode:
      return value_of(all.delivery_mode);
    case Kind::kPriority:
      return value_of(all.priority);
    case Kind::kCorrelationId:
      return value_of(all.correlation_id);
    case Kind::kReplyTo:
      return value_of(all.reply_to);
    case Kind::kExpiration:
      return value_of(all.expiration);
    case Kind::kMessageId:
      return value_of(all.message_id);
    case Kind::kTimestamp:
      return value_of(all.timestamp);
    case Kind::kType:
      return value_of(all.type);
    case Kind::kUserId:
      return value_of(all.user_id);
    case Kind::kAppId:
      return value_of(all.app_id);
    case Kind::kClusterId:
      return value_of(all.cluster_id);
    default:
      return {};
  }
}

}  // namespace

Value MessageFields::get(const Field& field) {
  switch (field.kind) {
    case Kind::kHeader: {
      const auto header = request_->headers.find(field.name);
      return header ? Value::of_header(*header) : Value{};
    }
    case Kind::kRoutingKey:
      return Value::of_text(request_->routing_key);
    case Kind::kExchange:
      return Value::of_text(request_->exchange);
    case Kind::kSize:
      return Value::of_integer(static_cast<std::int64_t>(request_->body.size()));
    case Kind::kBody:
    case Kind::kJson:
      return get_body(field);
    default:
      if (!properties_) protocol::parse_properties(request_->properties, &properties_.emplace());
      return property(field.kind, *properties_);
  }
}

Value MessageFields::get_body(const Field& field) {
  body_asked_for_ = true;
  if (body_too_large_) return {};
  if (field.kind == Kind::kBody) {
    if (!is_utf8_) is_utf8_ = protocol::valid_utf8(request_->body);
    return *is_utf8_ ? Value::of_text(request_->body) : Value{};
  }
  if (!std::exchange(json_opened_, true)) json_.open(request_->body);
  return json_.find(field);
}

}  // namespace leveret::exchange
