#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "exchange/route_builder.h"
#include "exchange/router.h"
#include "exchange/types/mqtt_binding.h"
#include "protocol/mqtt/topic_keys.h"
#include "protocol/mqtt/topics.h"

namespace leveret::exchange::mqtt_filters_test {
namespace {

constexpr const char* kMqttTestSession = "mqtt-subscription-aqos1";

std::string draw_mqtt_levels(const std::vector<std::string>& levels) {
  std::string text = *rc::gen::elementOf(levels);
  for (int more = *rc::gen::inRange(0, 4); more > 0 && !text.ends_with('#'); --more)
    text.append("/").append(*rc::gen::elementOf(levels));
  return text.empty() ? "a" : text;
}

std::string with_dots_for_slashes(std::string text) {
  std::ranges::replace(text, '/', '.');
  return text;
}

Binding binding_of_mqtt_filter(const std::string& filter, int qos) {
  Binding binding{
      .source = "x", .destination = kMqttTestSession, .routing_key = with_dots_for_slashes(filter)};
  std::ranges::replace(binding.routing_key, '+', '*');
  binding.arguments =
      protocol::FieldTableBuilder()
          .string(kMqttFilterArgument, filter)
          .table(kMqttOptionsArgument, protocol::FieldTableBuilder().int32("qos", qos).take())
          .take();
  return binding;
}

RC_GTEST_PROP(MqttSubscriptions, RouteAndQosAgreeWithAComparisonOfEachFilter, (bool has_topic)) {
  using Qos = MqttFilters::Match;
  RouteBuilder builder;
  builder.put_exchange({.name = "x", .type = ExchangeType::kTopic});
  builder.put_queue(kMqttTestSession, {1, 1, 0});
  std::map<std::string, int> filters;
  for (int i = 0; i < 6; ++i)
    filters[draw_mqtt_levels({"", "a", "b", "a.b", "+", "+", "#"})] = i % 2;
  for (const auto& [filter, qos] : filters) builder.bind(binding_of_mqtt_filter(filter, qos));
  const RouteSnapshotRef routes = builder.snapshot();
  Router router;
  for (int round = 0; round < 20; ++round) {
    const std::string topic = draw_mqtt_levels({"", "a", "b", "a.b"});
    const std::string key = with_dots_for_slashes(topic);
    Qos expected = Qos::kNone;
    for (const auto& [filter, qos] : filters) {
      if (has_topic ? protocol::mqtt::levels_match(filter, topic)
                    : protocol::mqtt::levels_match(with_dots_for_slashes(filter), key, '.'))
        expected = std::max(expected, qos == 0 ? Qos::kQos0 : Qos::kAcknowledged);
    }
    const std::string carried = has_topic ? topic : "";
    std::uint64_t work = 0;
    const bool has_expected_qos =
        routes->tables().mqtt_filters.find(kMqttTestSession)->match({key, carried}, &work) ==
        expected;
    RC_ASSERT(has_expected_qos);
    const std::string headers =
        protocol::FieldTableBuilder().string(protocol::mqtt::kTopicHeader, carried).take();
    std::vector<QueueId> queues;
    router.route(*routes, {"x", key, {}, protocol::FieldTable(headers)}, &queues);
    RC_ASSERT(queues.empty() == (expected == Qos::kNone));
  }
  builder.remove_queue(kMqttTestSession);
  RC_ASSERT(builder.snapshot()->tables().mqtt_filters.empty());
  RC_ASSERT(builder.snapshot()->tables().mqtt_dotted_filters == 0);
}

}  // namespace
}  // namespace leveret::exchange::mqtt_filters_test
