#include "server/core/clients/consume/topic_subscription.h"

#include <utility>

#include "config/model/refusals.h"
#include "server/core/clients/questions.h"
#include "server/core/control/queues/queue_deletion.h"

namespace leveret::server {

ErrorResult check_topic(const ClientContext& client, const SubscribedTopic& topic) {
  if (auto refusal = client.access().bind_from(topic.exchange)) return refusal;
  const auto source = client.vhost()->routes->find_exchange(topic.exchange);
  if (!source) return config::no_exchange_error(topic.exchange, client.vhost_name());
  if (!has_topics(source->type)) return std::nullopt;
  return client.access().bind_topic(topic.exchange, topic.key);
}

ErrorResult check_subscribe(const ClientContext& client, const std::string& queue,
                            const SubscribedTopic& topic) {
  if (auto refusal = client.access().bind({topic.exchange, queue})) return refusal;
  if (topic.rule.empty()) return std::nullopt;
  return client.access().configure_exchange(queue);
}

void find_subscription(Connection& connection, const std::string& queue,
                       Callback<SubscribedTopics> then) {
  ask_control<SubscribedTopics>(
      connection,
      [vhost = connection.client().vhost_name(), queue](Control& control,
                                                        const Reply<SubscribedTopics>& reply) {
        find_subscribed_topics(control, vhost, queue, reply);
      },
      std::move(then));
}

void subscribe_queue(Connection& connection, const std::string& queue, const SubscribedTopic& topic,
                     Callback<ErrorResult> then) {
  const ClientContext& client = connection.client();
  if (auto refusal = check_subscribe(client, queue, topic)) return then(refusal);
  BindingChange change;
  change.vhost = client.vhost_name();
  change.connection = connection.id();
  change.binding = {.source = topic.exchange, .destination = queue, .routing_key = topic.key};
  change.refusal_if_topic = client.access().bind_topic(topic.exchange, topic.key);
  ask_control<ErrorResult>(
      connection,
      [change, rule = topic.rule](Control& control, const Reply<ErrorResult>& reply) {
        bind_subscription(control, change, rule, reply);
      },
      std::move(then));
}

void delete_subscription(Connection& connection, const std::string& queue,
                         Callback<ErrorResult> then) {
  ClientContext& client = connection.client();
  DeleteQueue wanted;
  wanted.name = queue;
  wanted.if_unused = true;
  client.delete_queue(wanted, [&client, queue, then = std::move(then)](const QueueDeleted& result) {
    if (result.error && result.error->code == protocol::ReplyCode::kPreconditionFailed)
      return then(subscription_in_use_error(queue, client.vhost_name()));
    then(result.error);
  });
}

void delete_temporary_queue(Connection& connection, const std::string& name, bool if_unused,
                            std::function<void()> then) {
  const DeleteQueue wanted{connection.client().vhost_name(), name, connection.id(), if_unused};
  ask_control<QueueDeleted>(
      connection,
      [wanted](Control& control, const Reply<QueueDeleted>& reply) {
        delete_queue(control, wanted, reply);
      },
      [then = std::move(then)](const QueueDeleted&) { then(); });
}

}  // namespace leveret::server
