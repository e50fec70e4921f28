#include "server/frontends/mqtt/sessions/qos0_rule.h"

#include <algorithm>
#include <string>

#include "exchange/extra_keys.h"
#include "exchange/route_tables.h"
#include "protocol/mqtt/topic_keys.h"
#include "queue/message/message_view.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/frontends/mqtt/sessions/names.h"

namespace leveret::server::mqtt {
namespace {

// It must never apply to a message that match_delivery() would send with QoS 1 or 2.
class Qos0Rule final : public queue::ExpendableRule {
 public:
  Qos0Rule(Loop& loop, const QueueIdentity& identity) : loop_(loop), identity_(identity) {}

  std::optional<std::uint64_t> refresh() override {
    const auto vhost = routes_of(loop_).find(identity_.vhost);
    // At a start, the queues exist before their routes.
    if (vhost == nullptr || !vhost->routes->find_queue(identity_.name)) return std::nullopt;
    filters_ = vhost->routes->tables().mqtt_filters.find(identity_.name);
    return filters_ == nullptr ? 0 : filters_->revision();
  }

  bool applies_to(const queue::Entry& entry, std::uint64_t* work) const override {
    const queue::Message& message = *entry.message;
    const std::string_view source = message.exchange();
    if (source.starts_with(kAddressPrefix))
      return source.substr(kAddressPrefix.size()).starts_with('0');
    if (!message.persistent()) return true;
    if (filters_ == nullptr) return false;
    const protocol::FieldTable headers = headers_of(message);
    const std::string_view key = message.routing_key();
    const auto origin = headers.get(kOriginHeader).string();
    const bool is_own = origin && origin == client_of_session(identity_.name);
    const std::string_view topic = protocol::mqtt::exact_topic(headers, key);
    Qos by_key = filters_->match({key, topic, is_own}, work);
    // The message may have been queued before mqtt.sparkplug was changed.
    for (const bool sparkplug : {false, true}) {
      if (by_key != Qos::kNone) break;
      const std::string switched = protocol::mqtt::switched_key(key, sparkplug);
      if (!switched.empty()) by_key = filters_->match({switched, topic, is_own}, work);
    }
    if (by_key == Qos::kAcknowledged) return false;
    if (source.empty() || source != filters_->exchange()) return by_key == Qos::kQos0;
    const Qos best = std::max(by_key, match_cc(message, work));
    // After UNSUBSCRIBE, a message is sent only if its delivery may have begun.
    return best == Qos::kQos0 || (best == Qos::kNone && !entry.redelivered);
  }

 private:
  using Qos = exchange::MqttFilters::Match;

  Qos match_cc(const queue::Message& message, std::uint64_t* work) const {
    Qos best = Qos::kNone;
    int tried = 0;
    for (const protocol::FieldValue& key : headers_of(message).get(exchange::kCc).items()) {
      if (++tried > kCcKeysMax) break;
      best = std::max(best, filters_->match({key.payload}, work));
    }
    return best;
  }

  Loop& loop_;
  const QueueIdentity& identity_;
  const exchange::MqttFilters* filters_ = nullptr;  // Points into the loop's routes.
};

}  // namespace

std::unique_ptr<queue::ExpendableRule> make_qos0_rule(Loop& loop, const QueueIdentity& identity) {
  if (!is_subscriber_queue(identity.name)) return nullptr;
  return std::make_unique<Qos0Rule>(loop, identity);
}

}  // namespace leveret::server::mqtt
