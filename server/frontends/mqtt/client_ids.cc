#include "server/frontends/mqtt/client_ids.h"

namespace leveret::server::mqtt {

ConnectionId ClientIds::claim(const Key& key, ConnectionId connection) {
  loop_.assert_home();
  return std::exchange(connections_[key], connection);
}

void ClientIds::release(const Key& key, ConnectionId connection) {
  loop_.assert_home();
  const auto at = connections_.find(key);
  if (at != connections_.end() && at->second == connection) connections_.erase(at);
}

void ClientIds::delay_will(WillOwner owner, Will will, std::uint32_t delay_s) {
  loop_.assert_home();
  const Key key{owner.vhost, owner.client_id};
  const TimerId timer =
      loop_.call_at(loop_.now() + MonotonicMs{delay_s} * 1000,
                    [this, key](Loop&) { decide_will(key, /*session_resumed=*/false); });
  wills_.emplace(key, DelayedWill{std::move(owner), std::move(will), timer});
}

void ClientIds::decide_will(const Key& key, bool session_resumed) {
  loop_.assert_home();
  const auto node = wills_.extract(key);
  if (node.empty()) return;
  const DelayedWill& delayed = node.mapped();
  loop_.cancel_timer(delayed.timer);
  if (!session_resumed) publish_will(loop_, delayed.owner, delayed.will);
}

}  // namespace leveret::server::mqtt
