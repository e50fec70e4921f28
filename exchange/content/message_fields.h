#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "config/model/router_settings.h"
#include "config/rule/evaluate.h"
#include "exchange/content/element_cache.h"
#include "exchange/content/message_body.h"
#include "exchange/router.h"
#include "protocol/properties.h"

namespace leveret::exchange {

class Amqp10Fields;

// Gives rules access to the fields of a message. The properties and the body are parsed when the
// first rule needs them, and only once for all exchanges that the message passes. Each
// Router has one instance.
class MessageFields final : public config::rule::FieldSource {
 public:
  // Starts a new message, on which rules may spend `work_max` units of work.
  void forget(std::uint64_t work_max = config::rule::kMessageWorkMax) {
    budget() = config::rule::WorkBudget(work_max);
    properties_.reset();
    amqp10_opened_ = false;
    body_.forget();
    elements_.clear();
  }

  // As forget(), and frees the buffers that a large message has left.
  void shrink() {
    forget();
    body_.shrink();
    amqp10_.reset();
  }

  // Must be called before the rules of each exchange are evaluated. `request` must stay valid while
  // get() is used. With `decompresses`, rules see a compressed body decompressed, and
  // `body_bytes_max` applies to the decompressed size.
  void show(const RouteRequest& request,
            std::uint64_t body_bytes_max = config::kExaminedBodyDefault, bool decompresses = true) {
    request_ = &request;
    if (!body_.show(request, body_bytes_max, decompresses)) elements_.clear();
  }

  config::rule::Value get(const config::rule::Field& field) override;
  config::rule::Elements get_each(const config::rule::Field& field) override;
  bool list_members(const config::rule::Field& field, std::size_t steps,
                    config::rule::MemberVisitor& visitor) override;
  protocol::FieldTable headers() const { return request_->headers; }
  // See MessageBody::problem().
  ReadProblem body_problem() { return body_.problem(); }

 private:
  const protocol::BasicProperties& properties();
  Amqp10Fields& amqp10_fields();

  const RouteRequest* request_ = nullptr;
  std::optional<protocol::BasicProperties> properties_;
  std::shared_ptr<Amqp10Fields> amqp10_;  // Null until a rule in a dialect needs it.
  bool amqp10_opened_ = false;
  MessageBody body_;
  ElementCache elements_;
  config::rule::ElementStorage one_null_;
};

}  // namespace leveret::exchange
