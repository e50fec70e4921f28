#pragma once

#include <string>
#include <string_view>

namespace leveret::exchange {

// The binding argument with the filter of a subscription, if the binding key does not determine it.
inline constexpr std::string_view kMqttFilterArgument = "x-mqtt-filter";
// RabbitMQ adds this argument to the bindings that have subscription options.
inline constexpr std::string_view kRabbitMqKeyArgument = "x-binding-key";

// A binding of a topic exchange, read as an MQTT subscription.
struct MqttBinding {
  static MqttBinding read(std::string_view queue, std::string_view key, std::string_view arguments);

  // Whether the binding key also matches topics that the filter does not match.
  bool has_literal_dot() const { return is_exact && filter.find('.') != std::string::npos; }

  std::string filter = {};  // without "$share/GROUP/"; empty: the binding is no subscription
  // False: RabbitMQ or an AMQP client has made the binding, so each slash of the filter may have
  // been a dot. Such a subscription also gets every message whose routing key matches.
  bool is_exact = false;
};

}  // namespace leveret::exchange
