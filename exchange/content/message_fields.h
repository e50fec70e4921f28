#pragma once

#include <cstdint>
#include <optional>

#include "config/rule/evaluate.h"
#include "exchange/content/json_body.h"
#include "exchange/router.h"
#include "protocol/properties.h"

namespace leveret::exchange {

// Gives rules access to the fields of a message. The properties and the body are parsed when the
// first rule needs them, and only once for all x-router exchanges that the message passes. Each
// Router has one instance.
class MessageFields final : public config::rule::FieldSource {
 public:
  // Starts a new message, on which rules may spend `work_max` units of work.
  void forget(std::uint64_t work_max = config::rule::kMessageWorkMax) {
    budget() = config::rule::WorkBudget(work_max);
    properties_.reset();
    is_utf8_.reset();
    json_opened_ = false;
  }
  // Must be called before the rules of each exchange are evaluated. `request` must stay valid while
  // get() is used.
  void show(const RouteRequest& request, std::uint64_t body_bytes_max) {
    request_ = &request;
    body_too_large_ = request.body.size() > body_bytes_max;
    body_asked_for_ = false;
  }

  config::rule::Value get(const config::rule::Field& field) override;
  protocol::FieldTable headers() const { return request_->headers; }
  // Whether a rule has got NULL since the last show() because the body is too large.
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
