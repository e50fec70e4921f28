#pragma once

#include <functional>
#include <string_view>

#include "config/model/router_settings.h"
#include "queue/message/message.h"
#include "server/core/routers/control_request.h"

// Messages that a router publishes itself. Do not call these functions on the control loop.
namespace leveret::server {

// Asks recipients to announce themselves. `event`: started or declared.
// REQUIRES: the settings name an exchange for it.
void announce(Loop& loop, const RouterName& router, const config::RouterSettings& settings,
              std::string_view event);

// Publishes a refused control message to the router's alternate exchange, with headers that give
// the reason. If no queue takes it, the refusal is logged. then() runs on this loop when the
// message is safely stored or logged, which may be before this function returns.
void forward_refused(Loop& loop, const RouterName& router, const queue::Message& message,
                     const Refusal& refusal, const std::function<void()>& then);

}  // namespace leveret::server
