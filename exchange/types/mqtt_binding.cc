#include "exchange/types/mqtt_binding.h"

#include <algorithm>

#include "exchange/types/mqtt_filters.h"
#include "protocol/field_table.h"
#include "protocol/mqtt/topic_keys.h"
#include "protocol/mqtt/topics.h"

namespace leveret::exchange {

MqttBinding MqttBinding::read(std::string_view queue, std::string_view key,
                              std::string_view arguments) {
  const protocol::FieldTable table(arguments);
  MqttBinding result;
  if (queue.starts_with(kMqttGroupPrefix)) {
    result = {std::string(queue.substr(queue.find('/') + 1)), true};
  } else if (!queue.starts_with(kMqttSessionPrefix)) {
    return {};
  } else if (const auto named = table.get(kMqttFilterArgument).string()) {
    result = {std::string(*named), true};
  } else {
    protocol::mqtt::topic_of_key(key, /*sparkplug=*/false, &result.filter);
    std::ranges::replace(result.filter, '*', '+');
    result.is_exact = table.find(kMqttOptionsArgument) && !table.find(kRabbitMqKeyArgument);
  }
  // Topic permissions have checked only the key, so a filter must not say anything else.
  if (!protocol::mqtt::is_key_of(key, result.filter) ||
      !protocol::mqtt::has_valid_wildcards(result.filter)) {
    return {};
  }
  return result;
}

}  // namespace leveret::exchange
