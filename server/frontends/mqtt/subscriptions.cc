#include "server/frontends/mqtt/subscriptions.h"

#include <optional>
#include <utility>

#include "server/frontends/mqtt/inbound.h"
#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/frontends/mqtt/sessions/session_queue.h"

namespace leveret::server::mqtt {
namespace {

struct MqttConsumer final : ClientConsumer {
  Taken deliver(const queue::Effect& effect) override { return outbound->deliver(queue, effect); }
  bool take(const DeliverMail& mail) override {
    if (only_takes_mail) outbound->take_shared(mail);
    return only_takes_mail;
  }

  Outbound* outbound = nullptr;
  Subscription* group = nullptr;  // The consumer is cancelled before that is erased.
};

}  // namespace

Subscription& Subscriptions::of_group(ConsumerKey key) {
  return *static_cast<const MqttConsumer&>(*connection_.channel().find(key)).group;
}

Subscription& Subscriptions::put(Subscription subscription) {
  return set_.put(std::move(subscription), connection_.agreed().style.separator());
}

ErrorResult Subscriptions::check_access(const Subscription& subscription) const {
  const AccessCheck access = connection_.client().access();
  const SessionPlace place = connection_.place();
  std::vector<std::string> queues{session_queue_name(place.client_id)};
  if (subscription.is_shared()) queues.push_back(subscription.group_name());
  for (const std::string& queue : queues) {
    if (auto refusal = access.configure_queue(queue)) return refusal;
    if (auto refusal = access.read_queue(queue)) return refusal;
    if (auto refusal = access.bind({std::string(place.exchange), queue})) return refusal;
  }
  return subscription.check_filter(access, place);
}

void Subscriptions::resume(const std::vector<exchange::Binding>& bindings,
                           const std::function<void()>& then) {
  const SessionPlace place = connection_.place();
  for (const exchange::Binding& binding : bindings) {
    std::optional<Subscription> restored = Subscription::restore(binding, place);
    if (!restored) continue;
    // An import can leave several bindings for one filter.
    if (const Subscription* same = find(restored->filter)) {
      restored->imported = same->stored_bindings(place);
      restored->imported.push_back(binding);
      restored->is_exact &= same->is_exact;
      if (same->options.qos > restored->options.qos) restored->options = same->options;
    }
    put(std::move(*restored));
  }
  consume_session(/*no_ack=*/false, then);
}

void Subscriptions::rejoin_groups() {
  connection_.with_permissions([this] {
    SessionChange change;
    std::vector<std::string> filters;
    for (const Subscription& subscription : all()) {
      // A session from imported definitions has no ledger yet.
      change.needs_ledger |= subscription.options.qos == 2 && connection_.ledger() == nullptr;
      if (!subscription.is_shared() || check_access(subscription)) continue;
      // The queue of the group may have been deleted while the client was away.
      change.groups.push_back(subscription.group_binding(connection_.place()));
      filters.push_back(subscription.filter);
    }
    if (filters.empty() && !change.needs_ledger) return;
    connection_.change_definitions(std::move(change), [this, filters](const SessionQueues& queues) {
      if (queues.error) return connection_.fail(reason_for(*queues.error), queues.error->text);
      consume_groups(filters, [] {});
    });
  });
}

void Subscriptions::resume_sys() {
  for (const Subscription& subscription : all()) {
    if (is_sys_topic(subscription.filter)) feed_sys(subscription, /*wants_current=*/true);
  }
}

void Subscriptions::feed_sys(const Subscription& subscription, bool wants_current) {
  if (!sys_feed_) sys_feed_ = std::make_unique<SysFeed>(connection_);
  sys_feed_->add(subscription.filter, subscription.options, wants_current);
}

// Consumers.

const ClientConsumer* Subscriptions::session_consumer() const {
  return connection_.channel().find(session_key_);
}

SessionQueue Subscriptions::session_queue() const {
  const ClientConsumer* consumer = session_consumer();
  return consumer == nullptr ? SessionQueue() : SessionQueue(connection_.loop(), consumer->queue);
}

// A clean session whose subscriptions all have QoS 0 consumes without acknowledgements, which costs
// less. Its consumer is replaced once it needs them.
void Subscriptions::consume_session(bool no_ack, const std::function<void()>& then) {
  if (const ClientConsumer* current = session_consumer()) {
    if (no_ack || !current->terms.no_ack) return then();
    connection_.channel().cancel_now(*current);
  }
  connection_.outbound().note_new_consumer();
  consume(nullptr, no_ack, then);
}

void Subscriptions::consume_groups(std::vector<std::string> filters,
                                   const std::function<void()>& then) {
  while (!filters.empty() && find(filters.back())->consumer != 0) filters.pop_back();
  if (filters.empty()) return then();
  Subscription& next = *find(filters.back());
  filters.pop_back();
  const auto rest = std::make_shared<std::vector<std::string>>(std::move(filters));
  consume(&next, /*no_ack=*/false, [this, rest, then] {
    if (rest->empty()) return then();
    // Going through the loop keeps the stack flat for a client with many groups.
    connection_.pause_for(0, [this, rest, then] { consume_groups(std::move(*rest), then); });
  });
}

void Subscriptions::consume(Subscription* group, bool no_ack, const std::function<void()>& then) {
  const auto step = [this, group, no_ack, then] {
    ErrorResult refusal;
    const auto queue = connection_.client().find_readable_queue(
        group != nullptr ? group->group_name() : session_queue_name(connection_.client_id()),
        &refusal);
    if (!queue) return connection_.fail(reason_for(*refusal), refusal->text);
    auto consumer = std::make_unique<MqttConsumer>();
    consumer->outbound = &connection_.outbound();
    consumer->tag = "mqtt";
    consumer->terms.no_ack = no_ack;
    // The limit is mqtt.subscriptions_per_client.
    consumer->is_limited = false;
    if (group != nullptr) {
      consumer->group = group;
      consumer->terms.prefetch = connection_.agreed().send_quota;
      consumer->only_takes_mail = true;
    }
    const auto started = [this, group, added = consumer.get(), then](const ErrorResult& error) {
      if (error) return connection_.fail(reason_for(*error), error->text);
      (group != nullptr ? group->consumer : session_key_) = added->key;
      then();
    };
    connection_.channel().start(*queue, std::move(consumer), started);
  };
  connection_.with_permissions(step, connection_.refusal_for_outage());
}

}  // namespace leveret::server::mqtt
