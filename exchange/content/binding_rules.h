#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "exchange/content/content_matcher.h"
#include "exchange/matcher.h"
#include "protocol/base/persistent/number_map.h"

namespace leveret::exchange {

// The bindings with x-rule of a direct, fanout, topic or headers exchange. Bindings that ask for
// the same key or headers form a group with one RuleIndex. A matcher of the exchange's own type
// finds the groups of a message. Copies and threads are as for a Matcher.
class BindingRules {
 public:
  // Reads the name, the type and the router settings.
  explicit BindingRules(ExchangeSpec spec);
  BindingRules(const BindingRules& other);

  void set_reading(const config::RouterSettings& settings) { reader_.set_reading(settings); }
  // REQUIRES: the rule is valid.
  void add(const BoundKey& binding);
  void remove(const BoundKey& binding);
  bool empty() const { return groups_.empty(); }
  const RouterCounters& counters() const { return *reader_.counters(); }

  // Returns whether the message has met a rule, true or not.
  bool match(const RouteRequest& request, MatchContext& context) const;
  // Whether the message matches the key or the headers of a binding, whatever its rule says.
  static bool meets_rule(ExchangeType type, const Binding& binding, const RouteRequest& request);

 private:
  // The binding without its rule and its destination, and without what the type ignores.
  BoundKey condition_of(const BoundKey& binding) const;

  ExchangeType type_;
  std::unique_ptr<Matcher> selector_;  // Its queue ids are the numbers of groups.
  StringMap<QueueId> numbers_;         // By the condition.
  NumberMap<config::rule::RuleIndex> groups_;
  std::uint32_t last_number_ = 0;
  ContentMatcher reader_;  // It has no bindings of its own.
};

}  // namespace leveret::exchange
