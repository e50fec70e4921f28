#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "config/rule/index/rule_index.h"
#include "exchange/content/recipient.h"
#include "exchange/content/rule_cost.h"
#include "exchange/content/rule_statistics.h"
#include "exchange/matcher.h"
#include "protocol/base/persistent/string_map.h"

namespace leveret::exchange {

class RouteSnapshot;

// The matcher of an x-router exchange. A binding matches if its rule is true for the message. A
// binding without a rule matches by routing key. The message goes to all matching destinations, or
// to the one that the exchange's x-conflict chooses.
class ContentMatcher final : public Matcher {
 public:
  explicit ContentMatcher(const ExchangeSpec& spec) { configure(spec); }

  std::unique_ptr<Matcher> clone() const override;
  void configure(const ExchangeSpec& spec) override;
  void add(const BoundKey& binding) override;
  void remove(const BoundKey& binding) override;
  void match(const RouteRequest& request, MatchContext& context) const override;
  bool looks_beyond_keys() const override { return true; }
  void note_unroutable() const override;

  // Takes the settings that say how bodies are read.
  void set_reading(const config::RouterSettings& settings) {
    body_bytes_max_ = settings.body_bytes_max;
    decompresses_ = settings.decompresses;
  }
  // As match(), with these Recipients instead of the router's own. Counts nothing.
  void match_rules(const config::rule::RuleIndex& rules, const RouteRequest& request,
                   MatchContext& context) const;

  // Returns null if the exchange is missing or is not a router. The result points into `routes`.
  static const ContentMatcher* find(const RouteSnapshot& routes, std::string_view exchange);
  // All clones share the statistics. Returns null if nothing is counted.
  const std::shared_ptr<RuleStatistics>& statistics() const { return statistics_; }
  const RouterCounters* counters() const { return counters_.get(); }
  // Whether x-conflict keeps a message from `other`, if prefers() ranks `best` first.
  bool outranks(const Recipient& best, const Recipient& other) const;
  bool prefers(const Recipient& one, const Recipient& other) const;
  // Returns each matching binding once, whatever x-conflict says, except for the binding with the
  // ordinal `left_out`. Counts nothing. The caller must check the budget of `context` afterwards.
  std::vector<const Recipient*> find_all(const RouteRequest& request, std::int64_t left_out,
                                         MatchContext& context) const;
  // Takes time for each rule that is not indexed. The result has evaluations only if `request` is
  // not null. Counts nothing.
  RuleCost cost(const RouteRequest* request) const;

 private:
  class Search;

  void match_each_key(const RouteRequest& request, MatchContext& context) const;

  // Keeps the recipient with the highest priority that has waited longest for a message.
  static void take_turn(bool is_probe, std::vector<const Recipient*>* all);

  config::rule::RuleIndex rules_;
  StringMap<config::rule::RuleIndex> by_key_;  // The bindings without a rule.
  SharedString name_;
  config::rule::Wanted wanted_ = config::rule::Wanted::kAll;
  std::uint64_t body_bytes_max_ = 0;
  bool decompresses_ = false;
  bool shares_ = false;
  std::shared_ptr<RouterCounters> counters_;    // Null if nothing is counted.
  std::shared_ptr<RuleStatistics> statistics_;  // Null if counters_ is null.
};

}  // namespace leveret::exchange
