#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "config/rule/evaluate.h"
#include "exchange/content/compressed_body.h"
#include "exchange/content/element_cache.h"
#include "exchange/content/json_body.h"
#include "exchange/router.h"
#include "protocol/properties.h"

namespace leveret::exchange {

class Amqp10Fields;

// Gives rules access to the fields of a message. The properties and the body are parsed when the
// first rule needs them, and only once for all x-router exchanges that the message passes. Each
// Router has one instance.
class MessageFields final : public config::rule::FieldSource {
 public:
  // Starts a new message, on which rules may spend `work_max` units of work.
  void forget(std::uint64_t work_max = config::rule::kMessageWorkMax) {
    budget() = config::rule::WorkBudget(work_max);
    properties_.reset();
    amqp10_opened_ = false;
    decompression_.reset();
    body_state_ = BodyState::kNotNeeded;
    forget_body();
  }
  // Must be called before the rules of each exchange are evaluated. `request` must stay valid while
  // get() is used. With `decompresses`, rules see a gzip or deflate body decompressed, and
  // `body_bytes_max` applies to the decompressed size.
  void show(const RouteRequest& request, std::uint64_t body_bytes_max, bool decompresses = false) {
    request_ = &request;
    body_bytes_max_ = body_bytes_max;
    // The previous exchange may have seen another form of the body.
    if (decompresses != decompresses_) forget_body();
    decompresses_ = decompresses;
    body_state_ = BodyState::kNotNeeded;
  }

  config::rule::Value get(const config::rule::Field& field) override;
  config::rule::Elements get_each(const config::rule::Field& field) override;
  bool list_members(const config::rule::Field& field, std::size_t steps,
                    config::rule::MemberVisitor& visitor) override;
  protocol::FieldTable headers() const { return request_->headers; }
  // Whether a rule has got NULL since the last show() because the body is too large.
  bool refused_body() const { return body_state_ == BodyState::kTooLarge; }

 private:
  enum class BodyState : std::uint8_t { kNotNeeded, kReadable, kTooLarge, kCorrupt };
  struct Decompression {
    CompressedBody::Result result;
    std::uint64_t bytes_max;
  };

  void forget_body() {
    is_utf8_.reset();
    json_opened_ = false;
    elements_.clear();
  }
  const protocol::BasicProperties& properties();
  Amqp10Fields& amqp10_fields();
  config::rule::Value get_body(const config::rule::Field& field);
  // Returns false if rules cannot read the body. Otherwise it is in body_.
  bool has_body();
  BodyState choose_body();
  // Returns null if rules cannot read the body.
  JsonBody* json();

  const RouteRequest* request_ = nullptr;
  std::optional<protocol::BasicProperties> properties_;
  std::shared_ptr<Amqp10Fields> amqp10_;  // Null until a rule in a dialect needs it.
  bool amqp10_opened_ = false;
  // The settings of the exchange whose rules are evaluated.
  std::uint64_t body_bytes_max_ = 0;
  bool decompresses_ = false;
  BodyState body_state_ = BodyState::kNotNeeded;

  std::string_view body_;
  std::optional<bool> is_utf8_;
  JsonBody json_;
  bool json_opened_ = false;
  ElementCache elements_;
  CompressedBody compressed_;
  std::optional<Decompression> decompression_;  // The last attempt for this message.
};

}  // namespace leveret::exchange
