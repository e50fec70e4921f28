#include "config/model/refusals.h"

#include <string>

namespace leveret::config {

using protocol::AmqpError;
using protocol::make_error;
using protocol::ReplyCode;

namespace {

std::string in_quotes(std::string_view name) {
  return "'" + std::string(name) + "'";
}

}  // namespace

AmqpError no_queue_error(std::string_view queue, std::string_view vhost) {
  return make_error(ReplyCode::kNotFound,
                    "no queue " + in_quotes(queue) + " in vhost " + in_quotes(vhost));
}

AmqpError no_exchange_error(std::string_view exchange, std::string_view vhost) {
  return make_error(ReplyCode::kNotFound,
                    "no exchange " + in_quotes(exchange) + " in vhost " + in_quotes(vhost));
}

AmqpError locked_error(std::string_view queue, std::string_view vhost) {
  return make_error(ReplyCode::kResourceLocked,
                    "cannot obtain exclusive access to locked queue " + in_quotes(queue) +
                        " in vhost " + in_quotes(vhost) +
                        ". It could be originally declared on another connection or the exclusive "
                        "property value does not match that of the original declaration.");
}

AmqpError refused_error(std::string_view kind, std::string_view name, std::string_view vhost,
                        std::string_view user) {
  const std::string_view shown = kind == "exchange" && name.empty() ? "amq.default" : name;
  return make_error(ReplyCode::kAccessRefused,
                    "access to " + std::string(kind) + " " + in_quotes(shown) + " in vhost " +
                        in_quotes(vhost) + " refused for user " + in_quotes(user));
}

AmqpError topic_refused_error(std::string_view routing_key, std::string_view exchange,
                              std::string_view vhost, std::string_view user) {
  return make_error(ReplyCode::kAccessRefused, "access to topic " + in_quotes(routing_key) +
                                                   " in exchange " + in_quotes(exchange) +
                                                   " in vhost " + in_quotes(vhost) +
                                                   " refused for user " + in_quotes(user));
}

AmqpError default_exchange_error() {
  return make_error(ReplyCode::kAccessRefused, "operation not permitted on the default exchange");
}

AmqpError reserved_name_error(std::string_view kind, std::string_view name) {
  return make_error(ReplyCode::kAccessRefused, std::string(kind) + " name " + in_quotes(name) +
                                                   " contains reserved prefix 'amq.*'");
}

AmqpError precondition_error(std::string_view text) {
  return make_error(ReplyCode::kPreconditionFailed, std::string(text));
}

AmqpError precondition_error(std::string_view text, std::string plain) {
  AmqpError error = precondition_error(text);
  error.plain = std::move(plain);
  return error;
}

protocol::AmqpError delay_queue_error(std::string_view queue, std::string_view vhost) {
  return protocol::make_error(
      protocol::ReplyCode::kAccessRefused,
      "queue '" + std::string(queue) + "' in vhost '" + std::string(vhost) +
          "' holds delayed messages of an exchange; delete the exchange instead");
}

}  // namespace leveret::config
