#pragma once

#include <deque>
#include <string>
#include <vector>

#include "config/rule/expression.h"
#include "exchange/content/message_fields.h"

namespace leveret::exchange {

// Returns the name of the property that a header such as type, correlation-id or JMSType suggests,
// or an empty text.
std::string property_like(std::string_view header);

// Finds the fields of rules that a message has in another place. The class is not thread-safe.
class FieldAdvisor {
 public:
  // The message caches names that this object owns. Do not use it afterwards without forget().
  explicit FieldAdvisor(MessageFields& message) : message_(message) {}

  // Appends a line with the correction for each such field.
  void advise(const config::rule::Expression& part, std::vector<std::string>* advice);

 private:
  bool has(const std::string& field);
  void advise_on_element(const config::rule::Expression& part, const config::rule::Field& list,
                         std::vector<std::string>* advice);

  MessageFields& message_;
  std::deque<config::rule::Expression> tried_;
};

}  // namespace leveret::exchange
