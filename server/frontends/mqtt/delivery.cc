#include "server/frontends/mqtt/delivery.h"

#include <algorithm>

#include "protocol/mqtt/topics.h"
#include "server/frontends/mqtt/mqtt_connection.h"

namespace leveret::server::mqtt {
namespace {

Match if_topic_is_readable(MqttConnection& connection, std::string_view key) {
  const bool is_refused =
      connection.client().access().bind_topic(connection.options().exchange, key).has_value();
  return is_refused ? Match::kForbidden : Match::kWanted;
}

// The permissions may have changed since SUBSCRIBE, or another user may have resumed the session.
bool is_still_allowed(MqttConnection& connection, Subscription& subscription) {
  const ClientContext& client = connection.client();
  if (subscription.checked_version != client.rights()->version()) {
    subscription.is_allowed = !subscription.check_filter(client.access(), connection.place());
    subscription.checked_version = client.rights()->version();
  }
  return subscription.is_allowed;
}

void add_terms(const Subscription& subscription, const Envelope& envelope, Delivery* delivery) {
  delivery->qos = std::max(delivery->qos, std::min(envelope.qos, subscription.options.qos));
  delivery->retain |= envelope.retain && subscription.options.retain_as_published;
  if (subscription.options.id != 0) delivery->subscription_ids.push_back(subscription.options.id);
}

Match match_shared(MqttConnection& connection, const Envelope& envelope, Delivery* delivery) {
  const std::string_view key = delivery->message->routing_key();
  Subscription& subscription = *connection.subscriptions().find_shared(delivery->group);
  if (wire::hides_topic(subscription.levels, key) ||
      (delivery->message->exchange() == connection.options().exchange &&
       !wire::levels_match(subscription.levels, key, connection.agreed().style.separator()))) {
    return Match::kUnwanted;
  }
  if (!is_still_allowed(connection, subscription)) return Match::kForbidden;
  add_terms(subscription, envelope, delivery);
  return if_topic_is_readable(connection, key);
}

Match match_own(MqttConnection& connection, const Envelope& envelope, Delivery* delivery) {
  const std::string_view key = delivery->message->routing_key();
  const char separator = connection.agreed().style.separator();
  bool is_wanted = false;
  bool is_excluded = false;
  bool is_forbidden = false;
  for (Subscription& subscription : connection.subscriptions().all()) {
    if (!wire::levels_match(subscription.levels, key, separator) || subscription.is_shared())
      continue;
    if (wire::hides_topic(subscription.levels, key) ||
        (subscription.options.no_local && envelope.origin == connection.client_id())) {
      is_excluded = true;
    } else if (!is_still_allowed(connection, subscription)) {
      is_forbidden = true;
    } else {
      is_wanted = true;
      add_terms(subscription, envelope, delivery);
    }
  }
  if (is_wanted) return Match::kWanted;
  if (is_forbidden) return Match::kForbidden;
  // Without a subscription, two kinds of message are sent: one whose delivery may have begun before
  // UNSUBSCRIBE, and one that an application has published to another exchange.
  const bool may_have_begun = delivery->redelivered && envelope.qos > 0;
  if (is_excluded ||
      (!may_have_begun && delivery->message->exchange() == connection.options().exchange)) {
    return Match::kUnwanted;
  }
  delivery->qos = std::min<std::uint8_t>(envelope.qos, 1);
  return if_topic_is_readable(connection, key);
}

}  // namespace

Match match_delivery(MqttConnection& connection, Delivery* delivery) {
  const queue::Message& message = *delivery->message;
  delivery->qos = 0;
  delivery->retain = false;
  delivery->subscription_ids.clear();
  // An AMQP client may have used a routing key that is no topic.
  if (!wire::is_valid_topic(message.routing_key()) || !wire::is_valid_string(message.routing_key()))
    return Match::kUnwanted;
  if (const std::optional<Address> address = address_of(message)) {
    delivery->qos = address->qos;
    delivery->retain = address->retain;
    if (address->subscription_id != 0)
      delivery->subscription_ids.push_back(address->subscription_id);
    return if_topic_is_readable(connection, message.routing_key());
  }
  const Envelope envelope = envelope_of(message);
  if (delivery->group != 0) return match_shared(connection, envelope, delivery);
  const Match match = match_own(connection, envelope, delivery);
  RetainedFeed* feed = connection.subscriptions().retained_feed();
  if (feed != nullptr && envelope.retain && match == Match::kWanted)
    feed->note_newer(message.routing_key());
  return match;
}

}  // namespace leveret::server::mqtt
