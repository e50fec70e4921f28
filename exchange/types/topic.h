#pragma once

#include <memory>
#include <string_view>

#include "exchange/matcher.h"
#include "exchange/types/topic_trie.h"

namespace leveret::exchange {

struct RouteTables;

// Destinations whose binding pattern matches the words of the routing key.
//
// If a message carries its MQTT topic (protocol::mqtt::exact_topic()), MQTT subscriptions are
// compared with that instead. The route of such a message must not be cached by its key.
class TopicMatcher final : public Matcher {
 public:
  std::unique_ptr<Matcher> clone() const override;
  void add(const BoundKey& binding) override;
  void remove(const BoundKey& binding) override;
  void match(const RouteRequest& request, MatchContext& context) const override;

  // Whether the key matches the binding of an MQTT filter that contains a dot. An MQTT message with
  // this key must carry its topic even if that has no dot, so that "a/b" does not reach "a.b".
  static bool meets_dotted_filter(const RouteTables& tables, std::string_view exchange,
                                  std::string_view key);

 private:
  using Edit = void (TopicTrie::*)(std::string_view, const Destination&);

  void edit(const BoundKey& binding, Edit change);
  void match_subscriptions(const RouteRequest& request, MatchContext& context) const;

  TopicTrie patterns_;
  // MQTT subscriptions. A filter without a dot needs only one pattern for both comparisons.
  TopicTrie by_key_or_topic_;
  TopicTrie by_key_;
  TopicTrie by_topic_;
};

}  // namespace leveret::exchange
