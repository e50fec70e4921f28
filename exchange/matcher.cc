#include "exchange/matcher.h"

#include <cstdlib>

#include "config/exchange_rules.h"
#include "exchange/consistent_hash.h"
#include "exchange/content/content_matcher.h"
#include "exchange/deduplication.h"
#include "exchange/delayed.h"
#include "exchange/direct.h"
#include "exchange/fanout.h"
#include "exchange/headers.h"
#include "exchange/modulus_hash.h"
#include "exchange/mqtt_topic.h"
#include "exchange/random.h"
#include "exchange/topic.h"

namespace leveret::exchange {

std::unique_ptr<Matcher> make_matcher(const ExchangeSpec& spec) {
  switch (routing_type(spec)) {
    case ExchangeType::kDirect:
      return std::make_unique<DirectMatcher>();
    case ExchangeType::kFanout:
    case ExchangeType::kRecentHistory:
      return std::make_unique<FanoutMatcher>();
    case ExchangeType::kTopic:
      return std::make_unique<TopicMatcher>();
    case ExchangeType::kHeaders:
      return std::make_unique<HeadersMatcher>();
    case ExchangeType::kConsistentHash:
      return std::make_unique<ConsistentHashMatcher>(
          config::hash_source(protocol::FieldTable(spec.arguments)));
    case ExchangeType::kRandom:
    case ExchangeType::kLocalRandom:
      return std::make_unique<RandomMatcher>();
    case ExchangeType::kModulusHash:
      return std::make_unique<ModulusHashMatcher>();
    case ExchangeType::kMessageDeduplication:
      return make_deduplication_matcher(
          config::deduplication_settings(protocol::FieldTable(spec.arguments)));
    case ExchangeType::kRouter:
      return std::make_unique<ContentMatcher>(spec);
    case ExchangeType::kMqttTopic:
      return std::make_unique<MqttTopicMatcher>();
    case ExchangeType::kDelayedMessage:
      break;
  }
  std::abort();
}

}  // namespace leveret::exchange
