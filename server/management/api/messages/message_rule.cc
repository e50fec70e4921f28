#include "server/management/api/messages/message_rule.h"

#include <stdexcept>
#include <string>
#include <utility>

#include "config/rule/parser.h"
#include "server/core/queues/publish/ingress.h"
#include "server/management/api/definitions/limits.h"

namespace leveret::server {
namespace {

config::rule::Expression parse_message_rule(std::string_view text) {
  std::string error;
  auto rule = config::rule::parse(text, &error);
  if (!rule) throw std::invalid_argument("invalid rule: " + error);
  return std::move(*rule);
}

}  // namespace

// Parsed JSON takes several times the size of its text.
MessageRule::MessageRule(std::string_view text)
    : rule_(parse_message_rule(text)), body_bytes_max_(messages_bytes_max() / 4) {}

bool MessageRule::matches(const queue::Message& message) {
  const exchange::RouteRequest request = route_request_of(message, message.exchange());
  fields_.forget();
  fields_.show(request, body_bytes_max_);
  const bool holds = config::rule::holds(rule_, fields_);
  if (fields_.body_problem() != exchange::ReadProblem::kTooLarge && !fields_.budget().exceeded())
    return holds;
  ++undecided_;
  return false;
}

}  // namespace leveret::server
