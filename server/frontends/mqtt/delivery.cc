#include "server/frontends/mqtt/delivery.h"

#include <algorithm>
#include <string>
#include <utility>

#include "exchange/extra_keys.h"
#include "protocol/limits.h"
#include "protocol/mqtt/topic_keys.h"
#include "protocol/mqtt/topics.h"
#include "queue/message/message_view.h"
#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/frontends/mqtt/sessions/session_queue.h"
#include "server/frontends/mqtt/sys_topics.h"

namespace leveret::server::mqtt {
namespace {

Match if_topic_is_readable(MqttConnection& connection, std::string_view key,
                           std::string_view topic) {
  if (!connection.client().rights()->has_topic_permissions()) return Match::kWanted;
  // Permissions are written for the key that the topic has with the present mqtt.sparkplug.
  thread_local std::string scratch;
  if (!topic.empty()) key = connection.agreed().style.to_key(topic, &scratch);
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

Match match_shared(MqttConnection& connection, const Envelope& envelope, std::string_view key,
                   Delivery* delivery) {
  Subscription& subscription = connection.subscriptions().of_group(delivery->group);
  if (delivery->message->exchange() == connection.options().exchange &&
      !subscription.matches(key, delivery->topic, connection.agreed().style.separator())) {
    return Match::kUnmatched;
  }
  if (wire::hides_topic(subscription.levels, key)) return Match::kUnwanted;
  if (!is_still_allowed(connection, subscription)) return Match::kForbidden;
  add_terms(subscription, envelope, delivery);
  return if_topic_is_readable(connection, key, delivery->topic);
}

Match match_own(MqttConnection& connection, const Envelope& envelope, std::string_view key,
                Delivery* delivery) {
  const char separator = connection.agreed().style.separator();
  bool is_wanted = false;
  bool is_key_allowed = delivery->topic.empty();
  bool is_excluded = false;
  bool is_forbidden = false;
  const auto visit = [&](Subscription& subscription) {
    if (delivery->seq < subscription.first_seq) return;
    if (wire::hides_topic(subscription.levels, key) ||
        (subscription.options.no_local && envelope.origin == connection.client_id())) {
      is_excluded = true;
    } else if (!is_still_allowed(connection, subscription)) {
      is_forbidden = true;
    } else {
      is_wanted = true;
      is_key_allowed = is_key_allowed || wire::levels_match(subscription.levels, key, separator);
      add_terms(subscription, envelope, delivery);
    }
  };
  connection.subscriptions().set().match(key, delivery->topic, separator, visit);
  if (delivery->subscription_ids.size() > 1) std::ranges::sort(delivery->subscription_ids);
  // The filter "a/+" matches "a/b.c", but a permission for "a.*" does not cover the key "a.b.c".
  if (is_wanted)
    return is_key_allowed ? Match::kWanted : if_topic_is_readable(connection, key, delivery->topic);
  if (is_forbidden) return Match::kForbidden;
  return is_excluded ? Match::kUnwanted : Match::kUnmatched;
}

Match match_key(MqttConnection& connection, const Envelope& envelope, std::string_view key,
                Delivery* delivery) {
  if (!is_topic_key(key)) return Match::kUnmatched;
  return delivery->group != 0 ? match_shared(connection, envelope, key, delivery)
                              : match_own(connection, envelope, key, delivery);
}

// For a message that was queued before mqtt.sparkplug was changed.
Match match_switched_key(MqttConnection& connection, const Envelope& envelope, Match so_far,
                         Delivery* delivery) {
  const std::string key = wire::switched_key(delivery->key, connection.options().sparkplug);
  if (key.empty() || !connection.agreed().style.is_dotted()) return so_far;
  // Only the exact topic can prove that a refusal was based on an outdated key.
  if (delivery->topic.empty() ? so_far != Match::kUnmatched
                              : !wire::is_key_of(key, delivery->topic))
    return so_far;
  delivery->subscription_ids.clear();
  return match_key(connection, envelope, key, delivery);
}

// Tries the keys of the header CC. Those of BCC are not stored with the message.
Match match_cc_keys(MqttConnection& connection, const Envelope& envelope, Match so_far,
                    Delivery* delivery) {
  const std::string_view topic = std::exchange(delivery->topic, {});
  int tried = 0;
  for (const protocol::FieldValue& key :
       headers_of(*delivery->message).get(exchange::kCc).items()) {
    if (++tried > kCcKeysMax) break;
    delivery->key = key.string().value_or("");
    delivery->subscription_ids.clear();
    const Match match = match_key(connection, envelope, delivery->key, delivery);
    if (match == Match::kWanted) return match;
    if (match == Match::kForbidden || so_far == Match::kUnmatched) so_far = match;
  }
  delivery->key = delivery->message->routing_key();
  delivery->topic = topic;
  return so_far;
}

}  // namespace

bool is_topic_key(std::string_view key) {
  return key.size() <= protocol::kShortStringMax && wire::is_valid_topic(key) &&
         wire::is_safe_string(key) && !is_sys_topic(key);
}

Match match_delivery(MqttConnection& connection, Delivery* delivery) {
  const queue::Message& message = *delivery->message;
  delivery->qos = 0;
  delivery->retain = false;
  delivery->subscription_ids.clear();
  delivery->key = message.routing_key();
  const Envelope envelope = envelope_of(message);
  if (connection.agreed().style.is_dotted()) delivery->topic = envelope.topic;
  if (const std::optional<Address> address = address_of(message)) {
    if (!is_topic_key(delivery->key)) return Match::kUnmatched;
    delivery->qos = address->qos;
    delivery->retain = address->retain;
    if (address->subscription_id != 0)
      delivery->subscription_ids.push_back(address->subscription_id);
    return if_topic_is_readable(connection, delivery->key, delivery->topic);
  }
  const bool is_from_mqtt_exchange = message.exchange() == connection.options().exchange;
  Match match = match_key(connection, envelope, delivery->key, delivery);
  if (match != Match::kWanted) match = match_switched_key(connection, envelope, match, delivery);
  if (match != Match::kWanted && is_from_mqtt_exchange)
    match = match_cc_keys(connection, envelope, match, delivery);
  if (delivery->group != 0) return match;
  // Without a subscription, two kinds of message are sent: one whose delivery may have begun before
  // UNSUBSCRIBE, and one that an application has published to another exchange.
  const bool may_have_begun = delivery->redelivered && envelope.qos > 0;
  if (match == Match::kUnmatched && (may_have_begun || !is_from_mqtt_exchange) &&
      is_topic_key(delivery->key)) {
    delivery->qos = std::min<std::uint8_t>(envelope.qos, 1);
    match = if_topic_is_readable(connection, delivery->key, delivery->topic);
  }
  return match;
}

}  // namespace leveret::server::mqtt
