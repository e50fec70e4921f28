#pragma once

#include <memory>

#include "exchange/matcher.h"
#include "exchange/types/topic_trie.h"

namespace leveret::exchange {

// x-mqtt-topic: a topic exchange with MQTT's syntax. A topic that begins with $ is hidden from
// filters that begin with a wildcard.
class MqttTopicMatcher final : public Matcher {
 public:
  std::unique_ptr<Matcher> clone() const override;
  void add(const BoundKey& binding) override;
  void remove(const BoundKey& binding) override;
  void match(const RouteRequest& request, MatchContext& context) const override;

 private:
  static constexpr TopicSyntax kSyntax{'/', "+"};

  // Only a filter that begins with $ can match a topic that does, and it can match no other.
  TopicTrie system_{kSyntax};
  TopicTrie others_{kSyntax};
};

}  // namespace leveret::exchange
