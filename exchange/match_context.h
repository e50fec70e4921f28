#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "config/rule/index/search.h"
#include "exchange/content/message_fields.h"
#include "exchange/content/recipient.h"
#include "exchange/destination_collector.h"
#include "exchange/router.h"
#include "exchange/types/header_condition.h"
#include "exchange/types/random_numbers.h"
#include "exchange/types/topic_trie.h"

namespace leveret::exchange {

// What the matchers of one message share: where destinations go, and working memory that is kept
// from message to message.
struct MatchContext {
  DestinationCollector found;
  TopicTrie::Scratch topic;
  SortedHeaders headers;
  RandomNumbers random;
  std::vector<std::shared_ptr<History>> histories;
  MessageFields fields;
  config::rule::IndexSearch search;
  std::vector<const Recipient*> recipients;  // Those that the current router has chosen.
  // For BindingRules.
  DestinationCollector group_collector;
  std::vector<QueueId> rule_groups;
  std::vector<UnreadRule> unread_rules;
  bool keys_only = false;       // the exchange that is asked now is to leave its rules aside
  bool took_slip_step = false;  // See RouteOutcome.
  // See IndexSearch::Visitor::note_work(). A rule can have several steps.
  struct CostlyStep {
    std::uint64_t work = 0;
    const Recipient* recipient = nullptr;
    std::string_view exchange;
    RouterCounters* counters = nullptr;
  };
  std::vector<CostlyStep> costly_steps;
  // Null until a message with a deduplication value meets an exchange that looks at it.
  std::shared_ptr<DeduplicationClaims> claims;

  void begin(std::vector<QueueId>* queues, std::uint64_t work_max = config::rule::kMessageWorkMax) {
    found.begin(queues);
    headers.forget();
    fields.forget(work_max);
    costly_steps.clear();
    unread_rules.clear();
    claims.reset();
    histories.clear();
  }
};

// The routing key and the extra ones, in their order.
template <typename Visit>
void for_each_key(const RouteRequest& request, Visit&& visit) {
  visit(request.routing_key);
  for (const std::string_view key : request.extra_keys) visit(key);
}

}  // namespace leveret::exchange
