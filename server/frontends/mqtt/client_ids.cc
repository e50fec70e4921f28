#include "server/frontends/mqtt/client_ids.h"

#include <algorithm>
#include <cstddef>

#include "server/frontends/mqtt/sessions/session_queue.h"

namespace leveret::server::mqtt {

ConnectionId ClientIds::claim(const Key& key, ConnectionId connection) {
  loop_.assert_home();
  return std::exchange(connections_[key], connection);
}

void ClientIds::release(const Key& key, ConnectionId connection) {
  loop_.assert_home();
  const auto at = connections_.find(key);
  if (at != connections_.end() && at->second == connection) connections_.erase(at);
  const auto draining = draining_.find(key);
  if (draining == draining_.end()) return;
  std::erase(draining->second, connection);
  if (draining->second.empty()) draining_.erase(draining);
}

void ClientIds::add_draining(const Key& key, ConnectionId connection) {
  loop_.assert_home();
  draining_[key].push_back(connection);
}

bool ClientIds::is_behind_draining(const Key& key, ConnectionId connection) const {
  loop_.assert_home();
  const auto at = draining_.find(key);
  return at != draining_.end() && at->second.front() != connection;
}

bool ClientIds::decide_will(const Key& key, const std::string& user, bool session_resumed) {
  loop_.assert_home();
  if (const auto at = wills_.find(key); at != wills_.end()) {
    const DelayedWill& delayed = at->second;
    const bool has_returned =
        user == delayed.stored.owner.identity.name && loop_.now() < delayed.grace_until;
    const bool is_cancelled = session_resumed && delayed.stored.will.delay_s > 0;
    end_delay(key, !has_returned && !is_cancelled);
  }
  if (const auto due = due_wills_.find(key); due != due_wills_.end()) due->second->publish_now();
  return !due_wills_.contains(key);
}

void ClientIds::store_will(const StoredWill& stored, WillStore::Written then) {
  loop_.assert_home();
  publishing_.erase({stored.owner.vhost, stored.owner.client_id});
  store_.save(stored, std::move(then));
}

void ClientIds::discard_will(const Key& key, WillStore::Written then) {
  loop_.assert_home();
  store_.erase(key.first, key.second, std::move(then));
}

void ClientIds::leave_will(StoredWill stored, bool is_interrupted) {
  loop_.assert_home();
  // In a cluster, the client can return through another node. A single broker may stay down.
  if (is_interrupted && is_clustered_) return begin_delay(std::move(stored), will_grace_ms());
  if (stored.will.delay_s > 0) return begin_delay(std::move(stored), /*grace_ms=*/0);
  publish_will(std::move(stored));
}

void ClientIds::restore_will(StoredWill stored) {
  loop_.assert_home();
  const MonotonicMs grace_ms = stored.due_at_ms == 0 ? will_grace_ms() : 0;
  begin_delay(std::move(stored), grace_ms);
}

void ClientIds::review_delay(const Key& key) {
  loop_.assert_home();
  const auto at = wills_.find(key);
  if (at == wills_.end() || at->second.stored.will.delay_s == 0) return;
  DelayedWill& delayed = at->second;
  const auto vhost = delayed.vhost.lock();
  if (vhost && vhost->routes->find_queue(session_queue_name(key.second))) return;
  delayed.stored.will.delay_s = 0;
  loop_.cancel_timer(delayed.timer);
  delayed.timer = end_delay_at(key, std::max(loop_.now(), delayed.grace_until));
}

void ClientIds::note_publishing(const Key& key, ConnectionId publisher) {
  loop_.assert_home();
  due_wills_.erase(key);
  publishing_[key] = publisher;
}

void ClientIds::note_published(const Key& key, ConnectionId publisher) {
  loop_.assert_home();
  const auto at = publishing_.find(key);
  if (at == publishing_.end() || at->second != publisher) return;
  publishing_.erase(at);
  discard_will(key, {});
}

MonotonicMs ClientIds::will_grace_ms() const {
  return connections_of(loop_).settings()->mqtt.will_grace_ms;
}

void ClientIds::begin_delay(StoredWill stored, MonotonicMs grace_ms) {
  MonotonicMs delay_ms = MonotonicMs{stored.will.delay_s} * 1000;
  // A leader that hands over leaves the will as it is, so that its successor grants the grace.
  const bool hands_over = grace_ms > 0 && loop_.loops().stopping();
  if (stored.due_at_ms != 0) {
    // The clock may have been set back.
    delay_ms = std::clamp<MonotonicMs>(stored.due_at_ms - loop_.wall_ms(), 0, delay_ms);
  } else if (delay_ms > grace_ms && !hands_over) {
    stored.due_at_ms = loop_.wall_ms() + delay_ms;
    store_.save(stored);
  }
  const Key key{stored.owner.vhost, stored.owner.client_id};
  // The first loop iteration restores the queues, and may have taken long.
  const MonotonicMs now = loop_.clock().now_ms();
  const TimerId timer = end_delay_at(key, now + std::max(delay_ms, grace_ms));
  wills_.emplace(key, DelayedWill{std::move(stored), routes_of(loop_).find(key.first),
                                  grace_ms == 0 ? 0 : now + grace_ms, timer});
  review_delay(key);
}

TimerId ClientIds::end_delay_at(const Key& key, MonotonicMs time) {
  return loop_.call_at(time, [this, key](Loop& loop) {
    if (!loop.loops().stopping()) end_delay(key, /*publishes=*/true);
  });
}

void ClientIds::end_delay(const Key& key, bool publishes) {
  const auto node = wills_.extract(key);
  if (node.empty()) return;
  DelayedWill& delayed = node.mapped();
  loop_.cancel_timer(delayed.timer);
  if (publishes && delayed.vhost.lock() == routes_of(loop_).find(key.first))
    return publish_will(std::move(delayed.stored));
  discard_will(key, {});
}

void ClientIds::publish_will(StoredWill stored) {
  // A waiting will takes more memory than a message, and cannot be paged out.
  constexpr std::size_t kWaitingMax = 1000;
  const Key key{stored.owner.vhost, stored.owner.client_id};
  const auto publisher = std::make_shared<WillPublisher>(loop_, stored.owner, stored.will);
  due_wills_[key] = publisher.get();
  connections_of(loop_).accept(publisher);
  if (due_wills_.size() > kWaitingMax) publisher->publish_now();
  if (!due_wills_.contains(key)) return;
  // The will has to wait. After a crash, the client's return must not cancel it.
  stored.will.delay_s = 0;
  stored.due_at_ms = loop_.wall_ms();
  store_.save(stored);
}

}  // namespace leveret::server::mqtt
