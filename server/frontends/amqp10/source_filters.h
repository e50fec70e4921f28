#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "protocol/amqp10/value.h"
#include "server/core/clients/client_context.h"
#include "server/core/clients/client_details.h"

// Translates the filters of a source into a rule and consumer arguments. Any thread.
namespace leveret::server::amqp10 {

struct SourceFilters {
  // The other fields are valid only without this.
  ErrorResult error;
  // Why an SQL or property filter was left out. RabbitMQ's clients expect that a stream accepts
  // such a link, and see the filter missing from the answer.
  ErrorResult left_out = {};
  std::string rule = {};              // empty, or a valid rule of config/rule/dialects.h
  std::string stream_arguments = {};  // the entries of a field table
  std::string accepted = {};          // the encoded filter set for the answer; may be empty
  std::vector<Amqp10Details::Filter> details = {};
};

SourceFilters read_source_filters(const protocol::amqp10::Value& filter_set);
bool has_stream_filter(const protocol::amqp10::Value& filter_set);
// Returns an encoded filter set that shows the rule, or no bytes for a rule without a dialect.
std::string filter_set_of_rule(std::string_view rule);

}  // namespace leveret::server::amqp10
