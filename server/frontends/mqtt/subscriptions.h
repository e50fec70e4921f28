#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/frontends/mqtt/retained_feed.h"
#include "server/frontends/mqtt/subscription.h"

namespace leveret::server::mqtt {

class MqttConnection;

// The subscriptions of one session, and its consumers: one of the session's queue, and one for each
// shared subscription.
//
// Lifetime: a member of its connection, and used on that loop.
class Subscriptions {
 public:
  explicit Subscriptions(MqttConnection& connection) : connection_(connection) {}

  // These two answer the client, and hold its input until then. They may throw PermissionUnknown
  // before they have any effect.
  void subscribe(const wire::Subscribe& request);
  void unsubscribe(const wire::Subscribe& request);

  // Takes the bindings of a stored session, and consumes its queue. then() runs unless that fails.
  void resume(const std::vector<exchange::Binding>& bindings, const std::function<void()>& then);
  // After CONNACK: consumes the queues of the resumed shared subscriptions.
  void rejoin_groups();
  void cancel_consumers();

  std::vector<Subscription>& all() { return all_; }
  bool has_no_local() const { return has_no_local_; }
  // Null: no shared subscription has a consumer with this key.
  Subscription* find_shared(ConsumerKey key);
  // Its id is 0 while the session has no queue.
  const ConsumerState& session_consumer() const { return session_; }
  // Null: the session has no queue, or it has been deleted.
  QueueHost* session_queue() const;
  std::vector<ConsumerState> consumers() const;

  // Null unless retained messages are being sent.
  RetainedFeed* retained_feed() const { return feed_.get(); }
  void feed_retained();

 private:
  struct Request;

  Subscription* find(std::string_view filter);
  ErrorResult check_access(const Subscription& subscription) const;
  void conclude(Request& request);
  void answer(wire::PacketType type, std::uint16_t id, const std::vector<Reason>& reasons);
  void note_changed();

  // The following may hold the input for a while. They end the connection after an error.
  void consume_session(bool no_ack, const std::function<void()>& then);
  void consume_groups(std::vector<std::string> filters);
  void consume(ConsumerState& consumer, Receiver* local, const std::function<void()>& then);
  void cancel(ConsumerState& consumer);

  MqttConnection& connection_;
  std::vector<Subscription> all_;
  ConsumerState session_;
  std::unique_ptr<RetainedFeed> feed_;
  ConsumerKey last_key_ = 0;
  bool has_no_local_ = false;
};

}  // namespace leveret::server::mqtt
