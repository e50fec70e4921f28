#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/access.h"
#include "exchange/content/control_message.h"
#include "queue/message.h"

namespace leveret::server {

class Loop;

struct RouterName {
  std::string vhost;
  std::string exchange;

  friend auto operator<=>(const RouterName&, const RouterName&) = default;
};

// Why a control message is not followed.
struct Refusal {
  // For programs: malformed, unknown-user, access-refused, no-queue or conflict. A literal.
  std::string_view reason;
  std::string text;  // for people
};

// A control message on its way from its queue to the control loop, and back.
struct ControlRequest {
  exchange::ControlMessage message;
  std::string user;
  bool may_declare = false;        // the queue that it names
  std::optional<Refusal> refusal;  // then nothing is done for it
};
using ControlRequests = std::vector<ControlRequest>;
// The requests with their refusals, once all others are stored and in force. Empty: nothing could
// be done now. Called on any loop.
using ControlAnswer = std::function<void(Loop&, std::optional<ControlRequests>)>;

// Parses the message, and refuses it unless its publisher could make the binding with queue.bind.
ControlRequest read_control_request(const queue::Message& message, const RouterName& router,
                                    const config::AccessTable& users);

}  // namespace leveret::server
