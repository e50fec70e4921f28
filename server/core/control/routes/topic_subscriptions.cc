#include "server/core/control/routes/topic_subscriptions.h"

#include <algorithm>

#include "config/model/refusals.h"
#include "config/model/router_binding.h"
#include "exchange/types/delayed.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/control/routes/rule_format.h"

namespace leveret::server {
namespace {

SubscribedTopics topics_of_queue(const Vhost& vhost, const std::string& queue) {
  SubscribedTopics topics;
  for (const exchange::Binding& last : vhost.routes.bindings_to(queue, /*to_exchange=*/false)) {
    const std::string rule(
        last.ignores_rule ? ""
                          : protocol::FieldTable(last.arguments).string_or(config::kRuleArgument));
    if (last.source != queue) {
      topics.push_back({last.source, last.routing_key, rule});
      continue;
    }
    for (const exchange::Binding& first : vhost.routes.bindings_to(queue, /*to_exchange=*/true))
      topics.push_back({first.source, first.routing_key, rule});
  }
  return topics;
}

exchange::Binding binding_with_selector(const SubscribedTopic& topic, const std::string& queue) {
  return {
      .source = topic.exchange,
      .destination = queue,
      .routing_key = topic.key,
      .arguments = protocol::FieldTableBuilder().string(config::kRuleArgument, topic.rule).take()};
}

bool takes_selectors(const Vhost& vhost, const std::string& source) {
  const auto at = vhost.exchanges.find(source);
  return at != vhost.exchanges.end() && takes_extra_rules(routing_type(at->second.spec));
}

// Returns the replacement of each router that still is as the broker has made it.
std::vector<exchange::Binding> router_replacements(const Vhost& vhost) {
  std::vector<exchange::Binding> all;
  for (auto at = vhost.exchanges.lower_bound(kSubscriptionPrefix);
       at != vhost.exchanges.end() && at->first.starts_with(kSubscriptionPrefix); ++at) {
    const auto& [name, router] = *at;
    const auto queue = vhost.queues.find(name);
    if (!is_router(router.spec) || router.origin == config::Origin::kConfiguration ||
        queue == vhost.queues.end() || queue->second.deleting ||
        vhost.routes.source_count(name) != 1)
      continue;
    const SubscribedTopics topics = topics_of_queue(vhost, name);
    if (topics.size() == 1 && !topics[0].rule.empty() && takes_selectors(vhost, topics[0].exchange))
      all.push_back(binding_with_selector(topics[0], name));
  }
  return all;
}

ErrorResult check_room_for_router(const Vhost& vhost, const std::string& queue) {
  const std::string action = "subscribe '" + queue + "'";
  if (auto refusal = vhost.check_room(Held::kBindings, 2, action)) return refusal;
  return vhost.check_room(Held::kExchanges, vhost.exchanges.contains(queue) ? 0 : 1, action);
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
  add_binding(control, vhost, binding_with_selector({queue, "", rule}, queue),
              config::Origin::kClient);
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
  BindingChange first = change;
  if (!rule.empty()) {
    const exchange::Binding direct = binding_with_selector(wanted, queue);
    const bool could_be_direct = takes_selectors(*vhost, wanted.exchange);
    if (topics.empty()
            ? could_be_direct && (!is_stored(*vhost, direct) || allow_rule_format(control))
            : vhost->routes.contains(direct)) {
      first.binding = direct;
    } else {
      if (topics.empty()) {
        if (auto refusal = check_room_for_router(*vhost, queue))
          return reply(control.loop, std::move(refusal));
        put_subscription_router(control, *vhost, queue, rule);
      }
      if (could_be_direct) request_rule_format(control);
      first.binding.to_exchange = true;
    }
  }
  change_binding(control, first, reply);
}

bool has_subscription_routers(const Control& control) {
  return std::ranges::any_of(control.vhosts.all(), [](const auto& it) {
    return !router_replacements(*it.second).empty();
  });
}

// Both steps are in one transaction. If that fails, the next start tries again.
void convert_subscription_routers(Control& control) {
  for (const auto& [name, vhost] : control.vhosts.all()) {
    for (const exchange::Binding& binding : router_replacements(*vhost)) {
      add_binding(control, *vhost, binding, config::Origin::kClient);
      remove_bindings(control, *vhost, vhost->routes.bindings_from(binding.destination),
                      /*may_auto_delete=*/true);
    }
  }
}

protocol::AmqpError subscription_in_use_error(const std::string& queue, const std::string& vhost) {
  return make_error(protocol::ReplyCode::kResourceLocked,
                    "subscription '" + queue + "' in vhost '" + vhost +
                        "' is in use; close its other consumers first");
}

}  // namespace leveret::server
