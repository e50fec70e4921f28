#include "server/management/statistics/reloads.h"

#include <set>
#include <spdlog/spdlog.h>

#include "server/management/statistics/broker_context.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {

void log_held_changes(const std::vector<HeldChange>& before, const std::vector<HeldChange>& now) {
  std::set<std::string> known, ended;
  for (const HeldChange& it : before) known.insert(it.identity());
  ended = known;
  for (const HeldChange& it : now) {
    ended.erase(it.identity());
    if (!known.contains(it.identity()))
      spdlog::warn("a change of the configuration is held back: {}", it.text());
  }
  for (const std::string& change : ended) spdlog::info("no longer held back: {}", change);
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
