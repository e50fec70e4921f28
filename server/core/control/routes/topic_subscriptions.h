#pragma once

#include <string>
#include <vector>

#include "server/core/control/control.h"

// A topic subscription is a queue with a binding, whose x-rule is the selector. So other messages
// never reach the queue, even while it has no consumer.
//
// If the exchange type takes no extra rules, or a node of release 0.3.0 would ignore the rule, the
// binding leads to an internal x-router with the queue's name instead. That router is auto-delete.
namespace leveret::server {

inline constexpr std::string_view kSubscriptionPrefix = "amqp10-subscription-";

struct SubscribedTopic {
  std::string exchange;
  std::string key;
  std::string rule = {};  // empty: all messages

  bool operator==(const SubscribedTopic&) const = default;
};
using SubscribedTopics = std::vector<SubscribedTopic>;

// Replies when the result is stored and known to all loops. A missing queue has no topics.
void find_subscribed_topics(Control& control, const std::string& vhost_name,
                            const std::string& queue, const Reply<SubscribedTopics>& reply);

// `change` binds the queue. The router and the bindings are stored in one transaction. A queue that
// has another topic or rule gives error 405.
// REQUIRES: the rule is valid or empty.
void bind_subscription(Control& control, const BindingChange& change, const std::string& rule,
                       const Reply<ErrorResult>& reply);

// Whether there are routers that a rule on the topic's binding can replace.
bool has_subscription_routers(const Control& control);
// Replaces them. The queues stay as they are. REQUIRES: allow_rule_format().
void convert_subscription_routers(Control& control);

protocol::AmqpError subscription_in_use_error(const std::string& queue, const std::string& vhost);

}  // namespace leveret::server
