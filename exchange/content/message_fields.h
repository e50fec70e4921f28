#pragma once

#include <cstdint>
#include <optional>

#include "config/rule/evaluate.h"
#include "exchange/content/json_body.h"
#include "exchange/router.h"
#include "protocol/properties.h"

namespace leveret::exchange {

// A message as rules see it. Properties and body are read when the first rule asks, once for all
// routers on the message's way. One for each Router.
class MessageFields final : public config::rule::FieldSource {
 public:
  // Another message follows, on which rules may spend so much.
  void forget(std::uint64_t work_max = config::rule::kMessageWorkMax) {
    budget() = config::rule::WorkBudget(work_max);
    properties_.reset();
    is_utf8_.reset();
    json_opened_ = false;
  }
  // Before the rules of each router. The request must live as long as fields are asked for.
  void show(const RouteRequest& request, std::uint64_t body_bytes_max) {
    request_ = &request;
    body_too_large_ = request.body.size() > body_bytes_max;
    body_asked_for_ = false;
  }

  config::rule::Value get(const config::rule::Field& field) override;
  protocol::FieldTable headers() const { return request_->headers; }
  // Since show() a rule has got NULL for a body that is too large.
  bool refused_body() const { return body_asked_for_ && body_too_large_; }

 private:
  config::rule::Value get_header(const config::rule::Field& field);
  config::rule::Value get_body(const config::rule::Field& field);

  const RouteRequest* request_ = nullptr;
  std::optional<protocol::BasicProperties> properties_;
  std::optional<bool> is_utf8_;
  JsonBody json_;
  bool json_opened_ = false;
  bool body_too_large_ = false;
  bool body_asked_for_ = false;
};

}  // namespace leveret::exchange
