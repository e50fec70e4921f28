#pragma once

#include <cstdint>
#include <string_view>

#include "config/rule/expression.h"
#include "exchange/content/message_fields.h"
#include "queue/message/message.h"

namespace leveret::server {

// A content rule that a request applies to queued messages. It runs on the thread of the request,
// so it reads larger bodies than a router does.
class MessageRule {
 public:
  // Throws std::invalid_argument for an invalid rule.
  explicit MessageRule(std::string_view text);

  bool matches(const queue::Message& message);
  // The number of messages that were too large or too costly for the rule. They do not match.
  std::uint64_t undecided() const { return undecided_; }

 private:
  const config::rule::Expression rule_;
  const std::uint64_t body_bytes_max_;
  exchange::MessageFields fields_;
  std::uint64_t undecided_ = 0;
};

}  // namespace leveret::server
