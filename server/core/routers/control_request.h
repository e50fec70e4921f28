#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/access.h"
#include "exchange/content/control_message.h"
#include "queue/message/message.h"

namespace leveret::server {

class Loop;

struct RouterName {
  std::string vhost;
  std::string exchange;

  friend auto operator<=>(const RouterName&, const RouterName&) = default;
};

// The reason why a control message is refused.
struct Refusal {
  // A string literal for programs: malformed, unknown-user, access-refused, no-queue or conflict.
  std::string_view reason;
  std::string text;  // for people
};

// A control message on its way from its queue to the control loop, and back.
struct ControlRequest {
  exchange::ControlMessage message;
  std::string user;
  std::string body_start;          // for the list of refused messages
  bool may_declare = false;        // the user may declare the message's queue
  std::optional<Refusal> refusal;  // if set, the request has no effect
};
using ControlRequests = std::vector<ControlRequest>;
// Receives the requests with their refusals, once the accepted ones are stored and in effect. An
// empty value means that nothing was done and the caller must retry. It is called on any loop.
using ControlAnswer = std::function<void(Loop&, std::optional<ControlRequests>)>;

// Parses the message, and refuses it unless its publisher could make the binding with queue.bind.
ControlRequest read_control_request(const queue::Message& message, const RouterName& router,
                                    const config::AccessTable& users);

}  // namespace leveret::server
