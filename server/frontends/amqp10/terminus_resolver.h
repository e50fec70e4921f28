#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/amqp10/address.h"
#include "protocol/amqp10/performatives.h"
#include "server/core/clients/connection.h"
#include "server/frontends/amqp10/termini.h"

namespace leveret::server::amqp10 {

// As parse_address(), but a bare name is a topic if the client says so.
std::optional<protocol::amqp10::Address> parse_node_address(std::string_view text, bool is_topic);
bool has_topic_capability(const protocol::amqp10::Value& capabilities);
protocol::AmqpError bad_address_error(std::string_view text, std::string_view expected);

// The steps that resolve_source() and resolve_target() have in common. It lives as long as one of
// its steps is pending, and is used on the connection's loop.
class TerminusResolver : public std::enable_shared_from_this<TerminusResolver> {
 public:
  TerminusResolver(Connection& connection, const protocol::amqp10::Attach& attach);
  TerminusResolver(const TerminusResolver&) = delete;
  TerminusResolver& operator=(const TerminusResolver&) = delete;
  virtual ~TerminusResolver() = default;

  void run();

 protected:
  // A step checks its permissions before it has any effect, because it may be run again.
  using Step = std::function<void()>;

  virtual void start() = 0;
  virtual void answer_error(const protocol::AmqpError& error) = 0;

  ClientContext& client() const { return connection_.client(); }
  // Returns a callback that fails with its error, or else runs the step.
  Callback<ErrorResult> before(Step step);
  // Also deletes what was declared for this link alone.
  void fail(const protocol::AmqpError& error);
  // Sets queue_. An exclusive or auto-delete queue becomes owned_.
  void declare(const QueueDeclaration& wanted, Step next);
  // Declares queue_ unless it exists. JMS expects durable queues, but does not ask for them.
  void declare_if_missing(bool durable, const protocol::amqp10::Value& capabilities, Step next);
  void declare_temporary(std::string name, Step next);

  // Describes a node that ends with its link.
  template <typename Terminus>
  void describe_temporary(Terminus* terminus) const {
    terminus->durable = 0;
    terminus->expiry_policy = "link-detach";
    terminus->timeout_s = 0;
    if (!terminus->dynamic) return;
    terminus->address = chosen_address_;
    terminus->dynamic_node_properties = dynamic_node_properties();
  }

  Connection& connection_;
  protocol::amqp10::Attach attach_;  // a view of encoded_attach_
  std::string queue_;
  std::string chosen_address_;  // for a terminus that has none
  OwnedQueue owned_;

 private:
  static protocol::amqp10::Value dynamic_node_properties();

  std::string encoded_attach_;
};

}  // namespace leveret::server::amqp10
