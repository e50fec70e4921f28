#pragma once

#include <memory>

#include "exchange/content/rule_index.h"
#include "exchange/matcher.h"

namespace leveret::exchange {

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

 private:
  bool prefers(const Recipient& one, const Recipient& other) const;

  RuleIndex index_;
  SharedString name_;
  config::Conflict conflict_ = config::Conflict::kAll;
  std::uint64_t body_bytes_max_ = 0;
  bool decompresses_ = false;
  std::shared_ptr<RouterCounters> counters_;  // Null if nothing is counted.
};

}  // namespace leveret::exchange
