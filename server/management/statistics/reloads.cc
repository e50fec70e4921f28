#include "server/management/statistics/reloads.h"

#include "server/management/statistics/broker_context.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {

std::vector<Drift> find_drift(const BrokerContext& node, const config::Definitions& file) {
  std::vector<Drift> found;
  std::size_t position = 0;
  for (bool has_more = true; has_more;) {
    call_on(node.loops.control(), [&](Loop& loop) {
      has_more = find_some_drift(loop.part<Control>(), file, &position, &found);
    });
  }
  return found;
}

}  // namespace leveret::server
