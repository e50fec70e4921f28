#pragma once

#include <string>

#include "config/rule/expression.h"
#include "config/rule/work_budget.h"
#include "protocol/amqp10/outgoing_message.h"

namespace leveret::exchange {

// Converts a value as RabbitMQ's filters do. Timestamps and characters are integers. Symbols,
// binaries, UUIDs and decimals are texts of their bytes. Compound and described values are NULL.
config::rule::Value rule_value_of(const protocol::amqp10::Value& value);

// Gives the rules of config/rule/dialects.h a message of any protocol, as a client of AMQP 1.0
// would receive it. It reuses its buffers, and only one thread may use it.
class Amqp10Fields {
 public:
  // The message must stay valid while get() and its results are used.
  void open(const protocol::amqp10::StoredForm& message, config::rule::WorkBudget& budget);
  // REQUIRES: the field's kind is kApplicationProperty or kAmqpField.
  config::rule::Value get(const config::rule::Field& field, config::rule::WorkBudget& budget);

 private:
  config::rule::Value get_named(config::rule::AmqpField which);

  protocol::amqp10::OutgoingMessage converter_;
  protocol::amqp10::MessageMetadata message_;
  // These are empty until a rule needs them.
  std::string jms_message_id_;
  std::string jms_correlation_id_;
};

}  // namespace leveret::exchange
