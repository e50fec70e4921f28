// Each line is a control message. Whatever is not refused can be carried out.
#include <cstdint>
#include <sstream>
#include <string>

#include "exchange/content/subscription.h"
#include "protocol/base/assert.h"
#include "tests/unit/exchange/router_rig.h"

namespace fuzz_control_message {

using namespace leveret::exchange;

extern "C" int leveret_fuzz_control_message(const std::uint8_t* data, std::size_t size) {
  std::istringstream input(std::string(reinterpret_cast<const char*>(data), size));
  RouterRig rig(static_cast<leveret::config::Conflict>(size % 4));
  std::uint32_t next_queue = 10;
  for (std::string line; std::getline(input, line);) {
    std::string error;
    const auto message = parse_control_message(line, &error);
    LEVERET_ASSERT(message.has_value() == error.empty());
    if (!message) continue;
    if (!rig.routes.snapshot()->find_queue(message->queue)) {
      rig.routes.put_queue(message->queue, {next_queue++, 1, 0});
    }
    const SubscriptionChange change = plan_subscription(rig.routes, rig.spec, *message, 0);
    for (const Binding& binding : change.unbind) LEVERET_ASSERT(rig.routes.unbind(binding));
    for (const Binding& binding : change.bind) LEVERET_ASSERT(rig.routes.bind(binding));
    rig.route("", line);
  }
  return 0;
}

}  // namespace fuzz_control_message
