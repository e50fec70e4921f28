#include "exchange/content/costly_rule.h"

#include <cstddef>

#include "protocol/utf8.h"

namespace leveret::exchange {

std::optional<CostlyRuleRecord::Event> CostlyRuleRecord::note(std::string_view owner,
                                                              std::string_view rule,
                                                              MonotonicMs now) {
  constexpr std::size_t kShownBytes = 200;
  constexpr MonotonicMs kLogIntervalMs = 10'000;
  const Lock lock(mutex_);
  last_.owner = owner;
  last_.rule = rule.substr(0, protocol::utf8_cut(rule, kShownBytes));
  if (last_.rule.size() < rule.size()) last_.rule += "...";
  last_.at = now;
  ++last_.count;
  if (logged_at_ && now - *logged_at_ < kLogIntervalMs) return std::nullopt;
  logged_at_ = now;
  return last_;
}

std::optional<CostlyRuleRecord::Event> CostlyRuleRecord::last() const {
  const Lock lock(mutex_);
  if (last_.count == 0) return std::nullopt;
  return last_;
}

}  // namespace leveret::exchange
