#include "server/management/statistics/full_vhosts.h"

#include "server/core/queues/home_queues.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {

std::vector<FullVhost> find_full_vhosts(const BrokerContext& node) {
  std::vector<FullVhost> full;
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    call_on(node.loops.at(i), [&](Loop& loop) {
      VhostBytes& counter = queues_of(loop).vhost_bytes();
      counter.recount();
      if (i + 1 < node.loops.count()) return;
      for (const auto& [name, limit] : counter.limits()) {
        const std::int64_t bytes = limit.account->bytes;
        if (bytes < limit.max_bytes) continue;
        full.push_back(
            {name, static_cast<std::uint64_t>(bytes), static_cast<std::uint64_t>(limit.max_bytes)});
      }
    });
  }
  return full;
}

}  // namespace leveret::server
