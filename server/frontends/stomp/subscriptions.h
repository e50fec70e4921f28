#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/rule/expression.h"
#include "server/core/clients/connection.h"
#include "server/frontends/stomp/common.h"
#include "server/frontends/stomp/requests.h"

namespace leveret::server::stomp {

// A consumer, with what STOMP adds to it.
struct Subscription final : ConsumerState, Receiver {
  Taken deliver(const queue::Effect& delivery) override;

  StompSession* session = nullptr;
  std::string name;  // see SubscribeRequest::id
  bool has_id = true;
  bool has_binding = false;
  bool is_leaving = false;  // UNSUBSCRIBE is being handled
  AckMode ack = AckMode::kAuto;
  // The selector of a subscription that owns its queue; see SubscribeRequest::owns_queue.
  std::shared_ptr<const config::rule::Expression> filter;
  std::optional<std::int64_t> own_ack_timeout_ms;  // empty: the queue's timeout applies
  // With AckMode::kClient: the tags of its unacked deliveries, in their order.
  std::deque<std::uint64_t> unacked_tags;
};

// SUBSCRIBE and UNSUBSCRIBE frames, and temporary reply queues. It is a member of its session, and
// used on that loop.
class Subscriptions {
 public:
  explicit Subscriptions(StompSession& session) : session_(session) {}

  Handled on_subscribe(const wire::Frame& frame);
  Handled on_unsubscribe(const wire::Frame& frame);
  // The queue has dropped the consumer, or the user may no longer read the queue.
  void on_cancelled(ConsumerKey key);

  // `reply_to` begins with /temp-queue/. Null: add_temporary() was not called for it.
  const Subscription* find_temporary(std::string_view reply_to) const;
  // For a SEND frame, which is handled again when the queue has its consumer.
  Handled add_temporary(std::string_view reply_to);

  // Null: there is none.
  Subscription* find(ConsumerKey key) const;
  bool empty() const { return by_key_.empty(); }
  std::vector<ConsumerState> states() const;
  // Adds the other loops that it has sent something to.
  void cancel_all(Connection::LoopSet* loops);

 private:
  // A subscription on its way through the steps below. Each step may wait for another loop.
  struct Setup;
  using SetupPtr = std::shared_ptr<Setup>;

  wire::MaybeError check_room(const std::string& name) const;
  ErrorResult prepare(Setup& setup) const;
  void look_for_queue(const SetupPtr& setup);
  void declare_queue(const SetupPtr& setup);
  void find_old_selectors(const SetupPtr& setup);
  void bind_queue(const SetupPtr& setup);
  void unbind_old_selectors(const SetupPtr& setup);
  void consume(const SetupPtr& setup);
  // Runs `step` next, unless there is an error.
  void go_on(const ErrorResult& error, const SetupPtr& setup,
             void (Subscriptions::*step)(const SetupPtr&));

  void delete_queue(const std::string& name);
  void remove(ConsumerKey key);
  void emit(LifecycleEvent::Kind kind, const Subscription& subscription) const;

  StompSession& session_;
  // The SUBSCRIBE frame that waits for the auth service. Reading the frame again would draw another
  // queue name, about which the service would have to be asked again.
  SetupPtr unprepared_;
  ConsumerKey last_key_ = 0;
  std::map<ConsumerKey, std::unique_ptr<Subscription>> by_key_;
  std::map<std::string_view, Subscription*> by_name_;  // the keys point into the subscriptions
};

}  // namespace leveret::server::stomp
