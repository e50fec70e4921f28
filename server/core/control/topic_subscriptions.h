#pragma once

#include <string>
#include <vector>

#include "server/core/control/control.h"

// A topic subscription is a queue with a binding. If it has a rule, the binding leads to an
// internal x-router with the queue's name, which passes on only what matches. So other messages
// never reach the queue, even while it has no consumer. The router is auto-delete, and goes with
// the queue.
namespace leveret::server {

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

protocol::AmqpError subscription_in_use_error(const std::string& queue, const std::string& vhost);

}  // namespace leveret::server
