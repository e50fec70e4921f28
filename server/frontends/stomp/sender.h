#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/stomp/destination.h"
#include "server/core/clients/publish/incoming_publish.h"
#include "server/frontends/stomp/common.h"

namespace leveret::server::stomp {

// A message as the broker takes it. The views belong to the caller.
struct Publication {
  std::string_view exchange;
  std::string_view routing_key;
  std::string_view properties;  // encoded as in AMQP 0-9-1
  std::string_view body;
  bool needs_queue = false;  // it is for a /queue destination that is not auto-delete
};

// SEND frames: from their destination through the checks to the queues. It is a member of its
// session, and used on that loop.
class Sender {
 public:
  explicit Sender(StompSession& session);

  Handled on_send(const wire::Frame& frame);

  // Checks the permissions and the properties. False: ERROR was sent. May throw PermissionUnknown.
  bool check(const Publication& publication);
  // The message that check() has just accepted.
  queue::MessageRef make_message(std::string_view body) const {
    return queue::Message::create(parts_, body);
  }
  IncomingPublish& incoming() { return incoming_; }

 private:
  // Empty: the queue of destination_ needs no declaration.
  std::optional<Handled> declare_queue(const wire::Frame& frame);
  void submit(queue::MessageRef message);

  StompSession& session_;
  IncomingPublish incoming_;
  wire::Destination destination_;
  std::string properties_;
  queue::Message::Parts parts_;  // from check()
  // The loop of all queues of the last message, if they have the same.
  std::optional<std::uint16_t> queues_loop_;
  bool has_declared_for_frame_ = false;
};

}  // namespace leveret::server::stomp
