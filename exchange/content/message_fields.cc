#include "exchange/content/message_fields.h"

#include <utility>

#include "exchange/content/amqp10_fields.h"
#include "exchange/content/header_fields.h"
#include "protocol/amqp10/stored_form.h"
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
    case Field::Kind::kNestedHeader:
      return find_header(request_->headers, field, budget());
    case Field::Kind::kRoutingKey:
      return Value::of_text(request_->routing_key);
    case Field::Kind::kExchange:
      return Value::of_text(request_->exchange);
    case Field::Kind::kSize:
      return Value::of_integer(static_cast<std::int64_t>(request_->body.size()));
    case Field::Kind::kBody:
      return body_.text(budget());
    case Field::Kind::kBodyBytes:
      return body_.bytes(budget());
    case Field::Kind::kJson: {
      JsonBody* body = body_.json(budget());
      return body == nullptr ? Value::of_problem(body_.problem()) : body->find(field, budget());
    }
    case Field::Kind::kApplicationProperty:
    case Field::Kind::kAmqpField:
      return amqp10_fields().get(field, budget());
    default:
      return property(field.kind, properties());
  }
}

config::rule::Elements MessageFields::get_each(const Field& field) {
  if (!budget().spend(field.name.size() / 16)) return {};
  if (field.kind == Field::Kind::kNestedHeader) {
    return elements_.get(field, [&](config::rule::ElementStorage* values) {
      find_each_header(request_->headers, field, budget(), values);
    });
  }
  // Whether the body is readable depends on the exchange, so that is not cached.
  JsonBody* body = body_.json(budget());
  if (body == nullptr) {
    one_null_.values.assign(1, Value::of_problem(body_.problem()));
    return {&one_null_, 0, 1};
  }
  return elements_.get(field, [&](config::rule::ElementStorage* values) {
    body->find_each(field, budget(), values);
  });
}

bool MessageFields::list_members(const Field& field, std::size_t steps,
                                 config::rule::MemberVisitor& visitor) {
  if (!field.reads_body()) {
    list_headers(request_->headers, field, steps, budget(), visitor);
    return true;
  }
  JsonBody* body = body_.json(budget());
  if (body != nullptr) return body->list_members(field, steps, budget(), visitor);
  if (body_.problem() != ReadProblem::kNone) visitor.note_unread(body_.problem());
  return true;
}

const protocol::BasicProperties& MessageFields::properties() {
  if (!properties_) protocol::parse_properties(request_->properties, &properties_.emplace());
  return *properties_;
}

[[gnu::noinline]] Amqp10Fields& MessageFields::amqp10_fields() {
  if (!amqp10_) amqp10_ = std::make_shared<Amqp10Fields>();
  if (!std::exchange(amqp10_opened_, true))
    amqp10_->open({request_->properties, request_->body, request_->trailer}, budget());
  return *amqp10_;
}

}  // namespace leveret::exchange
