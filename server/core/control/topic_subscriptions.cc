#include "server/core/control/topic_subscriptions.h"

#include <algorithm>

#include "config/model/refusals.h"
#include "config/model/router_binding.h"
#include "server/core/control/bindings.h"
#include "server/core/control/exchanges.h"

namespace leveret::server {
namespace {

SubscribedTopics topics_of_queue(const Vhost& vhost, const std::string& queue) {
  SubscribedTopics topics;
  for (const exchange::Binding& last : vhost.routes.bindings_to(queue, /*to_exchange=*/false)) {
    if (last.source != queue) {
      topics.push_back({last.source, last.routing_key});
      continue;
    }
    const std::string rule(
        protocol::FieldTable(last.arguments).get(config::kRuleArgument).string().value_or(""));
    for (const exchange::Binding& first : vhost.routes.bindings_to(queue, /*to_exchange=*/true))
      topics.push_back({first.source, first.routing_key, rule});
  }
  return topics;
}

void put_subscription_router(Control& control, Vhost& vhost, const std::string& queue,
                             const std::string& rule) {
  ExchangeDeclaration router;
  router.name = queue;
  router.durable = vhost.find_queue(queue)->durable;
  router.auto_delete = true;
  router.internal = true;
  // An old router remains if somebody has removed its binding to the topic.
  delete_exchange(control, vhost.name, queue, /*if_unused=*/false,
                  [](Loop&, const ErrorResult&) {});
  put_exchange(control, vhost, router, exchange::ExchangeType::kRouter, std::nullopt);
  const exchange::Binding filtered{
      .source = queue,
      .destination = queue,
      .arguments = protocol::FieldTableBuilder().string(config::kRuleArgument, rule).take()};
  add_binding(control, vhost, filtered, config::Origin::kClient);
}

}  // namespace

void find_subscribed_topics(Control& control, const std::string& vhost_name,
                            const std::string& queue, const Reply<SubscribedTopics>& reply) {
  const auto again = [&control, vhost_name, queue, reply] {
    find_subscribed_topics(control, vhost_name, queue, reply);
  };
  Vhost* vhost = control.vhosts.find(vhost_name);
  QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(queue);
  if (record == nullptr) return reply(control.loop, {});
  if (record->deleting) return record->after_delete.push_back(again);
  control.turn.wait_for_pending(
      [reply, topics = topics_of_queue(*vhost, queue)](Loop& loop) { reply(loop, topics); },
      [again](const protocol::AmqpError&) { again(); });
}

void bind_subscription(Control& control, const BindingChange& change, const std::string& rule,
                       const Reply<ErrorResult>& reply) {
  const std::string& queue = change.binding.destination;
  Vhost* vhost = control.vhosts.find(change.vhost);
  const QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(queue);
  if (record == nullptr || record->deleting)
    return reply(control.loop, config::no_queue_error(queue, change.vhost));
  const SubscribedTopics topics = topics_of_queue(*vhost, queue);
  const SubscribedTopic wanted{change.binding.source, change.binding.routing_key, rule};
  if (!topics.empty() && std::ranges::find(topics, wanted) == topics.end())
    return reply(control.loop, subscription_in_use_error(queue, change.vhost));
  if (topics.empty() && !rule.empty()) put_subscription_router(control, *vhost, queue, rule);
  BindingChange first = change;
  first.binding.to_exchange = !rule.empty();
  change_binding(control, first, reply);
}

protocol::AmqpError subscription_in_use_error(const std::string& queue, const std::string& vhost) {
  return make_error(protocol::ReplyCode::kResourceLocked,
                    "subscription '" + queue + "' in vhost '" + vhost +
                        "' is in use; close its other consumers first");
}

}  // namespace leveret::server
