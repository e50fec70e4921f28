#include "server/management/statistics/reloads.h"

#include <set>
#include <spdlog/spdlog.h>

#include "server/management/statistics/broker_context.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {

void log_held_changes(const std::vector<HeldChange>& before, const std::vector<HeldChange>& now) {
  std::set<std::string_view> ended;
  for (const HeldChange& it : before) ended.insert(it.object);
  for (const HeldChange& it : now) {
    if (ended.erase(it.object) == 0)
      spdlog::warn("a change of the configuration is held back: {}", it.text());
  }
  for (const std::string_view object : ended) spdlog::info("no longer held back: {}", object);
}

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
