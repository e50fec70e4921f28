#pragma once

#include <cstdint>
#include <string_view>

#include "protocol/base/persistent/string_map.h"

namespace leveret::exchange {

struct BindingRecord;
struct RouteTables;

// server/frontends/mqtt/sessions/names.h explains these names.
inline constexpr std::string_view kMqttSessionPrefix = "mqtt-subscription-";
inline constexpr std::string_view kMqttGroupPrefix = "mqtt-shared-";
// The binding argument with the options of a subscription. It is RabbitMQ's table, with its keys.
inline constexpr std::string_view kMqttOptionsArgument = "x-mqtt-subscription-opts";

// The QoS of the subscriptions that one MQTT queue serves: those of a session, or those of the
// members of a shared subscription. It is derived from the bindings, so it is also known while the
// clients are away. Like the RouteTables that hold it, it is a value whose copies are free.
class MqttFilters {
 public:
  // Must be called for each binding that is added (+1) or removed (-1), while its source exists.
  static void count_binding(const BindingRecord& binding, int change, RouteTables* tables);

  // The highest QoS among the subscriptions that match.
  enum class Match : std::uint8_t { kNone, kQos0, kAcknowledged };
  struct Subject {
    std::string_view key;
    std::string_view topic = {};  // See protocol::mqtt::exact_topic().
    bool is_own = false;          // The session's client has published the message.
  };
  // Adds its cost to *work, in units of about a nanosecond.
  Match match(const Subject& subject, std::uint64_t* work) const;
  // The exchange to which the session has subscribed. Empty for a shared subscription.
  std::string_view exchange() const { return exchange_.view(); }
  // Changes with the subscriptions, and is never 0.
  std::uint64_t revision() const { return revision_; }

 private:
  struct Subscribers {
    int all = 0;
    int acknowledging = 0;
    int acknowledging_own = 0;  // Those without No Local.
  };

  void count(char comparison, std::string_view filter, const Subscribers& change);

  StringMap<Subscribers> filters_;
  // The positions of the filters' wildcards. A match costs one lookup for each shape.
  StringMap<Subscribers> shapes_;
  SharedString exchange_;
  std::uint64_t revision_ = 0;
};

}  // namespace leveret::exchange
