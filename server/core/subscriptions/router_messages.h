#pragma once

#include <functional>
#include <string_view>

#include "config/model/router_settings.h"
#include "queue/message.h"
#include "server/core/subscriptions/control_request.h"

// Messages that a router publishes itself. Not for the control loop.
namespace leveret::server {

// Asks recipients to announce themselves. `event`: started or declared.
// REQUIRES: the settings name an exchange for it.
void announce(Loop& loop, const RouterName& router, const config::RouterSettings& settings,
              std::string_view event);

// Gives a control message to the router's alternate exchange, with headers that say why it was
// refused, or else tells the log. then() runs on this loop once it is safe there, perhaps at once.
void pass_on_refused(Loop& loop, const RouterName& router, const queue::Message& message,
                     const Refusal& refusal, const std::function<void()>& then);

}  // namespace leveret::server
