#include "exchange/content/message_fields.h"

#include <utility>

#include "protocol/utf8.h"

namespace leveret::exchange {
namespace {

using config::rule::Field;
using config::rule::Value;

Value value_of(const std::optional<std::string_view>& text) {
  return text ? Value::of_text(*text) : Value{};
}

template <typename Number>
Value value_of(const std::optional<Number>& number) {
  return number ? Value::of_integer(static_cast<std::int64_t>(*number)) : Value{};
}

Value property(Field::Kind kind, const protocol::BasicProperties& all) {
  switch (kind) {
    case Field::Kind::kContentType:
      return value_of(all.content_type);
    case Field::Kind::kContentEncoding:
      return value_of(all.content_encoding);
    case Field::Kind::kDeliveryMode:
      return value_of(all.delivery_mode);
    case Field::Kind::kPriority:
      return value_of(all.priority);
    case Field::Kind::kCorrelationId:
      return value_of(all.correlation_id);
    case Field::Kind::kReplyTo:
      return value_of(all.reply_to);
    case Field::Kind::kExpiration:
      return value_of(all.expiration);
    case Field::Kind::kMessageId:
      return value_of(all.message_id);
    case Field::Kind::kTimestamp:
      return value_of(all.timestamp);
    case Field::Kind::kType:
      return value_of(all.type);
    case Field::Kind::kUserId:
      return value_of(all.user_id);
    case Field::Kind::kAppId:
      return value_of(all.app_id);
    case Field::Kind::kClusterId:
      return value_of(all.cluster_id);
    default:
      return {};
  }
}

}  // namespace

Value MessageFields::get(const Field& field) {
  if (!budget().spend(field.name.size() / 16)) return {};
  switch (field.kind) {
    case Field::Kind::kHeader:
      return get_header(field);
    case Field::Kind::kRoutingKey:
      return Value::of_text(request_->routing_key);
    case Field::Kind::kExchange:
      return Value::of_text(request_->exchange);
    case Field::Kind::kSize:
      return Value::of_integer(static_cast<std::int64_t>(request_->body.size()));
    case Field::Kind::kBody:
    case Field::Kind::kJson:
      return get_body(field);
    default:
      if (!properties_) protocol::parse_properties(request_->properties, &properties_.emplace());
      return property(field.kind, *properties_);
  }
}

Value MessageFields::get_header(const Field& field) {
  constexpr std::uint64_t kHeaderWork = 8;
  for (const auto& [name, value] : request_->headers) {
    budget().spend(kHeaderWork + name.size() / 32);
    if (name == field.name) return Value::of_header(value);
  }
  return {};
}

Value MessageFields::get_body(const Field& field) {
  body_asked_for_ = true;
  if (body_too_large_) return {};
  if (field.kind == Field::Kind::kBody) {
    if (!is_utf8_) {
      if (!budget().spend(request_->body.size() / 2)) return {};
      is_utf8_ = protocol::valid_utf8(request_->body);
    }
    return *is_utf8_ ? Value::of_text(request_->body) : Value{};
  }
  if (!std::exchange(json_opened_, true)) json_.open(request_->body, budget());
  return json_.find(field, budget());
}

}  // namespace leveret::exchange
