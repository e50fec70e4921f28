#include "exchange/types/mqtt_topic.h"

#include "config/model/exchange_rules.h"
#include "exchange/match_context.h"

namespace leveret::exchange {

std::unique_ptr<Matcher> MqttTopicMatcher::clone() const {
  return std::make_unique<MqttTopicMatcher>(*this);
}

void MqttTopicMatcher::add(const BoundKey& binding) {
  const std::string_view filter = binding.routing_key.view();
  (filter.starts_with('$') ? system_ : others_).add(filter, binding.destination);
}

void MqttTopicMatcher::remove(const BoundKey& binding) {
  const std::string_view filter = binding.routing_key.view();
  (filter.starts_with('$') ? system_ : others_).remove(filter, binding.destination);
}

void MqttTopicMatcher::match(const RouteRequest& request, MatchContext& context) const {
  for_each_key(request, [&](std::string_view topic) {
    const TopicTrie& filters = topic.starts_with('$') ? system_ : others_;
    filters.match(topic, context.topic, [&](const DestinationSet& set) { context.found.add(set); });
  });
}

const TypeDefinition kMqttTopicType{
    make_plain<MqttTopicMatcher>,
    [](const Binding& binding) { return config::check_mqtt_filter(binding.routing_key); },
};

}  // namespace leveret::exchange
