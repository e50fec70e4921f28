#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/mqtt/decoder.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/frontends/mqtt/sessions/session_queue.h"
#include "server/frontends/mqtt/subscription_set.h"
#include "server/frontends/mqtt/sys_feed.h"

namespace leveret::server::mqtt {

class MqttConnection;

// The subscriptions of one session, and its consumers: one of the session's queue, and one for each
// shared subscription.
//
// Lifetime: a member of its connection, and used on that loop.
class Subscriptions {
 public:
  explicit Subscriptions(MqttConnection& connection) : connection_(connection) {}

  // These two add the packet to a batch. After PermissionUnknown, the same packet must come again.
  void subscribe(const wire::Subscribe& packet);
  void unsubscribe(const wire::Subscribe& packet);
  bool has_batch() const { return batch_ != nullptr; }
  // Must follow each of those packets. Unless the next packet of the input can join the batch, it
  // stores the changes, answers the client, and holds the input until then.
  void commit_before(const wire::Frame& next);

  // Takes the bindings of a stored session, and consumes its queue. then() runs unless that fails.
  void resume(const std::vector<exchange::Binding>& bindings, const std::function<void()>& then);
  // After CONNACK: consumes the queues of the resumed shared subscriptions.
  void rejoin_groups();
  // After CONNACK: sends the current values to the resumed subscriptions to $SYS.
  void resume_sys();

  // Null: there is none.
  Subscription* find(std::string_view filter) { return set_.find(filter); }
  std::list<Subscription>& all() { return set_.all(); }
  SubscriptionSet& set() { return set_; }
  bool has_no_local() const { return set_.has_no_local(); }
  // REQUIRES: the key is that of a shared subscription's consumer.
  Subscription& of_group(ConsumerKey key);
  // These three are 0, null and false while the session has no queue.
  ConsumerKey session_key() const { return session_key_; }
  const ClientConsumer* session_consumer() const;
  SessionQueue session_queue() const;

 private:
  struct Request;
  struct Batch;
  using BatchRef = std::shared_ptr<Batch>;

  ErrorResult check_access(const Subscription& subscription) const;
  Subscription& put(Subscription subscription);
  void feed_sys(const Subscription& subscription, bool wants_current);

  // The steps of a batch, in subscription_requests.cc.
  Request& begin_request(wire::PacketType type, const wire::Subscribe& packet);
  Reason decide(const wire::Subscribe::Entry& entry, Request& request);
  void log_limits(const Batch& batch) const;
  void bind(const BatchRef& batch);
  void refuse(const BatchRef& batch, const protocol::AmqpError& error);
  void join_groups(const BatchRef& batch);
  void activate(const BatchRef& batch);
  void acknowledge(const BatchRef& batch);
  void unbind(const BatchRef& batch);
  void answer(wire::PacketType type, const Batch& batch);

  // The following may hold the input for a while. They end the connection after an error.
  void consume_session(bool no_ack, const std::function<void()>& then);
  void consume_groups(std::vector<std::string> filters, const std::function<void()>& then);
  // `group`: a shared subscription, or null for the session's queue.
  void consume(Subscription* group, bool no_ack, const std::function<void()>& then);

  MqttConnection& connection_;
  SubscriptionSet set_;
  BatchRef batch_;  // until it is committed
  std::unique_ptr<SysFeed> sys_feed_;
  ConsumerKey session_key_ = 0;
};

}  // namespace leveret::server::mqtt
