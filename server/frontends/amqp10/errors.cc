#include "server/frontends/amqp10/errors.h"

namespace leveret::server::amqp10 {
namespace {

std::string_view condition_of_reply(protocol::ReplyCode code) {
  using enum protocol::ReplyCode;
  switch (code) {
    case kConnectionForced:
      return condition::kConnectionForced;
    case kAccessRefused:
      return condition::kUnauthorizedAccess;
    case kNotFound:
      return condition::kNotFound;
    case kResourceLocked:
      return condition::kResourceLocked;
    case kPreconditionFailed:
      return condition::kPreconditionFailed;
    case kContentTooLarge:
    case kResourceError:
      return condition::kResourceLimitExceeded;
    case kFrameError:
      return condition::kDecodeError;
    case kSyntaxError:
    case kCommandInvalid:
      return condition::kInvalidField;
    case kNotAllowed:
      return condition::kNotAllowed;
    case kNotImplemented:
      return condition::kNotImplemented;
    default:
      return condition::kInternalError;
  }
}

}  // namespace

Error to_error(const protocol::AmqpError& error) {
  const std::string prefix = std::string(protocol::reply_name(error.code)) + " - ";
  // Programs written for RabbitMQ look for these words.
  const bool is_forced = error.code == protocol::ReplyCode::kConnectionForced;
  return {condition_of_reply(error.code),
          (is_forced ? "Connection forced: " : "") +
              error.text.substr(error.text.starts_with(prefix) ? prefix.size() : 0)};
}

Error unknown_transaction_error() {
  return {condition::kUnknownTransaction, "this connection has no open transaction with that id"};
}

Error rollback_error(std::string_view because) {
  return {condition::kRollback, "the transaction was rolled back, because " + std::string(because)};
}

}  // namespace leveret::server::amqp10
