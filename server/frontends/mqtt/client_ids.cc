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

void ClientIds::leave_will(WillOwner owner, Will will, std::uint32_t delay_s) {
  loop_.assert_home();
  if (delay_s == 0) return publish_will(std::move(owner), std::move(will));
  const Key key{owner.vhost, owner.client_id};
  const TimerId timer = loop_.call_at(loop_.now() + MonotonicMs{delay_s} * 1000,
                                      [this, key](Loop&) { end_delay(key, /*publishes=*/true); });
  wills_.emplace(key, DelayedWill{std::move(owner), std::move(will), timer});
}

void ClientIds::decide_will(const Key& key, bool session_resumed) {
  loop_.assert_home();
  end_delay(key, !session_resumed);
  if (const auto due = due_wills_.find(key); due != due_wills_.end()) due->second->publish_now();
}

void ClientIds::end_delay(const Key& key, bool publishes) {
  const auto node = wills_.extract(key);
  if (node.empty()) return;
  const DelayedWill& delayed = node.mapped();
  loop_.cancel_timer(delayed.timer);
  if (publishes) publish_will(delayed.owner, delayed.will);
}

void ClientIds::publish_will(WillOwner owner, Will will) {
  // A waiting will takes more memory than a message, and cannot be paged out.
  constexpr std::size_t kWaitingMax = 1000;
  const Key key{owner.vhost, owner.client_id};
  const auto publisher = std::make_shared<WillPublisher>(loop_, std::move(owner), std::move(will));
  due_wills_[key] = publisher.get();
  connections_of(loop_).accept(publisher);
  if (due_wills_.size() > kWaitingMax) publisher->publish_now();
}

}  // namespace leveret::server::mqtt
