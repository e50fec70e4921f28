#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "config/rule/expression.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/frontends/stomp/common.h"
#include "server/frontends/stomp/requests.h"

namespace leveret::server::stomp {

// A consumer, with what STOMP adds to it.
struct Subscription final : ClientConsumer {
  Taken deliver(const queue::Effect& delivery) override;
  bool take(const DeliverMail& mail) override;

  StompSession* session = nullptr;
  std::string name;  // see SubscribeRequest::id
  // These two are the client's headers, for operators.
  std::string destination;
  std::optional<std::string> selector;
  bool has_id = true;
  bool has_binding = false;
  bool is_leaving = false;  // UNSUBSCRIBE is being handled
  AckMode ack = AckMode::kAuto;
  // The selector of a subscription that owns its queue; see SubscribeRequest::owns_queue.
  std::shared_ptr<const config::rule::Expression> filter;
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

  // For a SEND frame, which is handled again when the queue has its consumer.
  Handled add_temporary(std::string_view reply_to);

  // Null: there is none.
  Subscription* find(ConsumerKey key) const;
  // The name of a temporary queue is its header `reply-to`.
  Subscription* find(std::string_view name) const;

 private:
  // A subscription on its way through the steps below. Each step may wait for another loop.
  struct Setup;
  using SetupPtr = std::shared_ptr<Setup>;

  void adopt_migrated_queue(SubscribeRequest& request) const;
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

  StompSession& session_;
  // The SUBSCRIBE frame that waits for the auth service. Reading the frame again would draw another
  // queue name, about which the service would have to be asked again.
  SetupPtr unprepared_;
};

}  // namespace leveret::server::stomp
