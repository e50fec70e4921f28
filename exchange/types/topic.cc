#include "exchange/types/topic.h"

#include <algorithm>
#include <array>
#include <string>

#include "exchange/match_context.h"
#include "exchange/route_tables.h"
#include "exchange/types/mqtt_binding.h"
#include "protocol/limits.h"
#include "protocol/mqtt/topic_keys.h"

namespace leveret::exchange {
namespace {

// Dots and slashes change places, so that each level of an MQTT topic is one word for the trie.
char mqtt_to_trie_syntax(char c) {
  if (c == '+') return '*';
  return c == '/' ? '.' : c == '.' ? '/' : c;
}

}  // namespace

std::unique_ptr<Matcher> TopicMatcher::clone() const {
  return std::make_unique<TopicMatcher>(*this);
}

void TopicMatcher::add(const BoundKey& binding) {
  edit(binding, &TopicTrie::add);
}

void TopicMatcher::remove(const BoundKey& binding) {
  edit(binding, &TopicTrie::remove);
}

void TopicMatcher::edit(const BoundKey& binding, Edit change) {
  const std::string_view key = binding.routing_key.view();
  const MqttBinding subscription =
      binding.destination.is_exchange()
          ? MqttBinding()
          : MqttBinding::read(binding.destination_name.view(), key, binding.arguments.view());
  if (subscription.filter.empty()) return (patterns_.*change)(key, binding.destination);
  if (subscription.is_exact && !subscription.has_literal_dot())
    return (by_key_or_topic_.*change)(key, binding.destination);
  ((subscription.is_exact ? by_key_ : patterns_).*change)(key, binding.destination);
  std::string pattern = subscription.filter;
  std::ranges::transform(pattern, pattern.begin(), mqtt_to_trie_syntax);
  (by_topic_.*change)(pattern, binding.destination);
}

void TopicMatcher::match(const RouteRequest& request, MatchContext& context) const {
  for_each_key(request, [&](std::string_view key) {
    patterns_.match(key, context.topic, [&](const DestinationSet& set) { context.found.add(set); });
  });
  if (!by_key_or_topic_.empty() || !by_topic_.empty()) match_subscriptions(request, context);
}

void TopicMatcher::match_subscriptions(const RouteRequest& request, MatchContext& context) const {
  const auto search = [&](const TopicTrie& dotted, std::string_view words) {
    for (const TopicTrie* trie : {&by_key_or_topic_, &dotted})
      trie->match(words, context.topic, [&](const DestinationSet& set) { context.found.add(set); });
  };
  const std::string_view topic =
      request.headers.empty() ? std::string_view()
                              : protocol::mqtt::exact_topic(request.headers, request.routing_key);
  if (topic.empty() || topic.size() > protocol::kShortStringMax) {
    search(by_key_, request.routing_key);
  } else {
    std::array<char, protocol::kShortStringMax> words{};
    std::ranges::transform(topic, words.begin(), mqtt_to_trie_syntax);
    search(by_topic_, {words.data(), topic.size()});
  }
  for (const std::string_view key : request.extra_keys) search(by_key_, key);
}

bool TopicMatcher::meets_dotted_filter(const RouteTables& tables, std::string_view exchange,
                                       std::string_view key) {
  const Exchange* found = tables.find_exchange(exchange);
  if (found == nullptr || found->info.type != ExchangeType::kTopic) return false;
  thread_local TopicTrie::Scratch scratch;
  bool is_met = false;
  static_cast<const TopicMatcher&>(*found->matcher)
      .by_key_.match(key, scratch,
                     [&is_met](const DestinationSet& set) { is_met |= !set.empty(); });
  return is_met;
}

const TypeDefinition kTopicType{make_plain<TopicMatcher>};

}  // namespace leveret::exchange
