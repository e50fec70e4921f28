#pragma once

#include <string>

#include "exchange/content/large_json.h"
#include "exchange/content/message_fields.h"
#include "exchange/router.h"
#include "queue/selection/selector.h"

namespace leveret::server {

// Gives consumers' rules and x-group-by the same view of a message that a router's rules have.
// Only the thread that owns the reader uses it.
class MessageFieldReader final : public queue::FieldReader {
 public:
  config::rule::FieldSource& open(const queue::Message& message) override;
  config::rule::FieldSource& open_returned(const queue::Message& message,
                                           std::uint32_t delivery_count) override;
  config::rule::Value read_large_body(const queue::Message& message,
                                      const config::rule::Field& field) override;
  // As open(). The result is valid only while `request` lives.
  config::rule::FieldSource& open_request(const exchange::RouteRequest& request);

  bool has_refused_large_body() override {
    return fields_.body_problem() == exchange::ReadProblem::kTooLarge;
  }
  void shrink() override {
    fields_.shrink();
    large_json_.shrink();
  }

 private:
  exchange::RouteRequest request_;
  exchange::MessageFields fields_;
  std::string counted_headers_;
  exchange::LargeJson large_json_;
};

}  // namespace leveret::server
