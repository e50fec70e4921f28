#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/clients/client_consumers.h"
#include "server/core/clients/mqtt_session.h"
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

  // Null: there is none.
  Subscription* find(std::string_view filter);
  // Sorted by their levels.
  std::vector<Subscription>& all() { return all_; }
  bool has_no_local() const { return has_no_local_; }
  // REQUIRES: the key is that of a shared subscription's consumer.
  Subscription& of_group(ConsumerKey key);
  // These three are 0, null and false while the session has no queue.
  ConsumerKey session_key() const { return session_key_; }
  const ClientConsumer* session_consumer() const;
  SessionQueue session_queue() const;

 private:
  struct Request;

  ErrorResult check_access(const Subscription& subscription) const;
  void conclude(Request& request);
  void acknowledge(const Request& request, std::vector<std::string> groups);
  void answer(wire::PacketType type, std::uint16_t id, const std::vector<Reason>& reasons);
  void insert(Subscription subscription);
  void note_changed();

  // The following may hold the input for a while. They end the connection after an error.
  void consume_session(bool no_ack, const std::function<void()>& then);
  void consume_groups(std::vector<std::string> filters);
  // `group`: a shared subscription, or null for the session's queue.
  void consume(Subscription* group, bool no_ack, const std::function<void()>& then);

  MqttConnection& connection_;
  std::vector<Subscription> all_;
  ConsumerKey session_key_ = 0;
  bool has_no_local_ = false;
};

}  // namespace leveret::server::mqtt
